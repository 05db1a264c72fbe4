import { describe, expect, test } from 'vitest';
import { checkNodes } from '../../src/server/doctor/cluster-checks.ts';
import type { Machine, World, WorldOptions } from '../../src/sim/index.ts';
import { seeds } from '../support/seeds.ts';
import { Workload } from '../support/workload.ts';
import {
  createTable,
  formedWorld,
  get,
  keyOf,
  nodeOf,
  put,
  putOf,
  routerOf,
  statusOf,
} from '../support/world.ts';

/** Each seed makes another node sick. */
const SEEDS = seeds(3);

async function underLoad(seed: number, options: Partial<WorldOptions> = {}) {
  const world = await formedWorld(seed, options);
  const table = await createTable(world, 't');
  const load = () => new Workload(world, table, { seed, thinkMs: [10, 50], keys: 12 });
  const workload = load();
  await world.run(3_000);
  const sick = `n${1 + (seed % 3)}`;
  return { world, table, workload, load, sick, healthy: world.others(sick) };
}

const replicasOn = (world: World, name: string) => [...nodeOf(world, name).replicas.all()];
const leads = (world: World, name: string) =>
  replicasOn(world, name).some(({ isLeader }) => isLeader);
const terms = (world: World, name = 'n1') => replicasOn(world, name).map(({ term }) => term);
const verdicts = ({ machines }: World) =>
  machines.flatMap(({ name, node }) => (node?.verdict ? `${name} ${node.verdict.kind}` : []));

function delay(world: World, name: string, ms: number): void {
  const before = world.network.distanceMs;
  world.network.distanceMs = (from, to) =>
    (before?.(from, to) ?? 0) + (from === name || to === name ? ms : 0);
}

/** Lets a process run for 10 ms in every 100. */
function starve(world: World, name: string): void {
  world.pause(name);
  world.time.after(90, () => world.resume(name));
  world.time.after(100, () => starve(world, name));
}

type Fault = (world: World, name: string) => unknown;

describe.each(SEEDS)('one of three nodes (seed %i)', (seed) => {
  test.each<[string, number, Fault]>([
    ['is killed', 300, (world, name) => world.kill(name)],
    ['loses its power', 800, (world, name) => world.powerOff(name)],
    ['is frozen', 800, (world, name) => world.pause(name)],
    [
      'hears nothing',
      800,
      (world, name) => world.others(name).map((other) => world.network.cut(other, name)),
    ],
    [
      'is not heard',
      800,
      (world, name) => world.others(name).map((other) => world.network.cut(name, other)),
    ],
    ['has a disk that hangs', 1_000, (world, name) => world.machine(name).stallDisk(60_000)],
  ])('[R11] %s, and no request at the others waits for %i ms', async (_, limitMs, fault) => {
    const { world, workload, sick, healthy } = await underLoad(seed);
    expect(leads(world, sick)).toBe(true);
    fault(world, sick);
    await world.run(4_000);
    await workload.stop();
    expect(workload.slowestOf(healthy)).toBeLessThan(limitMs);
  });
});

describe.each(SEEDS)('a leader that has just stalled (seed %i)', (seed) => {
  async function stall(world: World, name: string, ms: number): Promise<void> {
    world.pause(name);
    await world.run(ms);
    world.resume(name);
    await world.run(1_500);
  }

  test('[R11] keeps its groups through a stall of 750 ms', async () => {
    const { world, sick } = await underLoad(seed);
    const before = terms(world);
    await stall(world, sick, 300);
    await stall(world, sick, 750);
    expect(terms(world)).toEqual(before);
  });

  test('[R11] is replaced within 1.5 s if it freezes, also while its groups sleep', async () => {
    const { world, workload: earlier, load, sick, healthy } = await underLoad(seed);
    await earlier.stop();
    await stall(world, sick, 700);
    await world.run(1_000);
    world.pause(sick);
    const workload = load();
    await world.run(4_000);
    await workload.stop();
    expect(workload.slowestOf(healthy)).toBeLessThan(1_500);
  });
});

