import { expect, test } from 'vitest';
import { nodeHost } from '../../src/platform/system/index.ts';
import { runWorld } from '../../src/sim/index.ts';
import { ONLY_BULK } from '../support/bulk.ts';
import { seeds } from '../support/seeds.ts';

const SITES = ['workers: a worker is late', 'workers: a worker dies'] as const;

test.each(seeds(1))(
  '[Q4] backups, restores, exports, imports and new indexes are right while workers are late and die (seed %i)',
  async (seed) => {
    const drawn = { ...ONLY_BULK, buggify: SITES };
    const { outcome, wrong, occurred } = await runWorld({
      seed,
      nodes: 3,
      minutes: 0.5,
      host: nodeHost(),
      drawn,
    });
    expect([outcome, wrong]).toEqual(['clean', []]);
    for (const site of SITES) expect(occurred.get(`buggify: ${site}`), site).toBeGreaterThan(0);
  },
);
