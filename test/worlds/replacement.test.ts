import { describe, expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { areCaughtUp } from '../../src/sim/check/contents.ts';
import { misplaced } from '../../src/sim/check/placement.ts';
import type { World, WorldOptions } from '../../src/sim/index.ts';
import type { Table } from '../../src/state/controller/index.ts';
import { ask, holds, mapOf } from '../support/nodes.ts';
import { createTable, get, makeWorld, nodeOf, put, routerOf } from '../support/world.ts';

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];

function isWhole(world: World): boolean {
  const isSettled = world.map?.groups.every(({ changing }) => !changing) ?? false;
  return world.isReady && isSettled && misplaced(world).length === 0 && areCaughtUp(world);
}

/** A cluster with items, whose nodes all have `--initial-cluster`, `--join` and `--replace-self`. */
async function filled(seed: number, options: Partial<WorldOptions> = {}) {
  const world = makeWorld(seed, { replacesSelf: true, firstNodes: 3, ...options });
  await world.start();
  await world.until(() => isWhole(world) && mapOf(world).level === world.newestLevel);
  const table = await createTable(world, 't');
  for (const key of KEYS) await world.settle(put(routerOf(world, 'n1'), table, key, key));
  return { world, table };
}

async function expectItems(world: World, table: Table, via: string): Promise<void> {
  for (const key of KEYS)
    expect(await world.settle(get(routerOf(world, via), table, key))).toBe(key);
  expect(world.failures).toEqual([]);
}

function empty(world: World, ...names: readonly string[]) {
  world.powerOff(...names);
  return names.map((name) => world.machine(name).mount());
}

function isMember(world: World, name: string): boolean {
  return world.machine(name).disk.paths().includes('cluster');
}

function logOf(world: World): string {
  return world.machines.flatMap(({ notices }) => notices).join('\n');
}

