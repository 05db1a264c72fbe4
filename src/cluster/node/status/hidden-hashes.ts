import { type ClusterMap, findShard, type TableId } from '../../../state/controller/index.ts';
import { coarseRange, type ShownRange } from '../../../state/item/index.ts';
import type { Hole } from '../report/holes.ts';
import type { LargePartition } from '../report/large-partitions.ts';
import type { HotKey } from '../report/vitals.ts';

// Shard bounds and Scan segments are derived from hashes of partition keys, and can confirm a guessed key. Exact values therefore require
// the right to scan the table (O10).

/** Whether the caller may scan a table or global index for its partition keys. */
export type MayScan = (map: ClusterMap, table: TableId) => boolean;

/** For the node's own questions, whose answers no caller sees. */
export const SEES_ALL: MayScan = () => true;

export function withCoarseRange<Range extends ShownRange>(range: Range): Range {
  return { ...range, ...coarseRange(range), startsInKey: undefined, endsInKey: undefined };
}

interface ShardFindings {
  readonly hotKeys: readonly HotKey[];
  readonly holes?: readonly Hole[];
  readonly largePartitions?: readonly LargePartition[];
}

export function withoutHashes<Status extends ShardFindings>(
  status: Status,
  map: ClusterMap,
  mayScan: MayScan,
): Status {
  const hidden = <One extends { shard: number }>(list: readonly One[], hide: (one: One) => One) =>
    list.map((one) => {
      const table = findShard(map, one.shard)?.table;
      return table && mayScan(map, table.id) ? one : hide(one);
    });
  const { hotKeys, holes, largePartitions: large } = status;
  return {
    ...status,
    hotKeys: hidden(hotKeys, (one) => ({ ...one, segment: undefined })),
    ...(holes && { holes: hidden(holes, withCoarseRange) }),
    ...(large && {
      largePartitions: hidden(large, (one) => ({ ...withCoarseRange(one), segment: undefined })),
    }),
  };
}
