import { expect, test } from 'vitest';
import { Processors } from '../../src/sim/faults/processors.ts';
import { createTable, formedWorld, makeWorld, put, routerOf } from '../support/world.ts';

// World 256 of five nodes, and 359 and 1585 of three: a leader whose work took no time never rested for its follower.
test('work also takes time on a node that gets its first replica later', async () => {
  const world = makeWorld(1, { nodes: 4, firstNodes: 3 });
  await world.start();
  await world.until(() => world.isReady);
  await createTable(world, 't');
  await new Processors(world).during(async () => {
    await world.join('n4');
    const isBusy = () => world.machine('n4').process?.isPaused ?? false;
    expect(await world.time.runUntil(isBusy, 10_000)).toBe(true);
  });
});

test('[F48] a slow processor delays a write by its size, until the fault ends', async () => {
  const world = await formedWorld(1, { nodes: 1 });
  const table = await createTable(world, 't');
  const msFor = async (bytes: number) => {
    const began = world.time.now;
    for (const key of ['a', 'b'])
      await world.settle(put(routerOf(world, 'n1'), table, `${key} ${began}`, 'x'.repeat(bytes)));
    return world.time.now - began;
  };
  const end = new Processors(world, 100).begin(world.machine('n1'));
  expect(await msFor(10)).toBeLessThan(100);
  expect(await msFor(100_000)).toBeGreaterThan(500);
  end();
  await world.run(5_000);
  expect(await msFor(100_000)).toBeLessThan(100);
});
