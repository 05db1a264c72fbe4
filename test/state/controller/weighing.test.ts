import { describe, expect, test } from 'vitest';
import {
  type ClusterMap,
  rebalancingMoves,
  type ShardRecord,
  THRESHOLDS,
  tablesToWeigh,
} from '../../../src/state/controller/index.ts';
import { Prng } from '../../support/prng.ts';
import { specOf } from '../../support/world.ts';
import { formed } from './support.ts';

const { groupBytes } = THRESHOLDS;

/** A cluster with four shards in each group. */
async function mapWith(groups: number): Promise<ClusterMap> {
  const controller = await formed(groups);
  for (const name of 'abcd') {
    const spec = specOf(name);
    controller.apply({ kind: 'create-table', spec, uuid: name, createdAt: 1, shards: groups });
    controller.serve(name);
  }
  return controller.machine.map;
}

/** `fillOf` gives the share of a group's bound that a shard fills, from its place in its group. */
function judged(map: ClusterMap, fillOf: (shard: ShardRecord, place: number) => number) {
  const shards = map.tables.flatMap((table, place) =>
    table.shards.map((shard) => ({ ...shard, bytes: groupBytes * fillOf(shard, place) })),
  );
  const weights = new Map(shards.map(({ id, bytes }) => [id, { bytes, perSecond: 0 }]));
  const sums = new Map(map.groups.map(({ id }) => [id, { bytes: 0, perSecond: 0 }]));
  for (const { group, bytes } of shards)
    sums.set(group, { bytes: bytes + (sums.get(group)?.bytes ?? 0), perSecond: 0 });
  return {
    isWeighed: tablesToWeigh(map, sums, THRESHOLDS) === undefined,
    moves: rebalancingMoves(map, weights, THRESHOLDS).length,
  };
}

describe('the sums of the groups', () => {
  test.each([
    ['a shard nearly fills its group', [], 0.75, 0.96],
    ['groups change their members', [1, 2], 0.55, 0.75],
  ])(
    '[C1] have all shards weighed whenever one would move, also if %s',
    async (_, changing: number[], least, most) => {
      const steady = await mapWith(4);
      const groups = steady.groups.map((one) => ({ ...one, changing: changing.includes(one.id) }));
      const map = { ...steady, groups };
      const random = new Prng(1);
      const between = (low: number, high: number) =>
        low + ((high - low) * random.below(1000)) / 1000;
      const cases = Array.from({ length: 2_000 }, () =>
        judged(map, (_, place) => (place === 0 ? between(least, most) : between(0, 0.01))),
      );
      const due = cases.filter(({ moves }) => moves > 0);
      expect(due.length).toBeGreaterThan(20);
      expect(due.filter(({ isWeighed }) => !isWeighed)).toHaveLength(0);
    },
  );

  test.each([0.1, 0.5, 0.8])(
    'suffice in a large cluster whose groups are filled to %f, give or take 9 percent',
    async (fill) => {
      const fillOf = ({ group }: ShardRecord) => (fill * (1 + 0.09 * ((group % 3) - 1))) / 4;
      expect(judged(await mapWith(48), fillOf)).toEqual({ isWeighed: false, moves: 0 });
    },
  );
});
