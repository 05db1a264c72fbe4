import { copyBytes, crc32c, utf8 } from '../../../base/bytes/index.ts';
import { decodeBase64Into } from '../base64.ts';
import { MAX_VALUE_LEVELS } from '../compare.ts';
import { afterString } from '../json-strings.ts';
import type { StoredItem } from '../operation.ts';
import { CompactItem } from './compact-item.ts';
import {
  BINARY,
  BINARY_SET,
  DIGIT_TEXT,
  DIGITS,
  DIGITS_MAX,
  FALSE,
  HEX_DIGITS,
  HEX_DIGITS_MAX,
  HEX_TEXT,
  JSON_LENGTH_MAX,
  LIST,
  LONG_NUMBER,
  LONG_TEXT,
  MAP,
  NULL,
  NUMBER,
  NUMBER_SET,
  putVarint,
  STRING_SET,
  TEXT_BYTES_MAX,
  TRUE,
  UUID,
  UUID_BYTES,
  UUID_HYPHENS,
  UUID_LENGTH,
  varintBytes,
} from './format.ts';
import { Layout } from './layout.ts';
import { Scratch } from './scratch.ts';

/**
 * Converts an item to the compact form, from which the same JSON comes back byte for byte. Undefined: the JSON is not in the form of
 * `encodeStoredItem`, so that it has to stay as it is.
 */
export function pack(item: StoredItem): CompactItem | undefined {
  if (item instanceof CompactItem) return item;
  if (!begin(item.json, undefined) || readMembers(0, 1) !== json.length) return undefined;
  // The item's own shape is known last, and comes first.
  const others = shapeStarts.at(-1) as number;
  const end = writeShape(0, others);
  shapes.copyWithin(end, 0, others);
  const layout = new Layout(copyBytes(shapes, others, end + others));
  return new CompactItem(item.size, json.length, layout, copyBytes(out, 0, to));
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
  if (!begin(value, positions) || readValue(0, 1) !== json.length) return undefined;
  const isSame = (position: number, i: number) => {
    const shape = layout.bytesOf(position);
    return isShape(i, shape, 0, shape.length);
  };
  const fits = shapeStarts.length - 1 === positions.length && positions.every(isSame);
  return fits ? copyBytes(out, 0, to) : undefined;
}

const QUOTE = 0x22;
const COMMA = 0x2c;
const HYPHEN = 0x2d;
const COLON = 0x3a;
const OPEN_BRACKET = 0x5b;
const CLOSE_BRACKET = 0x5d;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;
const [S, N, B] = [0x53, 0x4e, 0x42];
/** Longer strings are copied by native code. */
const LOOP_BYTES_MAX = 48;
/** Stands for a position in JSON that is not as it must be. */
const MALFORMED = -1;

/** The beginnings of the values that are no strings, numbers or binaries. The most common ones come first. */
const HEADS = (
  [
    [MAP, '{"M":'],
    [LIST, '{"L":'],
    [TRUE, '{"BOOL":true'],
    [FALSE, '{"BOOL":false'],
    [NULL, '{"NULL":true'],
    [STRING_SET, '{"SS":'],
    [NUMBER_SET, '{"NS":'],
    [BINARY_SET, '{"BS":'],
  ] as const
).map(([tag, text]) => ({ tag, text: utf8(text) }));

/** The position of each byte in the alphabet, or 16. */
function nibblesOf(alphabet: string): Uint8Array {
  const nibbles = new Uint8Array(256).fill(16);
  for (let i = 0; i < 16; i++) nibbles[alphabet.charCodeAt(i)] = i;
  return nibbles;
}
const DIGIT_NIBBLES = nibblesOf(DIGITS);
const HEX_NIBBLES = nibblesOf(HEX_DIGITS);

// The conversion in progress. Each function that reads gets a position in the JSON, and returns the one after what it has read.
const [valueScratch, shapeScratch] = [new Scratch(), new Scratch()];
let json: Uint8Array = valueScratch.bytes;
let out = valueScratch.bytes;
let to = 0;
/** The shapes of the maps that have ended. */
let shapes = shapeScratch.bytes;
let shapeStarts = [0];
let byChecksum: Map<number, number> | undefined;
let givenPositions: readonly number[] | undefined;
/** Where the names of the open maps begin and end in the JSON. */
let names: number[] = [];
let nameCount = 0;

