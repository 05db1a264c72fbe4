import type { SliceLimits } from '../../../base/budgets/index.ts';
import { afterKey } from '../../../base/bytes/index.ts';
import {
  type LentRecord,
  type Range,
  type Reader,
  SLICE_DELETED_MAX,
} from '../../../storage/engine/index.ts';
import { inTable } from '../backups/cuts.ts';
import { storageKeyOf } from '../keys.ts';

/** A slice is read and then compressed or sent at once, which should not take much longer than a request. */
export const ITEM_SLICE: SliceLimits = { items: 250, bytes: 128 * 1024 };

/**
 * Reads the beginning of a range, with the keys that its items have in `table`. `read` must copy what it keeps of a record, and returns the
 * size of that, too. `next` is the key at which to resume, and undefined at the end of the range.
 */
export function sliceOf<Item>(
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
