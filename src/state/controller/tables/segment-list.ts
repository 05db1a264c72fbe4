import { elementWith, listChanges, withListChanges } from '../sorted-lists.ts';
import type { SegmentRecord, ShardId, Stream } from '../types.ts';

// The segments of a stream are a sorted list whose keys are the times of their births. A change of a table concerns those of a few shards.

/** Lists that were made from one another share an index. */
const INDEXES = new WeakMap<Stream['segments'], SegmentIndex>();

function birthOf({ bornAt }: SegmentRecord): number {
  return bornAt;
}

/** Returns the stream with these segments in the place of those that were born when they were. */
export function withSegments(stream: Stream, changed: readonly SegmentRecord[]): Stream {
  const segments = withListChanges(stream.segments, { changed, gone: [] }, birthOf);
  const index = INDEXES.get(stream.segments);
  if (index) INDEXES.set(segments, index);
  return { ...stream, segments };
}

/** The segments of these shards, in the order of the stream. */
export function segmentsOf({ segments }: Stream, shards: Iterable<ShardId>): SegmentRecord[] {
  const index = INDEXES.get(segments) ?? new SegmentIndex();
  INDEXES.set(segments, index);
  index.turnTo(segments);
  return [...shards].flatMap((shard) => index.of(shard)).sort((a, b) => a.bornAt - b.bornAt);
}

class SegmentIndex {
  #segments: Stream['segments'] = [];
  readonly #byShard = new Map<ShardId, readonly SegmentRecord[]>();

  of(shard: ShardId): readonly SegmentRecord[] {
    return this.#byShard.get(shard) ?? [];
  }

  turnTo(segments: Stream['segments']): void {
    const { changed, gone } = listChanges(this.#segments, segments, birthOf);
    for (const bornAt of [...gone, ...changed.map(birthOf)]) {
      const old = elementWith(this.#segments, bornAt, birthOf);
      if (!old) continue;
      const others = this.of(old.shard).filter((one) => one !== old);
      if (others.length > 0) this.#byShard.set(old.shard, others);
      else this.#byShard.delete(old.shard);
    }
    for (const one of changed) this.#byShard.set(one.shard, [...this.of(one.shard), one]);
    this.#segments = segments;
  }
}