describe('a lone outlier', () => {
  test.each<[string, number, Fault]>([
    ['200 ms of delay', 1, (world, name) => delay(world, name, 100)],
    ['a tenth of a core', 2, starve],
  ])('[R12] [O1] with %s stops leading, and then stops being ready', async (_, seed, fault) => {
    const { world, workload, load, sick, healthy } = await underLoad(seed);
    fault(world, sick);
    await world.run(4_000);
    expect([leads(world, sick), verdicts(world), nodeOf(world, sick).isReady]).toEqual([
      false,
      [`${sick} slow`],
      true,
    ]);
    await workload.stop();
    const later = load();
    await world.run(6_000);
    expect(later.slowestOf(healthy)).toBeLessThan(30);
    expect(world.machines.filter(({ node }) => !node?.isReady).map(({ name }) => name)).toEqual([
      sick,
    ]);
    expect(checkNodes(await statusOf(world, healthy[0] ?? ''))).toMatchObject([
      {
        state: 'problem',
        message: expect.stringContaining(`${sick} is unfit to lead: round trips`),
      },
    ]);

    // Without a fit majority, a slow node is better than none.
    world.kill(healthy[0] ?? '');
    await world.run(2_000);
    expect(nodeOf(world, sick).isReady).toBe(true);
  });

  test.each(SEEDS)(
    '[R12] whose links lose packets delays no request after 5 s (seed %i)',
    async (seed) => {
      const { world, workload, load, sick, healthy } = await underLoad(seed);
      world.network.weather = { ...world.network.weather, lossOnceIn: 5, lossAt: sick };
      await world.run(5_000);
      expect([leads(world, sick), verdicts(world)]).toEqual([
        false,
        [expect.stringContaining(sick)],
      ]);
      await workload.stop();
      const later = load();
      await world.run(3_000);
      expect(later.slowestOf(healthy)).toBeLessThan(30);
    },
  );

  test.each([1, 2, 3])(
    '[O1] whose links lose packets is not ready until that ends (seed %i)',
    async (seed) => {
      const world = await formedWorld(seed);
      const table = await createTable(world, 't');
      const workload = new Workload(world, table, { seed, thinkMs: [100, 300], keys: 20 });
      await world.run(3_000);
      const node = nodeOf(world, 'n2');
      world.network.weather = { ...world.network.weather, lossOnceIn: 3, lossAt: 'n2' };
      await world.until(() => node.sickness !== undefined, 20_000);
      let readyMs = 0;
      for (let ms = 0; ms < 90_000; ms += 100) {
        await world.run(100);
        if (node.isReady) readyMs += 100;
      }
      expect(readyMs).toBe(0);
      await workload.stop();
      world.heal();
      await world.until(() => node.isReady, 45_000);
    },
  );

  test('[R12] whose links flap loses its groups once, and gets them back after its probation', async () => {
    const { world, workload, sick, healthy } = await underLoad(3);
    const seen = new Set<string>();
    for (let flaps = 0; flaps < 4; flaps++) {
      world.isolate(sick);
      await world.run(1_500);
      world.heal();
      seen.add(terms(world, healthy[0]).join());
      await world.run(5_000);
    }
    expect(seen.size).toBe(1);
    await workload.stop();
    await world.run(35_000);
    expect([leads(world, sick), verdicts(world), await workload.faults()]).toEqual([true, [], []]);
  });

  test('[R12] that was cut off for a minute has its probation afterwards', async () => {
    const world = await formedWorld(4);
    world.isolate('n2');
    await world.run(60_000);
    world.heal();
    await world.run(20_000);
    expect([leads(world, 'n2'), verdicts(world)]).toEqual([false, ['n2 cut-off']]);
  });

  test('[O1] that freezes for seconds again and again stops being ready', async () => {
    const world = await formedWorld(4);
    const readiness: boolean[] = [];
    for (let i = 0; i < 3; i++) {
      world.pause('n2');
      await world.run(4_500);
      world.resume('n2');
      await world.run(2_000);
      readiness.push(nodeOf(world, 'n2').isReady);
    }
    expect(readiness).toEqual([true, true, false]);
  });

  test('[R12] [O1] that has always been far away stops leading, but stays ready for its own clients', async () => {
    const world = await formedWorld(4);
    world.kill('n2');
    delay(world, 'n2', 50);
    world.launch('n2');
    await world.run(20_000);
    expect([leads(world, 'n2'), verdicts(world), nodeOf(world, 'n2').isReady]).toEqual([
      false,
      ['n2 distant'],
      true,
    ]);
  });
});

