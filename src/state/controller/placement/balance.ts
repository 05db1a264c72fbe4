import type { GroupId, ShardId, TableId } from '../types.ts';

/** A shard with its weight for the balance between groups. */
export interface WeighedShard {
  readonly id: ShardId;
  readonly table: TableId;
  /** The group that has the shard. If it is not among the groups that may have shards, the shard must move. */
  readonly group: GroupId;
  /** Above 0. All weights are the same if size and load of the shards are not known. */
  readonly weight: number;
  /** Whether the shard counts for its group, but cannot move now. */
  readonly isPinned?: boolean;
  /** Whether it moves only if no other shard of its group can. */
  readonly isLastResort?: boolean;
}

export interface ShardMove {
  readonly shard: ShardId;
  readonly from: GroupId;
  readonly to: GroupId;
}

/**
 * A shard moves only if its weight, increased by this fraction, is at most the difference between the two groups. Otherwise, the
 * difference would be about the same in the other direction afterwards, and a small change of the weights or of rounding could move
 * the shard back.
 */
const WORTH = 0.1;

/** The shards of a group during planning. */
interface Load {
  readonly group: GroupId;
  readonly shards: Set<WeighedShard>;
  /** The number of shards of each table. */
  readonly counts: Map<TableId, number>;
  weight: number;
}

/**
 * Returns the moves after which every shard is on one of the groups and no single move would improve the balance much (C1). With
 * equal weights, the numbers of shards differ by at most one, and no plan needs fewer moves. The function is pure, and the order of
 * its inputs does not matter, so that all replicas of the controller make the same plan.
 *
 * The moves belong together, since some of them alone might make the balance worse. To make a single move, use the first one of
 * {@link stepsToBalance}.
 *
 * `tolerance` is a fraction of the mean weight of a group. Smaller differences cause no moves.
 */
export function balance(
  shards: readonly WeighedShard[],
  groups: readonly GroupId[],
  tolerance = 0,
): readonly ShardMove[] {
  const moves = new Map<ShardId, ShardMove>();
  for (const { shard, from, to } of stepsToBalance(shards, groups, tolerance)) {
    moves.set(shard, { shard, from: moves.get(shard)?.from ?? from, to });
  }
  return [...moves.values()]
    .filter(({ from, to }) => from !== to)
    .sort((a, b) => a.shard - b.shard);
}

/** Returns the moves one by one. Each improves the balance that the previous ones have left. A shard may move more than once. */
export function* stepsToBalance(
  shards: readonly WeighedShard[],
  groups: readonly GroupId[],
  tolerance: number,
): Generator<ShardMove, void> {
  if (groups.length === 0) return;
  const loads = new Map<GroupId, Load>();
  for (const group of [...groups].sort((a, b) => a - b)) {
    loads.set(group, { group, shards: new Set(), counts: new Map(), weight: 0 });
  }
  const unassigned: WeighedShard[] = [];
  for (const shard of [...shards].sort((a, b) => a.id - b.id)) {
    const load = loads.get(shard.group);
    if (load) add(load, shard);
    else unassigned.push(shard);
  }
  const all = [...loads.values()];
  // Heavy shards come first, when there is most room for them.
  unassigned.sort((a, b) => b.weight - a.weight || a.id - b.id);
  for (const shard of unassigned) {
    const to = lightest(all, shard.table);
    add(to, shard);
    yield { shard: shard.id, from: shard.group, to: to.group };
  }
  const mean = shards.reduce((sum, { weight }) => sum + weight, 0) / groups.length;
  const choose = shards.every(({ weight, isPinned }) => weight === 1 && !isPinned)
    ? amongEqualShards()
    : bestShard;
  const best = () => bestMove(all, tolerance * mean, choose);
  for (let next = best(); next; next = best()) {
    const { shard, from, to } = next;
    remove(from, shard);
    add(to, shard);
    yield { shard: shard.id, from: from.group, to: to.group };
  }
}

