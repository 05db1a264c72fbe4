import { recordWith } from '../records.ts';
import { elementWith, listChanges } from '../sorted-lists.ts';
import type { SegmentRecord, ShardEpoch, Stream } from '../types.ts';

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
    for (const segment of changed)
      this.#edit(segment, (list) => [...list, segment].sort((a, b) => a.bornAt - b.bornAt));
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
