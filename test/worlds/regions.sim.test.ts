import { expect, test } from 'vitest';
import { nodeHost } from '../../src/platform/system/index.ts';
import { runRegionWorld } from '../../src/sim/index.ts';
import { seeds } from '../support/seeds.ts';

test.each(seeds(2))(
  '[U1] [U2] [U3] [U4] [U5] [U6] three regions agree on the newest versions after faults, seed %i',
  async (seed) => {
    const { faults, events, writes } = await runRegionWorld(seed, nodeHost());
    expect(faults, events.join('\n')).toEqual([]);
    expect(writes).toBeGreaterThan(100);
  },
);