function begin(text: Uint8Array, positions: readonly number[] | undefined): boolean {
  if (text.length > JSON_LENGTH_MAX) return false;
  // A long member of a set has up to two bytes more than its JSON. The layout is put together behind the shapes.
  valueScratch.reserve(text.length + (text.length >> 10) + 64);
  shapeScratch.reserve(2 * text.length + 64);
  json = text;
  out = valueScratch.bytes;
  to = 0;
  shapes = shapeScratch.bytes;
  shapeStarts = [0];
  byChecksum = undefined;
  givenPositions = positions;
  if (names.length > 1024) names = [];
  nameCount = 0;
  return true;
}

/** Reads `{…}`, writes its values, and leaves its names in `names`. */
function readMembers(start: number, level: number): number {
  if (json[start] !== OPEN_BRACE) return MALFORMED;
  if (json[start + 1] === CLOSE_BRACE) return start + 2;
  for (let at = start + 1; ; at++) {
    const colon = afterString(json, at);
    if (colon < 0 || json[colon] !== COLON) return MALFORMED;
    names[nameCount++] = at + 1;
    names[nameCount++] = colon - 1;
    at = readValue(colon + 1, level);
    if (at < 0) return MALFORMED;
    if (json[at] !== COMMA) return json[at] === CLOSE_BRACE ? at + 1 : MALFORMED;
  }
}

function readValue(start: number, level: number): number {
  if (level > MAX_VALUE_LEVELS || json[start] !== OPEN_BRACE || json[start + 1] !== QUOTE)
    return MALFORMED;
  const letter = json[start + 2];
  const isScalar =
    (letter === S || letter === N || letter === B) &&
    json[start + 3] === QUOTE &&
    json[start + 4] === COLON;
  const end = isScalar ? readScalar(letter, start + 5) : readOther(start, level);
  return end >= 0 && json[end] === CLOSE_BRACE ? end + 1 : MALFORMED;
}

function readOther(start: number, level: number): number {
  for (const { tag, text } of HEADS) {
    let length = 2;
    while (length < text.length && json[start + length] === text[length]) length++;
    if (length < text.length) continue;
    out[to++] = tag;
    if (tag <= NULL) return start + length;
    const lengthAt = to++;
    const at = start + length;
    const end = tag === MAP ? readMap(at, level + 1) : readElements(tag, at, level + 1);
    if (end >= 0) insertVarint(lengthAt, to - lengthAt - 1);
    return end;
  }
  return MALFORMED;
}

function readMap(start: number, level: number): number {
  const positionAt = to++;
  const firstName = nameCount;
  const end = readMembers(start, level);
  if (end < 0) return MALFORMED;
  const number = shapeOf(firstName);
  nameCount = firstName;
  insertVarint(positionAt, givenPositions?.[number] ?? number + 1);
  return end;
}

function readElements(tag: number, start: number, level: number): number {
  if (json[start] !== OPEN_BRACKET) return MALFORMED;
  if (json[start + 1] === CLOSE_BRACKET) return start + 2;
  const letter = tag === STRING_SET ? S : tag === NUMBER_SET ? N : B;
  for (let at = start + 1; ; at++) {
    at = tag === LIST ? readValue(at, level) : readScalar(letter, at);
    if (at < 0) return MALFORMED;
    if (json[at] !== COMMA) return json[at] === CLOSE_BRACKET ? at + 1 : MALFORMED;
  }
}

/** Reads a string, number or binary in quotes. */
function readScalar(letter: number, quote: number): number {
  const after = afterString(json, quote);
  if (after < 0) return MALFORMED;
  const start = quote + 1;
  const end = after - 1;
  const length = end - start;
  if (letter === B) return writeBinary(start, end) ? after : MALFORMED;
  const isShort = length > 0 && length <= DIGITS_MAX;
  if (isShort && writeNibbles(letter === N ? NUMBER : DIGIT_TEXT, DIGIT_NIBBLES, start, end))
    return after;
  if (letter === S && length > 0 && length <= HEX_DIGITS_MAX) {
    if (writeNibbles(HEX_TEXT, HEX_NIBBLES, start, end)) return after;
    if (length === UUID_LENGTH && writeUuid(start)) return after;
  }
  if (letter === S && length <= TEXT_BYTES_MAX) out[to++] = length;
  else {
    out[to] = letter === S ? LONG_TEXT : LONG_NUMBER;
    to = putVarint(out, to + 1, length);
  }
  to = copy(start, end, out, to);
  return after;
}

