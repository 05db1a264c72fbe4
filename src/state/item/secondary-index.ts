import { byteLengthUtf8, equalBytes } from '../../base/bytes/index.ts';
import { equalValues } from './compare.ts';
import { encodeKeyValue } from './key.ts';
import { NumberList } from './number-list.ts';
import type { IndexUnits } from './operation.ts';
import { MAX_PARTITION_KEY_BYTES, MAX_SORT_KEY_BYTES, sizeOfValue } from './size.ts';
import type { AttributeValue, Item, KeyType } from './value.ts';
import {
  billedVectorSize,
  type VectorSettings,
  vectorProblem,
  withPackedVector,
} from './vector.ts';

/** A secondary index, as the shards of its table know it. */
export interface SecondaryIndex {
  /**
   * The table id in the storage keys of its entries. The entries of a local index are stored with the items, and those of a global index
   * in a table of their own.
   */
  readonly id: number;
  readonly name: string;
  /** The partition key of a global index: one to four attributes. A local index has none, because it uses that of its table. */
  readonly partition: readonly IndexKey[];
  /** The sort key: one attribute in a local index, and up to four in a global one. */
  readonly sort: readonly IndexKey[];
  /** The attributes that an entry has, keys included. Undefined: all of them. */
  readonly projected: readonly string[] | undefined;
  /** Set for a vector index. That is a global index with at most one attribute in its partition key, and without a sort key. */
  readonly vector?: VectorSettings | undefined;
}

/** An attribute of an index's key. An item without it is not in the index. */
export interface IndexKey {
  readonly name: string;
  readonly type: KeyType;
}

/** Returns DynamoDB's message if the item cannot be in one of the indexes. With several problems, the first index by name counts. */
export function indexProblem(indexes: readonly SecondaryIndex[], item: Item): string | undefined {
  let first: { readonly name: string; readonly problem: string } | undefined;
  for (const index of indexes) {
    const { name } = index;
    if (first && first.name < name) continue;
    const problem = problemIn(index, item);
    if (problem !== undefined) first = { name, problem };
  }
  return first?.problem;
}

function problemIn(index: SecondaryIndex, item: Item): string | undefined {
  return (
    keyProblem(index, item, index.partition, MAX_PARTITION_KEY_BYTES) ??
    keyProblem(index, item, index.sort, MAX_SORT_KEY_BYTES) ??
    (index.vector && vectorProblem(index.vector, index.name, item))
  );
}

function keyProblem(
  index: SecondaryIndex,
  item: Item,
  keys: readonly IndexKey[],
  bytesMax: number,
): string | undefined {
  let bytes = 0;
  for (const { name: key, type } of keys) {
    const value = item.get(key);
    if (!value) continue;
    if (value.type !== type) {
      return `One or more parameter values were invalid: Type mismatch for Index Key ${key} Expected: ${type} Actual: ${value.type} IndexName: ${index.name}`;
    }
    const length = value.type === 'S' ? byteLengthUtf8(value.value) : encodeKeyValue(value).length;
    if (length === 0) {
      return (
        'One or more parameter values are not valid. A value specified for a secondary index key is not supported. ' +
        `The AttributeValue for a key attribute cannot contain an empty ${type === 'B' ? 'binary' : 'string'} value. IndexName: ${index.name}, IndexKey: ${key}`
      );
    }
    bytes += length;
  }
  if (bytes <= bytesMax) return undefined;
  return keys === index.partition
    ? `One or more parameter values were invalid: Size of hashkey has exceeded the maximum size limit of${bytesMax} bytes`
    : `One or more parameter values were invalid: Aggregated size of all range keys has exceeded the size limit of ${bytesMax} bytes`;
}

/** The size that one write unit pays for, in bytes (DynamoDB Developer Guide, "Read and write operations"). */
export const WRITE_UNIT_BYTES = 1024;

/** The sizes and equality of an item before and after a change. An index that projects all attributes uses them if only {@link namesReadBy} is decoded. */
export interface WholeItems {
  readonly sizeBefore: number;
  readonly sizeAfter: number;
  readonly areEqual: boolean;
}

/**
 * The attributes whose values decide which entries an item has in these indexes. An entry of a global index that has all attributes is the
 * item as it is. Undefined: another index needs them all.
 */
export function namesReadBy(indexes: readonly SecondaryIndex[]): Set<string> | undefined {
  const names = new Set<string>();
  for (const index of indexes) {
    const { projected, partition, vector } = index;
    if (!projected && (vector || partition.length === 0)) return undefined;
    for (const { name } of [...keysOf(index), ...(vector?.filters ?? [])]) names.add(name);
    for (const name of projected ?? []) names.add(name);
    if (vector) names.add(vector.attribute);
  }
  return names;
}

