import type { Index } from '../../raft/index.ts';

/** A replica that does not count as lagging is stale by at most twice this many ticks. */
const LAG_TICKS = 7;

/** Notices that a replica applies entries much later than it receives them, or receives none for lack of a leader (D4). */
export class Lag {
  /** The commit index of the leader's last append, even if the replica had no room for its entries. */
  heardCommit: Index = 0;
  #target: Index = 0;
  #ticks = 0;
  #isLagging = false;

  get isLagging(): boolean {
    return this.#isLagging;
  }

  tick(applied: Index, lastIndex: Index, hasLeader: boolean): void {
    const known = Math.max(lastIndex, this.heardCommit);
    const isLate = ++this.#ticks >= LAG_TICKS;
    const hasReached = hasLeader && applied >= Math.min(this.#target, known);
    if (isLate || hasReached) this.#isLagging = isLate;
    if (!hasReached) return;
    this.#target = known;
    this.#ticks = 0;
  }
}
