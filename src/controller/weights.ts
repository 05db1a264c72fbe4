import { supports } from '../levels/index.ts';
import { stepsToBalance } from './balance.ts';
import { findShard } from './catalogue.ts';
import type { Command } from './command.ts';
import { shardsOfNewTable } from './placement.ts';
import { isShardAtRest } from './rest.ts';
import { lookupOf } from './table-lookup.ts';
import type { ClusterMap, GroupId, ShardId, ShardRecord, Table } from './types.ts';

/** The load that a shard puts on its group. */
export interface ShardWeight {
  /** The sum of the item sizes according to DynamoDB's rules. */
  readonly bytes: number;
  /** The number of reads and writes per second at the group's leader. */
  readonly perSecond: number;
}

export type Weights = ReadonlyMap<ShardId, ShardWeight>;

/** The limits at which shards are split and merged. */
export interface Thresholds {
  readonly splitBytes: number;
  readonly splitPerSecond: number;
  /** How long a shard must exceed `splitPerSecond` before it is split. */
  readonly splitAfterMs: number;
  /** How long two neighbours must be small and idle before they are merged. */
  readonly mergeAfterMs: number;
}

export const THRESHOLDS: Thresholds = {
  splitBytes: 1024 ** 3,
  splitPerSecond: 2_000,
  splitAfterMs: 30_000,
  mergeAfterMs: 60 * 60_000,
};

/**
 * Two shards are merged only if together they have at most this part of the limits for a split. Otherwise, the result might soon be
 * split again.
 */
const COLD = 1 / 4;
/** The least weight of a shard. It makes sure that empty shards are distributed as well. */
const LEAST = 1 / 64;
/**
 * A shard moves only if the weights of two groups differ by more than both of these: a part of the mean weight of a group, and a
 * part of the weight at which a shard is split.
 */
const TOLERANCE = 0.2;
const LEAST_GAP = 1 / 4;
/** If a table has more shards than this for each group, further splits would not distribute its load any better. */
const SHARDS_PER_GROUP = 4;

const NOTHING: ShardWeight = { bytes: 0, perSecond: 0 };

/** Returns the reason why a shard should be split, or undefined if it should not. */
export function heavinessOf(
  { bytes, perSecond }: ShardWeight,
  { splitBytes, splitPerSecond }: Thresholds,
): 'large' | 'busy' | undefined {
  if (bytes > splitBytes) return 'large';
  return perSecond > splitPerSecond ? 'busy' : undefined;
}

/**
 * Whether the shard can be split now. It must not be changing. If it is split because of its load, there must be groups that can
 * take the load.
 */
export function canSplit(
  { groups, tables }: ClusterMap,
  id: ShardId,
  heaviness: 'large' | 'busy',
): boolean {
  const { table, record } = findShard({ tables }, id) ?? {};
  if (!table || !record || !isShardAtRest(record)) return false;
  const joined = groups.filter((group) => group.joined).length;
  return heaviness === 'large' || table.shards.length < SHARDS_PER_GROUP * joined;
}

/** Whether no shard and no group is changing. */
export function isAtRest({ groups, tables }: ClusterMap): boolean {
  return (
    groups.every(({ changing, retiring }) => !changing && !retiring) &&
    lookupOf(tables)
      .changing()
      .every(({ shards }) => shards.every(isShardAtRest))
  );
}

/**
 * The tables whose shards must be weighed for {@link eveningMove} and {@link coldPairs}; undefined: all of them. `sums` has the weights of
 * whole groups. While these are about the same, only tables matter whose shards might be merged.
 */
