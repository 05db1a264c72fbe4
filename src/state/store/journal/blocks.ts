import { invariant } from '../../../base/invariant/index.ts';
import type { Reader, WantedRange } from '../../../storage/engine/index.ts';
import type { SegmentId } from '../keys.ts';
import { journalBlocksAfter } from '../keys.ts';
import { pairsIn } from '../pairs.ts';
import { placesIn, type RecordPlace } from './record.ts';
import type { Segment } from './segment.ts';

export interface Block {
  /** A view, which is valid until the next block is read. */
  readonly bytes: Uint8Array;
  readonly places: readonly RecordPlace[];
  readonly first: RecordPlace;
  readonly last: RecordPlace;
  readonly isTail: boolean;
}

/** The blocks of a segment from the one that has the record after this position, and then its tail. The position must not be trimmed. */
export function* blocksAfter(
  segment: Readonly<Segment>,
  position: number,
  state: Reader,
): Generator<Block, void> {
  if (position >= segment.last) return;
  const tail = segment.tail && blockOf(segment.tail.view(), true);
  let next = position + 1;
  // A reader that keeps up needs only the tail.
  if (!tail || next < tail.first.position) {
    for (const pair of pairsIn(state, journalBlocksAfter(segment, position))) {
      const block = blockOf(pair.value, false);
      invariant(block.first.position <= next, `the journal lacks the record ${next}`);
      next = block.last.position + 1;
      yield block;
    }
  }
  const end = tail?.first.position ?? segment.last + 1;
  invariant(next >= end, `the journal lacks the records from ${next} to ${end - 1}`);
  if (tail) yield tail;
}

/** The range that {@link blocksAfter} will read for this many bytes (E12). */
export function wantedAfter(id: SegmentId, position: number, bytes: number): WantedRange {
  return { ...journalBlocksAfter(id, position), keys: BLOCKS_MAX, bytes };
}

/** One step of a query reads at most this many blocks. */
export const BLOCKS_MAX = 256;

function blockOf(bytes: Uint8Array, isTail: boolean): Block {
  const places = placesIn(bytes);
  const [first, last] = [places[0], places.at(-1)];
  invariant(first !== undefined && last !== undefined, 'a block of the journal is empty');
  return { bytes, places, first, last, isTail };
}
