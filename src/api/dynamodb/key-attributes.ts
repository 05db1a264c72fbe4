import type { GlobalIndexSpec, KeyAttribute, Table } from '../../state/controller/index.ts';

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
