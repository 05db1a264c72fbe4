import { describe, expect, test } from 'vitest';
import { FLOOR_LEVEL, NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { areCaughtUp, differences } from '../../src/sim/check/contents.ts';
import type { WorldOptions } from '../../src/sim/index.ts';
import { nextSteps } from '../../src/state/controller/placement/spread.ts';
import { ask, forget, holds, isSettled, mapOf } from '../support/nodes.ts';
import { olderCluster, upgradeAtOnce } from '../support/older-cluster.ts';
import { LAST_RELEASED } from '../support/released.ts';
import { releasedSoftware } from '../support/released-software.ts';
import { Workload } from '../support/workload.ts';
import { createTable, formedWorld, get, nodeOf, put, routerOf } from '../support/world.ts';

const KEYS = Array.from({ length: 12 }, (_, i) => `item ${i}`);

/** A cluster of this level with some items, whose check reads them all through a node. */
async function filled(level: number, options: Partial<WorldOptions> = {}) {
  const world = await formedWorld(level, { ...(await olderCluster(level)), ...options });
  await world.until(() => world.machines.every(({ node }) => !node || node.map.level === level));
  const table = await createTable(world, 't');
  for (const key of KEYS) await world.settle(put(routerOf(world, 'n1'), table, key, key));
  await world.until(() => areCaughtUp(world));
  const expectItems = async (via: string) => {
    const values = KEYS.map((key) => get(routerOf(world, via), table, key));
    expect(await world.settle(Promise.all(values))).toEqual(KEYS);
  };
  return { world, table, expectItems };
}

describe.each([1, 4, 9])('a cluster of level %i', (level) => {
  test('[V1] [V5] that was killed under load shows no lower level than the floor, and loses nothing', async () => {
    const { world, table } = await filled(level);
    const workload = new Workload(world, table, { seed: 1, thinkMs: [5, 20], keys: 20 });
    await world.run(1_000);
    const seen = new Set<number>();
    world.time.observe(() => {
      for (const { node, isOld } of world.machines) {
        if (!node || isOld) continue;
        if (node.map.number > 0) seen.add(node.map.level);
        for (const group of node.led()) seen.add(group.level);
      }
    });
    await upgradeAtOnce(world);
    await world.run(1_000);
    await workload.stop();
    expect(await workload.faults()).toEqual([]);
    expect(Math.min(...seen)).toBeGreaterThanOrEqual(FLOOR_LEVEL);
    await world.until(() => areCaughtUp(world));
    expect(differences(world)).toEqual([]);
  });

  test('[V5] rises to the floor without an absent node, which may return only with a newer build', async () => {
    const { world, expectItems } = await filled(level);
    await upgradeAtOnce(world, 'n1', 'n2');
    await world.until(() => nodeOf(world, 'n2').isReady, 20_000);
    await expectItems('n2');
    await world.start('n3');
    await world.run(5_000);
    expect(world.machine('n3').notices.join()).toContain(`the cluster has level ${FLOOR_LEVEL}`);
    expect(world.machines.flatMap(({ exits }) => exits)).toEqual([]);
    expect(nodeOf(world, 'n1').map.level).toBe(FLOOR_LEVEL);
    world.kill('n3');
    world.machine('n3').isOld = false;
    await world.start('n3');
    await world.until(() => nodeOf(world, 'n3').map.level === NEWEST_LEVEL);
    await expectItems('n3');
  });

  test('[V5] [C10] can give up its lost majority', async () => {
    const { world, expectItems } = await filled(level);
    await upgradeAtOnce(world, 'n1');
    await world.run(3_000);
    expect(nodeOf(world, 'n1').isReady).toBe(false);
    expect(await forget(world, 'n1', ['n2', 'n3'], true)).toMatchObject({ kind: 'done' });
    await world.until(() => nodeOf(world, 'n1').map.level === NEWEST_LEVEL);
    await expectItems('n1');
  });
});

describe('a node that meets an older cluster', () => {
  test('[V5] exits with one line, and leaves its directory to the former build', async () => {
    const { world, expectItems } = await filled(8);
    const machine = world.machine('n3');
    await world.stop('n3');
    machine.isOld = false;
    await world.start('n3');
    expect(machine.exits).toMatchObject([
      {
        kind: 'refused',
        reason: expect.stringMatching(/^node n\d runs an older .*stop all nodes/),
      },
    ]);
    await world.until(() => !machine.isRunning);
    await world.run(100);
    machine.isOld = true;
    await world.start('n3');
    await world.until(() => world.isReady);
    await expectItems('n3');
  });

  test('[V5] does not join it, and leaves its new directory to the former build', async () => {
    const { world } = await filled(8, { nodes: 4, firstNodes: 3 });
    const machine = world.machine('n4');
    machine.isOld = false;
    world.launch('n4');
    await world.until(() => machine.exits.length > 0);
    expect(machine.exits[0]?.reason).toContain('stop all nodes');
    await world.run(100);
    expect(mapOf(world).nodes).toHaveLength(3);
    machine.isOld = true;
    await world.join('n4');
    await world.until(() => mapOf(world).nodes.length === 4);
  });
});

describe('a cluster that has risen to the floor', () => {
  test('[V5] takes an absent node back while another one runs the last release', async () => {
    const older = await olderCluster(8);
    const { world, expectItems } = await filled(8, older);
    await upgradeAtOnce(world, 'n1', 'n2');
    await world.until(() => nodeOf(world, 'n2').isReady, 20_000);
    await world.stop('n2');
    Object.assign(older.released ?? {}, await releasedSoftware(LAST_RELEASED));
    world.machine('n2').isOld = true;
    await world.start('n2');
    world.machine('n3').isOld = false;
    await world.start('n3');
    expect(world.machine('n3').exits).toEqual([]);
    await world.until(() => world.isReady);
    await expectItems('n3');
  });

  test('[V5] takes a new node while an absent one has returned with an older build', async () => {
    const { world } = await filled(8, { nodes: 4, firstNodes: 3 });
    await upgradeAtOnce(world, 'n1', 'n2');
    await world.until(() => nodeOf(world, 'n2').isReady, 20_000);
    await world.start('n3');
    world.machine('n4').isOld = false;
    await world.join('n4');
    await world.until(() => nodeOf(world, 'n1').map.nodes.length === 4);
    expect(world.machine('n4').exits).toEqual([]);
  });
});

test('[V5] a group that has its majority rises to the floor although the controller has none', async () => {
  const { world } = await filled(4, { nodes: 5 });
  await upgradeAtOnce(world, 'n3', 'n4', 'n5');
  const levels = () => [...nodeOf(world, 'n4').replicas.allData()].map((one) => one.machine.level);
  await world.until(() => levels().includes(FLOOR_LEVEL), 20_000);
  expect(nodeOf(world, 'n4').map.number).toBe(0);
});

test('[V1] [C5] the present build finishes the drain by which a cluster of level 3 removes a group', async () => {
  const { world, expectItems } = await filled(3, { nodes: 4 });
  await ask(world, { kind: 'drain-node', node: 'n4' });
  const draining = mapOf(world);
  const retiring = draining.groups.flatMap(({ id, retiring }) => (retiring ? id : []));
  expect(retiring).toHaveLength(1);
  // The shard may well have left before the present build plans for the first time.
  expect(draining.tables[0]?.shards.map(({ group }) => group)).toContain(retiring[0]);
  expect(nextSteps(draining, { down: [], dead: [] }).map(({ kind }) => kind)).not.toContain(
    'drop-group',
  );
  await upgradeAtOnce(world);
  await world.until(() => !holds(world, 'n4') && isSettled(world), 60_000);
  expect(mapOf(world).groups.map(({ id }) => id)).toEqual([0, 1, 2, 3]);
  await expectItems('n1');
});

test('[V5] no node starts with a --max-level below the floor', async () => {
  const world = await formedWorld(1, { nodes: 2, firstNodes: 1 });
  const machine = world.machine('n2');
  machine.maxLevel = FLOOR_LEVEL - 1;
  await world.start('n2');
  expect(machine.exits[0]?.reason).toContain(`--max-level must be at least ${FLOOR_LEVEL}`);
});
