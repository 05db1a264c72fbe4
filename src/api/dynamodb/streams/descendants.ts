import { recordWith, type SegmentRecord, type Stream } from '../../../state/controller/index.ts';
import type { Call } from '../call.ts';
import { failureError } from '../plan/table.ts';
import { newestStreams } from './find.ts';

/** The maximum number of concurrent requests for the bounds of segments. */
const IN_FLIGHT = 256;

/**
 * Whether records were trimmed in any descendant of a closed segment. Each group trims its own journal, so that a quiet group may keep records
 * that are older than those which a busy one has deleted. The records of this segment are then followed by a gap (Y5).
 */
export async function isFollowedByGap(
  call: Call,
  { id }: Stream,
  segment: SegmentRecord,
): Promise<boolean> {
  const stream = recordWith(await newestStreams(call), id);
  if (!stream) return true;
  const childrenOf = ({ bornAt }: SegmentRecord) =>
    call.database.streams.segments.children(stream, bornAt);
  const descendants = [...childrenOf(segment)];
  // The loop also visits the segments that it appends.
  for (const one of descendants) descendants.push(...childrenOf(one));
  const isTrimmed = async (one: SegmentRecord) => {
    const bounds = await call.database.streams.bounds(stream, one, { time: 0, isComplete: false });
    if (bounds.kind !== 'position') throw failureError(bounds);
    return bounds.trimmed > 0;
  };
  for (let i = 0; i < descendants.length; i += IN_FLIGHT) {
    const found = await Promise.all(descendants.slice(i, i + IN_FLIGHT).map(isTrimmed));
    if (found.includes(true)) return true;
  }
  return false;
}
