import { InvariantError } from '../invariants/raft-invariants.ts';
import type { World } from '../world.ts';
import type { Faults } from './faults.ts';

/** Expected reasons for the end of a process: its disk failed, or, on a machine whose disk has lost data, the data was damaged. */
const FAILED_DISK = /injected|refused/;
const LYING_DISK = /damaged|injected|refused/;
/** This is never expected if a disk only lost unsynced data, since an unfinished write at the end of a log is not damage (L2). */
const STANDS_BACK = /is quarantined/;

/** Reports processes that exited on their own for any reason other than a disk fault. */
export function reportUnexpectedExits(
  world: World,
  faults: Faults | undefined,
  blame: (kind: 'correctness' | 'crash', what: string) => void,
): void {
  for (const { name, exits, notices } of world.allMachines) {
    const hasLied = faults?.hasLied(name) ?? false;
    const expected = hasLied ? LYING_DISK : FAILED_DISK;
    const notice = notices.find((text) => STANDS_BACK.test(text));
    if (notice !== undefined && !hasLied) blame('correctness', `[L2] ${name}: ${notice}`);
    for (const { kind, reason, error } of exits) {
      const isPromise = error instanceof InvariantError;
      if (kind === 'failed' && (isPromise || !expected.test(reason))) {
        blame(isPromise ? 'correctness' : 'crash', `${name}: ${errorText(error)}`);
      }
      if (/differs from the majority/.test(reason)) blame('correctness', `[S3] ${name}: ${reason}`);
    }
  }
}

export function errorText(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
