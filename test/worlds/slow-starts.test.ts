import { expect, test } from 'vitest';
import { growingWorld, isEven, mapOf } from '../support/nodes.ts';

const REPLACE_AFTER_MS = 5_000;

test('[C5] a node that is there keeps its replicas, however long it takes to open them', async () => {
  const world = await growingWorld(1, { replaceAfterMs: REPLACE_AFTER_MS });
  await world.join('n4');
  await world.until(() => mapOf(world).nodes.length === 4 && isEven(world));
  const { groups } = mapOf(world);
  const machine = world.machine('n4');
  world.powerOff('n4');
  world.launch('n4');
  // It has read its log, and says hello.
  await world.until(() => machine.created !== undefined);
  machine.stallDisk(4 * REPLACE_AFTER_MS);
  await world.run(3 * REPLACE_AFTER_MS);
  expect(machine.node).toBeUndefined();
  expect(mapOf(world).groups).toEqual(groups);
  await world.until(() => machine.node !== undefined && world.isReady);
  expect(mapOf(world).groups).toEqual(groups);
  expect(world.failures).toEqual([]);
});
