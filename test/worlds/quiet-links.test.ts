import { describe, expect, test } from 'vitest';
import {
  KEEP_ALIVE_MS,
  LINK_SILENCE_MS,
  QUIET_KEEP_ALIVE_MS,
} from '../../src/base/timing/index.ts';
import type { World, WorldOptions } from '../../src/sim/index.ts';
import { controllerNodesOf, EMPTY_MAP, replicaNodesOf } from '../../src/state/controller/index.ts';
import { createTable, formedWorld, get, makeWorld, nodeOf, routerOf } from '../support/world.ts';

const NODES = 18;
/** With keep-alives, the first tick after a second of silence finds a peer silent. */
const NOTICED_MS = LINK_SILENCE_MS + KEEP_ALIVE_MS + 10;

async function idleWorld(seed: number, options: Partial<WorldOptions> = {}): Promise<World> {
  const { nodes = NODES } = options;
  const zones = Array.from({ length: nodes }, (_, i) => `z${i % 3}`);
  const world = await formedWorld(seed, { nodes, zones, ...options });
  await world.run(5_000);
  return world;
}

const namesOf = (world: World) => world.machines.map(({ name }) => name);
const lookoutsOf = (world: World) => controllerNodesOf(world.map ?? EMPTY_MAP);
const reaches = (world: World, from: string, to: string) =>
  nodeOf(world, from).levelOf(to) !== undefined;

/** The nodes that share no group with this one, and have no replica of the controller. */
function strangersOf(world: World, name: string): string[] {
  const groups = nodeOf(world, name).map.groups.map(replicaNodesOf);
  const known = [...lookoutsOf(world), ...groups.filter((nodes) => nodes.includes(name)).flat()];
  return world.others(name).filter((other) => !known.includes(other));
}

/** Two nodes whose link is quiet. */
function strangers(world: World): [string, string] {
  const one = namesOf(world).findLast((name) => !lookoutsOf(world).includes(name)) as string;
  return [one, strangersOf(world, one)[0] as string];
}

async function chunksOfIdleNode(world: World): Promise<number> {
  let chunks = 0;
  world.network.onArrival = () => chunks++;
  await world.run(4_000);
  return chunks / world.machines.length;
}

