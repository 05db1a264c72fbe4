import type { PlainHead } from '../../../platform/sigv4/index.ts';
import { HEADER_NAMES } from '../request.ts';

/** The head is plain so far, but not whole. */
export const INCOMPLETE = 0;
/** The head is not of the plain form: node:http has to parse it. */
export const OTHER = -1;

const REQUEST_LINE = ascii('POST / HTTP/1.1\r\n');
const CR = 0x0d;
const LF = 0x0a;
const SPACE = 0x20;
const COLON = 0x3a;
const DELETE = 0x7f;
const ZERO = 0x30;

/** node:http silently drops the headers beyond 2000. No client sends a tenth of that. */
const HEADERS_MAX = 100;
/** The most digits of a Content-Length. A number with more is beyond any limit of a body. */
const DIGITS_MAX = 9;

/**
 * 1 for the bytes of plain header names. Others that HTTP allows in a token are left to node:http.
 */
const NAME_BYTES = new Uint8Array(256);
for (const byte of ascii('abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_')) {
  NAME_BYTES[byte] = 1;
}

/**
 * The headers whose values are kept, each at its place: those that handlers read, those that
 * decide how the request is read, and those that SDKs sign.
 */
const KEPT: readonly string[] = [
  ...HEADER_NAMES,
  'content-length',
  'connection',
  'x-amz-date',
  'x-amz-security-token',
  'x-amz-content-sha256',
  'x-amz-user-agent',
];
export const PLACES = new Map(KEPT.map((name, place) => [name, place]));
const HOST = KEPT.indexOf('host');
const CONTENT_LENGTH = KEPT.indexOf('content-length');
const CONNECTION = KEPT.indexOf('connection');
/**
 * Headers that change how a request is read, or how it has to be answered. A head with one of them
 * is never plain.
 */
const NEVER_PLAIN = [
  'transfer-encoding',
  'content-encoding',
  'expect',
  'upgrade',
  'proxy-connection',
  'http2-settings',
];
const NOT_PLAIN = -1;
const UNKNOWN = -2;

interface KnownName {
  readonly bytes: Uint8Array;
  /** Index in KEPT, or NOT_PLAIN. */
  readonly place: number;
}

/**
 * The known names by their length. Few names share a length, so that one or two bytes distinguish them.
 */
const BY_LENGTH: readonly (readonly KnownName[])[] = byLength([
  ...KEPT.map((name, place) => ({ bytes: ascii(name), place })),
  ...NEVER_PLAIN.map((name) => ({ bytes: ascii(name), place: NOT_PLAIN })),
]);

/**
 * The parser of the fast path. It takes request heads of exactly one form, which means the same to
 * node:http (H1):
 * - The first line is `POST / HTTP/1.1`, and lines end in CRLF.
 * - Headers are `name: value` with one space or none. Names consist of letters, digits, `-` and
 *   `_`. Values are printable ASCII, and neither begin nor end in a space.
 * - There is one Host, and one Content-Length in decimal without leading zero.
 * - Connection is `keep-alive` or missing, and there is none of the headers that change how the
 *   request is read.
 *
 * It makes one pass over the bytes and allocates nothing. The result stays in the parser until the
 * next parse.
 */
export class HeadParser {
  readonly #headerBytesMax: number;
  readonly #bodyBytesMax: number;
  /**
   * For each name of KEPT, the offsets in the head at which its value begins and ends; 0 and 0 if
   * it did not occur.
   */
  readonly #spans: number[] = new Array<number>(2 * KEPT.length).fill(0);
  #contentLength = 0;

  constructor(headerBytesMax: number, bodyBytesMax: number) {
    this.#headerBytesMax = headerBytesMax;
    this.#bodyBytesMax = bodyBytesMax;
  }

  /** The Content-Length of the last head that was plain. */
  get contentLength(): number {
    return this.#contentLength;
  }

