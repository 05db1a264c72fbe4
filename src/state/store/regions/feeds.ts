import type { Write } from '../../../storage/engine/index.ts';
import type { GroupState } from '../group-state.ts';
import { type JournalRecord, readRecords } from '../journal/record.ts';
import { feedStream } from '../journal/segment.ts';
import type { Shard } from '../shards/shards.ts';
import type { ReplicatedChange } from './versions.ts';

// A record of a feed has the timestamp as its version. A deletion has no size, and uses that field for the difference between its date and
// its timestamp.

/** Appends a change that was made in this region to the feeds of all others. */
export function appendToFeeds(
  { id: shard, epoch, settings }: Shard,
  { key, timestamp, date, item }: ReplicatedChange,
  group: GroupState,
  writes: Write[],
): void {
  const record = {
    key,
    version: timestamp,
    existed: false,
    exists: item !== undefined,
    isByService: false,
    size: item ? item.size : date - timestamp,
    oldImage: undefined,
    newImage: item,
  };
  for (const feed of settings.replication?.feeds ?? []) {
    const stream = feedStream(feed);
    const { acknowledged = 0, last = 0 } = group.journal.get({ stream, shard, epoch }) ?? {};
    group.journal.append(stream, shard, epoch, record, writes);
    if (acknowledged === last) group.onFed();
  }
}

export interface FeedRecord extends Pick<JournalRecord, 'position' | 'time'> {
  readonly change: ReplicatedChange;
}

/** Decodes a page of a feed's segment. The bytes are views. */
export function readFeedRecords(page: Uint8Array): FeedRecord[] {
  return readRecords(page).map((record) => ({
    position: record.position,
    time: record.time,
    change: changeIn(record),
  }));
}

function changeIn({ key, version: timestamp, size, newImage }: JournalRecord): ReplicatedChange {
  return newImage
    ? { key, timestamp, date: timestamp, item: { size, json: newImage } }
    : { key, timestamp, date: timestamp + size, item: undefined };
}
