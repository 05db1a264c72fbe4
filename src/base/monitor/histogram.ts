/** The upper bounds of the buckets. The last one is above the router's timeout, since requests are timed after their admission. */
export const BUCKETS_MS: readonly number[] = [
  0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 10_000,
];

/** Counts durations in fixed buckets. */
export class Histogram {
  /** One count for each of `BUCKETS_MS`, and one for longer durations. They are not cumulative. */
  readonly counts = new Float64Array(BUCKETS_MS.length + 1);
  sumMs = 0;

  add(ms: number): void {
    let bucket = 0;
    while (bucket < BUCKETS_MS.length && ms > (BUCKETS_MS[bucket] as number)) bucket++;
    this.counts[bucket] = (this.counts[bucket] as number) + 1;
    this.sumMs += ms;
  }
}
