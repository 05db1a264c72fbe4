/**
 * A compaction passes through these phases in order, and ends in one of the last three.
 *
 * - `handing-over`: other nodes take over the groups that this one leads.
 * - `deleting`: the node waits until it has no record of what was deleted before.
 * - `erasing-log`: the segments of the log are replaced by new ones.
 * - `copying`, `verifying`, `replacing`: the same for the engine's file. On a nearly full disk, they come before `erasing-log`.
 */
export type CompactionPhase =
  | 'handing-over'
  | 'deleting'
  | 'erasing-log'
  | 'copying'
  | 'verifying'
  | 'replacing'
  | 'done'
  | 'cancelled'
  | 'failed';

export interface CompactionProgress {
  /** Chosen by the caller that has begun it. */
  readonly id: string;
  readonly phase: CompactionPhase;
  /** How much of the phase is done, from 0 to 1. Only while it is `copying` or `verifying`. */
  readonly share?: number | undefined;
  /** What it waits for, or why it has failed. */
  readonly reason?: string | undefined;
  /** The size of the engine's file before it is copied, and once the compaction is `done`. They are 0 for a node in memory. */
  readonly bytesBefore: number;
  readonly bytesAfter?: number | undefined;
}

export function isRunning(progress: CompactionProgress | undefined): boolean {
  return progress !== undefined && !['done', 'cancelled', 'failed'].includes(progress.phase);
}
