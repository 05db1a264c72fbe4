import { concatBytes, copyBytes } from '../../../base/bytes/index.ts';
import { levelFor } from '../../../base/levels/index.ts';
import { BLOCKS_MAX, blocksAfter, wantedAfter } from '../journal/blocks.ts';
import { readSegmentId, type SegmentId, writeSegmentId } from '../journal/segment.ts';
import { type Query, type QueryKind, withAhead } from './query.ts';

/** A page has at most so many bytes, unless its only record is larger. */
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
    const parts: Uint8Array[] = [];
    let [count, size] = [0, 0];
    for (const { bytes, places, first } of blocksAfter(segment, from, state)) {
      const wanted = places.slice(Math.max(0, from + 1 - first.position));
      const start = wanted[0]?.start ?? 0;
      const fitting = wanted.filter(
        ({ end }, i) => count + i === 0 || (count + i < limit && size + end - start <= PAGE_BYTES),
      );
      const part = copyBytes(bytes.subarray(start, fitting.at(-1)?.end ?? start));
      parts.push(part);
      count += fitting.length;
      size += part.length;
      if (fitting.length < wanted.length || count === limit || parts.length === BLOCKS_MAX) break;
    }
    return { kind: 'records', trimmed, last, records: concatBytes(parts) };
  };
  return withAhead(({ journal }) => {
    const { trimmed = 0, last = 0 } = journal.get(id) ?? {};
    const from = Math.max(after ?? 0, trimmed);
    return from < last ? [[wantedAfter(id, from, PAGE_BYTES)]] : [];
  }, query);
}

export const readRecordPage: QueryKind<RecordsRequest, RecordsReply> = {
  kind: 'records',
  code: 10,
  level: levelFor('streams'),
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
