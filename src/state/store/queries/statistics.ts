import { completeSizes } from '../shards/index-sizes.ts';
import type { QueryKind } from './query.ts';

/** Asks for the number and size of the items that the group has of a table. */
export interface StatisticsRequest {
  readonly kind: 'statistics';
  readonly group: number;
  readonly table: number;
  /** The position of a local index whose entries are counted instead (I8). */
  readonly localIndex?: number | undefined;
}

export interface StatisticsReply {
  readonly kind: 'statistics';
  readonly items: number;
  readonly bytes: number;
}

export const statistics: QueryKind<StatisticsRequest, StatisticsReply> = {
  kind: 'statistics',
  code: 4,
  queue: 'none',
  consistency: () => 'any',

  begin:
    ({ table, localIndex }) =>
    ({ shards }) => {
      let items = 0;
      let bytes = 0;
      for (const shard of shards.all(table)) {
        if (shard.state !== 'serving') continue;
        const index =
          localIndex === undefined ? undefined : completeSizes(shard.indexSizes)?.[localIndex];
        items += (index ?? shard).items;
        bytes += (index ?? shard).bytes;
      }
      // See `DataMachine.isCounted`.
      return { kind: 'statistics', items: Math.max(0, items), bytes: Math.max(0, bytes) };
    },

  write(writer, { table, localIndex }) {
    writer.varint(table);
    if (localIndex !== undefined) writer.varint(localIndex);
  },

  read: (reader, group) => ({
    kind: 'statistics',
    group,
    table: reader.varint(),
    localIndex: reader.remaining > 0 ? reader.varint() : undefined,
  }),

  reply: {
    kind: 'statistics',
    code: 3,
    write: (writer, { items, bytes }) => writer.varint(items).varint(bytes),
    read: (reader) => ({ kind: 'statistics', items: reader.varint(), bytes: reader.varint() }),
  },
};
