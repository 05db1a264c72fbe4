import { recordWith } from '../records.ts';
import { SegmentLookup } from '../tables/segment-lookup.ts';
import { isStreamEnabled } from '../tables/streams.ts';
import type { ClusterMap, ShardEpoch, ShardRecord, Stream } from '../types.ts';

/** The records of a smaller segment do not count for the balance, so that quiet streams cost it nothing. */
export const WEIGHED_SEGMENT_BYTES = 1024 * 1024;

/** The size of the records that a group has of a segment. */
export interface SegmentSize extends ShardEpoch {
  readonly stream: number;
  readonly bytes: number;
}

/**
 * Tells how much of a stream's records is due to each shard (C13). Records never move, but those of the next day go where their shard is. A
 * shard therefore weighs as much as its range has written, wherever that is stored: its own segment, and its part of all ancestors. If the
 * records counted for the groups that have them, all shards would leave those groups, and return a day later.
 */
export class RecordWeights {
  readonly #streams: readonly Stream[];
  readonly #lookup: SegmentLookup;
  readonly #sizes = new Map<string, number>();
  /** The streams that have a segment of any weight. */
  readonly #weighed = new Set<number>();

  /** A caller that weighs often keeps its `lookup`, which must know the streams of the map. */
  constructor(
    { streams = [] }: Pick<ClusterMap, 'streams'>,
    sizes: Iterable<SegmentSize>,
    lookup = new SegmentLookup(() => streams),
  ) {
    this.#streams = streams;
    this.#lookup = lookup;
    for (const size of sizes) {
      if (size.bytes < WEIGHED_SEGMENT_BYTES) continue;
      this.#sizes.set(segmentName(size.stream, size), size.bytes);
      this.#weighed.add(size.stream);
    }
  }

  /** The bytes that are due to a shard which writes to this stream. */
  bytesOf(id: number | undefined, shard: ShardEpoch): number {
    const stream = id !== undefined && this.#weighed.has(id) && recordWith(this.#streams, id);
    if (!stream) return 0;
    let bytes = 0;
    let part = 1;
    for (let at = this.#lookup.segment(stream, shard); at; ) {
      bytes += part * (this.#sizes.get(segmentName(stream.id, at)) ?? 0);
      if (!at.parent) break;
      part /= this.#lookup.children(stream, at.parent.bornAt).length;
      at = this.#lookup.segment(stream, at.parent);
    }
    return Math.floor(bytes);
  }

  /** The shards that may have a weight, each with its stream. */
  writers({ tables }: Pick<ClusterMap, 'tables'>): { stream: number; shard: ShardRecord }[] {
    return [...this.#weighed].flatMap((id) => {
      const stream = recordWith(this.#streams, id);
      const table =
        stream && isStreamEnabled(stream) ? recordWith(tables, stream.table) : undefined;
      return table?.shards.map((shard) => ({ stream: id, shard })) ?? [];
    });
  }
}

function segmentName(stream: number, { shard, epoch }: ShardEpoch): string {
  return `${stream} ${shard} ${epoch}`;
}
