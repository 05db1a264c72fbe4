import { allocateBytes } from '../../base/bytes/index.ts';
import {
  afterVarint,
  CompactItem,
  Layout,
  putVarint,
  type StoredItem,
  varintAt,
  varintBytes,
} from '../../state/item/index.ts';
import type { KeyVersion } from './runs.ts';

/*
 * The item of a record is JSON, which begins with a brace. In the runs of an import that has begun with `shared-imports`, it may be
 * compact instead:
 *
 *     0 · length of the JSON · length of the layout · layout · values
 *
 * Each record has its own layout, so that sorting and merging need not look into it.
 */

const COMPACT = 0;

/** Encodes the item in the form that it has: see `formForReceiver`. */
export function runItemOf(item: StoredItem): Uint8Array {
  if (!(item instanceof CompactItem)) return item.json;
  const { jsonLength, values } = item;
  const layout = item.layout.bytes;
  const start = 1 + varintBytes(jsonLength) + varintBytes(layout.length);
  const bytes = allocateBytes(start + layout.length + values.length);
  bytes[0] = COMPACT;
  putVarint(bytes, putVarint(bytes, 1, jsonLength), layout.length);
  bytes.set(layout, start);
  bytes.set(values, start + layout.length);
  return bytes;
}

/** The bytes are views. They are not validated, since the checksum of their file proves that they are what was written. */
export function storedItemIn({ item, size }: Pick<KeyVersion, 'item' | 'size'>): StoredItem {
  if (item[0] !== COMPACT) return { json: item, size };
  const lengthAt = afterVarint(item, 1);
  const start = afterVarint(item, lengthAt);
  const end = start + varintAt(item, lengthAt);
  return new CompactItem(size, varintAt(item, 1), new Layout(item.subarray(start, end)), item, end);
}
