// These functions handle single bytes, since creating a DataView takes longer than reading or writing a few words.

/** Reads a big-endian word at `at`. Bytes after the end count as zeros. */
export function readU32(bytes: Uint8Array, at: number): number {
  const value =
    ((bytes[at] as number) << 24) |
    ((bytes[at + 1] as number) << 16) |
    ((bytes[at + 2] as number) << 8) |
    (bytes[at + 3] as number);
  return value >>> 0;
}

/** Writes the low 32 bits of an integer in big-endian order. */
export function writeU32(target: Uint8Array, at: number, value: number): void {
  target[at] = value >>> 24;
  target[at + 1] = value >>> 16;
  target[at + 2] = value >>> 8;
  target[at + 3] = value;
}

/** Writes an integer in [0, 2^53) in eight bytes. */
export function writeU64(target: Uint8Array, at: number, value: number): void {
  writeU32(target, at, Math.floor(value / 0x1_0000_0000));
  writeU32(target, at + 4, value);
}

/** Reads an integer below 2^53 from eight bytes. */
export function readU64(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at) * 0x1_0000_0000 + readU32(bytes, at + 4);
}

/** A view of exactly these bytes, which may be a part of a larger buffer. */
export function dataViewOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}

/** Returns an unsigned 32-bit number as eight hexadecimal digits. */
export function hexU32(value: number): string {
  return value.toString(16).padStart(8, '0');
}
