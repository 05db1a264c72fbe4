import { afterKey } from '../../../base/bytes/index.ts';
import {
  globalIndexesOf,
  type KeyAttribute,
  localIndexesOf,
  type Table,
  type TableId,
} from '../../../state/controller/index.ts';
import {
  decodeIndexPlace,
  decodeKeyValue,
  decodeStoredItem,
  encodeKeyValue,
  globalEntryKey,
  globalPartition,
  type Item,
  type ItemKey,
  indexEntryKey,
  indexPartition,
  indexSortPrefix,
  keysOf,
  makeItemKey,
  type PageOperation,
  type Projection,
  partitionPrefix,
  type SecondaryIndex,
  storageKey,
  successor,
} from '../../../state/item/index.ts';
import { invalidValue, validationError } from '../errors.ts';
import { keyAttributes, keyOfStorageKey } from '../key-attributes.ts';
import { checkedKeyValue, encodeSort, KEY_MISMATCH, keyOfKey } from './key.ts';

/** The source of a Query or Scan: a table, or one of its secondary indexes. */
export interface Source {
  /** The table of the request. */
  readonly table: Table;
  /** The table whose shards are read. A global index has its own. */
  readonly reads: Table;
  /** The table id in the storage keys. */
  readonly id: TableId;
  /** The attributes by which the items are found: one, or up to four in a global index. */
  readonly partition: readonly KeyAttribute[];
  /** The attributes that order the items of a partition, likewise. */
  readonly sort: readonly KeyAttribute[];
  readonly index: SecondaryIndex | undefined;
}

/** Throws ValidationException if the table does not have the index, or the index cannot be read so. */
export function sourceOf(
  table: Table,
  indexName: string | undefined,
  consistent: boolean | undefined,
  operation: 'Query' | 'Scan' = 'Scan',
): Source {
  const { partitionKey, sortKey } = table.spec;
  const partition = [partitionKey];
  if (indexName === undefined) {
    const sort = sortKey ? [sortKey] : [];
    return { table, reads: table, id: table.id, partition, sort, index: undefined };
  }
  const local = localIndexesOf(table).find(({ name }) => name === indexName);
  if (local) {
    return { table, reads: table, id: local.id, partition, sort: local.sort, index: local };
  }
  const index = globalIndexesOf(table).find(({ name }) => name === indexName);
  if (!index) {
    throw validationError(`The table does not have the specified index: ${indexName}`);
  }
  if (index.vector) {
    // Only DynamoDB's message for a Query has a full stop.
    const end = operation === 'Query' ? '.' : '';
    throw validationError(`${operation} operation not supported on this index type${end}`);
  }
  const { id, sort } = index;
  if (table.spec.globalIndexes?.some((one) => one.table === id && one.filled)) {
    throw validationError(`Cannot read from backfilling global secondary index: ${indexName}`);
  }
  if (consistent) {
    throw validationError('Consistent reads are not supported on global secondary indexes');
  }
  return { table, reads: { ...table, id }, id, partition: index.partition, sort, index };
}

/** Whether the source is a global index, which can have several items with one key. */
export function isGlobal({ table, reads }: Source): boolean {
  return reads !== table;
}

/** Whether a partition can have several items. */
export function hasPages(source: Source): boolean {
  return source.sort.length > 0 || isGlobal(source);
}

/** The key attributes by which the items of the source are found and ordered. */
export function sourceKeys({ partition, sort }: Source): readonly KeyAttribute[] {
  return [...partition, ...sort];
}

/** The partition with these encoded values, one for each attribute. */
export function partitionOf(source: Source, values: readonly Uint8Array[]): ItemKey {
  return isGlobal(source) ? globalPartition(values) : makeItemKey(values[0] as Uint8Array);
}

/** The beginning of the storage keys of a partition. */
export function sourcePrefix({ id, index }: Source, partition: ItemKey): Uint8Array {
  return partitionPrefix(id, index ? indexPartition(partition) : partition);
}

/** The sort keys of a Query's range, without the partition. */
export interface SortBounds {
  /** The lowest key with the value. */
  at(value: Uint8Array): Uint8Array;
  /** The lowest key after all those with the value. */
  after(value: Uint8Array): Uint8Array;
  /** The beginning of the keys whose values begin with these bytes. */
  beginning(value: Uint8Array): Uint8Array;
}

const OF_TABLE: SortBounds = {
  at: (value) => value,
  after: afterKey,
  beginning: (value) => value,
};

/** Entries with equal sort keys in the index follow each other, each with the key of its item. */
const OF_INDEX: SortBounds = {
  at: (value) => indexSortPrefix(value, true),
  after: (value) => successor(indexSortPrefix(value, true)),
  beginning: (value) => indexSortPrefix(value, false),
};

