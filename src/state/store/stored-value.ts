import {
  allocateBytes,
  crc32c,
  readU32,
  readU64,
  writeU32,
  writeU64,
} from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import type { StoredItem } from '../item/index.ts';

/**
 * An item as a value of the engine (E4): a header of 16 bytes, and the JSON that a plain GetItem answers with.
 *
 *     crc32c of everything after it, u32 · size by DynamoDB's rules, u32 · version, u64 · JSON
 *
 * The version is the shard's sequence number of the write (S5). In an entry of a global index, it is that of the item.
 */
const HEADER_BYTES = 16;

export function encodeStoredValue(item: StoredItem, version: number): Uint8Array {
  const value = allocateBytes(HEADER_BYTES + item.json.length);
  writeU32(value, 4, item.size);
  writeU64(value, 8, version);
  value.set(item.json, HEADER_BYTES);
  writeU32(value, 0, crc32c(value, 0, 4));
  return value;
}

/** Throws if the checksum does not match, so that damaged data is never served. The JSON is a view of `value`. */
export function decodeStoredValue(value: Uint8Array): StoredItem {
  if (value.length < HEADER_BYTES || checksumIn(value) !== crc32c(value, 0, 4)) {
    throw new InvariantError(`a stored item of ${value.length} bytes fails its checksum`);
  }
  return uncheckedItem(value);
}

/** The item of a value that is only replaced, and neither served nor evaluated. */
export function uncheckedItem(value: Uint8Array): StoredItem {
  return { json: value.subarray(HEADER_BYTES), size: sizeIn(value) };
}

/** The checksum in a stored value. It stands for the item when contents are compared. */
export function checksumIn(value: Uint8Array): number {
  return readU32(value, 0);
}

/** The size of the item by DynamoDB's rules, in bytes. */
export function sizeIn(value: Uint8Array): number {
  return readU32(value, 4);
}

export function versionIn(value: Uint8Array): number {
  return readU64(value, 8);
}
