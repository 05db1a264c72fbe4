import { afterKey, ByteReader, ByteWriter, readU64, toHex } from '../bytes/index.ts';
import { type Range, type Reader, SLICE_DELETED_MAX, type Write } from '../engine/index.ts';
import { InvariantError } from '../invariant/index.ts';

import { isStorable, PENDING_RANGE, pendingKey, pendingRange, storageKeyOf } from './keys.ts';

/** A change of an item that some global indexes have yet to take in. */
export interface PendingChange {
  /** Identifies the change in the group: its key in the engine. */
  readonly id: Uint8Array;
  /** The storage key of the item. */
  readonly item: Uint8Array;
  /** The version of the item after the change. */
  readonly version: number;
  readonly indexes: readonly ChangedIndex[];
}

export interface ChangedIndex {
  /** The id of the index. */
  readonly index: number;
  /** The storage key of the entry that the item has left. Undefined: it had none, or it still has the same. */
  readonly left: Uint8Array | undefined;
}

/** A change as the engine has it, on its way to another group with its shard. */
export interface StoredChange {
  /** See {@link PendingChange}. */
  readonly id: Uint8Array;
  readonly value: Uint8Array;
}

/** The indexes that have yet to take in a change. */
export interface RestOfChange {
  readonly id: Uint8Array;
  /** The ids of the indexes. Without any, the change is deleted. */
  readonly indexes: readonly number[];
}

const VERSION_BYTES = 8;

/**
 * The log of changes for global indexes (K3). A change is written in the same entry as the item, and deleted when every index has taken it
 * in. It says which items and entries are concerned; what is in the item now is read when the change is sent.
 *
 * Changes are found by the keys of their items, like the items themselves, so that a split or a merge need not touch them. They take effect
 * by the versions of the items (I2), so that their order does not matter. Only the group that serves an item sends its changes, because no
 * other one has its newest version. When a shard moves, the new group takes them over.
 */
export class PendingChanges {
  /** Called when the first change comes. */
  onFirst: () => void = () => {};
  /** Oldest first, each with the session time at which it came, or at which this replica was opened. */
  readonly #ids = new Map<string, { readonly id: Uint8Array; readonly since: number }>();
  #bytes = 0;

  get count(): number {
    return this.#ids.size;
  }

  /** The size of their ids, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The session time of the oldest change; undefined if there is none. */
  get since(): number | undefined {
    for (const { since } of this.#ids.values()) return since;
    return undefined;
  }

  restore(state: Reader, since: number): void {
    this.#ids.clear();
    this.#bytes = 0;
    const cursor = state.range({ ...PENDING_RANGE, keysOnly: true });
    for (let pair = cursor.next(); pair; pair = cursor.next()) this.#note(pair.key.slice(), since);
    cursor.close();
  }

  add(
    item: Uint8Array,
    version: number,
    indexes: readonly ChangedIndex[],
    since: number,
    writes: Write[],
  ): void {
    if (indexes.length === 0) return;
    const key = pendingKey(item, version);
    writes.push({ key, value: encodeIndexes(indexes) });
    this.#note(key, since);
  }

  /** Adds the writes that leave only these indexes to the changes. */
  keep(changes: readonly RestOfChange[], state: Reader, writes: Write[]): void {
    for (const { id, indexes } of changes) {
      const name = toHex(id);
      if (!this.#ids.has(name)) continue;
      const value = indexes.length > 0 ? state.get(id) : undefined;
      const rest = value && readIndexes(value).filter(({ index }) => indexes.includes(index));
      if (rest?.length) writes.push({ key: id, value: encodeIndexes(rest) });
      else {
        writes.push({ key: id, value: undefined });
        this.#ids.delete(name);
        this.#bytes -= id.length;
      }
    }
  }

  /** Adds the writes that take over the changes of a shard from another group. */
  adopt(changes: readonly StoredChange[], since: number, writes: Write[]): void {
    for (const { id, value } of changes) {
      writes.push({ key: id, value });
      this.#note(id.slice(), since);
    }
  }

  #note(id: Uint8Array, since: number): void {
    const name = toHex(id);
    if (this.#ids.has(name)) return;
    this.#ids.set(name, { id, since });
    this.#bytes += id.length;
    if (this.#ids.size === 1) this.onFirst();
  }

  /** All changes but the oldest ones, of which so many are skipped. */
  *after(skipped: number, state: Reader): Iterable<PendingChange> {
    let left = skipped;
    for (const { id } of this.#ids.values()) {
      if (left-- > 0) continue;
      const value = state.get(id);
      if (!value) throw new InvariantError('a change for global indexes is not in the engine');
      const version = readU64(id, id.length - VERSION_BYTES);
      yield { id, item: changedItem(id), version, indexes: readIndexes(value) };
    }
  }
}

/**
 * Changes of the items in a range, in the order of their ids, after the one with this id: about `bytesMax` bytes. `items` has the engine's keys
 * of the items. With `pausedAt`, the search has ended there among deleted changes (E7).
 */
export function storedChanges(
  items: Range,
  after: Uint8Array,
  bytesMax: number,
  state: Reader,
): { readonly changes: readonly StoredChange[]; readonly pausedAt: Uint8Array | undefined } {
  const range = pendingRange(items);
  const changes: StoredChange[] = [];
  const from = after.length > 0 ? afterKey(after) : range.from;
  const cursor = state.range({ from, to: range.to, deletedMax: SLICE_DELETED_MAX });
  let bytes = 0;
  for (let pair = cursor.next(); pair && bytes < bytesMax; pair = cursor.next()) {
    changes.push({ id: pair.key.slice(), value: pair.value.slice() });
    bytes += pair.key.length + pair.value.length;
  }
  cursor.close();
  return { changes, pausedAt: cursor.pausedAt };
}

export function writeChanges(writer: ByteWriter, changes: readonly StoredChange[]): void {
  writer.varint(changes.length);
  for (const { id, value } of changes) writer.bytes(id).bytes(value);
}

/** The bytes are views. */
export function readChanges(reader: ByteReader): StoredChange[] {
  const changes: StoredChange[] = [];
  for (let left = reader.varint(); left > 0; left--) {
    changes.push({ id: reader.bytes(), value: reader.bytes() });
  }
  return changes;
}

/** The storage key of the item that a change is of. */
export function changedItem(id: Uint8Array): Uint8Array {
  return storageKeyOf(id.subarray(0, id.length - VERSION_BYTES));
}

/** Whether a group can store this as a change. Throws if it is malformed. */
export function isChange({ id, value }: StoredChange): boolean {
  return (
    id[0] === PENDING_RANGE.from[0] && isStorable(changedItem(id)) && readIndexes(value).length > 0
  );
}

const NOTHING = new Uint8Array(0);

function encodeIndexes(indexes: readonly ChangedIndex[]): Uint8Array {
  const writer = new ByteWriter(64);
  for (const { index, left } of indexes) writer.varint(index).bytes(left ?? NOTHING);
  return writer.take();
}

function readIndexes(value: Uint8Array): readonly ChangedIndex[] {
  const reader = new ByteReader(value);
  const indexes: ChangedIndex[] = [];
  while (reader.remaining > 0) {
    const index = reader.varint();
    const left = reader.bytes();
    indexes.push({ index, left: left.length > 0 ? left : undefined });
  }
  return indexes;
}
