import { InvariantError } from '../../base/invariant/index.ts';

/*
 * The compact form of an item has two parts. Its **layout** has the names, and is the same for most items of a table:
 *
 *     layout   shape …                          the shape of the item itself, then each other shape of its maps once
 *     shape    length · (length · name) …       the names of one map, in their order
 *
 * Its **values** follow each other in the order of the first shape. Each begins with a tag, which tells how to skip it:
 *
 *     00 to 5f   a string of that many bytes
 *     60 to 7f   a string of 1 to 32 characters of DIGITS, two in a byte, as in dates and telephone numbers
 *     80 to 9f   a number, likewise
 *     a0 to df   a string of 1 to 64 characters of HEX_DIGITS, likewise
 *     e0         a UUID in lower case, 16 bytes
 *     e1 to e3   true, false, null
 *     e4 to e6   length · any other string, any other number, a binary
 *     e7 to ea   length · the values of a set of strings, numbers or binaries, or of a list
 *     eb         length · the position of a shape in the layout · the values of a map
 *
 * Lengths and positions are varints. Names and strings keep the escapes of JSON, so that a response only copies them. Replicas compare
 * checksums of these bytes, which makes every choice of the packer a rule of the state machine (V3).
 */
export const TEXT_BYTES_MAX = 0x5f;
export const DIGIT_TEXT = 0x60;
export const NUMBER = 0x80;
export const DIGITS_MAX = 32;
export const HEX_TEXT = 0xa0;
export const HEX_DIGITS_MAX = 64;
export const UUID = 0xe0;
export const TRUE = 0xe1;
export const FALSE = 0xe2;
export const NULL = 0xe3;
export const LONG_TEXT = 0xe4;
export const LONG_NUMBER = 0xe5;
export const BINARY = 0xe6;
export const STRING_SET = 0xe7;
export const NUMBER_SET = 0xe8;
export const BINARY_SET = 0xe9;
export const LIST = 0xea;
export const MAP = 0xeb;

export const DIGITS = '0123456789.-:TZ+';
export const HEX_DIGITS = '0123456789abcdef';
export const UUID_BYTES = 16;
export const UUID_LENGTH = 36;
/** A bit for each byte of a UUID after which its text has a hyphen. */
export const UUID_HYPHENS = (1 << 3) | (1 << 5) | (1 << 7) | (1 << 9);

/** No item has more JSON. One of 400 KB that has only numbers such as 1E-130 comes to about 20 MB. */
export const JSON_LENGTH_MAX = 64 * 1024 * 1024;

/** The length of each value below `LONG_TEXT`, with its tag. */
const LENGTHS = Uint8Array.from({ length: LONG_TEXT }, (_, tag) => {
  if (tag <= TEXT_BYTES_MAX) return 1 + tag;
  if (tag < UUID) return 1 + ((charactersOf(tag) + 1) >> 1);
  return tag === UUID ? 1 + UUID_BYTES : 1;
});

/** The number of characters in a value that has two in a byte. */
export function charactersOf(tag: number): number {
  return 1 + (tag < HEX_TEXT ? tag % DIGITS_MAX : tag - HEX_TEXT);
}

/** The position after the value that begins at `at`. Throws if that is beyond `end`. */
export function afterValue(bytes: Uint8Array, at: number, end: number): number {
  if (at >= end) throw damaged(at);
  const tag = bytes[at] as number;
  const after =
    tag < LONG_TEXT
      ? at + (LENGTHS[tag] as number)
      : afterVarint(bytes, at + 1) + varintAt(bytes, at + 1);
  if (after > end) throw damaged(at);
  return after;
}

/** Reads a number below 2^28 in the form of `ByteWriter.varint`. */
export function varintAt(bytes: Uint8Array, start: number): number {
  let number = 0;
  for (let at = start, shift = 0; at < bytes.length && shift < 28; at++, shift += 7) {
    const byte = bytes[at] as number;
    number |= (byte & 0x7f) << shift;
    if (byte < 0x80) return number;
  }
  throw damaged(start);
}

export function afterVarint(bytes: Uint8Array, start: number): number {
  let at = start;
  while (at < bytes.length && (bytes[at] as number) >= 0x80) at++;
  return at + 1;
}

export function varintBytes(number: number): number {
  return number < 0x80 ? 1 : Math.ceil((32 - Math.clz32(number)) / 7);
}

/** Returns the position after the number. */
export function putVarint(bytes: Uint8Array, start: number, number: number): number {
  let at = start;
  let rest = number;
  for (; rest >= 0x80; rest >>>= 7) bytes[at++] = rest | 0x80;
  bytes[at] = rest;
  return at + 1;
}

/** The message has the position and not the content, since messages are written to logs, and items may be confidential. */
export function damaged(at: number): Error {
  return new InvariantError(`a compact item is damaged at ${at}`);
}