/** Returns the move that improves the balance most: from the heaviest group that has a suitable shard to the lightest one. */
function bestMove(
  loads: readonly Load[],
  leastGap: number,
  choose: typeof bestShard,
): { readonly shard: WeighedShard; readonly from: Load; readonly to: Load } | undefined {
  const to = loads.reduce((a, b) => (b.weight < a.weight ? b : a));
  const sources = loads.filter(({ weight }) => weight - to.weight > leastGap);
  for (const from of heaviestFirst(sources)) {
    const shard = choose(from, to);
    if (shard) return { shard, from, to };
  }
  return undefined;
}

/** The first one usually has a suitable shard, so that the others are sorted only if it has none. They are in the order of their groups. */
function* heaviestFirst(loads: readonly Load[]): Iterable<Load> {
  if (loads.length === 0) return;
  yield loads.reduce((a, b) => (b.weight > a.weight ? b : a));
  yield* loads.toSorted((a, b) => b.weight - a.weight || a.group - b.group).slice(1);
}

function bestShard(from: Load, to: Load): WeighedShard | undefined {
  return bestAmong(from, to, false) ?? bestAmong(from, to, true);
}

/** Returns the shard that leaves the smallest difference. Ties go to the first of the shards that spread their tables best. */
function bestAmong(from: Load, to: Load, takesLastResorts: boolean): WeighedShard | undefined {
  const gap = from.weight - to.weight;
  let best: WeighedShard | undefined;
  let bestRest = gap;
  let bestSpread = 0;
  for (const shard of from.shards) {
    if (shard.isPinned || shard.weight * (1 + WORTH) > gap) continue;
    if (shard.isLastResort && !takesLastResorts) continue;
    const rest = Math.abs(gap - 2 * shard.weight);
    const spread = countOf(from, shard.table) - countOf(to, shard.table);
    if (rest > bestRest) continue;
    if (rest === bestRest && spread <= bestSpread) continue;
    [best, bestRest, bestSpread] = [shard, rest, spread];
  }
  return best;
}

/**
 * Chooses like `bestShard` if all weights are 1, without going through all shards for each move. A group then either only gives or only
 * takes. Therefore a shard that was passed never becomes better, and the search for two groups continues where it was.
 */
function amongEqualShards(): typeof bestShard {
  const searches = new Map<string, Iterator<WeighedShard, undefined>>();
  return (from, to) => {
    if (1 + WORTH > from.weight - to.weight) return undefined;
    const pair = `${from.group} ${to.group}`;
    const search = searches.getOrInsertComputed(pair, () => bySpread(from, to));
    return search.next().value;
  };
}

function* bySpread(from: Load, to: Load): Generator<WeighedShard, undefined> {
  const spreadOf = ({ table }: WeighedShard) => countOf(from, table) - countOf(to, table);
  while (from.shards.size > 0) {
    let best = Number.NEGATIVE_INFINITY;
    for (const shard of from.shards) best = Math.max(best, spreadOf(shard));
    for (const shard of from.shards) if (spreadOf(shard) === best) yield shard;
  }
}

/**
 * Returns the lightest group. If several are equally light, it is the one with the fewest shards of the table, so that tables are
 * spread as well.
 */
function lightest(loads: readonly Load[], table: TableId): Load {
  return loads.reduce((a, b) => {
    if (a.weight !== b.weight) return b.weight < a.weight ? b : a;
    return countOf(b, table) < countOf(a, table) ? b : a;
  });
}

function countOf({ counts }: Load, table: TableId): number {
  return counts.get(table) ?? 0;
}

function add(load: Load, shard: WeighedShard): void {
  load.shards.add(shard);
  load.counts.set(shard.table, countOf(load, shard.table) + 1);
  load.weight += shard.weight;
}

function remove(load: Load, shard: WeighedShard): void {
  load.shards.delete(shard);
  load.counts.set(shard.table, countOf(load, shard.table) - 1);
  load.weight -= shard.weight;
}
