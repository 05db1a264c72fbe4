import { expect } from 'vitest';
import { ClusterClient, ControllerClient } from '../../src/cluster/router/index.ts';
import { Administration } from '../../src/cluster/service/index.ts';
import { areCaughtUp, differences } from '../../src/sim/check/contents.ts';
import { SimRandom, type World, type WorldOptions } from '../../src/sim/index.ts';
import {
  type ClusterMap,
  type ControllerCommand,
  type ControllerOutcome,
  nextSteps,
  replicaNodesOf,
} from '../../src/state/controller/index.ts';
import { SMALL } from './scenario.ts';
import type { Workload } from './workload.ts';
import { makeWorld } from './world.ts';

/** Makes a world in which some machines form a cluster and the others are still empty. By default these are three and one. */
export async function growingWorld(
  seed: number,
  options: Partial<WorldOptions> = {},
): Promise<World> {
  const world = makeWorld(seed, { nodes: 4, firstNodes: 3, limits: SMALL, ...options });
  await world.start();
  await world.until(() => world.isReady, 10_000);
  return world;
}

/** Sends a command to the controller through any node that runs. */
export async function ask(world: World, command: ControllerCommand): Promise<ControllerOutcome> {
  for (;;) {
    const { node, process } =
      world.machines.findLast(
        ({ node: one, isRunning }) => isRunning && one && one.map.number > 0,
      ) ?? {};
    if (!node || !process) throw new Error('no node runs');
    const client = new ClusterClient(node, process.clock, new SimRandom(1, 'operator'));
    const outcome = await world.settle(new ControllerClient(client).command(command));
    if (outcome) return outcome;
  }
}

export function administrationOf(world: World, name: string): Administration {
  const { node, process } = world.machine(name);
  if (!node || !process) throw new Error(`${name} does not run`);
  const random = new SimRandom(Math.floor(world.time.now), 'operator');
  const client = new ClusterClient(node, process.clock, random);
  return new Administration(node, new ControllerClient(client), random);
}

/** Runs `nodes forget` on a node. */
export function forget(
  world: World,
  at: string,
  lost: readonly string[],
  loseData: boolean,
  loseGroups = false,
) {
  world.checks.end();
  return world.settle(administrationOf(world, at).forgetNodes(lost, { loseData, loseGroups }));
}

/** The newest map that any node has. Conditions call this after every event. */
export function mapOf(world: World): ClusterMap {
  let newest: ClusterMap | undefined;
  for (const { node } of world.machines)
    if (node && node.map.number > (newest?.number ?? -1)) newest = node.map;
  if (!newest) throw new Error('no node runs');
  return newest;
}

/** The number of replicas that the map has for each node, including those of the controller. */
export function loads(world: World): Record<string, number> {
  const { nodes, groups } = mapOf(world);
  const on = (name: string) =>
    groups.filter(({ replicas }) => replicas.some(({ node }) => node === name)).length;
  return Object.fromEntries(nodes.map(({ name }) => [name, on(name)]));
}

export function isSettled(world: World): boolean {
  return mapOf(world).groups.every(({ changing }) => !changing);
}

export function holds(world: World, name: string): boolean {
  const { groups } = mapOf(world);
  return groups.some((group) => replicaNodesOf(group).includes(name));
}

/** Whether all nodes that may have replicas have equally many, with a difference of one, and each group has three. */
export function isEven(world: World): boolean {
  const { nodes, groups } = mapOf(world);
  const all = loads(world);
  const counts = nodes.filter(({ draining }) => !draining).map(({ name }) => all[name] ?? 0);
  const isFull = groups.every(({ replicas }) => replicas.length === Math.min(3, counts.length));
  const isDone =
    isSettled(world) &&
    !nextSteps(mapOf(world), { down: [], dead: [] }).some(({ kind }) => kind === 'new-group');
  return isFull && isDone && Math.max(...counts) - Math.min(...counts) <= 1;
}

export async function expectNothingLost(world: World, workload: Workload): Promise<void> {
  await workload.stop();
  await world.until(() => world.isReady && areCaughtUp(world));
  expect(differences(world)).toEqual([]);
  expect(await workload.faults()).toEqual([]);
  expect(world.failures).toEqual([]);
}

export function exitsOf(world: World, name: string): string[] {
  return world.machine(name).exits.map(({ reason }) => reason);
}
