import { type ShardRecord, successorsIn, type Table } from '../../../state/controller/index.ts';
import { lowestKeyFrom, overlapping, parseBound } from '../../../state/item/index.ts';
import { isIncomplete, type Shard } from '../../../state/store/index.ts';
import type { ClusterClient } from '../../router/index.ts';

/**
 * Whether every hash of a copy is served by a shard of the map, so that the copy may be purged (C11). That the map does not name the copy
 * is not enough: after the loss of a majority, the map may be older than the copy, or a group may have missed the shards that replace it.
 * The groups are asked by eventually consistent reads, which every build answers at every level.
 */
export async function isServedElsewhere(
  copy: Readonly<Shard>,
  table: Table,
  client: ClusterClient,
): Promise<boolean> {
  const isServed = async ({ id: shard, epoch, group, hashStart }: ShardRecord) => {
    if (group === 0 || (epoch <= copy.epoch && !isIncomplete(copy))) return false;
    // Any key in the range of a shard shows whether the shard is served.
    const key = lowestKeyFrom(table.id, parseBound(hashStart));
    const reply = await client.askLeader({
      kind: 'read',
      group,
      shard,
      epoch,
      key,
      consistent: true,
    });
    return reply?.kind === 'item';
  };
  for (const record of overlapping(table.shards, copy)) {
    if (await isServed(record)) continue;
    // A move, a split or a merge may be done before the map says so.
    const next = successorsIn(table, record);
    if (next.includes(record)) return false;
    for (const one of next) if (!(await isServed(one))) return false;
  }
  return true;
}
