import { ByteReader, ByteWriter, equalBytes } from '../../../base/bytes/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import type { EarlierLayouts } from '../../item/index.ts';
import type { ApplyRule } from '../../rules/index.ts';
import { BLOCK_BYTES } from '../block-stream.ts';
import {
  JOURNAL_KEY,
  journalBlockKey,
  SEGMENT_RANGE,
  type SegmentId,
  segmentKey,
} from '../keys.ts';
import { pairsIn } from '../pairs.ts';
import { GroupClock } from './group-clock.ts';
import { type Change, layoutsIn, placesIn, recordBytesMax, writeRecord } from './record.ts';
import {
  consumerOf,
  decodeSegment,
  encodeSegment,
  isBacklog,
  newSegment,
  newTail,
  type Segment,
} from './segment.ts';

/** The records of a block differ by at most this many milliseconds, so that those of a quiet table expire in time, too. */
export const BLOCK_SPAN_MS = 10 * 60_000;
/** When the tails of all segments together exceed the size of this many blocks, each becomes a block. This bounds their memory. */
const TAIL_BLOCKS_MAX = 32;

/** The oldest records of a segment, as the leader has found them. */
export interface Trim {
  /** The position up to which the segment was trimmed before. */
  readonly after: number;
  /** The last position of each block. */
  readonly blocks: readonly number[];
  /** The last position of the tail if that is deleted too, and 0 otherwise. */
  readonly tail: number;
  readonly bytes: number;
  /** The time of the newest record that is deleted. */
  readonly time: number;
  /** No record that stays is older. */
  readonly nextTime: number;
}

export type JournalView = Pick<
  Journal,
  | 'isEmpty'
  | 'bytes'
  | 'backlogBytes'
  | 'time'
  | 'stamp'
  | 'passed'
  | 'trimmedTime'
  | 'segments'
  | 'get'
>;

/**
 * The changes of items in the order in which the group has applied them, for the tables that have a stream or an archive (Y1, P5). They stay in this group
 * when their shard moves or splits. Records are packed in blocks, so that deleting them takes few keys. The tail of each segment is in
 * memory, and is written to the engine with each flush.
 */
export class Journal {
  readonly clock: GroupClock;
  readonly #has: (rule: ApplyRule) => boolean;
  readonly #blockBytes: number;
  /** Keyed by the ids of their shards. */
  readonly #segments = new Map<number, Segment[]>();
  /** The segments whose records in the engine may be older. */
  readonly #changed = new Set<Segment>();
  readonly #withTail = new Set<Segment>();
  /** The layouts in each tail. After a restart, they are read from it again. */
  readonly #layouts = new WeakMap<ByteWriter, EarlierLayouts>();
  #bytes = 0;
  #backlogBytes = 0;
  #tailBytes = 0;
  #positions = 0;
  #trimmedTime = 0;

  /** `has` says whether the group's level has a rule now. */
  constructor(has: (rule: ApplyRule) => boolean, blockBytes = BLOCK_BYTES) {
    this.clock = new GroupClock(() => has('wrong-clocks'));
    this.#has = has;
    this.#blockBytes = blockBytes;
  }

  /** Whether there is no segment, not even one without records. */
  get isEmpty(): boolean {
    return this.#segments.size === 0;
  }

  /** The size of all records. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The size of the records that only archives and regions need. */
  get backlogBytes(): number {
    return this.#backlogBytes;
  }

  get time(): number {
    return this.clock.time;
  }

  get stamp(): number {
    return this.clock.stamp;
  }

  get passed(): number {
    return this.clock.passed;
  }

  /** The time of the newest record of a stream that was ever trimmed. 0: none was. */
  get trimmedTime(): number {
    return this.#trimmedTime;
  }

  /** The numbers that represent the journal in the group's digest (S3). */
  get sums(): readonly number[] {
    return [
      this.time,
      this.#trimmedTime,
      this.#bytes,
      this.#tailBytes,
      this.#positions,
      this.stamp,
      ...this.clock.doubts,
    ];
  }

