import type { Engine, Write } from './engine.ts';
import type { SnapshotReader } from './snapshot-reader.ts';
import { inSpace, spacePrefix } from './space.ts';

/** The size of one commit, in bytes. Flushes and writes to the log may wait for one, and smaller ones would halve the rate. */
const COMMIT_BYTES = 1024 * 1024;
/** The next commit is prepared while the disk writes. */
const COMMITS_IN_FLIGHT = 2;

/**
 * Writes the pairs of a snapshot to an empty space in small commits, as fast as they arrive. Resolves when all of it is durable.
 * `claim` is asked before each commit but the last, so that a small snapshot is installed on a disk that has only its reserve left.
 *
 * Rejects with the reader's errors or DiskError. No commit is in flight then, and the content of the space is undefined.
 */
export async function fillSpace(
  engine: Engine,
  space: number,
  reader: SnapshotReader,
  claim: (bytes: number) => Promise<void>,
): Promise<void> {
  const prefix = spacePrefix(space);
  const inFlight: Promise<void>[] = [];
  let writes: Write[] = [];
  let bytes = 0;
  const commit = () => {
    const { durable } = engine.commit(writes);
    // It is awaited later.
    durable.catch(() => {});
    inFlight.push(durable);
    writes = [];
    bytes = 0;
  };
  try {
    for (let pairs = await reader.next(); pairs; pairs = await reader.next()) {
      for (const { key, value } of pairs) {
        writes.push({ key: inSpace(prefix, key), value });
        bytes += key.length + value.length;
      }
      if (bytes < COMMIT_BYTES) continue;
      await claim(bytes);
      commit();
      if (inFlight.length === COMMITS_IN_FLIGHT) await inFlight.shift();
    }
    if (writes.length > 0) commit();
    await Promise.all(inFlight);
  } finally {
    await Promise.allSettled(inFlight);
  }
}
