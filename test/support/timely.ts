import { expect, TestRunner } from 'vitest';
import { IS_RELEASE } from '../tiers.ts';

// A duration, a rate or a percentile of real time depends on what else the machine does. It is recorded in every run, and `npm test` lists
// it in timings.txt. Only the tier `release`, which has an idle machine, asserts it. CI relies on a twin of the test on virtual time.

const RUNS_MAX = 50;

function record(what: string, measured: number, bound: string, isMet: boolean): void {
  const meta = TestRunner.getCurrentTest()?.meta as { timings?: string[] } | undefined;
  const line = `${isMet ? 'met' : 'MISSED'}: ${what.slice(0, 60)} ${measured.toFixed(0)}, ${bound}`;
  if (meta) meta.timings = [...(meta.timings ?? []), line];
}

/** Expects a real duration below a limit, both in milliseconds. */
export function expectTimely(ms: number, limitMs: number, what = 'the longest gap'): void {
  record(what, ms, `less than ${limitMs.toFixed(0)} ms`, ms < limitMs);
  if (IS_RELEASE) expect(ms, what).toBeLessThan(limitMs);
}

/**
 * Guards against input that takes more than linear time in a regular expression or another built-in, whose steps cannot be counted.
 * Other tests, the compiler and the garbage collector lengthen some runs, but work that is not linear is slow in all of them. One run
 * within the limit is therefore enough. The limit must be far above the usual time.
 */
export async function expectFastestRunWithin(
  limitMs: number,
  work: () => unknown,
  what = 'the fastest run',
): Promise<void> {
  let fastest = Number.POSITIVE_INFINITY;
  for (let run = 0; run < (IS_RELEASE ? RUNS_MAX : 1) && fastest >= limitMs; run++) {
    const started = performance.now();
    await work();
    fastest = Math.min(fastest, performance.now() - started);
  }
  // There are thousands of such runs, of which only the slow ones are worth a line.
  if (fastest >= limitMs) expectTimely(fastest, limitMs, what);
}
