import type { StoredItem } from '../../item/index.ts';
import { addToContents, type Contents, itemHashIn, noContents } from '../contents.ts';
import { indexFaults } from '../indexes/local-indexes.ts';
import { storageKeyOf } from '../keys.ts';
import { pairsIn } from '../pairs.ts';
import { takeItems } from '../sections/items.ts';
import type { ShardPart } from '../sections/shard-part.ts';
import type { ShardRange } from '../shards/shards.ts';
import { decodeStoredValue, isJsonValue } from '../stored-value.ts';
import type { Query } from './query.ts';

/** The items of a shard, by their storage keys. The bytes are views. */
export function itemsOf(id: number): Query<Iterable<{ readonly key: Uint8Array } & StoredItem>> {
  return function* ({ shards, layouts }, state) {
    const shard = shards.get(id);
    if (!shard) return;
    for (const pair of pairsIn(state, shards.range(shard))) {
      yield { key: storageKeyOf(pair.key), ...decodeStoredValue(pair.value, layouts) };
    }
  };
}

/** Counts the items of a shard at once. The result differs from what the shard's record says only if the record is wrong. */
export function recount(id: number): Query<Contents> {
  return ({ shards }, state) => {
    const contents = noContents();
    const shard = shards.get(id);
    if (!shard) return contents;
    for (const pair of pairsIn(state, shards.range(shard))) {
      addToContents(contents, itemHashIn(storageKeyOf(pair.key)), pair.value);
    }
    return contents;
  };
}

/** Counts at once the items of a shard that are stored as JSON. */
export function countJsonItems(id: number): Query<number> {
  return ({ shards }, state) => {
    const shard = shards.get(id);
    const pairs = shard ? [...pairsIn(state, shards.range(shard))] : [];
    return pairs.filter(({ value }) => isJsonValue(value)).length;
  };
}

/** Compares the local indexes of a shard with its items at once, and returns descriptions of the inconsistencies (I7). */
export function localIndexFaults(id: number): Query<readonly string[]> {
  return ({ shards, layouts }, state) => {
    const shard = shards.get(id);
    return shard
      ? indexFaults(shard, (table) => shards.range(shard, undefined, table), state, layouts)
      : [];
  };
}

/**
 * Whether no other shard of the group has hashes in common with this range, so that a shard may come there (K6). The leader looks before
 * it proposes, because a group looks by itself only from level 2 on.
 */
export function isVacant(range: ShardRange): Query<boolean> {
  return ({ shards }) => shards.overlapping(range).length === 0;
}

/** Whether the group has stopped serving all shards that have hashes in common with this range, and has no transactions on them (T9). */
export function isUnserved(range: ShardRange): Query<boolean> {
  return ({ shards }) => shards.overlapping(range).every(({ state }) => state === 'purging');
}

/** The contents that an incoming shard will hold after this part, which is the next one. Undefined: no such shard is being received. */
export function contentsWith(id: number, { pieces }: ShardPart): Query<Contents | undefined> {
  return ({ shards }, state) => {
    const shard = shards.get(id);
    if (shard?.state !== 'receiving') return undefined;
    const { items, bytes, digestHigh, digestLow } = shard;
    const contents = { items, bytes, digestHigh, digestLow };
    takeItems(contents, pieces.items, state);
    return contents;
  };
}
