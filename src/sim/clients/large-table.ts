import { indexDefinition, tableDefinition } from '../definitions.ts';
import type { SimRandom } from '../random.ts';

export const LARGE_TABLE = 'large';

/** DynamoDB's limits, in bytes and levels. */
export const ITEM_BYTES_MAX = 400 * 1024;
const PARTITION_KEY_BYTES_MAX = 2048;
const SORT_KEY_BYTES_MAX = 1024;
const EXPRESSION_BYTES_MAX = 4096;
const DEPTH_MAX = 32;
/** Each term of the long condition has three of the 300 operators that an expression may have. */
const CONDITION_TERMS = 99;
/** The number of items that share a partition key. */
const PARTITION_ITEMS = 4;

export type Value =
  | { readonly S: string }
  | { readonly N: string }
  | { readonly BOOL: boolean }
  | { readonly SS: readonly string[] }
  | { readonly NS: readonly string[] }
  | { readonly L: readonly Value[] }
  | { readonly M: Attributes };

export type Attributes = Readonly<Record<string, Value>>;

/** The kinds of item payload. The JSON of `escapes` and `booleans` is six to seven times as long as the item. */
export const FILLINGS = ['text', 'maps', 'set', 'escapes', 'booleans'] as const;
export type Filling = (typeof FILLINGS)[number];

export interface ItemPlan {
  /** The size as DynamoDB counts it. The item is larger if its keys need more. */
  readonly bytes: number;
  readonly filling: Filling;
  /** The item has the keys of this many global indexes, and of all local ones unless this is 0. */
  readonly indexes: number;
}

/** A table whose keys and indexes are drawn up to DynamoDB's limits, and the items for it. */
export class LargeTable {
  /** The projection of each index. */
  readonly globals: readonly string[];
  readonly locals: readonly string[];
  readonly #partitionBytes: number;
  readonly #sortBytes: number;
  readonly #indexPartitionBytes: number;
  readonly #indexSortBytes: number;

  constructor(random: SimRandom) {
    const projections = (counts: readonly number[]) =>
      Array.from({ length: random.pick(counts) }, () =>
        random.pick(['ALL', 'ALL', 'KEYS_ONLY', 'INCLUDE']),
      );
    this.globals = projections([0, 1, 3, 3, 5, 5, 20]);
    this.locals = projections([0, 1, 5]);
    const upTo = (max: number) => random.pick([16, 16 + random.below(max - 16), max, max]);
    this.#partitionBytes = upTo(PARTITION_KEY_BYTES_MAX);
    this.#sortBytes = upTo(SORT_KEY_BYTES_MAX);
    this.#indexPartitionBytes = upTo(PARTITION_KEY_BYTES_MAX);
    this.#indexSortBytes = upTo(SORT_KEY_BYTES_MAX);
  }

  /** The parameters of CreateTable. All indexes have the sort key `ranking`, so that one small update moves every entry of an item. */
  get definition() {
    const index = (name: string, partition: string, ProjectionType: string) => ({
      ...indexDefinition(name, [partition, 'ranking']),
      Projection: {
        ProjectionType,
        ...(ProjectionType === 'INCLUDE' && { NonKeyAttributes: ['v', 'n', 'filling'] }),
      },
    });
    const globals = this.globals.map((kind, i) => index(`global-${i}`, `g${i}`, kind));
    const locals = this.locals.map((kind, i) => index(`local-${i}`, 'pk', kind));
    const names = ['pk', 'sk', ...globals.map((_, i) => `g${i}`)];
    if (globals.length + locals.length > 0) names.push('ranking');
    const types = Object.fromEntries(names.map((name) => [name, 'S'] as const));
    return tableDefinition(LARGE_TABLE, types, ['pk', 'sk'], {
      ...(globals.length > 0 && { GlobalSecondaryIndexes: globals }),
      ...(locals.length > 0 && { LocalSecondaryIndexes: locals }),
    });
  }

