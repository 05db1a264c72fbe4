import type { SliceLimits } from '../../../base/budgets/index.ts';
import type { Range } from '../../../storage/engine/index.ts';
import { type SecondaryIndex, storagePlace } from '../../item/index.ts';
import { ChangeReader, entryOfValue, type GlobalEntry } from '../indexes/global-indexes.ts';
import { itemKey } from '../keys.ts';
import { ChangeWatch, type KeyFilter } from '../shards/change-watch.ts';
import { NO_SETTINGS } from '../shards/settings.ts';
import type { Shard, Shards } from '../shards/shards.ts';
import { lengthAsJson, type RawItem } from '../stored-value.ts';
import { rawItemReader, readSlice } from './item-slice.ts';
import { type PrefetchPlan, type Query, withPrefetch } from './query.ts';

/** A change that global indexes have yet to apply, and what they have to apply because of it. */
export interface PendingEntries {
  /** The id of the change. */
  readonly change: Uint8Array;
  readonly isLastOfItem: boolean;
  /** Undefined: the shard is moving to another group, which takes the change over. */
  readonly entries: readonly GlobalEntry[] | undefined;
  /** The size of everything that was read and made for this change and those before it, in bytes. */
  readonly bytes: number;
}

/** A table's changes as `IndexOutbox.changesOf` gives them, each with what the indexes have to apply now. */
export function pendingEntries(
  table: number,
  skippedItems: number,
): Query<Iterable<PendingEntries>> {
  return function* ({ outbox, shards, layouts }, state) {
    const reader = new ChangeReader(state, layouts);
    for (const change of outbox.changesOf(table, skippedItems, state)) {
      const shard = shards.at(storagePlace(change.item));
      // Without a shard, the table was deleted, or another group has taken the change over.
      const settings = shard?.settings ?? NO_SETTINGS;
      const isHere = !shard || shard.state === 'serving';
      const entries = isHere ? reader.entriesAfter(change, settings) : undefined;
      yield { change: change.id, isLastOfItem: change.isLastOfItem, entries, bytes: reader.bytes };
    }
  };
}

export interface IndexedSlice {
  readonly index: SecondaryIndex;
  readonly items: readonly RawItem[];
  /** The storage key at which to resume. Undefined at the end of the range. */
  readonly next: Uint8Array | undefined;
}

/**
 * Reads some items of a shard for a new global index, from the storage key `first` on, and below `end` if it is given. Undefined: the group
 * does not serve the shard, or that does not know the index.
 */
export function itemsForIndex(
  id: number,
  index: number,
  first: Uint8Array,
  limits: SliceLimits,
  end?: Uint8Array,
): Query<IndexedSlice | undefined> {
  const rangeIn = (shards: Shards, shard: Shard): Range => {
    const { from, to } = shards.range(shard, first);
    return { from, to: end ? itemKey(end) : to };
  };
  const ahead: PrefetchPlan = ({ shards }) => {
    const shard = shards.get(id);
    return shard
      ? [[{ ...rangeIn(shards, shard), keys: limits.items + 1, bytes: limits.bytes }]]
      : [];
  };
  return withPrefetch(ahead, ({ shards, layouts }, state) => {
    const shard = shards.get(id);
    const found = servedIndex(shard, index);
    if (!shard || !found) return undefined;
    const range = rangeIn(shards, shard);
    return {
      index: found,
      ...readSlice(state, range, shard.table, limits, rawItemReader(layouts)),
    };
  });
}

/** Begins to note which items of a shard change. The caller must close the watch. */
export function watchChanges(id: number, filter: KeyFilter): Query<ChangeWatch | undefined> {
  return ({ shards, changes }) => {
    const shard = shards.get(id);
    return shard && new ChangeWatch(shard, changes, filter);
  };
}

export interface CurrentEntries {
  /** One for each of the first keys. Undefined: the item is gone, or is not in the index. */
  readonly entries: readonly (GlobalEntry | undefined)[];
  /** The size of the items that were read. */
  readonly bytes: number;
}

/**
 * The entries that the items with these storage keys have now. It ends with the item at which it has read `bytesMax`. Undefined: the group
 * does not serve one of the items, or its shard does not know the index.
 */
export function currentEntries(
  index: number,
  keys: readonly Uint8Array[],
  bytesMax: number,
): Query<CurrentEntries | undefined> {
  return withPrefetch(
    () => [keys.map((key) => itemKey(key))],
    ({ shards, layouts }, state) => {
      const entries: (GlobalEntry | undefined)[] = [];
      let bytes = 0;
      for (const key of keys) {
        const shard = shards.at(storagePlace(key));
        const found = servedIndex(shard, index);
        if (!shard || !found) return undefined;
        const value = state.get(itemKey(key));
        entries.push(value && entryOfValue(found, key, value, shard.settings, layouts));
        bytes += value ? lengthAsJson(value) : 0;
        if (bytes >= bytesMax) break;
      }
      return { entries, bytes };
    },
  );
}

function servedIndex(shard: Shard | undefined, index: number): SecondaryIndex | undefined {
  if (shard?.state !== 'serving') return undefined;
  return shard.settings.globalIndexes.find(({ id }) => id === index);
}

/** The name of an index that has yet to apply the table's oldest change; undefined if there is none. */
export function indexBehind(table: number): Query<string | undefined> {
  return ({ outbox, shards }, state) => {
    for (const { item, indexes } of outbox.changesOf(table, 0, state)) {
      const shard = shards.at(storagePlace(item)) ?? shards.all(table).next().value;
      const known: readonly SecondaryIndex[] = shard?.settings.globalIndexes ?? [];
      return (known.find(({ id }) => indexes.some((one) => one.index === id)) ?? known[0])?.name;
    }
    return undefined;
  };
}

/** Whether a global index that is none of these has yet to apply a change of the table. */
export function hasPendingExcept(table: number, these: readonly number[]): Query<boolean> {
  return ({ outbox }, state) => {
    for (const { indexes } of outbox.changesOf(table, 0, state))
      if (indexes.some(({ index }) => !these.includes(index))) return true;
    return false;
  };
}

/** The keys in the state of a shard's items from the storage key `first` on, and below `next` if it is given. */
export function itemsBetween(
  id: number,
  first: Uint8Array,
  next: Uint8Array | undefined,
): Query<Range | undefined> {
  return ({ shards }) => {
    const shard = shards.get(id);
    const rest = shard && shards.range(shard, first);
    return rest && next ? { from: rest.from, to: itemKey(next) } : rest;
  };
}
