import {
  globalIndexesOf,
  type KeyAttribute,
  localIndexesOf,
  type Table,
} from '../../../state/controller/index.ts';
import {
  type AttributeValue,
  encodeKeyValue,
  type Item,
  type ItemKey,
  indexProblem,
  keysOf,
  MAX_PARTITION_KEY_BYTES,
  MAX_SORT_KEY_BYTES,
  makeItemKey,
  type Update,
} from '../../../state/item/index.ts';
import { invalidValue, validationError } from '../errors.ts';
import { keyAttributes } from '../key-attributes.ts';

/** The message for a Key whose attributes or types are not those of the table's key. */
export const KEY_MISMATCH = 'The provided key element does not match the schema';

/** Takes the key from a whole item, for PutItem. Throws ValidationException. */
export function keyOfItem(table: Table, item: Item): ItemKey {
  const { partitionKey, sortKey } = table.spec;
  return makeItemKey(
    encodePartition(partitionKey, attributeOfItem(partitionKey, item)),
    sortKey && encodeSort(sortKey, attributeOfItem(sortKey, item)),
  );
}

function attributeOfItem({ name, type }: KeyAttribute, item: Item): AttributeValue {
  const value = item.get(name);
  if (value === undefined) throw invalidValue(`Missing the key ${name} in the item`);
  if (value.type === type) return value;
  throw invalidValue(`Type mismatch for key ${name} expected: ${type} actual: ${value.type}`);
}

/**
 * Takes the key from a Key parameter, which has the key attributes and nothing else. Throws
 * ValidationException.
 */
export function keyOfKey(table: Table, key: Item): ItemKey {
  if (key.size !== (table.spec.sortKey ? 2 : 1)) throw validationError(KEY_MISMATCH);
  return keyOfBatchItem(table, key);
}

/**
 * Takes the key from an item in BatchWriteItem, whose messages are shorter than PutItem's. Throws
 * ValidationException.
 */
export function keyOfBatchItem(table: Table, item: Item): ItemKey {
  const { partitionKey, sortKey } = table.spec;
  return makeItemKey(
    encodePartition(partitionKey, checkedKeyValue(partitionKey, item)),
    sortKey && encodeSort(sortKey, checkedKeyValue(sortKey, item)),
  );
}

/** Returns the key attribute of an item. Throws ValidationException unless it has the right type. */
export function checkedKeyValue({ name, type }: KeyAttribute, item: Item): AttributeValue {
  const value = item.get(name);
  if (value?.type !== type) throw validationError(KEY_MISMATCH);
  return value;
}

/**
 * Encodes the partition key, whose type has been checked. Throws ValidationException if the value
 * is empty or too long.
 */
export function encodePartition(attribute: KeyAttribute, value: AttributeValue): Uint8Array {
  const bytes = encodeFilled(attribute, value);
  if (bytes.length <= MAX_PARTITION_KEY_BYTES) return bytes;
  throw invalidValue(
    `Size of hashkey has exceeded the maximum size limit of${MAX_PARTITION_KEY_BYTES} bytes`,
  );
}

/** Encodes the sort key likewise. */
export function encodeSort(attribute: KeyAttribute, value: AttributeValue): Uint8Array {
  const bytes = encodeFilled(attribute, value);
  if (bytes.length <= MAX_SORT_KEY_BYTES) return bytes;
  throw invalidValue(
    `Aggregated size of all range keys has exceeded the size limit of ${MAX_SORT_KEY_BYTES} bytes`,
  );
}

function encodeFilled({ name, type }: KeyAttribute, value: AttributeValue): Uint8Array {
  const bytes = encodeKeyValue(value);
  if (bytes.length > 0) return bytes;
  throw validationError(
    'One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain ' +
      `an empty ${type === 'B' ? 'binary' : 'string'} value. Key: ${name}`,
  );
}

/**
 * Refuses an item that cannot be in an index of the table. Shards check this too, because only
 * they know the items that updates make.
 */
export function refuseIndexKeys(table: Table, item: Item): void {
  const { localIndexes, globalIndexes } = table.spec;
  if (!localIndexes && !globalIndexes) return;
  const problem = indexProblem([...localIndexesOf(table), ...globalIndexesOf(table)], item);
  if (problem !== undefined) throw validationError(problem);
}

/**
 * Refuses paths that reach into a key attribute of the table or of an index, which is a scalar. Throws
 * ValidationException.
 */
export function refuseNestedKeys(table: Table, nestedHeads: ReadonlySet<string>): void {
  if (nestedHeads.size === 0) return;
  const ofTable = keyAttributes(table).map(({ name }) => ['Key', name] as const);
  const indexes = [...globalIndexesOf(table), ...localIndexesOf(table)];
  const ofIndexes = indexes.flatMap(keysOf).map(({ name }) => ['IndexKey', name] as const);
  for (const [kind, name] of [...ofTable, ...ofIndexes]) {
    if (!nestedHeads.has(name)) continue;
    throw validationError(
      "Key attributes must be scalars; list random access '[]' and map lookup '.' are not allowed: " +
        `${kind}: ${name}`,
    );
  }
}

/** Refuses an update that sets or removes a key attribute. Throws ValidationException. */
export function refuseKeyUpdates(table: Table, actions: Update): void {
  for (const { name } of keyAttributes(table)) {
    if (!actions.some(({ path }) => path[0] === name)) continue;
    throw invalidValue(`Cannot update attribute ${name}. This attribute is part of the key`);
  }
}
