/** The number of value bytes that cost about as much as one key. */
const BYTES_PER_UNIT = 512;
/** Expensive writes are admitted while applying takes less than this fraction of the node's time, so that slower followers keep up. */
const APPLY_SHARE = 0.6;
/** Applying may exceed its share by this many milliseconds. The pause that follows a replay or a stall is capped. */
const BURST_MS = 20;
const REST_MS_MAX = 250;

/**
 * Counts the state reads and writes of all replicas of a node. Loops check it to end a turn of the event loop in time (E9). Unlike a
 * clock, it also advances in a simulation. It differs between replicas, so it must not influence the state.
 */
export class WorkCounter {
  /** The number of keys that were read, written, or skipped as deleted. */
  keys = 0;
  /** The size of their values. */
  bytes = 0;
  /** The time at which applying is within its share again. */
  #restsUntil = Number.NEGATIVE_INFINITY;

  /** Keys and bytes combined into one measure. A unit takes a microsecond or a few. */
  get units(): number {
    return this.keys + this.bytes / BYTES_PER_UNIT;
  }

  /** Notes that entries were applied between these times of the monotonic clock. */
  applied(from: number, to: number): void {
    const until = Math.max(this.#restsUntil, from) + (to - from) / APPLY_SHARE;
    this.#restsUntil = Math.min(until, to + REST_MS_MAX);
  }

  /** How long to wait before admitting another expensive write (Q1). */
  restMs(now: number): number {
    return Math.max(0, this.#restsUntil - now - BURST_MS);
  }

  count(value: Uint8Array | undefined): void {
    this.keys++;
    if (value) this.bytes += value.length;
  }
}
