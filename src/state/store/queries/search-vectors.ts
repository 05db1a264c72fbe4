import { ByteReader, type ByteWriter, copyBytes } from '../../../base/bytes/index.ts';
import { readCondition, readList, writeCondition } from '../../item/index.ts';
import type { GroupState } from '../group-state.ts';
import { itemKey } from '../keys.ts';
import {
  readNames,
  readVectorSettings,
  writeNames,
  writeVectorSettings,
} from '../shards/settings.ts';
import { blockRowsOf } from '../vectors/block.ts';
import { strideOf } from '../vectors/codes.ts';
import { SEARCH_BYTES_MAX } from '../vectors/ranking.ts';
import { Search, type SearchOperation, type SearchOutcome } from '../vectors/search.ts';
import {
  type PrefetchPlan,
  type Query,
  type QueryKind,
  WRONG_SHARD,
  withPrefetch,
} from './query.ts';

/** Searches a range of one shard of a vector index. */
export interface SearchRequest {
  readonly kind: 'search-vectors';
  readonly group: number;
  /** The table that has the entries. */
  readonly table: number;
  readonly shard: number;
  readonly epoch: number;
  readonly operation: SearchOperation;
  readonly consistent: boolean;
}

export interface SearchReply extends SearchOutcome {
  readonly kind: 'hits';
}

/** Estimates the size of the codes that the search will scan. The size of one partition is known only from the cache. */
export function scannedBytes(
  { shard, operation: { from, to, index } }: SearchRequest,
  isOnePartition: boolean,
): Query<number> {
  return ({ shards, codes }) => {
    const items = shards.get(shard)?.items ?? 0;
    const stride = strideOf(index.dimensions);
    if (!isOnePartition || items === 0) return items * stride;
    const blocks = codes.codesOf(shard).blocksIn({ from: itemKey(from), to: itemKey(to) });
    return Math.min(items, blocks * blockRowsOf(index.dimensions)) * stride;
  };
}

export const searchVectors: QueryKind<SearchRequest, SearchReply> = {
  kind: 'search-vectors',
  code: 24,
  queue: 'slices',
  consistency: ({ consistent }) => (consistent ? 'linearizable' : 'eventual'),
  items: ({ shard, table }) => ({ shard, table }),

  begin({ shard: id, epoch, operation }) {
    let search: Search | undefined;
    /** Undefined if the group does not serve the shard. */
    const searchIn = ({ shards, codes, layouts, sliceItems }: GroupState) => {
      const shard = shards.get(id);
      if (shard?.epoch !== epoch || shard.state !== 'serving') return undefined;
      search ??= new Search(operation, codes.cache, layouts, sliceItems);
      return search;
    };
    const ahead: PrefetchPlan = (group) => [searchIn(group)?.ahead(group.codes.codesOf(id)) ?? []];
    return withPrefetch(ahead, (group, state) => {
      const outcome = searchIn(group)?.step(group.codes.codesOf(id), state);
      if (!outcome) return WRONG_SHARD;
      return outcome === 'more' ? outcome : { kind: 'hits', ...outcome };
    });
  },

  write(writer, { table, shard, epoch, consistent, operation }) {
    const {
      from,
      to,
      index,
      vector,
      limit,
      names,
      filter,
      bytesMax = SEARCH_BYTES_MAX,
    } = operation;
    writer.varint(table).varint(shard).varint(epoch).boolean(consistent).bytes(from).bytes(to);
    writeVectorSettings(writer, index);
    writeNames(writer.bytes(vector).varint(limit).varint(bytesMax), names);
    writer.boolean(filter !== undefined);
    if (filter) writeCondition(writer, filter, true);
  },

  read: (frame, group) =>
    readRest(frame, (reader) => ({
      kind: 'search-vectors',
      group,
      table: reader.varint(),
      shard: reader.varint(),
      epoch: reader.varint(),
      consistent: reader.boolean(),
      operation: {
        from: reader.bytes(),
        to: reader.bytes(),
        index: readVectorSettings(reader),
        vector: reader.bytes(),
        limit: reader.varint(),
        bytesMax: reader.varint(),
        names: readNames(reader),
        filter: reader.boolean() ? readCondition(reader) : undefined,
      },
    })),

  reply: {
    kind: 'hits',
    code: 34,
    write: writeOutcome,
    read: (frame) =>
      readRest(frame, (reader) => ({
        kind: 'hits',
        hits: readList(reader, () => ({
          cost: reader.f64(),
          key: reader.bytes(),
          bytes: reader.varint(),
          item: reader.boolean() ? { size: reader.varint(), json: reader.bytes() } : undefined,
        })),
        next: reader.boolean() ? reader.bytes() : undefined,
        lacksRoom: reader.boolean(),
      })),
  },
};

function writeOutcome(writer: ByteWriter, { hits, next, lacksRoom }: SearchOutcome): void {
  writer.varint(hits.length);
  for (const { cost, key, bytes, item } of hits) {
    writer
      .f64(cost)
      .bytes(key)
      .varint(bytes)
      .boolean(item !== undefined);
    if (item) writer.varint(item.size).bytes(item.json);
  }
  writer.boolean(next !== undefined);
  if (next) writer.bytes(next);
  writer.boolean(lacksRoom);
}

/** Reads from a copy, since the message outlives the frame that it came in. */
function readRest<Message>(frame: ByteReader, read: (reader: ByteReader) => Message): Message {
  const reader = new ByteReader(copyBytes(frame.raw(frame.remaining)));
  const message = read(reader);
  reader.end();
  return message;
}
