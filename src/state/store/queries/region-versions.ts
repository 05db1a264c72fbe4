import { ByteReader, copyBytes } from '../../../base/bytes/index.ts';
import type { Timestamp } from '../../../base/ports/index.ts';
import { readList } from '../../item/index.ts';
import { readChanges, writeChanges } from '../regions/versions.ts';
import { type QueryKind, WRONG_SHARD, withPrefetch } from './query.ts';
import { type VersionSlice, versionsAfter, versionsAhead } from './replica-versions.ts';

/** Reads a slice of {@link versionsAfter} from another node. */
export interface RegionVersionsRequest {
  readonly kind: 'region-versions';
  readonly group: number;
  readonly shard: number;
  readonly feeds: readonly number[];
  readonly after: Timestamp;
  readonly first: Uint8Array;
}

export interface RegionVersions extends VersionSlice {
  readonly kind: 'region-versions';
}

export const regionVersions: QueryKind<RegionVersionsRequest, RegionVersions> = {
  kind: 'region-versions',
  code: 41,
  queue: 'slices',
  consistency: () => 'linearizable',

  begin: ({ kind, shard, feeds, after, first }) =>
    withPrefetch(versionsAhead(shard, first), (group, state) => {
      const slice = versionsAfter(shard, feeds, after, first)(group, state);
      return slice ? { kind, ...slice } : WRONG_SHARD;
    }),

  write(writer, { shard, feeds, after, first }) {
    writer
      .varint(shard)
      .varint(after + 1)
      .bytes(first)
      .varint(feeds.length);
    for (const feed of feeds) writer.varint(feed);
  },

  read: (reader, group) => ({
    kind: 'region-versions',
    group,
    shard: reader.varint(),
    after: reader.varint() - 1,
    first: copyBytes(reader.bytes()),
    feeds: readList(reader, () => reader.varint()),
  }),

  reply: {
    kind: 'region-versions',
    code: 51,
    write(writer, { changes, bytes, next }) {
      writeChanges(writer.varint(bytes), changes);
      if (next) writer.bytes(next);
    },
    read(frame) {
      const reader = new ByteReader(copyBytes(frame.raw(frame.remaining)));
      return {
        kind: 'region-versions',
        bytes: reader.varint(),
        changes: readChanges(reader),
        next: reader.remaining > 0 ? reader.bytes() : undefined,
      };
    },
  },
};
