import {
  allocateBytes,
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

/**
 * An item as a value of the engine (E4): a header of 16 bytes, and the item in one of three forms.
 *
 *     header   crc32c, u32 · size by DynamoDB's rules, u32 · version, u64
 *     JSON     as a plain GetItem answers with it
 *     compact  01 · length of the JSON · length of the layout · layout · values
 *     shared   02 · length of the JSON · id of the layout in the group's dictionary · values
 *
 * The version is the shard's sequence number of the write (S5). In an entry of a global index, it is that of the item. If the top bit of the
 * size is set, the header ends with the stamp of a global table, as a u64 (replication/versions.ts).
 *
 * With JSON, the checksum is that of everything after it. Otherwise it is that of the layout, the rest of the header, and the values. It
 * is thus the same whether or not a group shares the layout, and it fails if an id leads to other names.
 */
const HEADER_BYTES = 16;
const STAMPED_HEADER_BYTES = 24;
const STAMPED = 0x8000_0000;
const COMPACT = 1;
const SHARED = 2;

/** The layouts that the items of a group share (layout-dictionary.ts). */
export interface Layouts {
  get(id: number): Layout | undefined;
}

/** For values that have their own layouts. */
export const NO_LAYOUTS: Layouts = { get: () => undefined };

export function encodeJsonValue(item: StoredItem, version: number, stamp = 0): Uint8Array {
  const value = withHeader(item.json.length, item, version, stamp);
  value.set(item.json, headerBytes(value));
  writeU32(value, 0, crc32c(value, 0, 4));
  return value;
}

/** Without the id of its layout, the value has the layout itself. */
export function encodeCompactValue(
  item: CompactItem,
  version: number,
  stamp = 0,
  id?: number,
): Uint8Array {
  const { layout, jsonLength, values } = item;
  const names = id === undefined ? layout.bytes.length : 0;
  const number = id ?? names;
  const before = 1 + varintBytes(jsonLength) + varintBytes(number) + names;
  const value = withHeader(before + values.length, item, version, stamp);
  const header = headerBytes(value);
  value[header] = id === undefined ? COMPACT : SHARED;
  const at = putVarint(value, putVarint(value, header + 1, jsonLength), number);
  if (id === undefined) value.set(layout.bytes, at);
  value.set(values, header + before);
  writeU32(value, 0, compactChecksum(value, layout, header + before));
  return value;
}

/** `length` is that of what follows the header. */
function withHeader(
  length: number,
  { size }: StoredItem,
  version: number,
  stamp: number,
): Uint8Array {
  const value = allocateBytes((stamp === 0 ? HEADER_BYTES : STAMPED_HEADER_BYTES) + length);
  writeU32(value, 4, stamp === 0 ? size : size + STAMPED);
  writeU64(value, 8, version);
  if (stamp !== 0) writeU64(value, HEADER_BYTES, stamp);
  return value;
}

function headerBytes(value: Uint8Array): number {
  return isStamped(value) ? STAMPED_HEADER_BYTES : HEADER_BYTES;
}

function compactChecksum(value: Uint8Array, layout: Layout, start: number): number {
  return crc32c(value, crc32c(value, layout.checksum, 4, headerBytes(value)), start);
}

/**
 * The item as it is stored, for reading parts of it. It is a view of `value`, and may be a `CompactItem`. Throws if the checksum does not
 * match, so that damaged data is never served.
 */
export function openStoredValue(value: Uint8Array, layouts: Layouts): StoredItem {
  const item = uncheckedItem(value, layouts);
  const checksum =
    item instanceof CompactItem
      ? compactChecksum(value, item.layout, item.start)
      : crc32c(value, 0, 4);
  if (value.length < HEADER_BYTES || checksumIn(value) !== checksum) throw damaged(value);
  return item;
}

/** Like {@link openStoredValue}, for an item that is passed on as JSON. */
export function decodeStoredValue(value: Uint8Array, layouts: Layouts): StoredItem {
  const { json, size } = openStoredValue(value, layouts);
  return { json, size };
}

/** The item of a value that is only replaced, and neither served nor evaluated. */
export function uncheckedItem(value: Uint8Array, layouts: Layouts): StoredItem {
  const size = sizeIn(value);
  if (isJsonValue(value)) return { json: value.subarray(headerBytes(value)), size };
  const at = afterVarint(value, headerBytes(value) + 1);
  const number = varintAt(value, at);
  const names = afterVarint(value, at);
  const start = sharesLayout(value) ? names : names + number;
  const layout = sharesLayout(value)
    ? layouts.get(number)
    : new Layout(value.subarray(names, start));
  if (!layout || start > value.length) throw damaged(value);
  return new CompactItem(size, varintAt(value, headerBytes(value) + 1), layout, value, start);
}

/** The value in a form that needs no dictionary, with the same checksum. Throws if that does not match. */
export function selfContained(value: Uint8Array, layouts: Layouts): Uint8Array {
  const item = openStoredValue(value, layouts);
  const isShared = item instanceof CompactItem && sharesLayout(value);
  return isShared ? encodeCompactValue(item, versionIn(value), stampIn(value)) : value;
}

export function isJsonValue(value: Uint8Array): boolean {
  return value[headerBytes(value)] !== COMPACT && !sharesLayout(value);
}

function sharesLayout(value: Uint8Array): boolean {
  return value[headerBytes(value)] === SHARED;
}

/** The length that the value would have with JSON. Work on items is bounded by this, since a short value may stand for many names. */
export function weightOf(value: Uint8Array): number {
  return isJsonValue(value)
    ? value.length
    : headerBytes(value) + varintAt(value, headerBytes(value) + 1);
}

function damaged(value: Uint8Array): Error {
  return new InvariantError(`a stored item of ${value.length} bytes fails its checksum`);
}

/** The checksum in a stored value. It stands for the item when contents are compared. */
export function checksumIn(value: Uint8Array): number {
  return readU32(value, 0);
}

/** The size of the item by DynamoDB's rules, in bytes. */
export function sizeIn(value: Uint8Array): number {
  return readU32(value, 4) & ~STAMPED;
}

export function versionIn(value: Uint8Array): number {
  return readU64(value, 8);
}

/** 0: the item was written before its table had a replica. */
export function stampIn(value: Uint8Array): number {
  return isStamped(value) ? readU64(value, HEADER_BYTES) : 0;
}

function isStamped(value: Uint8Array): boolean {
  return (readU32(value, 4) & STAMPED) !== 0;
}
