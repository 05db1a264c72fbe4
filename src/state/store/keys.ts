import { allocateKey, ByteReader, writeU32, writeU64 } from '../../base/bytes/index.ts';
import { type Range, STATE_KEY_BYTES_MAX } from '../../storage/engine/index.ts';
import { storagePlace } from '../item/index.ts';
import type { ItemId } from './attempt.ts';

/**
 * The first byte of each key in a data group's state. docs/internals/on-disk.md has the whole table.
 *
 *     01 · storage key (item/key.ts)   an item: stored-value.ts. With a table id from 2^30 on, a tombstone: regions/tombstones.ts,
 *                                      and from 2^31 on, a saved image: backups/cuts.ts
 *     02 · shard id, u32               a shard that the group holds: shards.ts
 *     03 · router id, u64              a router's session: sessions.ts
 *     04                               session time, u64
 *     05                               which of the following are there: idempotency-store.ts
 *     05 · generation, u32 · block, u32  retry tokens with short responses: retry-generation.ts
 *     06 · generation, u32 · block, u32  longer responses: likewise
 *     07 · shard id, u32 · sequence, u64  a change in a shard's log: the storage key of the item
 *     08                               the number of the newest map that was followed, u64
 *     09                               the level of the group, u8; absent at level 1
 *     0a · storage key · version, u64  a change that global indexes have yet to apply: pending-changes.ts
 *     0b · period, u32 · storage key   the version of a removed entry of a global index, u64: index-tombstones.ts
 *     0c                               the floors of routers: ledger/ledger.ts
 *     0c · router, u64 · sequence, u64 · position, u8  an item of a transaction: ledger/record.ts
 *     0d, 0e                           like 05 and 06, for the tokens of transactions
 *     0f                               the group's own records (group/): never touched here
 *     18 · setting, u64 · second, u64 · storage key  an entry of the expiry index: expiry/entries.ts
 *     14                               the times and the timestamp of the journal: journal/journal.ts
 *     14 · stream, u32 · shard id, u32 · epoch, u32  a segment of the journal, with its newest records: journal/segment.ts
 *     15 · stream, u32 · shard id, u32 · epoch, u32 · position, u64  a block of records up to this position: journal/record.ts
 *     20 · id, u32                     a layout that items share: layout-dictionary.ts
 *     20 · table, u32 · number, u32    a name that the items of a table share: likewise
 *     21                               like 05, for the tokens of retried calls: retried-calls.ts. 22 is reserved for them
 *     23                               the ids of the tables that were dropped last: shards/dropped-tables.ts
 *     ff                               the engine's range tombstones: written by commands/drop-table.ts, and never read here
 */
const ITEM = 0x01;
const SHARD = 0x02;
const SESSION = 0x03;
const SESSION_TIME = 0x04;
const RETRIES = 0x05;
const RETRY_OUTCOMES = 0x06;
const CHANGE = 0x07;
const CONFIG = 0x08;
const LEVEL = 0x09;
const PENDING = 0x0a;
const REMOVED = 0x0b;
const LEDGER = 0x0c;
const TOKENS = 0x0d;
const TOKEN_OUTCOMES = 0x0e;
export const EXPIRY = 0x18;
const JOURNAL = 0x14;
const JOURNAL_BLOCK = 0x15;
const LAYOUT = 0x20;
const RETRIED = 0x21;
const RETRIED_OUTCOMES = 0x22;
const DROPPED = 0x23;

/** The records that a replica reads when it is opened. After minutes of writes, the retry tokens alone have tens of megabytes. */
export const RESTORED_RANGES: readonly Range[] = [
  kinds(SHARD, RETRIES),
  kinds(CONFIG, PENDING),
  kinds(LEDGER, TOKENS),
  kinds(JOURNAL),
  kinds(LAYOUT, RETRIED),
  kinds(DROPPED),
];

function kinds(first: number, last = first): Range {
  return { from: Uint8Array.of(first), to: Uint8Array.of(last + 1) };
}

export const SESSION_TIME_KEY = Uint8Array.of(SESSION_TIME);

export const CONFIG_KEY = Uint8Array.of(CONFIG);

export const LEVEL_KEY = Uint8Array.of(LEVEL);

export const DROPPED_KEY = Uint8Array.of(DROPPED);

/** Where one kind of remembered responses is kept (idempotency-store.ts). */
export interface RetryKeys {
  readonly record: Uint8Array;
  tokens(generation: number, block: number): Uint8Array;
  outcomes(generation: number, block: number): Uint8Array;
}

export const RETRY_KEYS = retryKeys(RETRIES, RETRY_OUTCOMES);
export const TOKEN_KEYS = retryKeys(TOKENS, TOKEN_OUTCOMES);
export const RETRIED_KEYS = retryKeys(RETRIED, RETRIED_OUTCOMES);

function retryKeys(tokens: number, outcomes: number): RetryKeys {
  return {
    record: Uint8Array.of(tokens),
    tokens: (generation, block) => blockKey(tokens, generation, block),
    outcomes: (generation, block) => blockKey(outcomes, generation, block),
  };
}

function blockKey(kind: number, generation: number, block: number): Uint8Array {
  const key = new Uint8Array(9);
  key[0] = kind;
  writeU32(key, 1, generation);
  writeU32(key, 5, block);
  return key;
}

export function itemKey(storageKey: Uint8Array): Uint8Array {
  const key = allocateKey(1 + storageKey.length);
  key[0] = ITEM;
  key.set(storageKey, 1);
  return key;
}

