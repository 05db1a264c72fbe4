import { afterKey } from '../../base/bytes/index.ts';
import type { Pace } from '../../base/ports/index.ts';
import type { Range, Reader } from './engine.ts';
import type { Layers } from './layers.ts';
import { DIGEST_PREFIX_BYTES } from './limits.ts';
import { inSpace, SPACE_BYTES } from './space.ts';

/** The maximum number of keys or bytes that one turn reads. */
const SLICE = { keys: 256, bytes: 256 * 1024 };
/** A slice only reads, and so costs less than its size. */
const SLICE_COST_BYTES = 32 * 1024;

/** See `ReplicaState.verify`. */
export async function verifyRange(
  { engine, prefix, prefetcher }: Layers,
  range: Range,
  pace: Pace,
): Promise<Uint8Array> {
  let from: Uint8Array | undefined = inSpace(prefix, range.from).slice(0, DIGEST_PREFIX_BYTES);
  const to = roundedUp(inSpace(prefix, range.to));
  const snapshot = engine.snapshot();
  try {
    const reader = snapshot.verified({ from, to });
    for (;;) {
      await prefetcher.forJob({ from, to, ...SLICE });
      from = readSlice(reader, { from, to });
      if (!from) return to.subarray(SPACE_BYTES);
      await pace(SLICE_COST_BYTES);
    }
  } finally {
    snapshot.close();
  }
}

/** Returns the key at which to resume, or undefined at the end of the range. */
function readSlice(reader: Reader, range: Range): Uint8Array | undefined {
  const cursor = reader.range(range);
  try {
    let { keys, bytes } = SLICE;
    for (let record = cursor.lend(); record; record = cursor.lend()) {
      bytes -= record.end - record.start;
      if (--keys === 0 || bytes <= 0) return afterKey(record.key());
    }
    return undefined;
  } finally {
    cursor.close();
  }
}

/** Rounds a bound up so that it does not split the records of a digest. */
function roundedUp(bound: Uint8Array): Uint8Array {
  if (bound.length <= DIGEST_PREFIX_BYTES) return bound;
  const last = bound.subarray(0, DIGEST_PREFIX_BYTES).findLastIndex((byte) => byte < 0xff);
  return Uint8Array.of(...bound.subarray(0, last), (bound[last] as number) + 1);
}
