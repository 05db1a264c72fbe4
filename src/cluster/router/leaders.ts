import type { Clock } from '../../base/ports/index.ts';
import type { ControllerReply, GroupId, NodeName } from '../../state/controller/index.ts';
import type { GroupReply } from '../../state/store/index.ts';
import type { Cluster } from './cluster.ts';
import type { RetryState } from './retry-state.ts';

/** While a group has no leader, one command of at least this size goes to it in this many milliseconds. */
const LARGE_BYTES = 8 * 1024;
const PROBE_MS = 50;

/** Remembers which node leads each group, the controller's group included. */
export class Leaders {
  readonly #cluster: Cluster;
  readonly #known = new Map<GroupId, NodeName>();
  /** For each group whose leader has not replied since a failed attempt: the earliest time of the next large attempt. */
  readonly #probeAt = new Map<GroupId, number>();
  readonly #clock: Pick<Clock, 'monotonic'>;
  /** The requests in backoff, and the value of {@link changes} after the last new leader. */
  readonly #byGroup = new Map<GroupId, { readonly sleepers: Set<() => void>; changedAt: number }>();
  #changes = 0;

  constructor(cluster: Cluster, clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
    this.#cluster = cluster;
    cluster.onLeader?.((group) => {
      const state = this.#stateOf(group);
      state.changedAt = ++this.#changes;
      this.#probeAt.delete(group);
      for (const wake of state.sleepers) wake();
    });
  }

  /** Counts the new leaders of all groups. */
  get changes(): number {
    return this.#changes;
  }

  /** Waits before the next attempt, but only until its group has a new leader. `changes` is the count from before the last attempt. */
  async pause(attempts: RetryState, changes: number): Promise<void> {
    if (attempts.group === undefined) return attempts.pause();
    const state = this.#stateOf(attempts.group);
    if (state.changedAt <= changes) await attempts.pause(state.sleepers);
    if (state.changedAt > changes) attempts.restart();
  }

  #stateOf(group: GroupId) {
    return this.#byGroup.getOrInsertComputed(group, () => ({
      sleepers: new Set<() => void>(),
      changedAt: 0,
    }));
  }

  /** The node that led the group when it last answered a request. */
  lastHeard(group: GroupId): NodeName | undefined {
    return this.#known.get(group);
  }

  /**
   * Chooses the node for the next attempt to reach the leader. {@link learn} must be called with
   * its reply.
   */
  next(
    group: GroupId,
    candidates: readonly NodeName[],
    attempts: RetryState,
  ): NodeName | undefined {
    attempts.group = group;
    return attempts.next(this.#cluster.leaderOf(group) ?? this.#known.get(group), candidates);
  }

  /**
   * Whether a command of this size is worth encoding and sending again now. Hundreds of large writes that all ask a group without a leader
   * five times a second would take the processor and the network from the other groups (Q1).
   */
  isWorthRepeating(group: GroupId, bytes: number, attempts: RetryState): boolean {
    if (bytes < LARGE_BYTES || attempts.asked === undefined || attempts.isRedirected) return true;
    const probeAt = this.#probeAt.get(group);
    if (probeAt === undefined) return true;
    const now = this.#clock.monotonic();
    if (now < probeAt) return false;
    this.#probeAt.set(group, now + PROBE_MS);
    return true;
  }

  /** Updates the cache from the reply of the node that was asked last. */
  learn(group: GroupId, reply: GroupReply | ControllerReply, attempts: RetryState): void {
    if (reply.kind !== 'not-leader' && reply.kind !== 'unknown') this.#probeAt.delete(group);
    else if (!this.#probeAt.has(group)) this.#probeAt.set(group, 0);
    switch (reply.kind) {
      case 'not-leader':
        if (reply.leader === '') {
          this.#known.delete(group);
        } else {
          this.#known.set(group, reply.leader);
          attempts.redirect(reply.leader);
        }
        break;
      case 'locked':
        if (attempts.asked !== undefined) attempts.redirect(attempts.asked);
        break;
      case 'unknown':
      case 'unavailable':
        this.#known.delete(group);
        break;
      default:
        if (attempts.asked !== undefined) this.#known.set(group, attempts.asked);
    }
  }
}
