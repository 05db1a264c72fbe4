import { concatBytes, hash32 } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import { Arena, type ChunkPool, doubled, offsetOf } from './arena.ts';
import { LentRecord } from './cursor.ts';
import type { Write } from './engine.ts';
import { KeyOrder, NOWHERE } from './key-order.ts';

// The layout of an entry. There is one for each key, with its hash, the address of the key, and the newest version of the value.
// Entry 0 means none.
const ENTRY_WORDS = 8;
const HASH = 0;
const KEY = 1;
const KEY_LENGTH = 2;
const VALUE = 3;
const VALUE_LENGTH = 4;
/** The number of bytes that are allocated at VALUE. */
const CAPACITY = 5;
/** The epoch in which the version was written. */
const EPOCH = 6;
/** The previous version, or 0 if there is none. */
const OLDER = 7;

// The layout of an older version, which is kept for a pinned epoch.
const VERSION_WORDS = 4;
const OLD_VALUE = 0;
const OLD_LENGTH = 1;
const OLD_EPOCH = 2;
const OLD_OLDER = 3;

const DELETED = 0xffff_ffff;
/**
 * The memory that an entry takes besides its key and value, in bytes: its words, its place in the order, and its slots. The last
 * two are on the average two thirds full.
 */
const ENTRY_OVERHEAD_BYTES = 4 * ENTRY_WORDS + 18 + 12;

/** The epoch that includes every version, for reads of the present state. */
export const NOW = 0xffff_ffff;

/**
 * The newest writes of one replica. A hash table for single keys and sorted blocks for ranges use the same entries. Everything is
 * in typed arrays, so that garbage collection sees few objects.
 *
 * A pinned epoch shows the table as it was when it was pinned. If a pinned epoch may need the old version of a value, a write keeps
 * it. Otherwise, the value is replaced in place.
 */
export class Memtable {
  readonly #seed: number;
  readonly #arena: Arena;
  readonly #order = new KeyOrder((entry, key, known) => this.compare(entry, key, known));
  // All arrays start small and double, since a node has thousands of empty tables.
  #entries = new Uint32Array(8 * ENTRY_WORDS);
  #entryCount = 1;
  #versions = new Uint32Array(2 * VERSION_WORDS);
  #versionCount = 1;
  /** Pairs of a hash and an entry. */
  #slots = new Uint32Array(2 * 16);
  #epoch = 1;
  #pins: number[] = [];
  #newestPin = 0;
  #usedBytes = 0;
  #liveBytes = 0;
  #deleted = 0;
  /** The reference count, including the owner's reference. */
  #users = 1;

  /**
   * `seed` changes the hash, so that clients cannot choose keys that collide. The pool gets the memory back when the table is
   * released.
   */
  constructor(seed = 0, pool?: ChunkPool) {
    this.#seed = seed;
    this.#arena = new Arena(pool);
  }

