import { describe, expect, test } from 'vitest';
import { checkExpiry } from '../../src/server/doctor/expiry-checks.ts';
import { expiryMetrics } from '../../src/server/http/metrics/expiry-metrics.ts';
import { mislisted, unsettledExpiry } from '../../src/sim/check/expiry.ts';
import { indexDifferences } from '../../src/sim/check/global-indexes.ts';
import type { World } from '../../src/sim/index.ts';
import { ask, mapOf } from '../support/nodes.ts';
import { callApi, formedWorld, nodeOf, sendApi, statusOf } from '../support/world.ts';

const TableName = 'sessions';
const HOUR = 3_600_000;

const switchTo = (world: World, Enabled: boolean, via?: string) =>
  callApi(
    world,
    'UpdateTimeToLive',
    { TableName, TimeToLiveSpecification: { AttributeName: 'at', Enabled } },
    via,
  );

async function worldWithTable(nodes = 3): Promise<World> {
  const world = await formedWorld(1, { nodes });
  const key = (AttributeName: string) => [{ AttributeName, KeyType: 'HASH' }];
  await callApi(world, 'CreateTable', {
    TableName,
    AttributeDefinitions: ['pk', 'user'].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    KeySchema: key('pk'),
    GlobalSecondaryIndexes: [
      { IndexName: 'users', KeySchema: key('user'), Projection: { ProjectionType: 'ALL' } },
    ],
    BillingMode: 'PAY_PER_REQUEST',
  });
  return world;
}

const inSeconds = (world: World, seconds: number) => ({
  N: `${Math.floor(world.time.wall / 1000) + seconds}`,
});

async function fill(world: World, prefix: string, count: number, at: object): Promise<void> {
  const puts = Array.from({ length: count }, (_, i) => ({
    PutRequest: { Item: { pk: { S: `${prefix} ${i}` }, user: { S: 'ada' }, at } },
  }));
  while (puts.length > 0)
    await callApi(world, 'BatchWriteItem', { RequestItems: { [TableName]: puts.splice(0, 25) } });
}

async function countOf(world: World, via?: string): Promise<number> {
  return (await callApi(world, 'Scan', { TableName, Select: 'COUNT', ConsistentRead: true }, via))
    .Count;
}

async function rest(world: World): Promise<void> {
  await world.run(3_000);
  await world.until(() => unsettledExpiry(world).length === 0);
  await world.run(500);
  expect([...mislisted(world), ...indexDifferences(world)]).toEqual([]);
}

const expiryOf = (world: World) =>
  world.machines.map(({ name }) => nodeOf(world, name).monitor.expiry);

