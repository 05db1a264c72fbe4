import { compareBytes, fromHex, type Hash64, toHex } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import {
  compareHash,
  HASH_OFFSET,
  hashBound,
  hashFromHex,
  LENGTH_OFFSET,
  PARTITION_OFFSET,
  partitionEnd,
  successor,
} from './key.ts';

// The bound between two shards is a prefix of a storage key, written in hexadecimal digits and without the table. It is a hash, except that a
// **long bound** in the table of a global index continues with
//
//     length of the partition key, u16 · the whole partition key · as much of the sort key as separates two entries
//
// The texts of bounds compare as their keys do. Long ones contain users' data, so that they are never shown or logged (I12).

export const HASH_DIGITS = 16;
/** The number of bytes that a bound may have after its hash. Entries that differ only beyond them stay in one shard. */
export const BOUND_REST_BYTES_MAX = 256;

const BOUND_KEY_BYTES_MAX = LENGTH_OFFSET + BOUND_REST_BYTES_MAX;
const LENGTH_BYTES = PARTITION_OFFSET - LENGTH_OFFSET;
const BOUND_TEXT = /^(?:[0-9a-f]{2}){8,}$/;

export interface Bound extends Hash64 {
  /** The bytes after the hash. Undefined unless the bound is long. */
  readonly rest: Uint8Array | undefined;
}

export function isLongBound(text: string): boolean {
  return text.length > HASH_DIGITS;
}

export function isBound(text: string): boolean {
  const restBytes = (text.length - HASH_DIGITS) / 2;
  if (restBytes > BOUND_REST_BYTES_MAX || !BOUND_TEXT.test(text)) return false;
  if (restBytes === 0) return true;
  const length = Number.parseInt(text.slice(HASH_DIGITS, HASH_DIGITS + 2 * LENGTH_BYTES), 16);
  return length > 0 && restBytes >= LENGTH_BYTES + length;
}

/** The 16 digits with which a bound begins. */
export function hashOfBound(text: string): string {
  return text.slice(0, HASH_DIGITS);
}

/** Throws RangeError if the text is no bound. */
export function parseBound(text: string): Bound {
  const { high, low } = hashFromHex(hashOfBound(text));
  if (!isLongBound(text)) return { high, low, rest: undefined };
  if (!isBound(text)) throw new RangeError(`not a bound: ${text.length} characters`);
  return { high, low, rest: fromHex(text.slice(HASH_DIGITS)) };
}

/** The first key of the table that is not below the bound. That of a long bound is a valid storage key. */
export function boundKey(table: number, bound: Bound): Uint8Array {
  const place = hashBound(table, bound);
  if (!bound.rest) return place;
  const key = new Uint8Array(LENGTH_OFFSET + bound.rest.length);
  key.set(place);
  key.set(bound.rest, LENGTH_OFFSET);
  return key;
}

/** The lowest valid storage key of the table that is not below the bound. */
export function lowestKeyFrom(table: number, bound: Bound): Uint8Array {
  return boundKey(table, { ...bound, rest: bound.rest ?? new Uint8Array(LENGTH_BYTES) });
}

/**
 * Whether an item lies below a bound. Its storage key may be left out only for the item of a table: if the bound divides the hash, a guess
 * would silently choose a sibling shard.
 */
export function isBelow(bound: Bound, hash: Hash64, key?: Uint8Array): boolean {
  const order = compareHash(hash, bound);
  if (order !== 0 || !bound.rest) return order < 0;
  if (!key) throw new InvariantError('a hash alone was looked up where a bound divides it');
  return compareBytes(key.subarray(LENGTH_OFFSET), bound.rest) < 0;
}

/** The length of the shortest prefix of `upper` that is a bound above `lower`, which has the same hash. Undefined: it would be too long. */
export function separatingLength(lower: Uint8Array, upper: Uint8Array): number | undefined {
  let common = LENGTH_OFFSET;
  while (common < lower.length && lower[common] === upper[common]) common++;
  const length = Math.max(common + 1, partitionEnd(upper));
  return length <= BOUND_KEY_BYTES_MAX ? length : undefined;
}

/** The text of the bound that is the prefix of a storage key with this length. By default, that is its hash. */
export function boundIn(key: Uint8Array, length = LENGTH_OFFSET): string {
  return toHex(key.subarray(HASH_OFFSET, length));
}

/** The first key after all those that no bound can separate from this storage key. Without `mayBeLong`, they are those with its hash. */
export function afterInseparable(key: Uint8Array, mayBeLong: boolean): Uint8Array {
  if (!mayBeLong || partitionEnd(key) > BOUND_KEY_BYTES_MAX)
    return successor(key.subarray(0, LENGTH_OFFSET));
  if (key.length >= BOUND_KEY_BYTES_MAX) return successor(key.subarray(0, BOUND_KEY_BYTES_MAX));
  return Uint8Array.of(...key, 0);
}

/** The hash after that of a bound. It is empty after the last one, like the end of a range. */
export function hashAfter(text: string): string {
  const next = (BigInt(`0x${hashOfBound(text)}`) + 1n).toString(16).padStart(HASH_DIGITS, '0');
  return next.length > HASH_DIGITS ? '' : next;
}
