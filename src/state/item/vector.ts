import { byteLengthUtf8, dataViewOf } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import { nearestDouble, parseNumber } from './number.ts';
import { NumberList } from './number-list.ts';
import { MAX_ITEM_BYTES, MAX_PARTITION_KEY_BYTES, sizeOfValue } from './size.ts';
import type { AttributeValue, Item, KeyType } from './value.ts';

// In a table, a vector is a list of numbers. In the entry of a vector index it is a binary value with a float32 for each dimension, in
// little-endian order, so that no search parses decimals.

/** Stored formats encode the positions in this list, so new values must be appended. */
export const DISTANCE_FUNCTIONS = ['COSINE', 'EUCLIDEAN', 'DOT_PRODUCT'] as const;

export type DistanceFunction = (typeof DISTANCE_FUNCTIONS)[number];

export const DIMENSIONS_MAX = 4096;
export const FLOAT_BYTES = 4;

/** The settings of a vector index, in addition to those of a global index. */
export interface VectorSettings {
  readonly attribute: string;
  readonly dimensions: number;
  readonly distance: DistanceFunction;
  /** The attributes by which a search can filter. An item without them is in the index all the same. */
  readonly filters: readonly { readonly name: string; readonly type: KeyType }[];
}

/** A canonical number with at most this many characters is below 1E38. */
const SURELY_FINITE_LENGTH = 38;

/** Whether the value is a number within the range of float32. */
export function isFloat(value: AttributeValue): boolean {
  if (value.type !== 'N') return false;
  const text = value.value;
  return text.length <= SURELY_FINITE_LENGTH || Number.isFinite(Math.fround(Number(text)));
}

type List = Extract<AttributeValue, { type: 'L' }>;

export function lengthOfList(list: List): number {
  return list instanceof NumberList ? list.length : list.value.length;
}

/** The position of the first element of which {@link isFloat} does not hold, or -1. */
export function firstNonFloat(list: List): number {
  return list instanceof NumberList ? -1 : list.value.findIndex((element) => !isFloat(element));
}

/** Returns DynamoDB's message if the item cannot be in the vector index of this name. */
export function vectorProblem(
  { attribute, dimensions, filters }: VectorSettings,
  index: string,
  item: Item,
): string | undefined {
  for (const { name, type } of filters) {
    const actual = item.get(name)?.type ?? type;
    if (actual !== type)
      return `One or more parameter values were invalid: Type mismatch for Index Key ${name} Expected: ${type} Actual: ${actual} IndexName: ${index}`;
  }
  const vector = item.get(attribute);
  if (!vector) return undefined;
  const invalid = (problem: string) =>
    `One or more parameter values were invalid. Invalid ${problem} IndexName: ${index}`;
  if (vector.type !== 'L')
    return invalid(`type for parameter ${attribute}, Expected: 32-bit floating point number list`);
  const length = lengthOfList(vector);
  if (length !== dimensions)
    return invalid(`size for parameter ${attribute}, Expected: ${dimensions}, Actual: ${length}`);
  const at = firstNonFloat(vector);
  if (at < 0) return undefined;
  const { type } = vector.value[at] as AttributeValue;
  const actual = type === 'N' ? 'a number beyond its range' : type;
  return invalid(
    `type for parameter ${attribute}[${at}], Expected: 32-bit floating point number, Actual: ${actual}.`,
  );
}

/** The check that an import applies to each row for a vector index with this partition key. */
export function vectorRulesOf(
  partition: VectorSettings['filters'],
  { attribute, dimensions, filters }: VectorSettings,
) {
  const any = { bytesMax: MAX_ITEM_BYTES, isOfIndex: true };
  return [
    ...partition.map((key) => ({ ...key, ...any, bytesMax: MAX_PARTITION_KEY_BYTES })),
    ...filters.map((key) => ({ ...key, ...any, mayBeEmpty: true })),
    { name: attribute, type: 'N' as const, ...any, dimensions },
  ];
}

