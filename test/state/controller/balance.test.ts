import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { GroupId } from '../../../src/state/controller/index.ts';
import {
  balance,
  type ShardMove,
  stepsToBalance,
  type WeighedShard,
} from '../../../src/state/controller/placement/balance.ts';

const groupIds = fc.uniqueArray(fc.integer({ min: 1, max: 30 }), { minLength: 1, maxLength: 12 });

/** Shards on groups from 1 to 30, some of which may not exist any more. */
function shardsOf(weight: fc.Arbitrary<number>): fc.Arbitrary<WeighedShard[]> {
  const one = fc.record({
    table: fc.integer({ min: 1, max: 4 }),
    group: fc.integer({ min: 1, max: 30 }),
    weight,
  });
  return fc
    .array(one, { maxLength: 60 })
    .map((shards) => shards.map((shard, i) => ({ ...shard, id: i + 1 })));
}

const equal = shardsOf(fc.constant(1));
const unequal = shardsOf(fc.integer({ min: 1, max: 1000 }));
/** Weights like those that are computed from bytes, whose sums are rounded. */
const fractions = shardsOf(
  fc.constantFrom(56, 111, 917, 949, 949, 1071).map((n) => 1 / 64 + n / 2000),
);

function moved(shards: readonly WeighedShard[], moves: readonly ShardMove[]): WeighedShard[] {
  const to = new Map(moves.map((move) => [move.shard, move.to]));
  return shards.map((shard) => ({ ...shard, group: to.get(shard.id) ?? shard.group }));
}

function weights(shards: readonly WeighedShard[], groups: readonly GroupId[]): number[] {
  return groups.map((group) =>
    shards.reduce((sum, shard) => sum + (shard.group === group ? shard.weight : 0), 0),
  );
}

/**
 * The minimum number of moves: shards without a group, and those that a group has above its share. The fullest groups have the
 * larger shares.
 */
function fewestMoves(shards: readonly WeighedShard[], groups: readonly GroupId[]): number {
  const counts = weights(shards, groups).sort((a, b) => b - a);
  const homeless = shards.length - counts.reduce((sum, count) => sum + count, 0);
  const share = Math.floor(shards.length / groups.length);
  const larger = shards.length % groups.length;
  return counts.reduce(
    (sum, count, i) => sum + Math.max(0, count - share - (i < larger ? 1 : 0)),
    homeless,
  );
}

describe('balancing', () => {
  test('[C1] with equal weights numbers differ by at most one, after as few moves as can be', async () => {
    await fc.assert(
      fc.property(equal, groupIds, (shards, groups) => {
        const moves = balance(shards, groups);
        const counts = weights(moved(shards, moves), groups);
        expect(counts.reduce((sum, count) => sum + count, 0)).toBe(shards.length);
        expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
        expect(moves).toHaveLength(fewestMoves(shards, groups));
        for (const { shard, from, to } of moves) {
          expect(from).toBe(shards[shard - 1]?.group);
          expect(to).not.toBe(from);
        }
      }),
      { numRuns: 500 },
    );
  });

  test('[C1] the same in another order is the same plan, and a plan done leaves nothing to plan', async () => {
    await fc.assert(
      fc.property(unequal, groupIds, (shards, groups) => {
        const moves = balance(shards, groups);
        expect(balance([...shards].reverse(), [...groups].reverse())).toEqual(moves);
        expect(balance(moved(shards, moves), groups)).toEqual([]);
      }),
      { numRuns: 500 },
    );
  });

  test('[C1] a group that joins gets shards and nobody else does; of one that leaves only its own move', async () => {
    await fc.assert(
      fc.property(equal, groupIds, fc.integer({ min: 31, max: 40 }), (shards, groups, other) => {
        const before = moved(shards, balance(shards, groups));
        const joined = balance(before, [...groups, other]);
        expect(joined.every(({ to }) => to === other)).toBe(true);
        const left = balance(moved(before, joined), groups);
        expect(left.every(({ from }) => from === other)).toBe(true);
      }),
      { numRuns: 300 },
    );
  });

  test('[C1] with weights no single move from a heavier group to the lightest would even out much more', async () => {
    await fc.assert(
      fc.property(unequal, groupIds, (shards, groups) => {
        const after = moved(shards, balance(shards, groups));
        const loads = weights(after, groups);
        const least = Math.min(...loads);
        for (const { group, weight } of after) {
          expect(groups).toContain(group);
          const gap = (loads[groups.indexOf(group)] as number) - least;
          expect(1.1 * weight).toBeGreaterThanOrEqual(gap);
        }
      }),
      { numRuns: 300 },
    );
  });

  // World 3902: a move that was only useful together with others was made and taken back again and again.
  test('[C1] the first steps, one after the other and each planned anew, come to an end, and each evens out', async () => {
    const weighed = fc.oneof(unequal, fractions);
    const unevenness = (shards: readonly WeighedShard[], groups: readonly GroupId[]) =>
      weights(shards, groups).reduce((sum, weight) => sum + weight * weight, 0);
    await fc.assert(
      fc.property(weighed, groupIds, fc.constantFrom(0, 0.2), (shards, groups, tolerance) => {
        let now = moved(shards, balance(shards, groups.slice(0, 1)));
        for (;;) {
          const [step] = stepsToBalance(now, groups, tolerance);
          if (!step) break;
          const next = moved(now, [step]);
          expect(unevenness(next, groups)).toBeLessThan(unevenness(now, groups));
          now = next;
        }
        expect(balance(now, groups, tolerance)).toEqual([]);
      }),
      { numRuns: 200 },
    );
  });

  // World 1451: if the difference is as large as the shard, the move only swaps the groups. Because of rounding, it looked like an
  // improvement in both directions.
  test('[C1] a move that leaves the same gap the other way round is none', () => {
    const shard = (id: number, group: number, bytes: number) => {
      return { id, table: 1, group, weight: 1 / 64 + bytes / 2000 };
    };
    for (const moving of [916, 917, 918, 948, 950]) {
      const shards = [shard(12, 4, moving), shard(14, 4, 949), shard(9, 2, 949)];
      expect(balance(shards, [2, 4], 0.2)).toEqual([]);
    }
  });

  test('[C1] small differences are no reason to move, and a table is spread where totals leave a choice', () => {
    const shard = (id: number, group: number, weight: number, table = 1) => ({
      id,
      table,
      group,
      weight,
    });
    const uneven = [shard(1, 1, 55), shard(2, 1, 4), shard(3, 2, 50)];
    expect(balance(uneven, [1, 2])).toEqual([{ shard: 2, from: 1, to: 2 }]);
    expect(balance(uneven, [1, 2], 0.2)).toEqual([]);
    // Four shards of group 1 have the same weight. Those whose table has the most shards there are moved.
    const tables = [shard(1, 1, 1), shard(2, 1, 1, 2), shard(3, 1, 1, 2), shard(4, 1, 1, 2)];
    expect(balance(tables, [1, 2])).toEqual([
      { shard: 1, from: 1, to: 2 },
      { shard: 2, from: 1, to: 2 },
    ]);
    expect(balance([shard(1, 9, 1), shard(2, 9, 1)], [])).toEqual([]);
  });
});
