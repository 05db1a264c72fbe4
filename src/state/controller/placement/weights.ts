import type { Command } from '../command.ts';
import { findShard } from '../tables/catalogue.ts';
import { joinedCount, shardsOfNewTable } from '../tables/initial-shards.ts';
import { mayCutKeys } from '../tables/resharding.ts';
import { isShardAtRest } from '../tables/rest.ts';
import { hasStream } from '../tables/streams.ts';
import { lookupOf } from '../tables/table-lookup.ts';
import type { ShardThresholds } from '../thresholds.ts';
import type { ClusterMap, GroupId, ShardId, ShardRecord, Table } from '../types.ts';
import { stepsToBalance } from './balance.ts';

/** The load that a shard puts on its group. */
export interface ShardWeight {
  /** The sum of the item sizes according to DynamoDB's rules, and of the stream records that are due to the shard (`RecordWeights`). */
  readonly bytes: number;
  /** The number of reads and writes per second at the group's leader. */
  readonly perSecond: number;
}

export type Weights = ReadonlyMap<ShardId, ShardWeight>;

/** The reports of the groups' leaders, for the balance. */
export interface Weighing {
  /** The size of the shards in each group whose leader answered. A shard counts only with its {@link spreadBytes}. */
  readonly groupBytes: readonly number[];
  /** Only the weights that may lead to a move or a merge. */
  readonly shards: Weights;
  /** The groups whose leaders are too new to know their rates. */
  readonly unmeasured?: ReadonlySet<GroupId>;
}

/**
 * Two shards are merged only if together they have at most this fraction of the limits for a split. Otherwise, the result might soon
 * be split again.
 */
const COLD = 1 / 4;
/** The minimum weight of a shard. It makes sure that empty shards are distributed as well. */
const LEAST = 1 / 64;
/**
 * A shard moves only if the weights of two groups differ by more than both of these: a fraction of the mean weight of a group, and a
 * fraction of the weight at which a shard is split.
 */
const TOLERANCE = 0.2;
const LEAST_GAP = 1 / 4;
/** If a table has more shards than this for each group, further splits would not distribute its load any better. */
const SHARDS_PER_GROUP = 4;
/** The fraction of `splitAfterMs` for a table that has fewer shards than the cluster has nodes. */
const NARROW_WAIT = 1 / 6;

/** Groups are added when they are this full on average, since they may differ by `TOLERANCE`. */
const FULL = 0.8;
/** The moves that may be in progress for the balance: to one group, and in all. A large cluster may have one for every two nodes. */
const MOVES_PER_GROUP = 2;
const MOVES_MAX = 8;

/** The number of groups that keep this much data within their bound (C13). More groups than shards would be of no use. */
export function groupsNeeded(
  { tables }: ClusterMap,
  bytes: number,
  { groupBytes }: ShardThresholds,
): number {
  return Math.min(Math.ceil(bytes / (FULL * groupBytes)), lookupOf(tables).shards);
}

/**
 * The part of a shard's size that calls for groups. A shard is in one group, however large it is. If it can be split, the rest counts
 * once it has been.
 */
export function spreadBytes(bytes: number, { groupBytes }: ShardThresholds): number {
  return Math.min(bytes, FULL * groupBytes);
}

const NOTHING: ShardWeight = { bytes: 0, perSecond: 0 };

/** Returns the reason why a shard should be split, or undefined if it should not. */
export function splitReasonOf(
  { bytes, perSecond }: ShardWeight,
  { splitBytes, splitPerSecond }: ShardThresholds,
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
  splitReason: 'large' | 'busy',
): boolean {
  const { table, record } = findShard({ tables }, id) ?? {};
  if (!table || !record || !isShardAtRest(record)) return false;
  return (
    splitReason === 'large' || table.shards.length < SHARDS_PER_GROUP * joinedCount({ groups })
  );
}

/** How long a shard must be busy before it is split. A table that cannot use all nodes yet has several doublings ahead, and waits less. */
export function splitWaitMs(
  map: ClusterMap,
  id: ShardId,
  { splitAfterMs }: ShardThresholds,
): number {
  const shards = findShard(map, id)?.table.shards.length ?? 0;
  return shards < map.nodes.length ? NARROW_WAIT * splitAfterMs : splitAfterMs;
}

/** Whether no shard and no group is changing. */
export function isAtRest({ groups, tables }: ClusterMap): boolean {
  return (
    groups.every(({ changing, retiring }) => !changing && !retiring) &&
    lookupOf(tables).areShardsAtRest
  );
}

/**
 * The tables whose shards must be weighed for {@link rebalancingMoves} and {@link coldPairs}; undefined: all of them. `sums` has the weights of
 * whole groups. While these are about the same, only tables matter whose shards might be merged. A group that
 * exceeds its bound may have a shard that counts with less than its size.
 */
