import { describe, expect, test } from 'vitest';
import { PROBATION_MS } from '../../src/base/timing/index.ts';
import { checkStatus } from '../../src/server/doctor/index.ts';
import { areCaughtUp } from '../../src/sim/check/contents.ts';
import { misplaced } from '../../src/sim/check/placement.ts';
import { type Permission, TrustingOperator } from '../../src/sim/faults/trusting-operator.ts';
import { SimRandom, type World, type WorldOptions } from '../../src/sim/index.ts';
import { type GroupRecord, replicaNodesOf } from '../../src/state/controller/index.ts';
import { ask, holds, mapOf } from '../support/nodes.ts';
import { LAST_RELEASED } from '../support/released.ts';
import { releasedSoftware } from '../support/released-software.ts';
import { SMALL } from '../support/scenario.ts';
import {
  createTable,
  formedWorld,
  makeWorld,
  nodeOf,
  put,
  routerOf,
  statusOf,
} from '../support/world.ts';

function isWhole(world: World): boolean {
  const isSettled = world.map?.groups.every(({ changing }) => !changing) ?? false;
  return world.isReady && isSettled && misplaced(world).length === 0 && areCaughtUp(world);
}

/** A cluster whose nodes have `--replace-self`, and whose groups have so much data that a copy takes a snapshot. */
async function cluster(seed: number, options: Partial<WorldOptions> = {}) {
  const world = makeWorld(seed, { replacesSelf: true, limits: SMALL, ...options });
  await world.start();
  await world.until(() => isWhole(world) && mapOf(world).nodes.length === world.machines.length);
  const table = await createTable(world, 't');
  for (let i = 0; i < 60; i++)
    await world.settle(put(routerOf(world, 'n1'), table, `${i}`, 'x'.repeat(20_000)));
  await world.until(() => isWhole(world));
  const operator = new TrustingOperator(world, new SimRandom(seed, 'trust'));
  await operator.probe(2_000);
  return { world, operator };
}

async function limitCopies(world: World, isLimited: boolean): Promise<void> {
  await ask(world, { kind: 'limit-background', bytesPerSecond: isLimited ? 1 : null });
}

async function replace(world: World, name: string): Promise<void> {
  const removed = mapOf(world).removed.length;
  if (world.machine(name).isRunning) world.powerOff(name);
  world.machine(name).mount();
  await world.start(name);
  await world.until(() => mapOf(world).removed.length > removed);
}

function stopping(host: string, by?: Permission['by']) {
  return (permission: Permission) =>
    permission.host === host && permission.by === (by ?? permission.by);
}

/** When the cluster has recovered, the operator gets the word that it was refused before, and is right to believe it. */
async function expectAllowed(
  world: World,
  operator: TrustingOperator,
  host: string,
  by: Permission['by'],
) {
  await world.until(() => isWhole(world), 300_000);
  expect(await operator.stopHost(stopping(host, by))).toBeUndefined();
  expect(world.machine(host).isRunning).toBe(false);
  expect(world.failures).toEqual([]);
}