  /** The result of the last parse, which must have had the same arguments. */
  head(view: DataView, start: number): PlainHead {
    return { view, start, places: PLACES, spans: this.#spans.slice() };
  }

  /**
   * Returns the length of the head that begins at `start`, INCOMPLETE, or OTHER as soon as it is
   * not plain.
   */
  parse(bytes: DataView, start: number): number {
    const lengthMax = Math.min(bytes.byteLength - start, this.#headerBytesMax);
    const end = start + lengthMax;
    const short = lengthMax === this.#headerBytesMax ? OTHER : INCOMPLETE;
    const spans = this.#spans.fill(0);
    let at = start;
    for (let i = 0; i < REQUEST_LINE.length; i++, at++) {
      if (at === end) return short;
      if (bytes.getUint8(at) !== REQUEST_LINE[i]) return OTHER;
    }
    for (let count = 0; count < HEADERS_MAX; count++) {
      const name = at;
      while (at < end && NAME_BYTES[bytes.getUint8(at)] === 1) at++;
      if (at === end) return short;
      const nameEnd = at;
      if (nameEnd === name) {
        if (bytes.getUint8(at) !== CR) return OTHER;
        if (++at === end) return short;
        if (bytes.getUint8(at) !== LF) return OTHER;
        at++;
        return this.#isPlain(bytes, start) ? at - start : OTHER;
      }
      if (bytes.getUint8(at) !== COLON) return OTHER;
      at++;
      if (at < end && bytes.getUint8(at) === SPACE) at++;
      const value = at;
      while (at + 4 <= end && arePrintable(bytes.getInt32(at, true))) at += 4;
      while (at < end && isPrintable(bytes.getUint8(at))) at++;
      if (at === end) return short;
      const valueEnd = at;
      if (bytes.getUint8(at) !== CR) return OTHER;
      if (++at === end) return short;
      if (bytes.getUint8(at) !== LF) return OTHER;
      at++;
      if (
        valueEnd === value ||
        bytes.getUint8(value) === SPACE ||
        bytes.getUint8(valueEnd - 1) === SPACE
      ) {
        return OTHER;
      }
      const place = headerSlot(bytes, name, nameEnd);
      if (place === UNKNOWN) continue;
      if (place === NOT_PLAIN || spans[2 * place] !== 0) return OTHER;
      spans[2 * place] = value - start;
      spans[2 * place + 1] = valueEnd - start;
    }
    return OTHER;
  }

  #isPlain(bytes: DataView, start: number): boolean {
    const spans = this.#spans;
    if (spans[2 * HOST] === 0) return false;
    const connection = start + (spans[2 * CONNECTION] as number);
    const connectionEnd = start + (spans[2 * CONNECTION + 1] as number);
    if (connection !== start && !isName(bytes, connection, connectionEnd, KEEP_ALIVE)) return false;
    const length = start + (spans[2 * CONTENT_LENGTH] as number);
    const lengthEnd = start + (spans[2 * CONTENT_LENGTH + 1] as number);
    if (length === start || lengthEnd - length > DIGITS_MAX) return false;
    if (bytes.getUint8(length) === ZERO && lengthEnd - length > 1) return false;
    let value = 0;
    for (let at = length; at < lengthEnd; at++) {
      const digit = bytes.getUint8(at) - ZERO;
      if (digit < 0 || digit > 9) return false;
      value = 10 * value + digit;
    }
    this.#contentLength = value;
    return value <= this.#bodyBytesMax;
  }
}

/**
 * The value of a header, whose name is in lower case, from the text of a head and its spans. The values of several
 * lines are joined by `,`.
 */
export function headerValue(
  head: string,
  spans: readonly number[],
  name: string,
): string | undefined {
  const place = PLACES.get(name);
  if (place !== undefined) {
    const start = spans[2 * place];
    return start === 0 ? undefined : head.slice(start, spans[2 * place + 1]);
  }
  let values: string | undefined;
  for (let line = REQUEST_LINE.length; line < head.length; line = head.indexOf('\n', line) + 1) {
    const colon = line + name.length;
    if (head.indexOf(':', line) !== colon || head.slice(line, colon).toLowerCase() !== name)
      continue;
    const value = head.slice(colon + 1, head.indexOf('\r', colon)).trimStart();
    values = values === undefined ? value : `${values},${value}`;
  }
  return values;
}

const KEEP_ALIVE = ascii('keep-alive');

function headerSlot(bytes: DataView, start: number, end: number): number {
  const candidates = BY_LENGTH[end - start];
  if (candidates === undefined) return UNKNOWN;
  for (let i = 0; i < candidates.length; i++) {
    const candidate = candidates[i] as KnownName;
    if (isName(bytes, start, end, candidate.bytes)) return candidate.place;
  }
  return UNKNOWN;
}

/** Whether the bytes are the name in either case. `name` consists of small letters and hyphens. */
function isName(bytes: DataView, start: number, end: number, name: Uint8Array): boolean {
  if (end - start !== name.length) return false;
  for (let i = 0; i < name.length; i++) {
    const byte = bytes.getUint8(start + i);
    if (byte !== name[i] && !(byte >= 0x41 && byte <= 0x5a && byte + 0x20 === name[i]))
      return false;
  }
  return true;
}

function isPrintable(byte: number): boolean {
  return byte >= SPACE && byte < DELETE;
}

/**
 * Whether all four bytes of the word are printable. The lowest one that is outside the range gets its highest bit from the subtraction or
 * the addition.
 */
function arePrintable(word: number): boolean {
  return (((word - 0x2020_2020) | (word + 0x0101_0101)) & 0x8080_8080) === 0;
}

function byLength(names: readonly KnownName[]): KnownName[][] {
  const longest = Math.max(...names.map(({ bytes }) => bytes.length));
  return Array.from({ length: longest + 1 }, (_, length) =>
    names.filter(({ bytes }) => bytes.length === length),
  );
}

function ascii(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
