import { describe, expect, test } from 'vitest';
import { quarantineAll } from '../../src/cluster/node/index.ts';
import { areCaughtUp, differences } from '../../src/sim/check/contents.ts';
import type { MemoryDisk, World } from '../../src/sim/index.ts';
import { ask, isSettled } from '../support/nodes.ts';
import { SMALL } from '../support/scenario.ts';
import { createTable, formedWorld, get, makeWorld, put, routerOf } from '../support/world.ts';

const ALL = ['n1', 'n2', 'n3'];
const KEYS = 250;

/** A cluster with some items, whose machines have then lost power. Logs are trimmed and engines are not empty. */
async function filledWorld(seed: number, nodes = 3) {
  const world = await formedWorld(seed, { nodes, limits: SMALL });
  const table = await createTable(world, 't');
  for (let k = 0; k < KEYS; k++) {
    const written = await world.settle(put(routerOf(world, 'n1'), table, `k${k}`, 'x'.repeat(900)));
    expect(written).toMatchObject({ kind: 'written' });
  }
  const check = async () => {
    await world.until(() => world.isReady && areCaughtUp(world), 20_000);
    for (let k = 0; k < KEYS; k += 7) {
      expect(await world.settle(get(routerOf(world, 'n2'), table, `k${k}`))).toHaveLength(900);
    }
    expect(differences(world)).toEqual([]);
    expect(world.failures).toEqual([]);
  };
  return { world, check };
}

function disksOf(world: World, names: readonly string[] = ALL): MemoryDisk[] {
  return names.map((name) => world.machine(name).disk);
}

/** What a build left that kept each record once, and wrote one of the quarantine only when it had to. */
function makeOld(disk: MemoryDisk): void {
  for (const path of disk.paths()) if (path.endsWith('.copy')) disk.lose(path);
  disk.lose('quarantine');
}

function quarantined(world: World): number {
  const replicas = world.machines.flatMap(({ node }) => [...(node?.replicas.all() ?? [])]);
  return replicas.filter(({ status }) => status.quarantine > 0).length;
}

