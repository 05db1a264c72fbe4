import { utf8, utf8Text } from '../../../base/bytes/index.ts';
import { afterString } from '../json-strings.ts';
import { type ParseMode, parseNumber } from '../number.ts';
import { sizeOfDigits, sizeOfValue } from '../size.ts';
import { escaped } from '../stored-item.ts';
import { Scratch } from './scratch.ts';

const SPACE = 0x20;
const QUOTE = 0x22;
const MINUS = 0x2d;
const POINT = 0x2e;
const ZERO = 0x30;
const NINE = 0x39;
const BACKSLASH = 0x5c;
const LETTER_U = 0x75;
const REPLACEMENT_CHARACTER = 0xfffd;
/** A number without an exponent that has at most this many characters is always within DynamoDB's limits. */
const PLAIN_NUMBER_LENGTH_MAX = 38;
/** Beyond this length, a string is checked four bytes at a time. */
const BYTEWISE_LENGTH_MAX = 96;

/** The canonical JSON of each character of ASCII. */
const ASCII = Array.from({ length: 0x80 }, (_, code) => utf8(escaped(String.fromCharCode(code))));
/** The character that a letter stands for after a backslash, or -1. */
const ESCAPED = new Int8Array(256).fill(-1);
for (const letter of '"\\/bfnrt')
  ESCAPED[letter.charCodeAt(0)] = (JSON.parse(`"\\${letter}"`) as string).charCodeAt(0);
const HEX_VALUES = new Int8Array(256).fill(-1);
for (const digit of '0123456789abcdefABCDEF')
  HEX_VALUES[digit.charCodeAt(0)] = Number.parseInt(digit, 16);

/**
 * The content of the string or number that was read last, as canonical JSON has it between the quotes. It is `bytes[start, end)`, which is
 * part of the input unless the client has written it in another way. Each method gets the position of the opening quote, and returns the
 * position after the closing one, or -1 if the text is not valid.
 */
export class InputText {
  bytes: Uint8Array = new Uint8Array(0);
  start = 0;
  end = 0;
  /** The size by DynamoDB's rules. */
  size = 0;
  readonly #scratch = new Scratch();

  /** Takes the text as it is, without checking or measuring it. */
  readStored(json: Uint8Array, quote: number): number {
    const after = afterString(json, quote);
    this.#set(json, quote + 1, after - 1, 0);
    return after;
  }

  readString(json: Uint8Array, quote: number): number {
    if (json[quote] !== QUOTE) return -1;
    const start = quote + 1;
    for (let at = start; at < json.length; ) {
      const byte = json[at] as number;
      if (byte === QUOTE) {
        this.#set(json, start, at, at - start);
        return at + 1;
      }
      if (byte === BACKSLASH) return this.#readEscaped(json, quote);
      if (byte < SPACE) return -1;
      at = byte < 0x80 ? at + 1 : afterCharacter(json, at);
      if (at < 0) return -1;
      if (at === start + BYTEWISE_LENGTH_MAX) at = afterPlainWords(json, at);
    }
    return -1;
  }

  readNumber(json: Uint8Array, quote: number, reading: ParseMode): number {
    if (json[quote] !== QUOTE) return -1;
    const start = quote + 1;
    const digits = json[start] === MINUS ? start + 1 : start;
    const point = afterDigits(json, digits);
    const close = json[point] === POINT ? afterDigits(json, point + 1) : point;
    const isPlain =
      json[close] === QUOTE &&
      close - start <= PLAIN_NUMBER_LENGTH_MAX &&
      close !== point + 1 &&
      (json[digits] === ZERO ? point === digits + 1 : point > digits);
    if (!isPlain) return this.#readUnusualNumber(json, quote, reading);
    let first = digits;
    while (first < close && (json[first] as number) <= ZERO) first++;
    if (first === close) {
      this.#set(json, digits, point, sizeOfDigits(0, 0, 1, 0));
      return close + 1;
    }
    let last = close - 1;
    while ((json[last] as number) <= ZERO) last--;
    // Zeros at the end of a fraction are dropped, as in the price 12.50.
    const end = last > point ? last + 1 : point;
    this.#set(json, start, end, sizeOfDigits(first, last, point, digits - start));
    return close + 1;
  }

