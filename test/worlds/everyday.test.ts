import { expect, test, vi } from 'vitest';
import { SEES_ALL } from '../../src/cluster/node/index.ts';
import { RaftLog } from '../../src/raft/raft-log.ts';
import { areCaughtUp, differences } from '../../src/sim/check/contents.ts';
import type { World } from '../../src/sim/index.ts';
import { gaugesOf } from '../support/gauges.ts';
import { ask, growingWorld, holds, isEven, mapOf } from '../support/nodes.ts';
import { SMALL } from '../support/scenario.ts';
import { add, createTable, formedWorld, put, routerOf } from '../support/world.ts';

const readiness = (world: World) => world.machines.map(({ node }) => node?.isReady ?? false);

test('[O1] a node is ready during an election, and not without a majority', async () => {
  const world = await formedWorld(1);
  await world.run(500);
  world.kill('n1');
  for (let i = 0; i < 40; i++) {
    await world.run(100);
    expect(readiness(world)).toEqual([false, true, true]);
  }
  world.kill('n2');
  await world.run(1_500);
  expect(readiness(world)).toEqual([false, false, false]);
});

test('[O1] a node that is connected to all is not ready if most groups have no leader', async () => {
  const world = await formedWorld(2);
  const loseMajority = async (group: number) => {
    for (const name of ['n2', 'n3']) world.machine(name).node?.replicas.get(group)?.close();
    world.machine('n1').node?.replicas.get(group)?.wake();
    await world.run(7_000);
    expect(world.machine('n1').node?.leaderOf(group)).toBeUndefined();
  };
  await loseMajority(1);
  expect(readiness(world)[0]).toBe(true);
  await loseMajority(2);
  expect(readiness(world)[0]).toBe(false);
});

test('[C5] [O1] one node grows to three, two are drained at once, and the last does not miss them', async () => {
  const world = await growingWorld(3, { nodes: 3, firstNodes: 1 });
  const table = await createTable(world, 't');
  const addAll = (via: string) =>
    world.settle(Promise.all([...'abcdefgh'].map((key) => add(routerOf(world, via), table, key))));
  expect(new Set(await addAll('n1'))).toEqual(new Set([1]));
  for (const name of ['n2', 'n3']) await world.join(name);
  await world.until(() => mapOf(world).nodes.length === 3 && isEven(world));
  for (const node of ['n1', 'n2']) {
    expect(await ask(world, { kind: 'drain-node', node })).toEqual({ kind: 'done' });
  }
  await world.until(() => !holds(world, 'n1') && !holds(world, 'n2'));
  for (const name of ['n1', 'n2']) world.kill(name);
  await world.run(2_000);
  expect(new Set(await addAll('n3'))).toEqual(new Set([2]));
  expect(readiness(world)).toEqual([false, false, true]);
  expect(world.failures).toEqual([]);
});

test('[D1] [F20] 200 clients on one counter each get a number of their own, and 20 kills of all nodes lose none', async () => {
  const world = await formedWorld(4);
  const table = await createTable(world, 't');
  const count = (i: number) => add(routerOf(world, `n${1 + (i % 3)}`), table, 'counter');
  const numbers = Array.from({ length: 200 }, (_, i) => i + 1);
  expect(new Set(await world.settle(Promise.all(numbers.map(count))))).toEqual(new Set(numbers));
  for (let i = 1; i <= 20; i++) {
    for (const machine of world.machines) machine.kill();
    await world.start();
    await world.until(() => world.isReady);
    expect(await world.settle(count(i))).toBe(200 + i);
  }
  expect(world.failures).toEqual([]);
});

