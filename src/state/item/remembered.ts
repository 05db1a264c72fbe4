import {
  DIRECT,
  hasElement,
  isSearchable,
  type Relations,
  type Searchable,
  searchText,
} from './relations.ts';
import { includesEach, stepsOfSearch, stepsOfSearches } from './search.ts';
import type { AttributeValue } from './value.ts';
import { ITEM_STEPS_MAX, type Meter, STEPS } from './work.ts';

/** A list is indexed after this many searches, which together cost about as much. */
const SEARCHES_BEFORE_INDEX = 3;

/** Returns the values that the condition may search in this one. */
type MembersOf = (value: AttributeValue) => Iterable<AttributeValue>;

/**
 * Memoizes each comparison of two values by their identities, and reads a value once for many searches. It serves one evaluation of
 * a condition on one item.
 */
export class RememberedRelations implements Relations {
  readonly #membersOf: MembersOf;
  readonly #equal = new Answers<boolean>();
  readonly #order = new Answers<number | undefined>();
  readonly #beginsWith = new Answers<boolean>();
  readonly #contains = new Answers<boolean>();
  readonly #lists = new Map<AttributeValue, ListIndex>();

  constructor(membersOf: MembersOf) {
    this.#membersOf = membersOf;
  }

  equal(a: AttributeValue, b: AttributeValue, meter: Meter): boolean {
    return a === b || this.#equal.get(a, b, meter, () => DIRECT.equal(a, b, meter));
  }

  order(a: AttributeValue, b: AttributeValue, meter: Meter): number | undefined {
    return this.#order.get(a, b, meter, () => DIRECT.order(a, b, meter));
  }

  beginsWith(value: AttributeValue, prefix: AttributeValue, meter: Meter): boolean {
    return this.#beginsWith.get(value, prefix, meter, () =>
      DIRECT.beginsWith(value, prefix, meter),
    );
  }

  contains(value: AttributeValue, member: AttributeValue, meter: Meter): boolean {
    return this.#contains.get(value, member, meter, (known) => {
      if (value.type === 'L' && known.size === SEARCHES_BEFORE_INDEX) {
        this.#lists.set(value, new ListIndex(value.value, meter));
      }
      if (isSearchable(value) && known.size === 0) this.#searchAll(value, known, meter);
      return (
        known.get(member) ??
        this.#lists.get(value)?.has(member, meter) ??
        DIRECT.contains(value, member, meter)
      );
    });
  }

  /** Runs all searches in a string or binary together, if that is less work. */
  #searchAll(value: Searchable, known: Map<AttributeValue, boolean>, meter: Meter): void {
    const members = [...new Set(this.#membersOf(value))]
      .filter(isSearchable)
      .filter((member) => member.type === value.type)
      .filter((member) => member.value.length <= value.value.length);
    if (members.length < 2) return;
    const text = searchText(value, meter);
    const parts = members.map((member) => searchText(member, meter));
    const steps = stepsOfSearches(text, parts);
    const singly = parts.reduce((sum, part) => sum + stepsOfSearch(text, part), 0);
    if (steps >= singly || steps > ITEM_STEPS_MAX) return;
    meter.steps += steps;
    const found = includesEach(text, parts);
    for (const [i, member] of members.entries()) known.set(member, found[i] === true);
  }
}

class Answers<T> {
  readonly #answers = new Map<AttributeValue, Map<AttributeValue, T>>();

  /** `compute` gets the memoized results for `a`. */
  get(
    a: AttributeValue,
    b: AttributeValue,
    meter: Meter,
    compute: (known: Map<AttributeValue, T>) => T,
  ): T {
    meter.steps += 2 * STEPS.lookup;
    const known = this.#answers.get(a) ?? new Map<AttributeValue, T>();
    if (known.size === 0) this.#answers.set(a, known);
    if (!known.has(b)) known.set(b, compute(known));
    return known.get(b) as T;
  }
}

/** Longer strings are not hashed, since V8 hashes very long ones by their length alone. */
const HASHED_LENGTH_MAX = 1024;

/** Finds the strings and numbers of a list without scanning its elements. */
class ListIndex {
  readonly #hashed = { S: new Set<string>(), N: new Set<string>() };
  readonly #others: AttributeValue[] = [];

  constructor(list: readonly AttributeValue[], meter: Meter) {
    meter.steps += STEPS.indexed * list.length;
    for (const element of list) {
      if (isHashed(element)) this.#hashed[element.type].add(element.value);
      else this.#others.push(element);
    }
  }

  has(member: AttributeValue, meter: Meter): boolean {
    return isHashed(member)
      ? this.#hashed[member.type].has(member.value)
      : hasElement(this.#others, member, meter);
  }
}

function isHashed(value: AttributeValue): value is Extract<AttributeValue, { type: 'S' | 'N' }> {
  return (value.type === 'S' || value.type === 'N') && value.value.length <= HASHED_LENGTH_MAX;
}
