import { InvariantError } from '../../base/invariant/index.ts';
import type { Index, ReplicaId } from '../../raft/index.ts';
import type {
  LogEntry,
  LogHardState,
  LogPosition,
  RecoveredReplica,
  WriteAheadLog,
} from '../../storage/log/index.ts';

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

/** Reads the entries that the engine lacks, for all these replicas together. `appliedOf` gives the applied position of each. */
export async function readRecovered(
  log: Pick<WriteAheadLog, 'readToEnd'>,
  replicas: Iterable<readonly [ReplicaId, RecoveredReplica]>,
  appliedOf: (replica: ReplicaId) => Index,
): Promise<Map<ReplicaId, RecoveredLog>> {
  const all = [...replicas].map(([id, found]) => ({
    id,
    found,
    base: baseOf(found, appliedOf(id)),
  }));
  const read = await log.readToEnd(new Map(all.map(({ id, base }) => [id, base.index + 1])));
  const logs = new Map<ReplicaId, RecoveredLog>();
  for (const { id, found, base } of all) {
    const { hardState, compacted, last, terms } = found;
    const entries = read.get(id) ?? [];
    if (base.index + entries.length !== last) {
      throw new InvariantError(
        `replica ${id}: the log holds ${entries.length} entries from ${base.index + 1} to ${last}`,
      );
    }
    logs.set(id, { hardState, compacted, terms, base, entries });
  }
  return logs;
}

function baseOf({ compacted, last, terms }: RecoveredReplica, applied: Index): LogPosition {
  const index = Math.min(Math.max(applied, compacted.index), last);
  if (index === compacted.index) return compacted;
  return { index, term: terms.findLast((first) => first.index <= index)?.term ?? 0 };
}
