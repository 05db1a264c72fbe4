import { expect, test } from 'vitest';
import { requestOf } from '../../src/sim/clients/requests.ts';
import type { SimRandom } from '../../src/sim/index.ts';
import { Overload } from '../../src/sim/run/overload.ts';
import { createTable, formedWorld } from '../support/world.ts';

const TableName = 'crowded';
const keyOf = (random: SimRandom) => ({ pk: { S: `k${random.below(1_000)}` } });
const REQUESTS = {
  writes: (random: SimRandom) => requestOf('PutItem', { TableName, Item: keyOf(random) }),
  'consistent reads': (random: SimRandom) =>
    requestOf('GetItem', { TableName, Key: keyOf(random), ConsistentRead: true }),
};

test.each(Object.entries(REQUESTS))(
  '[H6] an overload of %s from SDKs is refused by throttling alone, and the rate returns when it ends',
  async (_, request) => {
    const world = await formedWorld(1);
    await createTable(world, TableName);
    const plan = { clients: 80, durationMs: 7_000, request };
    const report = await new Overload(world, world.machine('n1'), 1, plan).play();
    expect(report.wrong).toEqual([]);
    expect(report.attempts['ThrottlingException']).toBeGreaterThan(1_000);
    expect(world.failures).toEqual([]);
  },
);
