/** The backoff after a number of consecutive failures: `firstMs`, doubled for each of them, and at most `maxMs`. */
export function backoffMs(failures: number, firstMs: number, maxMs: number): number {
  return Math.min(firstMs * 2 ** failures, maxMs);
}

/** An overload is over when nothing was refused for this long, in milliseconds. */
export const OVERLOAD_COOLDOWN_MS = 5_000;