test('[L3] a node that is away is shown as behind, and catches up from a log that was kept for it', async () => {
  const replica = { ...SMALL.replica, awayTicksMax: 3_000 };
  const world = await formedWorld(5, {
    limits: { ...SMALL, logSegmentBytes: 128 * 1024, replica },
  });
  const table = await createTable(world, 't');
  const behind = async () => {
    const status = await world.settle(
      Promise.resolve(world.machine('n1').node?.status({}, SEES_ALL)),
    );
    return status?.groups.slice(1).map(({ behindSeconds }) => behindSeconds);
  };
  world.kill('n3');
  await world.run(2_000);
  for (let i = 0; i < 150; i++) {
    await world.settle(put(routerOf(world, 'n1'), table, `${i}`, 'x'.repeat(8_000)));
  }
  await world.run(20_000);
  expect(await behind()).toEqual(Array(3).fill({ n3: expect.closeTo(20, -1) }));
  await world.start('n3');
  await world.until(() => areCaughtUp(world), 5_000);
  await world.run(3_000);
  expect(await behind()).toEqual([{}, {}, {}]);
  expect(world.machine('n3').notices.join()).not.toContain('by a snapshot');
  expect(differences(world)).toEqual([]);
});

test('[L3] [R4] a follower gets past the oldest entry in memory, although writes move it on during each read', async () => {
  const limits = { replica: { logBytesKept: 32 * 1024 } };
  const world = await formedWorld(6, { diskLatencyMs: [10, 15], limits });
  const table = await createTable(world, 't');
  const write = async (count: number) => {
    for (let i = 0; i < count; i++) {
      void put(routerOf(world, 'n1'), table, 'one', 'x'.repeat(100));
      await world.run(10);
    }
  };
  world.kill('n3');
  await world.run(2_000);
  await write(200);
  await world.start('n3');
  await write(200);
  for (const { group, state } of world.machine('n1').node?.replicas.all() ?? []) {
    const applied = world.machine('n3').node?.replicas.get(group)?.state.appliedIndex;
    expect(applied).toBeGreaterThan(state.appliedIndex - 20);
  }
});

test('the entries that are kept for a follower retain no more memory than their size', async () => {
  const world = await formedWorld(7);
  const table = await createTable(world, 't');
  const appends = vi.spyOn(RaftLog.prototype, 'append');
  world.kill('n3');
  await world.run(2_000);
  for (let i = 0; i < 100; i++) {
    void put(routerOf(world, 'n1'), table, 'one', 'x'.repeat(100));
    await world.run(100);
  }
  const logs = new Set(appends.mock.contexts as RaftLog[]);
  appends.mockRestore();
  await world.run(2_000);
  const kept = [...logs].flatMap((log) => log.slice(log.firstIndex, log.lastIndex + 1));
  const sum = (arrays: { byteLength: number }[]) =>
    arrays.reduce((bytes, { byteLength }) => bytes + byteLength, 0);
  const data = kept.map((entry) => entry.data);
  expect(kept.length).toBeGreaterThan(100);
  expect(sum([...new Set(data.map(({ buffer }) => buffer))])).toBeLessThan(1.5 * sum(data));
});

test('[S4] writes are limited while a follower that has returned does not gain on them', async () => {
  const replica = { ...SMALL.replica, awayTicksMax: 3_000 };
  const limits = { replica, logSegmentBytes: 8 * 2 ** 20, readBackBytesPerSecond: 21_000 };
  const world = await formedWorld(3, { groups: 1, limits });
  const table = await createTable(world, 't');
  const gauges = () => gaugesOf(world, 'flotilla_group_proposal_limit');
  const writeFor = async (seconds: number) => {
    for (let i = 0; i < 20 * seconds; i++) {
      void put(routerOf(world, 'n1'), table, `k${i % 50}`, 'x'.repeat(1_000));
      await world.run(50);
    }
  };
  world.kill('n3');
  await writeFor(20);
  expect(gauges()).toEqual([]);
  await world.start('n3');
  await writeFor(25);
  // The follower gets about 20 entries a second, and clients two thirds of that.
  expect(gauges()).toEqual([expect.closeTo(13, -1)]);
  await world.until(() => areCaughtUp(world));
  await world.run(3_000);
  expect(gauges()).toEqual([]);
});
