import type { Timestamp } from '../../../base/ports/index.ts';
import { readList } from '../../item/index.ts';
import { readShardEpoch, type ShardEpoch, writeShardEpoch } from '../commands/shard-epoch.ts';
import { feedIdOf, readSegmentId, type Segment, writeSegmentId } from '../journal/segment.ts';
import type { SegmentId } from '../keys.ts';
import type { Query, QueryKind } from './query.ts';
import { lowestPrepared } from './resolved.ts';

/** Requests the closed timestamps of a group's global table shards, and the acknowledged positions of their feeds. */
export interface FeedStateRequest {
  readonly kind: 'feed-state';
  readonly group: number;
}

export interface FeedState {
  readonly kind: 'feed-state';
  /** The shards that the group serves. */
  readonly shards: readonly ClosedShard[];
  readonly segments: readonly FeedSegment[];
  /** The served shards that take no more writes and have no prepared ones. */
  readonly quiesced: readonly number[];
}

export interface ClosedShard extends ShardEpoch {
  readonly closed: Timestamp;
  /** The timestamp of the oldest transaction that is prepared in the shard. 0: there is none. */
  readonly preparedAt: Timestamp;
}

export type FeedSegment = SegmentId & Readonly<Pick<Segment, 'acknowledged' | 'last'>>;

const stateOfFeeds: Query<FeedState> = ({ shards, ledger, journal }) => {
  const prepared = lowestPrepared({ shards, ledger }, (voted) => voted || undefined);
  const locked = lowestPrepared({ shards, ledger }, () => 0);
  const quiesced: number[] = [];
  const served: ClosedShard[] = [];
  for (const shard of shards.all()) {
    const { id, epoch, state, settings } = shard;
    if (!settings.replication || state !== 'serving') continue;
    if (settings.isDraining && !locked.has(shard)) quiesced.push(id);
    served.push({
      shard: id,
      epoch,
      closed: settings.replication.closed,
      preparedAt: prepared.get(shard) ?? 0,
    });
  }
  const segments = [...journal.segments()]
    .filter((segment) => feedIdOf(segment) !== undefined)
    .map(({ stream, shard, epoch, acknowledged, last }) => ({
      stream,
      shard,
      epoch,
      acknowledged,
      last,
    }));
  return { kind: 'feed-state', shards: served, segments, quiesced };
};

export const feedState: QueryKind<FeedStateRequest, FeedState> = {
  kind: 'feed-state',
  code: 40,
  queue: 'none',
  consistency: () => 'linearizable',
  begin: () => stateOfFeeds,
  write() {},
  read: (_, group) => ({ kind: 'feed-state', group }),

  reply: {
    kind: 'feed-state',
    code: 50,
    write(writer, { shards, segments, quiesced }) {
      writer.varint(shards.length);
      for (const shard of shards) {
        writeShardEpoch(writer, shard);
        writer.varint(shard.closed).varint(shard.preparedAt);
      }
      writer.varint(segments.length);
      for (const segment of segments) {
        writeSegmentId(writer, segment);
        writer.varint(segment.acknowledged).varint(segment.last);
      }
      if (quiesced.length > 0) writer.varint(quiesced.length);
      for (const shard of quiesced) writer.varint(shard);
    },
    read: (reader) => ({
      kind: 'feed-state',
      shards: readList(reader, () => ({
        ...readShardEpoch(reader),
        closed: reader.varint(),
        preparedAt: reader.varint(),
      })),
      segments: readList(reader, () => ({
        ...readSegmentId(reader),
        acknowledged: reader.varint(),
        last: reader.varint(),
      })),
      quiesced: reader.remaining > 0 ? readList(reader, () => reader.varint()) : [],
    }),
  },
};
