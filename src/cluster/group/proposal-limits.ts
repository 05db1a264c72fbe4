import { type AppendRequest, entryBytes, type Index } from '../../raft/index.ts';
import type { ReplicaState } from '../../storage/engine/index.ts';
import type { WriteAheadLog } from '../../storage/log/index.ts';
import type { Backlog } from './backlog.ts';

/**
 * A leader that has committed nothing for this many ticks accepts no more proposals. It still hears a quorum, or it would have
 * stepped down, so its followers must be refusing entries because they have no free space.
 */
const STALLED_TICKS = 20;
/**
 * While a proposal has waited for this many ticks, no more than `LATE_BYTES` may wait. Later ones would time out after all their
 * work was done, and their routers would send them again.
 */
const LATE_TICKS = 10;
const LATE_BYTES = 1024 * 1024;

export interface AdmissionOptions {
  readonly log: Pick<WriteAheadLog, 'hasRoom' | 'isFull' | 'hasReserveFor'>;
  readonly state: Pick<ReplicaState, 'mayPropose' | 'mayAppend' | 'isBacklogFull'>;
  readonly backlog: Pick<Backlog, 'bytes'>;
  /** The maximum size of the backlog, in bytes. */
  readonly unappliedBytesMax: number;
}

/**
 * Decides which proposals and entries a replica accepts: no more than it can write, keep in memory and apply (S4), also while its
 * disk is full (L4). Everything else is refused before anything is done.
 */
export class ProposalLimits {
  readonly #options: AdmissionOptions;
  #commit = 0;
  #stalledTicks = 0;

  constructor(options: AdmissionOptions) {
    this.#options = options;
  }

  /** Whether this replica, as a leader, accepts proposals. */
  get takesProposals(): boolean {
    return this.takesIntoReserve && this.#options.state.mayPropose;
  }

  /** Whether the leader accepts proposals that may use the reserve of a full disk. */
  get takesIntoReserve(): boolean {
    return !this.#isBehind && this.#stalledTicks < STALLED_TICKS && this.takesEntries;
  }

  /** Whether proposals are refused only until a new segment of the log is ready, or until committed entries are applied. */
  get isCongested(): boolean {
    const { log } = this.#options;
    return (!log.hasRoom && !log.isFull) || this.#isBehind;
  }

  /** Whether a proposal would not be applied in time, given the age of the oldest one and the size of those that are not committed. */
  isLate(proposals: { readonly waitedTicks: number }, uncommittedBytes: number): boolean {
    const bytes = uncommittedBytes + this.#options.backlog.bytes;
    return bytes > LATE_BYTES && proposals.waitedTicks >= LATE_TICKS;
  }

  /** Whether this replica, as a follower, accepts entries. If not, it falls behind its leader. */
  get takesEntries(): boolean {
    return this.#options.log.hasRoom && this.#options.state.mayAppend;
  }

  /**
   * Returns the part of a leader's message that is accepted. If it is undefined, the message is treated as lost: the leader sends
   * it again, and the bytes that it may have in flight limit what it sends meanwhile.
   */
  takes(message: AppendRequest): AppendRequest | undefined {
    if (this.#isBehind) return undefined;
    const { entries } = message;
    if (entries.length === 0 || this.takesEntries) return message;
    // Reads are possible only after a new leader has committed an entry of its own term (G6), so the log has a reserve for this
    // entry.
    const end = entries.findIndex(({ kind }) => kind !== 'normal') + 1;
    if (end === 0) return undefined;
    const first = entries.slice(0, end);
    const bytes = first.reduce((sum, entry) => sum + entryBytes(entry), 0);
    return this.#options.log.hasReserveFor(bytes) ? { ...message, entries: first } : undefined;
  }

  tick(commit: Index, last: Index): void {
    this.#stalledTicks = commit === last || commit > this.#commit ? 0 : this.#stalledTicks + 1;
    this.#commit = commit;
  }

  /** Whether applying does not keep up, so that too many committed entries wait in memory. */
  get #isBehind(): boolean {
    const { state, backlog, unappliedBytesMax } = this.#options;
    return backlog.bytes > unappliedBytesMax || state.isBacklogFull;
  }
}
