import { describe, expect, test } from 'vitest';
import { FLOOR_LEVEL, NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { SEES_ALL } from '../../src/cluster/node/index.ts';
import type { World } from '../../src/sim/index.ts';
import { Workload } from '../support/workload.ts';
import { createTable, formedWorld, makeWorld } from '../support/world.ts';

const NAMES = ['n1', 'n2', 'n3'];

/** Of the map, and of each data group on each node. */
function levelsOf(world: World): Set<number> {
  const nodes = world.machines.flatMap(({ node }) => node ?? []);
  const groups = nodes.flatMap(({ replicas }) => [...replicas.allData()]);
  return new Set([
    ...nodes.map(({ map }) => map.level),
    ...groups.map(({ machine }) => machine.level),
  ]);
}

function isAt(world: World, level: number): boolean {
  const levels = levelsOf(world);
  return levels.size === 1 && levels.has(level);
}

async function restart(world: World, name: string, maxLevel: number | undefined): Promise<void> {
  await world.stop(name);
  world.machine(name).maxLevel = maxLevel;
  await world.start(name);
  await world.until(() => world.isReady, 20_000);
}

describe('the level of a cluster', () => {
  test('[V4] rises when the last node knows the next one, under load, and not before', async () => {
    const world = makeWorld(1);
    for (const machine of world.machines) machine.maxLevel = FLOOR_LEVEL;
    await world.start();
    await world.until(() => world.isReady, 10_000);
    const table = await createTable(world, 't');
    const workload = new Workload(world, table, { seed: 1, thinkMs: [5, 20], keys: 20 });
    for (const name of NAMES) {
      await world.run(3_000);
      expect(levelsOf(world)).toEqual(new Set([FLOOR_LEVEL]));
      await restart(world, name, undefined);
    }
    await world.until(() => isAt(world, NEWEST_LEVEL), 20_000);
    await workload.stop();
    expect(await workload.faults()).toEqual([]);
    const status = await world.settle(
      world.machine('n1').node?.status({}, SEES_ALL) ?? Promise.reject(),
    );
    expect(status.level).toBe(NEWEST_LEVEL);
    expect(status.nodes.map(({ level }) => level)).toEqual(NAMES.map(() => NEWEST_LEVEL));
  });

  test('[V4] waits for a node that is away, and for one that was removed no more', async () => {
    const world = makeWorld(2, { nodes: 4 });
    world.machine('n4').maxLevel = FLOOR_LEVEL;
    await world.start();
    await world.until(() => world.isReady, 10_000);
    await world.stop('n4');
    await world.run(5_000);
    expect(levelsOf(world)).toEqual(new Set([FLOOR_LEVEL]));
    world.machine('n4').maxLevel = undefined;
    await world.start('n4');
    await world.until(() => isAt(world, NEWEST_LEVEL), 20_000);
  });

  test('[V4] ends the way back: the directory refuses a node that does not know it', async () => {
    const world = await formedWorld(3);
    await world.until(() => isAt(world, NEWEST_LEVEL), 20_000);
    await world.stop('n2');
    world.machine('n2').maxLevel = FLOOR_LEVEL;
    await world.start('n2');
    expect(world.machine('n2').exits.at(-1)?.reason).toContain('levels only rise');
    world.machine('n2').maxLevel = undefined;
    await world.start('n2');
    await world.until(() => world.isReady, 20_000);
  });

  test('[V2] keeps a new node out that does not know it, with a line that says why', async () => {
    const world = await formedWorld(4, { nodes: 4, firstNodes: 3 });
    await world.until(() => isAt(world, NEWEST_LEVEL), 20_000);
    const late = world.machine('n4');
    late.maxLevel = FLOOR_LEVEL;
    world.launch('n4');
    await world.until(() => !late.isRunning, 20_000);
    expect(late.exits.at(-1)?.reason).toContain(`knows up to level ${FLOOR_LEVEL}`);
    late.maxLevel = undefined;
    await world.run(100);
    await world.join('n4');
    await world.until(() => late.node?.map.nodes.length === 4, 20_000);
  });

  test.each([200, 300, 400, 500, 600, 700, 800, 900])(
    '[V2] [V4] keeps out a node that does not know it and comes %i ms after the last one that does',
    async (ms) => {
      const world = makeWorld(3, { nodes: 4, firstNodes: 3 });
      for (const machine of world.machines) machine.maxLevel = FLOOR_LEVEL;
      await world.start();
      await world.until(() => world.isReady, 10_000);
      await world.run(1_000);
      for (const name of ['n1', 'n2']) await restart(world, name, undefined);
      await world.stop('n3');
      world.machine('n3').maxLevel = undefined;
      world.launch('n3');
      await world.run(ms);
      world.launch('n4');
      await world.run(15_000);
      const { node } = world.machine('n1');
      const isIn = node?.map.nodes.some(({ name }) => name === 'n4');
      expect([FLOOR_LEVEL, NEWEST_LEVEL]).toContain(node?.map.level);
      expect(isIn).toBe(node?.map.level === FLOOR_LEVEL);
    },
  );
});
