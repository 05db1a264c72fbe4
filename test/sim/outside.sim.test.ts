import { expect, it } from 'vitest';
import { nodeHost } from '../../src/platform/system/index.ts';
import { MISHAP_KINDS, runOutsideWorld } from '../../src/sim/index.ts';
import { releasedSoftware } from '../support/released-software.ts';

const ONE_MISHAP = { nodes: 3, minutes: 1 / 6 };

it.each(MISHAP_KINDS)(
  '[P17, P19, P20] after %s, whatever is offered restores exactly',
  async (kind) => {
    const seed = MISHAP_KINDS.indexOf(kind) + 2;
    const { wrong, occurred } = await runOutsideWorld({
      ...ONE_MISHAP,
      seed,
      host: nodeHost(),
      mishaps: [kind],
    });
    expect(wrong).toEqual([]);
    expect(occurred.get('outside: a time was restored')).toBeGreaterThan(10);
  },
);

it.each([
  ['all-clocks', 5, '[P17]'],
  ['empty-store', 1, '[P20]'],
  ['clone', 1, '[P19]'],
] as const)('finds what %s does to 0.2.0', async (kind, seed, rule) => {
  const software = await releasedSoftware(4);
  const { wrong } = await runOutsideWorld({
    nodes: 3,
    minutes: 0.3,
    seed,
    host: nodeHost(),
    software,
    mishaps: [kind],
  });
  expect(wrong).toEqual([expect.stringContaining(rule)]);
});