describe('a data directory that lacks a file', () => {
  test.each(['identity', 'cluster', 'replicas', 'quarantine'])(
    '[F8] [L2] [C6] loses nothing and nobody’s vote when it is %s, on every node at once',
    async (file) => {
      const { world, check } = await filledWorld(1);
      world.powerOff(...ALL);
      for (const disk of disksOf(world)) disk.lose(file);
      await world.start();
      await check();
      expect(quarantined(world)).toBe(0);
      await world.until(() => disksOf(world).every((disk) => disk.paths().includes(file)));
    },
  );

  test.each(['identity', 'cluster', 'quarantine'])(
    '[F4] [F8] reads the copy of a damaged %s',
    async (file) => {
      const { world, check } = await filledWorld(2);
      world.powerOff(...ALL);
      for (const disk of disksOf(world)) disk.flip(file, 7);
      await world.start();
      await check();
    },
  );

  test('[C7] is whole when a build made it that kept no copies', async () => {
    const { world, check } = await filledWorld(3);
    for (const lost of [undefined, 'replicas']) {
      world.powerOff(...ALL);
      for (const disk of disksOf(world)) {
        makeOld(disk);
        if (lost !== undefined) disk.lose(lost);
      }
      await world.start();
      await check();
      expect(quarantined(world)).toBe(0);
    }
  });

  test.each([
    ['identity', /^the file identity of the data directory is missing/],
    ['cluster', /^the file cluster of the data directory is missing.*copy it from there$/],
  ])('[F8] [C7] is refused, and as it was, without any %s', async (file, words) => {
    const { world, check } = await filledWorld(4);
    world.powerOff(...ALL);
    const [disk, other] = disksOf(world) as [MemoryDisk, MemoryDisk];
    makeOld(disk);
    const kept = disk.content(file);
    disk.lose(file);
    const before = disk.paths();
    await world.start('n1');
    expect(world.machine('n1').exits.at(-1)).toMatchObject({
      kind: 'refused',
      reason: expect.stringMatching(words),
    });
    expect(disk.paths()).toEqual(before);
    disk.restore(file, file === 'cluster' ? other.content(file) : kept);
    await world.start();
    await check();
    expect(quarantined(world)).toBe(0);
  });

  test('[F8] [L2] is refused without a record of the quarantine where there was one', async () => {
    const { world } = await filledWorld(5);
    world.powerOff('n1');
    const [disk] = disksOf(world) as [MemoryDisk];
    disk.lose('quarantine');
    disk.lose('quarantine.copy');
    await world.start('n1');
    expect(world.machine('n1').exits.at(-1)).toMatchObject({
      kind: 'refused',
      reason: expect.stringContaining('the file quarantine'),
    });
  });

  test.each([false, true])(
    '[F29] [L2] begins anew without its log, also when nothing of it was in the engine (old build: %s)',
    async (isOld) => {
      const { world, check } = await filledWorld(6);
      world.powerOff('n3');
      const { disk } = world.machine('n3');
      if (isOld) makeOld(disk);
      else world.machine('n3').loseEngine();
      for (const path of disk.paths()) if (path.startsWith('log/')) disk.lose(path);
      await world.start('n3');
      expect(world.machine('n3').notices.join()).toContain('there are no batches any more');
      await world.until(() => quarantined(world) === 0 && isSettled(world), 20_000);
      await check();
    },
  );

  test('[F28] [F31] begins anew without its engine where the log does not reach back to the beginning', async () => {
    const { world, check } = await filledWorld(7);
    world.powerOff('n3');
    world.machine('n3').loseEngine();
    await world.start('n3');
    expect(world.machine('n3').notices.join()).toContain('begins anew: the engine ends at entry 0');
    await world.until(() => quarantined(world) === 0 && isSettled(world), 20_000);
    await check();
  });

  test('[G19] [L2] [F4] wakes its sleeping groups when it has lost even their members, and opens its replicas late', async () => {
    const { world, check } = await filledWorld(9);
    const n3 = world.machine('n3');
    // A replica that a group was created with knows these members. The one that replaces it in the first round does not.
    for (let round = 0; round < 2; round++) {
      await world.settle(quarantineAll(n3.disk.process(), 'n3', 'its engine is damaged'));
      world.powerOff('n3');
      n3.loseEngine();
      n3.forced.set('node: replicas open late', () => {});
      await world.start('n3');
      expect(quarantined(world)).toBeGreaterThan(0);
      await world.until(() => quarantined(world) === 0 && isSettled(world), 20_000);
      await world.until(() => areCaughtUp(world));
    }
    await check();
  });

  test('[C6] [F28] deletes nothing by a record that is older than what it holds', async () => {
    const { world, check } = await filledWorld(8, 4);
    const { disk } = world.machine('n4');
    const old = disk.content('replicas');
    const held = () => [...(world.machine('n4').node?.replicas.all() ?? [])].map(({ id }) => id);
    const before = held();
    const from = world
      .machine('n1')
      .node?.map.groups.find(({ replicas }) => !replicas.some(({ node }) => node === 'n4'));
    const group = from?.id ?? 0;
    const command = { kind: 'move-replica', group, from: from?.replicas[0]?.node ?? '', to: 'n4' };
    expect(await ask(world, command as Parameters<typeof ask>[1])).toEqual({ kind: 'done' });
    await world.until(() => isSettled(world) && held().length > before.length, 20_000);
    const after = held();
    world.powerOff('n4');
    disk.restore('replicas', old);
    await world.start('n4');
    await world.until(() => held().length === after.length, 20_000);
    expect(held().toSorted()).toEqual(after.toSorted());
    expect(quarantined(world)).toBe(0);
    await check();
  });
});

test('[F1] [C7] a power cut at any moment of a cluster’s birth leaves directories that go on', async () => {
  for (let ms = 0.3; ms < 40; ms += 0.9) {
    const world = makeWorld(Math.round(10 * ms));
    world.launch();
    await world.run(ms);
    world.powerOff(...ALL);
    await world.start();
    await world.until(() => world.isReady, 20_000);
    expect(world.failures, `after ${ms} ms`).toEqual([]);
    expect(quarantined(world)).toBe(0);
  }
});
