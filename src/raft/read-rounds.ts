import type { Index, ReplicaId } from './types.ts';

export interface PendingRead {
  /** The follower that asked, or 0 for this replica's own host. */
  readonly from: ReplicaId;
  readonly context: number;
}

/** A confirmed round. Its reads may be served once `index` is applied. */
export interface ConfirmedRound {
  readonly index: Index;
  readonly reads: readonly PendingRead[];
}

/**
 * The read rounds of one leadership (thesis §6.4, R6). At most one round is in progress. Heartbeats carry its number, and responses
 * from a quorum prove that there was no later leader when the round began. Reads that arrive meanwhile share the next round. Any
 * number of reads therefore costs one round of heartbeats per round trip.
 */
export class ReadRounds {
  #round = 0;
  #index: Index = 0;
  #current: readonly PendingRead[] | undefined;
  #waiting: PendingRead[] = [];

  /** The number of the round in progress, which heartbeats include; 0 if there is none. */
  get current(): number {
    return this.#current === undefined ? 0 : this.#round;
  }

  get canStart(): boolean {
    return this.#current === undefined && this.#waiting.length > 0;
  }

  get pending(): number {
    return this.#waiting.length + (this.#current?.length ?? 0);
  }

  add(read: PendingRead): void {
    this.#waiting.push(read);
  }

  /**
   * Starts the next round for all waiting reads. `commit` must be at least as high as every write that they may have seen
   * acknowledged.
   */
  start(commit: Index): number {
    this.#current = this.#waiting;
    this.#waiting = [];
    this.#index = commit;
    return ++this.#round;
  }

  confirm(): ConfirmedRound {
    const reads = this.#current ?? [];
    this.#current = undefined;
    return { index: this.#index, reads };
  }

  /** Returns all reads that are not confirmed, when leadership ends. */
  abandon(): readonly PendingRead[] {
    const reads = [...(this.#current ?? []), ...this.#waiting];
    this.#current = undefined;
    this.#waiting = [];
    return reads;
  }
}
