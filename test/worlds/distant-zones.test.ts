import { expect, test } from 'vitest';
import type { World } from '../../src/sim/index.ts';
import type { Table } from '../../src/state/controller/index.ts';
import { ask, mapOf } from '../support/nodes.ts';
import {
  createTable,
  formedWorld,
  get,
  nodeOf,
  put,
  routerOf,
  statusOf,
} from '../support/world.ts';

/** The latency between two sites in one direction, in milliseconds. */
const FAR_MS = 40;
const TRIP_MS = 2 * FAR_MS;
const ZONES = ['east', 'west', 'north', 'east', 'west', 'north'];
const KEYS = Array.from({ length: 24 }, (_, i) => `k${i}`);

async function threeSites(seed: number): Promise<{ world: World; table: Table }> {
  const world = await formedWorld(seed, {
    nodes: ZONES.length,
    zones: ZONES,
    zoneLatencyMs: FAR_MS,
    replaceAfterMs: 20_000,
  });
  await world.until(() => world.map?.level === world.newestLevel);
  return { world, table: await createTable(world, 't') };
}

function prefer(world: World, zone: string | null) {
  return ask(world, { kind: 'prefer-zone', zone });
}

/** The number of groups that each machine leads, the controller included. */
function leads(world: World): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { id } of world.map?.groups ?? []) {
    const name = world.leader(id)?.name ?? 'nobody';
    counts[name] = (counts[name] ?? 0) + 1;
  }
  return counts;
}

async function untilLedBy(world: World, ...names: readonly string[]): Promise<void> {
  await world.until(
    () => world.isReady && Object.keys(leads(world)).sort().join() === names.join(),
    180_000,
  );
}

/** The longest of one call for each key, in milliseconds of virtual time. */
async function slowest(world: World, call: (key: string) => Promise<void>): Promise<number> {
  let longest = 0;
  for (const key of KEYS) {
    const began = world.time.now;
    await world.settle(call(key));
    longest = Math.max(longest, world.time.now - began);
  }
  return longest;
}

function writes(world: World, table: Table, via: string, value: string): Promise<number> {
  return slowest(world, async (key) => {
    expect((await put(routerOf(world, via), table, key, value)).kind).toBe('written');
  });
}

function reads(world: World, table: Table, via: string, value: string, consistent: boolean) {
  return slowest(world, async (key) => {
    expect(await get(routerOf(world, via), table, key, consistent)).toBe(value);
  });
}

test('[C15] writes in the preferred zone take one long round trip instead of two', async () => {
  const { world, table } = await threeSites(1);
  expect(await writes(world, table, 'n2', 'a')).toBeGreaterThanOrEqual(2 * TRIP_MS);

  expect(await prefer(world, 'south')).toEqual({
    kind: 'refused',
    reason: 'no node is in the zone south: the zones are east, west, north',
  });
  expect(await prefer(world, 'west')).toEqual({ kind: 'done' });
  await untilLedBy(world, 'n2', 'n5');
  expect((await statusOf(world, 'n3')).leaderZone).toBe('west');
  // The router learns the new leaders.
  await writes(world, table, 'n2', 'b');
  expect(await writes(world, table, 'n2', 'c')).toBeLessThan(TRIP_MS + 10);
  expect(await reads(world, table, 'n2', 'c', true)).toBeLessThan(TRIP_MS + 10);

  await prefer(world, null);
  await untilLedBy(world, 'n1', 'n2', 'n3', 'n4', 'n5', 'n6');
  expect(world.failures).toEqual([]);
});

test('[C15] [D2] reads stay in their zone, and still see the writes of their node', async () => {
  const { world, table } = await threeSites(2);
  await prefer(world, 'west');
  await untilLedBy(world, 'n2', 'n5');
  const elsewhere = table.shards.filter(({ group }) => !nodeOf(world, 'n1').replicas.get(group));
  expect(elsewhere.length).toBeGreaterThan(0);
  await writes(world, table, 'n2', 'a');
  await world.run(1_000);
  // A replica asks its leader before the first read that it answers.
  await reads(world, table, 'n1', 'a', false);
  expect(await reads(world, table, 'n1', 'a', false)).toBeLessThan(10);

  expect(await reads(world, table, 'n1', 'a', true)).toBeLessThan(TRIP_MS + 10);

  // The other node of the zone hears of each write later than its author.
  for (const name of ['n2', 'n5']) world.network.clog(name, 'n4', 10);
  await slowest(world, async (key) => {
    await put(routerOf(world, 'n1'), table, key, 'b');
    expect(await get(routerOf(world, 'n1'), table, key, false)).toBe('b');
  });
  expect(await reads(world, table, 'n1', 'b', false)).toBeLessThan(10);

  world.powerOff('n4');
  await reads(world, table, 'n1', 'b', false);
  expect(world.failures).toEqual([]);
});

test('[C15] the loss of the preferred site loses no write, and its leaders return with it', async () => {
  const { world, table } = await threeSites(3);
  await prefer(world, 'west');
  await untilLedBy(world, 'n2', 'n5');
  await writes(world, table, 'n2', 'a');
  world.powerOff('n2', 'n5');
  expect(await reads(world, table, 'n1', 'a', true)).toBeLessThan(4_000);

  expect(await prefer(world, 'north')).toEqual({ kind: 'done' });
  await untilLedBy(world, 'n3', 'n6');
  await writes(world, table, 'n3', 'b');

  // The other two sites replace the lost replicas, and give them back afterwards.
  await prefer(world, 'west');
  const isInWest = ({ node }: { readonly node: string }) => world.machine(node).zone === 'west';
  await world.until(
    () =>
      world.map?.groups.every(({ replicas, changing }) => !changing && !replicas.some(isInWest)) ??
      false,
    180_000,
  );
  await world.start();
  await untilLedBy(world, 'n2', 'n5');
  await reads(world, table, 'n5', 'b', true);
  expect(world.failures).toEqual([]);
});

test.each(['a drain', 'a replacement'])(
  '[R7] %s ends under writes that never pause, although a replica always trails by several ticks',
  async (step) => {
    const world = await formedWorld(11, {
      zones: ZONES.slice(0, 3),
      groups: 1,
      replacesSelf: true,
      diskLatencyMs: [10, 10],
    });
    await world.until(() => world.map?.level === world.newestLevel);
    const table = await createTable(world, 't');
    await prefer(world, 'east');
    await untilLedBy(world, 'n1');
    world.network.distanceMs = (from, to) => (from === 'n3' || to === 'n3' ? 150 : 0);
    let isOver = false;
    const writer = (async () => {
      while (!isOver) await put(routerOf(world, 'n1'), table, 'k', 'v');
    })();
    if (step === 'a drain') await ask(world, { kind: 'drain-node', node: 'n2' });
    else {
      world.powerOff('n3');
      world.machine('n3').mount();
      await world.start('n3');
    }
    const isChanging = () => mapOf(world).groups.some(({ changing }) => changing);
    await world.until(isChanging);
    await world.until(() => !isChanging(), 20_000);
    isOver = true;
    await world.settle(writer);
    expect(world.failures).toEqual([]);
  },
);
