import { hasRule } from '../../rules/index.ts';
import type { ClusterMap, GroupId, GroupRecord, ShardId, ShardRecord, Table } from '../types.ts';
import { lookupOf } from './table-lookup.ts';

// How many shards a new table or index gets, and on which groups.

/** A new table has this many shards if there are enough groups. It has more only in a larger cluster that has few shards. */
export const NARROW_TABLE_SHARDS = 8;

/**
 * A cluster has few shards until its nodes have this many each, on average. Thousands of small tables thus cost little more than narrow ones.
 */
export const FEW_SHARDS_PER_NODE = 32;

export type Layout = Pick<ClusterMap, 'nodes' | 'groups' | 'tables' | 'level'>;

/**
 * Returns equal hash ranges for a new table, on the groups with the fewest shards. By default, their number is that of
 * {@link shardsOfNewTable}. The shards of the `added` tables count, too.
 */
export function initialShards(
  map: Layout,
  firstShard: ShardId,
  wanted?: number,
  added: readonly Table[] = [],
): ShardRecord[] {
  const joined = map.groups.filter((group) => group.joined);
  const count = wanted ?? shardsOfNewTable(map, added);
  const chosen = leastLoaded(joined, map.tables, added);
  return Array.from({ length: count }, (_, i) => {
    const group = chosen[i % chosen.length] ?? 0;
    return {
      id: firstShard + i,
      hashStart: fraction(i, count),
      hashEnd: i + 1 === count ? '' : fraction(i + 1, count),
      group,
      movingTo: 0,
      home: group,
      epoch: 1,
      state: 'creating',
      becomes: undefined,
      parents: [],
    };
  });
}

/**
 * One for each node, so that a table can use the whole cluster from its first request on. A cluster that has many shards already gives it
 * eight, and splits them under load. There are never more than groups that have joined.
 */
export function shardsOfNewTable(
  { nodes, groups, tables, level }: Layout,
  added: readonly Table[] = [],
): number {
  const joined = joinedCount({ groups });
  const shards = added.reduce((sum, table) => sum + table.shards.length, lookupOf(tables).shards);
  const isWide = hasRule(level, 'wide-tables') && shards < FEW_SHARDS_PER_NODE * nodes.length;
  return Math.max(1, Math.min(joined, Math.max(NARROW_TABLE_SHARDS, isWide ? nodes.length : 0)));
}

export function joinedCount({ groups }: Pick<ClusterMap, 'groups'>): number {
  return groups.reduce((count, { joined }) => count + Number(joined), 0);
}

function leastLoaded(
  groups: readonly GroupRecord[],
  tables: readonly Table[],
  added: readonly Table[],
): GroupId[] {
  const lookup = lookupOf(tables);
  const load = new Map<GroupId, number>(groups.map(({ id }) => [id, lookup.shardsAt(id)]));
  for (const table of added) {
    for (const { home } of table.shards) {
      const shards = load.get(home);
      if (shards !== undefined) load.set(home, shards + 1);
    }
  }
  return [...load].sort(([a, loadA], [b, loadB]) => loadA - loadB || a - b).map(([group]) => group);
}

/** Returns the hash at i/count of all hashes, as 16 hexadecimal digits. */
function fraction(i: number, count: number): string {
  return ((BigInt(i) << 64n) / BigInt(count)).toString(16).padStart(16, '0');
}
