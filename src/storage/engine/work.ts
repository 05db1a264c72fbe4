/** The number of value bytes that cost about as much as one key. */
const BYTES_PER_UNIT = 512;
/** Expensive writes are admitted while applying takes less than this part of the node's time, so that slower followers keep up. */
const APPLY_SHARE = 0.6;
/** Applying may exceed its share by this long, and the rest after a replay or a stall is not longer than the maximum. */
const BURST_MS = 20;
const REST_MS_MAX = 250;

/**
 * Counts what all replicas of a node have read from their states and written to them. Loops check it to end a turn of the event loop in
 * time (E9). Unlike a clock, it also advances in a simulation. It differs between replicas, so that it may not influence the state.
 */
export class Work {
  /** Keys that were read, written or passed because they are deleted. */
  keys = 0;
  /** The size of their values. */
  bytes = 0;
  /** The time at which applying is within its share again. */
  #restsUntil = Number.NEGATIVE_INFINITY;

  /** Both in one number. A unit takes a microsecond or a few. */
  get units(): number {
    return this.keys + this.bytes / BYTES_PER_UNIT;
  }

  /** Notes that entries were applied between these times of the monotonic clock. */
  applied(from: number, to: number): void {
    const until = Math.max(this.#restsUntil, from) + (to - from) / APPLY_SHARE;
    this.#restsUntil = Math.min(until, to + REST_MS_MAX);
  }

  /** For how long no expensive write should be admitted (Q1). */
  restMs(now: number): number {
    return Math.max(0, this.#restsUntil - now - BURST_MS);
  }

  count(value: Uint8Array | undefined): void {
    this.keys++;
    if (value) this.bytes += value.length;
  }
}
