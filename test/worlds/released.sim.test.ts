import { expect, test } from 'vitest';
import type { Node } from '../../src/cluster/node/index.ts';
import { nodeHost } from '../../src/platform/system/index.ts';
import { areCaughtUp, differences } from '../../src/sim/check/contents.ts';
import { runWorld } from '../../src/sim/index.ts';
import { RELEASED_LEVELS } from '../support/released.ts';
import { releasedSoftware } from '../support/released-software.ts';
import { UPGRADING } from '../support/upgrading.ts';
import { Workload } from '../support/workload.ts';
import { createTable, makeWorld } from '../support/world.ts';

test('[F28] [V1] a node that was told that it is an older copy may work with the released build before it leaves its log behind', async () => {
  const world = makeWorld(3, { released: await releasedSoftware(1) });
  for (const machine of world.machines) machine.maxLevel = 1;
  await world.start();
  await world.until(() => world.isReady, 10_000);
  const table = await createTable(world, 't');
  const workload = new Workload(world, table, { seed: 1, thinkMs: [5, 20], keys: 20 });
  await world.run(1_000);
  const machine = world.machine('n1');
  const backup = machine.backup();
  await world.run(3_000);
  await world.stop('n1');
  await world.start('n1');
  await world.run(1_000);
  world.powerOff('n1');
  machine.restore(backup);
  await world.start('n1');
  await world.until(() => machine.exits.length > 0, 10_000);
  await world.run(500);

  machine.isOld = true;
  await world.start('n1');
  const replicas = () => [...(machine.node?.replicas.all() ?? [])];
  const isWhole = () => replicas().length === 4 && replicas().every((one) => !one.raft.quarantine);
  await world.until(isWhole, 30_000);
  await world.run(5_000);
  const before = replicas().map(({ id }) => id);
  await world.stop('n1');
  machine.isOld = false;
  await world.start('n1');
  await world.until(() => world.isReady, 20_000);
  expect(replicas().map(({ id }) => id)).toEqual(expect.arrayContaining(before));
  expect(isWhole()).toBe(true);
  await world.run(2_000);
  await workload.stop();
  expect(await workload.faults()).toEqual([]);
  await world.until(() => areCaughtUp(world));
  expect(differences(world)).toEqual([]);
  expect(machine.exits).toHaveLength(1);
});

/** A short world whose clients use streams, time to live and backups from the beginning. */
const SHORT = { nodes: 3, minutes: 0.3 } as const;
const BUSY = {
  streams: 'from-the-start',
  storeMoods: ['flaky'],
  expiringPerSecond: 10,
  operationsPerSecond: 30,
  hasLargeItems: false,
  endsInDisaster: false,
} as const;

test.each(RELEASED_LEVELS.filter((level) => level > 1))(
  '[V1] [V2] a world that begins with the released build of level %i is upgraded under faults',
  async (level) => {
    const { wrong, occurred } = await runWorld({
      ...SHORT,
      seed: level,
      host: nodeHost(),
      released: await releasedSoftware(level),
      faults: ['upgrade', 'kill'],
      drawn: { ...BUSY, beginsOld: true, faults: ['upgrade', 'kill'] },
    });
    expect(wrong).toEqual([]);
    expect(occurred.get('fault: upgrade')).toBeGreaterThan(0);
    expect(occurred.get('answered: GetRecords')).toBeGreaterThan(0);
  },
);

test('[V1] [E4] items of 0.2.0 are rewritten while shards move, streams are read and backups are made', async () => {
  const released = await releasedSoftware(4);
  const options = { seed: 1, nodes: 3, minutes: 0.2, host: nodeHost(), released };
  expect((await runWorld({ ...options, drawn: UPGRADING })).wrong).toEqual([]);
});

test('a world of 0.2.0 that is never upgraded has streams, time to live and backups', async () => {
  const released = await releasedSoftware(4);
  const nodes: Node[] = [];
  const openService: typeof released.openService = async (...given) => {
    const running = await released.openService(...given);
    nodes.push(running.node);
    return running;
  };
  const { wrong, occurred } = await runWorld({
    ...SHORT,
    seed: 1,
    host: nodeHost(),
    software: { ...released, openService },
    faults: ['kill'],
    drawn: { ...BUSY, beginsOld: false },
  });
  expect(wrong).toEqual([]);
  expect(Math.max(...nodes.map(({ map }) => map.level))).toBe(4);
  for (const what of [
    'answered: GetRecords',
    'answered: UpdateTimeToLive',
    'backups: a backup was checked',
    'backups: a point in time was checked',
  ])
    expect(occurred.get(what), what).toBeGreaterThan(0);
});