describe('in a large cluster', () => {
  test('[R13] an idle node sends about as much as one of a small cluster', async () => {
    const small = await chunksOfIdleNode(await idleWorld(1, { nodes: 12 }));
    const large = await chunksOfIdleNode(await idleWorld(1, { nodes: 36 }));
    expect(large / small).toBeLessThan(1.5);
  });

  test('[R13] all nodes learn of a dead one as early as with keep-alives, and of its return', async () => {
    const world = await idleWorld(2);
    const [dead] = strangers(world);
    world.powerOff(dead);
    await world.run(NOTICED_MS);
    expect(world.others(dead).filter((name) => reaches(world, name, dead))).toEqual([]);
    await world.start(dead);
    await world.until(() => world.others(dead).every((name) => reaches(world, name, dead)), 3_000);
  });

  test('[R13] so do nodes that are cut off from all nodes of the controller', async () => {
    const world = await idleWorld(3);
    const few = strangers(world);
    const rest = namesOf(world).filter((name) => !few.includes(name));
    world.partition(few, rest);
    await world.run(NOTICED_MS);
    for (const name of few) {
      expect(world.others(name).filter((other) => reaches(world, name, other))).toHaveLength(1);
      expect(nodeOf(world, name).isReady).toBe(false);
    }
  });

  test('[R13] so do all nodes while the whole controller is down', async () => {
    const world = await idleWorld(4);
    const [dead] = strangers(world);
    const witnesses = strangersOf(world, dead);
    for (const name of lookoutsOf(world)) world.kill(name);
    await world.run(3_000);
    world.powerOff(dead);
    await world.run(NOTICED_MS);
    expect(witnesses.filter((name) => reaches(world, name, dead))).toEqual([]);
  });

  test('[R13] [F28] a machine that restarts at once after a power cut is soon connected to all', async () => {
    const world = await idleWorld(5);
    const [name] = strangers(world);
    world.powerOff(name);
    await world.start(name);
    await world.until(() => world.others(name).every((one) => reaches(world, name, one)), 1_000);
  });

  test('[R13] [F11] the first request on a quiet link that is cut soon takes another way, and the node tests the others', async () => {
    const world = await idleWorld(6);
    const table = await createTable(world, 't');
    await world.run(5_000);
    const [name] = strangers(world);
    world.partition([name], strangersOf(world, name));
    const from = world.time.now;
    const keys = Array.from({ length: 6 }, (_, i) => `k${i}`);
    const reads = Promise.all(keys.map((key) => get(routerOf(world, name), table, key)));
    expect(await world.settle(reads)).toEqual(keys.map(() => undefined));
    expect(world.time.now - from).toBeGreaterThan(KEEP_ALIVE_MS);
    expect(world.time.now - from).toBeLessThan(NOTICED_MS);
    await world.run(from + NOTICED_MS - world.time.now);
    expect(strangersOf(world, name).filter((other) => reaches(world, name, other))).toEqual([]);
  });

  test('[R13] [F11] the cut of a link that nothing uses is found, too', async () => {
    const world = await idleWorld(7, { nodes: 13 });
    const [a, b] = strangers(world);
    world.partition([a], [b]);
    const isFound = () => !reaches(world, a, b) && !reaches(world, b, a);
    await world.until(isFound, 3 * QUIET_KEEP_ALIVE_MS + 2 * NOTICED_MS);
    world.heal();
    await world.until(() => reaches(world, a, b) && reaches(world, b, a), 10_000);
  });

  test('[R13] [R12] the loss of a zone makes no other node unfit, and leaves the other links quiet', async () => {
    const world = await idleWorld(8);
    const { zone } = world.leader(0) ?? {};
    const lost = world.machines.filter((one) => one.zone === zone).map(({ name }) => name);
    const rest = namesOf(world).filter((name) => !lost.includes(name));
    world.powerOff(...lost);
    await world.run(NOTICED_MS);
    expect(rest.filter((name) => lost.some((other) => reaches(world, name, other)))).toEqual([]);
    await world.run(6_000);
    expect(rest.filter((name) => nodeOf(world, name).verdict)).toEqual([]);
    const awake = rest
      .filter((name) => !lookoutsOf(world).includes(name))
      .flatMap((name) =>
        strangersOf(world, name).flatMap((other) => nodeOf(world, name).roundTripMs(other) ?? []),
      );
    expect(awake).toEqual([]);
  });

  test('[R13] [R12] a node with a slow network finds itself sick, and all others learn of it', async () => {
    const world = await idleWorld(9);
    const [slow] = strangers(world);
    for (const other of world.others(slow)) world.network.clog(slow, other, 150);
    await world.run(4_000);
    expect(namesOf(world).filter((name) => nodeOf(world, name).verdict)).toEqual([slow]);
    expect(world.others(slow).filter((name) => nodeOf(world, name).isFit(slow))).toEqual([]);
  });
});

describe('the cluster record', () => {
  const isRecord = (bytes: Uint8Array) => Buffer.from(bytes).includes('"nodes":[{"name"');
  const isFormed = (world: World, name: string) =>
    world.machine(name).disk.paths().includes('cluster');

  test('[C7] goes to each node once', async () => {
    const world = makeWorld(10, { nodes: NODES });
    const senders: string[] = [];
    world.network.onArrival = ({ from, to, bytes }) => {
      // The controller's first command has the nodes, too.
      if (isRecord(bytes) && !['n1', 'n2', 'n3'].includes(to)) senders.push(from);
    };
    await world.start();
    await world.until(() => namesOf(world).every((name) => isFormed(world, name)));
    await world.run(3_000);
    expect(new Set(senders)).toEqual(new Set(['n1']));
    expect(senders.length).toBeLessThanOrEqual(NODES - 3);
  });

  test('[C7] reaches all nodes if the first one dies after it has told a single one', async () => {
    const world = makeWorld(11, { nodes: NODES });
    world.network.onArrival = ({ from, to, bytes }) => {
      if (from !== 'n1' || !isRecord(bytes)) return;
      world.network.onArrival = undefined;
      world.partition(
        ['n1'],
        world.others('n1').filter((name) => name !== to),
      );
    };
    await world.start();
    await world.until(() => world.others('n1').some((name) => isFormed(world, name)));
    world.powerOff('n1');
    expect(world.others('n1').filter((name) => isFormed(world, name))).toHaveLength(1);
    await world.until(() => world.others('n1').every((name) => isFormed(world, name)), 20_000);
  });
});
