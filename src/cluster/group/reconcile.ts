import { InvariantError } from '../../base/invariant/index.ts';
import type { Entry, ReplicaId, StoredLog } from '../../raft/index.ts';
import type { ReplicaState } from '../../storage/engine/index.ts';
import type { LogHardState, LogPosition } from '../../storage/log/index.ts';
import type { RecoveredLog } from './recovered-log.ts';

export interface Reconciled {
  readonly hardState: LogHardState;
  /** The entries up to here are not in memory. */
  readonly compacted: LogPosition;
  /** The entries up to `compacted` that can be read back from the log. */
  readonly stored: StoredLog;
  readonly entries: readonly Entry[];
  /** If defined, the log must be cleared and continue after this position before anything is appended. */
  readonly reset: LogPosition | undefined;
}

const START: LogPosition = { index: 0, term: 0 };
const NOTHING: RecoveredLog = {
  hardState: { term: 0, vote: 0, commit: 0 },
  compacted: START,
  terms: [],
  base: START,
  entries: [],
};

/**
 * Compares log and engine after a start and decides how the replica continues (F31).
 *
 * The engine's durable state ends at an index A (E1). The log has the entries from C + 1 to L. Trimming never passes A, and flushing
 * never passes L, so C ≤ A ≤ L. There is one exception: the process may have exited during the installation of a snapshot, when the
 * engine had the new state and the log was not reset yet. Then the log is cleared and continues after A. The same is done for a
 * replica whose log was damaged and is gone, since its state has only committed entries. Everything else is damage, and this
 * function throws.
 */
export function reconcile(
  replica: ReplicaId,
  state: Pick<ReplicaState, 'appliedIndex' | 'appliedTerm'>,
  recovered: RecoveredLog | undefined,
  isQuarantined = false,
): Reconciled {
  const applied = { index: state.appliedIndex, term: state.appliedTerm };
  if (!recovered && applied.index > 0 && !isQuarantined) {
    throw new InvariantError(
      `replica ${replica}: the engine ends at ${applied.index}, and the log knows nothing of it: its votes are lost`,
    );
  }
  const { hardState, compacted, base, terms, entries } = recovered ?? NOTHING;
  if (applied.index < compacted.index) {
    throw new InvariantError(
      `replica ${replica}: the engine ends at ${applied.index}, the log begins after ${compacted.index}: ` +
        'what lies between is lost on this node',
    );
  }
  const commit = Math.max(hardState.commit, applied.index);
  if (base.index === applied.index && base.term === applied.term) {
    const stored = { compacted, terms };
    const current = { ...hardState, commit };
    return { hardState: current, compacted: base, stored, entries, reset: undefined };
  }
  const newer = Math.max(hardState.term, applied.term);
  const vote = newer === hardState.term ? hardState.vote : 0;
  return {
    hardState: { term: newer, vote, commit: applied.index },
    compacted: applied,
    stored: { compacted: applied, terms: [] },
    entries: [],
    reset: applied,
  };
}