/**
 * The write units that a change of an item costs in the indexes that it changes. A new, a changed and a removed entry cost one for each KB of
 * the entry, and an entry that moves costs both (DynamoDB Developer Guide, "Local secondary indexes"). The units of a vector
 * index are bytes.
 */
export function indexUnits(
  indexes: readonly SecondaryIndex[],
  before: Item | undefined,
  after: Item | undefined,
  whole?: WholeItems,
): IndexUnits[] {
  // Twenty indexes may project the same large attribute. It is measured and compared once.
  const [sizeBefore, sizeAfter] = [sizesIn(before), sizesIn(after)];
  const isSame = once((name) => {
    const [one, other] = [before?.get(name), after?.get(name)];
    if (one instanceof NumberList && other instanceof NumberList)
      return equalBytes(one.bytes, other.bytes);
    return one !== undefined && other !== undefined && equalValues(one, other);
  });
  const unitsIn = (index: SecondaryIndex): number => {
    const [old, next] = [projectionOf(index, before), projectionOf(index, after)];
    const stays = old && next && haveSameKeys(index, before as Item, after as Item);
    const all = index.projected || index.vector ? undefined : whole;
    if (stays && (all ? all.areEqual : old.size === next.size && [...old.keys()].every(isSame)))
      return 0;
    const units = all
      ? ([old ? unitsFor(all.sizeBefore) : 0, next ? unitsFor(all.sizeAfter) : 0] as const)
      : ([unitsOf(index, old, sizeBefore), unitsOf(index, next, sizeAfter)] as const);
    return stays ? Math.max(...units) : units[0] + units[1];
  };
  const changed: IndexUnits[] = [];
  for (const index of indexes) {
    const units = unitsIn(index);
    if (units > 0) changed.push([index.id, units]);
  }
  return changed;
}

/** Returns a function that gives the size of an attribute of the item, with its name. */
function sizesIn(item: Item | undefined): (name: string) => number {
  return once((name) => {
    const value = item?.get(name);
    return value ? byteLengthUtf8(name) + sizeOfValue(value) : 0;
  });
}

function once<Result>(compute: (name: string) => Result): (name: string) => Result {
  let known: Map<string, Result> | undefined;
  return (name) => {
    known ??= new Map();
    return known.getOrInsertComputed(name, () => compute(name));
  };
}

/**
 * Whether the item has an entry in the index. Items that were there before the index may have values that cannot be its keys. They are left
 * out.
 */
export function isIndexed(index: SecondaryIndex, item: Item): boolean {
  for (const { name } of index.partition) if (!item.has(name)) return false;
  for (const { name } of index.sort) if (!item.has(name)) return false;
  if (index.vector && !item.has(index.vector.attribute)) return false;
  return problemIn(index, item) === undefined;
}

/** The attributes of the item's entry. Undefined: the item is not in the index. */
export function entryOf(index: SecondaryIndex, item: Item | undefined): Item | undefined {
  const projected = projectionOf(index, item);
  return projected && index.vector ? withPackedVector(index.vector, projected) : projected;
}

function projectionOf(index: SecondaryIndex, item: Item | undefined): Item | undefined {
  if (!item || !isIndexed(index, item)) return undefined;
  if (!index.projected) return item;
  const entry = new Map<string, AttributeValue>();
  for (const name of index.projected) {
    const value = item.get(name);
    if (value) entry.set(name, value);
  }
  return entry;
}

/** Whether both items have all keys of the index, with equal values. */
export function haveSameKeys({ partition, sort }: SecondaryIndex, a: Item, b: Item): boolean {
  const isSame = ({ name }: IndexKey) => {
    const one = a.get(name);
    const other = b.get(name);
    return one !== undefined && other !== undefined && equalValues(one, other);
  };
  return partition.every(isSame) && sort.every(isSame);
}

export function keysOf({ partition, sort }: SecondaryIndex): readonly IndexKey[] {
  return [...partition, ...sort];
}

function unitsOf(
  { vector }: SecondaryIndex,
  entry: Item | undefined,
  sizeOf: (name: string) => number,
): number {
  if (!entry) return 0;
  let size = 0;
  for (const name of entry.keys())
    size += name === vector?.attribute ? billedVectorSize(vector) : sizeOf(name);
  return vector ? Math.max(WRITE_UNIT_BYTES, size) : unitsFor(size);
}

function unitsFor(size: number): number {
  return Math.max(1, Math.ceil(size / WRITE_UNIT_BYTES));
}
