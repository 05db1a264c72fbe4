/*
 * LMDB keeps a value of more than a page in adjacent pages, and finds these only among the newest few thousand free ones (options.ts). The
 * file would grow for ever beside older and scattered free pages. While there are many of them, such a value is therefore stored in
 * fragments of one page (E15). A stub takes its place:
 *
 *     stub       the value's key                        length u32 · the checksum of each fragment, u32 · its own checksum, inverted
 *     fragment   ff ff ff ff · that key · number u16    a part of the value · checksum
 *
 * Both are records with digests. The checksum of an ordinary record is not inverted, so that no value can pass for a stub.
 */
import { checksum } from './checksum.ts';
import { CHECKSUM_BYTES } from './options.ts';
import { HEAD_BYTES, PAGE_BYTES } from './page-format.ts';

export interface Stub {
  /** The length of the whole value. */
  readonly length: number;
  readonly checksums: readonly number[];
}

export const FRAGMENT_BYTES = PAGE_BYTES - HEAD_BYTES - CHECKSUM_BYTES;
/** The keys of the engine's users are below this. */
export const FRAGMENTS = Uint8Array.of(0xff, 0xff, 0xff, 0xff);
const LENGTH_BYTES = 4;
const NUMBER_BYTES = 2;
const FRAGMENTS_MAX = 2 ** (8 * NUMBER_BYTES);

export function hasFragments(valueBytes: number): boolean {
  return valueBytes > FRAGMENT_BYTES && valueBytes <= FRAGMENTS_MAX * FRAGMENT_BYTES;
}

/** Whether a key is that of a fragment, or a bound behind the first one. */
export function isAmongFragments(key: Uint8Array): boolean {
  return key[0] === 0xff && key[1] === 0xff && key[2] === 0xff && key[3] === 0xff;
}

export function fragmentKey(key: Uint8Array, number: number): Uint8Array {
  const result = new Uint8Array(FRAGMENTS.length + key.length + NUMBER_BYTES);
  result.set(FRAGMENTS);
  result.set(key, FRAGMENTS.length);
  result[result.length - 2] = number >> 8;
  result[result.length - 1] = number;
  return result;
}

/** The key of the value that a record belongs to. */
export function owningKey(key: Uint8Array): Uint8Array {
  return isAmongFragments(key) ? key.subarray(FRAGMENTS.length, -NUMBER_BYTES) : key;
}

/** Returns the stub with its checksum. */
export function encodeStub(key: Uint8Array, { length, checksums }: Stub): Buffer {
  const stored = Buffer.alloc(stubBytes(length));
  let at = stored.writeUInt32BE(length);
  for (const sum of checksums) at = stored.writeUInt32BE(sum, at);
  stored.writeUInt32BE(stubChecksum(key, stored, at), at);
  return stored;
}

/** Takes a record with its checksum, which may be in a longer buffer. Returns undefined unless it is an intact stub. */
export function decodeStub(
  key: Uint8Array,
  stored: Uint8Array,
  bytes = stored.length,
): Stub | undefined {
  if (bytes < LENGTH_BYTES) return undefined;
  const length = u32(stored, 0);
  if (bytes !== stubBytes(length) || !hasFragments(length)) return undefined;
  const end = bytes - CHECKSUM_BYTES;
  if (u32(stored, end) !== stubChecksum(key, stored, end)) return undefined;
  const checksums: number[] = [];
  for (let at = LENGTH_BYTES; at < end; at += CHECKSUM_BYTES) checksums.push(u32(stored, at));
  return { length, checksums };
}

/** The size of the stub of a value of this length. */
export function stubBytes(length: number): number {
  return LENGTH_BYTES + CHECKSUM_BYTES * (Math.ceil(length / FRAGMENT_BYTES) + 1);
}

function stubChecksum(key: Uint8Array, stored: Uint8Array, end: number): number {
  return ~checksum(checksum(0, key, 0, key.length), stored, 0, end) >>> 0;
}

/** Every overwritten record is examined, for which a DataView would take too long to make. */
function u32(bytes: Uint8Array, at: number): number {
  let number = 0;
  for (let i = at; i < at + 4; i++) number = 256 * number + (bytes[i] as number);
  return number;
}
