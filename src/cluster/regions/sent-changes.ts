import {
  type ByteReader,
  type ByteWriter,
  equalBytes,
  MalformedError,
} from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import type { Timestamp } from '../../base/ports/index.ts';
import { checkedText, parsedJson } from '../../base/schema/index.ts';
import { type KeyAttribute, localIndexesOf, type Table } from '../../state/controller/index.ts';
import {
  attributeMapText,
  decodeStoredItem,
  encodeKeyValue,
  encodeStoredItem,
  type Item,
  indexProblem,
  isTooLarge,
  MAX_PARTITION_KEY_BYTES,
  MAX_SORT_KEY_BYTES,
  MAX_VALUE_LEVELS,
  makeItemKey,
  parseAttributeValue,
  splitStorageKey,
  storageKey,
  wellFormed,
} from '../../state/item/index.ts';
import { itemJson, type ReplicatedChange } from '../../state/store/index.ts';
import { TIMESTAMP_MAX } from './table-shapes.ts';

/**
 * A change between regions. It has nothing that depends on how a region stores items: the receiver computes hash and size itself.
 *
 *     partition key · sort key · timestamp · date minus timestamp · JSON
 *
 * Numbers are varints, and the others have their lengths in front. Keys are encoded by `encodeKeyValue`. A deletion has no JSON.
 */
export interface SentChange {
  readonly partition: Uint8Array;
  readonly sort: Uint8Array;
  readonly timestamp: Timestamp;
  readonly date: Timestamp;
  readonly json: Uint8Array;
}

const NO_JSON = new Uint8Array(0);

export function sentChange({ key, timestamp, date, item }: ReplicatedChange): SentChange {
  const { partition, sort } = splitStorageKey(key);
  return { partition, sort, timestamp, date, json: item ? itemJson(item) : NO_JSON };
}

/** Estimates the encoded size of a change. */
export function sentBytes({ partition, sort, json }: SentChange): number {
  return 16 + partition.length + sort.length + json.length;
}

export function writeSentChange(
  writer: ByteWriter,
  { partition, sort, timestamp, date, json }: SentChange,
): void {
  writer
    .bytes(partition)
    .bytes(sort)
    .varint(timestamp)
    .varint(date - timestamp)
    .bytes(json);
}

/** The bytes are views. */
export function readSentChange(reader: ByteReader): SentChange {
  const [partition, sort, timestamp] = [reader.bytes(), reader.bytes(), reader.varint()];
  return { partition, sort, timestamp, date: timestamp + reader.varint(), json: reader.bytes() };
}

/** The change in this region's table. Throws `MalformedError` unless a region could have stored it, since a bad item would stop a node. */
export function receivedChange(table: Table, sent: SentChange): ReplicatedChange {
  const { partition, sort, timestamp, date, json } = sent;
  const { partitionKey, sortKey } = table.spec;
  const fits = ({ length }: Uint8Array, max: number) => length > 0 && length <= max;
  if (
    !fits(partition, MAX_PARTITION_KEY_BYTES) ||
    (sortKey ? !fits(sort, MAX_SORT_KEY_BYTES) : sort.length > 0)
  )
    throw new MalformedError('a key does not fit the table');
  if (date > TIMESTAMP_MAX || (json.length > 0 && date !== timestamp))
    throw new MalformedError('a change has an impossible date');
  if (partitionKey.type === 'S') checkedText(partition, 'a key');
  if (sortKey?.type === 'S') checkedText(sort, 'a key');
  const key = storageKey(table.id, makeItemKey(partition, sortKey && sort));
  if (json.length === 0) return { key, timestamp, date, item: undefined };
  const attributes = receivedItem(json);
  if (
    !hasKey(attributes, partitionKey, partition) ||
    (sortKey && !hasKey(attributes, sortKey, sort))
  )
    throw new MalformedError('an item does not have its key');

  // A global index omits items that do not match its schema, since it may be newer than the item. A local index is never newer.
  if (indexProblem(localIndexesOf(table), attributes) !== undefined)
    throw new MalformedError('an item does not fit a local index');
  const item = encodeStoredItem(attributes);
  if (isTooLarge(item)) throw new MalformedError('an item is too large');
  return { key, timestamp, date, item };
}

function hasKey(item: Item, { name, type }: KeyAttribute, bytes: Uint8Array): boolean {
  const value = item.get(name);
  return value?.type === type && equalBytes(encodeKeyValue(value), bytes);
}

/**
 * Checks the stored form, and not the rules for requests. Some requests store what others refuse, such as an empty name in a map, and an item
 * that is refused here stops its feed for ever.
 */
export function receivedItem(json: Uint8Array): Item {
  const text = checkedText(json, 'an item');
  const item = areStorable(parsedJson(text, 'an item'), 1) ? storedItemIn(json) : undefined;
  if (!item || attributeMapText(item) !== text)
    throw new MalformedError('an item is not valid, or not in the form in which it is stored');
  return item;
}

/** Whether all values of a parsed list or map are valid and canonical. */
function areStorable(container: unknown, level: number): boolean {
  if (typeof container !== 'object' || container === null) return false;
  return Object.values(container).every((value: unknown) => {
    if (level > MAX_VALUE_LEVELS) return false;
    const { L, M, S } = Object(value);
    if (L || M) return areStorable(L ?? M, level + 1);
    if (typeof S === 'string') return wellFormed(S) === S;
    const parsed = parseAttributeValue(value);
    return (
      parsed.ok &&
      attributeMapText(new Map([['value', parsed.value]])) === JSON.stringify({ value })
    );
  });
}

function storedItemIn(json: Uint8Array): Item | undefined {
  try {
    return decodeStoredItem(json);
  } catch (error) {
    if (error instanceof InvariantError || error instanceof SyntaxError) return undefined;
    throw error;
  }
}
