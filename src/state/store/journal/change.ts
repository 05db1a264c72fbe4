import { decodeStoredItem, equalValues, jsonLengthOf, type StoredItem } from '../../item/index.ts';
import type { StreamSettings } from '../settings.ts';
import type { Change } from './record.ts';

/** What a stream keeps of a write. Undefined: the item has the same value as before, in another order (Y2). */
export function changeFor(
  { hasOldImages, hasNewImages }: StreamSettings,
  { key, version, isByService }: Pick<Change, 'key' | 'version' | 'isByService'>,
  before: StoredItem | undefined,
  after: StoredItem | undefined,
): Change | undefined {
  if (before && after && isSameItem(before, after)) return undefined;
  const old = hasOldImages ? before : undefined;
  const next = hasNewImages ? after : undefined;
  return {
    key,
    version,
    isByService,
    existed: before !== undefined,
    exists: after !== undefined,
    size: (old?.size ?? 0) + (next?.size ?? 0),
    oldImage: old?.json,
    newImage: next?.json,
  };
}

/** Whether both have the same attributes, in any order. */
export function isSameItem(a: StoredItem, b: StoredItem): boolean {
  if (a.size !== b.size || jsonLengthOf(a) !== jsonLengthOf(b)) return false;
  if (!mayBePermutation(a.json, b.json)) return false;
  const asMap = ({ json }: StoredItem) => ({ type: 'M', value: decodeStoredItem(json) }) as const;
  return equalValues(asMap(a), asMap(b));
}

/** Equal values are stored as the same bytes in any order. This spares nearly all updates that keep the size from being parsed. */
function mayBePermutation(a: Uint8Array, b: Uint8Array): boolean {
  let difference = 0;
  for (let i = 0; i < a.length; i++) {
    const x = a[i] as number;
    const y = b[i] as number;
    if (x !== y) difference = (difference + x * x * x - y * y * y) | 0;
  }
  return difference === 0;
}