export function tablesToWeigh(
  map: ClusterMap,
  sums: ReadonlyMap<GroupId, ShardWeight>,
  thresholds: ShardThresholds,
): readonly Table[] | undefined {
  const { groups, tables } = map;
  const lookup = lookupOf(tables);
  const joined = groups.filter((group) => group.joined);
  const mergeable = lookup.largerThan(shardsOfNewTable(map));
  if ([...sums.values()].some(({ bytes }) => bytes > thresholds.groupBytes)) return undefined;
  // A group without sums has no leader, and nothing moves without its weights.
  if (joined.some(({ id }) => !sums.has(id))) return mergeable;
  const loadOf = (id: GroupId, counted: (bytes: number) => number) => {
    const { bytes, perSecond } = sums.get(id) ?? NOTHING;
    return LEAST * lookup.shardsAt(id) + shareOf({ bytes: counted(bytes), perSecond }, thresholds);
  };
  const steady = joined.filter(({ changing }) => !changing);
  if (steady.length === 0) return mergeable;
  const loads = steady.map(({ id }) => loadOf(id, (bytes) => bytes));
  // The tolerance must not exceed that of the moves, for which a group may be a single shard that counts with less than its size.
  const spread = steady.map(({ id }) => loadOf(id, (bytes) => spreadBytes(bytes, thresholds)));
  const mean = spread.reduce((sum, load) => sum + load, 0) / spread.length;
  const isUneven = Math.max(...loads) - Math.min(...loads) > Math.max(TOLERANCE * mean, LEAST_GAP);
  return isUneven ? undefined : mergeable;
}

/**
 * Returns the next moves that improve the balance of the load, in addition to those in progress. There are none if the loads are about the
 * same or if a weight is not known. Groups that change their members or are `unmeasured` neither give nor take.
 */
export function rebalancingMoves(
  { nodes, groups, tables, level }: ClusterMap,
  weights: Weights,
  thresholds: ShardThresholds,
  unmeasured?: Weighing['unmeasured'],
): Command<'move-shard'>[] {
  const joined = groups.filter((group) => group.joined).map(({ id }) => id);
  const lookup = lookupOf(tables);
  if (weights.size < joined.reduce((sum, id) => sum + lookup.shardsAt(id), 0)) return [];
  const living = livingShards(tables);
  const homes = new Set(joined);
  if (living.some(({ shard }) => !weights.has(shard.id) || !homes.has(shard.home))) return [];
  const steady = groups
    .filter((group) => group.joined && !group.changing && !unmeasured?.has(group.id))
    .map(({ id }) => id);
  if (steady.length === 0) return [];
  const steadyHomes = new Set(steady);
  const movable = living.filter(({ shard }) => steadyHomes.has(shard.home));
  const shards = movable.map(({ table, shard }) => {
    const { id, home: group } = shard;
    const measured = weights.get(id) ?? NOTHING;
    const weight = LEAST + shareOf(measured, thresholds);
    // A large key loses one shard after the other, and cannot do so while it moves. It would be copied again and again.
    const isLastResort = measured.bytes > thresholds.splitBytes && mayCutKeys({ level }, table);
    return { id, table: table.id, group, weight, isPinned: !isShardAtRest(shard), isLastResort };
  });
  const mean = shards.reduce((sum, { weight }) => sum + weight, 0) / steady.length;
  // An indivisible shard must not raise the tolerance for all other groups.
  const spread = movable.reduce((sum, { shard }) => {
    const { bytes, perSecond } = weights.get(shard.id) ?? NOTHING;
    return sum + LEAST + shareOf({ bytes: spreadBytes(bytes, thresholds), perSecond }, thresholds);
  }, 0);
  const leastGap = Math.max((TOLERANCE * spread) / steady.length, LEAST_GAP);
  const targets = living.flatMap(({ shard }) => (shard.home === shard.group ? [] : shard.home));
  const movesMax = Math.max(MOVES_MAX, nodes.length >> 1);
  const moves: Command<'move-shard'>[] = [];
  for (const { shard, to } of stepsToBalance(shards, steady, leastGap / mean)) {
    const isBusy =
      targets.length >= movesMax || targets.filter((id) => id === to).length >= MOVES_PER_GROUP;
    if (isBusy || moves.some((move) => move.shard === shard)) break;
    targets.push(to);
    moves.push({ kind: 'move-shard', shard, to });
  }
  return moves;
}

/**
 * Returns neighbouring shards that can be merged. They must be small and idle, and their table must have more shards than a new one
 * would get. Shards without a known weight are not included.
 */
export function coldPairs(
  map: ClusterMap,
  weights: Weights,
  thresholds: ShardThresholds,
): (readonly [lower: ShardRecord, upper: ShardRecord])[] {
  const large = lookupOf(map.tables).largerThan(shardsOfNewTable(map));
  return large.flatMap((table) => {
    const { status, shards } = table;
    if (status !== 'ACTIVE' || hasStream(map, table)) return [];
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
export function nextMergeCommand(
  lower: ShardRecord,
  upper: ShardRecord,
): Command<'merge-shards'> | Command<'move-shard'> {
  if (lower.group === upper.group) {
    return { kind: 'merge-shards', shard: lower.id, next: upper.id };
  }
  return { kind: 'move-shard', shard: upper.id, to: lower.group };
}

/** Returns the weight of a shard. 1 is the weight at which it is split. */
function shareOf({ bytes, perSecond }: ShardWeight, thresholds: ShardThresholds): number {
  return bytes / thresholds.splitBytes + perSecond / thresholds.splitPerSecond;
}

function livingShards(tables: readonly Table[]) {
  const living = tables.filter(({ status }) => status !== 'DELETING');
  return living.flatMap((table) => table.shards.map((shard) => ({ table, shard })));
}