  /** Keys differ only at their ends, so that whatever shortens or compares them has to look at all of them. */
  keyOf(number: number): { readonly pk: { S: string }; readonly sk: { S: string } } {
    return {
      pk: padded(Math.floor(number / PARTITION_ITEMS), this.#partitionBytes),
      sk: padded(number, this.#sortBytes),
    };
  }

  ranking(number: number): Value {
    return padded(number, this.#indexSortBytes);
  }

  /** How many copies of an item are stored if it is in this many global indexes, at most. */
  copies(indexes: number): number {
    return 1 + this.globals.slice(0, indexes).filter((kind) => kind !== 'KEYS_ONLY').length;
  }

  /** Makes an item of exactly the planned size. `own` are further attributes, which must be strings. */
  item(number: number, own: Attributes, plan: ItemPlan, random: SimRandom): Attributes {
    const item: Record<string, Value> = { ...this.keyOf(number), ...own };
    if (plan.indexes > 0) item['ranking'] = this.ranking(random.below(1000));
    for (let i = 0; i < Math.min(plan.indexes, this.globals.length); i++) {
      item[`g${i}`] = padded(random.below(3), this.#indexPartitionBytes);
    }
    const room = plan.bytes - sizeOfAll(item) - 'filling'.length - 'padding'.length;
    if (room >= 1024) item['filling'] = randomValue(plan.filling, room, random);
    const rest = plan.bytes - sizeOfAll(item) - 'padding'.length;
    item['padding'] = { S: randomText(Math.max(0, rest), random) };
    return item;
  }
}

/** The number that {@link LargeTable.keyOf} has put into the key of an item. */
export function numberOf(item: Attributes): number {
  return Number(stringAttribute(item, 'sk').replace(/^-+/, ''));
}

export function stringAttribute(item: Attributes | undefined, name: string): string {
  const value = item?.[name];
  return value && 'S' in value ? value.S : '';
}

/** A condition of 4 KB with 297 operators, which searches the longest string of an item repeatedly and is always true. */
export function longCondition(): { expression: string; values: Attributes } {
  const names = Array.from({ length: CONDITION_TERMS }, (_, i) => `:absent_${i}`);
  const terms = names.map((name) => `NOT contains(padding, ${name})`);
  return {
    expression: terms.join(' AND ').padEnd(EXPRESSION_BYTES_MAX),
    values: Object.fromEntries(names.map((name) => [name, { S: name }])),
  };
}

/** Fills an update expression up to 4 KB with the removal of attributes that no item has. */
export function longUpdate(expression: string): string {
  const names = Array.from({ length: 250 }, (_, i) => `missing_${i}`);
  return `${expression} REMOVE ${names.join(', ')}`.padEnd(EXPRESSION_BYTES_MAX);
}

/** Whether the values are equal. The order of sets and of the names in maps does not count. */
export function isSame(one: Value | undefined, other: Value | undefined): boolean {
  if (!one || !other) return one === other;
  if ('M' in one && 'M' in other) {
    const names = Object.keys(one.M);
    if (names.length !== Object.keys(other.M).length) return false;
    return names.every((name) => isSame(one.M[name], other.M[name]));
  }
  if ('L' in one && 'L' in other) {
    return one.L.length === other.L.length && one.L.every((each, i) => isSame(each, other.L[i]));
  }
  if ('SS' in one && 'SS' in other) return `${[...one.SS].sort()}` === `${[...other.SS].sort()}`;
  if ('S' in one && 'S' in other) return one.S === other.S;
  if ('BOOL' in one && 'BOOL' in other) return one.BOOL === other.BOOL;
  return JSON.stringify(one) === JSON.stringify(other);
}

function padded(number: number, bytes: number): { S: string } {
  return { S: String(number).padStart(bytes, '-') };
}

function randomText(length: number, random: SimRandom): string {
  return ''.padEnd(length, `${random.uint32().toString(36)} `);
}

/** A value of at most the given size. */
function randomValue(filling: Filling, bytes: number, random: SimRandom): Value {
  const many = <T>(each: number, make: (i: number) => T) =>
    Array.from({ length: Math.floor((bytes - 3) / each) }, (_, i) => make(i));
  switch (filling) {
    case 'text':
      return { S: randomText(bytes >> 1, random) };
    case 'escapes':
      return { S: '\u0001'.repeat(bytes) };
    case 'booleans': {
      const value = { BOOL: false };
      return { L: many(2, () => value) };
    }
    case 'set':
      return { SS: many(32, (i) => `${random.below(1000)} ${i}`.padEnd(32, '.')) };
    case 'maps': {
      // The list is the first level, and the string the last one.
      let deep: Value = { S: randomText(200, random) };
      for (let level = 2; level < DEPTH_MAX; level++) {
        deep = level % 2 ? { L: [deep] } : { M: { inner: deep } };
      }
      return { L: many(sizeOf(deep) + 1, () => deep) };
    }
  }
}

/** DynamoDB's size of attributes whose strings are ASCII, and that have no numbers. */
function sizeOfAll(attributes: Attributes): number {
  return sum(Object.entries(attributes).map(([name, value]) => name.length + sizeOf(value)));
}

function sizeOf(value: Value): number {
  if ('S' in value) return value.S.length;
  if ('SS' in value) return sum(value.SS.map(({ length }) => length));
  if ('L' in value) return 3 + value.L.length + sum(value.L.map(sizeOf));
  if ('M' in value) return 3 + Object.keys(value.M).length + sizeOfAll(value.M);
  return 1;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((all, one) => all + one, 0);
}
