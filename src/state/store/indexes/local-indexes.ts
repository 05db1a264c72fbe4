import { equalBytes, toHex } from '../../../base/bytes/index.ts';
import type { Range, Reader, Write } from '../../../storage/engine/index.ts';
import {
  decodeStoredItem,
  encodeKeyValue,
  type Item,
  indexEntryKey,
  type SecondaryIndex,
  splitStorageKey,
} from '../../item/index.ts';
import { itemKey, storageKeyOf } from '../keys.ts';
import { pairsIn } from '../pairs.ts';
import { countEntries, type IndexSizes, noEntries } from '../shards/index-sizes.ts';
import type { ShardSettings } from '../shards/settings.ts';
import { type Layouts, openStoredValue } from '../stored-value.ts';

/**
 * The writes that keep the indexes as they must be when an item changes (I1). Without an item before or after, the argument is
 * undefined. An entry has the storage key of its item as its value, so that an index never has to be written because of other attributes.
 */
export function indexWrites(
  indexes: readonly SecondaryIndex[],
  key: Uint8Array,
  before: Item | undefined,
  after: Item | undefined,
): Write[] {
  const writes: Write[] = [];
  for (const index of indexes) {
    const [from, to] = [before, after].map((item) => item && entryKey(index, key, item));
    if (from && to && equalBytes(from, to)) continue;
    if (from) writes.push({ key: from, value: undefined });
    if (to) writes.push({ key: to, value: key });
  }
  return writes;
}

/** The engine's key of the item's entry. Undefined: the item is not in the index. */
function entryKey(
  { id, sort }: SecondaryIndex,
  key: Uint8Array,
  item: Item,
): Uint8Array | undefined {
  const value = sort[0] && item.get(sort[0].name);
  if (!value) return undefined;
  return itemKey(indexEntryKey(id, splitStorageKey(key), encodeKeyValue(value)));
}

/** The item in a stored value. */
export function itemIn(value: Uint8Array, layouts: Layouts): Item {
  return decodeStoredItem(openStoredValue(value, layouts).json);
}

/**
 * Compares the entries and the sizes of a shard's indexes with its items. `range` gives the engine's keys of the shard in a table or
 * an index. Returns descriptions of the inconsistencies.
 */
export function indexFaults(
  { id: shard, table, settings: { localIndexes }, indexSizes }: IndexedShard,
  range: (table: number) => Range,
  state: Reader,
  layouts: Layouts,
): string[] {
  const missing = new Map<string, Uint8Array>();
  if (localIndexes.length === 0) return [];
  const found = noEntries(localIndexes, indexSizes?.next);
  for (const { key, value } of pairsIn(state, range(table))) {
    const storageKey = storageKeyOf(key).slice();
    const item = itemIn(value, layouts);
    countEntries(found, localIndexes, storageKey, undefined, item);
    for (const write of indexWrites(localIndexes, storageKey, undefined, item)) {
      missing.set(toHex(write.key), storageKey);
    }
  }
  const faults: string[] = [];
  const [has, counts] = [found, indexSizes ?? found].map(({ sizes }) => JSON.stringify(sizes));
  if (has !== counts) faults.push(`shard ${shard}: its indexes have ${has}, and count ${counts}`);
  for (const { id, name } of localIndexes) {
    for (const { key, value } of pairsIn(state, range(id))) {
      const entry = toHex(key);
      const item = missing.get(entry);
      if (!item || !equalBytes(item, value)) faults.push(`shard ${shard}: ${name} has ${entry}`);
      missing.delete(entry);
    }
  }
  for (const entry of missing.keys()) faults.push(`shard ${shard}: an index lacks ${entry}`);
  return faults;
}

interface IndexedShard {
  readonly id: number;
  readonly table: number;
  readonly settings: Pick<ShardSettings, 'localIndexes'>;
  readonly indexSizes: IndexSizes | undefined;
}
