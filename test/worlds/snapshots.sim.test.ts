import { describe, expect, test } from 'vitest';
import type { NodeLimits } from '../../src/cluster/node/index.ts';
import { areCaughtUp, differences } from '../../src/sim/check/contents.ts';
import type { Machine, World } from '../../src/sim/index.ts';
import { turnCold } from '../support/cold.ts';
import { SMALL } from '../support/scenario.ts';
import { seeds } from '../support/seeds.ts';
import { Workload } from '../support/workload.ts';
import { createTable, formedWorld, put, routerOf } from '../support/world.ts';

const BIG = 'x'.repeat(2_000);

/** A cluster whose third node is so far behind that the logs of the others do not reach back to it. */
async function farBehind(
  seed: number,
  diskLatencyMs?: readonly [min: number, max: number],
  { items = 100, more = {} }: { items?: number; more?: NodeLimits } = {},
): Promise<World> {
  const limits = { ...SMALL, logSegmentsMax: 1, ...more };
  const world = await formedWorld(seed, { limits, ...(diskLatencyMs && { diskLatencyMs }) });
  const table = await createTable(world, 't');
  world.kill('n3');
  for (let i = 0; i < items; i++) {
    await world.settle(put(routerOf(world, i % 2 ? 'n1' : 'n2'), table, `key ${i}`, BIG + i));
  }
  await world.run(1_000);
  for (const group of [1, 2, 3]) {
    const { storedIndex } = replica(world.leader(group), group).status;
    expect(storedIndex).toBeGreaterThan(5);
  }
  return world;
}

function replica(machine: Machine | undefined, group: number) {
  const found = machine?.node?.replicas.get(group);
  if (!found) throw new Error(`no replica of group ${group}`);
  return found;
}

describe('a follower behind the compaction point', () => {
  test('[E12] gets a snapshot that its leader has fetched from the disk piece by piece', async () => {
    const world = await farBehind(1, undefined, { items: 600 });
    const blocked = await turnCold(world);
    await world.start('n3');
    await world.until(() => areCaughtUp(world));
    expect(blocked.reads).toBeLessThan(100);
    expect(world.failures).toEqual([]);
  });

  test.each<[number, readonly [number, number] | undefined]>([
    [1, undefined],
    [2, undefined],
    [3, undefined],
    [4, [4, 12]],
    [5, [4, 12]],
    [6, [4, 12]],
  ])(
    '[E3] [R4] catches up by snapshot while writes go on (seed %i, disk %j ms)',
    async (seed, diskLatencyMs) => {
      const world = await farBehind(seed, diskLatencyMs);
      const table = routerOf(world, 'n1').findTable('t');
      if (!('shards' in table)) throw new Error('a table');
      const workload = new Workload(world, table, { seed, thinkMs: [2, 10], keys: 30 });
      await world.start('n3');
      const commit = [1, 2, 3].map((group) => replica(world.leader(group), group).status.commit);
      await world.until(
        () =>
          [1, 2, 3].every(
            (g, i) => replica(world.machine('n3'), g).state.appliedIndex > (commit[i] ?? 0),
          ),
        10_000,
      );
      await workload.stop();
      expect(workload.slowestOf(['n1', 'n2'])).toBeLessThan(3_000);
      await world.until(() => areCaughtUp(world));
      expect(differences(world)).toEqual([]);
      expect(await workload.faults()).toEqual([]);
      for (const group of [1, 2, 3]) {
        expect(replica(world.machine('n3'), group).status.storedIndex).toBeGreaterThan(5);
      }
      expect(world.failures).toEqual([]);
    },
  );

  // From the offer to the reset of the log: every few milliseconds once.
  const moments = Array.from({ length: 16 }, (_, i) => 12 + i * 9);
  test.each(['loses power', 'is killed'])(
    '[F30] [F31] [F17] %s at any moment of the install and starts again',
    async (what) => {
      for (const moment of moments) {
        const world = await farBehind(4);
        world.launch('n3');
        await world.run(moment);
        if (what === 'is killed') world.kill('n3');
        else world.powerOff('n3');
        await world.run(20);
        await world.start('n3');
        await world.until(() => areCaughtUp(world), 20_000);
        expect(differences(world)).toEqual([]);
        expect(world.failures).toEqual([]);
      }
    },
  );

  test.each([15, 30, 60, 90])(
    '[F30] its leader is killed %i ms after the offer: another one offers',
    async (moment) => {
      const world = await farBehind(5);
      await world.start('n3');
      await world.run(moment);
      world.kill('n1');
      await world.run(4_000);
      await world.start('n1');
      await world.until(() => areCaughtUp(world), 30_000);
      expect(differences(world)).toEqual([]);
      expect(world.failures).toEqual([]);
    },
  );

  test('[F30] [F4] a snapshot whose bytes are damaged is not installed, and another one is offered', async () => {
    const world = await farBehind(6);
    let damaged = 0;
    for (const name of ['n1', 'n2']) {
      world.machine(name).forced.set('group: a wrong bit in a snapshot', () => damaged++);
    }
    await world.start('n3');
    await world.until(() => areCaughtUp(world), 30_000);
    expect(damaged).toBe(2);
    expect(differences(world)).toEqual([]);
    expect(world.failures).toEqual([]);
  });
});

