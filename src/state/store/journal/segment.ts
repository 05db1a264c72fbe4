import { ByteReader, ByteWriter, SMALL_BYTES_MAX } from '../../../base/bytes/index.ts';
import type { SegmentId } from '../keys.ts';

/** The segments of archives have stream ids from this one on. */
const FIRST_ARCHIVE = 0x8000_0000;

export function archiveStream(archive: number): number {
  return FIRST_ARCHIVE + archive;
}

/** The segments of the feeds for other regions have stream ids from this one on. */
const FIRST_FEED = 0xc000_0000;

export function feedStream(feed: number): number {
  return FIRST_FEED + feed;
}

/** The reader of a segment. `id` is that of its stream, archive or feed. Archives and regions acknowledge records, and streams do not. */
export interface Consumer {
  readonly kind: 'stream' | 'archive' | 'region';
  readonly id: number;
}

export function consumerOf({ stream }: Pick<SegmentId, 'stream'>): Consumer {
  if (stream >= FIRST_FEED) return { kind: 'region', id: stream - FIRST_FEED };
  if (stream >= FIRST_ARCHIVE) return { kind: 'archive', id: stream - FIRST_ARCHIVE };
  return { kind: 'stream', id: stream };
}

/** Whether the records wait for an archive or a region. A new copy of the table can replace such records, but not those of a stream. */
export function isBacklog({ stream }: Pick<SegmentId, 'stream'>): boolean {
  return stream >= FIRST_ARCHIVE;
}

/** The id of the segment's feed. Undefined: its consumer is not a region. */
export function feedIdOf(segment: Pick<SegmentId, 'stream'>): number | undefined {
  const { kind, id } = consumerOf(segment);
  return kind === 'region' ? id : undefined;
}

/** Times are in milliseconds since the Unix epoch. */
export interface Segment extends SegmentId {
  /** The position and the time of the newest record, even if it is trimmed. */
  last: number;
  lastTime: number;
  /** The records up to this position are deleted. */
  trimmed: number;
  /** The records up to this position are in the backup store, or in the region of a feed. Always 0 for a stream. */
  acknowledged: number;
  /** No record that is kept is older. */
  oldestTime: number;
  /** The size of the records that are kept. */
  bytes: number;
  /** The newest records, which are in no block yet. Undefined if there are none. */
  tail: ByteWriter | undefined;
  /** The time of the first record in the tail. */
  tailTime: number;
}

export function newSegment({ stream, shard, epoch }: SegmentId): Segment {
  const times = { lastTime: 0, oldestTime: 0, tailTime: 0 };
  return {
    stream,
    shard,
    epoch,
    last: 0,
    trimmed: 0,
    acknowledged: 0,
    bytes: 0,
    tail: undefined,
    ...times,
  };
}

/** The tail of a quiet shard lives for hours. It gets a buffer of its own, since a smaller one would retain a whole slab. */
export function newTail(capacity: number): ByteWriter {
  return new ByteWriter(Math.max(capacity, SMALL_BYTES_MAX + 1));
}

export function writeSegmentId(writer: ByteWriter, { stream, shard, epoch }: SegmentId): void {
  writer.varint(stream).varint(shard).varint(epoch);
}

export function readSegmentId(reader: ByteReader): SegmentId {
  return { stream: reader.varint(), shard: reader.varint(), epoch: reader.varint() };
}

export function encodeSegment(segment: Segment): Uint8Array {
  const { last, lastTime, trimmed, oldestTime, bytes, tail, tailTime } = segment;
  const writer = new ByteWriter(80 + (tail?.length ?? 0));
  writeSegmentId(writer, segment);
  for (const number of [last, lastTime, trimmed, oldestTime, bytes, tailTime])
    writer.varint(number);
  if (consumerOf(segment).kind !== 'stream') writer.varint(segment.acknowledged);
  if (tail) writer.raw(tail.view());
  return writer.view();
}

export function decodeSegment(value: Uint8Array): Segment {
  const reader = new ByteReader(value);
  const segment = newSegment(readSegmentId(reader));
  segment.last = reader.varint();
  segment.lastTime = reader.varint();
  segment.trimmed = reader.varint();
  segment.oldestTime = reader.varint();
  segment.bytes = reader.varint();
  segment.tailTime = reader.varint();
  if (consumerOf(segment).kind !== 'stream') segment.acknowledged = reader.varint();
  const { remaining } = reader;
  if (remaining > 0) segment.tail = newTail(remaining).raw(reader.raw(remaining));
  return segment;
}