describe('while all nodes are on probation after a common pause', () => {
  async function afterPause(seed: number, options: Partial<WorldOptions> = {}) {
    const scene = await underLoad(seed, options);
    const { world } = scene;
    for (const { name } of world.machines) world.pause(name);
    await world.run(1_500);
    for (const { name } of world.machines) world.resume(name);
    await world.run(500);
    expect(verdicts(world)).toEqual(['n1 stalled', 'n2 stalled', 'n3 stalled']);
    expect(leads(world, scene.sick)).toBe(true);
    return scene;
  }

  test.each<[string, number, number, Fault]>([
    ['a disk that hangs', 1, 2_000, (world, name) => world.machine(name).stallDisk(60_000)],
    ['a disk that hangs', 2, 2_000, (world, name) => world.machine(name).stallDisk(60_000)],
    ['a disk that hangs', 3, 2_000, (world, name) => world.machine(name).stallDisk(60_000)],
    ['200 ms of delay', 1, 5_000, (world, name) => delay(world, name, 100)],
  ])('[R8] a node with %s (seed %i) leads nothing after %i ms', async (_, seed, ms, fault) => {
    const { world, workload, sick, healthy } = await afterPause(seed);
    fault(world, sick);
    await world.run(ms);
    expect(leads(world, sick)).toBe(false);
    const before = terms(world, healthy[0]);
    await workload.stop();
    await world.run(10_000);
    expect([terms(world, healthy[0]), leads(world, sick)]).toEqual([before, false]);
  });

  test.each<[string, (machine: Machine) => unknown]>([
    ['nothing else happens', () => {}],
    ['all disks hang', (machine) => machine.stallDisk(8_000)],
    ['all disks are slow', (machine) => Object.assign(machine, { diskLatencyMs: [150, 400] })],
  ])('[R12] no leader changes if %s', async (_, fault) => {
    const { world } = await afterPause(4);
    const before = terms(world);
    world.machines.forEach(fault);
    await world.run(20_000);
    expect(terms(world)).toEqual(before);
  });
});

// Several losses in a row silence a link for half a second, so that a leader changes in about one of these worlds in three (R11).
describe.each([2, 4, 5])('when all links lose packets (seed %i)', (seed) => {
  test.each([50, 200])(
    '[R12] one in %i, no node becomes sick and no request fails',
    async (lossOnceIn) => {
      const { world, workload } = await underLoad(seed);
      world.network.weather = { ...world.network.weather, lossOnceIn };
      const sick = new Set<string>();
      world.time.observe(() => {
        for (const { name, node } of world.machines) if (node?.sickness) sick.add(name);
      });
      await world.run(70_000);
      await workload.stop();
      expect([[...sick], await workload.faults()]).toEqual([[], []]);
      expect(workload.slowestOf(['n1', 'n2', 'n3'])).toBeLessThan(8_000);
    },
  );
});

