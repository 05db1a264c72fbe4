import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Sample } from '../../harness/comparison.ts';
import type { Digests } from './checksums.ts';

/** The counts of the light load in one step. */
export interface Tally {
  requests: number;
  errors: number;
  throttled: number;
  worstMs: number;
}

export interface StepRecord {
  /** Whether the run was resumed in the middle of the step, so that its figures cover only a part of it. */
  isInterrupted: boolean;
  readonly load: Tally;
  /** Set when the work is done. */
  figures?: Sample;
  /** Set when the counts and checksums are checked. */
  isExact?: boolean;
}

/** Everything that a run needs to be resumed, and its results. */
export interface State {
  readonly items: number;
  readonly port: number;
  /** The processes of the nodes, which outlive a benchmark that is killed. */
  pids: readonly number[];
  /** Set when the input is complete. */
  input?: Digests;
  /** The light load has revised the orders before this position. */
  revised: number;
  /** Whether the write of the last of them may not have taken effect. */
  isInDoubt: boolean;
  revisedInBackup: number;
  peakDiskBytes: number;
  readonly steps: Record<string, StepRecord>;
}

const fileIn = (directory: string) => join(directory, 'state.json');

export function readState(directory: string): State | undefined {
  const file = fileIn(directory);
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as State) : undefined;
}

export function writeState(directory: string, state: State): void {
  const file = fileIn(directory);
  writeFileSync(`${file}.new`, JSON.stringify(state, undefined, 2));
  renameSync(`${file}.new`, file);
}
