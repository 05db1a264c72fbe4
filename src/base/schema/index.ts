/**
 * Validates JSON that operators, tests and other regions send. The DynamoDB API has its own decoder, which reproduces AWS's messages.
 *
 * In: a parsed value of any type, and the name of its place in the document.
 * Out: the typed value, or a `MalformedError` for the first violation.
 * Promised: the messages of this module never contain the value, which may be a secret.
 */

import { equalBytes, MalformedError, utf8, utf8Text } from '../bytes/index.ts';

/** Returns a value of parsed JSON if it has the type. Otherwise it throws `MalformedError`, which names the place and never the value. */
export type Shape<T> = (value: unknown, place: string) => T;

/** `wanted` completes the message "… must be". */
export function shape<T>(wanted: string, fits: (value: unknown) => boolean): Shape<T> {
  return (value, place) => {
    if (!fits(value)) throw new MalformedError(`${place} must be ${wanted}`);
    return value as T;
  };
}

export const boolean = shape<boolean>('true or false', (value) => typeof value === 'boolean');

export const string = shape<string>('text', (value) => typeof value === 'string');

export const object = shape<Readonly<Record<string, unknown>>>('an object', isObject);

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function text(pattern: RegExp): Shape<string> {
  return shape(
    `a text like ${pattern}`,
    (value) => typeof value === 'string' && pattern.test(value),
  );
}

export function integer(min: number, max = Number.MAX_SAFE_INTEGER): Shape<number> {
  return shape(
    `a whole number from ${min}${max === Number.MAX_SAFE_INTEGER ? '' : ` to ${max}`}`,
    (value) => Number.isInteger(value) && Number(value) >= min && Number(value) <= max,
  );
}

export function oneOf<const T extends string>(...names: readonly T[]): Shape<T> {
  return shape(`one of ${names.join(', ')}`, (value) => names.includes(value as T));
}

export function optional<T>(inner: Shape<T>): Shape<T | undefined> {
  return (value, place) => (value === undefined ? undefined : inner(value, place));
}

export function nullable<T>(inner: Shape<T>): Shape<T | null> {
  return (value, place) => (value === null ? null : inner(value, place));
}

export function listOf<T>(inner: Shape<T>, min: number, max: number): Shape<readonly T[]> {
  const list = shape<unknown[]>(
    `a list of ${min} to ${max}`,
    (value) => Array.isArray(value) && value.length >= min && value.length <= max,
  );
  return (value, place) => list(value, place).map((one, i) => inner(one, `${place}[${i}]`));
}

/** A further condition on a value that has the type. */
export function refine<T>(inner: Shape<T>, wanted: string, fits: (value: T) => boolean): Shape<T> {
  return (value, place) => shape<T>(wanted, (one) => fits(one as T))(inner(value, place), place);
}

/** An object without unknown members. A region that ignored a setting, for example, would diverge from the others. */
export function record<T>(members: { readonly [Name in keyof T]-?: Shape<T[Name]> }): Shape<T> {
  const names = Object.keys(members);
  const closed = shape<Readonly<Record<string, unknown>>>(
    `an object with no other members than ${names.join(', ')}`,
    (value) => isObject(value) && Object.keys(value).every((name) => names.includes(name)),
  );
  return (value, place) => {
    const given = closed(value, place);
    for (const [name, member] of Object.entries<Shape<unknown>>(members))
      member(given[name], `${place}.${name}`);
    return given as T;
  };
}

/** An object whose unknown members are dropped, as are optional members that are absent. */
export function pick<T>(members: { readonly [Name in keyof T]: Shape<T[Name]> }): Shape<T> {
  return (value, place) => {
    const given = object(value, place);
    const entries = Object.entries<Shape<unknown>>(members).map(([name, member]) => [
      name,
      member(given[name], `${place}.${name}`),
    ]);
    return Object.fromEntries(entries.filter(([, one]) => one !== undefined));
  };
}

/** Validates a value, and reports any violation with the given message. */
export function checked<T>(value: unknown, wanted: Shape<T>, message: string): T {
  try {
    return wanted(value, '');
  } catch (error) {
    throw error instanceof MalformedError ? new MalformedError(message) : error;
  }
}

/** Returns the result of `read`, or the message of the `MalformedError` that it throws. */
export function orMessage<T extends object>(read: () => T): T | string {
  try {
    return read();
  } catch (error) {
    if (error instanceof MalformedError) return error.message;
    throw error;
  }
}

export function matches<T>(value: unknown, wanted: Shape<T>): value is T {
  return typeof orMessage(() => [wanted(value, '')]) !== 'string';
}

export function parsedJson(json: string, place: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    throw new MalformedError(`${place} is not JSON`);
  }
}

export function checkedText(bytes: Uint8Array, place: string): string {
  const decoded = utf8Text(bytes);
  if (decoded.includes('\ufffd') && !equalBytes(utf8(decoded), bytes))
    throw new MalformedError(`${place} is not valid UTF-8`);
  return decoded;
}
