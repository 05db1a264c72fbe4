import { describe, expect, test } from 'vitest';
import { FLOOR_LEVEL } from '../../src/base/levels/index.ts';
import { type Node, SEES_ALL } from '../../src/cluster/node/index.ts';
import { areCaughtUp, differences } from '../../src/sim/check/contents.ts';
import type { Backup, World } from '../../src/sim/index.ts';
import { ask } from '../support/nodes.ts';
import { seeds } from '../support/seeds.ts';
import { isWhole } from '../support/status.ts';
import { Workload } from '../support/workload.ts';
import { createTable, formedWorld, makeWorld } from '../support/world.ts';

/** Node n1 starts from what it had on its disk some time ago. */
async function rollBack(world: World, backup: Backup): Promise<void> {
  const machine = world.machine('n1');
  if (machine.isRunning) world.powerOff('n1');
  machine.restore(backup);
  await world.run(500);
  await world.start('n1');
}

async function isNoticed(world: World): Promise<void> {
  const { exits } = world.machine('n1');
  await world.until(() => exits.length > 0, 10_000);
  expect(exits.map(({ reason }) => reason)).toEqual([
    expect.stringContaining('is an older copy of itself'),
  ]);
  await world.run(500);
  await world.start('n1');
}

describe('a data directory that is replaced by an older copy of itself', () => {
  test('[F28] is noticed by the others, counts for nothing, and is whole again soon', async () => {
    const world = await formedWorld(1);
    const table = await createTable(world, 't');
    const workload = new Workload(world, table, { seed: 1, thinkMs: [5, 20], keys: 20 });
    await world.run(1_000);
    const backup = world.machine('n1').backup();
    await world.run(3_000);
    await rollBack(world, backup);
    await isNoticed(world);
    const isRebuilt = () => {
      const replicas = [...(world.machine('n1').node?.replicas.all() ?? [])];
      return replicas.length === 4 && replicas.every(({ raft }) => raft.quarantine === 0);
    };
    await world.until(isRebuilt, 30_000);
    await world.run(3_000);
    await workload.stop();
    expect(await workload.faults()).toEqual([]);
    await world.until(() => areCaughtUp(world));
    expect(differences(world)).toEqual([]);
    expect(world.machine('n1').exits).toHaveLength(1);
  });

  test('[F28] does not begin a replica afresh that the node received after the copy was made', async () => {
    const world = await formedWorld(2);
    const backup = world.machine('n1').backup();
    await ask(world, { kind: 'join', groups: [{ id: 9, nodes: ['n1', 'n2', 'n3'] }] });
    const own = () => world.machine('n1').node?.replicas.get(9);
    await world.until(() => own() !== undefined && areCaughtUp(world));
    await world.run(3_000);
    const forgotten = own()?.raft.id;
    await rollBack(world, backup);
    await isNoticed(world);
    await world.until(() => own()?.raft.quarantine === 0 && areCaughtUp(world), 30_000);
    expect(own()?.raft.id).not.toBe(forgotten);
    expect(world.machine('n1').notices.join()).toContain(`replica ${forgotten} of group 9 is `);
    expect(differences(world)).toEqual([]);
  });

  test.each(seeds(3))(
    '[F28] [R7] another node may fail as soon as the status shows that it is whole again (%i)',
    async (seed) => {
      const world = await formedWorld(seed);
      const table = await createTable(world, 't');
      const backup = world.machine('n1').backup();
      const workload = new Workload(world, table, { seed, thinkMs: [5, 20], keys: 20 });
      await world.run(2_000);
      await workload.stop();
      await rollBack(world, backup);
      await isNoticed(world);
      const asked = world.machine('n3').node as Node;
      const end = world.time.now + 30_000;
      while (!isWhole(await world.settle(asked.status({}, SEES_ALL))))
        expect(world.time.now).toBeLessThan(end);
      world.powerOff('n2');
      await world.run(6_000);
      const { groups } = await world.settle(asked.status({}, SEES_ALL));
      expect(groups.filter(({ leader }) => leader === '')).toEqual([]);
    },
  );

  test('[F28] is noticed while all nodes keep the way back to the released build, too', async () => {
    const world = makeWorld(5);
    for (const machine of world.machines) machine.maxLevel = FLOOR_LEVEL;
    await world.start();
    await world.until(() => world.isReady, 10_000);
    const table = await createTable(world, 't');
    const workload = new Workload(world, table, { seed: 5, thinkMs: [5, 20], keys: 20 });
    const backup = world.machine('n1').backup();
    await world.run(3_000);
    await rollBack(world, backup);
    await isNoticed(world);
    await world.run(5_000);
    await workload.stop();
    expect(await workload.faults()).toEqual([]);
  });

  test('[F28] is noticed after all nodes were off, too', async () => {
    const world = await formedWorld(2);
    const table = await createTable(world, 't');
    const workload = new Workload(world, table, { seed: 2, thinkMs: [5, 20], keys: 20 });
    await world.run(500);
    const backup = world.machine('n1').backup();
    await world.run(15_000);
    world.powerOff('n1', 'n2', 'n3');
    await world.run(500);
    world.launch('n2', 'n3');
    await rollBack(world, backup);
    await isNoticed(world);
    await world.until(() => world.isReady, 20_000);
    await world.run(3_000);
    await workload.stop();
    expect(await workload.faults()).toEqual([]);
  });

  test('[F28] [D1] answers nothing where only one intact replica is left', async () => {
    const world = await formedWorld(3);
    const table = await createTable(world, 't');
    const backup = world.machine('n1').backup();
    const workload = new Workload(world, table, { seed: 3, thinkMs: [5, 20], keys: 20 });
    await world.run(3_000);
    world.powerOff('n3');
    await rollBack(world, backup);
    await isNoticed(world);
    await world.run(20_000);
    // Nobody leads: what the two have could lack what the third one and the copy had acknowledged.
    expect(world.machines.some(({ node }) => node?.replicas.get(1)?.isCurrent)).toBe(false);
    await world.start('n3');
    await world.until(() => world.isReady, 30_000);
    await world.run(2_000);
    await workload.stop();
    expect(await workload.faults()).toEqual([]);
  });

  test('[F28] a node that only lost its last write, which was never acknowledged, is no copy', async () => {
    const world = await formedWorld(4);
    const table = await createTable(world, 't');
    const workload = new Workload(world, table, { seed: 4, thinkMs: [1, 5], keys: 20 });
    for (let i = 0; i < 20; i++) {
      const name = `n${1 + (i % 3)}`;
      await world.run(400 + 13 * i);
      world.powerOff(name);
      await world.run(50);
      await world.start(name);
      await world.until(() => world.isReady, 20_000);
    }
    await workload.stop();
    expect(await workload.faults()).toEqual([]);
    expect(world.allMachines.flatMap(({ exits }) => exits)).toEqual([]);
  });

  test('[F28] copies of all nodes that were made while they were stopped are a cluster again', async () => {
    const world = await formedWorld(5);
    const table = await createTable(world, 't');
    const workload = new Workload(world, table, { seed: 5, thinkMs: [5, 20], keys: 20 });
    await world.run(2_000);
    await workload.stop();
    for (const { name } of world.machines) await world.stop(name);
    const backups = world.machines.map((machine) => machine.backup());
    await world.start();
    await world.until(() => world.isReady, 20_000);
    await createTable(world, 'later');
    await world.run(12_000);
    world.powerOff('n1', 'n2', 'n3');
    world.machines.forEach((machine, i) => {
      machine.restore(backups[i] as Backup);
    });
    world.checks.reset();
    await world.start();
    await world.until(() => world.isReady, 20_000);
    await world.run(2_000);
    expect(world.allMachines.flatMap(({ exits }) => exits)).toEqual([]);
    expect(world.map?.tables.map(({ spec }) => spec.name)).toEqual(['t']);
    expect(await workload.faults()).toEqual([]);
  });
});