/** Rounds a list of numbers, of which {@link isFloat} holds, to the form that entries and searches have. */
export function packVector(elements: readonly AttributeValue[]): Uint8Array {
  const bytes = new Uint8Array(FLOAT_BYTES * elements.length);
  const view = dataViewOf(bytes);
  for (let i = 0; i < elements.length; i++) {
    const element = elements[i];
    if (element?.type !== 'N') throw new InvariantError(`element ${i} of a vector is no number`);
    view.setFloat32(FLOAT_BYTES * i, Number(element.value), true);
  }
  return bytes;
}

/** Fills `floats`, which has one element for each dimension, from the result of {@link packVector}. */
export function unpackVector(bytes: Uint8Array, floats: Float64Array): Float64Array {
  if (bytes.length !== FLOAT_BYTES * floats.length)
    throw new InvariantError(`a vector of ${floats.length} dimensions has ${bytes.length} bytes`);
  const view = dataViewOf(bytes);
  for (let i = 0; i < floats.length; i++) floats[i] = view.getFloat32(FLOAT_BYTES * i, true);
  return floats;
}

/** The attributes of an entry, from those that the index projects. The item must be in the index. */
export function withPackedVector({ attribute }: VectorSettings, projected: Item): Item {
  const vector = projected.get(attribute);
  if (vector?.type !== 'L') throw new InvariantError('an item of a vector index has no vector');
  const value = vector instanceof NumberList ? vector.floats() : packVector(vector.value);
  return new Map(projected).set(attribute, { type: 'B', value });
}

/** Some attributes of an entry as clients get them. The vector, if it is among them, becomes a list again. */
export function withListedVector({ attribute, dimensions }: VectorSettings, entry: Item): Item {
  const vector = entry.get(attribute);
  if (vector?.type !== 'B') return entry;
  const floats = unpackVector(vector.value, new Float64Array(dimensions));
  return new Map(entry).set(attribute, { type: 'L', value: Array.from(floats, numberOf) });
}

function numberOf(float: number): AttributeValue {
  const number = parseNumber(String(shortestDecimal(float)));
  if (!number.ok) throw new InvariantError('an element of a vector is no valid number');
  return { type: 'N', value: number.canonical };
}

/** Nine digits tell all values of float32 apart. */
const FLOAT_DIGITS_MAX = 9;

/** The number with the fewest digits that is rounded to this float32. */
export function shortestDecimal(float: number): number {
  let shortest = Number(float.toPrecision(FLOAT_DIGITS_MAX));
  for (let digits = FLOAT_DIGITS_MAX - 1; digits > 0; digits--) {
    const shorter = Number(float.toPrecision(digits));
    if (Math.fround(shorter) !== float) break;
    shortest = shorter;
    // Such an integer is exact.
    if (Number.isInteger(shorter) && Math.abs(shorter) < 2 ** 24) break;
  }
  return shortest;
}

/** The size with which a vector and its name count in the capacity of writes. */
export function billedVectorSize({ attribute, dimensions }: VectorSettings): number {
  return byteLengthUtf8(attribute) + FLOAT_BYTES * dimensions;
}

/** The size of an item for the write units of its table, in which indexed vectors count as floats. `size` is its ordinary size. */
export function billedItemSize(
  indexes: readonly { readonly vector?: VectorSettings | undefined }[],
  item: Item | undefined,
  size: number,
): number {
  let billed = size;
  let counted: readonly string[] = [];
  for (const { vector } of indexes) {
    if (!vector || counted.includes(vector.attribute)) continue;
    const list = item?.get(vector.attribute);
    if (list?.type !== 'L' || lengthOfList(list) !== vector.dimensions) continue;
    counted = [...counted, vector.attribute];
    billed += FLOAT_BYTES * vector.dimensions - sizeOfValue(list);
  }
  return billed;
}

/** A value as the filter of a search compares it: numbers count as doubles. */
export function asFilterValue(value: AttributeValue): AttributeValue {
  return value.type === 'N' ? { type: 'N', value: nearestDouble(value.value) } : value;
}
