import { utf8 } from '../../../base/bytes/index.ts';
import { COMMAND_BYTES_MAX } from '../../../cluster/router/index.ts';
import {
  afterBlanks,
  afterString,
  CONTAINER_BYTES,
  ELEMENT_BYTES,
  MAX_ITEM_BYTES,
} from '../../../state/item/index.ts';
import { type ApiError, validationError } from '../errors.ts';

// Limits that are checked on the bytes of a request, since JSON.parse alone would take seconds beyond them (B4).

/**
 * The most members of one map, and the most elements of all lists that are not attribute values. No item of 400 KB has as many
 * attributes: even with empty values, all but 19 000 of their names would need three bytes.
 */
export const ENTRIES_MAX = 150_000;

/**
 * The most weight of a request, or of a member of a large batch: that of an item, of another one to compare it with, and of the parameters.
 * The weight is a lower bound of the size in bytes, as DynamoDB counts it. It grows with the number of values and not with their length,
 * as the time to parse them does.
 */
const WEIGHT_MAX = 2 * MAX_ITEM_BYTES + ENTRIES_MAX;

/** V8 hashes a longer string only by its length, so that n of them in one map take n² comparisons. */
export const HASHED_LENGTH_MAX = 16_383;
/** More of such names fit into no write. An item has at most 25. */
export const LONG_NAMES_MAX = Math.floor(COMMAND_BYTES_MAX / HASHED_LENGTH_MAX);

/** A shorter text is parsed quickly, and cannot have too many entries, since each takes two bytes or more. */
const CHECKED_BYTES_MIN = 2 * ENTRIES_MAX;

const [QUOTE, COMMA, COLON, BACKSLASH] = [0x22, 0x2c, 0x3a, 0x5c];
const [OPEN_BRACKET, CLOSE_BRACKET, OPEN_BRACE, CLOSE_BRACE] = [0x5b, 0x5d, 0x7b, 0x7d];
const [U, ONE, NINE] = [0x75, 0x31, 0x39];
const OF_ZERO = new Set<number | undefined>(utf8('+-.0'));

/** There are enough strings of this many bytes for all names of a map and all members of a set, so that none weighs more. */
const DISTINCT_BYTES = 3;
/** The least size of a number other than zero, which has one byte. Only positive numbers of one pair of digits, with one of 128 exponents, are so small. */
const [NUMBER_BYTES, SMALL_NUMBERS] = [2, 100 * 128];

/** The longest name that `codeOf` tells from others. */
const CODED_BYTES_MAX = 6;
const codeOfName = (name: string) => codeOf(utf8(name), 0, name.length);
const [ITEM, L, N, NS, SS, BS] = ['Item', 'L', 'N', 'NS', 'SS', 'BS'].map(codeOfName);
/** These names are no part of an item. Types weigh nothing, since some clients send all of them with each value, the others as null. */
const PROTOCOL_WEIGHTS = new Map([
  ...'S N B SS NS BS M L NULL BOOL'.split(' ').map((name) => [codeOfName(name), 0] as const),
  ...['Action', 'Value', 'Exists'].map((name) => [codeOfName(name), 1] as const),
]);

type Container = 'map' | 'parameters' | 'list' | 'numbers' | 'strings';

export function tooManyLongNames(): ApiError {
  return validationError(
    `A request may have at most ${LONG_NAMES_MAX} names of more than ${HASHED_LENGTH_MAX} characters`,
  );
}

