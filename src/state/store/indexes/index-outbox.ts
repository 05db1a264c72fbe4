import { fromLatin1, readU32, readU64, toLatin1 } from '../../../base/bytes/index.ts';
import { InvariantError } from '../../../base/invariant/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import { PENDING_RANGE, pendingKey } from '../keys.ts';
import { pairsIn } from '../pairs.ts';
import {
  type ChangedIndex,
  changedItem,
  encodeIndexes,
  type PendingChange,
  type RestOfChange,
  readIndexes,
  type StoredChange,
  VERSION_BYTES,
} from './pending-changes.ts';

/** The memory that an item and a change take in addition to the key, in bytes, as measured on the heap. */
const ITEM_OVERHEAD_BYTES = 300;
const CHANGE_OVERHEAD_BYTES = 120;

/** The size of an outbox, or of one table's part of it. */
export interface OutboxSize {
  readonly changes: number;
  readonly memoryBytes: number;
  /** An estimate of the bytes that will be sent to indexes and stored there. An item counts once, however often it has changed. */
  readonly owedBytes: number;
}

type Size = { -readonly [Member in keyof OutboxSize]: number };

interface Change {
  readonly item: ChangedItem;
  readonly version: number;
  /** The session time at which the change arrived, or at which this replica was opened. */
  readonly since: number;
  /** Counts the changes in the order in which they came to this replica. */
  readonly number: number;
}

interface ChangedItem {
  /** The storage key, as `toLatin1` gives it. This is the only copy in memory. */
  readonly name: string;
  /** Oldest first. */
  readonly changes: Change[];
  /** The number of the change since which the item has always had one here. */
  readonly first: number;
  owedBytes: number;
}

interface TableOutbox {
  readonly size: Size;
  readonly items: Map<string, ChangedItem>;
  /** Oldest first. */
  readonly changes: Set<Change>;
  delivered: number;
}

/** The read-only interface of the outbox. */
export type OutboxView = Pick<
  IndexOutbox,
  'size' | 'sizeOf' | 'itemsOf' | 'deliveredOf' | 'tables' | 'since' | 'isAwaited'
>;

const EMPTY: OutboxSize = { changes: 0, memoryBytes: 0, owedBytes: 0 };

/**
 * The changes that global indexes have yet to apply (K3). A change is written in the same entry as the item, and deleted when every index has
 * applied it. It says which items and entries are concerned; what is in the item now is read when the change is sent. All changes of an item
 * are therefore sent together, and collapse into one copy of the item for each index.
 *
 * Changes are found by the keys of their items, like the items themselves, so that a split or a merge need not touch them. They take effect
 * by the versions of the items (I2), so that their order does not matter. Only the group that serves an item sends its changes, because no
 * other one has its newest version. When a shard moves, the new group takes them over.
 *
 * Memory has the ids of the changes by table, so that each table is served and throttled by itself (I6). Their order, their times and the
 * estimates differ between replicas, and have no influence on the state.
 */
export class IndexOutbox {
  /** Called when a table has a change after it had none, and when a reader begins to wait for its changes. */
  onDue: () => void = () => {};
  /** By table, the listeners of {@link onProgress}. */
  readonly #awaited = new Map<number, Set<() => void>>();
  readonly #tables = new Map<number, TableOutbox>();
  readonly #estimatePending: (item: Uint8Array) => number;
  #size: Size = { ...EMPTY };
  #noted = 0;

  /** `estimatePending` estimates the pending bytes for a change that was not made here, by the storage key of its item. */
  constructor(estimatePending: (item: Uint8Array) => number) {
    this.#estimatePending = estimatePending;
  }

  get size(): OutboxSize {
    return this.#size;
  }

  sizeOf(table: number): OutboxSize {
    return this.#tables.get(table)?.size ?? EMPTY;
  }

  /** The number of the table's items that have changes. */
  itemsOf(table: number): number {
    return this.#tables.get(table)?.items.size ?? 0;
  }

  /** The number of the table's changes that have left the outbox since it last had none. */
  deliveredOf(table: number): number {
    return this.#tables.get(table)?.delivered ?? 0;
  }

  /** The tables that have changes. */
  tables(): Iterable<number> {
    return this.#tables.keys();
  }

  /** The session time of the oldest change; undefined if there is none. */
  get since(): number | undefined {
    let oldest: number | undefined;
    for (const { changes } of this.#tables.values()) {
      const [first] = changes;
      if (first) oldest = Math.min(first.since, oldest ?? first.since);
    }
    return oldest;
  }

  /**
   * Returns a function that says whether all changes are gone that the table has now in this range of storage keys. Later changes do not
   * count, so that a steady stream of writes cannot starve the caller. All calls together look at each change once. The result stays false
   * if the outbox is restored before.
   *
   * A change is sent with the item as it is then. If a later write has taken the item out of an entry, only that write's change removes the
   * outdated entry. So the changes that these items have when their first ones are gone count, too.
   */
  mark(table: number, from: Uint8Array, to: Uint8Array): () => boolean {
    const changes = this.#tables.get(table)?.changes ?? new Set<Change>();
    const [first, end, last] = [toLatin1(from), toLatin1(to), this.#noted];
    const rest = changes.values();
    let change: Change | undefined = rest.next().value;
    const areGone = (upTo: number) => {
      for (; change && change.number <= upTo; change = rest.next().value) {
        const { item } = change;
        if (changes.has(change) && item.first <= last && first <= item.name && item.name < end)
          return false;
      }
      return true;
    };
    let lastSent: number | undefined;
    return () => {
      if (!areGone(last)) return false;
      lastSent ??= this.#noted;
      return areGone(lastSent);
    };
  }

  /** Calls `listener` whenever a change of the table is gone, until the result is called. */
  onProgress(table: number, listener: () => void): () => void {
    const listeners = this.#awaited.getOrInsert(table, new Set());
    listeners.add(listener);
    this.onDue();
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.#awaited.delete(table);
    };
  }

