import { describe, expect, test } from 'vitest';
import { JUMP_HOLD_MS } from '../../src/cluster/node/time/cluster-clock.ts';
import type { World } from '../../src/sim/index.ts';
import { formedWorld, nodeOf } from '../support/world.ts';

const HOUR = 3_600_000;

async function worldOf(nodes: number, clockRates?: readonly number[]): Promise<World> {
  const world = await formedWorld(1, { nodes, ...(clockRates && { clockRates }) });
  await world.run(3_000);
  return world;
}

/** By how much the node's confirmed time is ahead of the true time. */
function errorOf(world: World, name: string): number | undefined {
  const confirmed = nodeOf(world, name).clusterClock.confirmed();
  return confirmed && confirmed - world.time.wall;
}

/** Runs the world, and returns the smallest and the largest error that any node has had meanwhile. */
async function errorsDuring(world: World, ms: number): Promise<readonly [number, number]> {
  const errors: number[] = [];
  for (let left = ms; left > 0; left -= 700) {
    await world.run(700);
    for (const { name, isRunning } of world.machines) {
      if (isRunning) errors.push(errorOf(world, name) ?? Number.NaN);
    }
  }
  return [Math.min(...errors), Math.max(...errors)];
}

describe("the cluster's time", () => {
  test.each([
    [3, HOUR],
    [3, -HOUR],
    [2, HOUR],
  ])('[X1] of %i nodes stays right while one clock is off by %i ms', async (nodes, errorMs) => {
    const world = await worldOf(nodes, [1.1, 0.9, 1.1]);
    world.machine('n1').wallErrorMs = errorMs;
    const [least, most] = await errorsDuring(world, JUMP_HOLD_MS + 5_000);
    expect(least).toBeGreaterThan(-1_500);
    expect(most).toBeLessThanOrEqual(0);
    expect(Math.abs(nodeOf(world, 'n1').clusterClock.now() - world.time.wall)).toBeLessThan(300);
  });

  test('[X1] is not confirmed on a node that hears no other, nor taken from its clock after a restart', async () => {
    const world = await worldOf(3);
    world.isolate('n1');
    world.machine('n1').wallErrorMs = HOUR;
    await world.run(7_000);
    expect(errorOf(world, 'n1')).toBeUndefined();
    expect(errorOf(world, 'n2')).toBeGreaterThan(-1_500);
    world.kill('n1');
    world.heal();
    await world.start();
    expect(errorOf(world, 'n1') ?? 0).toBeLessThanOrEqual(0);
    await world.run(7_000);
    expect(errorOf(world, 'n1')).toBeGreaterThan(-1_500);
    expect(errorOf(world, 'n1')).toBeLessThanOrEqual(0);
  });

  test.each([1, 3])(
    '[X1] of %i nodes follows a jump of all clocks only when it lasts',
    async (nodes) => {
      const world = await worldOf(nodes);
      const setAll = (errorMs: number) => {
        for (const machine of world.machines) machine.wallErrorMs = errorMs;
      };
      for (const _ of ['a first jump', 'a second one begins its own minute']) {
        setAll(HOUR);
        const [least, most] = await errorsDuring(world, 40_000);
        expect(least).toBeGreaterThan(-1_500);
        expect(most).toBeLessThanOrEqual(1);
        setAll(0);
        await world.run(2_000);
      }
      setAll(HOUR);
      await world.run(JUMP_HOLD_MS + 3_000);
      expect(errorOf(world, 'n1')).toBeGreaterThan(HOUR - 1_500);
      setAll(0);
      await world.run(1_100);
      expect(errorOf(world, 'n1')).toBeLessThanOrEqual(0);
    },
  );
});
