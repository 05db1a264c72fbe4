import { allocateBytes, writeU32 } from '../../../base/bytes/index.ts';
import { afterVarint, putVarint, varintAt, varintBytes } from '../../../state/item/index.ts';
import type { FilledEntry, GlobalEntry } from '../../../state/store/index.ts';
import { type KeyVersion, runItemOf, storedItemIn } from '../../backups/index.ts';

/*
 * An entry of a new index, as a record of a sort:
 *
 *     key     low bits of the hash's first byte · its other seven bytes · its first byte · rest of the entry's storage key
 *     stamp   version of the item
 *     item    number of the part · length of the next · storage key of the item · attributes of the entry, as in run-item.ts
 *
 * In the plain order of their keys, the entries of all nodes would go to one shard after the other, and one group would do all the work.
 * The key of a record therefore divides the hashes into 64 equal ranges, which advance together. Each of them is in order.
 */

const LOW_BITS = 0xff >>> 6;
/** The position of the hash in a storage key, and its length. */
const HASH_AT = 4;
const HASH_BYTES = 8;

/** The item from which an entry was made, and the number of the part of a round that has read it. */
export interface Origin {
  readonly part: number;
  readonly itemKey: Uint8Array;
}

export function recordOf(entry: FilledEntry, part: number): KeyVersion {
  const { key: storageKey, version, item, itemKey } = entry;
  const key = allocateBytes(storageKey.length - HASH_AT + 1);
  const first = storageKey[HASH_AT] as number;
  key[0] = first & LOW_BITS;
  for (let i = 1; i < HASH_BYTES; i++) key[i] = storageKey[HASH_AT + i] as number;
  key[HASH_BYTES] = first;
  key.set(storageKey.subarray(HASH_AT + HASH_BYTES), HASH_BYTES + 1);
  const content = runItemOf(item);
  const start = varintBytes(part) + varintBytes(itemKey.length);
  const bytes = allocateBytes(start + itemKey.length + content.length);
  putVarint(bytes, putVarint(bytes, 0, part), itemKey.length);
  bytes.set(itemKey, start);
  bytes.set(content, start + itemKey.length);
  return { key, stamp: version, size: item.size, item: bytes };
}

export function originOf({ item }: KeyVersion): Origin {
  const lengthAt = afterVarint(item, 0);
  const start = afterVarint(item, lengthAt);
  return {
    part: varintAt(item, 0),
    itemKey: item.subarray(start, start + varintAt(item, lengthAt)),
  };
}

export function entryIn(record: KeyVersion, index: number): GlobalEntry {
  const { key, stamp, size, item } = record;
  const storageKey = allocateBytes(key.length - 1 + HASH_AT);
  writeU32(storageKey, 0, index);
  storageKey[HASH_AT] = key[HASH_BYTES] as number;
  for (let i = 1; i < HASH_BYTES; i++) storageKey[HASH_AT + i] = key[i] as number;
  storageKey.set(key.subarray(HASH_BYTES + 1), HASH_AT + HASH_BYTES);
  const lengthAt = afterVarint(item, 0);
  const content = item.subarray(afterVarint(item, lengthAt) + varintAt(item, lengthAt));
  return { index, key: storageKey, version: stamp, item: storedItemIn({ item: content, size }) };
}
