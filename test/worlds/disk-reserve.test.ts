import { expect, test } from 'vitest';
import { handle } from '../../src/api/dynamodb/index.ts';
import { utf8 } from '../../src/base/bytes/index.ts';
import { SEES_ALL } from '../../src/cluster/node/index.ts';
import { checkDisks } from '../../src/server/doctor/machine-checks.ts';
import { areAtHome, areCaughtUp } from '../../src/sim/check/contents.ts';
import { indexDifferences } from '../../src/sim/check/global-indexes.ts';
import type { World } from '../../src/sim/index.ts';
import { tableOf } from '../api/dynamodb/helpers.ts';
import { ask } from '../support/nodes.ts';
import { SMALL } from '../support/scenario.ts';
import { callApi, formedWorld, routerOf, statusOf, tryApi } from '../support/world.ts';

const KB = 1024;
const LIMITS = { memtableBytes: 64 * KB, diskReserveBytes: 256 * KB };
const ALL = ['n1', 'n2', 'n3'];
const DEFINITIONS = ['id', 'kind'].map((AttributeName) => ({ AttributeName, AttributeType: 'S' }));
const indexOf = (IndexName: string) => ({
  IndexName,
  KeySchema: [{ AttributeName: 'kind', KeyType: 'HASH' }],
  Projection: { ProjectionType: 'ALL' },
});

function put(world: World, TableName: string, i: number): Promise<string> {
  const Item = { id: { S: `${i}` }, kind: { S: `${i}` }, text: { S: 'x'.repeat(10 * KB) } };
  return tryApi(world, 'PutItem', { TableName, Item });
}

async function fullNodes(world: World): Promise<string[] | undefined> {
  const status = await world.settle(
    Promise.resolve(world.machine('n1').node?.status({}, SEES_ALL)),
  );
  return status?.nodes.filter(({ diskFull }) => diskFull).map(({ name }) => name);
}

/** Writes to the table `large` until the small disks stay full. */
async function filledWorld(seed: number, small: readonly string[]) {
  const world = await formedWorld(seed, { limits: LIMITS });
  for (const name of small) world.machine(name).engine.capacityBytes = 1536 * KB;
  for (const TableName of ['large', 'other']) {
    await callApi(world, 'CreateTable', {
      TableName,
      AttributeDefinitions: DEFINITIONS,
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      GlobalSecondaryIndexes: [indexOf('by-kind')],
      BillingMode: 'PAY_PER_REQUEST',
    });
  }
  await world.run(1_000);
  let count = 0;
  for (let refusals = 0; refusals < 8; ) {
    const answer = await put(world, 'large', count);
    refusals = answer === '{}' ? 0 : refusals + 1;
    if (refusals === 0) expect(++count).toBeLessThan(100);
    // Shortly before that, what is owed to the index may exceed the space that is left.
    else if (refusals > 4 || !answer.includes('by-kind has not taken in'))
      expect(answer).toMatch(new RegExp(`The disk of node (${small.join('|')}) is full`));
    await world.run(refusals === 0 ? 50 : 500);
  }
  expect(count).toBeGreaterThan(50);
  return { world, count };
}

async function expectRoom(world: World): Promise<void> {
  await world.run(5_000);
  expect(world.failures).toEqual([]);
  expect(await fullNodes(world)).toEqual([]);
  for (let i = 0; i < 20; i++) {
    expect(await put(world, 'other', i)).toBe('{}');
    await world.run(200);
  }
  expect(indexDifferences(world)).toEqual([]);
}

test.each([
  [1, ALL],
  [2, ['n2', 'n3']],
])('[L4] [F7] full disks are named, and deletes make room (seed %i, %j)', async (seed, small) => {
  const { world, count } = await filledWorld(seed, small);
  expect(await fullNodes(world)).toEqual(small);
  expect(world.machine('n2').notices.join()).toContain('disk full on node n2');
  for (let i = 0; i < count; i++) {
    const request = { TableName: 'large', Key: { id: { S: `${i}` } } };
    await callApi(world, 'DeleteItem', request);
  }
  await expectRoom(world);
});