  #readUnusualNumber(json: Uint8Array, quote: number, reading: ParseMode): number {
    const after = this.readString(json, quote);
    if (after < 0) return -1;
    const number = parseNumber(utf8Text(this.bytes.subarray(this.start, this.end)), reading);
    if (!number.ok) return -1;
    const value = number.canonical;
    this.#set(utf8(value), 0, value.length, sizeOfValue({ type: 'N', value }));
    return after;
  }

  /** Python escapes everything beyond ASCII, and PHP escapes slashes. The canonical form is never longer. */
  #readEscaped(json: Uint8Array, quote: number): number {
    const close = afterString(json, quote) - 1;
    if (close < 0) return -1;
    this.#scratch.reserve(close - quote);
    const { bytes } = this.#scratch;
    let to = 0;
    let escapeBytes = 0;
    for (let at = quote + 1; at < close; ) {
      const byte = json[at] as number;
      if (byte !== BACKSLASH) {
        const next = byte < 0x80 ? at + 1 : afterCharacter(json, at);
        if (byte < SPACE || next < 0) return -1;
        while (at < next) bytes[to++] = json[at++] as number;
        continue;
      }
      const letter = json[at + 1] as number;
      let code = letter === LETTER_U ? unitAt(json, at, close) : (ESCAPED[letter] as number);
      if (code < 0) return -1;
      at += letter === LETTER_U ? 6 : 2;
      if (code < 0x80) {
        const text = ASCII[code] as Uint8Array;
        for (let i = 0; i < text.length; i++) bytes[to++] = text[i] as number;
        escapeBytes += text.length - 1;
        continue;
      }
      if (code >= 0xd800 && code < 0xe000) {
        const low = code < 0xdc00 ? unitAt(json, at, close) - 0xdc00 : -1;
        const isPair = low >= 0 && low < 0x400;
        code = isPair ? 0x1_0000 + ((code - 0xd800) << 10) + low : REPLACEMENT_CHARACTER;
        if (isPair) at += 6;
      }
      to = putCharacter(bytes, to, code);
    }
    this.#set(bytes, 0, to, to - escapeBytes);
    return close + 1;
  }

  #set(bytes: Uint8Array, start: number, end: number, size: number): void {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    this.size = size;
  }
}

function afterDigits(json: Uint8Array, start: number): number {
  let at = start;
  for (; at < json.length; at++) {
    const byte = json[at] as number;
    if (byte < ZERO || byte > NINE) break;
  }
  return at;
}

/** Skips words of four bytes that have only printable ASCII without quotes and backslashes. */
function afterPlainWords(json: Uint8Array, start: number): number {
  const view = new DataView(json.buffer, json.byteOffset, json.length);
  let at = start;
  for (const last = json.length - 4; at <= last; at += 4) {
    const word = view.getInt32(at, true);
    // Each subtraction sets the top bit of the lowest byte that it looks for.
    const quotes = (word ^ 0x22222222) - 0x01010101;
    const backslashes = (word ^ 0x5c5c5c5c) - 0x01010101;
    if (((word | (word - 0x20202020) | quotes | backslashes) & 0x80808080) !== 0) break;
  }
  return at;
}

/** Returns the position after a character of several bytes, or -1 if they are not UTF-8 (The Unicode Standard, table 3-7). */
function afterCharacter(json: Uint8Array, at: number): number {
  const lead = json[at] as number;
  const end = at + (lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4);
  if (lead < 0xc2 || lead > 0xf4 || end > json.length) return -1;
  const second = json[at + 1] as number;
  if (second < (lead === 0xe0 ? 0xa0 : lead === 0xf0 ? 0x90 : 0x80)) return -1;
  if (second > (lead === 0xed ? 0x9f : lead === 0xf4 ? 0x8f : 0xbf)) return -1;
  for (let i = at + 2; i < end; i++) if (((json[i] as number) & 0xc0) !== 0x80) return -1;
  return end;
}

/** Returns the value of the escape `\uXXXX` at this position, or a negative number. */
function unitAt(json: Uint8Array, at: number, end: number): number {
  if (at + 6 > end || json[at] !== BACKSLASH || json[at + 1] !== LETTER_U) return -1;
  let unit = 0;
  for (let i = at + 2; i < at + 6; i++)
    unit = (unit << 4) | (HEX_VALUES[json[i] as number] as number);
  return unit;
}

/** Writes the UTF-8 of a character beyond ASCII, and returns the position after it. */
function putCharacter(bytes: Uint8Array, at: number, code: number): number {
  const more = code < 0x800 ? 1 : code < 0x1_0000 ? 2 : 3;
  bytes[at] = (0xff80 >> more) | (code >> (6 * more));
  for (let i = 1; i <= more; i++) bytes[at + i] = 0x80 | ((code >> (6 * (more - i))) & 0x3f);
  return at + 1 + more;
}
