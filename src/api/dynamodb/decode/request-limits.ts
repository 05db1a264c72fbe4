import { COMMAND_BYTES_MAX } from '../../../cluster/router/index.ts';
import { afterString } from '../../../state/item/index.ts';
import { type ApiError, validationError } from '../errors.ts';

// Limits that are checked on the bytes of a request, since JSON.parse alone would take seconds beyond them (B4).

/**
 * The most members of one map, and the most elements of all lists that are not attribute values. No item of 400 KB has as many
 * attributes: even with empty values, all but 19 000 of their names would need three bytes.
 */
export const ENTRIES_MAX = 150_000;

/** V8 hashes a longer string only by its length, so that n of them in one map take n² comparisons. */
export const HASHED_LENGTH_MAX = 16_383;
/** More of such names fit into no write. An item has at most 25. */
export const LONG_NAMES_MAX = Math.floor(COMMAND_BYTES_MAX / HASHED_LENGTH_MAX);

/** A shorter text cannot exceed a limit, since an entry takes two bytes or more. */
const CHECKED_BYTES_MIN = 2 * ENTRIES_MAX;

const [QUOTE, COMMA, COLON, BACKSLASH] = [0x22, 0x2c, 0x3a, 0x5c];
const [OPEN_BRACKET, CLOSE_BRACKET, OPEN_BRACE, CLOSE_BRACE] = [0x5b, 0x5d, 0x7b, 0x7d];
const [L, S, U] = [0x4c, 0x53, 0x75];

/** In place of the count of a container: the list is a parameter, or is an attribute value, whose size is limited otherwise. */
const [PARAMETER_LIST, VALUE_LIST] = [-1, -2];

export function tooManyLongNames(): ApiError {
  return validationError(
    `A request may have at most ${LONG_NAMES_MAX} names of more than ${HASHED_LENGTH_MAX} characters`,
  );
}

/** Throws ValidationException. The JSON need not be valid, but its depth must be limited. */
export function refuseExcess(json: Uint8Array): void {
  if (json.length < CHECKED_BYTES_MIN) return;
  const outer: number[] = [];
  let [members, elements, longNames] = [0, 0, 0];
  // The last string, without its quotes.
  let [start, end] = [0, 0];
  for (let at = 0; at < json.length; at++) {
    switch (json[at]) {
      case QUOTE:
        start = at + 1;
        end = afterString(json, at) - 1;
        if (end < 0) return;
        at = end;
        break;
      case COLON:
        if (members >= 0 && ++members > ENTRIES_MAX)
          throw validationError(`A map of a request may have at most ${ENTRIES_MAX} members`);
        if (isLong(json, start, end) && ++longNames > LONG_NAMES_MAX) throw tooManyLongNames();
        start = end;
        break;
      case COMMA:
        if (members === PARAMETER_LIST && ++elements >= ENTRIES_MAX)
          throw validationError(
            `The lists of a request's parameters may have at most ${ENTRIES_MAX} elements together`,
          );
        break;
      case OPEN_BRACE:
        outer.push(members);
        members = 0;
        break;
      case OPEN_BRACKET:
        outer.push(members);
        members = members >= 0 && endsWithListType(json, end) ? VALUE_LIST : PARAMETER_LIST;
        break;
      case CLOSE_BRACE:
      case CLOSE_BRACKET:
        members = outer.pop() ?? 0;
        break;
    }
  }
}

/** Whether the string whose closing quote is at `end` is `L`, or has the form of `SS`, `NS` and `BS`. */
function endsWithListType(json: Uint8Array, end: number): boolean {
  const last = json[end - 1];
  return last === L ? json[end - 2] === QUOTE : last === S && json[end - 3] === QUOTE;
}

/** Counts UTF-16 units, as V8 does. */
function isLong(json: Uint8Array, start: number, end: number): boolean {
  if (end - start <= HASHED_LENGTH_MAX) return false;
  let length = 0;
  for (let at = start; at < end && length <= HASHED_LENGTH_MAX; at++) {
    const byte = json[at] as number;
    if (byte === BACKSLASH) at += json[at + 1] === U ? 5 : 1;
    if (byte < 0x80 || byte >= 0xc0) length += byte >= 0xf0 ? 2 : 1;
  }
  return length > HASHED_LENGTH_MAX;
}
