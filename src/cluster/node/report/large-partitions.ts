import type { LargeKey } from '../../../base/monitor/index.ts';
import {
  type ClusterMap,
  findShard,
  type GroupId,
  partitionKeyOf,
  type ShardId,
} from '../../../state/controller/index.ts';
import { hashToHex, type ShownRange, shownRange } from '../../../state/item/index.ts';
import { scanSegmentOf } from './vitals.ts';

/** The report of a leader about a shard that is large enough to be split, but consists of one indivisible key. The sizes are those of the key. */
export interface IndivisibleShard {
  readonly group: GroupId;
  readonly shard: ShardId;
  readonly items: number;
  readonly bytes: number;
  /** See `HotKey`, which also says why the key is not given. */
  readonly segment: number | undefined;
}

/** The range is that of the shard. */
export interface LargePartition extends IndivisibleShard, ShownRange {
  readonly table: string;
  /** Set if the key is that of a global index. */
  readonly index?: string | undefined;
  /** The names of the key's attributes. */
  readonly attributes: readonly string[];
}

/** Leaves out the hashes. */
export function indivisibleShards(keys: readonly LargeKey[]): IndivisibleShard[] {
  return keys.map(({ hash, ...rest }) => ({ ...rest, segment: scanSegmentOf(hashToHex(hash)) }));
}

/** Adds details from the map, and sorts by size in descending order. */
export function largePartitionsIn(
  map: ClusterMap,
  shards: readonly IndivisibleShard[],
): readonly LargePartition[] {
  const named = shards.flatMap((shard): LargePartition[] => {
    const { table, record } = findShard(map, shard.shard) ?? {};
    if (!table || record?.group !== shard.group || table.status === 'DELETING') return [];
    const { table: owner, index, attributes: key } = partitionKeyOf(map, table.id);
    if (!owner || (owner !== table && !index)) return [];
    const attributes = key.map(({ name }) => name);
    return [
      { ...shard, ...shownRange(record), table: owner.spec.name, index: index?.name, attributes },
    ];
  });
  return named.sort((a, b) => b.bytes - a.bytes);
}
