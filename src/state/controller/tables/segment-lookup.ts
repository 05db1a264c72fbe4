import { recordWith } from '../records.ts';
import { elementWith, listChanges, withListChanges } from '../sorted-lists.ts';
import type { SegmentRecord, ShardEpoch, ShardId, Stream } from '../types.ts';

/** An index over the segments of streams. Its results depend only on the stream that is given, and a new version of it costs only the changes. */
export class SegmentLookup {
  readonly #streams = new Map<number, StreamIndex>();
  readonly #known: () => readonly Stream[];

  /** The indexes of streams that `known` no longer returns are dropped. */
  constructor(known: () => readonly Stream[]) {
    this.#known = known;
  }

  segment(stream: Stream, { shard, epoch }: ShardEpoch): SegmentRecord | undefined {
    return this.#indexOf(stream)
      .byShard.get(shard)
      ?.find((one) => one.epoch === epoch);
  }

  /** The segments whose parent was born at this time, the oldest first. The parent itself may have expired. */
  children(stream: Stream, bornAt: number): readonly SegmentRecord[] {
    return this.#indexOf(stream).byParent.get(bornAt) ?? [];
  }

  #indexOf({ id, segments }: Stream): StreamIndex {
    let index = this.#streams.get(id);
    if (!index) {
      const known = this.#known();
      for (const other of this.#streams.keys())
        if (!recordWith(known, other)) this.#streams.delete(other);
      index = new StreamIndex();
      this.#streams.set(id, index);
    }
    index.turnTo(segments);
    return index;
  }
}

/** The controller's functions have no state. There, lists that were made from one another share an index. */
const INDEXES = new WeakMap<Stream['segments'], StreamIndex>();

/** Returns the stream with these segments in the place of those that were born when they were. */
export function withSegments(stream: Stream, changed: readonly SegmentRecord[]): Stream {
  const segments = withListChanges(stream.segments, { changed, gone: [] }, birthOf);
  const index = INDEXES.get(stream.segments);
  if (index) INDEXES.set(segments, index);
  return { ...stream, segments };
}

/** The segments of these shards, in the order of the stream. */
export function segmentsOf({ segments }: Stream, shards: Iterable<ShardId>): SegmentRecord[] {
  const index = INDEXES.getOrInsertComputed(segments, () => new StreamIndex());
  index.turnTo(segments);
  return [...shards].flatMap((id) => index.byShard.get(id) ?? []).sort(byBirth);
}

class StreamIndex {
  readonly byShard = new Map<number, readonly SegmentRecord[]>();
  readonly byParent = new Map<number, readonly SegmentRecord[]>();
  #segments: readonly SegmentRecord[] = [];

  turnTo(segments: readonly SegmentRecord[]): void {
    const before = this.#segments;
    if (segments === before) return;
    const { changed, gone } = listChanges(before, segments, birthOf);
    for (const bornAt of [...gone, ...changed.map(birthOf)]) {
      const old = elementWith(before, bornAt, birthOf);
      if (old) this.#edit(old, (list) => list.filter((one) => one.bornAt !== bornAt));
    }
    // A spread would reserve room for 16 further elements in each of these lists.
    for (const segment of changed)
      this.#edit(segment, (list) => list.concat(segment).sort(byBirth));
    this.#segments = segments;
  }

  /** Changes the lists to which the segment belongs. */
  #edit(
    { shard, parent }: SegmentRecord,
    change: (list: readonly SegmentRecord[]) => readonly SegmentRecord[],
  ): void {
    const edit = (lists: Map<number, readonly SegmentRecord[]>, key: number) => {
      const list = change(lists.get(key) ?? []);
      if (list.length > 0) lists.set(key, list);
      else lists.delete(key);
    };
    edit(this.byShard, shard);
    if (parent) edit(this.byParent, parent.bornAt);
  }
}

function birthOf({ bornAt }: SegmentRecord): number {
  return bornAt;
}

function byBirth(a: SegmentRecord, b: SegmentRecord): number {
  return a.bornAt - b.bornAt;
}
