import type { SliceLimits } from '../../../base/budgets/index.ts';
import { afterKey, ByteReader, ByteWriter, copyBytes } from '../../../base/bytes/index.ts';
import {
  type LentRecord,
  type Range,
  type Reader,
  SLICE_DELETED_MAX,
} from '../../../storage/engine/index.ts';
import {
  CompactItem,
  EarlierLayouts,
  jsonLengthOf,
  readList,
  readStoredItem,
  writeStoredItem,
} from '../../item/index.ts';
import { inTable } from '../backups/cuts.ts';
import { storageKeyOf } from '../keys.ts';
import { type Layouts, openStoredValue, type RawItem, versionIn } from '../stored-value.ts';

/** A slice is read and then sent at once, which should not take much longer than a request. */
export const ITEM_SLICE: SliceLimits = { items: 250, bytes: 128 * 1024 };

/**
 * Reads the beginning of a range, with the keys that its items have in `table`. `read` must copy what it keeps of a record, and returns the
 * size of that, too. `next` is the key at which to resume, and undefined at the end of the range.
 */
export function readSlice<Item>(
  state: Reader,
  range: Range,
  table: number,
  limits: SliceLimits,
  read: (key: Uint8Array, record: LentRecord) => readonly [Item, number],
): { readonly items: Item[]; readonly next: Uint8Array | undefined; readonly bytes: number } {
  const items: Item[] = [];
  const keyOf = (engineKey: Uint8Array) => inTable(table, storageKeyOf(engineKey));
  const cursor = state.range({ ...range, deletedMax: SLICE_DELETED_MAX });
  try {
    for (let bytes = 0; ; ) {
      const record = cursor.lend();
      if (!record)
        return { items, next: cursor.pausedAt && afterKey(keyOf(cursor.pausedAt)), bytes };
      const key = keyOf(record.key());
      if (items.length >= limits.items || bytes >= limits.bytes) return { items, next: key, bytes };
      const [item, size] = read(key, record);
      items.push(item);
      bytes += key.length + size;
    }
  } finally {
    cursor.close();
  }
}

/** A `read` for {@link readSlice} that verifies the checksum and converts nothing. The size is that of the JSON. */
export function rawItemReader(layouts: Layouts) {
  return (key: Uint8Array, { bytes, start, end }: LentRecord): [RawItem, number] => {
    const value = copyBytes(bytes, start, end);
    const item = openStoredValue(value, layouts);
    return [{ key, version: versionIn(value), item }, jsonLengthOf(item)];
  };
}

/** The form in which items go to a worker. It needs no dictionary, and has each layout once. */
export function encodeRawItems(items: readonly RawItem[]): Uint8Array {
  const lengthOf = ({ key, item }: RawItem) =>
    key.length + (item instanceof CompactItem ? item.bytes : item.json).length + 32;
  const writer = new ByteWriter(items.reduce((sum, one) => sum + lengthOf(one), 1024));
  const earlier = new EarlierLayouts();
  writer.varint(items.length);
  for (const { key, version, item } of items)
    writeStoredItem(writer.bytes(key).varint(version), item, earlier);
  return writer.view();
}

/** The bytes are views. */
export function decodeRawItems(bytes: Uint8Array): RawItem[] {
  const reader = new ByteReader(bytes);
  const earlier = new EarlierLayouts();
  return readList(reader, () => ({
    key: reader.bytes(),
    version: reader.varint(),
    item: readStoredItem(reader, earlier),
  }));
}
