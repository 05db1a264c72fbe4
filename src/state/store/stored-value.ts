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
 * The version is the shard's sequence number of the write (S5). In an entry of a global index, it is that of the item. If the top bit of the
 * size is set, the stamp of a global table follows the version, as a u64 (replication/versions.ts).
 */
const HEADER_BYTES = 16;
const STAMPED_HEADER_BYTES = 24;
const STAMPED = 0x8000_0000;

export function encodeStoredValue(item: StoredItem, version: number, stamp = 0): Uint8Array {
  const header = stamp === 0 ? HEADER_BYTES : STAMPED_HEADER_BYTES;
  const value = allocateBytes(header + item.json.length);
  writeU32(value, 4, stamp === 0 ? item.size : item.size + STAMPED);
  writeU64(value, 8, version);
  if (stamp !== 0) writeU64(value, HEADER_BYTES, stamp);
  value.set(item.json, header);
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
  return {
    json: value.subarray(isStamped(value) ? STAMPED_HEADER_BYTES : HEADER_BYTES),
    size: sizeIn(value),
  };
}

/** The checksum in a stored value. It stands for the item when contents are compared. */
export function checksumIn(value: Uint8Array): number {
  return readU32(value, 0);
}

/** The size of the item by DynamoDB's rules, in bytes. */
export function sizeIn(value: Uint8Array): number {
  return readU32(value, 4) & ~STAMPED;
}

export function versionIn(value: Uint8Array): number {
  return readU64(value, 8);
}

/** 0: the item was written before its table had a replica. */
export function stampIn(value: Uint8Array): number {
  return isStamped(value) ? readU64(value, HEADER_BYTES) : 0;
}

function isStamped(value: Uint8Array): boolean {
  return (readU32(value, 4) & STAMPED) !== 0;
}
