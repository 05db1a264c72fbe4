import {
  allocateBytes,
  Crc32cBatch,
  crc32c,
  readU32,
  readU64,
  writeU32,
  writeU64,
} from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import {
  afterVarint,
  CompactItem,
  Layout,
  putVarint,
  type StoredItem,
  varintAt,
  varintBytes,
} from '../item/index.ts';
import type { NameDictionary } from './name-dictionary.ts';

/**
 * An item as a value of the engine (E4): a header of 16 bytes, and the item in one of four forms.
 *
 *     header   crc32c, u32 · size by DynamoDB's rules, u32 · version, u64
 *     JSON     as a plain GetItem returns it
 *     compact  01 · length of the JSON · length of the layout · layout · values
 *     shared   02 · length of the JSON · id of the layout in the group's dictionary · values
 *     named    03 · length of the JSON · length of the next two · table · layout, abbreviated by that table's names · values
 *
 * The version is the shard's sequence number of the write (S5). In an entry of a global index, it is that of the item. If the top
 * bit of the size is set, the header ends with the timestamp of a global table, as a u64 (regions/versions.ts).
 *
 * With JSON, the checksum is that of everything after it. Otherwise it is that of the layout, the rest of the header, and the values. It
 * is thus the same whether or not a group shares the layout, and it fails if an id leads to other names.
 */
const HEADER_BYTES = 16;
const TIMESTAMPED_HEADER_BYTES = 24;
const HAS_TIMESTAMP = 0x8000_0000;
const COMPACT = 1;
const SHARED = 2;
const NAMED = 3;

/** The layouts that the items of a group share (layout-dictionary.ts). */
export interface Layouts {
  get(id: number): Layout | undefined;
  namesOf(table: number): NameDictionary | undefined;
}

/** A layout as the `NameDictionary` of a table abbreviates it. */
export interface Abbreviation {
  readonly table: number;
  readonly bytes: Uint8Array;
}

/** For values that have their own layouts. */
export const NO_LAYOUTS: Layouts = { get: () => undefined, namesOf: () => undefined };

export function encodeJsonValue(item: StoredItem, version: number, timestamp = 0): Uint8Array {
  const value = withHeader(item.json.length, item, version, timestamp);
  value.set(item.json, headerBytes(value));
  writeU32(value, 0, crc32c(value, 0, 4));
  return value;
}

/** Without the id or an abbreviation of its layout, the value has the layout itself. */
export function encodeCompactValue(
  item: CompactItem,
  version: number,
  timestamp = 0,
  reference?: number | Abbreviation,
): Uint8Array {
  const { layout, jsonLength, values } = item;
  const id = typeof reference === 'number' ? reference : undefined;
  const named = typeof reference === 'object' ? reference : undefined;
  const own = named ? varintBytes(named.table) + named.bytes.length : layout.bytes.length;
  const names = id === undefined ? own : 0;
  const number = id ?? names;
  const before = 1 + varintBytes(jsonLength) + varintBytes(number) + names;
  const value = withHeader(before + values.length, item, version, timestamp);
  const header = headerBytes(value);
  value[header] = named ? NAMED : id === undefined ? COMPACT : SHARED;
  const at = putVarint(value, putVarint(value, header + 1, jsonLength), number);
  if (named) value.set(named.bytes, putVarint(value, at, named.table));
  else if (id === undefined) value.set(layout.bytes, at);
  value.set(values, header + before);
  writeU32(value, 0, compactChecksum(item, value, 0));
  return value;
}

/** `length` is that of what follows the header. */
function withHeader(
  length: number,
  { size }: StoredItem,
  version: number,
  timestamp: number,
): Uint8Array {
  const value = allocateBytes((timestamp === 0 ? HEADER_BYTES : TIMESTAMPED_HEADER_BYTES) + length);
  writeU32(value, 4, timestamp === 0 ? size : size + HAS_TIMESTAMP);
  writeU64(value, 8, version);
  if (timestamp !== 0) writeU64(value, HEADER_BYTES, timestamp);
  return value;
}

function headerBytes(bytes: Uint8Array, start = 0): number {
  return hasTimestamp(bytes, start) ? TIMESTAMPED_HEADER_BYTES : HEADER_BYTES;
}

/** The header of the item is at `start`. */
function compactChecksum(item: CompactItem, bytes: Uint8Array, start: number): number {
  const head = crc32c(bytes, item.layout.checksum, start + 4, start + headerBytes(bytes, start));
  return crc32c(item.bytes, head, item.start);
}

/**
 * The item that is stored in `bytes[start, end)`, for reading parts of it. It is a view of these bytes, and may be a `CompactItem`. Throws
 * if the checksum does not match, so that damaged data is never served.
 */
export function openStoredValue(
  bytes: Uint8Array,
  layouts: Layouts,
  start = 0,
  end = bytes.length,
): StoredItem {
  return checked(uncheckedItem(bytes, layouts, start, end), bytes, start, end);
}