describe('there is no election and no verdict', () => {
  test.each<[string, Partial<WorldOptions>, (world: World) => unknown]>([
    [
      'when all links slow down',
      {},
      (world) => world.machines.map(({ name }) => delay(world, name, 50)),
    ],
    ['when one link is slow', {}, (world) => world.network.clog('n1', 'n2', 150)],
    ['when one link is cut', {}, (world) => world.network.partition(['n1'], ['n2'])],
    [
      'when all nodes are starved',
      {},
      (world) => world.machines.map(({ name }) => starve(world, name)),
    ],
    ['with one distant zone', { zones: ['east', 'east', 'west'], zoneLatencyMs: 60 }, () => {}],
  ])('[R11] [R12] %s', async (_, options, change) => {
    const { world } = await underLoad(5, options);
    const before = terms(world);
    change(world);
    await world.run(15_000);
    expect([terms(world), verdicts(world)]).toEqual([before, []]);
  });

  test('[R12] when large items fill links that are all equally thin', async () => {
    const world = await formedWorld(1);
    const table = await createTable(world, 't');
    await world.run(5_000);
    const before = terms(world);
    for (const { name } of world.machines)
      for (const other of world.others(name)) world.network.limit(name, other, 300_000);
    for (let i = 0; i < 12; i++) {
      await world.settle(put(routerOf(world, 'n1'), table, 'a', 'x'.repeat(90_000)));
      await world.run(300);
    }
    expect([terms(world), verdicts(world)]).toEqual([before, []]);
  });
});

test.each<[string, number, Fault]>([
  ['a disk that hangs', 3, (world, name) => world.machine(name).stallDisk(60_000)],
  ['a disk that hangs', 5, (world, name) => world.machine(name).stallDisk(60_000)],
  ['no link to a leader', 3, (world, name) => world.network.partition([name], ['n3'])],
])(
  '[D4] a node with %s causes no read that is older than 2 s (%i nodes)',
  async (_, nodes, fault) => {
    const world = await formedWorld(6, { nodes });
    const table = await createTable(world, 't');
    const keys = Array.from({ length: 12 }, (_, i) => `k${i}`);
    for (let round = 0; round < 5; round++) {
      if (round === 1) fault(world, 'n1');
      await world.settle(
        Promise.all(keys.map((key) => put(routerOf(world, 'n2'), table, key, `${round}`))),
      );
      await world.run(1_900);
      const reads = world.machines.flatMap(({ name }) =>
        keys.map((key) => get(routerOf(world, name), table, key, false)),
      );
      expect(new Set(await world.settle(Promise.all(reads)))).toEqual(new Set([`${round}`]));
    }
  },
);

test('[F45] writes are not throttled for a sick follower, which catches up afterwards', async () => {
  const world = await formedWorld(3);
  const table = await createTable(world, 't');
  const machine = world.machine('n1');
  const usual = machine.diskLatencyMs;
  // The follower is more than 10 s behind, and yet about as fast as the load.
  machine.diskLatencyMs = [8_000, 9_000];
  const waits: Promise<number>[] = [];
  for (let i = 0; i < 1_500; i++) {
    const sentAt = world.time.now;
    const write = put(routerOf(world, 'n2'), table, `k${i}`, 'v');
    waits.push(write.then(() => world.time.now - sentAt));
    await world.run(50);
  }
  expect(Math.max(...(await world.settle(Promise.all(waits))))).toBeLessThan(1_000);
  machine.diskLatencyMs = usual;
  // The simulated disk first works off its queue.
  await world.run(60_000);
  const replicas = world.others('n1').flatMap((name) => replicasOn(world, name));
  expect(replicas.flatMap(({ behind }) => behind)).toEqual([]);
});

test('[O1] a node that has been cut off for seconds fails writes quickly, and serves as soon as it is back', async () => {
  const { world, table, sick } = await underLoad(7);
  const write = () =>
    routerOf(world, sick).write(table, keyOf('a'), putOf('a', 'v'), undefined, {});
  world.isolate(sick);
  await world.run(10_000);
  expect((await world.settle(write(), 300)).kind).toBe('unavailable');
  world.heal();
  await world.until(() => nodeOf(world, sick).isReady, 2_000);
  expect((await world.settle(write(), 300)).kind).toBe('written');
});
