import { expect, test } from 'vitest';
import type { Replica } from '../../src/cluster/group/index.ts';
import type { World } from '../../src/sim/index.ts';
import { callApi, createTable, formedWorld, get, nodeOf, put, routerOf } from '../support/world.ts';

const NODES = ['n1', 'n2', 'n3'];

const dataReplicas = (world: World, name: string): Replica[] =>
  [...(world.machine(name).node?.replicas.allData() ?? [])].map(({ replica }) => replica);

async function crashWithLongLogs(world: World) {
  const table = await createTable(world, 'tab');
  const keys = Array.from({ length: 1_500 }, (_, i) => `i${i}`);
  await world.settle(Promise.all(keys.map((key) => put(routerOf(world, 'n1'), table, key, key))));
  // A log has the commit index of the write before its last one.
  for (const key of keys.slice(0, 30))
    await world.settle(put(routerOf(world, 'n1'), table, key, key));
  await world.run(500);
  world.powerOff(...NODES);
  return { table, keys };
}

test('[R6] [D2] on busy nodes, reads do not wait for a tick, and followers lag for less than half a second', async () => {
  const world = await formedWorld(1, { buggify: (site) => site === 'group: the node is busy' });
  const table = await createTable(world, 'tab');
  const read = (via: string, key: string, consistent: boolean) =>
    world.settle(get(routerOf(world, via), table, key, consistent));
  const write = (key: string) => world.settle(put(routerOf(world, 'n1'), table, key, key));
  await world.run(500);
  for (let i = 0; i < 20; i++) {
    const began = world.time.now;
    await write(`a${i}`);
    expect(await read('n1', `a${i}`, false)).toBe(`a${i}`);
    for (const via of NODES) expect(await read(via, `a${i}`, true)).toBe(`a${i}`);
    expect(world.time.now - began).toBeLessThan(30);
  }
  let stale = 0;
  for (let i = 0; i < 20; i++) {
    await write(`b${i}`);
    await world.run(20);
    if ((await read('n2', `b${i}`, false)) === undefined) stale++;
    await world.run(450);
    for (const via of NODES) expect(await read(via, `b${i}`, false)).toBe(`b${i}`);
  }
  expect(stale).toBeGreaterThan(0);
});

test('[T4] on busy nodes, a read that waits for a lock on a follower does not wait for a tick', async () => {
  const world = await formedWorld(4, { buggify: (site) => site === 'group: the node is busy' });
  const table = await createTable(world, 'tab');
  const context = { database: routerOf(world, 'n1'), address: 'a:1' };
  await world.run(500);
  for (let i = 0; i < 10; i++) {
    const keys = ['a', 'b', 'c', 'd'].map((key) => `${key}${i}`);
    const TransactItems = keys.map((key) => ({
      Put: { TableName: 'tab', Item: { pk: { S: key }, v: { S: key } } },
    }));
    await callApi(world, 'TransactWriteItems', { TransactItems });
    const began = world.time.now;
    const reads = keys.map((key) => get(context.database, table, key, i % 2 === 0));
    expect(await world.settle(Promise.all(reads))).toEqual(keys);
    expect(world.time.now - began).toBeLessThan(30);
  }
  expect(nodeOf(world, 'n1').locks.counts.waits).toBeGreaterThan(0);
});

test('[F2] after a crash of all nodes, the preferred leaders are elected at once and replay their logs first', async () => {
  const world = await formedWorld(2);
  const { table, keys } = await crashWithLongLogs(world);
  const began = world.time.now;
  world.launch(...NODES);
  for (const name of NODES) world.machine(name).limitCache(10_000, 5);
  await world.until(() => world.isReady, 10_000);
  expect(world.time.now - began).toBeLessThan(500);
  for (const name of NODES) {
    const { replicas } = nodeOf(world, name);
    const isPreferred = ({ group, id }: Replica) => replicas.preferredLeader(group) === id;
    expect(dataReplicas(world, name).every((one) => one.isLeader === isPreferred(one))).toBe(true);
  }
  await world.until(() => dataReplicas(world, 'n1').some((one) => one.isCurrent), 10_000);
  for (const { isLeader, state } of dataReplicas(world, 'n1')) {
    if (!isLeader) expect(state.appliedIndex).toBeLessThan(100);
  }
  // The followers send these reads to their leaders.
  for (const key of keys.slice(-10)) {
    expect(await world.settle(get(routerOf(world, 'n1'), table, key, false))).toBe(key);
  }
  await world.until(
    () => NODES.every((name) => dataReplicas(world, name).every((one) => !one.isReplaying)),
    10_000,
  );
});

test('[E10] a leader flushes after its own replay, and not during it', async () => {
  let wantsFlush = false;
  const world = await formedWorld(2, {
    buggify: (site) => wantsFlush && site === 'group: flush early',
  });
  await crashWithLongLogs(world);
  wantsFlush = true;
  world.launch(...NODES);
  for (const name of NODES) world.machine(name).limitCache(10_000, 5);
  const flushingLeader = () =>
    dataReplicas(world, 'n1').find(
      ({ group, id, state }) =>
        state.isFlushing && nodeOf(world, 'n1').replicas.preferredLeader(group) === id,
    );
  await world.until(() => flushingLeader() !== undefined, 10_000);
  const { isReplaying, state } = flushingLeader() as Replica;
  expect(isReplaying).toBe(false);
  expect(state.appliedIndex - state.durableIndex).toBeGreaterThan(500);
});

test('[F11] a node that is still opening its replicas forwards requests', async () => {
  let isLate = false;
  const world = await formedWorld(5, {
    buggify: (site) => isLate && site === 'node: replicas open late',
  });
  world.kill('n2');
  world.kill('n3');
  isLate = true;
  world.launch('n2');
  await world.run(1_500);
  const began = world.time.now;
  const asked = nodeOf(world, 'n1').askController('n3', { kind: 'map', consistent: true }, 3_000);
  expect(await world.settle(asked)).toEqual({ kind: 'unavailable' });
  expect(world.time.now - began).toBeLessThan(100);
});

test('[R3] a preferred leader that restarts does not depose the leader of its time away', async () => {
  const world = await formedWorld(3);
  await createTable(world, 'tab');
  world.kill('n1');
  await world.run(5_000);
  const terms = () => dataReplicas(world, 'n2').map(({ term }) => term);
  const before = terms();
  await world.start('n1');
  await world.until(() => dataReplicas(world, 'n1').every(({ leader }) => leader !== 0), 10_000);
  expect(terms()).toEqual(before);
});
