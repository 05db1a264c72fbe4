import { randomInt } from 'node:crypto';
import { test } from 'vitest';
import { seeds } from '../support/seeds.ts';
import { IS_RELEASE } from '../tiers.ts';
import { SIMULATION_TIMEOUT_MS } from '../timeouts.ts';

/** Real time for one seed, at the very most, in milliseconds: a guard against a run that never ends. */
const SEED_MS_MAX = 240_000;

/** One test of the suite, with its name there, over all seeds. A failure names the seed, which replays it. */
export function mitTest(name: string, run: (seed: number) => Promise<void>): void {
  // The tier `release` adds a fresh seed.
  const all = IS_RELEASE ? [...seeds(1), randomInt(1000, 2 ** 32)] : seeds(1);
  const title = all.length <= 2 ? `${name}, seeds ${all.join(', ')}` : name;
  const timeout = Math.max(SIMULATION_TIMEOUT_MS, SEED_MS_MAX * all.length);
  test(title, { timeout }, async () => {
    for (const seed of all) {
      try {
        await run(seed);
      } catch (error) {
        const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
        throw new Error(`${name}, FIRST_SEED=${seed}: ${text}`);
      }
    }
  });
}