/** Returns false and writes nothing if a character is not in the alphabet. */
function writeNibbles(firstTag: number, nibbles: Uint8Array, start: number, end: number): boolean {
  let next = to + 1;
  for (let at = start; at < end; at += 2) {
    const high = nibbles[json[at] as number] as number;
    const low = at + 1 < end ? (nibbles[json[at + 1] as number] as number) : 0;
    if ((high | low) > 15) return false;
    out[next++] = (high << 4) | low;
  }
  out[to] = firstTag + end - start - 1;
  to = next;
  return true;
}

function writeUuid(start: number): boolean {
  for (let i = 0, at = start; i < UUID_BYTES; i++) {
    const high = HEX_NIBBLES[json[at++] as number] as number;
    const low = HEX_NIBBLES[json[at++] as number] as number;
    if ((high | low) > 15 || ((UUID_HYPHENS >> i) & 1 && json[at++] !== HYPHEN)) return false;
    out[to + 1 + i] = (high << 4) | low;
  }
  out[to] = UUID;
  to += 1 + UUID_BYTES;
  return true;
}

function writeBinary(start: number, end: number): boolean {
  const lengthAt = to + 1;
  const after = decodeBase64Into(json, start, end, out, lengthAt + 1);
  if (after === undefined) return false;
  out[to] = BINARY;
  to = after;
  insertVarint(lengthAt, after - lengthAt - 1);
  return true;
}

/** Writes a number where one byte was left for it, and moves what follows if it needs more. */
function insertVarint(at: number, number: number): void {
  const more = varintBytes(number) - 1;
  if (more > 0) out.copyWithin(at + 1 + more, at + 1, to);
  to += more;
  putVarint(out, at, number);
}

/** Returns the number of the shape that has the names from `firstName` on, counted from 0. A new one is added. */
function shapeOf(firstName: number): number {
  const count = shapeStarts.length - 1;
  const start = shapeStarts[count] as number;
  const end = writeShape(firstName, start);
  // The maps of a list usually have the same names.
  if (count > 0 && isShape(count - 1, shapes, start, end)) return count - 1;
  const checksum = crc32c(shapes, 0, start, end) >>> 2;
  byChecksum ??= new Map();
  const known = byChecksum.get(checksum);
  if (known !== undefined && isShape(known, shapes, start, end)) return known;
  byChecksum.set(checksum, count);
  shapeStarts.push(end);
  return count;
}

function isShape(number: number, bytes: Uint8Array, start: number, end: number): boolean {
  const from = shapeStarts[number] as number;
  if ((shapeStarts[number + 1] as number) - from !== end - start) return false;
  for (let i = 0; i < end - start; i++) if (shapes[from + i] !== bytes[start + i]) return false;
  return true;
}

/** Returns where the shape ends. */
function writeShape(firstName: number, start: number): number {
  let length = 0;
  for (let i = firstName; i < nameCount; i += 2) {
    const nameLength = (names[i + 1] as number) - (names[i] as number);
    length += varintBytes(nameLength) + nameLength;
  }
  let at = putVarint(shapes, start, length);
  for (let i = firstName; i < nameCount; i += 2) {
    const [from, end] = [names[i] as number, names[i + 1] as number];
    at = copy(from, end, shapes, putVarint(shapes, at, end - from));
  }
  return at;
}

function copy(start: number, end: number, target: Uint8Array, from: number): number {
  const source = json;
  if (end - start > LOOP_BYTES_MAX) target.set(source.subarray(start, end), from);
  else for (let i = start, next = from; i < end; i++, next++) target[next] = source[i] as number;
  return from + end - start;
}
