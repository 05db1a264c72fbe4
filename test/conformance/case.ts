/**
 * A case of the conformance suite: a request to the API, and what DynamoDB answers. Cases are data,
 * so that one runner can send them to any server by any client.
 */
export interface Case {
  readonly title: string;
  readonly operation: string;
  readonly request: Body;
  readonly expected: Expected;
  /** Requests that prepare the case. Each of them must succeed. */
  readonly before: readonly Call[];
  /** What the server answers afterwards, for the effect of a write. */
  readonly after: readonly Check[];
  readonly source: Source;
  /** Only for HTTP: the SDK would not send the request as it is, or would repeat it for minutes. */
  readonly isRaw: boolean;
  /** The response may take a moment to be right, as with the number of items that a replica has. */
  readonly isEventual: boolean;
  /** The database in memory, which has no journal, cannot play it. */
  readonly needsCluster: boolean;
}

/**
 * Who says what DynamoDB answers:
 *
 * - `captured`: answers that were recorded from AWS in 2026.
 * - `documented`: the API reference and the developer guide of Amazon DynamoDB.
 * - `observed`: what the public test suites of other servers, which are run against AWS as well, expect.
 * - `derived`: nobody says it of this request. It follows from a rule that the other cases show.
 */
export type Source = 'captured' | 'documented' | 'observed' | 'derived';

export type Json = { readonly [name: string]: unknown };

/** A text is sent as it is. */
export type Body = Json | string;

export type Call = readonly [operation: string, request: Body];
export type Check = readonly [operation: string, request: Body, expected: Expected];

/**
 * - `equals`: exactly this response.
 * - `contains`: a response with at least these members, for those that also have times and ids. A null stands for a
 *   member that must not be there.
 * - `refuses`: an error with exactly this message, or with one that the pattern matches.
 */
export type Expected =
  | { readonly kind: 'equals'; readonly answer: Json }
  | { readonly kind: 'contains'; readonly members: Json }
  | { readonly kind: 'refuses'; readonly error: string; readonly message: string | RegExp };

export function equals(answer: Json): Expected {
  return { kind: 'equals', answer };
}

export function contains(members: Json): Expected {
  return { kind: 'contains', members };
}

export function refuses(error: string, message: string | RegExp): Expected {
  return { kind: 'refuses', error, message };
}

export function invalid(message: string | RegExp): Expected {
  return refuses('ValidationException', message);
}

/** An error that is counted, as the only one. */
export function oneInvalid(message: string): Expected {
  return invalid(ONE + message);
}

/** Several errors in one message. */
export function manyInvalid(...messages: readonly string[]): Expected {
  return invalid(`${messages.length} validation errors detected: ${messages.join('; ')}`);
}

export const FINE = contains({});

export const ONE = '1 validation error detected: ';
export const INVALID = 'One or more parameter values were invalid: ';

/** `Value '…' at '…' failed to satisfy constraint: Member must …` */
export function member(value: string, at: string, rule: string): string {
  return `Value '${value}' at '${at}' failed to satisfy constraint: Member must ${rule}`;
}

/** The same for a member that is missing. */
export function missing(at: string): string {
  return `Value null at '${at}' failed to satisfy constraint: Member must not be null`;
}

/** The newer words, without the value. */
export function unseen(parameter: string, rule: string): string {
  return `Value at '${parameter}' failed to satisfy constraint: Member must ${rule}`;
}

interface Options {
  readonly before?: readonly Call[];
  readonly after?: readonly Check[];
  readonly source?: Source;
  readonly isRaw?: boolean;
  readonly isEventual?: boolean;
  readonly needsCluster?: boolean;
}

/** A case without its operation and its source, which a whole list has in common. */
export type Row = readonly [title: string, request: Body, expected: Expected, options?: Options];

/** The cases of one operation that have one source. */
export function cases(operation: string, source: Source, rows: readonly Row[]): readonly Case[] {
  return rows.map(([title, request, expected, options = {}]) => ({
    title,
    operation,
    request,
    expected,
    before: options.before ?? [],
    after: options.after ?? [],
    source: options.source ?? source,
    isRaw: options.isRaw ?? typeof request === 'string',
    isEventual: options.isEventual ?? false,
    needsCluster: options.needsCluster ?? false,
  }));
}

/**
 * Stands for a text of three letters that no other case has. In a key, it makes an item that belongs to the
 * case; in the name of a table, a table. All cases can then run at the same time and in any order.
 */
export const OWN = 'OWN';

export const S = (value: string) => ({ S: value });
export const N = (value: number | string) => ({ N: String(value) });
export const B = (base64: string) => ({ B: base64 });
export const SS = (...members: readonly string[]) => ({ SS: members });
export const NS = (...members: readonly (number | string)[]) => ({ NS: members.map(String) });
export const BS = (...members: readonly string[]) => ({ BS: members });
export const L = (...elements: readonly Json[]) => ({ L: elements });
export const M = (attributes: Json) => ({ M: attributes });
export const TRUE = { BOOL: true };
export const FALSE = { BOOL: false };
export const NULL = { NULL: true };
