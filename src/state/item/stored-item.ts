import { utf8, utf8Into, utf8Text } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import { decodeBase64, encodeBase64 } from './base64.ts';
import { MAX_VALUE_LEVELS } from './compare.ts';
import type { StoredItem } from './operation.ts';
import {
  fitsItemLimit,
  MAX_ITEM_BYTES,
  MEASURED_BYTES_MAX,
  sizeOfAsciiItem,
  sizeOfItem,
} from './size.ts';
import type { AttributeMap, AttributeValue, Item } from './value.ts';

/**
 * Encodes an item in the form in which it is sent, logged and backed up (E4): the JSON of the DynamoDB protocol without white space, with
 * members in the order of the map. Equal items with the same order have equal bytes.
 *
 * The bytes may be a view of a larger buffer. Data that is needed after this turn must be copied (E8).
 */
export function encodeStoredItem(item: Item): StoredItem {
  const text = attributeMapText(item);
  const json = encodeText(text);
  const ascii = json.length === text.length;
  return { json, size: ascii ? sizeOfAsciiItem(item) : sizeOfItem(item) };
}

/** The opposite of {@link fitsItemLimit}. Only an item that is near the limit is decoded. */
export function isTooLarge(item: StoredItem): boolean {
  if (item.size <= MAX_ITEM_BYTES) return false;
  return item.size > MEASURED_BYTES_MAX || !fitsItemLimit(decodeStoredItem(item.json));
}

/** Returns the JSON of an attribute map in UTF-8, as a view like that of {@link encodeStoredItem}. */
export function encodeAttributeMap(attributes: AttributeMap): Uint8Array {
  return encodeText(attributeMapText(attributes));
}

// Small items share a buffer, since allocating one takes a microsecond, several times as long as encoding an item. Its bytes are
// never used twice, so views stay valid.
const SLAB_BYTES = 16 * 1024;
const LARGEST_SHARED = 4 * 1024;
let slab = new Uint8Array(SLAB_BYTES);
let slabUsed = 0;

function encodeText(text: string): Uint8Array {
  const room = 3 * text.length;
  if (room > LARGEST_SHARED) return utf8(text);
  if (slabUsed + room > SLAB_BYTES) {
    slab = new Uint8Array(SLAB_BYTES);
    slabUsed = 0;
  }
  const start = slabUsed;
  slabUsed += utf8Into(text, slab, start);
  return slab.subarray(start, slabUsed);
}

