import {
  type ClusterMap,
  findShard,
  type GroupId,
  recordWith,
  type ShardId,
} from '../../../state/controller/index.ts';
import { type HashRange, hashToHex } from '../../../state/item/index.ts';
import { onlyPartitionOf } from '../../../state/store/index.ts';
import type { DataReplica } from '../hosting/replicas.ts';
import { segmentOf } from './vitals.ts';

/** The report of a leader about a shard that is large enough to be split, but has only one partition key. */
export interface IndivisibleShard {
  readonly group: GroupId;
  readonly shard: ShardId;
  readonly items: number;
  readonly bytes: number;
  /** See `HotKey`, which also says why the key is not given. */
  readonly segment: number;
}

/** The range is that of the shard. */
export interface LargePartition extends IndivisibleShard, HashRange {
  readonly table: string;
  /** Set if the key is that of a global index. */
  readonly index?: string | undefined;
  /** The names of the key's attributes. */
  readonly attributes: readonly string[];
}

/** It goes through all shards of the group, so that it is done only on request (C9). */
export function indivisibleShards(
  { replica, machine }: DataReplica,
  splitBytes: number,
): IndivisibleShard[] {
  return [...machine.shards()].flatMap(({ id, state, items, bytes }) => {
    if (state !== 'serving' || bytes <= splitBytes) return [];
    const hash = machine.query(onlyPartitionOf(id), replica.state);
    if (!hash) return [];
    return { group: replica.group, shard: id, items, bytes, segment: segmentOf(hashToHex(hash)) };
  });
}

/** Adds details from the map, and sorts by size in descending order. */
export function largePartitionsIn(
  map: ClusterMap,
  shards: readonly IndivisibleShard[],
): readonly LargePartition[] {
  const named = shards.flatMap((shard): LargePartition[] => {
    const { table, record } = findShard(map, shard.shard) ?? {};
    if (!table || record?.group !== shard.group || table.status === 'DELETING') return [];
    const spec = recordWith(map.tables, table.indexOf ?? table.id)?.spec;
    const index = spec?.globalIndexes?.find((one) => one.table === table.id);
    if (!spec || (table.indexOf !== undefined && !index)) return [];
    const attributes = (index?.partitionKey ?? [spec.partitionKey]).map(({ name }) => name);
    const { hashStart, hashEnd } = record;
    return [{ ...shard, hashStart, hashEnd, table: spec.name, index: index?.name, attributes }];
  });
  return named.sort((a, b) => b.bytes - a.bytes);
}
