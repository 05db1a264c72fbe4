/** A long value has adjacent pages. About this many of its bytes take a volume as long as one request. */
const REQUEST_BYTES = 32 * 1024;
/** A disk turns slow below the first of these rates, and fast above the second one, in writes a second. */
const SLOW_RATE = 6_000;
const FAST_RATE = 9_000;
/** A sample has at least this many writes. So many samples in a row must agree, since every disk stalls now and then. */
const SAMPLE_WRITES = 256;
const SAMPLES = 3;
/** A commit of so few writes shows what any commit costs. One of fewer than the second number shows nothing else. */
const EMPTY_WRITES = 2;
const COUNTED_WRITES = 16;

/**
 * Finds out whether the disk serves few requests a second, as an ordinary volume of a cloud does. It measures for how long the commits
 * of flushes wait for the disk. The fixed time of a commit does not count, since smaller commits would not shorten it.
 */
export class DiskSpeed {
  isSlow = false;
  #fixedMs = Number.POSITIVE_INFINITY;
  #sample = { writes: 0, ms: 0 };
  #contrarySamples = 0;

  /** Counts a commit with its `Engine.syncMs`. */
  count(keys: number, bytes: number, syncMs: number): void {
    const writes = keys + bytes / REQUEST_BYTES;
    // The fixed time rises slowly, so that a stall is not taken for it.
    if (writes <= EMPTY_WRITES) this.#fixedMs = Math.min(syncMs, 1 + 2 * this.#fixedMs);
    if (writes < COUNTED_WRITES) return;
    this.#sample.writes += writes;
    this.#sample.ms += Math.max(0, syncMs - (Number.isFinite(this.#fixedMs) ? this.#fixedMs : 0));
    if (this.#sample.writes < SAMPLE_WRITES) return;
    const rate = (1000 * this.#sample.writes) / this.#sample.ms;
    this.#sample = { writes: 0, ms: 0 };
    const isContrary = this.isSlow ? rate > FAST_RATE : rate < SLOW_RATE;
    this.#contrarySamples = isContrary ? (this.#contrarySamples + 1) % SAMPLES : 0;
    if (isContrary && this.#contrarySamples === 0) this.isSlow = !this.isSlow;
  }
}
