import { expect, test } from 'vitest';
import { SEES_ALL } from '../../src/cluster/node/index.ts';
import { checkStatus, type Scan, withKey } from '../../src/server/doctor/index.ts';
import { contains, hashToHex } from '../../src/state/item/index.ts';
import { mapOf } from '../support/nodes.ts';
import {
  callApi,
  createTable,
  formedWorld,
  keyOf,
  nodeOf,
  put,
  routerOf,
} from '../support/world.ts';

test('the doctor names the partition keys of a table and an index whose shards cannot split', async () => {
  const thresholds = { splitBytes: 5_000, splitPerSecond: 1e12, mergeAfterMs: 1e12 };
  const world = await formedWorld(1, { thresholds });
  const schema = (hash: string) => [
    { AttributeName: hash, KeyType: 'HASH' },
    { AttributeName: 'sk', KeyType: 'RANGE' },
  ];
  await callApi(world, 'CreateTable', {
    TableName: 'orders',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: ['pk', 'sk', 'status'].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    KeySchema: schema('pk'),
    GlobalSecondaryIndexes: [
      {
        IndexName: 'by-status',
        KeySchema: schema('status'),
        Projection: { ProjectionType: 'ALL' },
      },
    ],
  });
  await world.run(5_000);
  for (let i = 0; i < 30; i++) {
    const item = {
      pk: i < 10 ? 'large' : `small ${i}`,
      // An index would be cut between shorter sort keys.
      sk: `${'s'.repeat(300)}${i}`,
      status: 'open',
      v: 'x'.repeat(1_000),
    };
    const Item = Object.fromEntries(Object.entries(item).map(([name, S]) => [name, { S }]));
    await callApi(world, 'PutItem', { TableName: 'orders', Item });
  }
  await world.run(60_000);

  const status = await world.settle(
    nodeOf(world, 'n2').status({ limit: 0, holes: true }, SEES_ALL),
  );
  expect(JSON.stringify(status)).not.toMatch(/"(large|open)"/);
  const findings = async (scan: Scan) => {
    const largePartitions = [];
    for (const one of status.largePartitions ?? []) largePartitions.push(await withKey(one, scan));
    const found = checkStatus({ ...status, largePartitions }, ['shards']);
    return found.map(({ state, message }) => `${state}: ${message}`);
  };
  const withNeighbour: Scan = async (input) => {
    const page = await callApi(world, 'Scan', input);
    const neighbour = (input as { IndexName?: string }).IndexName
      ? []
      : [{ pk: { S: 'small 11' } }];
    return { ...page, Items: [...neighbour, ...page.Items] };
  };
  expect(await findings(withNeighbour)).toEqual([
    'ok: every range of every table is served',
    expect.stringMatching(
      /^warning: shard \d+ of the index orders\/by-status cannot split: its 30 .* {"status":{"S":"open"}}$/,
    ),
    expect.stringMatching(
      /^warning: shard \d+ of orders cannot split: its 10 .* {"pk":{"S":"large"}}$/,
    ),
  ]);
  expect((await findings(async () => undefined)).at(-1)).toMatch(
    /key pk that is in the Scan segment \d+ of 1000000$/,
  );

  const watched = await world.settle(nodeOf(world, 'n2').status({ holes: true }, () => false));
  expect(watched.largePartitions).toHaveLength(2);
  expect(JSON.stringify(watched)).not.toMatch(/"segment"|"hash(Start|End)":"\w{3}0*[1-9a-f]/);
  expect(checkStatus(watched, ['shards']).at(-1)?.message).toMatch(/needs the right to scan$/);
});

test('a small neighbour stays with a large key until the shard is busy', async () => {
  const thresholds = { splitBytes: 5_000, splitPerSecond: 5, mergeAfterMs: 1e12 };
  const world = await formedWorld(1, { thresholds });
  const table = await createTable(world, 'tab');
  const shardOf = (name: string) =>
    mapOf(world).tables[0]?.shards.find((one) => contains(one, hashToHex(keyOf(name).hash)));
  const names = ['a', 'b', 'c', 'd', 'e', 'f'].filter((name) => shardOf(name) === shardOf('a'));
  const [large = '', small = ''] = names.sort((a, b) => keyOf(a).hash.high - keyOf(b).hash.high);
  const router = routerOf(world, 'n1');
  await world.settle(put(router, table, small, 'v'));
  await world.settle(put(router, table, large, 'x'.repeat(6_000)));
  await world.run(10_000);
  expect(shardOf(small)).toBe(shardOf(large));
  for (let i = 0; i < 200; i++) {
    await world.settle(put(router, table, small, `${i}`));
    await world.run(50);
  }
  expect(shardOf(small)).not.toBe(shardOf(large));
});
