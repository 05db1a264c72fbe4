import { copyBytes } from '../../../base/bytes/index.ts';
import { type StoredItem, storagePlace } from '../../item/index.ts';
import { itemKey } from '../keys.ts';
import { decodeStoredValue } from '../stored-value.ts';
import { type Query, type QueryKind, WRONG_SHARD, withPrefetch } from './query.ts';

/** Reads one item. */
export interface ItemRequest {
  readonly kind: 'read';
  readonly group: number;
  readonly shard: number;
  readonly epoch: number;
  readonly key: Uint8Array;
  readonly consistent: boolean;
}

export interface ItemReply {
  readonly kind: 'item';
  readonly item: StoredItem | undefined;
}

export function itemAt(
  shard: number,
  epoch: number,
  key: Uint8Array,
): Query<ItemReply | typeof WRONG_SHARD> {
  return ({ shards, layouts }, state) => {
    if (!shards.serving(shard, epoch, storagePlace(key), key)) return WRONG_SHARD;
    const value = state.get(itemKey(key));
    return { kind: 'item', item: value && decodeStoredValue(value, layouts) };
  };
}

export const readItem: QueryKind<ItemRequest, ItemReply> = {
  kind: 'read',
  code: 2,
  queue: 'items',
  consistency: ({ consistent }) => (consistent ? 'linearizable' : 'eventual'),
  items: (request) => request,
  begin: ({ shard, epoch, key }) => withPrefetch(() => [[itemKey(key)]], itemAt(shard, epoch, key)),

  write(writer, { shard, epoch, consistent, key }) {
    writer.varint(shard).varint(epoch).boolean(consistent).raw(key);
  },

  read: (reader, group) => ({
    kind: 'read',
    group,
    shard: reader.varint(),
    epoch: reader.varint(),
    consistent: reader.boolean(),
    key: copyBytes(reader.raw(reader.remaining)),
  }),

  reply: {
    kind: 'item',
    code: 1,
    write(writer, { item }) {
      if (item) writer.varint(item.size + 1).raw(item.json);
      else writer.varint(0);
    },
    read(reader) {
      const size = reader.varint();
      if (size === 0) return { kind: 'item', item: undefined };
      const json = copyBytes(reader.raw(reader.remaining));
      return { kind: 'item', item: { size: size - 1, json } };
    },
  },
};
