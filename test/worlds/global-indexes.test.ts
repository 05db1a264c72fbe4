import { describe, expect, test } from 'vitest';
import { indexDifferences, unsettledIndexes } from '../../src/sim/check/global-indexes.ts';
import type { World } from '../../src/sim/index.ts';
import { callApi, formedWorld, tryApi } from '../support/world.ts';

const INDEX = {
  IndexName: 'by-state',
  KeySchema: [
    { AttributeName: 'state', KeyType: 'HASH' },
    { AttributeName: 'at', KeyType: 'RANGE' },
  ],
  Projection: { ProjectionType: 'ALL' },
};
const DEFINITIONS = [
  { AttributeName: 'state', AttributeType: 'S' },
  { AttributeName: 'at', AttributeType: 'N' },
];
const TABLE = {
  TableName: 'orders',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  BillingMode: 'PAY_PER_REQUEST',
};
const INDEXED = {
  ...TABLE,
  AttributeDefinitions: [...TABLE.AttributeDefinitions, ...DEFINITIONS],
  GlobalSecondaryIndexes: [INDEX],
};

async function becomesActive(world: World): Promise<void> {
  for (;;) {
    const { Table } = await callApi(world, 'DescribeTable', { TableName: 'orders' });
    const indexes = (Table.GlobalSecondaryIndexes ?? []) as { readonly IndexStatus: string }[];
    const states = [Table.TableStatus, ...indexes.map(({ IndexStatus }) => IndexStatus)];
    if (states.every((state) => state === 'ACTIVE')) return;
    await world.run(50);
  }
}

const order = (i: number, state: string) => ({
  id: { S: `order ${i}` },
  state: { S: state },
  at: { N: String(i) },
});

async function put(world: World, i: number, state: string): Promise<void> {
  const via = `n${1 + (i % 3)}`;
  const request = { TableName: 'orders', Item: order(i, state) };
  await callApi(world, 'PutItem', request, via);
}

async function query(world: World, state: string, via = 'n1'): Promise<readonly string[]> {
  const { Items } = await callApi(
    world,
    'Query',
    {
      TableName: 'orders',
      IndexName: 'by-state',
      KeyConditionExpression: '#s = :s',
      ExpressionAttributeNames: { '#s': 'state' },
      ExpressionAttributeValues: { ':s': { S: state } },
    },
    via,
  );
  return (Items as { id: { S: string } }[]).map(({ id }) => id.S);
}

async function settles(world: World): Promise<void> {
  await world.until(() => unsettledIndexes(world).length === 0, 60_000);
}

