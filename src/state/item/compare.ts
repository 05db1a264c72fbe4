import { compareBytes, equalBytes } from '../../base/bytes/index.ts';
import { compareNumbers } from './number.ts';
import { compareText } from './text.ts';
import type { AttributeMap, AttributeValue } from './value.ts';
import { byteSteps, type Meter, STEPS, textSteps } from './work.ts';

/**
 * Compares values for equality as DynamoDB does. Values of different types are never equal. Sets are equal in any order, since they
 * are stored in a fixed order. Lists and maps are compared with all their content. Values have at most {@link MAX_VALUE_LEVELS}
 * levels. The work is added to `meter`.
 */
export function equalValues(
  a: AttributeValue,
  b: AttributeValue,
  meter: Meter = { steps: 0 },
): boolean {
  switch (a.type) {
    case 'S':
    case 'N':
      return b.type === a.type && equalTexts(a.value, b.value, meter);
    case 'BOOL':
      return b.type === 'BOOL' && a.value === b.value;
    case 'NULL':
      return b.type === 'NULL';
    case 'B':
      return b.type === 'B' && equalBinaries(a.value, b.value, meter);
    case 'SS':
    case 'NS':
      return b.type === a.type && equalLists(a.value, b.value, equalTexts, meter);
    case 'BS':
      return b.type === 'BS' && equalLists(a.value, b.value, equalBinaries, meter);
    case 'L':
      return b.type === 'L' && equalLists(a.value, b.value, equalValues, meter);
    case 'M':
      return b.type === 'M' && equalMaps(a.value, b.value, meter);
  }
}

/**
 * Returns a negative number, zero or a positive number. Returns undefined if the values have no order, because their types differ
 * or are not S, N or B.
 */
export function compareValues(a: AttributeValue, b: AttributeValue): number | undefined {
  if (a.type === 'S' && b.type === 'S') return compareText(a.value, b.value);
  if (a.type === 'N' && b.type === 'N') return compareNumbers(a.value, b.value);
  if (a.type === 'B' && b.type === 'B') return compareBytes(a.value, b.value);
  return undefined;
}

/** The maximum number of levels of a value. A scalar has one level, and so has an empty list. A list of scalars has two. */
export const MAX_VALUE_LEVELS = 32;

function equalTexts(a: string, b: string, meter: Meter): boolean {
  if (a.length !== b.length) return false;
  meter.steps += textSteps(a.length);
  return a === b;
}

function equalBinaries(a: Uint8Array, b: Uint8Array, meter: Meter): boolean {
  if (a.length !== b.length) return false;
  meter.steps += byteSteps(a.length);
  return equalBytes(a, b);
}

function equalLists<T>(
  a: readonly T[],
  b: readonly T[],
  equal: (a: T, b: T, meter: Meter) => boolean,
  meter: Meter,
): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) {
    meter.steps += STEPS.element;
    if (!equal(a[i] as T, b[i] as T, meter)) return false;
  }
  return true;
}

function equalMaps(a: AttributeMap, b: AttributeMap, meter: Meter): boolean {
  if (a.size !== b.size) return false;
  for (const [name, value] of a) {
    meter.steps += STEPS.lookup + textSteps(name.length);
    const other = b.get(name);
    if (!other || !equalValues(value, other, meter)) return false;
  }
  return true;
}
