import { expect, test } from 'vitest';
import { readU32 } from '../../src/base/bytes/index.ts';
import { differences, miscounted } from '../../src/sim/check/contents.ts';
import { undeleted } from '../../src/sim/check/dropped.ts';
import type { World, WorldOptions } from '../../src/sim/index.ts';
import { dataReplicasOf } from '../../src/sim/invariants/inspect.ts';
import { collect } from '../storage/engine/contract.ts';
import { ask, mapOf } from '../support/nodes.ts';
import { seeds } from '../support/seeds.ts';
import { callApi, formedWorld, nodeOf, statusOf } from '../support/world.ts';

const ITEMS = 1_500;
const [ITEM, EXPIRY] = [0x01, 0x18];

/** Creates a table with both kinds of index and a time to live. */
async function create(world: World, TableName: string, items: number) {
  const keyOf = (hash: string, range: string) => [
    { AttributeName: hash, KeyType: 'HASH' },
    { AttributeName: range, KeyType: 'RANGE' },
  ];
  const Projection = { ProjectionType: 'ALL' };
  await callApi(world, 'CreateTable', {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: ['pk', 'sk', 'v'].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    KeySchema: keyOf('pk', 'sk'),
    LocalSecondaryIndexes: [{ IndexName: 'local', KeySchema: keyOf('pk', 'v'), Projection }],
    GlobalSecondaryIndexes: [{ IndexName: 'global', KeySchema: keyOf('v', 'pk'), Projection }],
  });
  const TimeToLiveSpecification = { AttributeName: 'ttl', Enabled: true };
  await callApi(world, 'UpdateTimeToLive', { TableName, TimeToLiveSpecification });
  for (let at = 0; at < items; at += 25) {
    const requests = Array.from({ length: 25 }, (_, i) => {
      const S = `${at + i}`;
      return { PutRequest: { Item: { pk: { S }, sk: { S }, v: { S }, ttl: { N: '9000000000' } } } };
    });
    await callApi(world, 'BatchWriteItem', { RequestItems: { [TableName]: requests } });
  }
}

async function withTables(seed: number, options: Partial<WorldOptions> = {}) {
  const world = await formedWorld(seed, options);
  await world.until(() => world.map?.level === world.newestLevel);
  await create(world, 'before', 50);
  await create(world, 'doomed', ITEMS);
  await create(world, 'after', 50);
  await world.run(3_000);
  for (const { replica } of dataReplicasOf(world)) await world.settle(replica.flushApplied());
  return world;
}

const countOf = async (world: World, TableName: string, IndexName?: string) =>
  (await callApi(world, 'Scan', { TableName, IndexName, Select: 'COUNT' })).Count;

/** The number of a node's stored records of a kind, in all spaces. */
function storedOn(world: World, name: string, kind: number): number {
  const all = { from: Uint8Array.of(0), to: Uint8Array.of(0xff), keysOnly: true };
  const keys = collect(world.machine(name).engine.range(all));
  return keys.filter(({ key }) => readU32(key, 0) > 0 && key[4] === kind).length;
}

async function expectOnlyNeighbours(world: World) {
  await world.until(() => world.isReady);
  const hasOnlyTheirs = ({ name }: { readonly name: string }) =>
    storedOn(world, name, ITEM) === 3 * 100 && storedOn(world, name, EXPIRY) === 100;
  for (let second = 0; !world.machines.every(hasOnlyTheirs); second++) {
    expect(second).toBeLessThan(60);
    await world.run(1_000);
  }
  await world.run(1_000);
  for (const table of ['before', 'after'])
    for (const index of [undefined, 'local', 'global'])
      expect(await countOf(world, table, index)).toBe(50);
  expect([...undeleted(world), ...differences(world), ...miscounted(world)]).toEqual([]);
}

const entriesOf = (world: World) =>
  [...nodeOf(world, 'n1').replicas.allData()].reduce(
    (sum, { replica }) => sum + replica.state.appliedIndex,
    0,
  );

test('[K7] a deleted table frees its name at once, costs a few entries, and leaves nothing', async () => {
  const world = await withTables(1);
  const [began, entries] = [world.time.now, entriesOf(world)];
  await callApi(world, 'DeleteTable', { TableName: 'doomed' });
  expect((await callApi(world, 'ListTables', {})).TableNames).toEqual(['after', 'before']);
  expect(world.time.now - began).toBeLessThan(300);
  await world.run(3_000);
  // Each group stops serving a shard and drops it, of the table and of its global index.
  expect(entriesOf(world) - entries).toBe(3 * 4);
  const left = async () => (await statusOf(world, 'n1')).nodes.map((one) => one.recordsToDelete);
  expect(await left()).toEqual([3 * ITEMS, 3 * ITEMS, 3 * ITEMS]);
  await create(world, 'doomed', 0);
  expect(await countOf(world, 'doomed')).toBe(0);
  await expectOnlyNeighbours(world);
  expect(await left()).toEqual([undefined, undefined, undefined]);
});

test('[K7] a deleted global index leaves its table and no entries', async () => {
  const world = await withTables(2, { nodes: 1 });
  const before = storedOn(world, 'n1', ITEM);
  const GlobalSecondaryIndexUpdates = [{ Delete: { IndexName: 'global' } }];
  await callApi(world, 'UpdateTable', { TableName: 'doomed', GlobalSecondaryIndexUpdates });
  await world.run(10_000);
  expect(storedOn(world, 'n1', ITEM)).toBe(before - ITEMS);
  expect(await countOf(world, 'doomed', 'local')).toBe(ITEMS);
});

test.each(seeds(3))(
  '[K7] [E14] a deletion ends although shards move and machines lose power (seed %i)',
  async (seed) => {
    const world = await withTables(seed);
    const doomed = mapOf(world).tables.find(({ spec }) => spec.name === 'doomed');
    for (const { id: shard, group } of doomed?.shards ?? [])
      await ask(world, { kind: 'move-shard', request: `${shard}`, shard, to: (group % 3) + 1 });
    await world.run((7 * seed) % 60);
    await callApi(world, 'DeleteTable', { TableName: 'doomed' });
    for (const { name } of world.machines) {
      await world.run((1_700 * seed) % 4_000);
      world.powerOff(name);
      await world.start(name);
    }
    await world.until(() => world.isReady);
    await world.run(20_000);
    // The purge after a move leaves its last deletes in a memtable.
    for (const { replica } of dataReplicasOf(world)) await world.settle(replica.flushApplied());
    await expectOnlyNeighbours(world);
  },
);
