import { expect, test } from 'vitest';
import type { ShardRecord } from '../../src/state/controller/index.ts';
import {
  ANONYMOUS,
  attemptOf,
  moveOf,
  putLarge,
  SLOW_COPIES,
  sceneOf,
  sumOf,
  underLoad,
} from '../support/busy-shards.ts';
import { gaugesOf } from '../support/gauges.ts';
import { ask, mapOf } from '../support/nodes.ts';
import { addOf, get, keyOf, put } from '../support/world.ts';

test('[C12] a shard moves while 16 clients update one large item, and none is throttled', async () => {
  const scene = await sceneOf();
  const {
    router,
    table,
    keys: [hot = ''],
  } = scene;
  await putLarge(scene, [hot]);
  const outcomes = await underLoad(scene, moveOf(scene), 40, (number) =>
    router.write(table, keyOf(hot), addOf(hot), attemptOf(number)),
  );
  expect([...outcomes]).toEqual([['written', await sumOf(scene, [hot])]]);
});

test('[C12] a shard moves while many small items are written', async () => {
  const scene = await sceneOf(SLOW_COPIES);
  const { world, router, table, keys } = scene;
  const written = new Set(keys.slice(0, 200));
  await world.settle(
    Promise.all([...written].map((key) => put(router, table, key, key.padEnd(200)))),
  );
  await underLoad(scene, moveOf(scene), 5, async (number) => {
    const key = keys[number % keys.length] as string;
    const outcome = await put(router, table, key, key.padEnd(200));
    if (outcome.kind === 'written') written.add(key);
    return outcome;
  });
  const found = await world.settle(Promise.all([...written].map((key) => get(router, table, key))));
  expect(found).toEqual([...written].map((key) => key.padEnd(200)));
});

test('[C12] [T8] a shard moves while transactions write to it', async () => {
  const scene = await sceneOf(SLOW_COPIES);
  const { router, table } = scene;
  const keys = scene.keys.slice(0, 800);
  const outcomes = await underLoad(scene, moveOf(scene), 40, (number) => {
    const first = (8 * number) % keys.length;
    const actions = keys
      .slice(first, first + 8)
      .map((key) => ({ table, key: keyOf(key), action: addOf(key) }));
    return router.transact(actions, ANONYMOUS);
  });
  expect(await sumOf(scene, keys)).toBe(8 * (outcomes.get('committed') ?? 0));
});

test('[C12] a shard moves although its list of changes would overflow during each copy', async () => {
  const limits = { machine: { changes: { min: 100, perItem: 0 } } };
  const scene = await sceneOf({ ...SLOW_COPIES, limits });
  const { world, router, table, keys } = scene;
  await world.settle(
    Promise.all(keys.slice(0, 400).map((key) => put(router, table, key, key.padEnd(200)))),
  );
  const [hot = ''] = keys;
  const gauges = () => gaugesOf(world, 'flotilla_shard_write_limit');
  let atRefusal: number[] | undefined;
  await underLoad(scene, moveOf(scene), 40, async () => {
    const outcome = await router.write(table, keyOf(hot), addOf(hot));
    if (outcome.kind === 'overloaded') atRefusal ??= gauges();
    return outcome;
  });
  expect(atRefusal).toHaveLength(1);
  expect(gauges()).toEqual([]);
});

test('[C12] two shards merge while one large item is updated', async () => {
  const scene = await sceneOf({ groups: 1 });
  const { world, router, table, shard } = scene;
  await ask(world, { kind: 'split-shard', shard: shard.id });
  await world.until(() => mapOf(world).tables[0]?.shards.length === 2);
  const [lower, upper] = (mapOf(world).tables[0]?.shards ?? []) as [ShardRecord, ShardRecord];
  await putLarge(scene, ['hot']);
  const command = { kind: 'merge-shards', shard: lower.id, next: upper.id } as const;
  const outcomes = await underLoad({ ...scene, shard: lower }, command, 40, () =>
    router.write(table, keyOf('hot'), addOf('hot')),
  );
  expect([...outcomes]).toEqual([['written', await sumOf(scene, ['hot'])]]);
});
