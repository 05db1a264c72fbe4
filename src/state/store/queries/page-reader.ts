import { afterKey } from '../../../base/bytes/index.ts';
import { InvariantError } from '../../../base/invariant/index.ts';
import {
  type Cursor,
  type LentRecord,
  type Reader,
  SLICE_DELETED_MAX,
  type Wanted,
} from '../../../storage/engine/index.ts';
import {
  encodeIndexPlace,
  PageCollector,
  type PageOperation,
  type PageOutcome,
  returnedItems,
  type StoredItem,
} from '../../item/index.ts';
import { itemKey, storageKeyOf } from '../keys.ts';
import { type Layouts, openDeferred, verifyDeferred } from '../stored-value.ts';

// One slice must stay under 5 ms (E7). Reading takes up to 4 µs a KB, parsing for a filter 10 µs a KB, and the last item of a
// slice may have 400 KB.
const SLICE_ITEMS = 400;
/** An item of a local index takes a lookup of its own. */
const INDEX_SLICE_ITEMS = 200;
/** An item counts with its stored length, or with that of the JSON which was made of it, whichever is more. */
const SLICE_BYTES = 128 * 1024;
/** A slice also ends after this much work of a filter (item/work.ts). */
const SLICE_STEPS = 1024 * 1024;
const FIRST_FETCHED_ITEMS = 16;
/** Skipping a deleted key costs at most a tenth as much as reading an item. */
const DELETED_PER_ITEM = 10;
/**
 * A page ends early after this many slices full of deleted keys. This is more than memtables have, unless they cannot be flushed, since many
 * clients take an empty page for the end.
 */
const EMPTY_SLICES_MAX = 50;

/** Reads one page of a shard's items in slices, so that other work can run in between. Each slice resumes by key. */
export class PageReader {
  readonly #operation: PageOperation;
  readonly #sliceItems: number;
  readonly #deletedMax: number;
  readonly #collector: PageCollector;
  #from: Uint8Array;
  #to: Uint8Array;
  #emptySlices = 0;
  #items = 0;
  /** The next slice reads no more items than were fetched for it. */
  #fetchedItems: number | undefined;

  constructor(
    operation: PageOperation,
    sliceItems = operation.index ? INDEX_SLICE_ITEMS : SLICE_ITEMS,
    mayPack = false,
  ) {
    this.#operation = operation;
    this.#sliceItems = sliceItems;
    this.#deletedMax = Math.min(SLICE_DELETED_MAX, DELETED_PER_ITEM * sliceItems);
    this.#collector = new PageCollector(operation, mayPack);
    this.#from = itemKey(operation.from);
    this.#to = itemKey(operation.to);
  }

  /** See `PrefetchPlan`. */
  *ahead(state: Reader): Generator<readonly Wanted[]> {
    const { reverse, index, limit } = this.#operation;
    // The items of an index may be large, so that a page needs few of them. Its slices begin small, and double.
    const most = index ? Math.max(FIRST_FETCHED_ITEMS, this.#items) : this.#sliceItems;
    const keys = Math.max(1, Math.min(this.#sliceItems, most, limit - this.#items));
    this.#fetchedItems = keys;
    yield [{ from: this.#from, to: this.#to, reverse, keys, bytes: SLICE_BYTES }];
    if (!index) return;
    const items: Uint8Array[] = [];
    const cursor = this.#rest(state);
    try {
      for (let bytes = 0; items.length < keys && bytes < SLICE_BYTES; ) {
        const entry = cursor.next();
        if (!entry) break;
        items.push(itemKey(entry.value));
        bytes += entry.value.length;
      }
    } finally {
      cursor.close();
    }
    yield items;
  }

  step(state: Reader, layouts: Layouts): PageOutcome | 'more' {
    const collector = this.#collector;
    const itemsMax = this.#items + (this.#fetchedItems ?? this.#sliceItems);
    const stepsMax = collector.steps + SLICE_STEPS;
    this.#fetchedItems = undefined;
    const cursor = this.#rest(state);
    try {
      for (let bytes = 0, record = cursor.lend(); record; record = cursor.lend()) {
        const fetched = this.#operation.index && itemOf(record.detach(), state);
        const item = fetched
          ? openDeferred(fetched, layouts)
          : openDeferred(record.bytes, layouts, record.start, record.end);
        if (collector.add(item) === 'full') return collector.finish(this.#placeOf(record, item));
        bytes += Math.max(fetched?.length ?? record.end - record.start, collector.convertedBytes);
        if (++this.#items < itemsMax && bytes < SLICE_BYTES && collector.steps < stepsMax) continue;
        this.#continueAfter(record.key());
        return 'more';
      }
      return cursor.pausedAt ? this.#pass(cursor.pausedAt) : collector.finish(undefined);
    } finally {
      cursor.close();
      verifyDeferred();
    }
  }

  #rest(state: Reader): Cursor {
    const { reverse } = this.#operation;
    return state.range({ from: this.#from, to: this.#to, reverse, deletedMax: this.#deletedMax });
  }

  #continueAfter(key: Uint8Array): void {
    if (this.#operation.reverse) this.#to = key;
    else this.#from = afterKey(key);
  }

  /** Continues after deleted keys. Only the keys of a table say from which place another page can continue. */
  #pass(last: Uint8Array): PageOutcome | 'more' {
    this.#continueAfter(last);
    const { index, lastKey } = this.#operation;
    const mayEnd = ++this.#emptySlices >= EMPTY_SLICES_MAX && !index && !lastKey;
    return mayEnd ? this.#collector.finish(storageKeyOf(last)) : 'more';
  }

  /** The place from which another page can continue. */
  #placeOf(record: LentRecord, item: StoredItem): Uint8Array {
    const { index, lastKey } = this.#operation;
    const key = storageKeyOf(record.key());
    if (index) return encodeIndexPlace(key, record.value());
    return lastKey ? returnedItems(lastKey)(item) : key;
  }
}

/** The stored value of the item that an index entry is for. Both change in one entry of the log, so that the item is always there. */
function itemOf(entry: LentRecord, state: Reader): Uint8Array {
  const item = state.get(itemKey(entry.value()));
  if (item) return item;
  throw new InvariantError(`an index entry of ${entry.key().length} bytes has no item`);
}
