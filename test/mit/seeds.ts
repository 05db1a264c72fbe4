import { randomInt } from 'node:crypto';
import { test } from 'vitest';
import { IS_RELEASE } from '../tiers.ts';
import { SIMULATION_TIMEOUT_MS } from '../timeouts.ts';

/** Real time for one seed, at the very most, in milliseconds: a guard against a run that never ends. */
const SEED_MS_MAX = 240_000;

/**
 * Returns the seeds of a randomised test. One is fixed, and the tier `release` adds a fresh one.
 * `npm run test:mit -- --seeds N` selects N seeds instead, beginning at `--from`.
 */
function seeds(): number[] {
  const { MIT_SEEDS: count, MIT_FROM: from = '1' } = process.env;
  if (count === undefined) return IS_RELEASE ? [1, randomInt(1000, 2 ** 32)] : [1];
  return Array.from({ length: Number(count) }, (_, i) => Number(from) + i);
}

/** One test of the suite, with its name there, over all seeds. A failure names the seed, which replays it. */
export function mitTest(name: string, run: (seed: number) => Promise<void>): void {
  const all = seeds();
  const title = process.env['MIT_SEEDS'] === undefined ? `${name}, seeds ${all.join(', ')}` : name;
  const timeout = Math.max(SIMULATION_TIMEOUT_MS, SEED_MS_MAX * all.length);
  test(title, { timeout }, async () => {
    for (const seed of all) {
      try {
        await run(seed);
      } catch (error) {
        const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
        throw new Error(`${name}, MIT_SEEDS=1 MIT_FROM=${seed}: ${text}`);
      }
    }
  });
}
