import type { Timestamp } from '../../../base/ports/index.ts';
import { readList } from '../../item/index.ts';
import { readShardEpoch, type ShardEpoch, writeShardEpoch } from '../commands/shard-epoch.ts';
import type { Segment } from '../journal/segment.ts';
import { consumerOf, readSegmentId, writeSegmentId } from '../journal/segment.ts';
import type { SegmentId } from '../keys.ts';
import type { Query, QueryKind } from './query.ts';
import { lowestPrepared } from './resolved.ts';

/** Requests the resolved timestamps of a group's archived tables, and their records in its journal. */
export interface ArchiveStateRequest {
  readonly kind: 'archive-state';
  readonly group: number;
}

export interface ArchiveState {
  readonly kind: 'archive-state';
  /** See `GroupClock`. Only groups of level 5 have misdated timestamps, so that older builds are never sent one. */
  readonly stamp: Timestamp;
  readonly misdated: Timestamp;
  /** The archived shards that the group serves. */
  readonly shards: readonly ResolvedShard[];
  readonly segments: readonly ArchiveSegment[];
}

export interface ResolvedShard extends ShardEpoch {
  readonly archive: number;
  /** No change of the shard that is still to come has this timestamp or a lower one. */
  readonly resolved: Timestamp;
}

export type ArchiveSegment = SegmentId &
  Readonly<Pick<Segment, 'trimmed' | 'acknowledged' | 'last'>>;

const stateOfArchives: Query<ArchiveState> = ({ shards, ledger, journal }) => {
  const { stamp, misdated } = journal.clock;
  // A transaction commits with a timestamp that is at least that of each of its votes.
  // A vote from before a rewind says nothing about the timestamp of its commit.
  const belowLocks = lowestPrepared({ shards, ledger }, (voted) =>
    voted > stamp ? 0 : Math.max(0, voted - 1),
  );
  const served: ResolvedShard[] = [];
  for (const shard of shards.all()) {
    const {
      id,
      epoch,
      state,
      settings: { archive },
    } = shard;
    if (archive === undefined || state !== 'serving') continue;
    served.push({ shard: id, epoch, archive, resolved: belowLocks.get(shard) ?? stamp });
  }
  const segments = [...journal.segments()]
    .filter((segment) => consumerOf(segment).kind === 'archive')
    .map(({ stream, shard, epoch, trimmed, acknowledged, last }) => ({
      stream,
      shard,
      epoch,
      trimmed,
      acknowledged,
      last,
    }));
  return { kind: 'archive-state', stamp, misdated, shards: served, segments };
};

export const archiveState: QueryKind<ArchiveStateRequest, ArchiveState> = {
  kind: 'archive-state',
  code: 20,
  queue: 'none',
  consistency: () => 'linearizable',
  begin: () => stateOfArchives,
  write() {},
  read: (_, group) => ({ kind: 'archive-state', group }),

  reply: {
    kind: 'archive-state',
    code: 30,
    write(writer, { stamp, misdated, shards, segments }) {
      writer.varint(stamp).varint(shards.length);
      for (const shard of shards) {
        writeShardEpoch(writer, shard);
        writer.varint(shard.archive).varint(shard.resolved);
      }
      writer.varint(segments.length);
      for (const segment of segments) {
        writeSegmentId(writer, segment);
        writer.varint(segment.trimmed).varint(segment.acknowledged).varint(segment.last);
      }
      if (misdated > 0) writer.varint(misdated);
    },
    read: (reader) => ({
      kind: 'archive-state',
      stamp: reader.varint(),
      shards: readList(reader, () => ({
        ...readShardEpoch(reader),
        archive: reader.varint(),
        resolved: reader.varint(),
      })),
      segments: readList(reader, () => ({
        ...readSegmentId(reader),
        trimmed: reader.varint(),
        acknowledged: reader.varint(),
        last: reader.varint(),
      })),
      misdated: reader.remaining > 0 ? reader.varint() : 0,
    }),
  },
};
