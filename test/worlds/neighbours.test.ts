import { expect, test } from 'vitest';
import { utf8Text } from '../../src/base/bytes/index.ts';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { indexDifferences } from '../../src/sim/check/global-indexes.ts';
import type { World, WorldOptions } from '../../src/sim/index.ts';
import { hashToHex } from '../../src/state/item/index.ts';
import { gaugesOf } from '../support/gauges.ts';
import { callApi, formedWorld, keyOf, nodeOf, sendApi } from '../support/world.ts';

const KB = 1024;
const MIB = 1024 * KB;
const S = (text: string) => ({ S: text });
const KEY = { id: S('hot') };
const COUNT = { UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': { N: '1' } } };

let invocations = 0;

/** Sends a request as an SDK does, and resolves with the response's body. */
async function send(world: World, operation: string, body: object, via = 'n1'): Promise<string> {
  const response = await sendApi(world, operation, body, via, {
    invocationId: (++invocations).toString(16).padStart(32, '0'),
    attempt: 'attempt=1; max=3',
  });
  return utf8Text(response.body);
}

function call(world: World, operation: string, body: object, via = 'n1'): Promise<string> {
  return world.settle(send(world, operation, body, via));
}

/** A cluster with one data group, so that the tables `noisy` and `quiet` share everything. `quiet` has one index. */
async function worldOf(indexes: number, options: Partial<WorldOptions> = {}): Promise<World> {
  const limits = { logSegmentBytes: 8 * MIB, ...options.limits };
  const world = await formedWorld(1, { groups: 1, ...options, limits });
  await world.until(() => world.machines.every(({ node }) => node?.map.level === NEWEST_LEVEL));
  for (const [TableName, count] of [
    ['noisy', indexes],
    ['quiet', 1],
  ] as const) {
    const GlobalSecondaryIndexes = Array.from({ length: count }, (_, i) => ({
      IndexName: `index-${i}`,
      KeySchema: [{ AttributeName: 'kind', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'ALL' },
    }));
    const names = count > 0 ? ['id', 'kind'] : ['id'];
    await callApi(world, 'CreateTable', {
      TableName,
      AttributeDefinitions: names.map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      ...(count > 0 && { GlobalSecondaryIndexes }),
      BillingMode: 'PAY_PER_REQUEST',
    });
  }
  await world.run(3_000);
  return world;
}

function putLarge(world: World, bytes: number, id = 'hot'): Promise<string> {
  const Item = { id: S(id), kind: S(id), text: S('x'.repeat(bytes)) };
  return send(world, 'PutItem', { TableName: 'noisy', Item });
}

function putQuiet(world: World, id: string, via = 'n2'): Promise<string> {
  const Item = { id: S(id), kind: S('quiet') };
  return call(world, 'PutItem', { TableName: 'quiet', Item, ReturnValues: 'ALL_OLD' }, via);
}

function machineOf(world: World, name = 'n1') {
  const [held] = nodeOf(world, name).replicas.allData();
  if (!held) throw new Error(`${name} has no data`);
  return held;
}

function many(count: number, request: (i: number) => Promise<string>): Promise<string[]> {
  return Promise.all(Array.from({ length: count }, (_, i) => request(i)));
}

const isThrottled = (response: string) => response.includes('#ThrottlingException');

test('[Q1] a burst of small updates of a large item enters the log a few at a time', async () => {
  const world = await worldOf(0, { diskLatencyMs: [20, 20] });
  await world.settle(putLarge(world, 300 * KB));
  const burst = many(1_000, () =>
    send(world, 'UpdateItem', { TableName: 'noisy', Key: KEY, ...COUNT }),
  );
  await world.run(5);
  const { replica } = machineOf(world);
  const before = replica.state.appliedIndex;
  expect(await putQuiet(world, 'a')).toBe('{}');
  expect(replica.state.appliedIndex - before).toBeLessThan(20);
  const responses = await world.settle(burst);
  const done = responses.filter((response) => response === '{}').length;
  expect(done).toBeGreaterThan(20);
  expect(responses.filter(isThrottled)).toHaveLength(1_000 - done);
  expect(responses.find(isThrottled)).toContain('The table has more writes waiting');
  const read = { TableName: 'noisy', Key: KEY, ProjectionExpression: 'n', ConsistentRead: true };
  expect(await call(world, 'GetItem', read)).toBe(`{"Item":{"n":{"N":"${done}"}}}`);
  expect(nodeOf(world, 'n1').monitor.refusals.get('table-writes')).toBe(1_000 - done);
});

test('[S4] the gauge of the flush pressure rises as a memtable fills, and falls with its flush', async () => {
  const world = await worldOf(0, { limits: { memtableBytes: MIB } });
  const pressures: number[] = [];
  for (let i = 0; i < 8; i++) {
    const Item = { id: S(`k${i}`), v: S('x'.repeat(200 * KB)) };
    await callApi(world, 'PutItem', { TableName: 'noisy', Item });
    await world.run(100);
    pressures.push(Math.max(...gaugesOf(world, 'flotilla_flush_pressure')));
  }
  expect(pressures.map((one) => Math.round(5 * one))).toEqual([1, 2, 3, 4, 5, 0, 1, 2]);
});

test('[Q1] the gauge of the window falls when a quiet table waits behind a busy one', async () => {
  const world = await worldOf(0);
  const windows = () => gaugesOf(world, 'flotilla_group_write_window_bytes');
  await world.settle(putLarge(world, 300 * KB));
  expect(windows()).toEqual([2 * MIB]);
  for (const machine of world.machines) machine.diskLatencyMs = [100, 100];
  const burst = many(20, () =>
    send(world, 'UpdateItem', { TableName: 'noisy', Key: KEY, ...COUNT }),
  );
  await world.run(5);
  await putQuiet(world, 'a');
  expect(windows()[0]).toBeLessThan(2 * MIB);
  await world.settle(burst);
});

test('[Q1] updates that make a small item large are counted while they are in flight', async () => {
  const world = await worldOf(0, { diskLatencyMs: [20, 20] });
  const append = {
    TableName: 'noisy',
    Key: KEY,
    UpdateExpression: 'SET events = list_append(if_not_exists(events, :none), :one)',
    ExpressionAttributeValues: { ':none': { L: [] }, ':one': { L: [S('x'.repeat(1_500))] } },
  };
  const burst = many(200, () => send(world, 'UpdateItem', append));
  await world.run(10);
  const logs = world.machines.map(({ name }) => machineOf(world, name).replica.raft);
  expect(Math.max(...logs.map(({ lastIndex, commit }) => lastIndex - commit))).toBeLessThan(50);
  await world.settle(burst);
});

test('[S1] [Q1] responses that a router has received are released, although it sends no further write', async () => {
  const world = await worldOf(0);
  await world.settle(putLarge(world, 390 * KB));
  const failing = {
    TableName: 'noisy',
    Item: KEY,
    ConditionExpression: 'attribute_not_exists(id)',
    ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
  };
  const responses = await world.settle(many(200, () => send(world, 'PutItem', failing)));
  expect(responses.filter((one) => one.includes('ConditionalCheckFailed'))).toHaveLength(200);
  await world.run(100);
  expect(machineOf(world).machine.responses.unreleasedBytes).toBeLessThan(300 * KB);
  expect(await putQuiet(world, 'a')).toBe('{}');
  expect(await call(world, 'PutItem', failing, 'n3')).toContain('ConditionalCheckFailed');
});

test('[S1] [Q1] stored responses take a share of the disk, also after a restart, and expire without traffic', async () => {
  const world = await worldOf(0, { limits: { diskReserveBytes: MIB } });
  for (const { engine } of world.machines) engine.capacityBytes = 120 * MIB;
  await world.settle(putLarge(world, 100 * KB));
  const update = { TableName: 'noisy', Key: KEY, ...COUNT, ReturnValues: 'ALL_NEW' };
  let done = 0;
  while (!isThrottled(await call(world, 'UpdateItem', update))) expect(++done).toBeLessThan(150);
  expect(done).toBeGreaterThan(40);
  expect(await call(world, 'UpdateItem', update)).toContain('kept for retries');
  expect(await call(world, 'UpdateItem', { ...update, ReturnValues: 'NONE' })).toBe('{}');
  expect(await putQuiet(world, 'a')).toBe('{}');

  const stored = () => machineOf(world).machine.responses.retainedBytes;
  const before = stored();
  expect(before).toBeGreaterThan(done * 100 * KB);
  await world.settle(machineOf(world).replica.flushApplied());
  world.machine('n1').kill();
  await world.start();
  await world.run(140_000);
  expect(stored()).toBe(before);
  await world.run(50_000);
  expect(stored()).toBe(0);
  expect(await call(world, 'UpdateItem', update)).toContain(`"n":{"N":"${done + 2}"}`);
});

test('[I2] [Q1] the index of a quiet table does not wait for the changes of a hot item', async () => {
  const world = await worldOf(3);
  await world.settle(putLarge(world, 300 * KB));
  await world.run(1_000);
  const burst = many(100, () =>
    send(world, 'UpdateItem', { TableName: 'noisy', Key: KEY, ...COUNT }),
  );
  await world.run(20);
  await putQuiet(world, 'a');
  await world.run(50);
  const scan = { TableName: 'quiet', IndexName: 'index-0', Select: 'COUNT' };
  expect(await call(world, 'Scan', scan)).toContain('"Count":1');
  expect(await world.settle(burst)).toEqual(Array(100).fill('{}'));
  await world.run(100);
  expect(indexDifferences(world)).toEqual([]);
});

test('[L4] [I6] what is owed to indexes never takes the reserve of a disk', async () => {
  const world = await worldOf(5, {
    limits: { memtableBytes: 256 * KB, diskReserveBytes: 2 * MIB },
  });
  for (const { engine } of world.machines) engine.capacityBytes = 16 * MIB;
  const written: string[] = [];
  for (let round = 0, refused = 0; refused < 5; round++) {
    const ids = Array.from({ length: 40 }, (_, i) => `${round} ${i}`);
    const responses = await world.settle(
      Promise.all(ids.map((id) => putLarge(world, 20 * KB, id))),
    );
    expect(responses.filter((one) => one !== '{}' && !isThrottled(one))).toEqual([]);
    written.push(...ids.filter((_, i) => responses[i] === '{}'));
    refused = responses.includes('{}') ? 0 : refused + 1;
    await world.run(refused > 0 ? 1_000 : 0);
  }
  for (const { engine } of world.machines) expect(engine.bytes).toBeLessThan(15 * MIB);
  for (const id of written) {
    expect(await call(world, 'DeleteItem', { TableName: 'noisy', Key: { id: S(id) } })).toBe('{}');
  }
  await world.run(10_000);
  expect(await world.settle(putLarge(world, 20 * KB))).toBe('{}');
  await world.run(1_000);
  expect(indexDifferences(world)).toEqual([]);
  expect(world.failures).toEqual([]);
});

test.each(['PutItem', 'TransactWriteItems'])(
  '[Q1] large writes by %s to a group without a majority do not hold up those to other groups',
  async (operation) => {
    const world = await worldOf(0, { nodes: 5, groups: 5 });
    const nodesOf = (id: number) =>
      world.map?.groups.find((group) => group.id === id)?.replicas.map(({ node }) => node) ?? [];
    const shards = world.map?.tables.find(({ spec }) => spec.name === 'noisy')?.shards ?? [];
    const groupOf = (id: string) => {
      const hash = hashToHex(keyOf(id).hash);
      return shards.findLast(({ hashStart }) => hashStart <= hash)?.group ?? 0;
    };
    const idWith = (count: number) => {
      const ids = Array.from({ length: 100 }, (_, i) => `${i}`);
      return ids.find(
        (id) =>
          nodesOf(groupOf(id)).filter((name) => name === 'n4' || name === 'n5').length === count,
      );
    };
    const [lost, healthy] = [idWith(2), idWith(0)];
    if (lost === undefined || healthy === undefined) throw new Error('the groups lie differently');
    for (const name of ['n4', 'n5']) world.machine(name).kill();
    await world.run(3_000);
    const Put = { TableName: 'noisy', Item: { id: S(lost), text: S('x'.repeat(300 * KB)) } };
    for (let i = 0; i < 100; i++) {
      void send(world, operation, operation === 'PutItem' ? Put : { TransactItems: [{ Put }] });
      await world.run(50);
      if (i % 10 !== 9) continue;
      const began = world.time.now;
      expect(await world.settle(putLarge(world, 300 * KB, healthy))).toBe('{}');
      expect(world.time.now - began).toBeLessThan(100);
    }
  },
);