describe('a table with a global index', () => {
  test('[I2] finds items by the keys of the index, a moment after they change', async () => {
    const world = await formedWorld(1);
    expect(await tryApi(world, 'CreateTable', INDEXED)).toContain('by-state');
    await becomesActive(world);
    await put(world, 2, 'new');
    await put(world, 1, 'new');
    await put(world, 3, 'paid');
    await settles(world);
    expect(await query(world, 'new')).toEqual(['order 1', 'order 2']);
    await put(world, 1, 'paid');
    await callApi(world, 'DeleteItem', { TableName: 'orders', Key: { id: { S: 'order 3' } } });
    await settles(world);
    expect(await query(world, 'new')).toEqual(['order 2']);
    expect(await query(world, 'paid')).toEqual(['order 1']);
    expect(indexDifferences(world)).toEqual([]);
  });

  test('[I2] shows a write on every node of an idle cluster within 50 ms', async () => {
    const world = await formedWorld(5);
    await callApi(world, 'CreateTable', INDEXED);
    await becomesActive(world);
    const lags: number[] = [];
    // After the longer pauses the groups sleep, and the session times that senders know are too old.
    for (const [i, idleMs] of [
      2_000, 0, 0, 1, 3, 10, 10, 10, 30, 100, 300, 3_000, 25_000,
    ].entries()) {
      await world.run(idleMs);
      await put(world, i, `state ${i}`);
      const written = world.time.now;
      for (const { name } of world.machines) {
        while ((await query(world, `state ${i}`, name)).length === 0) await world.run(1);
      }
      lags.push(world.time.now - written);
    }
    expect(lags.filter((lag) => lag >= 50)).toEqual([]);
  });

  test.each([
    ['Scan', { TableName: 'orders', IndexName: 'by-state' }],
    ['ExecuteStatement', { Statement: 'SELECT * FROM "orders"."by-state"' }],
  ])('[I5] answers %s on a node that has not heard of the index yet', async (operation, body) => {
    const world = await formedWorld(4);
    await callApi(world, 'CreateTable', TABLE);
    await becomesActive(world);
    for (const i of [1, 2]) await put(world, i, 'new');
    world.isolate('n3');
    await callApi(world, 'UpdateTable', {
      TableName: 'orders',
      AttributeDefinitions: DEFINITIONS,
      GlobalSecondaryIndexUpdates: [{ Create: INDEX }],
    });
    await becomesActive(world);
    world.heal();
    expect(await tryApi(world, operation, body, 'n3')).toContain('order 1');
  });

  test('[I2] [I5] [K4] has every item, old and new, while shards split and move', async () => {
    const thresholds = { splitBytes: 1_000, splitAfterMs: 500, mergeAfterMs: 60_000 };
    const world = await formedWorld(2, { thresholds });
    await callApi(world, 'CreateTable', TABLE);
    await becomesActive(world);
    for (let i = 0; i < 200; i++) await put(world, i, `state ${i % 30}`);
    const added = await tryApi(world, 'UpdateTable', {
      TableName: 'orders',
      AttributeDefinitions: DEFINITIONS,
      GlobalSecondaryIndexUpdates: [{ Create: INDEX }],
    });
    expect(JSON.parse(added).TableDescription.GlobalSecondaryIndexes).toMatchObject([
      { IndexName: 'by-state', IndexStatus: 'CREATING', Backfilling: false },
    ]);
    // These writes meet the index while it is being filled.
    for (let i = 100; i < 300; i++) {
      await put(world, i, `state ${i % 20}`);
      await world.run(30);
    }
    // A node splits one shard at a time, and those of the table come first.
    for (let i = 0; i < 200 && world.map?.tables[1]?.shards.length === 3; i++) {
      await put(world, i, `state ${i % 10}`);
      await world.run(200);
    }
    await becomesActive(world);
    await settles(world);
    expect(indexDifferences(world)).toEqual([]);
    const tables = world.machine('n1').node?.map.tables ?? [];
    expect(tables.map(({ spec }) => spec.name)).toEqual(['orders', 'orders/by-state']);
    for (const { shards } of tables) expect(shards.length).toBeGreaterThan(3);
    let found = 0;
    for (let i = 0; i < 30; i++) found += (await query(world, `state ${i}`)).length;
    expect(found).toBe(300);

    await callApi(world, 'UpdateTable', {
      TableName: 'orders',
      GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: 'by-state' } }],
    });
    await world.until(() => world.machine('n1').node?.map.tables.length === 1, 60_000);
    expect(await tryApi(world, 'DescribeTable', { TableName: 'orders' })).not.toContain('by-state');
    await put(world, 1, 'later');
    await settles(world);
  });
});

test('a change of a table is complete when its response comes', async () => {
  const world = await formedWorld(9);
  const status = async () =>
    JSON.parse(await tryApi(world, 'DescribeTable', { TableName: 'orders' }, 'n2'));
  for (let round = 0; round < 10; round++) {
    expect(await tryApi(world, 'CreateTable', TABLE, 'n2')).toContain('"TableStatus":"CREATING"');
    await callApi(world, 'PutItem', { TableName: 'orders', Item: order(1, 'new') }, 'n2');
    const update = {
      TableName: 'orders',
      AttributeDefinitions: DEFINITIONS,
      GlobalSecondaryIndexUpdates: [{ Create: INDEX }],
    };
    expect(await tryApi(world, 'UpdateTable', update, 'n2')).toContain('"IndexStatus":"CREATING"');
    expect((await status()).Table.GlobalSecondaryIndexes).toMatchObject([
      { IndexStatus: 'ACTIVE' },
    ]);
    expect(await tryApi(world, 'DeleteTable', { TableName: 'orders' }, 'n2')).toContain('DELETING');
    expect((await status()).__type).toContain('ResourceNotFoundException');
  }
});