  /** In an order that differs between replicas. */
  *segments(): Iterable<Readonly<Segment>> {
    for (const ofShard of this.#segments.values()) yield* ofShard;
  }

  /** Undefined if the segment has never had a record, or has been dropped. */
  get(id: SegmentId): Readonly<Segment> | undefined {
    return this.#find(id.stream, id.shard, id.epoch);
  }

  append(stream: number, shard: number, epoch: number, change: Change, writes: Write[]): void {
    const segment =
      this.#find(stream, shard, epoch) ?? this.#hold(newSegment({ stream, shard, epoch }));
    const time = this.clock.timeAfter(segment.lastTime);
    const isCompact = this.#has('compact-changes');
    const room = recordBytesMax(change, isCompact);
    const isFull = (segment.tail?.length ?? 0) + room > this.#blockBytes;
    if (isFull || time < segment.lastTime || time - segment.tailTime > BLOCK_SPAN_MS)
      this.#pack(segment, writes);
    if (!segment.tail) {
      segment.tail = newTail(isFull ? Math.max(room, this.#blockBytes) : room);
      segment.tailTime = time;
      this.#withTail.add(segment);
    }
    if (segment.bytes === 0) segment.oldestTime = time;
    const { tail } = segment;
    const before = tail.length;
    segment.last += 1;
    segment.lastTime = time;
    writeRecord(tail, segment.last, time, change, isCompact ? this.#layoutsOf(tail) : undefined);
    const bytes = tail.length - before;
    segment.bytes += bytes;
    this.#count(segment, bytes);
    this.#tailBytes += bytes;
    this.#positions += 1;
    this.#changed.add(segment);
    if (room > this.#blockBytes) this.#pack(segment, writes);
    if (this.#tailBytes <= TAIL_BLOCKS_MAX * this.#blockBytes) return;
    for (const one of [...this.#withTail].sort(byId)) this.#pack(one, writes);
  }

  /** Deletes the oldest records of a segment. Returns false, and changes nothing, if the segment is no longer as the leader has found it. */
  trim(id: SegmentId, trim: Trim, writes: Write[]): boolean {
    const segment = this.#find(id.stream, id.shard, id.epoch);
    if (segment?.trimmed !== trim.after) return false;
    if (trim.tail > 0 && (trim.tail !== segment.last || !segment.tail)) return false;
    const through = trim.tail || (trim.blocks.at(-1) ?? trim.after);
    const bytes = segment.bytes - trim.bytes;
    const isPossible = through === segment.last ? bytes === 0 : through < segment.last && bytes > 0;
    if (!isPossible) return false;
    invariant(through >= segment.trimmed, 'a trim would bring back positions of a segment');
    for (const last of trim.blocks)
      writes.push({ key: journalBlockKey(segment, last), value: undefined });
    if (trim.tail > 0) this.#takeTail(segment);
    segment.trimmed = through;
    segment.oldestTime = trim.nextTime;
    segment.bytes = bytes;
    this.#count(segment, -trim.bytes);
    if (consumerOf(segment).kind === 'stream')
      this.#trimmedTime = Math.max(
        0,
        ...[this.#trimmedTime, trim.time].filter((time) => !this.clock.isWrong(time)),
      );
    this.#changed.add(segment);
    return true;
  }

  /** The records of a segment up to this position are in the backup store, and may be trimmed. */
  acknowledge(id: SegmentId, position: number): void {
    const segment = this.#find(id.stream, id.shard, id.epoch);
    if (!segment || position <= segment.acknowledged || position > segment.last) return;
    segment.acknowledged = position;
    this.#changed.add(segment);
  }

  /** Forgets a segment. Returns false if it still has records. */
  drop(id: SegmentId, writes: Write[]): boolean {
    const segment = this.#find(id.stream, id.shard, id.epoch);
    if (!segment) return true;
    if (segment.bytes > 0) return false;
    invariant(
      segment.trimmed === segment.last && !segment.tail,
      'a segment without bytes has records',
    );
    const others = (this.#segments.get(id.shard) ?? []).filter((one) => one !== segment);
    if (others.length > 0) this.#segments.set(id.shard, others);
    else this.#segments.delete(id.shard);
    this.#changed.delete(segment);
    this.#positions -= segment.last;
    writes.push({ key: segmentKey(segment), value: undefined });
    return true;
  }

  restore(state: Reader): void {
    this.#segments.clear();
    this.#changed.clear();
    this.#withTail.clear();
    [this.#bytes, this.#backlogBytes, this.#tailBytes, this.#positions] = [0, 0, 0, 0];
    const value = state.get(JOURNAL_KEY);
    const times = value && new ByteReader(value);
    const time = times?.u64() ?? 0;
    this.#trimmedTime = times?.u64() ?? 0;
    this.clock.read(time, times);
    for (const pair of pairsIn(state, SEGMENT_RANGE)) this.#hold(decodeSegment(pair.value));
  }

  /** A flush writes the segments that have changed since the last one, however many there are. */
  cacheWrites(persisted: Reader): Write[] {
    const writes: Write[] = [];
    for (const segment of this.#changed) {
      const key = segmentKey(segment);
      const value = encodeSegment(segment);
      const old = persisted.get(key);
      if (old && equalBytes(old, value)) this.#changed.delete(segment);
      else writes.push({ key, value });
    }
    if (this.time === 0 && this.stamp === 0) return writes;
    const value = this.clock.write(new ByteWriter(40).u64(this.time).u64(this.#trimmedTime)).take();
    return [...writes, { key: JOURNAL_KEY, value }];
  }

  #find(stream: number, shard: number, epoch: number): Segment | undefined {
    return this.#segments.get(shard)?.find((one) => one.stream === stream && one.epoch === epoch);
  }

  #count(segment: SegmentId, bytes: number): void {
    this.#bytes += bytes;
    if (isBacklog(segment)) this.#backlogBytes += bytes;
  }

  #layoutsOf(tail: ByteWriter): EarlierLayouts {
    return this.#layouts.getOrInsertComputed(tail, () =>
      layoutsIn(tail.view(), placesIn(tail.view())),
    );
  }

  #hold(segment: Segment): Segment {
    const { trimmed, acknowledged, last, bytes } = segment;
    invariant(
      Math.max(trimmed, acknowledged) <= last,
      'a segment is trimmed or acknowledged beyond its last position',
    );
    invariant(
      (trimmed === last) === (bytes === 0),
      'the positions of a segment contradict its size',
    );
    this.#segments.set(segment.shard, [segment, ...(this.#segments.get(segment.shard) ?? [])]);
    this.#count(segment, segment.bytes);
    this.#positions += segment.last;
    this.#tailBytes += segment.tail?.length ?? 0;
    if (segment.tail) this.#withTail.add(segment);
    return segment;
  }

  /** Makes a block of the tail. */
  #pack(segment: Segment, writes: Write[]): void {
    const value = this.#takeTail(segment);
    if (value) writes.push({ key: journalBlockKey(segment, segment.last), value });
  }

  #takeTail(segment: Segment): Uint8Array | undefined {
    const records = segment.tail?.view();
    if (!records) return undefined;
    segment.tail = undefined;
    this.#withTail.delete(segment);
    this.#changed.add(segment);
    this.#tailBytes -= records.length;
    invariant(this.#tailBytes >= 0, 'the tails of the journal have fewer than no bytes');
    return records;
  }
}

function byId(a: SegmentId, b: SegmentId): number {
  return a.stream - b.stream || a.shard - b.shard || a.epoch - b.epoch;
}
