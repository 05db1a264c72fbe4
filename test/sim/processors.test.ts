import { expect, test } from 'vitest';
import { Processors } from '../../src/sim/run/processors.ts';
import { createTable, makeWorld } from '../support/world.ts';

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
