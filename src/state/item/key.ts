import {
  allocateKey,
  type Hash64,
  hash64,
  hexU32,
  MalformedError,
  readU32,
  utf8,
  utf8Text,
  writeU32,
} from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import { decodeOrderedNumber, encodeOrderedNumber } from './ordered-number.ts';
import type { AttributeValue, KeyType } from './value.ts';

/**
 * The format of storage keys, which define the position of an item in the ordered keys of the cluster:
 *
 *     table id, u32 · hash of the partition key, u64 · length of the partition key, u16 · partition key · sort key
 *
 * A range of hashes in a table is therefore one contiguous range of keys. Items with the same partition key are next to each other
 * in the order of their sort keys. A key can be decoded without the schema of the table. It has at most 14 + 2,048 + 1,024 bytes.
 */
export const HASH_OFFSET = 4;
export const LENGTH_OFFSET = 12;
export const PARTITION_OFFSET = 14;

const U32 = 0x1_0000_0000;
const NOTHING = new Uint8Array(0);

export interface ItemKey {
  /** The key values as encoded by {@link encodeKeyValue}. Only tables with a sort key have `sort`. */
  readonly partition: Uint8Array;
  readonly sort: Uint8Array | undefined;
  /** The hash of `partition`. */
  readonly hash: Hash64;
}

/** The position of all items with one partition key, which also determines their shard, except in a global index (bound.ts). */
export interface StoragePlace {
  readonly table: number;
  /** The hash of the partition key. */
  readonly hash: Hash64;
}

export interface StorageKeyParts extends StoragePlace {
  /** Views of the key. `sort` is empty only if the table has no sort key. */
  readonly partition: Uint8Array;
  readonly sort: Uint8Array;
}

/**
 * Encodes a key value so that the order of the bytes is DynamoDB's order within a type: strings by their UTF-8 bytes, numbers by
 * value, and binaries by their bytes.
 */
export function encodeKeyValue(value: AttributeValue): Uint8Array {
  switch (value.type) {
    case 'S':
      return utf8(value.value);
    case 'N':
      return encodeOrderedNumber(value.value);
    case 'B':
      return value.value;
    default:
      throw new InvariantError(`a key value cannot be of type ${value.type}`);
  }
}

/** The inverse of {@link encodeKeyValue}. A binary is a view of `bytes`. */
export function decodeKeyValue(bytes: Uint8Array, type: KeyType): AttributeValue {
  switch (type) {
    case 'S':
      return { type, value: utf8Text(bytes) };
    case 'N':
      return { type, value: decodeOrderedNumber(bytes) };
    case 'B':
      return { type, value: bytes };
  }
}

export function makeItemKey(partition: Uint8Array, sort?: Uint8Array): ItemKey {
  return { partition, sort, hash: hash64(partition) };
}

export function storageKey(tableId: number, key: ItemKey): Uint8Array {
  return build(tableId, key, key.sort);
}

/** Returns the common prefix of the storage keys of all items with this partition key. */
export function partitionPrefix(tableId: number, key: ItemKey): Uint8Array {
  return build(tableId, key, undefined);
}

/** Decodes a storage key. Throws if {@link storageKey} did not make it. */
export function splitStorageKey(key: Uint8Array): StorageKeyParts {
  const end = partitionEnd(key);
  const { table, hash } = storagePlace(key);
  return { table, hash, partition: key.subarray(PARTITION_OFFSET, end), sort: key.subarray(end) };
}

/** Returns the part of a storage key that determines its shard. Throws like {@link splitStorageKey}. */
export function storagePlace(key: Uint8Array): StoragePlace {
  partitionEnd(key);
  const hash = { high: readU32(key, HASH_OFFSET), low: readU32(key, HASH_OFFSET + 4) };
  return { table: readU32(key, 0), hash };
}

/** Returns the sort key within a storage key as a view. It is empty if the table has no sort key. */
export function sortKeyIn(key: Uint8Array): Uint8Array {
  const end = partitionEnd(key);
  return end === key.length ? NOTHING : key.subarray(end);
}

/** The length of the prefix that all storage keys with this partition key have. */
export function partitionEnd(key: Uint8Array): number {
  const length = ((key[LENGTH_OFFSET] as number) << 8) | (key[LENGTH_OFFSET + 1] as number);
  const end = PARTITION_OFFSET + length;
  if (key.length < PARTITION_OFFSET || key.length < end) {
    throw new MalformedError(`not a storage key: ${key.length} bytes`);
  }
  return end;
}

/**
 * Returns a bound that is at or before every storage key of the table with this hash or a higher one, and after every key with a
 * lower hash.
 */
export function hashBound(tableId: number, hash: Hash64): Uint8Array {
  const bound = new Uint8Array(LENGTH_OFFSET);
  writeTableAndHash(bound, tableId, hash);
  return bound;
}

/** Returns a bound after every storage key of the table and before those of the next table. */
export function tableEnd(tableId: number): Uint8Array {
  const end = new Uint8Array(HASH_OFFSET);
  writeU32(end, 0, tableId);
  return successor(end);
}

/** Returns the smallest key after all keys that begin with `prefix`. The prefix must not consist of ff bytes only. */
export function successor(prefix: Uint8Array): Uint8Array {
  let end = prefix.length;
  while (end > 0 && prefix[end - 1] === 0xff) end--;
  if (end === 0) throw new RangeError('nothing comes after a prefix of ff bytes');
  const next = prefix.slice(0, end);
  next[end - 1] = (next[end - 1] as number) + 1;
  return next;
}

export function compareHash(a: Hash64, b: Hash64): number {
  return a.high === b.high ? a.low - b.low : a.high - b.high;
}

export const HASH_TEXT = /^[0-9a-f]{16}$/;

/** Returns 16 lower-case hexadecimal digits. Their order as text is the order of the hashes. */
export function hashToHex(hash: Hash64): string {
  return hexU32(hash.high) + hexU32(hash.low);
}

/** The inverse of {@link hashToHex}. Throws RangeError for any other text. */
export function hashFromHex(text: string): Hash64 {
  if (!HASH_TEXT.test(text)) throw new RangeError(`not a hash: ${text}`);
  return {
    high: Number.parseInt(text.slice(0, 8), 16),
    low: Number.parseInt(text.slice(8), 16),
  };
}

function build(tableId: number, key: ItemKey, sort: Uint8Array | undefined): Uint8Array {
  const { partition, hash } = key;
  if (partition.length > 0xffff)
    throw new RangeError(`a partition key of ${partition.length} bytes`);
  const bytes = allocateKey(PARTITION_OFFSET + partition.length + (sort?.length ?? 0));
  writeTableAndHash(bytes, tableId, hash);
  bytes[LENGTH_OFFSET] = partition.length >> 8;
  bytes[LENGTH_OFFSET + 1] = partition.length;
  bytes.set(partition, PARTITION_OFFSET);
  if (sort) bytes.set(sort, PARTITION_OFFSET + partition.length);
  return bytes;
}

function writeTableAndHash(target: Uint8Array, tableId: number, hash: Hash64): void {
  if (!Number.isInteger(tableId) || tableId < 0 || tableId >= U32) {
    throw new RangeError(`table id ${tableId}`);
  }
  writeU32(target, 0, tableId);
  writeU32(target, HASH_OFFSET, hash.high);
  writeU32(target, HASH_OFFSET + 4, hash.low);
}
