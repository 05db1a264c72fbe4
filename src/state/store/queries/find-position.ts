import { blocksAfter, wantedAfter } from '../journal/blocks.ts';
import { readSegmentId, writeSegmentId } from '../journal/segment.ts';
import type { SegmentId } from '../keys.ts';
import { type Query, type QueryKind, withPrefetch } from './query.ts';

/** Asks for the bounds of a segment of the journal, and for a place in it. */
export interface PositionRequest {
  readonly kind: 'position';
  readonly group: number;
  readonly segment: SegmentId;
  /** Milliseconds since the Unix epoch. */
  readonly time: number;
  /** See `RecordsRequest`. */
  readonly afterLocksOf: number;
}

export interface PositionReply {
  readonly kind: 'position';
  /** See `RecordsReply`. */
  readonly trimmed: number;
  readonly last: number;
  /** The position of the newest record that is trimmed or older than the time. */
  readonly before: number;
  /** Set if records of the time or later may have been trimmed. */
  readonly hasGap?: true;
  /** `GroupClock.passed`, if the record at `before` is dated no later. */
  readonly passed?: number;
}

const HAS_GAP = 1;
const HAS_PASSED = 2;

/** A binary search, which reads one block with each step. */
export function positionBefore(id: SegmentId, time: number): Query<PositionReply | 'more'> {
  let [low, high] = [0, Number.POSITIVE_INFINITY];
  /** The date of the record at `low`, unless that is trimmed. */
  let lowTime = 0;
  const middle = () => Math.floor((low + high) / 2);
  const query: Query<PositionReply | 'more'> = ({ journal }, state) => {
    const segment = journal.get(id);
    if (!segment) return { kind: 'position', trimmed: 0, last: 0, before: 0 };
    const { trimmed, last, lastTime, oldestTime } = segment;
    const isFirstStep = high === Number.POSITIVE_INFINITY;
    low = time > lastTime ? last : Math.max(low, trimmed);
    if (low === last) lowTime = lastTime;
    high = time <= oldestTime ? low : Math.max(low, Math.min(high, last));
    if (low === high) {
      const hasGap =
        trimmed > 0 && low === trimmed && time <= Math.min(lastTime, journal.trimmedTime);
      const { passed } = journal;
      const doubt = passed > 0 && low > trimmed && lowTime <= passed && { passed };
      return { kind: 'position', trimmed, last, before: low, ...(hasGap && { hasGap }), ...doubt };
    }
    if (isFirstStep) return 'more';
    const [block] = blocksAfter(segment, middle(), state);
    for (const place of block?.places ?? []) {
      if (place.time >= time) high = Math.min(high, place.position - 1);
      else if (place.position > low) [low, lowTime] = [place.position, place.time];
    }
    return 'more';
  };
  return withPrefetch(() => (Number.isFinite(high) ? [[wantedAfter(id, middle(), 1)]] : []), query);
}

export const findPosition: QueryKind<PositionRequest, PositionReply> = {
  kind: 'position',
  code: 11,
  queue: 'slices',
  consistency: () => 'linearizable',
  items: ({ afterLocksOf: table, segment: { shard } }) =>
    table > 0 ? { table, shard } : undefined,
  begin: ({ segment, time }) => positionBefore(segment, time),

  write(writer, { segment, time, afterLocksOf }) {
    writeSegmentId(writer, segment);
    writer.varint(time).varint(afterLocksOf);
  },

  read: (reader, group) => ({
    kind: 'position',
    group,
    segment: readSegmentId(reader),
    time: reader.varint(),
    afterLocksOf: reader.varint(),
  }),

  reply: {
    kind: 'position',
    code: 19,
    write(writer, { trimmed, last, before, hasGap, passed }) {
      writer.varint(trimmed).varint(last).varint(before);
      if (hasGap) writer.u8(HAS_GAP);
      if (passed) writer.u8(HAS_PASSED).varint(passed);
    },
    read: (reader) => ({
      kind: 'position',
      trimmed: reader.varint(),
      last: reader.varint(),
      before: reader.varint(),
      ...(reader.skip(HAS_GAP) && { hasGap: true }),
      ...(reader.skip(HAS_PASSED) && { passed: reader.varint() }),
    }),
  },
};
