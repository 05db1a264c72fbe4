import { hashAfter } from '../../../state/item/index.ts';
import type {
  ClusterStatus,
  ShardRange,
  ShardStatus,
  TableStatus,
} from '../report/cluster-status.ts';
import { sum } from '../report/copies.ts';

// What people are shown of a large cluster.

/** A cluster with more nodes or groups is shown in summaries. */
const LISTED = { nodes: 24, groups: 256 };
/** In a brief status, a table has at most this many shards, and as many ranges. */
export const BRIEF_SHARDS = 256;

export function isLarge({ nodes, groups }: Pick<ClusterStatus, 'nodes' | 'groups'>): boolean {
  return nodes.length > LISTED.nodes || groups.length > LISTED.groups;
}

export function isBusy({ movingTo, becomes, state }: ShardStatus): boolean {
  return movingTo !== 0 || becomes !== '' || state !== 'serving';
}

/** Sums up the tables with many shards, and leaves out whose files each node sees. */
export function briefStatus(status: ClusterStatus): ClusterStatus {
  const leaderless = new Set(status.groups.flatMap(({ id, leader }) => (leader ? [] : id)));
  const nodes = status.nodes.map((node) => {
    const { vitals } = node;
    if (!vitals?.backupStore) return node;
    return { ...node, vitals: { ...vitals, backupStore: { ...vitals.backupStore, sees: [] } } };
  });
  return { ...status, nodes, tables: status.tables.map((one) => briefTable(one, leaderless)) };
}

function briefTable(table: TableStatus, leaderless: ReadonlySet<number>): TableStatus {
  const { shards } = table;
  if (shards.length <= BRIEF_SHARDS) return table;
  const size = Math.ceil(shards.length / BRIEF_SHARDS);
  const ranges = Array.from({ length: Math.ceil(shards.length / size) }, (_, i) =>
    rangeOf(shards.slice(i * size, (i + 1) * size), leaderless),
  );
  // A hole must not be among those that are left out.
  const isLost = ({ state }: ShardStatus) => Number(state === 'lost');
  const busy = shards.filter(isBusy).sort((a, b) => isLost(b) - isLost(a));
  return { ...table, ranges, shards: busy.slice(0, BRIEF_SHARDS) };
}

function rangeOf(shards: readonly ShardStatus[], leaderless: ReadonlySet<number>): ShardRange {
  const bytes = shards.map((shard) => shard.bytes);
  const rates = shards.map((shard) => shard.perSecond);
  const { hashEnd = '', endsInKey } = shards.at(-1) ?? {};
  return {
    hashStart: shards[0]?.hashStart ?? '',
    hashEnd: endsInKey ? hashAfter(hashEnd) : hashEnd,
    shards: shards.length,
    busy: shards.filter(isBusy).length,
    leaderless: shards.filter(({ group }) => leaderless.has(group)).length,
    items: sum(shards.map(({ items }) => items)),
    bytes: sum(bytes),
    perSecond: sum(rates),
    maxBytes: Math.max(...bytes),
    maxPerSecond: Math.max(...rates),
  };
}
