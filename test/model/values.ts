import { Decimal } from 'decimal.js';

/**
 * Attribute values as the API sends them, and what DynamoDB's documentation says about them. Nothing here is fast, and nothing is taken
 * from src/state/item: a mistake there must not be repeated here.
 */
export type Value =
  | { readonly S: string }
  | { readonly N: string }
  /** In base64. */
  | { readonly B: string }
  | { readonly BOOL: boolean }
  | { readonly NULL: true }
  | { readonly SS: readonly string[] }
  | { readonly NS: readonly string[] }
  | { readonly BS: readonly string[] }
  | { readonly L: readonly Value[] }
  | { readonly M: Attributes };

export type Attributes = { readonly [name: string]: Value };

export const SCALARS = ['S', 'N', 'B'] as const;
export type KeyType = (typeof SCALARS)[number];

export type Path = readonly [string, ...(string | number)[]];

/** Enough digits for the sum of the largest and the smallest number. */
const Exact = Decimal.clone({ precision: 400, toExpPos: 9e15, toExpNeg: -9e15 });

export function typeOf(value: Value): string {
  return Object.keys(value)[0] as string;
}

/** The content of a value, whatever its type. */
export function contentOf(value: Value): unknown {
  return Object.values(value)[0];
}

/** An attribute by its name. `__proto__` and `constructor` are names like others. */
export function member(attributes: Attributes, name: string): Value | undefined {
  return Object.hasOwn(attributes, name) ? attributes[name] : undefined;
}

/** A copy with another value of one attribute; without it if the value is undefined. */
export function withMember(
  attributes: Attributes,
  name: string,
  value: Value | undefined,
): Attributes {
  const others = Object.entries(attributes).filter(([other]) => other !== name);
  return Object.fromEntries(value === undefined ? others : [...others, [name, value]]);
}

/** The attributes with these names. */
export function only(attributes: Attributes, names: readonly string[]): Attributes {
  return Object.fromEntries(Object.entries(attributes).filter(([name]) => names.includes(name)));
}

export function valueAt(attributes: Attributes, path: Path): Value | undefined {
  let value: Value | undefined = { M: attributes };
  for (const step of path) {
    if (value === undefined) return undefined;
    if (typeof step === 'string') value = 'M' in value ? member(value.M, step) : undefined;
    else value = 'L' in value ? value.L[step] : undefined;
  }
  return value;
}

/** A number as DynamoDB returns it: without exponent, plus sign and needless zeros. */
export function canonicalNumber(text: string): string {
  const number = new Exact(text);
  return number.isZero() ? '0' : number.toFixed();
}

/** The sum, or undefined if DynamoDB cannot store it: beyond 38 digits or its range. */
export function sumOf(a: string, b: string, sign: 1 | -1): string | undefined {
  const sum = new Exact(a).plus(new Exact(b).times(sign));
  if (sum.isZero()) return '0';
  const fits = sum.precision() <= 38 && sum.abs().lt('1e126') && sum.abs().gte('1e-130');
  return fits ? sum.toFixed() : undefined;
}

/** The value as DynamoDB stores it: sets in order, and numbers in their canonical form. */
export function stored(value: Value): Value {
  if ('N' in value) return { N: canonicalNumber(value.N) };
  if ('NS' in value) return { NS: value.NS.map(canonicalNumber).sort(compareNumbers) };
  if ('SS' in value) return { SS: [...value.SS].sort(compareTexts) };
  if ('BS' in value) return { BS: [...value.BS].sort(compareBinaries) };
  if ('L' in value) return { L: value.L.map(stored) };
  if ('M' in value) return { M: storedAll(value.M) };
  return value;
}

export function storedAll(attributes: Attributes): Attributes {
  return Object.fromEntries(
    Object.entries(attributes).map(([name, value]) => [name, stored(value)]),
  );
}

function compareNumbers(a: string, b: string): number {
  return new Exact(a).cmp(b);
}

function compareTexts(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

function compareBinaries(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a, 'base64'), Buffer.from(b, 'base64'));
}

/** The order of two values; undefined if they have none, since only S, N and B do, and only among themselves. */
export function compare(a: Value, b: Value): number | undefined {
  if ('S' in a && 'S' in b) return compareTexts(a.S, b.S);
  if ('N' in a && 'N' in b) return compareNumbers(a.N, b.N);
  if ('B' in a && 'B' in b) return compareBinaries(a.B, b.B);
  return undefined;
}

/** One text for all JSON that means the same, whatever the order of members. The order of lists and sets counts. */
export function canonicalText(json: unknown): string {
  if (Array.isArray(json)) return `[${json.map(canonicalText).join()}]`;
  if (typeof json !== 'object' || json === null) return JSON.stringify(json) ?? 'undefined';
  const members = Object.entries(json)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${JSON.stringify(name)}:${canonicalText(value)}`);
  return `{${members.sort().join()}}`;
}

/** Whether two values are equal to DynamoDB: sets in any order, numbers in any spelling, lists and maps with all their content. */
export function same(a: unknown, b: unknown): boolean {
  return canonicalText(a) === canonicalText(b);
}

export function sameValue(a: Value | undefined, b: Value | undefined): boolean {
  return a !== undefined && b !== undefined && same(stored(a), stored(b));
}
