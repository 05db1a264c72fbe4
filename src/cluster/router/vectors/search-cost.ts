const CONCURRENCY_FIRST = 2;
const CONCURRENCY_MAX = 32;
/** The concurrency grows while searches take less time than this. */
const TARGET_MS = 1_500;
/** While each sample is below this fraction of the one before, more concurrency still raises the throughput. */
const FALLING = 0.85;
/** Searches compete for a processor once one takes this many times as long as the fastest, within these bounds. */
const SATURATION = { factor: 1.25, msMin: 500, msMax: 1_000 };
/** Up to this duration, the first searches may only have met a stall, such as a cold cache. */
const STALL_MS = 3_000;

interface Running {
  readonly begunAt: number;
  readonly virtualMs: number;
  /** The first search of a round that ends gives a sample and begins the next round, so that samples do not overlap. */
  readonly round: number;
}

/**
 * Measures what the searches of one queue cost, and how many should run at a time. The cost depends on the cache and on whatever else the
 * nodes do. It is the duration of a search divided by the number of searches in flight.
 */
export class SearchCost {
  /** Oldest first. */
  readonly #running = new Set<Running>();
  #concurrency = CONCURRENCY_FIRST;
  #now = 0;
  /** The virtual time of processor sharing: each millisecond is divided by the number of searches in flight. */
  #virtualMs = 0;
  /** The time that the searches in flight have had so far. */
  #spentMs = 0;
  #round = 0;
  #lastSampleMs = Number.POSITIVE_INFINITY;
  /** The concurrency doubles in each round at first, as long as that lowers the cost. */
  #isGrowing = true;
  #costMs = 0;
  #fastestMs = Number.POSITIVE_INFINITY;
  /** Until then the durations may be latency, which more concurrency would hide, and searches count as free. */
  #isSaturated = false;

  get isIdle(): boolean {
    return this.#running.size === 0;
  }

  get concurrency(): number {
    return this.#concurrency;
  }

  get hasRoom(): boolean {
    return this.#running.size < this.#concurrency;
  }

  /** Sets the time for the other methods. */
  advanceTo(now: number): void {
    if (!this.isIdle) {
      this.#virtualMs += (now - this.#now) / this.#running.size;
      this.#spentMs += now - this.#now;
    }
    this.#now = now;
    const oldest = [...this.#running].find(({ round }) => round === this.#round);
    if (!oldest || (this.#round === 0 && now - oldest.begunAt < STALL_MS)) return;
    // A search in flight is a lower bound for the next sample, long before it ends.
    this.#costMs = Math.max(this.#costMs, this.#estimate(this.#virtualMs - oldest.virtualMs));
    this.#checkSaturation(now - oldest.begunAt);
  }

  /** The time at which the searches in flight and `count` further ones will have ended. */
  endOfNext(count: number): number {
    const costMs = this.#isSaturated ? this.#costMs : 0;
    return this.#now + Math.max(0, this.#running.size * costMs - this.#spentMs) + count * costMs;
  }

  begin(): Running {
    const search = { begunAt: this.#now, virtualMs: this.#virtualMs, round: this.#round };
    this.#running.add(search);
    return search;
  }

  /** Returns false if the search has ended before. */
  end(search: Running, hasWorked: boolean): boolean {
    if (!this.#running.delete(search)) return false;
    const costMs = this.#virtualMs - search.virtualMs;
    this.#spentMs -= costMs;
    if (hasWorked) this.#learn(search, costMs);
    return true;
  }

  #learn({ begunAt, round }: Running, costMs: number): void {
    const durationMs = this.#now - begunAt;
    this.#checkSaturation(durationMs);
    this.#fastestMs = Math.min(this.#fastestMs, durationMs);
    if (round === this.#round) {
      this.#costMs = round === 0 ? 0 : this.#estimate(costMs);
      this.#isGrowing &&= costMs < FALLING * this.#lastSampleMs && durationMs < TARGET_MS;
      this.#lastSampleMs = costMs;
      this.#round++;
    }
    const targetMs = this.#isGrowing ? 2 * TARGET_MS : TARGET_MS;
    const wanted = this.#concurrency + (durationMs < targetMs ? 1 : 0);
    this.#concurrency = Math.max(
      1,
      Math.min(wanted, CONCURRENCY_MAX, Math.floor(targetMs / costMs)),
    );
  }

  /** The lower of two samples counts, so that one stall refuses nothing. A cost that falls with more concurrency is expected to fall once more. */
  #estimate(sampleMs: number): number {
    if (sampleMs >= this.#lastSampleMs) return this.#lastSampleMs;
    return this.#isGrowing && this.#round > 0
      ? sampleMs * (sampleMs / this.#lastSampleMs)
      : sampleMs;
  }

  #checkSaturation(durationMs: number): void {
    const { factor, msMin, msMax } = SATURATION;
    const limitMs = Math.min(msMax, Math.max(msMin, factor * this.#fastestMs));
    this.#isSaturated ||= durationMs > limitMs || this.#running.size === CONCURRENCY_MAX;
  }
}
