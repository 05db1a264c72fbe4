import { ByteReader, copyBytes } from '../../../base/bytes/index.ts';
import { readList } from '../../item/index.ts';
import { itemKey } from '../keys.ts';
import {
  type ItemVersions,
  readItemVersions,
  readVersions,
  writeItemVersions,
} from '../transactions/reads.ts';
import { type QueryKind, WRONG_SHARD, withPrefetch } from './query.ts';

/** Reads items consistently at one entry of the log, or only their versions (T5). */
export interface VersionsRequest {
  readonly kind: 'items';
  readonly group: number;
  readonly keys: readonly Uint8Array[];
  readonly withItems: boolean;
}

export interface VersionsReply {
  readonly kind: 'items';
  readonly versions: ItemVersions;
}

export const readItemsTogether: QueryKind<VersionsRequest, VersionsReply> = {
  kind: 'items',
  code: 8,
  queue: 'slices',
  consistency: () => 'linearizable',
  items: (request) => request,

  begin: ({ keys, withItems }) =>
    withPrefetch(
      () => [keys.map(itemKey)],
      (group, state) => {
        const versions = readVersions(keys, withItems, group, state);
        return versions ? { kind: 'items', versions } : WRONG_SHARD;
      },
    ),

  write(writer, { withItems, keys }) {
    writer.boolean(withItems).varint(keys.length);
    for (const key of keys) writer.bytes(key);
  },

  read: (reader, group) => ({
    kind: 'items',
    group,
    withItems: reader.boolean(),
    keys: readList(reader, () => copyBytes(reader.bytes())),
  }),

  reply: {
    kind: 'items',
    code: 15,
    write: (writer, { versions }) => writeItemVersions(writer, versions),
    read: (reader) => ({
      kind: 'items',
      versions: readItemVersions(new ByteReader(copyBytes(reader.raw(reader.remaining)))),
    }),
  },
};