export function tablesToWeigh(
  { groups, tables, level }: ClusterMap,
  sums: ReadonlyMap<GroupId, ShardWeight>,
  thresholds: Thresholds,
): readonly Table[] | undefined {
  const lookup = lookupOf(tables);
  const joined = groups.filter((group) => group.joined);
  const mergeable = lookup.largerThan(shardsOfNewTable(groups));
  // The first released build reports no sums. Otherwise a group has no leader, and nothing moves without its weights.
  if (joined.some(({ id }) => !sums.has(id)))
    return supports(level, 'partial-merges') ? mergeable : undefined;
  const loads = joined.map(
    ({ id }) => LEAST * lookup.shardsAt(id) + shareOf(sums.get(id) ?? NOTHING, thresholds),
  );
  const mean = loads.reduce((sum, load) => sum + load, 0) / loads.length;
  const isUneven = Math.max(...loads) - Math.min(...loads) > Math.max(TOLERANCE * mean, LEAST_GAP);
  return isUneven ? undefined : mergeable;
}

/**
 * Returns the move of one shard that improves the balance of the load most. Returns undefined if the loads are about the same or if
 * a weight is not known.
 */
export function eveningMove(
  { groups, tables }: ClusterMap,
  weights: Weights,
  thresholds: Thresholds,
): Command<'move-shard'> | undefined {
  const joined = groups.filter((group) => group.joined).map(({ id }) => id);
  const lookup = lookupOf(tables);
  if (weights.size < joined.reduce((sum, id) => sum + lookup.shardsAt(id), 0)) return undefined;
  const living = livingShards(tables);
  if (living.some(({ shard }) => !weights.has(shard.id))) return undefined;
  const shards = living.map(({ table, shard: { id, group } }) => {
    const weight = LEAST + shareOf(weights.get(id) ?? NOTHING, thresholds);
    return { id, table: table.id, group, weight };
  });
  const mean = shards.reduce((sum, { weight }) => sum + weight, 0) / joined.length;
  const [move] = stepsToBalance(shards, joined, Math.max(TOLERANCE, LEAST_GAP / mean));
  return move && { kind: 'move-shard', shard: move.shard, to: move.to };
}

/**
 * Returns neighbouring shards that can be merged. They must be small and idle, and their table must have more shards than a new one
 * would get. Shards without a known weight are not included.
 */
export function coldPairs(
  { groups, tables }: ClusterMap,
  weights: Weights,
  thresholds: Thresholds,
): (readonly [lower: ShardRecord, upper: ShardRecord])[] {
  const large = lookupOf(tables).largerThan(shardsOfNewTable(groups));
  return large.flatMap(({ status, shards }) => {
    if (status !== 'ACTIVE') return [];
    return shards.slice(1).flatMap((upper, i) => {
      const lower = shards[i] as ShardRecord;
      const pair = [weights.get(lower.id), weights.get(upper.id)];
      const isCold = (of: (weight: ShardWeight) => number, most: number) =>
        pair.reduce((sum, weight) => sum + (weight ? of(weight) : Number.POSITIVE_INFINITY), 0) <=
        COLD * most;
      const isPair =
        isCold(({ bytes }) => bytes, thresholds.splitBytes) &&
        isCold(({ perSecond }) => perSecond, thresholds.splitPerSecond);
      return isPair ? [[lower, upper] as const] : [];
    });
  });
}

/**
 * Returns the next command for a merge. If the two neighbours are on different groups, the upper one first moves to the group of
 * the lower one.
 */
export function mergingOf(
  lower: ShardRecord,
  upper: ShardRecord,
): Command<'merge-shards'> | Command<'move-shard'> {
  if (lower.group === upper.group) {
    return { kind: 'merge-shards', shard: lower.id, next: upper.id };
  }
  return { kind: 'move-shard', shard: upper.id, to: lower.group };
}

/** Returns the weight of a shard. 1 is the weight at which it is split. */
function shareOf({ bytes, perSecond }: ShardWeight, thresholds: Thresholds): number {
  return bytes / thresholds.splitBytes + perSecond / thresholds.splitPerSecond;
}

function livingShards(tables: readonly Table[]) {
  const living = tables.filter(({ status }) => status !== 'DELETING');
  return living.flatMap((table) => table.shards.map((shard) => ({ table, shard })));
}
