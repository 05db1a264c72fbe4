import { afterKey, ByteWriter, crc32c } from '../../base/bytes/index.ts';
import type { Cursor } from './cursor.ts';
import { SLICE_DELETED_MAX } from './deleted-keys.ts';
import type { ReplicaView } from './layers.ts';
import { CHUNK_BYTES, encodeChunkHeader, encodeHead } from './snapshot-format.ts';

/**
 * Yields the bytes of a snapshot of the view (E3). Each step does a bounded amount of work, and yields no bytes if it has only
 * skipped deleted keys. The bytes are valid until the next step. The caller closes the view, after it has ended the generator.
 * `onKey` reports how far the view has been read. If records have vanished from the engine, it throws before it yields the end
 * (E13).
 */
export function* snapshotBytes(
  view: ReplicaView,
  onKey: (key: Uint8Array) => void = () => {},
): Generator<Uint8Array, void> {
  const meta = new Uint8Array(0);
  const head = encodeHead({ index: view.appliedIndex, term: view.appliedTerm, meta });
  let { chain } = head;
  let total = 0;
  const headerOf = (bytes: Uint8Array, pairs: number) => {
    const header = encodeChunkHeader(bytes.length, pairs, crc32c(bytes), chain);
    chain = header.chain;
    return header.bytes;
  };
  yield head.bytes;
  const chunk = new ByteWriter(CHUNK_BYTES + 4096);
  let cursor = view.consume({ deletedMax: SLICE_DELETED_MAX });
  try {
    for (;;) {
      const pairs = fillChunk(chunk.reset(), cursor, onKey);
      const { pausedAt } = cursor;
      if (pairs === 0 && !pausedAt) break;
      total += pairs;
      // A chunk without pairs would end the snapshot.
      if (pairs > 0) {
        yield headerOf(chunk.view(), pairs);
        yield chunk.view();
      }
      if (!pausedAt) continue;
      yield new Uint8Array(0);
      cursor = view.consume({ from: afterKey(pausedAt), deletedMax: SLICE_DELETED_MAX });
    }
  } finally {
    cursor.close();
  }
  yield headerOf(new Uint8Array(0), total);
}

/** Fills a chunk with pairs and returns their number. */
function fillChunk(chunk: ByteWriter, cursor: Cursor, onKey: (key: Uint8Array) => void): number {
  let pairs = 0;
  while (chunk.length < CHUNK_BYTES) {
    const pair = cursor.next();
    if (!pair) break;
    chunk.bytes(pair.key).bytes(pair.value);
    onKey(pair.key);
    pairs++;
  }
  return pairs;
}
