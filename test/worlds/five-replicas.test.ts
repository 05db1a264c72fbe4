import { expect, test } from 'vitest';
import { PROBATION_MS } from '../../src/base/timing/index.ts';
import { clusterRefusal } from '../../src/cluster/node/compaction/plan.ts';
import { toleranceOf } from '../../src/cluster/node/portable.ts';
import { replicasInLane } from '../../src/cluster/router/read-lanes.ts';
import { checkStatus } from '../../src/server/doctor/index.ts';
import { nodeMetrics } from '../../src/server/http/index.ts';
import { exposition } from '../../src/server/http/metrics/metric.ts';
import { misplaced } from '../../src/sim/check/placement.ts';
import type { World, WorldOptions } from '../../src/sim/index.ts';
import type { Table } from '../../src/state/controller/index.ts';
import { ask, exitsOf, forget, holds, mapOf } from '../support/nodes.ts';
import { SMALL } from '../support/scenario.ts';
import {
  add,
  createTable,
  formedWorld,
  get,
  makeWorld,
  nodeOf,
  put,
  routerOf,
  statusOf,
} from '../support/world.ts';

const NAMES = ['n1', 'n2', 'n3', 'n4', 'n5'];
const ZONES = ['a', 'a', 'b', 'b', 'c'];
const KEYS = Array.from({ length: 20 }, (_, i) => `key ${i}`);
const PAIRS = NAMES.flatMap((one, i) => NAMES.slice(i + 1).map((other) => [one, other] as const));

async function fiveHosts(seed: number, options: Partial<WorldOptions> = {}) {
  const world = await formedWorld(seed, {
    nodes: 5,
    replicas: 5,
    limits: SMALL,
    isStrict: true,
    ...options,
  });
  await world.until(() => world.map?.level === world.newestLevel);
  const table = await createTable(world, 't');
  await untilPlaced(world);
  return { world, table };
}

async function untilPlaced(world: World): Promise<void> {
  for (let turn = 0; turn < 300 && misplaced(world).length > 0; turn++) await world.run(200);
  expect(misplaced(world)).toEqual([]);
}

/** Writes all keys at once, and returns how long that took. */
async function writeAll(world: World, table: Table, via: string, value: string): Promise<number> {
  const began = world.time.now;
  const outcomes = await world.settle(
    Promise.all(KEYS.map((key) => put(routerOf(world, via), table, key, value))),
  );
  expect(outcomes.map(({ kind }) => kind)).toEqual(KEYS.map(() => 'written'));
  return world.time.now - began;
}

async function expectAll(world: World, table: Table, via: string, value: string): Promise<void> {
  const values = await world.settle(
    Promise.all(KEYS.map((key) => get(routerOf(world, via), table, key))),
  );
  expect(values).toEqual(KEYS.map(() => value));
}

async function redundancy(world: World, via: string): Promise<string[]> {
  return checkStatus(await statusOf(world, via), ['redundancy']).map(({ message }) => message);
}

async function hostsToSpare(world: World, via: string): Promise<number> {
  const text = await exposition(nodeMetrics(nodeOf(world, via)));
  return Number(/^flotilla_hosts_to_spare (.*)$/m.exec(text)?.[1]);
}

test('[C16] any two of five hosts are killed or cut off, and the others wait no longer than for one of three', async () => {
  const { world, table } = await fiveHosts(1);
  for (const [i, pair] of PAIRS.entries()) {
    const via = NAMES.find((name) => !pair.includes(name)) as string;
    const isCut = i % 3 === 2;
    await writeAll(world, table, via, 'before');
    for (const name of pair) world[isCut ? 'isolate' : 'kill'](name);
    expect(await writeAll(world, table, via, `${i}`)).toBeLessThan(isCut ? 800 : 250);
    world.heal();
    await world.start();
    await world.run(2_000);
    await expectAll(world, table, pair[0], `${i}`);
  }
  expect(world.failures).toEqual([]);
});

test('[O8] the doctor, the metric and a compaction agree on what else may stop', async () => {
  const { world } = await fiveHosts(2, { zones: ZONES });
  const expectSpare = async (hosts: number, message: string) => {
    await world.run(3_000);
    expect(await redundancy(world, 'n1')).toEqual([`the cluster can lose ${message}`]);
    expect(await hostsToSpare(world, 'n1')).toBe(hosts);
    expect(clusterRefusal('n1', await statusOf(world, 'n1')) === undefined).toBe(hosts > 0);
  };
  await expectSpare(2, 'any 2 further hosts, or any one zone');
  world.kill('n3');
  await expectSpare(1, 'any 1 further host, but not the zone a');
  world.kill('n5');
  await expectSpare(0, 'no further host');
});

test('[O8] the metric counts a full disk, but no new replica that is far behind', async () => {
  const limits = { memtableBytes: 64 * 1024, diskReserveBytes: 256 * 1024 };
  const { world, table } = await fiveHosts(8, { replicas: 3, groups: 1, limits });
  const expectSpare = async (hosts: number, ms: number) => {
    await writeAll(world, table, 'n1', 'v');
    await world.run(ms);
    expect(toleranceOf(await statusOf(world, 'n1')).hosts).toBe(hosts);
    const views = await Promise.all(NAMES.map((name) => hostsToSpare(world, name)));
    expect(Math.min(...views)).toBe(hosts);
  };
  const large = 'x'.repeat(20_000);
  await writeAll(world, table, 'n1', large);
  await ask(world, { kind: 'limit-background', bytesPerSecond: 1 });
  await ask(world, { kind: 'set-replicas', replicas: 5 });
  await expectSpare(1, PROBATION_MS + 5_000);
  expect(mapOf(world).groups.some(({ changing }) => changing)).toBe(true);
  // The nodes that wait for their replicas of the controller must hear of this, too.
  await ask(world, { kind: 'limit-background', bytesPerSecond: null });
  await untilPlaced(world);
  await expectSpare(2, 3_000);
  const { engine } = world.machine('n5');
  engine.capacityBytes = engine.bytes;
  await writeAll(world, table, 'n1', large);
  await expectSpare(1, 3_000);
});

