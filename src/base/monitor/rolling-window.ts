/** One record for the present period of time and one for the period before it. All times are monotonic milliseconds. */
export class RollingWindow<T> {
  readonly #periodMs: number;
  readonly #empty: () => T;
  readonly #origin: number;
  #period = 0;
  #records: readonly [present: T, former: T];

  constructor(periodMs: number, now: number, empty: () => T) {
    this.#periodMs = periodMs;
    this.#empty = empty;
    this.#origin = now;
    this.#records = [empty(), empty()];
  }

  at(now: number): readonly [present: T, former: T] {
    const period = Math.floor((now - this.#origin) / this.#periodMs);
    if (period !== this.#period) {
      const former = period === this.#period + 1 ? this.#records[0] : this.#empty();
      this.#records = [this.#empty(), former];
      this.#period = period;
    }
    return this.#records;
  }

  /** The time that the two records cover. */
  spanMs(now: number): number {
    const ageMs = now - this.#origin;
    return Math.min(ageMs, this.#periodMs + (ageMs % this.#periodMs));
  }
}
