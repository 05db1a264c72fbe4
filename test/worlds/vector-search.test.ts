import { afterAll, expect, test } from 'vitest';
import { nodeHost } from '../../src/platform/system/index.ts';
import { runWorld } from '../../src/sim/index.ts';
import { WORLDS } from '../mutants/worlds.ts';
import { seeds } from '../support/seeds.ts';

// Faults leave a few worlds without a search that is known to be fresh.
let fresh = 0;
afterAll(() => expect(fresh).toBeGreaterThan(0));

test.each(seeds(2))(
  '[I9] searches equal brute force under splits, moves, restarts and backfill: world %i',
  async (seed) => {
    const options = { seed, nodes: 3, minutes: 0.3, host: nodeHost(), drawn: WORLDS.vectors };
    const { wrong, occurred } = await runWorld(options);
    expect(wrong).toEqual([]);
    fresh += occurred.get('vectors: a fresh search was checked') ?? 0;
  },
);
