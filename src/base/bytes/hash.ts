/** A 64-bit hash as two unsigned 32-bit halves. In V8, calculating with BigInt takes tens of times longer. */
export interface Hash64 {
  readonly high: number;
  readonly low: number;
}

// MurmurHash3 x86_32 (Austin Appleby, public domain) with two seeds. It is not safe against clients that choose their keys. This
// does not matter here: it only distributes keys over shards, and a shard with too much load is split.
const SEED_HIGH = 0x9747b28c;
const SEED_LOW = 0x5bd1e995;

export function hash64(bytes: Uint8Array): Hash64 {
  return { high: hash32(bytes, SEED_HIGH), low: hash32(bytes, SEED_LOW) };
}

/** Returns a 32-bit hash for tables in memory. With a random seed, clients cannot choose keys that collide. */
export function hash32(bytes: Uint8Array, seed: number): number {
  return murmur3(seed, bytes, 0, bytes.length);
}

/** Hashes `bytes[start, end)`. The seed may be the hash of what comes before. */
export function murmur3(seed: number, bytes: Uint8Array, start: number, end: number): number {
  // A view reads words twice as fast, and making it takes as long as some hundred bytes do.
  if (end - start >= 512)
    return murmur3In(seed, new DataView(bytes.buffer, bytes.byteOffset, end), start, end) >>> 0;
  let h = seed | 0;
  const blocks = start + ((end - start) & ~3);
  for (let i = start; i < blocks; i += 4) {
    const block =
      (bytes[i] as number) |
      ((bytes[i + 1] as number) << 8) |
      ((bytes[i + 2] as number) << 16) |
      ((bytes[i + 3] as number) << 24);
    // This is `mixBlock`, written out, since calls are dear until V8 has optimised the loop.
    const k = Math.imul(block, 0xcc9e2d51);
    h ^= Math.imul((k << 15) | (k >>> 17), 0x1b873593);
    h = (Math.imul((h << 13) | (h >>> 19), 5) + (0xe6546b64 | 0)) | 0;
  }
  let rest = 0;
  for (let i = end - 1; i >= blocks; i--) rest = (rest << 8) | (bytes[i] as number);
  return finalMix(h ^ scrambleBlock(rest) ^ (end - start)) >>> 0;
}

/** {@link murmur3} through a view that the caller keeps. The result is signed, which V8 need not allocate. */
export function murmur3In(seed: number, view: DataView, start: number, end: number): number {
  let h = seed | 0;
  let at = start;
  for (; at + 16 <= end; at += 16) {
    h = mixBlock(h, view.getInt32(at, true));
    h = mixBlock(h, view.getInt32(at + 4, true));
    h = mixBlock(h, view.getInt32(at + 8, true));
    h = mixBlock(h, view.getInt32(at + 12, true));
  }
  for (; at + 4 <= end; at += 4) h = mixBlock(h, view.getInt32(at, true));
  let rest = 0;
  for (let i = end - 1; i >= at; i--) rest = (rest << 8) | view.getUint8(i);
  return finalMix(h ^ scrambleBlock(rest) ^ (end - start));
}

function scrambleBlock(block: number): number {
  const k = Math.imul(block, 0xcc9e2d51);
  return Math.imul((k << 15) | (k >>> 17), 0x1b873593);
}

function mixBlock(hash: number, block: number): number {
  const h = hash ^ scrambleBlock(block);
  return (Math.imul((h << 13) | (h >>> 19), 5) + (0xe6546b64 | 0)) | 0;
}

const LAST_BLOCK = new Uint8Array(16);

/** Returns an initial state for {@link mix128}. */
export function state128(): Uint32Array {
  return new Uint32Array(4);
}

/**
 * Mixes `bytes` into a state of 128 bits. This is MurmurHash3 x86_128, started with the given state. The last block is padded with
 * zeros, and the length is mixed in, so that different lengths give different results. For given bytes, different states stay
 * different.
 */
export function mix128(state: Uint32Array, bytes: Uint8Array): void {
  let h1 = state[0] as number;
  let h2 = state[1] as number;
  let h3 = state[2] as number;
  let h4 = state[3] as number;
  const { length } = bytes;
  // The words and rotations are written out, since calls are dear until V8 has optimised the loop.
  for (let i = 0; i < length; i += 16) {
    let from = bytes;
    let at = i;
    if (i + 16 > length) {
      from = LAST_BLOCK;
      at = 0;
      for (let j = 0; j < 16; j++) from[j] = i + j < length ? (bytes[i + j] as number) : 0;
    }
    const k1 = Math.imul(
      (from[at] as number) |
        ((from[at + 1] as number) << 8) |
        ((from[at + 2] as number) << 16) |
        ((from[at + 3] as number) << 24),
      0x239b961b,
    );
    h1 ^= Math.imul((k1 << 15) | (k1 >>> 17), 0xab0e9789);
    h1 = (Math.imul(((h1 << 19) | (h1 >>> 13)) + h2, 5) + 0x561ccd1b) | 0;
    const k2 = Math.imul(
      (from[at + 4] as number) |
        ((from[at + 5] as number) << 8) |
        ((from[at + 6] as number) << 16) |
        ((from[at + 7] as number) << 24),
      0xab0e9789,
    );
    h2 ^= Math.imul((k2 << 16) | (k2 >>> 16), 0x38b34ae5);
    h2 = (Math.imul(((h2 << 17) | (h2 >>> 15)) + h3, 5) + 0x0bcaa747) | 0;
    const k3 = Math.imul(
      (from[at + 8] as number) |
        ((from[at + 9] as number) << 8) |
        ((from[at + 10] as number) << 16) |
        ((from[at + 11] as number) << 24),
      0x38b34ae5,
    );
    h3 ^= Math.imul((k3 << 17) | (k3 >>> 15), 0xa1e38b93);
    h3 = (Math.imul(((h3 << 15) | (h3 >>> 17)) + h4, 5) + 0x96cd1c35) | 0;
    const k4 = Math.imul(
      (from[at + 12] as number) |
        ((from[at + 13] as number) << 8) |
        ((from[at + 14] as number) << 16) |
        ((from[at + 15] as number) << 24),
      0xa1e38b93,
    );
    h4 ^= Math.imul((k4 << 18) | (k4 >>> 14), 0x239b961b);
    h4 = (Math.imul(((h4 << 13) | (h4 >>> 19)) + h1, 5) + 0x32ac3b17) | 0;
  }
  h1 ^= length;
  h2 ^= length;
  h3 ^= length;
  h4 ^= length;
  h1 = (h1 + h2 + h3 + h4) | 0;
  h2 = finalMix(h2 + h1);
  h3 = finalMix(h3 + h1);
  h4 = finalMix(h4 + h1);
  h1 = finalMix(h1);
  h1 = (h1 + h2 + h3 + h4) | 0;
  state[0] = h1;
  state[1] = h2 + h1;
  state[2] = h3 + h1;
  state[3] = h4 + h1;
}

function finalMix(lane: number): number {
  let h = lane ^ (lane >>> 16);
  h = Math.imul(h, 0x85ebca6b);
  h ^= h >>> 13;
  h = Math.imul(h, 0xc2b2ae35);
  return h ^ (h >>> 16);
}
