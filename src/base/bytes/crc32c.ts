// CRC-32C (Castagnoli), RFC 3720 appendix B.4, with the reflected polynomial 0x82f63b78. Slicing by eight (Kounavis and Berry,
// 2005) processes eight bytes in each step.

/** Eight tables of 256 numbers, one after the other. */
const TABLES = makeTables();
/** A view reads words much faster. Shorter arrays may lie in V8's heap, where asking for their buffer would move them out. */
const VIEW_BYTES_MIN = 65;
/** Making a view takes as long as some hundred bytes do, and most arrays share their buffer with the one before. */
let lastBuffer: ArrayBufferLike = new ArrayBuffer(0);
let lastView: DataView = new DataView(lastBuffer);

type Crc32c = (bytes: Uint8Array, previous: number) => number;

/** For shorter inputs, the overhead of a native call exceeds the time of the loop in JavaScript. */
const NATIVE_BYTES_MIN = 128;
let native: Crc32c | undefined;

/** Gives long inputs to a function that uses the processor's instruction, which is about five times as fast. */
export function useNativeCrc32c(crc: Crc32c | undefined): void {
  native = crc;
}

function makeTables(): Int32Array {
  const tables = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
    tables[byte] = crc;
  }
  for (let i = 256; i < tables.length; i++) {
    const crc = tables[i - 256] as number;
    tables[i] = (crc >>> 8) ^ (tables[crc & 0xff] as number);
  }
  return tables;
}

/**
 * Returns the CRC-32C of `bytes[start, end)` as an unsigned 32-bit number. `previous` is the checksum of the bytes before, so that
 * crc32c(b, crc32c(a)) is the checksum of a followed by b.
 */
export function crc32c(bytes: Uint8Array, previous = 0, start = 0, end = bytes.length): number {
  if (end - start >= NATIVE_BYTES_MIN && native)
    return native(
      end - start === bytes.length ? bytes : bytes.subarray(start, end),
      previous >>> 0,
    );
  const tables = TABLES;
  const view = end - start < VIEW_BYTES_MIN ? undefined : viewOf(bytes.buffer);
  const offset = view ? bytes.byteOffset : 0;
  let crc = ~previous;
  let i = start;
  // The index arithmetic below stays inside the tables (& 0xff) and inside the bytes (i + 8 <= end).
  for (const last = end - 8; i <= last; i += 8) {
    const low = crc ^ (view ? view.getInt32(offset + i, true) : wordAt(bytes, i));
    const high = view ? view.getInt32(offset + i + 4, true) : wordAt(bytes, i + 4);
    crc =
      (tables[0x700 + (low & 0xff)] as number) ^
      (tables[0x600 + ((low >>> 8) & 0xff)] as number) ^
      (tables[0x500 + ((low >>> 16) & 0xff)] as number) ^
      (tables[0x400 + (low >>> 24)] as number) ^
      (tables[0x300 + (high & 0xff)] as number) ^
      (tables[0x200 + ((high >>> 8) & 0xff)] as number) ^
      (tables[0x100 + ((high >>> 16) & 0xff)] as number) ^
      (tables[high >>> 24] as number);
  }
  for (; i < end; i++) crc = (crc >>> 8) ^ (tables[(crc ^ (bytes[i] as number)) & 0xff] as number);
  return ~crc >>> 0;
}

function viewOf(buffer: ArrayBufferLike): DataView {
  if (buffer !== lastBuffer) {
    lastBuffer = buffer;
    lastView = new DataView(buffer);
  }
  return lastView;
}

function wordAt(bytes: Uint8Array, i: number): number {
  return (
    (bytes[i] as number) |
    ((bytes[i + 1] as number) << 8) |
    ((bytes[i + 2] as number) << 16) |
    ((bytes[i + 3] as number) << 24)
  );
}
