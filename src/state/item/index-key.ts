import {
  ByteReader,
  ByteWriter,
  concatBytes,
  hash64,
  MalformedError,
  mix128,
  state128,
} from '../../base/bytes/index.ts';
import {
  encodeKeyValue,
  type ItemKey,
  makeItemKey,
  sortKeyIn,
  splitStorageKey,
  storageKey,
} from './key.ts';
import { type IndexKey, isIndexed, type SecondaryIndex } from './secondary-index.ts';
import type { AttributeValue, Item } from './value.ts';

/**
 * The storage keys of a local secondary index. An index has a table id of its own, and its entries have the partition key of the table and
 * the sort key
 *
 *     sort key of the index, escaped · 00 01 · sort key of the table
 *
 * In the escaped form ff follows each 00. Entries are therefore in the order of the index's sort key, and entries with equal ones in the
 * order of the table's sort key.
 */
const ZERO = 0x00;
const AFTER_ZERO = 0xff;
const END = 0x01;

/**
 * A longer partition key, in bytes, is replaced by a hash of 128 bits. Together with both sort keys it would not fit into a key of the
 * engine.
 */
const PARTITION_BYTES_MAX = 512;

/**
 * The storage keys of a global secondary index, which has a table of its own. The partition key is the attribute of the index, or, if there
 * are several, all of them in the form
 *
 *     escaped · 00 01 · escaped · 00 01 …
 *
 * The sort key has all sort attributes of the index in that form, and then the key of the item, so that items with equal keys in the index
 * have different entries. Undefined: the item is not in the index. `key` is the key of the item in its table.
 */
export function globalEntryKey(
  index: SecondaryIndex,
  key: ItemKey,
  item: Item,
): Uint8Array | undefined {
  if (!isIndexed(index, item)) return undefined;
  // A vector index without a partition key spreads its entries by the keys of their items.
  if (index.partition.length === 0) return storageKey(index.id, makeItemKey(itemTail(key)));
  const { partition, hash } = indexPartition(globalPartition(encodeKeys(index.partition, item)));
  sortWriter.reset();
  for (const value of encodeKeys(index.sort, item))
    writeEscaped(sortWriter, value).u8(ZERO).u8(END);
  return storageKey(index.id, { partition, sort: sortWriter.raw(itemTail(key)).view(), hash });
}

const sortWriter = new ByteWriter();

function writeEscaped(writer: ByteWriter, value: Uint8Array): ByteWriter {
  if (!value.includes(ZERO)) return writer.raw(value);
  for (const byte of value) {
    writer.u8(byte);
    if (byte === ZERO) writer.u8(AFTER_ZERO);
  }
  return writer;
}

/** The partition key of a global index with these encoded values, one for each attribute. */
export function globalPartition(values: readonly Uint8Array[]): ItemKey {
  const only = values[0];
  if (only && values.length === 1) return makeItemKey(only);
  return makeItemKey(concatBytes(values.map((value) => indexSortPrefix(value, true))));
}

function encodeKeys(keys: readonly IndexKey[], item: Item): readonly Uint8Array[] {
  return keys.map(({ name }) => encodeKeyValue(item.get(name) as AttributeValue));
}

/** A longer key of an item, in bytes, is replaced by a hash of 128 bits, likewise. */
const ITEM_BYTES_MAX = 512;

/** The end of an entry's sort key: the key of its item, which no other item of the table has. */
function itemTail({ partition, sort }: ItemKey): Uint8Array {
  const writer = new ByteWriter(partition.length + (sort?.length ?? 0) + 4).bytes(partition);
  if (sort) writer.raw(sort);
  const bytes = writer.view();
  return bytes.length <= ITEM_BYTES_MAX ? bytes : hashOf(bytes);
}

/** The storage key of the entry for the item with this key. `sort` is the item's encoded sort key in the index. */
export function indexEntryKey(index: number, key: ItemKey, sort: Uint8Array): Uint8Array {
  const writer = new ByteWriter(sort.length + (key.sort?.length ?? 0) + 8);
  writer.raw(indexSortPrefix(sort, true));
  if (key.sort) writer.raw(key.sort);
  const { partition, hash } = indexPartition(key);
  return storageKey(index, { partition, sort: writer.take(), hash });
}

/** The partition key of the entries for items with this partition key. */
export function indexPartition({ partition, hash }: ItemKey): ItemKey {
  if (partition.length <= PARTITION_BYTES_MAX) return { partition, sort: undefined, hash };
  return { partition: hashOf(partition), sort: undefined, hash };
}

/** The partition key of a storage key. It is empty if an index has replaced it by its hash. */
export function legiblePartition(key: Uint8Array): Uint8Array {
  const { partition, hash } = splitStorageKey(key);
  const isHash = partition.length === 16 && hash64(partition).low !== hash.low;
  return isHash ? partition.subarray(0, 0) : partition;
}

/** 16 bytes. */
function hashOf(bytes: Uint8Array): Uint8Array {
  const state = state128();
  mix128(state, bytes);
  const writer = new ByteWriter(16);
  for (const word of state) writer.u32(word);
  return writer.take();
}

/**
 * The prefix of the sort keys of entries. If `isWhole`, only entries with this sort key in the index have it, otherwise all entries
 * whose sort keys begin with these bytes.
 */
export function indexSortPrefix(sort: Uint8Array, isWhole: boolean): Uint8Array {
  const writer = writeEscaped(new ByteWriter(sort.length + 4), sort);
  if (isWhole) writer.u8(ZERO).u8(END);
  return writer.take();
}

/** The sort key of the index in the storage key of an entry. */
function indexSortIn(entry: Uint8Array): Uint8Array {
  return unescaped(sortKeyIn(entry), 1)[0] as Uint8Array;
}

/** The inverse of {@link globalPartition}, for an index with so many attributes in its partition key. */
export function partitionValues(partition: Uint8Array, count: number): Uint8Array[] {
  return count === 1 ? [partition] : unescaped(partition, count);
}

/** The first values of those that {@link indexSortPrefix} has written one after the other. */
function unescaped(bytes: Uint8Array, count: number): Uint8Array[] {
  const values: Uint8Array[] = [];
  let writer = new ByteWriter(bytes.length);
  for (let i = 0; i < bytes.length; i++) {
    const byte = bytes[i] as number;
    if (byte !== ZERO) writer.u8(byte);
    else if (bytes[++i] === AFTER_ZERO) writer.u8(ZERO);
    else if (values.push(writer.take()) === count) return values;
    else writer = new ByteWriter(bytes.length);
  }
  throw new MalformedError(`not the key of an index entry: ${bytes.length} bytes`);
}

/** The place of an entry, from which another page can continue: the storage key of its item, and its sort key in the index. */
export interface IndexPlace {
  readonly item: Uint8Array;
  readonly sort: Uint8Array;
}

/** Encodes the place of the entry with this storage key. */
export function encodeIndexPlace(entry: Uint8Array, item: Uint8Array): Uint8Array {
  return new ByteWriter(item.length + 64).bytes(item).raw(indexSortIn(entry)).take();
}

/** The inverse of {@link encodeIndexPlace}. */
export function decodeIndexPlace(bytes: Uint8Array): IndexPlace {
  const reader = new ByteReader(bytes);
  return { item: reader.bytes(), sort: reader.raw(reader.remaining) };
}
