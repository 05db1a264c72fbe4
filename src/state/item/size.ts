import { byteLengthUtf8 } from '../../base/bytes/index.ts';
import { NumberList } from './number-list.ts';
import type { AttributeValue, Item } from './value.ts';

/** The maximum size of an item in bytes, as {@link sizeOfItem} counts it. */
export const MAX_ITEM_BYTES = 409_600;
/** The JSON of an item that is put. A number such as 1E125 counts as 2 bytes, and has all its digits there. */
export const PUT_JSON_BYTES_MAX = 3 * 1024 * 1024;
/**
 * The maximum sizes of a partition key and a sort key in bytes. Strings count in UTF-8, numbers as in {@link sizeOfValue}, and
 * binaries by their length.
 */
export const MAX_PARTITION_KEY_BYTES = 2048;
export const MAX_SORT_KEY_BYTES = 1024;
/** The maximum length of an attribute's name in UTF-8 bytes, and that of a key attribute's name. */
export const MAX_ATTRIBUTE_NAME_BYTES = 65_535;
export const MAX_KEY_NAME_BYTES = 255;

// The size of a list or map without its elements, and the size that each element adds.
export const CONTAINER_BYTES = 3;
export const ELEMENT_BYTES = 1;

/** More than any request can hold, and a small integer for the JavaScript engine. */
const UNLIMITED = 2 ** 30 - 1;

const [MINUS, POINT, ZERO] = [0x2d, 0x2e, 0x30];

type Measure = (text: string) => number;

/**
 * Returns the size of an item in bytes as DynamoDB counts it, for the limit and the consumed capacity. It includes names and values
 * ("Item sizes and formats", Amazon DynamoDB Developer Guide).
 */
export function sizeOfItem(item: Item): number {
  return measureItem(item, byteLengthUtf8);
}

/** Returns the same size for an item whose strings are all ASCII, so that their length is their size. */
export function sizeOfAsciiItem(item: Item): number {
  return measureItem(item, unitLength);
}

/** Whether {@link sizeOfItem} is within a size. Stops at the value that exceeds the limit. */
export function measuresWithinLimit(item: Item, bytesMax = MAX_ITEM_BYTES): boolean {
  // Nearly all items are far below the limit, and counting characters is enough to show this.
  return (
    measureItem(item, utf8BytesMax, bytesMax) <= bytesMax ||
    measureItem(item, byteLengthUtf8, bytesMax) <= bytesMax
  );
}

/**
 * The number zero has one byte in DynamoDB, and two in the sizes of this module. Those are stored with the items and added up by replicas
 * of every release, so they stay as they are. The limits take the difference off. It is at most a third, since an element takes a byte too.
 */
export const MEASURED_BYTES_MAX = 1.5 * MAX_ITEM_BYTES;

/** Counts the numbers in a value that are zero: see {@link MEASURED_BYTES_MAX}. */
export function countZeros(value: AttributeValue): number {
  if (value.type === 'N') return Number(value.value === '0');
  if (value.type === 'NS') return Number(value.value.includes('0'));
  let zeros = 0;
  if (value.type === 'L' || value.type === 'M')
    for (const element of value.value.values()) zeros += countZeros(element);
  return zeros;
}

/** Whether the item is within {@link MAX_ITEM_BYTES} as DynamoDB counts it. */
export function fitsItemLimit(item: Item): boolean {
  if (measuresWithinLimit(item)) return true;
  const size = measureItem(item, byteLengthUtf8, MEASURED_BYTES_MAX);
  return (
    size <= MEASURED_BYTES_MAX && size - countZeros({ type: 'M', value: item }) <= MAX_ITEM_BYTES
  );
}

/** Returns the size of a value without its name, in bytes. */
export function sizeOfValue(value: AttributeValue): number {
  return measureValue(value, byteLengthUtf8, UNLIMITED);
}

/** Like {@link sizeOfValue}, but counting stops somewhere above `limit`. An update can make a list of hundreds of copies of a large value. */
export function sizeUpTo(value: AttributeValue, limit: number): number {
  return measureValue(value, byteLengthUtf8, limit);
}

function unitLength(text: string): number {
  return text.length;
}

/** Returns an upper bound: a UTF-16 unit takes at most three bytes in UTF-8. */
function utf8BytesMax(text: string): number {
  return 3 * text.length;
}

function measureItem(item: Item, measure: Measure, limit = UNLIMITED): number {
  let size = 0;
  for (const [name, value] of item) {
    size += measure(name) + measureValue(value, measure, limit - size);
    if (size > limit) break;
  }
  return size;
}

function measureValue(value: AttributeValue, measure: Measure, limit: number): number {
  switch (value.type) {
    case 'S':
      return measure(value.value);
    case 'N':
      return sizeOfNumber(value.value);
    case 'B':
      return value.value.length;
    case 'BOOL':
    case 'NULL':
      return 1;
    case 'SS':
      return value.value.reduce((size, member) => size + measure(member), 0);
    case 'NS':
      return value.value.reduce((size, member) => size + sizeOfNumber(member), 0);
    case 'BS':
      return value.value.reduce((size, member) => size + member.length, 0);
    case 'L': {
      if (value instanceof NumberList)
        return CONTAINER_BYTES + ELEMENT_BYTES * value.length + value.sum(sizeOfDigits);
      let size = CONTAINER_BYTES;
      for (const element of value.value) {
        size += ELEMENT_BYTES + measureValue(element, measure, limit - size);
        if (size > limit) break;
      }
      return size;
    }
    case 'M': {
      let size = CONTAINER_BYTES;
      for (const [name, element] of value.value) {
        size += ELEMENT_BYTES + measure(name) + measureValue(element, measure, limit - size);
        if (size > limit) break;
      }
      return size;
    }
  }
}

/**
 * Returns the size of a number in bytes. Each two digits take one byte, counted from the decimal point in both directions and
 * without the zeros at both ends. The exponent takes one byte, and so does a minus sign.
 */
function sizeOfNumber(canonical: string): number {
  // A vector has thousands of numbers, so that nothing is allocated here.
  const sign = canonical.charCodeAt(0) === MINUS ? 1 : 0;
  let [first, last, point] = [-1, -1, canonical.length];
  for (let i = sign; i < canonical.length; i++) {
    const unit = canonical.charCodeAt(i);
    if (unit === POINT) point = i;
    if (unit <= ZERO) continue;
    if (first < 0) first = i;
    last = i;
  }
  return first < 0 ? 2 : sizeOfDigits(first, last, point, sign);
}

/** The size of a number, by the positions of its first and last significant digit and of its point, and the length of its sign. */
export function sizeOfDigits(first: number, last: number, point: number, sign: number): number {
  return 1 + (pairAt(first, point) - pairAt(last, point) + 1) + sign;
}

/** The number of the pair that has the digit at this position. The units and the tens are the pair 0. */
function pairAt(position: number, point: number): number {
  return (point - position - (position < point ? 1 : 0)) >> 1;
}
