import { utf8, utf8TextIn } from '../../../base/bytes/index.ts';
import {
  afterVarint,
  BINARY_SET,
  FALSE,
  JSON_LENGTH_MAX,
  LIST,
  MAP,
  NULL,
  NUMBER_SET,
  STRING_SET,
  TRUE,
} from '../compact-format.ts';
import { MAX_VALUE_LEVELS } from '../compare.ts';
import { afterBlanks } from '../json-strings.ts';
import type { ParseMode } from '../number.ts';
import type { StoredItem } from '../operation.ts';
import { parseAttributeValue } from '../parse-value.ts';
import { sortedNumbers } from '../sets.ts';
import { CONTAINER_BYTES, ELEMENT_BYTES, MAX_ATTRIBUTE_NAME_BYTES, sizeOfValue } from '../size.ts';
import { unescaped, valueText } from '../stored-item.ts';
import type { AttributeValue } from '../value.ts';
import { CompactItem, jsonLengthOf } from './compact-item.ts';
import { hasPlainNames } from './input-names.ts';
import { InputText } from './input-text.ts';
import type { Layout } from './layout.ts';
import { CompactWriter } from './writer.ts';

/** An item with more JSON is sent as JSON, so that the limit for commands also bounds what streams, indexes and backups get. */
export const PACKED_JSON_BYTES_MAX = 1024 * 1024;

/**
 * Converts an item to the compact form, from which the same JSON comes back byte for byte. Undefined: the JSON is not in the form of
 * `encodeStoredItem`, so that it has to stay as it is.
 */
export function pack(item: StoredItem): CompactItem | undefined {
  if (item instanceof CompactItem) return item;
  const { json, size } = item;
  if (json.length > JSON_LENGTH_MAX) return undefined;
  writer.begin(json.length);
  if (new Packer(json, 0).members(0, 1) !== json.length) return undefined;
  return new CompactItem(size, json.length, writer.takeLayout(), writer.takeValues());
}

/** Returns the item in the compact form if its receiver knows that form, and otherwise as JSON. */
export function formForReceiver(item: StoredItem, isCompact: boolean): StoredItem {
  if (isCompact && jsonLengthOf(item) <= PACKED_JSON_BYTES_MAX) return pack(item) ?? item;
  return item instanceof CompactItem ? { json: item.json, size: item.size } : item;
}

/**
 * Checks and converts the item that begins at `start` in the JSON of a client, in one pass. The result is that of `parseAttributeMap`,
 * `encodeStoredItem` and `pack`. Undefined: the item is invalid, very long, or written as no SDK writes it, and those functions must decide.
 */
export function packInput(
  json: Uint8Array,
  start: number,
  reading: ParseMode = 'newer',
): { readonly item: CompactItem; readonly end: number } | undefined {
  writer.begin(PACKED_JSON_BYTES_MAX);
  const packer = new Packer(json, start, reading);
  const end = packer.members(start, 1);
  if (end < 0 || packer.isTooLong(end)) return undefined;
  const layout = writer.takeLayout();
  if (!hasPlainNames(layout)) return undefined;
  return {
    item: new CompactItem(packer.size, packer.lengthAt(end), layout, writer.takeValues()),
    end,
  };
}

/**
 * Converts the JSON of one value for an item that has this layout. Undefined unless the shapes of its maps are exactly those at the given
 * positions, in the order in which they first end.
 */
export function packValue(
  value: Uint8Array,
  layout: Layout,
  positions: readonly number[],
): Uint8Array | undefined {
  if (value.length > JSON_LENGTH_MAX) return undefined;
  writer.begin(value.length);
  if (new Packer(value, 0, undefined, positions).value(0, 1) !== value.length) return undefined;
  const isSame = (position: number, i: number) => {
    const shape = layout.bytesOf(position);
    return writer.hasNames(i, shape, afterVarint(shape, 0), shape.length);
  };
  const fits = writer.shapeCount === positions.length && positions.every(isSame);
  return fits ? writer.takeValues() : undefined;
}

const SPACE = 0x20;
const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const OPEN_BRACKET = 0x5b;
const CLOSE_BRACKET = 0x5d;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;
const [S, N, B, M, L] = [0x53, 0x4e, 0x42, 0x4d, 0x4c];
/** Returned instead of a position if the JSON is malformed. */
const MALFORMED = -1;

