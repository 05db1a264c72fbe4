import { InvariantError } from '../invariant/index.ts';
import type {
  LogEntry,
  LogHardState,
  LogPosition,
  RecoveredReplica,
  WriteAheadLog,
} from '../log/index.ts';
import type { Index, ReplicaId } from '../raft/index.ts';

/** The content of the log of one replica. It includes the entries that have yet to be applied. */
export interface RecoveredLog {
  readonly hardState: LogHardState;
  /** The entries up to here were trimmed, or replaced by a snapshot. */
  readonly compacted: LogPosition;
  /** The first entry of each term after `compacted`. */
  readonly terms: readonly LogPosition[];
  /** The position up to which the engine has the entries, as far as the log reaches. Entries up to here are not read into memory. */
  readonly base: LogPosition;
  /** All entries after `base`, without a gap. */
  readonly entries: readonly LogEntry[];
}

const READ_BYTES = 4 * 1024 * 1024;

/** Reads the entries that are missing in an engine whose state ends at `applied`. */
export async function readRecovered(
  log: WriteAheadLog,
  replica: ReplicaId,
  { hardState, compacted, last, terms }: RecoveredReplica,
  applied: Index,
): Promise<RecoveredLog> {
  const index = Math.min(Math.max(applied, compacted.index), last);
  const start = terms.findLast((first) => first.index <= index);
  const base = index === compacted.index ? compacted : { index, term: start?.term ?? 0 };
  const entries: LogEntry[] = [];
  for (let next = index + 1; next <= last; ) {
    const read = await log.read(replica, next, last + 1, READ_BYTES);
    if (read.length === 0)
      throw new InvariantError(`replica ${replica}: the log does not hold ${next}`);
    for (const entry of read) entries.push(entry);
    next += read.length;
  }
  return { hardState, compacted, terms, base, entries };
}