describe('one configuration for life', () => {
  test('[C7] the first nodes form the cluster when all of --join have answered, and the others join', async () => {
    const world = makeWorld(1, { nodes: 5, firstNodes: 3, replacesSelf: true });
    await world.start('n1', 'n2', 'n3', 'n4');
    await world.run(20_000);
    expect(world.machines.some(({ name }) => isMember(world, name))).toBe(false);
    expect(nodeOf(world, 'n1').waiting).toContain('an answer from n5:7000');
    await world.start('n5');
    await world.until(() => world.isReady && mapOf(world).nodes.length === 5, 15_000);
    expect(world.machines.flatMap(({ exits }) => exits)).toEqual([]);
  });

  test('[C7] emptied first nodes form no second cluster while the others are down or frozen', async () => {
    const { world, table } = await filled(2, { nodes: 5 });
    const first = ['n1', 'n2', 'n3'];
    const volumes = empty(world, ...first);
    world.powerOff('n4');
    world.pause('n5');
    await world.start(...first);
    await world.run(30_000);
    world.resume('n5');
    await world.start('n4');
    await world.run(20_000);
    // They have met members, and do not forget that when those are gone.
    const others = empty(world, 'n4', 'n5');
    await world.start('n4', 'n5');
    await world.run(10_000);
    expect(world.machines.some(({ name }) => isMember(world, name))).toBe(false);
    empty(world, ...first, 'n4', 'n5');
    for (const [i, volume] of [...volumes, ...others].entries()) world.machines[i]?.mount(volume);
    await world.start();
    await world.until(() => isWhole(world));
    await expectItems(world, table, 'n1');
  });

  test('[C7] a node that has joined since its hello does not count as empty', async () => {
    const world = makeWorld(3, { nodes: 3, firstNodes: 1 });
    const [first, second, third] = ['n1', 'n2', 'n3'].map((name) => world.machine(name));
    if (!first || !second || !third) throw new Error('three nodes');
    await world.settle(second.start([], { join: ['n3:7000'] }));
    await world.settle(first.start([first.peer], { join: ['n2:7000', 'n3:7000'] }));
    await world.run(100);
    // Nothing tells n1 that n2 joins the cluster of n3, whose volume is then emptied.
    for (const other of ['n2', 'n3']) world.network.cut(other, 'n1');
    await world.settle(third.start([third.peer]));
    await world.until(() => isMember(world, 'n2'));
    empty(world, 'n3');
    world.network.mend('n3', 'n1');
    await world.settle(third.start([], { join: ['n1:7000'] }));
    await world.run(20_000);
    expect(isMember(world, 'n1')).toBe(false);
  });

  test.each([
    ['--replace-self', { replaceSelf: true }, 'leave out --replace-self'],
    [
      '--replace-self and its own address',
      { replaceSelf: true, join: ['n1:7000'] },
      'leave out --replace-self',
    ],
    [
      '--replace-self and a name of all hosts',
      { replaceSelf: true, join: ['all:7000'] },
      'leave out --replace-self',
    ],
    ['a name of all hosts', { join: ['all:7000'] }, 'all:7000 has led only to this node'],
  ])('[C7] the emptied founder forms no second cluster with %s', async (_, options, advice) => {
    const world = makeWorld(12, { firstNodes: 1 });
    world.network.aliases.set('all', 'n1');
    await world.start();
    await world.start('n2', 'n3');
    await world.until(
      () =>
        isWhole(world) &&
        mapOf(world).nodes.length === 3 &&
        mapOf(world).level === world.newestLevel,
    );
    const table = await createTable(world, 't');
    for (const key of KEYS) await world.settle(put(routerOf(world, 'n1'), table, key, key));
    empty(world, 'n1');
    world.powerOff('n2', 'n3');
    await world.settle(world.machine('n1').start(world.list, options));
    await world.run(10_000);
    expect(isMember(world, 'n1')).toBe(false);
    expect(nodeOf(world, 'n1').waiting).toContain(advice);
    await world.start('n2', 'n3');
    if ('replaceSelf' in options) {
      await world.until(() => isMember(world, 'n1') && isWhole(world));
      await expectItems(world, table, 'n1');
    } else
      await world.until(() => /another data directory/.test(nodeOf(world, 'n1').waiting ?? ''));
  });

  test('[C7] two emptied hosts ask every address of a name, and wait for the third', async () => {
    const world = makeWorld(12, { firstNodes: 1 });
    world.network.aliases.set('all', 'n2');
    world.network.pools.set('all', ['n1', 'n2', 'n3']);
    await world.start();
    await world.start('n2', 'n3');
    await world.until(() => isWhole(world) && mapOf(world).nodes.length === 3);
    const { clusterId } = mapOf(world);
    world.powerOff('n3');
    for (const name of ['n1', 'n2']) empty(world, name);
    const options = { replaceSelf: true, join: ['all:7000'] };
    for (const name of ['n1', 'n2'])
      await world.settle(world.machine(name).start(world.list, options));
    await world.run(10_000);
    expect([isMember(world, 'n1'), isMember(world, 'n2')]).toEqual([false, false]);
    expect(nodeOf(world, 'n1').waiting).toContain('an answer from n3:7000');
    await world.start('n3');
    await world.run(10_000);
    expect(nodeOf(world, 'n1').waiting).toContain('n3 refuses this node');
    expect(nodeOf(world, 'n3').map.clusterId).toBe(clusterId);
  });

  test('[C7] empty hosts form a cluster when every address of their name has answered', async () => {
    const world = makeWorld(12, { firstNodes: 1 });
    world.network.aliases.set('all', 'n1');
    world.network.pools.set('all', ['n1', 'n2', 'n3']);
    const options = { replaceSelf: true, join: ['all:7000'] };
    for (const machine of world.machines) await world.settle(machine.start(world.list, options));
    await world.until(() => isWhole(world) && mapOf(world).nodes.length === 3);
  });

  test('[C7] an emptied node waits for its removal, and then joins', async () => {
    const world = makeWorld(4, { nodes: 4 });
    await world.start();
    await world.until(() => isWhole(world) && mapOf(world).level === NEWEST_LEVEL);
    const machine = world.machine('n1');
    empty(world, 'n1');
    const join = world.list.map(({ address }) => address);
    await world.settle(machine.start(world.list, { join }));
    await world.run(10_000);
    expect(nodeOf(world, 'n1').waiting).toContain('had another data directory');
    await ask(world, { kind: 'drain-node', node: 'n1' });
    await world.until(() => !holds(world, 'n1'));
    await ask(world, { kind: 'remove-node', node: 'n1' });
    await world.until(() => isMember(world, 'n1') && isWhole(world));
    expect(machine.exits).toEqual([]);
  });
});