test('[L4] [F7] transactions that only delete and check make room on full disks, and others are refused', async () => {
  const { world, count } = await filledWorld(4, ALL);
  const on = (i: number) => ({ TableName: 'large', Key: { id: { S: `${i}` } } });
  const transact = (...TransactItems: object[]) =>
    tryApi(world, 'TransactWriteItems', { TransactItems });
  const check = { ConditionCheck: { ...on(0), ConditionExpression: 'attribute_exists(id)' } };
  const deletes = Array.from({ length: count - 1 }, (_, i) => ({ Delete: on(i + 1) }));
  const putting = { Put: { TableName: 'large', Item: on(count).Key } };
  expect(await transact(...deletes.slice(0, 8), putting)).toMatch(/The disk of node n\d is full/);
  expect(
    await tryApi(world, 'Scan', { TableName: 'large', Select: 'COUNT', ConsistentRead: true }),
  ).toContain(`"Count":${count},`);
  // The first one is applied at once, and the others take locks in several groups.
  expect(await transact(...deletes.splice(0, 1))).toBe('{}');
  while (deletes.length > 0) expect(await transact(check, ...deletes.splice(0, 8))).toBe('{}');
  await expectRoom(world);
});

test('[L4] [F7] [F20] DeleteTable makes room on full disks, also after a restart of all nodes', async () => {
  const { world } = await filledWorld(3, ALL);
  for (const machine of world.machines) machine.kill();
  await world.start();
  await world.run(3_000);
  expect(await fullNodes(world)).toEqual(ALL);
  expect(await tryApi(world, 'DeleteTable', { TableName: 'large' })).toContain('DELETING');
  await expectRoom(world);
  expect(await tryApi(world, 'ListTables', {})).toBe('{"TableNames":["other"]}');
});

test('[L4] shards are split on full disks, and keep their items', async () => {
  const { world, count } = await filledWorld(6, ALL);
  const shards = () => world.map?.tables[0]?.shards ?? [];
  const { length } = shards();
  await ask(world, { kind: 'split-shard', shard: shards()[0]?.id ?? 0 });
  await world.until(() => shards().length > length && areAtHome(world));
  expect(await fullNodes(world)).toEqual(ALL);
  expect(
    await tryApi(world, 'Scan', { TableName: 'large', Select: 'COUNT', ConsistentRead: true }),
  ).toContain(`"Count":${count},`);
  expect(world.failures).toEqual([]);
});

test('[L4] [I5] a new index leaves the reserve alone, and is filled when there is room', async () => {
  const { world } = await filledWorld(4, ALL);
  const { engine } = world.machine('n1');
  const before = engine.bytes;
  await callApi(world, 'UpdateTable', {
    TableName: 'large',
    AttributeDefinitions: DEFINITIONS,
    GlobalSecondaryIndexUpdates: [{ Create: indexOf('second') }],
  });
  await world.run(5_000);
  expect(engine.bytes).toBeLessThan(before + 32 * KB);
  expect(await tryApi(world, 'DescribeTable', { TableName: 'large' })).toContain('CREATING');
  for (const machine of world.machines) machine.engine.capacityBytes *= 4;
  await expectRoom(world);
  expect(await tryApi(world, 'DescribeTable', { TableName: 'large' })).not.toContain('CREATING');
});