/** Throws ValidationException. The JSON need not be valid, but its depth must be limited. */
export function refuseExcess(json: Uint8Array): void {
  if (json.length < CHECKED_BYTES_MIN) return;
  const outer: Container[] = [];
  const outerCounts: number[] = [];
  let container: Container = 'map';
  // `count` is that of the colons of a map, or of the commas of a set.
  let [count, elements, longNames, weight] = [0, 0, 0, 0];
  // The last string, without its quotes, and the code of the last name.
  let [start, end, name] = [0, 0, 0];
  // Within a member `Item`, these are its depth and the weight at which it is too large.
  let [itemDepth, itemWeightMax] = [-1, WEIGHT_MAX];
  for (let at = 0; at < json.length; at++) {
    switch (json[at]) {
      case QUOTE:
        start = at + 1;
        end = afterString(json, at) - 1;
        if (end < 0) return;
        at = end;
        continue;
      case COLON:
        if (++count > ENTRIES_MAX)
          throw validationError(`A map of a request may have at most ${ENTRIES_MAX} members`);
        if (isLong(json, start, end) && ++longNames > LONG_NAMES_MAX) throw tooManyLongNames();
        name = codeOf(json, start, end);
        weight += weightOfMember(json, name, start, end, afterBlanks(json, at + 1));
        start = end;
        break;
      case COMMA:
        if (container === 'map') continue;
        if (container === 'parameters' && ++elements >= ENTRIES_MAX)
          throw validationError(
            `The lists of a request's parameters may have at most ${ENTRIES_MAX} elements together`,
          );
        weight += weightOfElement(container, ++count);
        break;
      case OPEN_BRACE:
        if (name === ITEM && itemDepth < 0)
          [itemDepth, itemWeightMax] = [outer.length, weight + MAX_ITEM_BYTES];
        outer.push(container);
        outerCounts.push(count);
        container = 'map';
        count = name = 0;
        continue;
      case OPEN_BRACKET:
        outer.push(container);
        outerCounts.push(count);
        container = listNamed(name);
        weight += FIRST_WEIGHTS[container];
        count = name = 0;
        break;
      case CLOSE_BRACE:
      case CLOSE_BRACKET:
        container = outer.pop() ?? 'map';
        count = outerCounts.pop() ?? 0;
        name = 0;
        if (outer.length === itemDepth) [itemDepth, itemWeightMax] = [-1, WEIGHT_MAX];
        continue;
      default:
        continue;
    }
    if (weight > WEIGHT_MAX)
      throw validationError(
        `The request has too many values: at their least sizes, they may have at most ${WEIGHT_MAX} bytes`,
      );
    if (weight > itemWeightMax)
      throw validationError('Item size has exceeded the maximum allowed size');
  }
}

/** A number that stands for a short name, so that no string has to be made. It is 0 for a longer one. */
function codeOf(json: Uint8Array, start: number, end: number): number {
  if (end - start > CODED_BYTES_MAX) return 0;
  let code = 0;
  for (let at = start; at < end; at++) code = 256 * code + (json[at] as number);
  return code;
}

/** `value` is the position of the member's value. */
function weightOfMember(
  json: Uint8Array,
  name: number,
  start: number,
  end: number,
  value: number,
): number {
  const next = json[value];
  if (name === N && next === QUOTE) return mayBeZero(json, value + 1) ? 1 : NUMBER_BYTES;
  const weight = PROTOCOL_WEIGHTS.get(name) ?? lengthUpTo(DISTINCT_BYTES, json, start, end);
  // An object after the name of a type is a map, or the value of an attribute that has this name.
  return next === OPEN_BRACE ? Math.max(weight, 1) : weight;
}

/** Whether the text of a number has no digit but 0 before its end or its exponent. */
function mayBeZero(json: Uint8Array, start: number): boolean {
  let at = start;
  while (OF_ZERO.has(json[at])) at++;
  const byte = json[at] ?? 0;
  return byte < ONE || byte > NINE;
}

function listNamed(name: number): Exclude<Container, 'map'> {
  if (name === L) return 'list';
  if (name === NS) return 'numbers';
  return name === SS || name === BS ? 'strings' : 'parameters';
}

/** The weight of a list up to its first comma. A set may hold only zero, or the empty string. */
const FIRST_WEIGHTS = {
  parameters: ELEMENT_BYTES,
  list: CONTAINER_BYTES,
  numbers: 1,
  strings: 0,
};

/** The weight of what follows this many commas. The members of a set differ, so that only the first ones can be small. */
function weightOfElement(container: Container, commas: number): number {
  if (container === 'numbers') return commas < SMALL_NUMBERS ? NUMBER_BYTES : DISTINCT_BYTES;
  if (container !== 'strings') return ELEMENT_BYTES;
  return commas <= 256 ? 1 : commas <= 256 + 256 ** 2 ? 2 : DISTINCT_BYTES;
}

function isLong(json: Uint8Array, start: number, end: number): boolean {
  if (end - start <= HASHED_LENGTH_MAX) return false;
  return lengthUpTo(HASHED_LENGTH_MAX + 1, json, start, end) > HASHED_LENGTH_MAX;
}

/** Counts UTF-16 units, as V8 does. A string has at least as many bytes. */
function lengthUpTo(limit: number, json: Uint8Array, start: number, end: number): number {
  let length = 0;
  for (let at = start; at < end && length < limit; at++) {
    const byte = json[at] as number;
    if (byte === BACKSLASH) at += json[at + 1] === U ? 5 : 1;
    if (byte < 0x80 || byte >= 0xc0) length += byte >= 0xf0 ? 2 : 1;
  }
  return length;
}
