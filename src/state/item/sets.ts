import { compareBytes } from '../../base/bytes/index.ts';
import { compareNumbers } from './number.ts';
import { compareText } from './text.ts';
import type { AttributeValue } from './value.ts';

export type SetValueOf = Extract<AttributeValue, { type: 'SS' | 'NS' | 'BS' }>;

type Order<T> = (a: T, b: T) => number;

export function isSet(value: AttributeValue): value is SetValueOf {
  return value.type === 'SS' || value.type === 'NS' || value.type === 'BS';
}

/** Returns the members in the fixed order of sets, or undefined if a member occurs twice. */
export function sortedSet<T>(members: readonly T[], order: Order<T>): readonly T[] | undefined {
  const sorted = [...members].sort(order);
  for (let i = 1; i < sorted.length; i++) {
    if (order(sorted[i - 1] as T, sorted[i] as T) === 0) return undefined;
  }
  return sorted;
}

/** Fewer numbers are sorted sooner as texts, since their doubles would need a buffer. */
const DOUBLES_MIN = 64;

/** Like `sortedSet`, for canonical numbers. Many are sorted several times faster as doubles, which have their order unless two are rounded to one. */
export function sortedNumbers(members: readonly string[]): readonly string[] | undefined {
  if (members.length < DOUBLES_MIN) return sortedSet(members, compareNumbers);
  const values = new Float64Array(members.length);
  for (let i = 0; i < values.length; i++) values[i] = Number(members[i]);
  const ordered = values.toSorted();
  const sorted = members.map(() => '');
  for (let i = 0; i < values.length; i++) {
    const place = firstNotBelow(ordered, values[i] as number);
    if (sorted[place] !== '') return sortedSet(members, compareNumbers);
    sorted[place] = members[i] as string;
  }
  return sorted;
}

function firstNotBelow(ordered: Float64Array, value: number): number {
  let low = 0;
  for (let high = ordered.length; low < high; ) {
    const middle = (low + high) >>> 1;
    if ((ordered[middle] as number) < value) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns undefined if the sets have different types. */
export function unionOfSets(a: SetValueOf, b: SetValueOf): SetValueOf | undefined {
  if (a.type === 'BS') {
    return b.type === 'BS'
      ? { type: 'BS', value: merge(a.value, b.value, compareBytes) }
      : undefined;
  }
  if (b.type !== a.type) return undefined;
  return { type: a.type, value: merge(a.value, b.value as readonly string[], textOrder(a.type)) };
}

/**
 * Returns the members of `a` that are not in `b`. Returns `empty` if there are none, and undefined if the sets have different
 * types.
 */
export function differenceOfSets(a: SetValueOf, b: SetValueOf): SetValueOf | 'empty' | undefined {
  if (a.type === 'BS') {
    if (b.type !== 'BS') return undefined;
    const value = without(a.value, b.value, compareBytes);
    return value.length === 0 ? 'empty' : { type: 'BS', value };
  }
  if (b.type !== a.type) return undefined;
  const value = without(a.value, b.value as readonly string[], textOrder(a.type));
  return value.length === 0 ? 'empty' : { type: a.type, value };
}

/** The order of the members of a set: strings by their UTF-8 bytes, numbers by value. */
export function textOrder(type: 'SS' | 'NS'): Order<string> {
  return type === 'SS' ? compareText : compareNumbers;
}

/** Whether the value is a member of the set. */
export function hasMember(set: SetValueOf, value: AttributeValue): boolean {
  if (set.type === 'BS')
    return value.type === 'B' && includesSorted(set.value, value.value, compareBytes);
  if (set.type === 'SS')
    return value.type === 'S' && includesSorted(set.value, value.value, compareText);
  return value.type === 'N' && includesSorted(set.value, value.value, compareNumbers);
}

function includesSorted<T>(sorted: readonly T[], member: T, order: Order<T>): boolean {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const compared = order(sorted[middle] as T, member);
    if (compared === 0) return true;
    if (compared < 0) low = middle + 1;
    else high = middle;
  }
  return false;
}

// Both functions read two sorted lists at most once, since sets may have about a hundred thousand members.

function merge<T>(a: readonly T[], b: readonly T[], order: Order<T>): readonly T[] {
  const merged: T[] = [];
  let i = 0;
  let j = 0;
  while (i < a.length && j < b.length) {
    const compared = order(a[i] as T, b[j] as T);
    merged.push(compared <= 0 ? (a[i] as T) : (b[j] as T));
    if (compared <= 0) i++;
    if (compared >= 0) j++;
  }
  for (; i < a.length; i++) merged.push(a[i] as T);
  for (; j < b.length; j++) merged.push(b[j] as T);
  return merged;
}

function without<T>(a: readonly T[], b: readonly T[], order: Order<T>): readonly T[] {
  // An update may delete one large set from hundreds of small ones.
  if (b.length > 16 * a.length) return a.filter((member) => !includesSorted(b, member, order));
  const left: T[] = [];
  let j = 0;
  for (const member of a) {
    while (j < b.length && order(b[j] as T, member) < 0) j++;
    if (j === b.length || order(b[j] as T, member) !== 0) left.push(member);
  }
  return left;
}
