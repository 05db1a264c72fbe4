import { ByteWriter, copyBytes } from '../../../base/bytes/index.ts';
import { BLOCKS_MAX, type Block, blocksAfter, wantedAfter } from '../journal/blocks.ts';
import { copyAsJson, layoutsIn } from '../journal/record.ts';
import { readSegmentId, writeSegmentId } from '../journal/segment.ts';
import type { SegmentId } from '../keys.ts';
import { type Query, type QueryKind, withPrefetch } from './query.ts';

/** A page has at most this many bytes, unless its only record is larger. */
const PAGE_BYTES = 1024 * 1024;

/** Reads a page of a segment of the journal. */
export interface RecordsRequest {
  readonly kind: 'records';
  readonly group: number;
  readonly segment: SegmentId;
  /** The page begins after this position. Undefined: with the oldest record that is kept. */
  readonly after: number | undefined;
  readonly limit: number;
  readonly consistent: boolean;
  /** If this is the id of the shard's table, the transactions that hold locks in the shard end first. 0: they need not. */
  readonly afterLocksOf: number;
}

export interface RecordsReply {
  readonly kind: 'records';
  /** The positions of the segment's newest trimmed record and of its newest record on this replica. Both are 0 if it has had none. */
  readonly trimmed: number;
  readonly last: number;
  /** See journal/record.ts. Empty also if the wanted record is trimmed. */
  readonly records: Uint8Array;
}

const NO_RECORDS = new Uint8Array(0);

export function recordsAfter(
  id: SegmentId,
  after: number | undefined,
  limit: number,
): Query<RecordsReply> {
  const query: Query<RecordsReply> = ({ journal }, state) => {
    const segment = journal.get(id);
    const { trimmed = 0, last = 0 } = segment ?? {};
    const from = after ?? trimmed;
    if (!segment || from < trimmed) return { kind: 'records', trimmed, last, records: NO_RECORDS };
    const records = pageOf(blocksAfter(segment, from, state), from, limit);
    return { kind: 'records', trimmed, last, records };
  };
  return withPrefetch(({ journal }) => {
    const { trimmed = 0, last = 0 } = journal.get(id) ?? {};
    const from = Math.max(after ?? 0, trimmed);
    return from < last ? [[wantedAfter(id, from, PAGE_BYTES)]] : [];
  }, query);
}

/** The records after a position, with their images as JSON. The first one is always included. */
function pageOf(blocks: Iterable<Block>, after: number, limit: number): Uint8Array {
  const page = new ByteWriter();
  let [count, blockCount] = [0, 0];
  for (const { bytes, places, first } of blocks) {
    const skipped = Math.max(0, after + 1 - first.position);
    const earlier = layoutsIn(bytes, places.slice(0, skipped));
    for (const place of places.slice(skipped)) {
      const { length } = page;
      copyAsJson(page, bytes, place, earlier);
      if (count > 0 && page.length > PAGE_BYTES) return page.view().subarray(0, length);
      if (++count >= limit) return page.view();
    }
    if (++blockCount === BLOCKS_MAX) break;
  }
  return page.view();
}

export const readRecordPage: QueryKind<RecordsRequest, RecordsReply> = {
  kind: 'records',
  code: 10,
  queue: 'slices',
  consistency: ({ consistent }) => (consistent ? 'linearizable' : 'eventual'),
  items: ({ afterLocksOf: table, segment: { shard } }) =>
    table > 0 ? { table, shard } : undefined,
  begin: ({ segment, after, limit }) => recordsAfter(segment, after, limit),

  write(writer, { segment, after, limit, consistent, afterLocksOf }) {
    writeSegmentId(writer, segment);
    writer.boolean(after !== undefined);
    if (after !== undefined) writer.varint(after);
    writer.varint(limit).boolean(consistent).varint(afterLocksOf);
  },

  read: (reader, group) => ({
    kind: 'records',
    group,
    segment: readSegmentId(reader),
    after: reader.boolean() ? reader.varint() : undefined,
    limit: reader.varint(),
    consistent: reader.boolean(),
    afterLocksOf: reader.varint(),
  }),

  reply: {
    kind: 'records',
    code: 18,
    write: (writer, { trimmed, last, records }) => writer.varint(trimmed).varint(last).raw(records),
    read: (reader) => ({
      kind: 'records',
      trimmed: reader.varint(),
      last: reader.varint(),
      records: copyBytes(reader.raw(reader.remaining)),
    }),
  },
};
