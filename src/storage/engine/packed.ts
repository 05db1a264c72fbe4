import { dataViewOf } from '../../base/bytes/index.ts';
import type { Write } from './engine.ts';

/**
 * The format of packed writes, in which they travel to the thread of LMDB and in which large flushes store them:
 *
 *     length of the key, u16 · length of the value or 0xffffffff for a delete, u32 · key · value · space for a checksum, 4 bytes
 *
 * All numbers are little-endian. A delete has neither a value nor the free space after it.
 */
export const PACKED_HEADER_BYTES = 6;
export const PACKED_DELETE = 0xffff_ffff;
export const PACKED_ROOM_BYTES = 4;

export function packedBytes({ key, value }: Write): number {
  return PACKED_HEADER_BYTES + key.length + (value ? value.length + PACKED_ROOM_BYTES : 0);
}

/** Packs one write at `at`, where there must be enough free space. `view` must show the same bytes as `target`. */
export function pack(target: Uint8Array, view: DataView, at: number, { key, value }: Write): void {
  view.setUint16(at, key.length, true);
  view.setUint32(at + 2, value?.length ?? PACKED_DELETE, true);
  target.set(key, at + PACKED_HEADER_BYTES);
  if (value) target.set(value, at + PACKED_HEADER_BYTES + key.length);
}

/** Returns the position after each write. */
export function packedEnds(bytes: Uint8Array): number[] {
  const view = dataViewOf(bytes);
  const ends: number[] = [];
  for (let at = 0; at < bytes.length; ends.push(at)) {
    const length = view.getUint32(at + 2, true);
    const valueBytes = length === PACKED_DELETE ? 0 : length + PACKED_ROOM_BYTES;
    at += PACKED_HEADER_BYTES + view.getUint16(at, true) + valueBytes;
  }
  return ends;
}

/** Returns the writes. Keys and values are views of `bytes`. */
export function* unpacked(bytes: Uint8Array): Generator<Write> {
  const view = dataViewOf(bytes);
  for (let at = 0; at < bytes.length; ) {
    const keyAt = at + PACKED_HEADER_BYTES;
    const valueAt = keyAt + view.getUint16(at, true);
    const length = view.getUint32(at + 2, true);
    const key = bytes.subarray(keyAt, valueAt);
    if (length === PACKED_DELETE) {
      yield { key, value: undefined };
      at = valueAt;
    } else {
      yield { key, value: bytes.subarray(valueAt, valueAt + length) };
      at = valueAt + length + PACKED_ROOM_BYTES;
    }
  }
}
