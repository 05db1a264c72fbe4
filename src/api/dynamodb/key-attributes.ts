import type {
  GlobalIndexSpec,
  KeyAttribute,
  Table,
  TableSpec,
} from '../../state/controller/index.ts';
import { decodeKeyValue, type Item, splitStorageKey } from '../../state/item/index.ts';

export function keyAttributes(table: Table): readonly KeyAttribute[] {
  const { partitionKey, sortKey } = table.spec;
  return sortKey ? [partitionKey, sortKey] : [partitionKey];
}

/** The attributes of an index that AttributeDefinitions must have. */
export function definedBy({ partitionKey, sortKey, vector }: GlobalIndexSpec): KeyAttribute[] {
  return [...partitionKey, ...sortKey, ...(vector?.filters ?? [])];
}

/** The key attributes of the table and of all its indexes. */
export function indexedAttributes(table: Table) {
  const { localIndexes = [], globalIndexes = [] } = table.spec;
  return [
    ...keyAttributes(table),
    ...localIndexes.map(({ sortKey }) => sortKey),
    ...globalIndexes.flatMap(definedBy),
  ];
}

/** The key attributes of the item that has this storage key. */
export function keyOfStorageKey(
  { partitionKey, sortKey }: Pick<TableSpec, 'partitionKey' | 'sortKey'>,
  key: Uint8Array,
): Item {
  const { partition, sort } = splitStorageKey(key);
  const attributes = new Map([[partitionKey.name, decodeKeyValue(partition, partitionKey.type)]]);
  if (sortKey) attributes.set(sortKey.name, decodeKeyValue(sort, sortKey.type));
  return attributes;
}
