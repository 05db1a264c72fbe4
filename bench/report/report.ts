import type { Comparison } from '../harness/comparison.ts';
import type { Result } from '../harness/results.ts';
import { WORKS } from '../harness/work.ts';

/** The row of the `writes` benchmark that the README quotes. */
export const ALL_FEATURES = 'PutItem with all three';

/** Where figures come from. */
export interface Origin {
  /** The command that repeats the run. */
  readonly command: string;
  /** Undefined if it was not recorded. */
  readonly commit?: string;
  readonly machine: {
    readonly cores: number;
    readonly processor: string;
    readonly memoryGib: number;
  };
}

/** The results of a run with `--publish`. */
export interface Published extends Origin {
  readonly node: string;
  /** The subject that is another revision. The manual leaves it out. */
  readonly revision: string | undefined;
  readonly rows: readonly Comparison[];
}

/** The content of docs/benchmarks.json: the raw figures of `report`, in which a section that was not reached is empty, and other tables. */
export interface Report extends Origin {
  readonly tables?: Readonly<Record<string, Published>> | undefined;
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