describe('when the product says that a host may stop, it may', () => {
  test.each(['this build', 'the last release'])(
    '[O8] two of five hosts copy after their replacement, in %s',
    async (build) => {
      const old = build !== 'this build' && {
        released: await releasedSoftware(LAST_RELEASED),
        beginsOld: true,
      };
      const { world, operator } = await cluster(1, { nodes: 5, replicas: 5, ...old });
      await limitCopies(world, true);
      for (const name of ['n4', 'n5']) await replace(world, name);
      expect(await operator.stopHost(stopping('n1'))).toBeUndefined();
      await limitCopies(world, false);
      await expectAllowed(world, operator, 'n1', 'redundancy');
    },
  );

  test('[O8] all leaders are on one host, and the other two do not reach each other', async () => {
    const { world, operator } = await cluster(2, { zones: ['a', 'b', 'c'] });
    await ask(world, { kind: 'prefer-zone', zone: 'c' });
    await world.until(() => mapOf(world).groups.every(({ id }) => world.leader(id)?.name === 'n3'));
    world.partition(['n1'], ['n2']);
    expect(await operator.stopHost(stopping('n3'))).toBeUndefined();
    // Either end of the cut link may stop.
    expect(await operator.permissions()).toEqual(
      ['n1', 'n2'].map((host) => ({ by: 'await-turn', host })),
    );
    world.heal();
    await expectAllowed(world, operator, 'n3', 'redundancy');
  });

  test('[O9] a replaced node is cut off during its copy', async () => {
    const { world, operator } = await cluster(3);
    await limitCopies(world, true);
    await replace(world, 'n3');
    await operator.probe(3_000);
    world.isolate('n3');
    await operator.probe(PROBATION_MS + 7_000);
    world.heal();
    expect(await operator.stopHost(stopping('n1', 'caught-up'))).toBeUndefined();
    await limitCopies(world, false);
    await expectAllowed(world, operator, 'n1', 'caught-up');
  });

  test('[O9] one of four hosts returns empty while its replicas move to the others', async () => {
    const { world, operator } = await cluster(4, { nodes: 4, groups: 1, replaceAfterMs: 5_000 });
    // Otherwise the new node would wait for a replica that it gets for the balance.
    for (const [id, from] of [
      [0, 'n1'],
      [1, 'n2'],
    ] as const) {
      await ask(world, { kind: 'move-replica', group: id, from, to: 'n4' });
      await world.until(
        () =>
          isWhole(world) && replicaNodesOf(mapOf(world).groups[id] as GroupRecord).includes('n4'),
      );
    }
    await limitCopies(world, true);
    world.powerOff('n4');
    const isLeft = ({ replicas }: GroupRecord) => replicas.every(({ node }) => node !== 'n4');
    await world.until(() => mapOf(world).groups.every(isLeft));
    await replace(world, 'n4');
    await operator.probe(5_000);
    expect(
      await operator.stopHost(({ by, host }) => by === 'caught-up' && host !== 'n4'),
    ).toBeUndefined();
    await limitCopies(world, false);
    await expectAllowed(world, operator, 'n1', 'caught-up');
  });

  test('[O9] a host starts without one of its members', async () => {
    const { world, operator } = await cluster(5, { processes: [1, 1, 2], groups: 6 });
    expect(mapOf(world).groups.flatMap(replicaNodesOf)).toContain('n3.2');
    world.powerOff('n3', 'n3.2');
    await world.start('n3');
    expect(await operator.stopHost(stopping('n1', 'caught-up'))).toBeUndefined();
    await world.start('n3.2');
    await expectAllowed(world, operator, 'n1', 'caught-up');
  });

  test('[R7] a host is drained while another one is down', async () => {
    const { world, operator } = await cluster(6);
    world.powerOff('n3');
    await world.run(3_000);
    const served = await operator.serving();
    expect(served).toHaveLength(4);
    await ask(world, { kind: 'drain-node', node: 'n2' });
    await world.run(10_000);
    expect(await operator.verify(served, 'the drain was accepted')).toBeUndefined();
    await ask(world, { kind: 'undrain-node', node: 'n2' });
    await world.run(10_000);
    expect(await operator.verify(served, 'the drain was ended')).toBeUndefined();
    await world.start('n3');
    await expectAllowed(world, operator, 'n2', 'redundancy');
  });

  test('[C18] a host restarts without its mount while the directory of another one is deleted', async () => {
    const { world, operator } = await cluster(7, { zones: ['a', 'b', 'c'] });
    await ask(world, { kind: 'prefer-zone', zone: 'c' });
    await world.until(() => mapOf(world).groups.every(({ id }) => world.leader(id)?.name === 'n3'));
    world.machine('n2').removeDirectory();
    await world.run(1_500);
    const served = await operator.serving();
    expect(served).toHaveLength(4);
    const machine = world.machine('n1');
    machine.kill();
    const volume = machine.mount();
    await world.start('n1');
    await world.run(20_000);
    const { waiting } = nodeOf(world, 'n1');
    machine.kill();
    machine.mount(volume);
    await world.start('n1');
    await world.run(3_000);
    expect(await operator.verify(served, 'n1 had its volume back')).toBeUndefined();
    expect(mapOf(world).removed).toEqual([]);
    expect(waiting).toMatch(/no majority in groups [\d, ]+ without n1 and n2/);
  });

  test('[O8] a disk that hangs is no copy, although its node answers', async () => {
    const { world, operator } = await cluster(8);
    world.machine('n3').stallDisk(120_000);
    await operator.serving();
    expect(
      await operator.stopHost(({ by, host }) => by !== 'caught-up' && host === 'n1'),
    ).toBeUndefined();
    await world.run(120_000);
    await expectAllowed(world, operator, 'n1', 'redundancy');
  });
});