test('[C10] without three of five hosts writes fail, and the cluster goes on after nodes forget', async () => {
  const { world, table } = await fiveHosts(3);
  await writeAll(world, table, 'n1', 'kept');
  await world.run(500);
  for (const name of ['n1', 'n2', 'n4']) world.takeAway(name);
  await world.run(8_000);
  expect((await world.settle(put(routerOf(world, 'n3'), table, 'other', 'v'))).kind).not.toBe(
    'written',
  );
  expect(await forget(world, 'n3', ['n1', 'n2', 'n4'], true)).toMatchObject({ kind: 'done' });
  await untilPlaced(world);
  await expectAll(world, table, 'n5', 'kept');
  expect(await redundancy(world, 'n3')).toContain('5 replicas need 5 hosts, and the cluster has 2');
  await world.join(...[1, 2, 3].map(() => world.add().name));
  await untilPlaced(world);
  expect(await redundancy(world, 'n3')).toEqual([
    'the cluster can lose any 2 further hosts, but not its only zone',
  ]);
});

test('[C16] distant zones change to five and back under writes that never pause, and can lose a zone all the time', async () => {
  const { world, table } = await fiveHosts(4, {
    replicas: 3,
    zones: ZONES,
    zoneLatencyMs: 30,
    groups: 2,
  });
  let isOver = false;
  const writers = Array.from({ length: 6 }, async (_, first) => {
    for (let i = first; !isOver; i++)
      await add(routerOf(world, 'n1'), table, KEYS[i % KEYS.length] as string);
  });
  for (const replicas of [5, 3] as const) {
    await ask(world, { kind: 'set-replicas', replicas });
    const left: number[] = [];
    for (let turn = 0; turn < 60 && left.at(-1) !== 0; turn++) {
      const status = await statusOf(world, mapOf(world).groups[0]?.replicas[0]?.node ?? 'n1');
      if (status.replicas === replicas) left.push(status.resizing?.groups ?? 0);
      expect(checkStatus(status, ['redundancy'])[0]?.message).toMatch(/or any one zone$/);
      await world.run(100);
    }
    expect([left[0], left.at(-1)]).toEqual([mapOf(world).groups.length, 0]);
    await untilPlaced(world);
  }
  isOver = true;
  await world.settle(Promise.all(writers));
  expect(world.failures).toEqual([]);
});

// With 70 ms each way, the entry that has the plan takes more than a tick to be committed.
test.each([0, 70])(
  '[C16] a group does not shrink while two of the three that are to stay are cut off, with %i ms between zones',
  async (zoneLatencyMs) => {
    const { world, table } = await fiveHosts(5, {
      groups: 5,
      replaceAfterMs: 4_000,
      zones: NAMES,
      zoneLatencyMs,
    });
    await ask(world, { kind: 'set-replicas', replicas: 3 });
    await world.until(() => mapOf(world).groups.some(({ changing }) => changing));
    const controller = world.leader(0)?.name as string;
    const { replicas = [] } =
      mapOf(world).groups.find(
        ({ id, replicas: own }) => id > 0 && !own.slice(1).some(({ node }) => node === controller),
      ) ?? {};
    const gone = replicas.slice(1).map(({ node }) => node);
    expect(gone).toHaveLength(2);
    for (const name of gone) world.isolate(name);
    await world.run(2_000);
    await writeAll(world, table, controller, 'served');
    await world.until(() =>
      mapOf(world).groups.every(
        (group) => !group.changing && group.replicas.every(({ node }) => !gone.includes(node)),
      ),
    );
    await expectAll(world, table, controller, 'served');
  },
);

test('[C16] a lost one of four hosts keeps its replicas until it is drained', async () => {
  const { world, table } = await fiveHosts(9, { nodes: 4, replaceAfterMs: 2_000 });
  await writeAll(world, table, 'n1', 'before');
  world.takeAway('n4');
  await world.run(10_000);
  expect(await redundancy(world, 'n1')).toContain('the cluster can lose no further host');
  expect(holds(world, 'n4')).toBe(true);
  await ask(world, { kind: 'drain-node', node: 'n4' });
  await world.until(() => !holds(world, 'n4'));
  await ask(world, { kind: 'remove-node', node: 'n4' });
  world.kill('n3');
  await expectAll(world, table, 'n1', 'before');
});

test('[C16] each of five replicas serves one lane', async () => {
  const { world } = await fiveHosts(6, { nodes: 7, groups: 7 });
  const lanes = world.machines.map(({ name }) => replicasInLane(mapOf(world), name));
  for (const { id, replicas } of mapOf(world).groups.slice(1))
    expect(new Set(lanes.map((lane) => lane.get(id)))).toEqual(
      new Set(replicas.map(({ node }) => node)),
    );
});

test('[C7] first nodes that disagree on the number of replicas form no cluster', async () => {
  const world = makeWorld(7, { nodes: 2 });
  for (const [name, initialReplicas] of [
    ['n1', 5],
    ['n2', 3],
  ] as const)
    void world.machine(name).start(world.list, { initialReplicas });
  await world.run(3_000);
  expect([...exitsOf(world, 'n1'), ...exitsOf(world, 'n2')].join()).toMatch(/or --replicas does/);
  expect(world.map).toBeUndefined();
});