test('[L4] [E3] a snapshot that does not fit leaves the reserve alone, backs off, and is named', async () => {
  const limits = { ...SMALL, logSegmentsMax: 1, diskReserveBytes: 1024 * KB };
  const world = await formedWorld(5, { limits });
  await callApi(world, 'CreateTable', {
    TableName: 'large',
    AttributeDefinitions: DEFINITIONS.slice(0, 1),
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    BillingMode: 'PAY_PER_REQUEST',
  });
  await world.run(1_000);
  world.kill('n3');
  for (let i = 0; i < 900; i++) expect(await put(world, 'large', i)).toBe('{}');
  const small = world.machine('n3');
  small.engine.capacityBytes = 3 * 1024 * KB;
  await world.start('n3');
  let most = 0;
  small.engine.fault = () => {
    most = Math.max(most, small.engine.bytes);
    return undefined;
  };
  await world.run(120_000);
  expect(most).toBeLessThan(2 * 1024 * KB);
  expect(small.notices.join()).not.toContain('disk full');
  expect(small.notices.filter((line) => line.includes('no room for a snapshot'))).toHaveLength(3);
  expect(small.node?.replicas.snapshots.receivedBytes).toBeLessThan(4 * 3 * 2 * 1024 * KB);
  const status = await statusOf(world, 'n1');
  expect(status.nodes[2]?.receiving).toMatchObject({ secondsLeft: null, withoutRoom: [1, 2, 3] });
  expect(JSON.stringify(checkDisks(status))).toContain('n3 has no room for its replica of group 1');
  // The groups are also named between a refusal and the next offer.
  for (let i = 0; i < 30; i++) {
    await world.run(100);
    expect((await statusOf(world, 'n1')).nodes[2]?.receiving?.withoutRoom).toEqual([1, 2, 3]);
  }
  small.engine.capacityBytes *= 10;
  const enlargedAt = world.time.now;
  await world.until(() => areCaughtUp(world));
  expect(world.time.now - enlargedAt).toBeLessThan(15_000);
  expect(world.failures).toEqual([]);
});

test('[Q1] while the disk of a follower is crowded, its leader proposes one large write at a time', async () => {
  const world = await formedWorld(5, { groups: 1, limits: { diskReserveBytes: 256 * KB } });
  await callApi(world, 'CreateTable', tableOf('large', 'id:S'));
  await world.run(1_000);
  const leader = world.leader(1)?.node?.replicas.get(1);
  const follower = world.machines.find((machine) => machine !== world.leader(1));
  if (!leader || !follower) throw new Error('the group has no leader');
  const context = { database: routerOf(world, follower.name), address: 'a:1' };
  /** Returns the most entries that were in flight. */
  const burst = async () => {
    const writes = Array.from({ length: 20 }, (_, i) => {
      const Item = { id: { S: `${i}` }, text: { S: 'x'.repeat(10 * KB) } };
      const body = utf8(JSON.stringify({ TableName: 'large', Item }));
      return handle({ target: 'DynamoDB_20120810.PutItem', body }, context);
    });
    let [most, isDone] = [0, false];
    const all = Promise.all(writes).finally(() => {
      isDone = true;
    });
    await world.until(() => {
      most = Math.max(most, leader.raft.lastIndex - leader.raft.commit);
      return isDone;
    });
    expect((await all).map(({ status }) => status)).toEqual(Array(20).fill(200));
    await world.run(1_500);
    return most;
  };
  expect(await burst()).toBeGreaterThan(4);
  // The memtable cannot be flushed, and claims more than half of the free space.
  follower.holdEngine = () => {};
  follower.engine.capacityBytes = follower.engine.bytes + 1_500 * KB;
  await world.run(1_500);
  expect(await burst()).toBe(1);
  expect(await fullNodes(world)).toEqual([]);
  // A shard's part of a batch is one entry, unless it is too heavy for the room that is left.
  const large = Array.from({ length: 25 }, (_, i) => ({
    PutRequest: { Item: { id: { S: `${i}` }, text: { S: 'y'.repeat(14 * KB) } } },
  }));
  const { lastIndex } = leader.raft;
  expect(await tryApi(world, 'BatchWriteItem', { RequestItems: { large } })).toBe(
    '{"UnprocessedItems":{}}',
  );
  expect(leader.raft.lastIndex - lastIndex).toBeGreaterThan(
    (world.map?.tables[0]?.shards.length ?? 0) + 4,
  );
  follower.engine.capacityBytes = Number.POSITIVE_INFINITY;
  await world.run(1_500);
  expect(await burst()).toBeGreaterThan(4);
});