const [BOOL_TYPE, NULL_TYPE] = [utf8('"BOOL"'), utf8('"NULL"')];
const [TRUE_WORD, FALSE_WORD] = [utf8('true'), utf8('false')];

const writer = new CompactWriter();
const text = new InputText();

/** Undefined if the set is invalid. Numbers have been checked and made canonical when they were read. */
function setOf(letter: number, members: string[], reading?: ParseMode): AttributeValue | undefined {
  if (letter === N) {
    const value = sortedNumbers(members);
    return value && { type: 'NS', value };
  }
  const set = parseAttributeValue(letter === S ? { SS: members } : { BS: members }, reading);
  return set.ok ? set.value : undefined;
}

/**
 * Parses the JSON of an item, and passes its parts to the writer. With a `reading`, the JSON comes from a client, and is checked, measured
 * and made canonical. Otherwise it must be canonical already. Each method gets a position, and returns the one after what it has read.
 */
class Packer {
  /** The size by DynamoDB's rules of what was read from a client. */
  size = 0;
  readonly #json: Uint8Array;
  readonly #reading: ParseMode | undefined;
  readonly #positions: readonly number[] | undefined;
  /** The difference between a position in the canonical JSON and that in the input. */
  #shift: number;

  constructor(json: Uint8Array, start: number, reading?: ParseMode, positions?: readonly number[]) {
    this.#json = json;
    this.#reading = reading;
    this.#positions = positions;
    this.#shift = 0 - start;
  }

  /** The length of the canonical JSON up to the current position. */
  lengthAt(at: number): number {
    return at + this.#shift;
  }

  isTooLong(at: number): boolean {
    return this.#reading !== undefined && this.lengthAt(at) > PACKED_JSON_BYTES_MAX;
  }

  /** Reads `{…}`, and leaves its names open in the writer. */
  members(start: number, level: number): number {
    const json = this.#json;
    let at = this.#past(OPEN_BRACE, start);
    if (at >= 0 && json[at] === CLOSE_BRACE) return at + 1;
    while (at >= 0) {
      at = this.#text(S, at);
      if (at < 0) break;
      if (this.#reading && (text.size === 0 || text.size > MAX_ATTRIBUTE_NAME_BYTES)) break;
      writer.name(text.bytes, text.start, text.end);
      this.size += level > 1 ? ELEMENT_BYTES + text.size : text.size;
      at = this.#past(COLON, at);
      if (at >= 0) at = this.value(at, level);
      if (at < 0) break;
      at = this.#skip(at);
      if (json[at] === CLOSE_BRACE) return at + 1;
      at = this.#past(COMMA, at);
    }
    return MALFORMED;
  }

  /** Reads `{"TYPE":…}`. */
  value(start: number, level: number): number {
    const json = this.#json;
    let at = this.#past(OPEN_BRACE, start);
    if (at < 0 || level > MAX_VALUE_LEVELS || json[at] !== QUOTE) return MALFORMED;
    if (json[at + 2] === QUOTE) {
      const letter = json[at + 1] as number;
      at = this.#past(COLON, at + 3);
      if (at < 0) return MALFORMED;
      if (letter === M) at = this.#map(at, level + 1);
      else if (letter === L) at = this.#elements(L, at, level + 1);
      else at = this.#scalar(letter, at);
    } else at = json[at + 2] === S ? this.#set(at) : this.#constant(at);
    if (at < 0) return MALFORMED;
    at = this.#skip(at);
    return json[at] === CLOSE_BRACE && !this.isTooLong(at) ? at + 1 : MALFORMED;
  }

  #map(start: number, level: number): number {
    writer.byte(MAP);
    const lengthAt = writer.byte(0);
    const positionAt = writer.byte(0);
    const names = writer.beginShape();
    const end = this.members(start, level);
    if (end < 0) return MALFORMED;
    const shape = writer.endShape(names);
    writer.patch(positionAt, this.#positions?.[shape] ?? shape + 1);
    writer.patchLength(lengthAt);
    this.size += CONTAINER_BYTES;
    return end;
  }

  /** Reads a list, or a canonical set of the type with this letter. */
  #elements(letter: number, start: number, level: number): number {
    const json = this.#json;
    writer.byte(
      letter === L ? LIST : letter === S ? STRING_SET : letter === N ? NUMBER_SET : BINARY_SET,
    );
    const lengthAt = writer.byte(0);
    this.size += CONTAINER_BYTES;
    let at = this.#past(OPEN_BRACKET, start);
    if (at >= 0 && json[at] === CLOSE_BRACKET) return at + 1;
    while (at >= 0) {
      at = letter === L ? this.value(at, level) : this.#scalar(letter, at);
      if (at < 0) break;
      this.size += ELEMENT_BYTES;
      at = this.#skip(at);
      if (json[at] === CLOSE_BRACKET) {
        writer.patchLength(lengthAt);
        return at + 1;
      }
      at = this.#past(COMMA, at);
    }
    return MALFORMED;
  }

