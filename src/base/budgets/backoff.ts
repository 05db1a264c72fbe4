/** The pause after so many earlier failures in a row: `firstMs`, doubled for each of them, and at most `maxMs`. */
export function backoffMs(failures: number, firstMs: number, maxMs: number): number {
  return Math.min(firstMs * 2 ** failures, maxMs);
}
