const DELAY_MS_MIN = 50;
/** The 95th percentile is computed again from each run of this many responses. */
const SAMPLES = 200;
const CALLS_PER_HEDGE = 100;
const SAVED_HEDGES_MAX = 20;

/** Decides when a request at a healthy node gets a copy: after the recent 95th percentile, and for at most 1 % of the calls. */
export class HedgePolicy {
  #latencies: number[] = [];
  #delayMs = DELAY_MS_MIN;
  #credit = 0;

  get delayMs(): number {
    return this.#delayMs;
  }

  get hasBudget(): boolean {
    return this.#credit >= CALLS_PER_HEDGE;
  }

  spend(): void {
    this.#credit -= CALLS_PER_HEDGE;
  }

  /** Takes note of a call that has got its final response. */
  record(latencyMs: number): void {
    this.#credit = Math.min(this.#credit + 1, SAVED_HEDGES_MAX * CALLS_PER_HEDGE);
    if (this.#latencies.push(latencyMs) < SAMPLES) return;
    const sorted = this.#latencies.sort((a, b) => a - b);
    this.#delayMs = Math.max(DELAY_MS_MIN, sorted[0.95 * SAMPLES] as number);
    this.#latencies = [];
  }
}
