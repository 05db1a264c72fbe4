import { equalBytes, readU64, writeU64 } from '../../../base/bytes/index.ts';
import { type Range, STATE_KEY_BYTES_MAX, type Write } from '../../../storage/engine/index.ts';
import { PathReader } from '../../item/index.ts';
import { EXPIRY } from '../keys.ts';
import type { ExpirySettings } from '../shards/settings.ts';
import { type Layouts, lengthAsJson, openStoredValue } from '../stored-value.ts';

// The expiry index has one entry for each item that has the attribute for its time to live (X3):
//
//     18 · id of the setting, u64 · second, u64 · storage key   →   size class of the item, u8
//
// A table gets a new id whenever time to live is switched on, so that entries of an earlier setting never mix with the present ones. No
// shard is named, so that splits and merges leave the entries as they are.

const SECOND_OFFSET = 9;
const KEY_OFFSET = 17;

/** The second under which values are listed that are not numbers. Numbers below 1 are listed under 1. */
export const NOT_A_NUMBER = 0;
/** The year 5138. Larger numbers are listed under this one. All times in milliseconds since 1973 are larger. */
export const TOO_FAR = 100_000_000_000;
/** DynamoDB does not delete an item whose time is more than five years ago. */
const AGE_SECONDS_MAX = 5 * 365 * 86_400;
const SIZE_CLASS_MIN = 8;
const NO_KEY = new Uint8Array(0);
const READERS = new WeakMap<ExpirySettings, PathReader>();

export interface ExpiryEntry {
  readonly second: number;
  /** The storage key of the item. */
  readonly key: Uint8Array;
}

/** The first and the last second whose items have expired at `now`, which is in milliseconds since the Unix epoch. */
export function dueSeconds(now: number): { readonly first: number; readonly last: number } {
  const last = Math.min(Math.floor(now / 1000), TOO_FAR - 1);
  return { first: Math.max(last - AGE_SECONDS_MAX, 2), last };
}

/** The second under which the item in a stored value is listed; undefined if it is not. Fractions are rounded up. */
export function expirySecondOf(
  value: Uint8Array,
  settings: ExpirySettings,
  layouts: Layouts,
): number | undefined {
  const reader = READERS.getOrInsertComputed(settings, () =>
    PathReader.ofNames([settings.attribute]),
  );
  const time = reader.read(openStoredValue(value, layouts)).get(settings.attribute);
  if (!time || time.type === 'NULL') return undefined;
  if (time.type !== 'N') return NOT_A_NUMBER;
  return Math.min(Math.max(Math.ceil(Number(time.value)), 1), TOO_FAR);
}

export function entryKey(id: number, second: number, key: Uint8Array = NO_KEY): Uint8Array {
  const bytes = new Uint8Array(KEY_OFFSET + key.length);
  bytes[0] = EXPIRY;
  writeU64(bytes, 1, id);
  writeU64(bytes, SECOND_OFFSET, second);
  bytes.set(key, KEY_OFFSET);
  return bytes;
}

/** The inverse of {@link entryKey}. The storage key is a view. */
export function entryIn(bytes: Uint8Array): ExpiryEntry & { readonly id: number } {
  const [id, second] = [readU64(bytes, 1), readU64(bytes, SECOND_OFFSET)];
  return { id, second, key: bytes.subarray(KEY_OFFSET) };
}

/** The prefix of the keys of all entries of a setting. */
export function entriesPrefix(id: number): Uint8Array {
  return entryKey(id, 0).slice(0, SECOND_OFFSET);
}

/** The entries of all settings from this id on. */
export function entriesFromSetting(id: number): Range {
  return { from: entryKey(id, 0), to: Uint8Array.of(EXPIRY + 1) };
}

/** Whether an item with this storage key can have an entry. All keys that the API accepts are short enough. */
export function isListable(key: Uint8Array): boolean {
  return KEY_OFFSET + key.length <= STATE_KEY_BYTES_MAX;
}

/** The most bytes that an item can have whose entry has this value. It lets a leader size a command without reading the items. */
export function itemBytesMax(entry: Uint8Array): number {
  return 2 ** (entry[0] ?? SIZE_CLASS_MIN);
}

/** The entry of the item in a stored value; undefined if it has none. */
export function entryOf(
  settings: ExpirySettings,
  key: Uint8Array,
  value: Uint8Array | undefined,
  layouts: Layouts,
): { readonly key: Uint8Array; readonly value: Uint8Array } | undefined {
  const second = value && isListable(key) ? expirySecondOf(value, settings, layouts) : undefined;
  if (!value || second === undefined) return undefined;
  const sizeClass = Math.max(SIZE_CLASS_MIN, 32 - Math.clz32(lengthAsJson(value) - 1));
  return { key: entryKey(settings.id, second, key), value: Uint8Array.of(sizeClass) };
}

/** Adds the writes for an item that changes from one stored value to another. Returns the second of the entry if one is written. */
export function changeEntry(
  settings: ExpirySettings,
  key: Uint8Array,
  before: Uint8Array | undefined,
  after: Uint8Array | undefined,
  layouts: Layouts,
  writes: Write[],
): number | undefined {
  const from = entryOf(settings, key, before, layouts);
  const to = entryOf(settings, key, after, layouts);
  const isSameKey = from && to && equalBytes(from.key, to.key);
  if (from && !isSameKey) writes.push({ key: from.key, value: undefined });
  if (!to || (isSameKey && equalBytes(from.value, to.value))) return undefined;
  writes.push(to);
  return readU64(to.key, SECOND_OFFSET);
}
