import { expect, test } from 'vitest';
import { CallerLimits } from '../../../src/api/dynamodb/index.ts';
import { CapacityMeter } from '../../../src/cluster/node/data/capacity-meter.ts';
import type { Database } from '../../../src/cluster/router/index.ts';

const [RATE, PAGE_UNITS] = [200, 128];

/** Three nodes that lease from one meter. Every page has a megabyte. */
function cluster() {
  const clock = { now: 0 };
  const meter = new CapacityMeter();
  const database: Pick<Database, 'takeUnits' | 'page'> = {
    async takeUnits(holder, use, rate, wanted) {
      const caller = 'account' in holder ? holder : undefined;
      return meter.take(
        { kind: 'take-units', group: 1, table: 0, use, rate, wanted, caller },
        clock.now,
      );
    },
    page: async () => ({ kind: 'page', bytesRead: 1 << 20 }) as never,
  };
  const nodes = [0, 1, 2].map(() => new CallerLimits(database as Database, () => clock.now));
  const scan = async (node: number, account: string) => {
    const limited = (nodes[node % 3] as CallerLimits).within({ account, read: RATE });
    const range = { from: new Uint8Array(), to: new Uint8Array() };
    return (
      (await limited.page({ id: 1 } as never, range as never, false, undefined)).kind === 'page'
    );
  };
  return { clock, scan };
}

test('[Z8] a tenant that scans through all nodes without a pause gets its limit, and its neighbour is served', async () => {
  const { clock, scan } = cluster();
  let pages = 0;
  for (; clock.now < 120_000; clock.now += 20) {
    const served = await Promise.all([0, 1, 2, 3, 4, 5].map((node) => scan(node, 'app a')));
    pages += served.filter(Boolean).length;
    if (clock.now % 10_000 === 0) expect(await scan(0, 'app b')).toBe(true);
  }
  const rate = (pages * PAGE_UNITS) / 120;
  expect(rate).toBeGreaterThan(0.95 * RATE);
  expect(rate).toBeLessThan(1.05 * RATE);
});

test('[Z8] a debt holds on other nodes, and is paid off while the caller is idle', async () => {
  const { clock, scan } = cluster();
  expect(await Promise.all(Array.from({ length: 20 }, () => scan(0, 'a')))).not.toContain(false);
  clock.now += 5_000;
  await scan(0, 'a');
  expect(await scan(1, 'a')).toBe(false);
  clock.now += 15_000;
  expect([await scan(0, 'a'), await scan(1, 'a')]).toEqual([true, true]);
});