/** Whether an item can have this storage key. Throws if the key is malformed. */
export function isStorable(storageKey: Uint8Array): boolean {
  storagePlace(storageKey);
  return 1 + storageKey.length <= STATE_KEY_BYTES_MAX;
}

/** The inverse of {@link itemKey}: a view. */
export function storageKeyOf(key: Uint8Array): Uint8Array {
  return key.subarray(1);
}

export function shardKey(shard: number): Uint8Array {
  const key = new Uint8Array(5);
  key[0] = SHARD;
  writeU32(key, 1, shard);
  return key;
}

/** The prefix of the keys of all items of a table, or of all entries of an index. */
export function tablePrefix(table: number): Uint8Array {
  return withKind(ITEM, shardKey(table));
}

/** The prefix of the keys of all logged changes of a shard. */
export function changesPrefix(shard: number): Uint8Array {
  return withKind(CHANGE, shardKey(shard));
}

export function sessionKey(router: number): Uint8Array {
  const key = new Uint8Array(9);
  key[0] = SESSION;
  writeU64(key, 1, router);
  return key;
}

export const SHARD_RANGE = kinds(SHARD);
export const SESSION_RANGE = kinds(SESSION);

export const LAYOUT_RANGE = kinds(LAYOUT);

export function layoutKey(id: number): Uint8Array {
  return withKind(LAYOUT, shardKey(id));
}

const NAME_KEY_BYTES = 9;

export function nameKey(table: number, number: number): Uint8Array {
  const key = new Uint8Array(NAME_KEY_BYTES);
  key.set(layoutKey(table));
  writeU32(key, 5, number);
  return key;
}

export function isNameKey(key: Uint8Array): boolean {
  return key.length === NAME_KEY_BYTES;
}

/** The id of a layout, or the table of a name. */
export function layoutIdIn(key: Uint8Array): number {
  return new ByteReader(key, 1).u32();
}

export function changeKey(shard: number, sequence: number): Uint8Array {
  const key = new Uint8Array(13);
  key[0] = CHANGE;
  writeU32(key, 1, shard);
  writeU64(key, 5, sequence);
  return key;
}

/** The sequence in a {@link changeKey}. */
export function sequenceIn(key: Uint8Array): number {
  return new ByteReader(key, 5).u64();
}

/** The logged changes of a shard after this sequence. */
export function changesAfter(shard: number, sequence: number): Range {
  return { from: changeKey(shard, sequence + 1), to: changeKey(shard, Number.MAX_SAFE_INTEGER) };
}

export const PENDING_RANGE = kinds(PENDING);

/** The key of a change that global indexes have yet to apply. `version` is that of the item after the change. */
export function pendingKey(storageKey: Uint8Array, version: number): Uint8Array {
  const key = allocateKey(9 + storageKey.length);
  key[0] = PENDING;
  key.set(storageKey, 1);
  writeU64(key, 1 + storageKey.length, version);
  return key;
}

/** The keys of all changes of items whose keys are in this range. */
export function pendingRange({ from, to }: Range): Range {
  return { from: withKind(PENDING, from), to: withKind(PENDING, to) };
}

function withKind(kind: number, key: Uint8Array): Uint8Array {
  const other = key.slice();
  other[0] = kind;
  return other;
}

/** The key for an entry of a global index that was removed in this period. */
export function removedKey(period: number, storageKey: Uint8Array): Uint8Array {
  const key = allocateKey(5 + storageKey.length);
  key[0] = REMOVED;
  writeU32(key, 1, period);
  key.set(storageKey, 5);
  return key;
}

/** The keys of entries that were removed before this period. */
export function removedBefore(period: number): Range {
  return { from: Uint8Array.of(REMOVED), to: removedKey(period, new Uint8Array(0)) };
}

export const FLOORS_KEY = Uint8Array.of(LEDGER);
export const LEDGER_RANGE = { from: Uint8Array.of(LEDGER, 0), to: Uint8Array.of(LEDGER + 1) };

export function ledgerKey({ router, sequence, position }: ItemId): Uint8Array {
  const key = new Uint8Array(18);
  key[0] = LEDGER;
  writeU64(key, 1, router);
  writeU64(key, 9, sequence);
  key[17] = position;
  return key;
}

export const JOURNAL_KEY = Uint8Array.of(JOURNAL);
export const SEGMENT_RANGE = { from: Uint8Array.of(JOURNAL, 0), to: Uint8Array.of(JOURNAL + 1) };

export function segmentKey(id: SegmentId): Uint8Array {
  return keyOfSegment(JOURNAL, id, 13);
}

/** `last` is the position of the block's last record. */
export function journalBlockKey(id: SegmentId, last: number): Uint8Array {
  const key = keyOfSegment(JOURNAL_BLOCK, id, 21);
  writeU64(key, 13, last);
  return key;
}

/** The blocks of a segment that have records after this position. */
export function journalBlocksAfter(id: SegmentId, position: number): Range {
  return {
    from: journalBlockKey(id, position + 1),
    to: journalBlockKey(id, Number.MAX_SAFE_INTEGER),
  };
}

function keyOfSegment(
  kind: number,
  { stream, shard, epoch }: SegmentId,
  length: number,
): Uint8Array {
  const key = new Uint8Array(length);
  key[0] = kind;
  writeU32(key, 1, stream);
  writeU32(key, 5, shard);
  writeU32(key, 9, epoch);
  return key;
}

/** A segment has the changes that one shard has made under one epoch, for one stream. Clients see it as a shard of the stream. */
export interface SegmentId {
  readonly stream: number;
  readonly shard: number;
  readonly epoch: number;
}