// Matches characters that JSON must escape: everything except printable characters other than quote and backslash. It needs one
// pass without backtracking.
const NEEDS_ESCAPES = /[^ !#-[\]-\uffff]/;

/** A name as it appears between its quotes. */
export function escaped(name: string): string {
  return NEEDS_ESCAPES.test(name) ? JSON.stringify(name).slice(1, -1) : name;
}

/** The inverse of {@link escaped}. */
export function unescaped(text: string): string {
  return text.includes('\\') ? (JSON.parse(`"${text}"`) as string) : text;
}

function quoted(text: string): string {
  return NEEDS_ESCAPES.test(text) ? JSON.stringify(text) : `"${text}"`;
}

/** Returns the JSON of an attribute map as text. */
export function attributeMapText(attributes: AttributeMap): string {
  let text = '';
  for (const [name, value] of attributes) {
    text += text === '' ? '{' : ',';
    text += quoted(name);
    text += ':';
    text += valueText(value);
  }
  return text === '' ? '{}' : `${text}}`;
}

/** Returns the JSON of a record of an incremental export. Each of its members is a map, which is written without its type. */
export function changeText(record: AttributeMap): string {
  const members = Array.from(record, ([name, member]) => {
    if (member.type !== 'M') throw new InvariantError(`the ${name} of a change is no map`);
    return `${quoted(name)}:${attributeMapText(member.value)}`;
  });
  return `{${members.join(',')}}`;
}

// The text is appended piece by piece. Joining an array of texts takes a third longer.
function listText(elements: readonly AttributeValue[]): string {
  let text = '';
  for (const element of elements) {
    text += text === '' ? '[' : ',';
    text += valueText(element);
  }
  return text === '' ? '[]' : `${text}]`;
}

/** Returns the JSON of one value as text. */
export function valueText(value: AttributeValue): string {
  switch (value.type) {
    case 'S':
      return `{"S":${quoted(value.value)}}`;
    case 'N':
      return `{"N":"${value.value}"}`;
    case 'B':
      return `{"B":"${encodeBase64(value.value)}"}`;
    case 'BOOL':
      return value.value ? '{"BOOL":true}' : '{"BOOL":false}';
    case 'NULL':
      return '{"NULL":true}';
    case 'SS':
      return `{"SS":[${value.value.map(quoted).join(',')}]}`;
    case 'NS':
      return `{"NS":["${value.value.join('","')}"]}`;
    case 'BS':
      return `{"BS":["${value.value.map(encodeBase64).join('","')}"]}`;
    case 'L':
      return `{"L":${listText(value.value)}}`;
    case 'M':
      return `{"M":${attributeMapText(value.value)}}`;
  }
}

/**
 * Decodes an item that {@link encodeStoredItem} wrote. JSON.parse would move names like "7" to the front, so this is a parser of
 * its own. It is also faster, since it only accepts this form. Throws for any other bytes.
 */
export function decodeStoredItem(json: Uint8Array): Item {
  return new StoredItemReader(utf8Text(json)).item();
}

/** The inverse of {@link valueText}. */
export function decodeStoredValueText(text: string): AttributeValue {
  return new StoredItemReader(text).value();
}

const QUOTE = 0x22;
const COMMA = 0x2c;
const OPEN_BRACKET = 0x5b;
const CLOSE_BRACKET = 0x5d;
const BACKSLASH = 0x5c;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;
const COLON = 0x3a;

const NULL: AttributeValue = { type: 'NULL' };
const TRUE: AttributeValue = { type: 'BOOL', value: true };
const FALSE: AttributeValue = { type: 'BOOL', value: false };

class StoredItemReader {
  readonly #text: string;
  readonly #escapes: boolean;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
    this.#escapes = text.includes('\\');
  }

  item(): Item {
    const item = this.#attributes(1);
    if (this.#at !== this.#text.length) throw this.#damaged();
    return item;
  }

  value(): AttributeValue {
    return this.#value(1);
  }

  #attributes(level: number): AttributeMap {
    const attributes = new Map<string, AttributeValue>();
    this.#take(OPEN_BRACE);
    if (this.#takeIf(CLOSE_BRACE)) return attributes;
    do {
      const name = this.#string();
      this.#take(COLON);
      attributes.set(name, this.#value(level));
    } while (this.#takeIf(COMMA));
    this.#take(CLOSE_BRACE);
    return attributes;
  }

  #value(level: number): AttributeValue {
    if (level > MAX_VALUE_LEVELS) throw this.#damaged();
    this.#take(OPEN_BRACE);
    const type = this.#string();
    this.#take(COLON);
    const value = this.#content(type, level);
    this.#take(CLOSE_BRACE);
    return value;
  }

  #content(type: string, level: number): AttributeValue {
    switch (type) {
      case 'S':
      case 'N':
        return { type, value: this.#string() };
      case 'B':
        return { type, value: this.#binary() };
      case 'BOOL':
        return this.#takeWord('true') ? TRUE : this.#takeWord('false') ? FALSE : this.#fail();
      case 'NULL':
        return this.#takeWord('true') ? NULL : this.#fail();
      case 'SS':
      case 'NS':
        return { type, value: this.#list(() => this.#string()) };
      case 'BS':
        return { type, value: this.#list(() => this.#binary()) };
      case 'L':
        return { type, value: this.#list(() => this.#value(level + 1)) };
      case 'M':
        return { type, value: this.#attributes(level + 1) };
      default:
        return this.#fail();
    }
  }

  #list<T>(element: () => T): readonly T[] {
    const elements: T[] = [];
    this.#take(OPEN_BRACKET);
    if (this.#takeIf(CLOSE_BRACKET)) return elements;
    do elements.push(element());
    while (this.#takeIf(COMMA));
    this.#take(CLOSE_BRACKET);
    return elements;
  }

  #binary(): Uint8Array {
    const result = decodeBase64(this.#string());
    return result.ok ? result.bytes : this.#fail();
  }

  #string(): string {
    const start = this.#at;
    this.#take(QUOTE);
    let end = this.#text.indexOf('"', this.#at);
    if (this.#escapes)
      while (end >= 0 && this.#isEscaped(end)) end = this.#text.indexOf('"', end + 1);
    if (end < 0) throw this.#damaged();
    this.#at = end + 1;
    const content = this.#text.slice(start + 1, end);
    return this.#escapes ? unescaped(content) : content;
  }

  /** Whether an odd number of backslashes precedes the quote. Each backslash is counted only once, for the next quote. */
  #isEscaped(quote: number): boolean {
    let at = quote;
    while (this.#text.charCodeAt(at - 1) === BACKSLASH) at--;
    return ((quote - at) & 1) === 1;
  }

  #take(unit: number): void {
    if (this.#text.charCodeAt(this.#at) !== unit) throw this.#damaged();
    this.#at++;
  }

  #takeIf(unit: number): boolean {
    if (this.#text.charCodeAt(this.#at) !== unit) return false;
    this.#at++;
    return true;
  }

  #takeWord(word: string): boolean {
    if (!this.#text.startsWith(word, this.#at)) return false;
    this.#at += word.length;
    return true;
  }

  #fail(): never {
    throw this.#damaged();
  }

  /** The message has the position and not the content, since messages are written to logs, and items may be confidential. */
  #damaged(): Error {
    return new InvariantError(`a stored item is damaged at ${this.#at} of ${this.#text.length}`);
  }
}
