import type { Write } from '../../../storage/engine/index.ts';
import type { GroupState } from '../group-state.ts';
import type { JournalRecord } from '../journal/record.ts';
import { feedStream } from '../journal/segment.ts';
import type { Shard } from '../shards.ts';
import type { ReplicatedChange } from './versions.ts';

// A record of a feed has the stamp as its version. A deletion has no size, and has there by how much its date exceeds its stamp.

/** Gives a change that was made in this region to the feeds of all others. */
export function appendToFeeds(
  { id: shard, epoch, settings }: Shard,
  { key, stamp, date, item }: ReplicatedChange,
  group: GroupState,
  writes: Write[],
): void {
  const record = {
    key,
    version: stamp,
    existed: false,
    exists: item !== undefined,
    isByService: false,
    size: item ? item.size : date - stamp,
    oldImage: undefined,
    newImage: item?.json,
  };
  for (const feed of settings.replication?.feeds ?? []) {
    const stream = feedStream(feed);
    const { archived = 0, last = 0 } = group.journal.get({ stream, shard, epoch }) ?? {};
    group.journal.append(stream, shard, epoch, record, writes);
    if (archived === last) group.onFed();
  }
}

export function changeIn({ key, version: stamp, size, newImage }: JournalRecord): ReplicatedChange {
  return newImage
    ? { key, stamp, date: stamp, item: { size, json: newImage } }
    : { key, stamp, date: stamp + size, item: undefined };
}