describe('[R7] a drain waits for a host that turns out to be lost', () => {
  async function waitingDrain(options: Partial<WorldOptions> = {}): Promise<World> {
    const world = await formedWorld(11, { replacesSelf: true, ...options });
    await world.until(() => isWhole(world) && mapOf(world).level === world.newestLevel);
    world.powerOff('n3');
    await world.run(3_000);
    await ask(world, { kind: 'drain-node', node: 'n2' });
    await world.until(() => mapOf(world).groups.every(({ changing }) => changing));
    return world;
  }

  test('it ends when that host is drained, too', async () => {
    const world = await waitingDrain();
    await ask(world, { kind: 'drain-node', node: 'n3' });
    await world.until(() => !holds(world, 'n2') && !holds(world, 'n3'), 20_000);
    expect(world.failures).toEqual([]);
  });

  test('it ends when a new host has taken over', async () => {
    const world = await waitingDrain({ replaceAfterMs: 10_000 });
    await world.start(world.add().name);
    await world.until(() => !holds(world, 'n2') && !holds(world, 'n3'), 40_000);
    expect(world.failures).toEqual([]);
  });

  test('the replacement of that host names the drain as its obstacle', async () => {
    const world = await waitingDrain();
    world.machine('n3').mount();
    await world.start('n3');
    await world.run(15_000);
    expect(nodeOf(world, 'n3').waiting).toContain('(flotilla nodes undrain n2)');
    await ask(world, { kind: 'undrain-node', node: 'n2' });
    await world.until(() => mapOf(world).removed.length === 1 && isWhole(world));
    expect(world.failures).toEqual([]);
  });
});

test.each([
  ['three replicas', { nodes: 3 }],
  ['five replicas and several processes', { nodes: 5, replicas: 5, processes: [2, 1, 2] }],
  ['an upgrade from the last release', { nodes: 4, beginsOld: true }],
] as const)('[O8] [O9] a healthy cluster rolls without a needless wait: %s', async (_, options) => {
  const released = 'beginsOld' in options ? await releasedSoftware(LAST_RELEASED) : undefined;
  const { world, operator } = await cluster(9, { ...options, released });
  for (const host of new Set(world.machines.map(({ first }) => first))) {
    const names = world.hostMates(host);
    for (const name of names) await world.stop(name);
    for (const name of names) world.machine(name).isOld = false;
    await world.start(...names);
    await world.until(
      () => names.every((name) => operator.hasCaughtUp(world.machine(name))),
      3_000,
    );
    await world.run(1_000);
    for (const via of ['n1', 'n3']) {
      const findings = checkStatus(await statusOf(world, via), ['groups', 'redundancy']);
      expect(findings.map(({ message }) => message)).toEqual([
        expect.stringMatching(/have a leader and can lose any/),
        expect.stringMatching(/can lose any \d further/),
      ]);
    }
  }
});
