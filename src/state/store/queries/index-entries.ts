import type { Range } from '../../../storage/engine/index.ts';
import { type SecondaryIndex, storagePlace } from '../../item/index.ts';
import {
  ChangeReader,
  entriesIn,
  type FilledPart,
  type FillLimits,
  type GlobalEntry,
} from '../indexes/global-indexes.ts';
import { itemKey } from '../keys.ts';
import { NO_SETTINGS } from '../shards/settings.ts';
import { type Ahead, type Query, withAhead } from './query.ts';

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

/** The entries that a new global index needs for the items of a shard, from a storage key on. Undefined: it does not know the index. */
export function entriesFrom(
  id: number,
  index: number,
  first: Uint8Array,
  limits: FillLimits,
): Query<FilledPart | undefined> {
  const ahead: Ahead = ({ shards }) => {
    const shard = shards.get(id);
    return shard
      ? [[{ ...shards.range(shard, first), keys: limits.items + 1, bytes: limits.bytes }]]
      : [];
  };
  return withAhead(ahead, ({ shards, layouts }, state) => {
    const shard = shards.get(id);
    const found = shard?.settings.globalIndexes.find((one) => one.id === index);
    if (!found || shard?.state !== 'serving') return undefined;
    return entriesIn(shards.range(shard, first), found, limits, state, layouts);
  });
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
