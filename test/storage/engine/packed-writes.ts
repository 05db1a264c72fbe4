import type { Write } from '../../../src/storage/engine/index.ts';
import { pack, packedBytes } from '../../../src/storage/engine/packed.ts';

/** Returns the writes in the form in which a stored commit holds them. */
export function packedWrites(...writes: readonly Write[]): Uint8Array {
  const packed = new Uint8Array(writes.reduce((sum, write) => sum + packedBytes(write), 0));
  const view = new DataView(packed.buffer);
  let at = 0;
  for (const write of writes) {
    pack(packed, view, at, write);
    at += packedBytes(write);
  }
  return packed;
}
