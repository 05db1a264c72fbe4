import { startsWith } from '../../base/bytes/index.ts';
import { compareValues, equalValues } from './compare.ts';
import { includesText, stepsOfSearch, textOfBytes } from './search.ts';
import { hasMember, isSet } from './sets.ts';
import type { AttributeValue } from './value.ts';
import { byteSteps, type Meter, STEPS, textSteps } from './work.ts';

/** The comparisons that a condition makes between two values. Each adds its work to a meter. */
export interface Relations {
  equal(a: AttributeValue, b: AttributeValue, meter: Meter): boolean;
  /** See `compareValues`. */
  order(a: AttributeValue, b: AttributeValue, meter: Meter): number | undefined;
  beginsWith(value: AttributeValue, prefix: AttributeValue, meter: Meter): boolean;
  contains(value: AttributeValue, member: AttributeValue, meter: Meter): boolean;
}

/** Computes every result from the values, in linear time. */
export const DIRECT: Relations = {
  equal: equalValues,

  order(a, b, meter) {
    meter.steps += Math.min(stepsToRead(a), stepsToRead(b));
    return compareValues(a, b);
  },

  beginsWith(value, prefix, meter) {
    meter.steps += Math.min(stepsToRead(value), stepsToRead(prefix));
    if (value.type === 'S' && prefix.type === 'S') {
      // For long strings, this is many times faster than `startsWith`.
      return value.value.slice(0, prefix.value.length) === prefix.value;
    }
    return value.type === 'B' && prefix.type === 'B' && startsWith(value.value, prefix.value);
  },

  contains(value, member, meter) {
    if (value.type === 'L') return hasElement(value.value, member, meter);
    if (isSet(value)) {
      const halvings = 32 - Math.clz32(value.value.length);
      meter.steps += halvings * (STEPS.lookup + stepsToRead(member));
      return hasMember(value, member);
    }
    if (!isSearchable(value) || member.type !== value.type) return false;
    if (member.value.length > value.value.length) return false;
    const [text, part] = [searchText(value, meter), searchText(member, meter)];
    meter.steps += stepsOfSearch(text, part);
    return includesText(text, part);
  },
};

export type Searchable = Extract<AttributeValue, { type: 'S' | 'B' }>;

export function isSearchable(value: AttributeValue): value is Searchable {
  return value.type === 'S' || value.type === 'B';
}

export function searchText(value: Searchable, meter: Meter): string {
  if (value.type === 'S') return value.value;
  meter.steps += value.value.length;
  return textOfBytes(value.value);
}

export function hasElement(
  list: readonly AttributeValue[],
  member: AttributeValue,
  meter: Meter,
): boolean {
  for (const element of list) {
    meter.steps += STEPS.element;
    if (equalValues(element, member, meter)) return true;
  }
  return false;
}

/** The most work that it takes to find the order of this value and another one. */
function stepsToRead(value: AttributeValue): number {
  if (value.type === 'B') return byteSteps(value.value.length);
  if (value.type === 'N') return STEPS.lookup;
  // The block in which two strings differ is compared unit by unit.
  return value.type === 'S' ? textSteps(value.value.length) + Math.min(value.value.length, 256) : 0;
}