export function sortBounds({ index }: Source): SortBounds {
  return index ? OF_INDEX : OF_TABLE;
}

/** The storage key of an ExclusiveStartKey, and its partition. Throws ValidationException. */
export function startOf(
  source: Source,
  startKey: Item,
): { readonly partition: ItemKey; readonly start: Uint8Array } {
  const { table, id, index, sort } = source;
  if (!index) {
    const key = keyOfKey(table, startKey);
    return { partition: key, start: storageKey(id, key) };
  }
  // A key attribute of the index may be one of the table, too.
  const keys = [...keyAttributes(table), ...sourceKeys(source)];
  if (startKey.size !== new Set(keys.map(({ name }) => name)).size) {
    throw validationError(KEY_MISMATCH);
  }
  const tableKey = new Map(
    keyAttributes(table).map((one) => [one.name, checkedKeyValue(one, startKey)]),
  );
  const key = keyOfKey(table, tableKey);
  if (isGlobal(source)) {
    const values = keysOf(index).map((one) => encodeKeyValue(checkedKeyValue(one, startKey)));
    const start = globalEntryKey(index, key, startKey);
    if (!start) throw validationError(KEY_MISMATCH);
    return { partition: partitionOf(source, values.slice(0, index.partition.length)), start };
  }
  const values = sort.map((one) => encodeSort(one, checkedKeyValue(one, startKey)));
  return { partition: key, start: indexEntryKey(id, key, values[0] as Uint8Array) };
}

/** The key attributes at the end of a page, for LastEvaluatedKey. `last` is what the database returned. */
export function lastKeyOf(source: Source, last: Uint8Array): Item {
  const { table, index, sort } = source;
  if (isGlobal(source)) return decodeStoredItem(last);
  if (!index) return keyOfStorageKey(table.spec, last);
  const place = decodeIndexPlace(last);
  const attributes = new Map(keyOfStorageKey(table.spec, place.item));
  for (const { name, type } of sort) attributes.set(name, decodeKeyValue(place.sort, type));
  return attributes;
}

interface Selection {
  readonly select: string | undefined;
  readonly projection: Projection | undefined;
}

/**
 * Plans which attributes a page returns, and how it reads the index. Without a projection, a page of an index has the attributes
 * that the index projects. A local index can return others, too, which cost as much as reading the item. Throws ValidationException
 * if a global index lacks some.
 */
export function planRead(
  source: Source,
  { select, projection }: Selection,
): Pick<PageOperation, 'projection' | 'index' | 'lastKey'> {
  const { table, index } = source;
  if (!index) return { projection };
  const { id, name, projected: names } = index;
  const isWhole = select === 'ALL_ATTRIBUTES';
  const asked = (projection ?? []).map(([head]) => head);
  const lacks = (head: string) => names !== undefined && !names.includes(head);
  if (isGlobal(source)) {
    if (isWhole && names) {
      throw invalidValue(
        `Select type ALL_ATTRIBUTES is not supported for global secondary index ${name} because its projection type is not ALL`,
      );
    }
    const missing = inHashOrder([...new Set(asked.filter(lacks))]);
    if (missing.length > 0) {
      throw invalidValue(`Global secondary index ${name} does not project [${missing.join(', ')}]`);
    }
    const keys = new Set([...keyAttributes(table), ...keysOf(index)].map((key) => key.name));
    return { projection, lastKey: Array.from(keys, (key) => [key] as const) };
  }
  const attributes = names?.map((one) => [one] as const);
  const fetches = names !== undefined && (isWhole || asked.some(lacks));
  return {
    projection: isWhole ? undefined : (projection ?? attributes),
    index: { id, attributes, fetches },
  };
}

/** Refuses a Query whose filter needs attributes that the index lacks. Throws ValidationException. */
export function refuseUnprojectedFilter({ index }: Source, heads: ReadonlySet<string>): void {
  const { name, projected } = index ?? {};
  const missing = [...heads].filter((head) => projected && !projected.includes(head)).sort();
  if (missing.length === 0) return;
  throw invalidValue(
    `Secondary index ${name} does not project one or more filter attributes: [${missing.join(', ')}]`,
  );
}

/** The order of a HashSet of Java with its first 16 buckets, in which DynamoDB lists these names. */
function inHashOrder(names: readonly string[]): readonly string[] {
  const placed = names.map((name) => {
    let hash = 0;
    for (let i = 0; i < name.length; i++) hash = (Math.imul(hash, 31) + name.charCodeAt(i)) | 0;
    return { name, bucket: (hash ^ (hash >>> 16)) & 15 };
  });
  return placed.sort((a, b) => a.bucket - b.bucket).map(({ name }) => name);
}