describe('time to live', () => {
  test('[X4] deletes items from before and after the setting within two seconds, also from indexes', async () => {
    const world = await worldWithTable();
    await fill(world, 'before', 50, inSeconds(world, 10));
    await switchTo(world, true);
    const at = inSeconds(world, 10);
    await fill(world, 'after', 250, at);
    await fill(world, 'later', 20, inSeconds(world, 3_600));
    await world.run(7_000);
    expect(await countOf(world)).toBe(320);
    await world.run(1000 * Number(at.N) + 2_000 - world.time.wall);
    expect(await countOf(world)).toBe(20);
    await rest(world);
    expect(expiryOf(world).reduce((sum, { deletedItems }) => sum + deletedItems, 0)).toBe(300);
  });

  test('[X4] lets groups sleep while nothing is due', async () => {
    const world = await worldWithTable();
    await switchTo(world, true);
    await fill(world, 'a', 25, inSeconds(world, 200));
    await world.run(160_000);
    const replicas = [...nodeOf(world, 'n1').replicas.all()];
    const applied = replicas.map(({ state }) => state.appliedIndex);
    await world.run(35_000);
    expect(replicas.map(({ state }) => state.appliedIndex)).toEqual(applied);
    expect(replicas.every(({ raft }) => raft.isQuiesced)).toBe(true);
    world.kill('n2');
    await world.run(8_000);
    expect(await countOf(world)).toBe(0);
  });

  test.each([1, 2, 3])(
    '[X1] deletes nothing early in a cluster of %i when a clock jumps',
    async (nodes) => {
      const world = await worldWithTable(nodes);
      await switchTo(world, true);
      await world.run(2_000);
      const lastsMs = nodes === 1 ? 50_000 : 90_000;
      await fill(world, 'a', 25, inSeconds(world, lastsMs / 1000 + 2));
      world.machine('n1').wallErrorMs = HOUR;
      await world.run(lastsMs);
      expect(await countOf(world)).toBe(25);
      await world.run(4_000);
      expect(await countOf(world)).toBe(0);
    },
  );

  test('[X3] follows a shard that splits and moves, and leaves nothing when it is off or its table is gone', async () => {
    const world = await worldWithTable();
    await switchTo(world, true);
    await fill(world, 'soon', 100, inSeconds(world, 20));
    await fill(world, 'later', 100, inSeconds(world, 3_600));
    const [first, second] = mapOf(world).tables[0]?.shards ?? [];
    if (!first || !second) throw new Error('the table has one shard');
    await ask(world, { kind: 'split-shard', shard: first.id });
    await ask(world, { kind: 'move-shard', shard: second.id, to: first.group });
    await world.run(10_000);
    expect(await countOf(world)).toBe(200);
    expect(mislisted(world)).toEqual([]);
    await rest(world);
    expect(await countOf(world)).toBe(100);
    await switchTo(world, false);
    await fill(world, 'past', 50, inSeconds(world, -60));
    await rest(world);
    expect(await countOf(world)).toBe(150);
    await switchTo(world, true);
    await rest(world);
    expect(await countOf(world)).toBe(100);
    await callApi(world, 'DeleteTable', { TableName });
    await rest(world);
    for (const { machine } of nodeOf(world, 'n1').replicas.allData())
      expect([...machine.expiry.schedules()]).toEqual([]);
  });

  test('shows its delay and the values that never expire in metrics and to the doctor', async () => {
    const world = await worldWithTable();
    const findings = async () =>
      checkExpiry(await statusOf(world, 'n1')).map(({ message }) => message);
    await switchTo(world, true);
    await fill(world, 'ms', 40, { N: `${world.time.wall}` });
    await fill(world, 'text', 2, { S: '2026-01-01' });
    await fill(world, 'duration', 1, { N: '3600' });
    await world.run(8_000);
    expect(await findings()).toEqual([
      expect.stringMatching(
        /^the times of 43 items of sessions never expire: 40 thousands .*; 1 more .*; 2 not/,
      ),
    ]);
    for (const [prefix, count] of [
      ['ms', 40],
      ['text', 2],
      ['duration', 1],
    ] as const)
      await fill(world, prefix, count, inSeconds(world, 3_600));
    await world.run(8_000);
    expect(await findings()).toEqual([expect.stringMatching(/^no table/)]);

    await fill(world, 'burst', 300, inSeconds(world, 5));
    for (const { name } of world.machines) nodeOf(world, name).background.limit = 200;
    await world.run(70_000);
    expect(await findings()).toEqual([
      expect.stringMatching(/^expired items of sessions have waited up to 6\d s/),
    ]);
    expect(JSON.stringify(expiryMetrics(nodeOf(world, 'n1'))[0])).toMatch(/:6\d(\.\d+)?\b/);
    for (const { name } of world.machines) nodeOf(world, name).background.limit = Infinity;
    await world.run(3_000);
    expect(await findings()).toEqual([expect.stringMatching(/^no table/)]);
    expect(await countOf(world)).toBe(43);
  });
});

test('[X4] [Q3] items expire while clients keep the global indexes far behind', async () => {
  const limits = { logSegmentBytes: 8 * 1024 * 1024 };
  const world = await formedWorld(1, { nodes: 1, limits });
  const KeySchema = [{ AttributeName: 'pk', KeyType: 'HASH' }];
  await callApi(world, 'CreateTable', {
    TableName,
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    KeySchema,
    GlobalSecondaryIndexes: Array.from({ length: 20 }, (_, i) => ({
      IndexName: `copy-${i}`,
      KeySchema,
      Projection: { ProjectionType: 'ALL' },
    })),
    BillingMode: 'PAY_PER_REQUEST',
  });
  await switchTo(world, true);
  // The backlog needs some seconds to build up, and must be there when the items become due.
  await fill(world, 'due', 10, inSeconds(world, 7));
  await world.run(200);
  world.machine('n1').diskLatencyMs = [60, 60];
  const owedBytes = () => nodeOf(world, 'n1').replicas.data(1)?.machine.outbox.size.owedBytes ?? 0;
  const deleted = () => nodeOf(world, 'n1').monitor.expiry.deletedItems;
  // The writes do not wait for each other, and go on whenever the backlog is below 25 MB.
  for (let i = 0; deleted() < 10 && i < 500; i++) {
    const Item = { pk: { S: `large ${i}` }, text: { S: 'x'.repeat(40_000) } };
    if (owedBytes() < 25_000_000) void sendApi(world, 'PutItem', { TableName, Item });
    await world.run(20);
  }
  expect(owedBytes()).toBeGreaterThan(17_000_000);
  expect(deleted()).toBe(10);
});
