import { toLatin1 } from '../../../base/bytes/index.ts';
import type { Reader } from '../../../storage/engine/index.ts';
import {
  copyOfItem,
  encodeStoredItem,
  entryOf,
  formForReceiver,
  globalEntryKey,
  haveSameKeys,
  type Item,
  isIndexed,
  jsonLengthOf,
  type SecondaryIndex,
  type StoredItem,
  splitStorageKey,
} from '../../item/index.ts';
import { itemKey } from '../keys.ts';
import type { ShardSettings } from '../shards/settings.ts';
import type { RawItem } from '../stored-value.ts';
import { type Layouts, lengthAsJson, openStoredValue, versionIn } from '../stored-value.ts';
import type { IndexEntry } from './index-entries.ts';
import {
  attributesFor,
  type IndexedAttributes,
  indexedAttributesOf,
} from './indexed-attributes.ts';
import type { ChangedIndex, PendingChange } from './pending-changes.ts';

/** An entry of a global index, with the id of the index. */
export interface GlobalEntry extends IndexEntry {
  readonly index: number;
}

/** An entry that an item has, with the storage key of that item. */
export interface FilledEntry extends GlobalEntry {
  readonly item: StoredItem;
  readonly itemKey: Uint8Array;
}

/** The change that the index has to apply when an item changes. `key` is the item's storage key. */
export function changedIndex(
  index: SecondaryIndex,
  key: Uint8Array,
  before: Item | undefined,
  after: Item | undefined,
): ChangedIndex {
  const stays = before && after && haveSameKeys(index, before, after) && isIndexed(index, after);
  const left = before && !stays ? globalEntryKey(index, splitStorageKey(key), before) : undefined;
  return { index: index.id, left };
}

/** An item as it is stored, with the attributes that the indexes need. */
export interface FoundItem {
  /** The storage key of the item. */
  readonly key: Uint8Array;
  readonly version: number;
  readonly stored: StoredItem;
  readonly item: Item;
}

/** What an index has to apply for a change that has just been made. Without `found`, the item is deleted. */
export function entriesOfChange(
  index: SecondaryIndex,
  { left }: ChangedIndex,
  version: number,
  found: FoundItem | undefined,
): readonly IndexEntry[] {
  const entries: IndexEntry[] = left ? [{ key: left, version, item: undefined }] : [];
  const entry = found && entryFor(index, found);
  if (entry) entries.push({ key: entry.key, version, item: formForReceiver(entry.item, true) });
  return entries;
}

/** Finds what indexes have to apply because of changes. An item that has changed often is read once. */
export class ChangeReader {
  readonly #state: Reader;
  readonly #layouts: Layouts;
  /** The entries of the items that were read, by the names of the items' keys and the ids of the indexes. */
  readonly #items = new Map<
    string,
    { found: FoundItem | undefined; entries: Map<number, GlobalEntry | undefined> }
  >();
  /** The size of everything that was read and made, in bytes. */
  bytes = 0;

  constructor(state: Reader, layouts: Layouts) {
    this.#state = state;
    this.#layouts = layouts;
  }

  /** The entry that the item has left, and the one that it has, in each index. */
  entriesAfter(change: PendingChange, settings: ShardSettings): readonly GlobalEntry[] {
    const entries: GlobalEntry[] = [];
    for (const { index: id, left } of change.indexes) {
      const index = settings.globalIndexes.find((one) => one.id === id);
      // The index was deleted.
      if (!index) continue;
      if (left) entries.push({ index: id, key: left, version: change.version, item: undefined });
      const entry = this.#entry(index, change.item, settings);
      if (entry) entries.push(entry);
    }
    return entries;
  }

  #entry(index: SecondaryIndex, key: Uint8Array, settings: ShardSettings): GlobalEntry | undefined {
    const name = toLatin1(key);
    let read = this.#items.get(name);
    if (!read) {
      const value = this.#state.get(itemKey(key));
      this.bytes += value ? lengthAsJson(value) : 0;
      read = {
        found: value && foundItem(key, value, this.#layouts, indexedAttributesOf(settings)),
        entries: new Map(),
      };
      this.#items.set(name, read);
    }
    const { found, entries } = read;
    if (!entries.has(index.id)) {
      const entry = found && entryFor(index, found);
      this.bytes += entry?.item ? jsonLengthOf(entry.item) : 0;
      entries.set(index.id, entry);
    }
    return entries.get(index.id);
  }
}

function foundItem(
  key: Uint8Array,
  value: Uint8Array,
  layouts: Layouts,
  { read }: IndexedAttributes,
): FoundItem {
  const stored = openStoredValue(value, layouts);
  return { key, version: versionIn(value), stored, item: read(stored) };
}

/** The entry that the item has in the index; undefined if it is not in the index. */
function entryFor(
  index: SecondaryIndex,
  { key, version, stored, item }: FoundItem,
): FilledEntry | undefined {
  const entry = globalEntryKey(index, splitStorageKey(key), item);
  const content = entry && entryOf(index, item);
  if (!content) return undefined;
  return {
    index: index.id,
    key: entry,
    version,
    item: content === item ? copyOfItem(stored) : encodeStoredItem(content),
    itemKey: key,
  };
}

/** The entry that a stored item has in an index of its shard; undefined if it is not in the index. */
export function entryOfValue(
  index: SecondaryIndex,
  key: Uint8Array,
  value: Uint8Array,
  settings: ShardSettings,
  layouts: Layouts,
): GlobalEntry | undefined {
  return entryFor(index, foundItem(key, value, layouts, indexedAttributesOf(settings)));
}

/** The entries that a new index needs for some items of its table (I5). */
export function entriesOfItems(index: SecondaryIndex, items: readonly RawItem[]): FilledEntry[] {
  const { read } = attributesFor([index]);
  return items.flatMap(
    ({ key, version, item }) =>
      entryFor(index, { key, version, stored: item, item: read(item) }) ?? [],
  );
}
