import { InvariantError, invariant } from '../../base/invariant/index.ts';
import type { Entry, Index, Raft } from '../../raft/index.ts';
import type { ReplicaState } from '../../storage/engine/index.ts';
import type { ApplySlice } from './apply-slice.ts';
import type { Backlog } from './backlog.ts';
import { EntryPrefetch } from './entry-prefetch.ts';
import type { EntryName, ReplicaHost, ReplicaOptions } from './options.ts';
import type { StateMachine } from './state-machine.ts';
import type { Proposals } from './waiters.ts';

/** Applies the backlog of one replica to its state, and settles the proposals. A follower yields to leaders, as `Priorities` says. */
export class Applier {
  readonly #host: ReplicaHost;
  readonly #group: number;
  readonly #raft: Raft;
  readonly #state: ReplicaState;
  readonly #machine: StateMachine;
  readonly #backlog: Backlog;
  readonly #proposals: Proposals;
  readonly #prefetch: EntryPrefetch;
  readonly #skipped: readonly EntryName[];
  readonly #isPreferredLeader: boolean;
  readonly #isUrgent: boolean;
  /** The last entry that the log had at the start. */
  readonly #replayEnd: Index;
  #applying: Entry | undefined;
  #hasTicked = false;

  constructor(options: ReplicaOptions, raft: Raft, backlog: Backlog, proposals: Proposals) {
    const { host, state, machine, schedule } = options;
    this.#host = host;
    this.#group = options.group;
    this.#raft = raft;
    this.#state = state;
    this.#machine = machine;
    this.#backlog = backlog;
    this.#proposals = proposals;
    this.#prefetch = new EntryPrefetch(state, machine, backlog, schedule);
    this.#skipped = options.skipped ?? [];
    this.#isPreferredLeader = options.isPreferredLeader;
    this.#isUrgent = options.isUrgent ?? false;
    this.#replayEnd = raft.lastIndex;
  }

  /** The entry whose command has thrown, if one has. */
  get failed(): Entry | undefined {
    return this.#applying;
  }

  /** Whether the replica is waiting for a prefetch. It is scheduled when that completes. */
  get waitsForDisk(): boolean {
    return this.#prefetch.isWaiting;
  }

  /** Whether entries from before the start are waiting to be applied, and can be. */
  get isReplaying(): boolean {
    const state = this.#state;
    return state.appliedIndex < this.#replayEnd && !this.#backlog.isEmpty && !state.isFull;
  }

  /** Whether the replay waits for that of the node's leaders. */
  get awaitsReplay(): boolean {
    return this.#host.priorities.hasReplayingLeader && this.#mayWait && this.isReplaying;
  }

  /** Whether the backlog may wait for the next tick, unless a read needs it. */
  get givesWay(): boolean {
    if (this.awaitsReplay) return true;
    return !this.#hasTicked && this.#host.priorities.gathersEntries && this.#mayWait;
  }

  tick(): void {
    this.#hasTicked = true;
  }

  /** Applies entries until the slice is over. If the memtables are full, it continues after the next flush. */
  apply(slice: ApplySlice): void {
    const [state, backlog] = [this.#state, this.#backlog];
    const before = state.appliedIndex;
    // The last process may have used the extra memory. Without it, the replay would wait for whole flushes of a slow disk.
    if (before < this.#replayEnd) state.extend();
    while (!state.isFull && !slice.isOver) {
      const entry = backlog.first;
      if (!entry || this.#prefetch.holds(entry)) break;
      if (!this.#prepares(entry)) {
        backlog.take();
        this.#applyEntry(entry);
      }
      slice.count();
      if (this.#host.buggify('group: apply one entry a turn')) break;
    }
    if (state.appliedIndex > before) this.#raft.applied(state.appliedIndex);
    if (backlog.isEmpty) this.#hasTicked = false;
    this.report();
  }

  /** Must be called after each turn of the replica, and when its backlog was dropped. */
  report(): void {
    this.#host.priorities.setReplayingLeader(this, this.isReplaying && this.#leads);
  }

  get #mayWait(): boolean {
    return !this.#isUrgent && !this.#leads;
  }

  /** Whether the replica leads, or is expected to win the election. */
  get #leads(): boolean {
    const { role, leader } = this.#raft;
    return role === 'leader' || (leader === 0 && this.#isPreferredLeader);
  }

  #prepares(entry: Entry): boolean {
    if (!this.#hasEffect(entry)) return false;
    this.#applying = entry;
    const hasRead = this.#machine.prepare?.(entry.data, this.#state) ?? false;
    this.#applying = undefined;
    return hasRead;
  }

  #applyEntry(entry: Entry): void {
    const { index, term } = entry;
    // The machine changes its memory before the engine sees the entry.
    if (index !== this.#state.appliedIndex + 1)
      throw new InvariantError(`entry ${index} is to be applied after ${this.#state.appliedIndex}`);
    invariant(
      term >= this.#state.appliedTerm,
      'an entry is to be applied after one of a later term',
    );
    if (!this.#hasEffect(entry)) {
      this.#state.apply(index, term, []);
      return;
    }
    this.#proposals.applied(index, term, this.#execute(entry));
  }

  #execute(entry: Entry): Uint8Array {
    const { index, term, data } = entry;
    const { watchdog, onTable } = this.#host;
    watchdog?.begin(this.#group, index, term);
    try {
      this.#applying = entry;
      const { writes, result } = this.#machine.apply(data, this.#state, onTable);
      this.#applying = undefined;
      this.#state.apply(index, term, writes);
      return result;
    } finally {
      watchdog?.end();
    }
  }

  #hasEffect({ kind, index, term }: Entry): boolean {
    if (kind !== 'normal') return false;
    if (this.#skipped.length === 0) return true;
    return !this.#skipped.some((entry) => entry.index === index && entry.term === term);
  }
}
