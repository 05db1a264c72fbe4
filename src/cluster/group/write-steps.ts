import { type Entry, entryBytes, type Ready } from '../../raft/index.ts';
import type { LogAppend } from '../../storage/log/index.ts';

/** The maximum size of one step, in bytes. A larger one would delay the writes of other groups. */
const STEP_BYTES_MAX = 1024 * 1024;
/** A step takes at most half of a segment, including what it has besides entries. */
const STEP_DIVISOR = 4;

/**
 * Divides the write of a ready into steps of the log. Nearly always, there is only one. Steps become durable in order, and after a
 * crash only the first ones may be there. Therefore, the first step has the term and the vote, which all entries need. Its commit
 * index is no higher than its own last entry, since a commit index may be too low but not too high.
 */
export function writeSteps(
  { hardState, logReset, entries }: Ready,
  segmentBytes: number,
): LogAppend[] {
  const parts = split(entries, Math.min(STEP_BYTES_MAX, segmentBytes / STEP_DIVISOR));
  if (parts.length <= 1) return [{ reset: logReset, entries, hardState }];
  return parts.map((part, i) => {
    if (i > 0) return { entries: part };
    const last = (part.at(-1) as Entry).index;
    const lagging = hardState && { ...hardState, commit: Math.min(hardState.commit, last) };
    return { reset: logReset, entries: part, hardState: lagging };
  });
}

function split(entries: readonly Entry[], bytesMax: number): (readonly Entry[])[] {
  const parts: (readonly Entry[])[] = [];
  let start = 0;
  let bytes = 0;
  for (let i = 0; i < entries.length; i++) {
    const size = entryBytes(entries[i] as Entry);
    if (i > start && bytes + size > bytesMax) {
      parts.push(entries.slice(start, i));
      start = i;
      bytes = 0;
    }
    bytes += size;
  }
  if (start === 0) return [entries];
  parts.push(entries.slice(start));
  return parts;
}
