import { expect } from 'vitest';

const RUNS_MAX = 50;

/**
 * Guards against input that takes more than linear time in a regular expression or another built-in, whose steps cannot be counted.
 * Other tests, the compiler and the garbage collector lengthen some runs, but work that is not linear is slow in all of them. One run
 * within the limit is therefore enough. The limit must be far above the usual time.
 */
export async function expectFastestRunWithin(
  limitMs: number,
  work: () => unknown,
  what?: string,
): Promise<void> {
  let fastest = Number.POSITIVE_INFINITY;
  for (let run = 0; run < RUNS_MAX && fastest > limitMs; run++) {
    const started = performance.now();
    await work();
    fastest = Math.min(fastest, performance.now() - started);
  }
  expect(fastest, what).toBeLessThanOrEqual(limitMs);
}