  #set(type: number): number {
    const letter = this.#json[type + 1];
    if ((letter !== S && letter !== N && letter !== B) || this.#json[type + 3] !== QUOTE)
      return MALFORMED;
    const at = this.#past(COLON, type + 4);
    if (at < 0) return MALFORMED;
    return this.#reading ? this.#unsortedSet(letter, at) : this.#elements(letter, at, 0);
  }

  /** The members of a client's set are decoded, since they have to be sorted. */
  #unsortedSet(letter: number, start: number): number {
    const members: string[] = [];
    let at = start;
    do {
      at = this.#past(members.length === 0 ? OPEN_BRACKET : COMMA, at);
      if (at >= 0) at = this.#text(letter, at);
      if (at < 0) return MALFORMED;
      const member = utf8TextIn(text.bytes, text.start, text.end);
      members.push(letter === N ? member : unescaped(member));
      at = this.#skip(at);
    } while (this.#json[at] !== CLOSE_BRACKET);
    const set = setOf(letter, members, this.#reading);
    if (!set) return MALFORMED;
    this.size += sizeOfValue(set);
    return new Packer(utf8(valueText(set)), 0).value(0, 1) < 0 ? MALFORMED : at + 1;
  }

  /** Reads a boolean or a null, with its type. */
  #constant(type: number): number {
    const isBoolean = this.#has(BOOL_TYPE, type);
    if (!isBoolean && !this.#has(NULL_TYPE, type)) return MALFORMED;
    const at = this.#past(COLON, type + BOOL_TYPE.length);
    const isFalse = at >= 0 && isBoolean && this.#has(FALSE_WORD, at);
    if (at < 0 || (!isFalse && !this.#has(TRUE_WORD, at))) return MALFORMED;
    writer.byte(isFalse ? FALSE : isBoolean ? TRUE : NULL);
    this.size += 1;
    return at + (isFalse ? FALSE_WORD : TRUE_WORD).length;
  }

  /** Reads a string, number or binary in quotes. */
  #scalar(letter: number, quote: number): number {
    const after = this.#text(letter, quote);
    if (after < 0) return MALFORMED;
    let { size } = text;
    if (letter === S) writer.string(text.bytes, text.start, text.end);
    else if (letter === N) writer.number(text.bytes, text.start, text.end);
    else size = letter === B ? writer.binary(text.bytes, text.start, text.end) : -1;
    this.size += size;
    return size < 0 ? MALFORMED : after;
  }

  /** Reads something in quotes into `text`. */
  #text(letter: number, quote: number): number {
    const json = this.#json;
    if (!this.#reading) return text.readStored(json, quote);
    const after =
      letter === N ? text.readNumber(json, quote, this.#reading) : text.readString(json, quote);
    if (after < 0) return MALFORMED;
    this.#shift += text.end - text.start + 2 - (after - quote);
    return this.isTooLong(after) ? MALFORMED : after;
  }

  #has(word: Uint8Array, at: number): boolean {
    for (let i = 0; i < word.length; i++) if (this.#json[at + i] !== word[i]) return false;
    return true;
  }

  /** Reads a punctuation mark with the white space around it. */
  #past(mark: number, start: number): number {
    if (this.#json[start] === mark) return this.#skip(start + 1);
    const at = this.#skip(start);
    return this.#json[at] === mark ? this.#skip(at + 1) : MALFORMED;
  }

  #skip(start: number): number {
    if ((this.#json[start] as number) > SPACE || !this.#reading) return start;
    const at = afterBlanks(this.#json, start);
    this.#shift -= at - start;
    return at;
  }
}