  /** Whether a reader waits for changes of the table (D3). */
  isAwaited(table: number): boolean {
    return this.#awaited.has(table);
  }

  restore(state: Reader, since: number): void {
    this.#tables.clear();
    this.#size = { ...EMPTY };
    for (const pair of pairsIn(state, { ...PENDING_RANGE, keysOnly: true }))
      this.#noteStored(pair.key, since);
  }

  add(
    { item, version, indexes }: Pick<PendingChange, 'item' | 'version' | 'indexes'>,
    owedBytes: number,
    since: number,
    writes: Write[],
  ): void {
    if (indexes.length === 0) return;
    writes.push({ key: pendingKey(item, version), value: encodeIndexes(indexes) });
    this.#note(item, version, owedBytes, since);
  }

  /** Adds the writes that leave only these indexes to the changes. */
  keep(changes: readonly RestOfChange[], state: Reader, writes: Write[]): void {
    for (const { id, indexes } of changes) {
      const change = this.#find(id);
      if (!change) continue;
      const value = indexes.length > 0 ? state.get(id) : undefined;
      const rest = value && readIndexes(value).filter(({ index }) => indexes.includes(index));
      if (rest?.length) writes.push({ key: id, value: encodeIndexes(rest) });
      else {
        writes.push({ key: id, value: undefined });
        this.#forget(tableIn(changedItem(id)), change);
      }
    }
  }

  /** Adds the writes that take over the changes of a shard from another group. */
  adopt(changes: readonly StoredChange[], since: number, writes: Write[]): void {
    for (const { id, value } of changes) {
      writes.push({ key: id, value });
      if (!this.#find(id)) this.#noteStored(id, since);
    }
  }

  /**
   * The changes of a table, item by item. The items are in the order of their oldest changes, and the first `skippedItems` of them are
   * skipped.
   */
  *changesOf(table: number, skippedItems: number, state: Reader): Iterable<PendingChange> {
    let toSkip = skippedItems;
    for (const oldest of this.#tables.get(table)?.changes ?? []) {
      const { name, changes } = oldest.item;
      if (changes[0] !== oldest || toSkip-- > 0) continue;
      const item = fromLatin1(name);
      for (const change of changes) {
        const { version } = change;
        const id = pendingKey(item, version);
        const isLastOfItem = change === changes.at(-1);
        yield { id, item, version, indexes: storedIndexes(id, state), isLastOfItem };
      }
    }
  }

  #find(id: Uint8Array): Change | undefined {
    if (id[0] !== PENDING_RANGE.from[0] || id.length <= 4 + VERSION_BYTES) return undefined;
    const key = changedItem(id);
    const version = versionIn(id);
    const item = this.#tables.get(tableIn(key))?.items.get(toLatin1(key));
    return item?.changes.find((change) => change.version === version);
  }

  #noteStored(id: Uint8Array, since: number): void {
    const key = changedItem(id);
    this.#note(key, versionIn(id), this.#estimatePending(key), since);
  }

  #note(key: Uint8Array, version: number, owedBytes: number, since: number): void {
    const known = this.#tables.get(tableIn(key));
    const table = known ?? {
      size: { ...EMPTY },
      items: new Map(),
      changes: new Set(),
      delivered: 0,
    };
    const name = toLatin1(key);
    let item = table.items.get(name);
    if (!item) {
      item = { name, changes: [], first: this.#noted + 1, owedBytes: 0 };
      table.items.set(name, item);
      this.#count(table, 0, ITEM_OVERHEAD_BYTES + name.length, 0);
    }
    const change = { item, version, since, number: ++this.#noted };
    item.changes.push(change);
    table.changes.add(change);
    const more = Math.max(0, owedBytes - item.owedBytes);
    item.owedBytes += more;
    this.#count(table, 1, CHANGE_OVERHEAD_BYTES, more);
    if (known) return;
    this.#tables.set(tableIn(key), table);
    this.onDue();
  }

  #forget(id: number, change: Change): void {
    const table = this.#tables.get(id);
    if (!table?.changes.delete(change)) throw new InvariantError(`table ${id} lacks a change`);
    const { name, changes, owedBytes } = change.item;
    changes.splice(changes.indexOf(change), 1);
    table.delivered++;
    this.#count(table, -1, -CHANGE_OVERHEAD_BYTES, 0);
    for (const listener of this.#awaited.get(id) ?? []) listener();
    if (changes.length > 0) return;
    table.items.delete(name);
    this.#count(table, 0, -(ITEM_OVERHEAD_BYTES + name.length), -owedBytes);
    if (table.items.size === 0) this.#tables.delete(id);
  }

  #count(table: TableOutbox, changes: number, memoryBytes: number, owedBytes: number): void {
    for (const size of [table.size, this.#size]) {
      size.changes += changes;
      size.memoryBytes += memoryBytes;
      size.owedBytes += owedBytes;
    }
  }
}

function storedIndexes(id: Uint8Array, state: Reader): readonly ChangedIndex[] {
  const value = state.get(id);
  if (!value) throw new InvariantError('a change for global indexes is not in the engine');
  return readIndexes(value);
}

function tableIn(storageKey: Uint8Array): number {
  return readU32(storageKey, 0);
}

function versionIn(id: Uint8Array): number {
  return readU64(id, id.length - VERSION_BYTES);
}
