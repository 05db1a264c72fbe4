import { describe, expect, test } from 'vitest';
import type { BatchWrite } from '../../src/cluster/router/index.ts';
import { areCaughtUp, differences } from '../../src/sim/check/contents.ts';
import type { World } from '../../src/sim/index.ts';
import type { Table } from '../../src/state/controller/index.ts';
import type { WriteOperation } from '../../src/state/item/index.ts';
import { Prng } from '../support/prng.ts';
import { SMALL } from '../support/scenario.ts';
import {
  createTable,
  formedWorld,
  get,
  keyOf,
  makeWorld,
  nodeOf,
  putOf,
  routerOf,
} from '../support/world.ts';

const GROUPS = [1, 2, 3];

function puts(table: Table, prefix: string, v: string): BatchWrite[] {
  return Array.from({ length: 25 }, (_, position) => {
    const name = `${prefix} ${position}`;
    return { table, key: keyOf(name), operation: putOf(name, v), position };
  });
}

/** Each sets `mark` if the item has none. */
function marks(table: Table, prefix: string): BatchWrite[] {
  const operation: WriteOperation = {
    kind: 'update',
    key: new Map(),
    condition: { kind: 'attribute_not_exists', path: ['mark'] },
    update: [{ kind: 'set', path: ['mark'], value: { kind: 'value', value: { type: 'NULL' } } }],
    returnValues: 'NONE',
    returnItemOnConditionFailure: false,
  };
  return puts(table, prefix, '').map((write) => ({ ...write, operation }));
}

function entries(world: World): number {
  const indexOf = (group: number) =>
    world.leader(group)?.node?.replicas.data(group)?.machine.commandIndex;
  return GROUPS.reduce((sum, group) => sum + (indexOf(group) ?? 0), 0);
}

describe('a batch', () => {
  test.each([
    ['small items is one entry for each shard', 100, GROUPS.length],
    ['items of 400 KB is one entry for each item', 400_000, 25],
  ])('of %s', async (_, length, expected) => {
    const world = await formedWorld(1);
    const table = await createTable(world, 't');
    const router = routerOf(world, 'n1');
    await world.run(5_000);
    // The router learns the session times.
    await world.settle(router.writeBatch(puts(table, 'first', '')));
    const before = entries(world);
    const v = 'x'.repeat(length);
    const outcomes = await world.settle(router.writeBatch(puts(table, 'second', v)));
    expect(outcomes.map(({ kind }) => kind)).toEqual(Array(25).fill('written'));
    expect(entries(world) - before).toBe(expected);
    expect(await world.settle(get(router, table, 'second 24', false))).toBe(v);
  });

  test.each([
    ['small items is one entry for each shard', 12, 100, GROUPS.length],
    ['large items ends after the first one', 12, 400_000, 25],
    ['small items is one entry for each item beside the previous release', 11, 100, 25],
  ])('of conditional updates of %s', async (_, maxLevel, length, expected) => {
    const world = makeWorld(1);
    for (const machine of world.machines) machine.maxLevel = maxLevel;
    await world.start();
    await world.until(() => world.isReady && nodeOf(world, 'n1').map.level === maxLevel);
    const table = await createTable(world, 't');
    const router = routerOf(world, 'n1');
    await world.run(5_000);
    await world.settle(router.writeBatch(puts(table, 'item', 'x'.repeat(length))));
    const before = entries(world);
    const kinds = async (writes: BatchWrite[]) =>
      (await world.settle(router.writeBatch(writes))).map(({ kind }) => kind);
    expect(await kinds(marks(table, 'item'))).toEqual(Array(25).fill('written'));
    expect(entries(world) - before).toBe(expected);
    await world.settle(router.writeBatch(puts(table, 'item', '').slice(0, 2)));
    expect(await kinds(marks(table, 'item'))).toEqual([
      ...Array(2).fill('written'),
      ...Array(23).fill('condition-failed'),
    ]);
  });

  test.each([2])(
    '[S1] takes effect once while its router is cut off, shards split and move, and its client repeats it (seed %i)',
    async (seed) => {
      const thresholds = { splitBytes: 4_000, splitPerSecond: 1e12, mergeAfterMs: 1e12 };
      const world = await formedWorld(seed, { limits: SMALL, thresholds });
      const table = await createTable(world, 't');
      const random = new Prng(seed);
      const rounds = 12;
      for (let round = 0; round < rounds; round++) {
        // Every other pair of rounds has conditions, which a second effect would fail.
        const condition =
          round % 4 < 2 ? undefined : ({ kind: 'attribute_not_exists', path: ['v'] } as const);
        const writes = puts(table, `round ${round}`, 'x'.repeat(100)).map((write) => ({
          ...write,
          operation: { ...write.operation, condition },
        }));
        const token = Uint8Array.from({ length: 16 }, (_, i) => (i === 0 ? round : 1));
        const first = routerOf(world, 'n1').writeBatch(
          writes,
          round % 2 === 0 ? undefined : { token, isFirst: true },
        );
        await world.run(random.below(4));
        world.isolate('n1');
        await world.run(5_000);
        world.heal();
        const outcomes = await world.settle(first);
        if (round % 2 === 1)
          outcomes.push(
            ...(await world.settle(
              routerOf(world, 'n2').writeBatch(writes, { token, isFirst: false }),
            )),
          );
        // A write that took effect twice would have found its own item.
        for (const outcome of outcomes)
          expect(outcome).toMatchObject({ kind: 'written', sizeBefore: 0 });
        await world.run(500);
      }
      expect(nodeOf(world, 'n2').map.tables[0]?.shards.length).toBeGreaterThan(6);
      for (let i = 0; i < 25 * rounds; i++) {
        const name = `round ${i % rounds} ${Math.floor(i / rounds)}`;
        expect(await world.settle(get(routerOf(world, 'n3'), table, name))).toHaveLength(100);
      }
      await world.until(() => areCaughtUp(world));
      expect(differences(world)).toEqual([]);
      expect(world.failures).toEqual([]);
    },
  );
});