function checked(item: StoredItem, bytes: Uint8Array, start: number, end: number): StoredItem {
  if (end - start < HEADER_BYTES) throw damaged(end - start);
  const checksum =
    item instanceof CompactItem
      ? compactChecksum(item, bytes, start)
      : crc32c(bytes, 0, start + 4, end);
  if (readU32(bytes, start) !== checksum) throw damaged(end - start);
  return item;
}

/** To copy a longer item costs more than a call of its own. */
const DEFERRED_BYTES_MAX = 4096;
const deferred = new Crc32cBatch(4 * DEFERRED_BYTES_MAX);

/**
 * Like {@link openStoredValue}, for one of many items. Its checksum may be left to {@link verifyDeferred}, which the caller must
 * call in the same turn, before it returns any result or error.
 */
export function openDeferred(
  bytes: Uint8Array,
  layouts: Layouts,
  start = 0,
  end = bytes.length,
): StoredItem {
  const item = uncheckedItem(bytes, layouts, start, end);
  if (!(item instanceof CompactItem)) return checked(item, bytes, start, end);
  const body = start + headerBytes(bytes, start);
  const isShared = bytes[body] === SHARED;
  const length = end - start + (isShared ? 0 : item.layout.bytes.length);
  if (length > DEFERRED_BYTES_MAX) return checked(item, bytes, start, end);
  if (length > deferred.room) verifyDeferred();
  if (!isShared) deferred.append(item.layout.bytes);
  deferred.append(bytes, start + 4, body);
  deferred.append(item.bytes, item.start);
  deferred.endMessage(isShared ? item.layout.checksum : 0, readU32(bytes, start));
  return item;
}

export function verifyDeferred(): void {
  if (!deferred.verify()) throw new InvariantError('a stored item of a page fails its checksum');
}

/** Like {@link openStoredValue}, for an item that is passed on as JSON. */
export function decodeStoredValue(value: Uint8Array, layouts: Layouts): StoredItem {
  const { json, size } = openStoredValue(value, layouts);
  return { json, size };
}

/** Decodes each of the stored forms. Without the checksum, it is only for a value that is replaced, and neither served nor evaluated. */
export function uncheckedItem(
  bytes: Uint8Array,
  layouts: Layouts,
  start = 0,
  end = bytes.length,
): StoredItem {
  const size = sizeIn(bytes, start);
  const body = start + headerBytes(bytes, start);
  // The saved image of an absent item ends with its header.
  const form = body < end ? bytes[body] : undefined;
  if (!isCompactForm(form)) return { json: bytes.subarray(body, end), size };
  const at = afterVarint(bytes, body + 1);
  const number = varintAt(bytes, at);
  const names = afterVarint(bytes, at);
  const values = form === SHARED ? names : names + number;
  if (values > end) throw damaged(end - start);
  let layout: Layout | undefined;
  if (form === SHARED) layout = layouts.get(number);
  else if (form === COMPACT) layout = new Layout(bytes.subarray(names, values));
  else
    layout = layouts
      .namesOf(varintAt(bytes, names))
      ?.expand(bytes, afterVarint(bytes, names), values);
  if (!layout) throw damaged(end - start);
  return new CompactItem(size, varintAt(bytes, body + 1), layout, bytes.subarray(values, end));
}

/** The value in a form that needs no dictionary, with the same checksum. Throws if that does not match. */
export function selfContained(value: Uint8Array, layouts: Layouts): Uint8Array {
  const item = openStoredValue(value, layouts);
  const isShared = item instanceof CompactItem && value[headerBytes(value)] !== COMPACT;
  return isShared ? encodeCompactValue(item, versionIn(value), timestampIn(value)) : value;
}

export function isJsonValue(value: Uint8Array): boolean {
  return !isCompactForm(value[headerBytes(value)]);
}

function isCompactForm(form: number | undefined): boolean {
  return form === COMPACT || form === SHARED || form === NAMED;
}

/** The length that the value would have with JSON. Work on items is bounded by this, since a short value may stand for many names. */
export function lengthAsJson(value: Uint8Array): number {
  return isJsonValue(value)
    ? value.length
    : headerBytes(value) + varintAt(value, headerBytes(value) + 1);
}

function damaged(length: number): Error {
  return new InvariantError(`a stored item of ${length} bytes fails its checksum`);
}

/** The checksum in a stored value. It represents the item when contents are compared. */
export function checksumIn(value: Uint8Array): number {
  return readU32(value, 0);
}

/** The size of the item by DynamoDB's rules, in bytes. */
export function sizeIn(value: Uint8Array, start = 0): number {
  return readU32(value, start + 4) & ~HAS_TIMESTAMP;
}

export function versionIn(value: Uint8Array): number {
  return readU64(value, 8);
}

/** 0: the item was written before its table had a replica. */
export function timestampIn(value: Uint8Array): number {
  return hasTimestamp(value) ? readU64(value, HEADER_BYTES) : 0;
}

function hasTimestamp(value: Uint8Array, start = 0): boolean {
  return (readU32(value, start + 4) & HAS_TIMESTAMP) !== 0;
}

/** An item in the form in which it is stored, with its storage key. */
export interface RawItem {
  readonly key: Uint8Array;
  readonly version: number;
  readonly item: StoredItem;
}
