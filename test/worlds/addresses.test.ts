import { describe, expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { areCaughtUp, differences } from '../../src/sim/check/contents.ts';
import type { Machine, World } from '../../src/sim/index.ts';
import { Workload } from '../support/workload.ts';
import { createTable, formedWorld } from '../support/world.ts';

const NAMES = ['n1', 'n2', 'n3'];
/** So soon a cluster serves again whose nodes have moved. */
const TIMEOUT_MS = 10_000;

/** All nodes stop, get other addresses, and start again as they are told. */
async function restarted(
  world: World,
  readdress: () => void,
  start: (machine: Machine) => Promise<void>,
): Promise<void> {
  world.powerOff(...NAMES);
  await world.run(500);
  readdress();
  await world.settle(Promise.all(world.machines.map(start)));
  await world.until(() => world.isReady, TIMEOUT_MS);
}

/** The map has come to say where everybody is. */
function isKnown(world: World): boolean {
  const nodes = world.map?.nodes ?? [];
  return world.machines.every(
    ({ name, peer }) => nodes.find((node) => node.name === name)?.peer === peer.address,
  );
}

async function served(world: World): Promise<void> {
  const table = await createTable(world, 't');
  const workload = new Workload(world, table, { seed: 1, thinkMs: [5, 20], keys: 20 });
  await world.run(2_000);
  await workload.stop();
  expect(await workload.faults()).toEqual([]);
  await world.until(() => areCaughtUp(world));
  expect(differences(world)).toEqual([]);
  await world.until(() => isKnown(world), 20_000);
  expect(world.allMachines.flatMap(({ exits }) => exits)).toEqual([]);
}

describe('nodes that start at other addresses', () => {
  test('[F16] all of them find each other by the list that they are given', async () => {
    const world = await formedWorld(1);
    const readdress = () => {
      for (const machine of world.machines) machine.peerPort = 7_100;
    };
    await restarted(world, readdress, (machine) =>
      machine.start(world.machines.map(({ peer }) => peer)),
    );
    await served(world);
  });

  test('[F16] all of them find each other by the address of one of them', async () => {
    const world = await formedWorld(2);
    const readdress = () => {
      for (const machine of world.machines) machine.peerPort = 7_100;
    };
    await restarted(world, readdress, (machine) => machine.start([], { join: ['n2:7100'] }));
    await served(world);
  });

  test.each([
    ['n1', 'n2'],
    ['n2', 'n3'],
    ['n1', 'n3'],
  ])('[F16] %s and %s swap theirs, and nobody is taken for another', async (a, b) => {
    const world = await formedWorld(3);
    await restarted(
      world,
      () => world.swapHosts(a, b),
      (machine) => machine.start(world.machines.map(({ peer }) => peer)),
    );
    await served(world);
  });

  test('[F16] two swap theirs while the third one works, and nothing is told to anybody', async () => {
    const world = await formedWorld(4);
    await world.until(() => world.map?.level === NEWEST_LEVEL);
    await world.stop('n1');
    await world.stop('n2');
    world.swapHosts('n1', 'n2');
    await world.settle(Promise.all(['n1', 'n2'].map((name) => world.machine(name).start([]))));
    await world.until(() => world.isReady, TIMEOUT_MS);
    await served(world);
  });
});

// World 7 of 0.3 minutes: a member dialed where another one had been, and its refusal ended the node that was on its way in.
test('[F16] [C7] a new node comes to an address where another one was, and joins all the same', async () => {
  const world = await formedWorld(5, { nodes: 4, firstNodes: 3 });
  const [gone, late] = [world.machine('n3'), world.machine('n4')];
  const before = gone.peer.address;
  await world.stop('n3');
  gone.peerPort++;
  await world.start('n3');
  await world.until(() => world.map?.nodes[2]?.peer === gone.peer.address);
  // The others look for it where it is, and where they were told at their start.
  await world.stop('n3');
  late.host = 'n3';
  world.network.hosts.set('n3', 'n4');
  expect(late.peer.address).toBe(before);
  void late.start([], { join: ['n1:7000'] });
  await world.until(() => world.map?.nodes.length === 4, 30_000);
  await world.run(10_000);
  expect(late.exits).toEqual([]);
});