describe('a whole cluster that is replaced by copies of itself', () => {
  /** One machine is copied after the other, so many milliseconds apart. */
  async function restored(seed: number, apartMs: number, forget: boolean): Promise<World> {
    const world = makeWorld(seed, { onBroken: () => {} });
    await world.start();
    await world.until(() => world.isReady, 10_000);
    const table = await createTable(world, 't');
    const workload = new Workload(world, table, { seed: 1, thinkMs: [5, 20], keys: 20 });
    await world.run(12_000 + 700 * seed);
    const backups = new Map<string, Backup>();
    for (const { name } of world.machines) {
      await world.run(apartMs);
      const backup = world.machine(name).backup();
      if (forget) backup.disk.lose('witness');
      backups.set(name, backup);
    }
    await workload.stop();
    world.powerOff('n1', 'n2', 'n3');
    for (const [name, backup] of backups) world.machine(name).restore(backup);
    await world.run(500);
    await world.start();
    return world;
  }

  async function isWell(world: World): Promise<void> {
    await world.until(() => world.isReady, 10_000);
    await world.run(3_000);
    expect(world.isReady).toBe(true);
    const table = await createTable(world, 'after');
    const workload = new Workload(world, table, { seed: 2, thinkMs: [5, 20], keys: 20 });
    const stopped = () => world.machines.flatMap(({ node }) => node?.replicas.broken ?? []);
    await world.until(() => stopped().length === 0, 60_000);
    await workload.stop();
    expect(await workload.faults()).toEqual([]);
    await world.until(() => areCaughtUp(world));
    expect(differences(world)).toEqual([]);
    expect(world.allMachines.flatMap(({ exits }) => exits)).toEqual([]);
  }

  test.each([16, 18, 20])(
    '[F28] [V7] serves again where they are of nearly the same moment (%i)',
    async (seed) => {
      await isWell(await restored(seed, 700, false));
    },
  );

  test.each([11, 12])(
    '[F28] [V7] serves again where they are of other moments and remember nothing (%i)',
    async (seed) => {
      await isWell(await restored(seed, 12_000, true));
    },
  );
});