const receivedBy = ({ node }: Machine) => node?.replicas.snapshots.receivedBytes ?? 0;
const installsOf = ({ notices }: Machine) =>
  notices.filter((text) => text.includes('by a snapshot'));

describe('a node that is far behind and the others', () => {
  test('[E3] stream snapshots from several nodes at once, at the pace that is set, and write no file', async () => {
    const rate = 128 * 1024;
    const more = { snapshotBytesPerSecond: rate };
    const world = await farBehind(7, undefined, { items: 600, more });
    await world.start('n3');
    const began = world.time.now;
    const back = world.machine('n3');
    let mostAtOnce = 0;
    await world.until(() => {
      mostAtOnce = Math.max(mostAtOnce, back.node?.replicas.snapshots.arriving.size ?? 0);
      const paths = world.machines.flatMap(({ disk }) => disk.paths());
      expect(paths.filter((path) => path.includes('snapshot'))).toEqual([]);
      return areCaughtUp(world);
    }, 60_000);
    expect(differences(world)).toEqual([]);
    expect(mostAtOnce).toBeGreaterThan(1);
    const perSecond = (1000 * receivedBy(back)) / (world.time.now - began);
    expect(perSecond).toBeLessThanOrEqual(1.01 * rate);
    expect(perSecond).toBeGreaterThan(0.5 * rate);
    expect(receivedBy(back)).toBeLessThan(1.1 * 600 * BIG.length);
    expect(world.failures).toEqual([]);
  });

  test.each([
    ['before it returns', 0],
    ['while it sends one', 3_000],
  ])('[Q2] pace no snapshot that a majority depends on, if another node dies %s', async (_, ms) => {
    const more = { snapshotBytesPerSecond: 16 * 1024 };
    const world = await farBehind(7, undefined, { items: 1_200, more });
    const table = routerOf(world, 'n1').findTable('t');
    if (!('shards' in table)) throw new Error('a table');
    if (ms > 0) {
      await world.start('n3');
      await world.run(ms);
      expect(world.machine('n3').node?.replicas.snapshots.arriving.size).toBe(2);
    }
    world.kill('n2');
    if (ms === 0) await world.start('n3');
    const began = world.time.now;
    for (let i = 0; i < 20; i++) {
      const outcome = await world.settle(put(routerOf(world, 'n1'), table, `key ${i}`, 'new'));
      expect(outcome.kind).toBe('written');
    }
    expect(world.time.now - began).toBeLessThan(4_000);
    await world.start('n2');
    // No majority depends on n2, so that each of the three snapshots that it may need takes 51 s at this pace.
    await world.until(() => areCaughtUp(world), 180_000);
    expect(differences(world)).toEqual([]);
    expect(world.failures).toEqual([]);
  });

  test('[E3] [S4] whoever waits for its turn for minutes finds its snapshot still there', async () => {
    const world = await farBehind(8, undefined, { more: { snapshotBytesPerSecond: 1024 } });
    await world.start('n3');
    await world.until(() => areCaughtUp(world), 600_000);
    expect(world.time.now).toBeGreaterThan(180_000);
    const installed = world.machine('n3').notices.filter((text) => text.includes('by a snapshot'));
    expect(installed).toHaveLength(new Set(installed).size);
    for (const group of [1, 2, 3]) {
      expect(installed.filter((text) => text.includes(`group ${group} `))).toHaveLength(1);
    }
    expect(differences(world)).toEqual([]);
  });

  test('[E3] send none of the changes that they flush meanwhile', async () => {
    const more = { snapshotBytesPerSecond: 64 * 1024, logSegmentsMax: 8 };
    const world = await farBehind(3, undefined, { items: 1_200, more });
    const table = routerOf(world, 'n1').findTable('t');
    if (!('shards' in table)) throw new Error('a table');
    const { state } = replica(world.leader(1), 1);
    const flushed = new Set<number>();
    const installed = () =>
      world.machine('n3').notices.filter((text) => text.includes('by a snapshot')).length;
    await world.start('n3');
    for (let i = 0; installed() < 3 && i < 500; i++) {
      await world.settle(put(routerOf(world, 'n1'), table, `new ${i}`, BIG));
      await world.run(250);
      flushed.add(state.durableIndex);
    }
    expect(flushed.size).toBeGreaterThan(2);
    await world.until(() => areCaughtUp(world), 10_000);
    expect(world.failures).toEqual([]);
    expect(installed()).toBe(3);
    expect(differences(world)).toEqual([]);
  });

  test('[E3] [L3] end it while more is written than the log otherwise keeps', async () => {
    const more = { snapshotBytesPerSecond: 768 * 1024 };
    // One seed in ten or so needs a second one all the same: what is kept is an estimate of what will be needed.
    const world = await farBehind(22, undefined, { items: 600, more });
    const table = routerOf(world, 'n1').findTable('t');
    if (!('shards' in table)) throw new Error('a table');
    const groups = [1, 2, 3];
    const leaders = groups.map((group) => replica(world.leader(group), group));
    const commits = leaders.map(({ status }) => status.commit);
    const installed = () =>
      world.machine('n3').notices.filter((text) => text.includes('by a snapshot')).length;
    await world.start('n3');
    let written = 0;
    for (let i = 0; installed() < 3 && i < 5_000; i++) {
      await world.settle(put(routerOf(world, 'n1'), table, `key ${i % 300}`, BIG + i));
      written += BIG.length;
    }
    expect(world.failures).toEqual([]);
    expect(written).toBeGreaterThan(16 * SMALL.logSegmentBytes);
    await world.until(() => areCaughtUp(world), 10_000);
    groups.forEach((group, i) => {
      const { appliedIndex } = replica(world.machine('n3'), group).state;
      expect(appliedIndex).toBeGreaterThan(commits[i] ?? 0);
    });
    // The log had what came after each: none was needed twice.
    expect(installed()).toBe(3);
    expect(differences(world)).toEqual([]);
  });

  test('[E3] a piece that is lost on the way is asked for again, and the snapshot goes on', async () => {
    const more = { snapshotBytesPerSecond: 256 * 1024 };
    const world = await farBehind(10, undefined, { items: 600, more });
    const back = world.machine('n3');
    let broken = 0;
    world.network.onArrival = ({ to, bytes, breakConnection }) => {
      if (to !== 'n3' || bytes.length < 32 * 1024 || receivedBy(back) < 250_000 * (broken + 1))
        return;
      if (broken++ < 3) breakConnection();
    };
    await world.start('n3');
    await world.until(() => areCaughtUp(world), 60_000);
    expect(broken).toBeGreaterThanOrEqual(3);
    expect(differences(world)).toEqual([]);
    // No snapshot was begun anew.
    expect(receivedBy(back)).toBeLessThan(1.1 * 600 * BIG.length);
    expect(installsOf(back)).toHaveLength(new Set(installsOf(back)).size);
  });
});

