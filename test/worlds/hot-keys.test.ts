import { expect, test } from 'vitest';
import { segmentRange } from '../../src/api/dynamodb/plan/scan-segment.ts';
import { utf8Text } from '../../src/base/bytes/index.ts';
import { hotKeys } from '../../src/cli/status/status-load.ts';
import { type MayScan, SEES_ALL, type StatusPage } from '../../src/cluster/node/index.ts';
import { hashAfter, hashToHex, overlapping } from '../../src/state/item/index.ts';
import {
  callApi,
  createTable,
  formedWorld,
  get,
  keyOf,
  nodeOf,
  put,
  routerOf,
  sendApi,
  statusOf,
  wholeTable,
} from '../support/world.ts';

test('the status names a hot key by a segment in which a Scan finds it, and not by its value', async () => {
  const world = await formedWorld(1);
  const table = await createTable(world, 'tab');
  const router = routerOf(world, 'n1');
  for (const key of ['secret', 'cold']) await world.settle(put(router, table, key, 'v'));
  await world.run(10_000 - world.time.now);
  for (const via of ['n2', 'n3']) {
    const keys = Array.from({ length: 4_000 }, (_, i) => (i % 2 === 0 ? 'secret' : `k${i}`));
    await world.settle(
      Promise.all(keys.map((key) => get(routerOf(world, via), table, key, false))),
    );
  }

  const status = await statusOf(world, 'n1');
  expect(status.hotKeys).toMatchObject([{ table: 'tab' }]);
  const { segment = 0, perSecond, shard } = status.hotKeys[0] ?? {};
  expect(perSecond).toBeGreaterThan(300);
  expect(perSecond).toBeLessThan(500);
  expect(JSON.stringify(status)).not.toContain('secret');
  expect(hotKeys(status)).toMatch(
    new RegExp(`tab +${shard} +${perSecond} +in Scan segment ${segment}$`),
  );
  const range = segmentRange(table.id, segment, 1_000_000);
  const page = await world.settle(router.page(table, wholeTable(table, range), true));
  expect(page.kind === 'page' && page.items.toArray().map((json) => utf8Text(json))).toEqual([
    expect.stringContaining('secret'),
  ]);
});

test.each(['PutItem', 'Query'])('%s makes a key of a global index hot', async (operation) => {
  const world = await formedWorld(1);
  const [TableName, IndexName] = ['tab', 'byState'];
  const schemaOf = (AttributeName: string) => [{ AttributeName, KeyType: 'HASH' }];
  await callApi(world, 'CreateTable', {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: ['pk', 'v'].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    KeySchema: schemaOf('pk'),
    GlobalSecondaryIndexes: [
      { IndexName, KeySchema: schemaOf('v'), Projection: { ProjectionType: 'KEYS_ONLY' } },
    ],
  });
  const v = { S: 'open' };
  const put = (i: number) => ({ TableName, Item: { pk: { S: `${i}` }, v } });
  const query = { KeyConditionExpression: 'v = :v', ExpressionAttributeValues: { ':v': v } };
  await callApi(world, 'PutItem', put(0));
  await world.run(10_000 - world.time.now);
  for (let at = 0; at < 2_000; at += 100) {
    const inputs = Array.from({ length: 100 }, (_, i) =>
      operation === 'Query' ? { TableName, IndexName, ...query } : put(at + i),
    );
    await world.settle(Promise.all(inputs.map((input) => sendApi(world, operation, input))));
  }
  await world.run(500);

  const { hotKeys } = await statusOf(world, 'n2');
  expect(hotKeys).toMatchObject([{ table: 'tab/byState' }]);
  expect(hotKeys[0]?.perSecond).toBeGreaterThan(120);
  expect(hotKeys[0]?.perSecond).toBeLessThan(260);
  const scan = { TableName, IndexName, Segment: hotKeys[0]?.segment, TotalSegments: 1_000_000 };
  expect((await callApi(world, 'Scan', { ...scan, Limit: 1 })).Items).toMatchObject([{ v }]);
});

test('[O10] who may not scan a table learns no hash of its keys, not even by bisection', async () => {
  const world = await formedWorld(1, { thresholds: { splitBytes: 5_000, mergeAfterMs: 1e12 } });
  const [secret, open] = [await createTable(world, 'secret'), await createTable(world, 'open')];
  for (const table of [secret, open])
    for (let i = 0; i < 60; i++)
      await world.settle(put(routerOf(world, 'n1'), table, `k${i}`, 'v'.repeat(1_000)));
  await world.run(120_000);
  const shardsOf = async (page: StatusPage, mayScan: MayScan = SEES_ALL) =>
    (await world.settle(nodeOf(world, 'n2').status(page, mayScan))).tables[0]?.shards ?? [];
  const watched = (page: StatusPage) => shardsOf(page, (_, id) => id === open.id);
  expect(await watched({ table: 'open' })).toEqual(await shardsOf({ table: 'open' }));

  const table = 'secret';
  const [exact, coarse] = [await shardsOf({ table }), await watched({ table })];
  expect(coarse.map(({ id }) => id)).toEqual(exact.map(({ id }) => id));
  for (const [i, { hashStart, hashEnd }] of coarse.entries()) {
    expect(`${hashStart} ${hashEnd}`).toMatch(/^\w{3}0{13} (\w{3}0{13})?$/);
    expect(overlapping(exact, { hashStart, hashEnd })).toContain(exact[i]);
  }

  const hashes = Array.from({ length: 60 }, (_, i) => hashToHex(keyOf(`k${i}`).hash));
  const bounds = hashes.filter((hash) => exact.some(({ hashStart }) => hashStart === hash));
  expect(bounds.length).toBeGreaterThan(2);
  for (const hashEnd of bounds) {
    const [below, above] = [
      { table, hashEnd },
      { table, hashEnd: hashAfter(hashEnd) },
    ];
    expect(await shardsOf(below)).not.toEqual(await shardsOf(above));
    expect(await watched(below)).toEqual(await watched(above));
  }
});
