import { murmur3 } from '../../base/bytes/index.ts';
import { CompactItem, jsonLengthOf } from './compact/compact-item.ts';
import { afterValue, afterVarint, LIST, MAP } from './compact-format.ts';
import { equalValues } from './compare.ts';
import type { StoredItem } from './operation.ts';
import { decodeStoredItem } from './stored-item.ts';

/** Whether both have the same attributes, in any order. */
export function isSameItem(a: StoredItem, b: StoredItem): boolean {
  if (a.size !== b.size || jsonLengthOf(a) !== jsonLengthOf(b)) return false;
  // Equal values are stored as the same bytes in any order. This spares nearly all updates that keep the size from being parsed.
  const areCompact = a instanceof CompactItem && b instanceof CompactItem;
  if (areCompact ? sumOfLeaves(a) !== sumOfLeaves(b) : !mayBePermutation(a.json, b.json))
    return false;
  const asMap = ({ json }: StoredItem) => ({ type: 'M', value: decodeStoredItem(json) }) as const;
  return equalValues(asMap(a), asMap(b));
}

/** Sums the hashes of all values other than lists and maps. */
function sumOfLeaves({ bytes, start }: CompactItem): number {
  let sum = 0;
  for (let at = start, next = 0; at < bytes.length; at = next) {
    const tag = bytes[at];
    if (tag === LIST) next = afterVarint(bytes, at + 1);
    else if (tag === MAP) next = afterVarint(bytes, afterVarint(bytes, at + 1));
    else {
      next = afterValue(bytes, at, bytes.length);
      sum = (sum + murmur3(0, bytes, at, next)) | 0;
    }
  }
  return sum;
}

function mayBePermutation(a: Uint8Array, b: Uint8Array): boolean {
  let difference = 0;
  for (let i = 0; i < a.length; i++) {
    const x = a[i] as number;
    const y = b[i] as number;
    if (x !== y) difference = (difference + x * x * x - y * y * y) | 0;
  }
  return difference === 0;
}
