/**
 * The checksum of a record in LMDB. It covers the key and then the value, so that a record in the wrong place fails as well. It is
 * MurmurHash3 x86_32 (Austin Appleby, public domain) over `bytes[start, end)`, continued from `previous`. Every step can be
 * inverted. Therefore, a change within four bytes is always found, and any other change is missed once in 2^32 cases.
 */
export function checksum(previous: number, bytes: Uint8Array, start: number, end: number): number {
  let h = previous;
  const blocks = start + ((end - start) & ~3);
  // A view reads words twice as fast, and making it takes as long as some hundred bytes do.
  const view = end - start < 512 ? undefined : new DataView(bytes.buffer, bytes.byteOffset, end);
  let k = 0;
  for (let i = start; i < blocks; i += 4) {
    k = view
      ? view.getInt32(i, true)
      : (bytes[i] as number) |
        ((bytes[i + 1] as number) << 8) |
        ((bytes[i + 2] as number) << 16) |
        ((bytes[i + 3] as number) << 24);
    k = Math.imul(k, 0xcc9e2d51);
    k = (k << 15) | (k >>> 17);
    h ^= Math.imul(k, 0x1b873593);
    h = (h << 13) | (h >>> 19);
    h = (Math.imul(h, 5) + 0xe6546b64) | 0;
  }
  k = 0;
  for (let i = end - 1; i >= blocks; i--) k = (k << 8) | (bytes[i] as number);
  k = Math.imul(k, 0xcc9e2d51);
  k = (k << 15) | (k >>> 17);
  h ^= Math.imul(k, 0x1b873593) ^ (end - start);
  h ^= h >>> 16;
  h = Math.imul(h, 0x85ebca6b);
  h ^= h >>> 13;
  h = Math.imul(h, 0xc2b2ae35);
  h ^= h >>> 16;
  return h >>> 0;
}
