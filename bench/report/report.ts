import type { Result } from '../harness/results.ts';
import { WORKS } from '../harness/work.ts';

/** The raw figures of one run of `--report`, as docs/benchmarks.json has them. A section that was not reached is empty. */
export interface Report {
  /** The command that repeats the run. */
  readonly command: string;
  readonly machine: {
    readonly cores: number;
    readonly processor: string;
    readonly memoryGib: number;
  };
  /** The versions of the programs, by their names. */
  readonly versions: Readonly<Record<string, string>>;
  readonly seconds: number;
  readonly rounds: number;
  readonly valueBytes: number;
  /** The number of items with which each section begins. */
  readonly items: Readonly<Record<Section, number>>;
  readonly sections: Record<Section, Result[]>;
}

export type Section = 'requests' | 'indexes' | 'ycsb';

export function resultsOf({ sections }: Report): Result[] {
  return Object.values(sections).flat();
}

/** Sorts by the kind of load, and then by the connections. */
export function inOrder(results: readonly Result[]): Result[] {
  const place = ({ action }: Result) => Object.keys(WORKS).indexOf(action);
  return results.toSorted((a, b) => place(a) - place(b) || a.connections - b.connections);
}

/** A number with so many significant digits at most, and with spaces between its thousands. */
export function figure(value: number, digits = 3): string {
  return value.toLocaleString('en-US', { maximumSignificantDigits: digits }).replaceAll(',', ' ');
}