describe('a node replaces itself', () => {
  test.each(['n1', 'n3'])(
    '[C18] %s of three, twice, and its former self is refused',
    async (name) => {
      const { world, table } = await filled(5);
      const [old] = empty(world, name);
      await world.start(name);
      await world.until(() => mapOf(world).removed.length === 1, 15_000);
      // The groups have not yet dropped the voters of the first directory.
      empty(world, name);
      await world.start(name);
      await world.until(() => mapOf(world).removed.length === 2 && isWhole(world), 30_000);
      expect(logOf(world)).toContain(`${name} has been replaced by a node of the same name`);
      const [newest] = empty(world, name);
      const machine = world.machine(name);
      machine.mount(old);
      await world.start(name);
      await world.run(5_000);
      expect(machine.exits.map(({ reason }) => reason)).toEqual([
        expect.stringContaining('another data directory has taken its place'),
      ]);
      machine.mount(newest);
      await world.start(name);
      world.powerOff('n2');
      await world.run(5_000);
      await expectItems(world, table, name);
    },
  );

  test('[C18] it finishes after a power cut at any step', async () => {
    const { world, table } = await filled(6);
    for (const [round, ms] of [0, 300, 1_000, 1_010, 1_500, 2_000, 3_000].entries()) {
      empty(world, 'n2');
      await world.start('n2');
      await world.until(() => mapOf(world).removed.length > round);
      await world.run(ms);
      world.powerOff('n2');
      await world.start('n2');
      await world.until(() => isMember(world, 'n2') && isWhole(world));
    }
    await expectItems(world, table, 'n2');
  });

  test.each([
    [3, 'n1', 'n2', /unless a majority of n\d, n\d, n\d run/],
    [5, 'n4', 'n5', /no majority in groups? [\d, ]+ without n4 and n5/],
  ])('[C18] two of %i wait until one has its volume back', async (nodes, one, other, why) => {
    const { world, table } = await filled(7, { nodes, firstNodes: nodes });
    const [, volume] = empty(world, one, other);
    await world.start(one, other);
    await world.run(40_000);
    expect(mapOf(world).removed).toEqual([]);
    expect(nodeOf(world, one).waiting).toMatch(why);
    expect(world.machine(one).notices.at(-1)).toMatch(why);
    empty(world, other);
    world.machine(other).mount(volume);
    await world.start(other);
    await world.until(() => mapOf(world).removed.length === 1 && isWhole(world));
    await expectItems(world, table, one);
  });

  test('[C18] a group that still counts on an earlier lost voter keeps the next node waiting', async () => {
    const { world, table } = await filled(8, { nodes: 5, firstNodes: 5 });
    empty(world, 'n4');
    await world.start('n4');
    await world.until(() => mapOf(world).removed.length === 1);
    // The map has new replicas on n4, which cannot become voters without n5.
    const [volume] = empty(world, 'n5');
    await world.start('n5');
    await world.run(30_000);
    expect(mapOf(world).removed).toHaveLength(1);
    empty(world, 'n5');
    world.machine('n5').mount(volume);
    await world.start('n5');
    await world.until(() => isWhole(world));
    await expectItems(world, table, 'n4');
  });

  test('[C18] a second process evicts no member that runs, is cut off from the leader, or restarts', async () => {
    const { world } = await filled(9, { replaceAfterMs: 20_000 });
    const leader = world.leader(0)?.name ?? 'n1';
    const [name = '', third = ''] = world.others(leader);
    const stray = world.strayOf(name);
    await world.settle(stray.start([], { join: [`${third}:7000`], replaceSelf: true }));
    await world.run(25_000);
    expect(stray.node?.waiting).toContain(`the former ${name} still runs`);
    // A group that it leads would not be confirmed anyway.
    await world.settle(nodeOf(world, name).handOver());
    world.network.cut(leader, name);
    world.network.cut(name, leader);
    await world.run(50_000);
    world.heal();
    await world.run(3_000);
    world.kill(name);
    await world.run(10_000);
    await world.start(name);
    await world.run(20_000);
    expect(mapOf(world).removed).toEqual([]);
    world.takeAway(name);
    await world.until(() => (stray.node?.map.number ?? 0) > 0);
  });

  test('[C18] a claim that arrives after its process has ended replaces nobody', async () => {
    const { world, table } = await filled(11);
    const leader = world.leader(0)?.name ?? 'n1';
    const [name = ''] = world.others(leader);
    const claims: Uint8Array[] = [];
    const hasTicket = (bytes: Uint8Array) => Buffer.from(bytes).includes('"ticket"');
    // The node starts once without its mount, and then with it.
    const [volume] = empty(world, name);
    world.network.onArrival = ({ from, to, bytes }) => {
      if (from === name && to === leader) claims.push(bytes.slice());
    };
    await world.start(name);
    await world.until(() => claims.some(hasTicket));
    world.network.onArrival = undefined;
    empty(world, name);
    world.machine(name).mount(volume);
    await world.start(name);
    await world.run(10_000);

    world.kill(name);
    await world.run(10_000);
    let responses = '';
    const proxy = world.network.on('proxy', world.time.process('proxy'));
    for (const claim of claims) {
      const connection = proxy.connect(`${leader}:7000`, {
        onOpen: () => connection.send([claim]),
        onData: (chunk) => {
          responses += Buffer.from(chunk).toString();
        },
        onClose: () => {},
      });
    }
    await world.run(10_000);
    expect(responses).toContain('the controller examines');
    expect(mapOf(world).removed).toEqual([]);
    await world.start(name);
    await world.until(() => isWhole(world));
    await expectItems(world, table, name);
  });

  test('[C18] a host returns with fewer processes', async () => {
    const { world, table } = await filled(10, { processes: [3, 1, 1] });
    empty(world, 'n1', 'n1.2');
    world.takeAway('n1.3');
    await world.start('n1', 'n1.2');
    await world.until(() => mapOf(world).removed.length === 3 && isWhole(world));
    expect(mapOf(world).nodes.map(({ name }) => name)).toEqual(['n1', 'n2', 'n3', 'n1.2']);
    world.powerOff('n2');
    await world.run(5_000);
    await expectItems(world, table, 'n1.2');
  });
});
