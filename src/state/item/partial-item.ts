import { concatBytes, utf8, utf8Text } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import type { StoredItem } from './operation.ts';
import { sizeOfItem } from './size.ts';
import { decodeStoredItem, encodeAttributeMap, quoted } from './stored-item.ts';
import type { Item } from './value.ts';

/** A smaller item is parsed as a whole about as quickly as its attributes are found, in bytes of JSON. */
export const PARTIAL_BYTES_MIN = 2048;

const QUOTE = 0x22;
const ZERO = 0x30;
const BACKSLASH = 0x5c;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;
/** Native code finds the end of a longer string sooner than a loop. */
const SHORT_STRING_BYTES = 32;

const [OPEN, COMMA, CLOSE] = ['{', ',', '}'].map(utf8) as [Uint8Array, Uint8Array, Uint8Array];
const NUMBER_HEAD = utf8('{"N":"');
const NULL_HEAD = utf8('{"NULL"');
/** A double holds every whole number of so many digits. */
const EXACT_DIGITS = 15;

/** Where a name and its value stand in the JSON. */
interface Member {
  readonly name: string;
  readonly start: number;
  readonly end: number;
}

/**
 * Some top-level attributes of a stored item. The others are only skipped, which takes a small part of the time for parsing them, and
 * allocates nothing. An update of one counter therefore costs little however many maps the item has besides.
 */
export class PartialItem {
  /** The named attributes that the item has, in its order. */
  readonly attributes: Item;
  readonly #stored: StoredItem;
  readonly #members: Member[] = [];

  constructor(stored: StoredItem, names: ReadonlySet<string>) {
    const { json } = stored;
    this.#stored = stored;
    for (let start = 1; start < json.length - 1; ) {
      const nameEnd = afterString(json, start);
      const end = afterObject(json, nameEnd + 1);
      const name = nameIn(json, start, nameEnd);
      if (names.has(name)) this.#members.push({ name, start, end });
      start = end + 1;
    }
    const parts = this.#members.map(({ start, end }) => json.subarray(start, end));
    this.attributes = decodeStoredItem(objectOf(parts));
  }

  /** Those of the named attributes that have one of these names. */
  only(names: Iterable<string>): Item {
    const wanted = new Set(names);
    return new Map([...this.attributes].filter(([name]) => wanted.has(name)));
  }

  /**
   * The whole item with `changed` in the place of some named attributes. Its bytes and its size are those that `encodeStoredItem` gives for
   * the changed map: attributes keep their positions, and new ones come last. The size may exceed the limit for items.
   */
  with(replaced: Item, changed: Item): StoredItem {
    const { json, size } = this.#stored;
    const parts: Uint8Array[] = [];
    const add = (name: string) => {
      const value = changed.get(name);
      if (value) parts.push(encodeAttributeMap(new Map([[name, value]])).subarray(1, -1));
    };
    let from = 1;
    for (const { name, start, end } of this.#members) {
      if (!replaced.has(name)) continue;
      if (start > from) parts.push(json.subarray(from, start - 1));
      add(name);
      from = end + 1;
    }
    if (from < json.length - 1) parts.push(json.subarray(from, -1));
    for (const name of changed.keys()) if (!replaced.has(name)) add(name);
    return {
      json: objectOf(parts),
      size: size - sizeOfItem(replaced) + sizeOfItem(changed),
    };
  }
}

/**
 * Finds one top-level attribute in stored items by comparing bytes. That takes a small part of the time of a {@link PartialItem}, which matters for
 * an attribute that is looked at with every write.
 */
export class AttributeFinder {
  /** The name as it is stored, with its quotes. */
  readonly #name: Uint8Array;

  constructor(name: string) {
    this.#name = utf8(quoted(name));
  }

  /** The attribute's value if it is a number, rounded to a double, and otherwise `null` or `other`. Undefined: the item lacks it. */
  numberIn({ json }: StoredItem): number | 'null' | 'other' | undefined {
    for (let start = 1; start < json.length - 1; ) {
      const value = afterString(json, start) + 1;
      const end = afterObject(json, value);
      if (standsAt(json, start, this.#name)) {
        if (standsAt(json, value, NUMBER_HEAD))
          return numberAt(json, value + NUMBER_HEAD.length, end - 2);
        return standsAt(json, value, NULL_HEAD) ? 'null' : 'other';
      }
      start = end + 1;
    }
    return undefined;
  }
}

function standsAt(json: Uint8Array, start: number, text: Uint8Array): boolean {
  for (let i = 0; i < text.length; i++) if (json[start + i] !== text[i]) return false;
  return true;
}

/** Most numbers are short and whole, and are read without making a string. */
function numberAt(json: Uint8Array, start: number, end: number): number {
  let number = 0;
  for (let at = start; at < end; at++) {
    const digit = (json[at] as number) - ZERO;
    if (digit < 0 || digit > 9 || at - start === EXACT_DIGITS)
      return Number(utf8Text(json.subarray(start, end)));
    number = 10 * number + digit;
  }
  return number;
}

function objectOf(members: readonly Uint8Array[]): Uint8Array {
  return concatBytes([OPEN, ...members.flatMap((one, i) => (i > 0 ? [COMMA, one] : [one])), CLOSE]);
}

function nameIn(json: Uint8Array, start: number, end: number): string {
  const text = utf8Text(json.subarray(start + 1, end - 1));
  return text.includes('\\') ? (JSON.parse(`"${text}"`) as string) : text;
}

/** The position after the string that begins at `start`. */
function afterString(json: Uint8Array, start: number): number {
  if (json[start] !== QUOTE) throw damaged(json, start);
  let at = start + 1;
  for (const loopEnd = at + SHORT_STRING_BYTES; at < loopEnd; at++) {
    const byte = json[at];
    if (byte === QUOTE) return at + 1;
    if (byte === BACKSLASH) at++;
  }
  for (;;) {
    const quote = json.indexOf(QUOTE, at);
    if (quote < 0) throw damaged(json, start);
    let backslashes = 0;
    while (json[quote - 1 - backslashes] === BACKSLASH) backslashes++;
    if (backslashes % 2 === 0) return quote + 1;
    at = quote + 1;
  }
}

/** The position after the object that begins at `start`. */
function afterObject(json: Uint8Array, start: number): number {
  if (json[start] !== OPEN_BRACE) throw damaged(json, start);
  let depth = 0;
  for (let at = start; at < json.length; ) {
    const byte = json[at];
    at = byte === QUOTE ? afterString(json, at) : at + 1;
    if (byte === OPEN_BRACE) depth++;
    else if (byte === CLOSE_BRACE && --depth === 0) return at;
  }
  throw damaged(json, start);
}

function damaged(json: Uint8Array, at: number): Error {
  return new InvariantError(`a stored item is damaged at ${at} of ${json.length}`);
}