  /** Adds a reference. The caller must call `release` later. */
  retain(): void {
    if (this.#users === 0) throw new InvariantError('the memtable is gone');
    this.#users++;
  }

  /** Drops a reference. The table must not be read after the last one is dropped. */
  release(): void {
    if (this.#users === 0) throw new InvariantError('the memtable is gone');
    if (--this.#users === 0) this.#arena.release();
  }

  /** The number of keys, including deleted ones. */
  get size(): number {
    return this.#entryCount - 1;
  }

  /** The number of deleted keys. */
  get deleted(): number {
    return this.#deleted;
  }

  /** The memory that the content takes, in bytes. If a value is replaced by a longer one, both count until the table is released. */
  get bytes(): number {
    return this.#usedBytes;
  }

  /** The part of {@link bytes} that a flush would store: without replaced and deleted values. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  /** The order of the keys, for the cursor. */
  get order(): KeyOrder {
    return this.#order;
  }

  /** Pins the present content. Until `unpin`, it can be read with the returned epoch. */
  pin(): number {
    const epoch = this.#epoch++;
    this.#pins.push(epoch);
    this.#newestPin = epoch;
    return epoch;
  }

  unpin(epoch: number): void {
    const at = this.#pins.indexOf(epoch);
    if (at < 0) throw new InvariantError(`epoch ${epoch} is not pinned`);
    this.#pins.splice(at, 1);
    this.#newestPin = this.#pins.at(-1) ?? 0;
  }

  /** Sets or, with `undefined`, deletes a key. A deleted key is remembered as deleted. The bytes are copied. */
  put(key: Uint8Array, value: Uint8Array | undefined): void {
    const hash = hash32(key, this.#seed);
    const slot = this.#slot(key, hash);
    const entry = this.#slots[slot + 1] as number;
    if (entry === 0) {
      this.#insert(key, value, hash, slot);
      return;
    }
    const at = entry * ENTRY_WORDS;
    if ((this.#entries[at + EPOCH] as number) <= this.#newestPin) this.#keepVersion(at);
    this.#setValue(at, value);
  }

  /** Whether the table has a value or a tombstone for the key. */
  knows(key: Uint8Array): boolean {
    return this.#slots[this.#slot(key, hash32(key, this.#seed)) + 1] !== 0;
  }

  /** Returns a copy of the value, null if the key is deleted, or undefined if the table does not know it. */
  get(key: Uint8Array, epoch = NOW): Uint8Array | null | undefined {
    if (this.size === 0) return undefined;
    const entry = this.#slots[this.#slot(key, hash32(key, this.#seed)) + 1] as number;
    if (entry === 0 || !this.isIn(entry, epoch)) return undefined;
    const record = new LentRecord();
    return this.lendValue(entry, epoch, record) ? record.value() : null;
  }

  /**
   * Returns a cursor over the keys in [from, to) in either direction. An undefined bound leaves that end open. The table may be changed
   * meanwhile.
   */
  cursor(
    from: Uint8Array | undefined,
    to: Uint8Array | undefined,
    reverse: boolean,
    epoch = NOW,
  ): MemtableCursor {
    const order = this.#order;
    const start = reverse
      ? order.previous(to ? order.seek(to) : NOWHERE)
      : from
        ? order.seek(from)
        : order.first();
    return new MemtableCursor(this, start, reverse ? from : to, reverse, epoch);
  }

  /**
   * Returns all writes in the order of their keys, each key with `prefix` in front. The object and the buffers of keys are reused,
   * and values are views. The table must not be changed meanwhile.
   */
  *writes(prefix: Uint8Array): Generator<Write> {
    const order = this.#order;
    const write: { key: Uint8Array; value: Uint8Array | undefined } = {
      key: prefix,
      value: prefix,
    };
    const keysByLength: Uint8Array[] = [];
    for (let place = order.first(); place !== NOWHERE; place = order.next(place)) {
      const at = order.entryAt(place) * ENTRY_WORDS;
      const length = this.#entries[at + KEY_LENGTH] as number;
      keysByLength[length] ??= concatBytes([prefix, new Uint8Array(length)]);
      write.key = keysByLength[length];
      this.#arena.copyTo(this.#entries[at + KEY] as number, length, write.key, prefix.length);
      const valueLength = this.#entries[at + VALUE_LENGTH] as number;
      write.value =
        valueLength === DELETED
          ? undefined
          : this.#arena.view(this.#entries[at + VALUE] as number, valueLength);
      yield write;
    }
  }

  /** Points the record at the entry's key, which stays in place as long as the table. */
  lendKey(entry: number, record: LentRecord): void {
    const at = entry * ENTRY_WORDS;
    const address = this.#entries[at + KEY] as number;
    const start = offsetOf(address);
    record.setKey(
      this.#arena.chunk(address),
      start,
      start + (this.#entries[at + KEY_LENGTH] as number),
    );
  }

  /** Whether the entry existed in this epoch, possibly as a tombstone. */
  isIn(entry: number, epoch: number): boolean {
    const at = entry * ENTRY_WORDS;
    let written = this.#entries[at + EPOCH] as number;
    let older = this.#entries[at + OLDER] as number;
    while (written > epoch && older !== 0) {
      written = this.#versions[older * VERSION_WORDS + OLD_EPOCH] as number;
      older = this.#versions[older * VERSION_WORDS + OLD_OLDER] as number;
    }
    return written <= epoch;
  }

  /** Points the record at the value of an entry that was there in this epoch. Returns false if the key is deleted. */
  lendValue(entry: number, epoch: number, record: LentRecord): boolean {
    const at = entry * ENTRY_WORDS;
    let address = this.#entries[at + VALUE] as number;
    let length = this.#entries[at + VALUE_LENGTH] as number;
    let written = this.#entries[at + EPOCH] as number;
    let older = this.#entries[at + OLDER] as number;
    while (written > epoch) {
      if (older === 0) throw new InvariantError(`the entry is newer than epoch ${epoch}`);
      const version = older * VERSION_WORDS;
      address = this.#versions[version + OLD_VALUE] as number;
      length = this.#versions[version + OLD_LENGTH] as number;
      written = this.#versions[version + OLD_EPOCH] as number;
      older = this.#versions[version + OLD_OLDER] as number;
    }
    if (length === DELETED) return false;
    record.setValue(this.#arena.chunk(address), offsetOf(address), offsetOf(address) + length);
    return true;
  }

  /** Compares the entry's key with `key`, in the order of `compareBytes`. */
  compare(entry: number, key: Uint8Array, known = 0): number {
    const at = entry * ENTRY_WORDS;
    const length = this.#entries[at + KEY_LENGTH] as number;
    return this.#arena.compare(this.#entries[at + KEY] as number, length, key, known);
  }

  /** Returns the slot that has the key, or the empty slot where it belongs. Uses linear probing. */
  #slot(key: Uint8Array, hash: number): number {
    const slots = this.#slots;
    const mask = slots.length - 2;
    let slot = (2 * hash) & mask;
    for (let entry = slots[slot + 1] as number; entry !== 0; entry = slots[slot + 1] as number) {
      if (slots[slot] === hash && this.compare(entry, key) === 0) return slot;
      slot = (slot + 2) & mask;
    }
    return slot;
  }

  #insert(key: Uint8Array, value: Uint8Array | undefined, hash: number, slot: number): void {
    const entry = this.#entryCount++;
    const at = entry * ENTRY_WORDS;
    if (at === this.#entries.length) this.#entries = doubled(this.#entries);
    const entries = this.#entries;
    // The value is stored directly after its key, so that a read which has compared the key finds the value in the cache.
    const capacity = value?.length ?? 0;
    const address = this.#arena.allocate(key.length + capacity);
    this.#arena.set(address, key);
    entries[at + HASH] = hash;
    entries[at + KEY] = address;
    entries[at + KEY_LENGTH] = key.length;
    entries[at + VALUE] = address + key.length;
    entries[at + CAPACITY] = capacity;
    this.#setValue(at, value);
    this.#order.insert(key, entry);
    this.#slots[slot] = hash;
    this.#slots[slot + 1] = entry;
    this.#usedBytes += key.length + capacity + ENTRY_OVERHEAD_BYTES;
    this.#liveBytes += key.length + ENTRY_OVERHEAD_BYTES;
    // At least half of the slots stay empty. A slot has two words.
    if (4 * this.#entryCount > this.#slots.length) this.#rehash();
  }

  /** Copies the entry's version, so that it becomes the previous one of the next version. */
  #keepVersion(at: number): void {
    const version = this.#versionCount++ * VERSION_WORDS;
    if (version === this.#versions.length) this.#versions = doubled(this.#versions);
    this.#versions[version + OLD_VALUE] = this.#entries[at + VALUE] as number;
    this.#versions[version + OLD_LENGTH] = this.#entries[at + VALUE_LENGTH] as number;
    this.#versions[version + OLD_EPOCH] = this.#entries[at + EPOCH] as number;
    this.#versions[version + OLD_OLDER] = this.#entries[at + OLDER] as number;
    this.#entries[at + OLDER] = version / VERSION_WORDS;
    this.#entries[at + CAPACITY] = 0;
    this.#usedBytes += 4 * VERSION_WORDS;
  }

  #setValue(at: number, value: Uint8Array | undefined): void {
    const entries = this.#entries;
    const lengthBefore = entries[at + VALUE_LENGTH] as number;
    if (lengthBefore === DELETED) this.#deleted--;
    else this.#liveBytes -= lengthBefore;
    if (value === undefined) this.#deleted++;
    else this.#liveBytes += value.length;
    entries[at + EPOCH] = this.#epoch;
    entries[at + VALUE_LENGTH] = value?.length ?? DELETED;
    if (value === undefined || value.length === 0) return;
    if (value.length > (entries[at + CAPACITY] as number)) {
      entries[at + VALUE] = this.#arena.allocate(value.length);
      entries[at + CAPACITY] = value.length;
      this.#usedBytes += value.length;
    }
    this.#arena.set(entries[at + VALUE] as number, value);
  }

  #rehash(): void {
    const slots = new Uint32Array(2 * this.#slots.length);
    const mask = slots.length - 2;
    for (let entry = 1; entry < this.#entryCount; entry++) {
      const hash = this.#entries[entry * ENTRY_WORDS + HASH] as number;
      let slot = (2 * hash) & mask;
      while (slots[slot + 1] !== 0) slot = (slot + 2) & mask;
      slots[slot] = hash;
      slots[slot + 1] = entry;
    }
    this.#slots = slots;
  }
}

/** Reads entries one by one in one direction. */
export class MemtableCursor {
  readonly #table: Memtable;
  readonly #bound: Uint8Array | undefined;
  readonly #reverse: boolean;
  readonly #epoch: number;
  #place: number;
  /** The version of the order for which `#place` is valid. */
  #version: number;
  #entry = 0;
  /** The current key, without its value. Undefined at the end. */
  head: LentRecord | undefined = new LentRecord();

  constructor(
    table: Memtable,
    start: number,
    bound: Uint8Array | undefined,
    reverse: boolean,
    epoch: number,
  ) {
    this.#table = table;
    this.#bound = bound;
    this.#reverse = reverse;
    this.#epoch = epoch;
    this.#place = start;
    this.#version = table.order.version;
    this.#load();
  }

  /** Points a record at the present key and its value. Returns false if the key is deleted. */
  lendTo(record: LentRecord): boolean {
    this.#table.lendKey(this.#entry, record);
    return this.#table.lendValue(this.#entry, this.#epoch, record);
  }

  advance(): void {
    if (!this.head) return;
    if (this.#version !== this.#table.order.version) {
      this.#place = this.#table.order.seek(this.head.key());
      this.#version = this.#table.order.version;
    }
    this.#step();
    this.#load();
  }

  close(): void {
    this.#place = NOWHERE;
    this.head = undefined;
  }

  #step(): void {
    const { order } = this.#table;
    this.#place = this.#reverse ? order.previous(this.#place) : order.next(this.#place);
  }

  /** Skips entries that were written after the epoch. */
  #load(): void {
    for (; this.head && this.#place !== NOWHERE; this.#step()) {
      const entry = this.#table.order.entryAt(this.#place);
      if (this.#bound) {
        const order = this.#table.compare(entry, this.#bound);
        if (this.#reverse ? order < 0 : order >= 0) break;
      }
      if (!this.#table.isIn(entry, this.#epoch)) continue;
      this.#table.lendKey(entry, this.head);
      this.#entry = entry;
      return;
    }
    this.close();
  }
}
