import {
  decodeStoredItem,
  decodeWithVector,
  type Item,
  namesReadBy,
  PathReader,
  type SecondaryIndex,
  type StoredItem,
} from '../../item/index.ts';
import type { ShardSettings } from '../shards/settings.ts';

/** The indexes of a table, and a function that decodes no more of an item than they need. */
export interface IndexedAttributes {
  readonly indexes: readonly SecondaryIndex[];
  read(item: StoredItem): Item;
}

const KNOWN = new WeakMap<ShardSettings, IndexedAttributes>();

export function indexedAttributesOf(settings: ShardSettings): IndexedAttributes {
  return KNOWN.getOrInsertComputed(settings, () =>
    attributesFor([...settings.localIndexes, ...settings.globalIndexes]),
  );
}

export function attributesFor(indexes: readonly SecondaryIndex[]): IndexedAttributes {
  const names = namesReadBy(indexes);
  const reader = names && PathReader.ofNames(names);
  if (reader) return { indexes, read: (item) => reader.read(item) };
  if (indexes.some(({ vector }) => vector)) return { indexes, read: decodeWithVector };
  return { indexes, read: (item) => decodeStoredItem(item.json) };
}