describe('the log on the disk', () => {
  test.each(seeds(3))(
    '[L3] [R4] a follower that was away for a while gets from it what is in memory no more (seed %i)',
    async (seed) => {
      const limits = { ...SMALL, logSegmentBytes: 256 * 1024, logSegmentsMax: 4 };
      const world = await formedWorld(seed, { limits });
      const table = await createTable(world, 't');
      world.kill('n3');
      for (let i = 0; i < 100; i++) {
        await world.settle(put(routerOf(world, i % 2 ? 'n1' : 'n2'), table, `key ${i}`, BIG + i));
      }
      if (seed === 3) {
        // A leader that has started since has nothing of it in memory.
        world.kill('n1');
        await world.run(3_000);
        await world.start('n1');
        await world.run(8_000);
      }
      for (const group of [1, 2, 3]) {
        const { firstIndex, storedIndex } = replica(world.leader(group), group).status;
        expect(firstIndex).toBeGreaterThan(10);
        expect(storedIndex).toBe(0);
      }
      const workload = new Workload(world, table, { seed, thinkMs: [2, 10], keys: 30 });
      await world.start('n3');
      await world.run(3_000);
      await workload.stop();
      await world.until(() => areCaughtUp(world));
      expect(differences(world)).toEqual([]);
      expect(await workload.faults()).toEqual([]);
      expect(world.failures).toEqual([]);
      // No snapshot: the log of every replica begins at its beginning.
      for (const group of [1, 2, 3]) {
        expect(replica(world.machine('n3'), group).status.storedIndex).toBe(0);
      }
    },
  );

  /** The third node has what came while it was away in the others' logs only, and comes back. */
  async function backAfterAWhile(seed: number, readBackBytesPerSecond: number) {
    const limits = { ...SMALL, logSegmentBytes: 1024 * 1024, readBackBytesPerSecond };
    const world = await formedWorld(seed, { limits });
    const table = await createTable(world, 't');
    world.kill('n3');
    for (let i = 0; i < 300; i++) {
      await world.settle(put(routerOf(world, i % 2 ? 'n1' : 'n2'), table, `key ${i}`, BIG + i));
    }
    await world.run(1_000);
    await world.start('n3');
    return { world, table };
  }

  test('[L3] [R4] is read back at a bounded pace, for a follower that nobody waits for', async () => {
    const rate = 40 * 1024;
    const { world } = await backAfterAWhile(11, rate);
    const began = world.time.now;
    await world.until(() => areCaughtUp(world), 60_000);
    const seconds = (world.time.now - began) / 1000;
    // Two nodes lead, and both read; what they still have in memory goes without.
    expect(seconds).toBeGreaterThan((300 * BIG.length) / (2 * rate) / 1.5);
    expect(seconds).toBeLessThan(60);
    expect(differences(world)).toEqual([]);
    expect(world.machine('n3').notices.join()).not.toContain('by a snapshot');
  });

  test('[L3] [R4] is read back at once for one that writes wait for', async () => {
    const { world, table } = await backAfterAWhile(12, 1024);
    await world.run(500);
    // At that pace it would take minutes, and until then nobody could write.
    world.kill('n2');
    await world.run(4_000);
    for (let i = 0; i < 20; i++) {
      const outcome = await world.settle(put(routerOf(world, 'n1'), table, `after ${i}`, 'x'));
      expect(outcome.kind).toBe('written');
    }
    await world.until(() => areCaughtUp(world), 5_000);
    expect(world.failures).toEqual([]);
  });

  test('[L3] a group that does nothing pins no segment, while another one writes on and on', async () => {
    const world = await formedWorld(7, { limits: { ...SMALL, logSegmentsMax: 3 } });
    const table = await createTable(world, 't');
    const router = routerOf(world, 'n1');
    // One key: one group writes, the two others and the controller have a few entries in the first segment.
    for (let i = 0; i < 400; i++) await world.settle(put(router, table, 'one', BIG));
    await world.run(2_500);
    for (const { disk } of world.machines) {
      expect(disk.paths().filter((path) => path.startsWith('log/')).length).toBeLessThanOrEqual(6);
    }
    world.powerOff('n1', 'n2', 'n3');
    await world.start();
    await world.until(() => world.isReady && areCaughtUp(world), 10_000);
    expect(differences(world)).toEqual([]);
  });
});
