import { BLOCKS_MAX, blocksAfter, wantedAfter } from '../journal/blocks.ts';
import type { Trim } from '../journal/journal.ts';
import type { SegmentId } from '../keys.ts';
import { type Query, withPrefetch } from './query.ts';

/** One command trims about this many bytes at most. */
const STEP_BYTES = 2 * 1024 * 1024;

/**
 * The oldest blocks of a segment: those whose records are all older than `before` or archived, those that are dated after `misdated`, and
 * others until they have `bytes` bytes. Undefined: there is none.
 */
export function oldestRecords(
  id: SegmentId,
  before: number,
  bytes: number,
  misdated = Number.POSITIVE_INFINITY,
): Query<Trim | undefined> {
  const query: Query<Trim | undefined> = ({ journal }, state) => {
    const segment = journal.get(id);
    if (!segment) return undefined;
    const blocks: number[] = [];
    const trim = { after: segment.trimmed, blocks, tail: 0, bytes: 0, time: 0, nextTime: 0 };
    for (const { bytes: records, first, last, isTail } of blocksAfter(segment, trim.after, state)) {
      trim.nextTime = first.time;
      const isOld = last.time < before || last.time > misdated;
      const isDue = isOld || last.position <= segment.acknowledged || trim.bytes < bytes;
      if (!isDue || trim.bytes >= STEP_BYTES || blocks.length === BLOCKS_MAX) break;
      if (isTail) trim.tail = last.position;
      else blocks.push(last.position);
      trim.bytes += records.length;
      trim.time = last.time;
      trim.nextTime = last.time;
    }
    return trim.bytes > 0 ? trim : undefined;
  };
  return withPrefetch(
    ({ journal }) => [[wantedAfter(id, journal.get(id)?.trimmed ?? 0, STEP_BYTES)]],
    query,
  );
}
