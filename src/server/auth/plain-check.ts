import { dataViewOf } from '../../base/bytes/index.ts';
import type { PlainHead, SigningKey } from '../../platform/sigv4/index.ts';
import {
  digestOf,
  HEX_DIGITS,
  isHexOf,
  parseSigningTime,
  TIME_LENGTH,
  writeHex,
} from '../../platform/sigv4/index.ts';
import type { Claim } from './claim.ts';
import { timeRefusal } from './time-refusal.ts';

/** The method, the path and the empty query of every plain request. */
const BEGINNING = 'POST\n/\n';
/** A longer canonical request is left to the general check. */
const TEXT_BYTES_MAX = 8 * 1024;
const TEXT = new DataView(new ArrayBuffer(TEXT_BYTES_MAX));
/** The beginnings of TEXT by their lengths. */
const TEXTS = new Map<number, Uint8Array>();

const WORD_BYTES = 8;
const [ZERO, T, Z] = [0x30, 0x54, 0x5a];

export interface KnownSigner {
  /** The header Authorization without the signature at its end. */
  readonly credential: string;
  readonly claim: Claim;
  readonly key: SigningKey;
}

/** A text that is the same in all requests of a signer, and where it was last written in TEXT. */
interface Constant {
  readonly bytes: DataView;
  readonly length: number;
  at: number;
}

/** The constant before the value of a signed header, and where the value is found in the spans of a head. */
interface Line {
  readonly before: Constant;
  readonly span: number;
}

/** The check whose last canonical request is whole in TEXT. Its constants need not be written again, unless they move. */
let lastWriter: PlainCheck | undefined;

/**
 * Checks further signatures of a known signer on the bytes of the request, at half the cost of building strings. It never refuses: a
 * request that it cannot verify falls back to the general check. Spaces in a row are not collapsed here, so that such a request goes
 * there, too, unless the holder of the secret has signed them uncollapsed.
 *
 * It gains about 5 % on eventually consistent reads with `--auth` (`npm run bench -- protection --rows get-any`, with and without it).
 */
export class PlainCheck {
  readonly #key: SigningKey;
  /** The header Authorization without the signature, and the session token. */
  readonly #credential: Constant;
  readonly #token: Constant;
  readonly #tokenSpan: number;
  readonly #lifeMs: number;
  readonly #lines: readonly Line[];
  /** The constant before the hash of the body. */
  readonly #end: Constant;
  readonly #forbiddenSpans: readonly number[];
  readonly #timeSpan: number;
  readonly #authorizationSpan: number;
  /** The eight digits of the scope's date as one word, and the beginning of that day. */
  readonly #day: number;
  readonly #dayMs: number;

  /** Undefined if the claim depends on a header whose place in a head is not known. */
  static of(signer: KnownSigner, places: PlainHead['places']): PlainCheck | undefined {
    const { claim } = signer;
    const names = [
      ...claim.headers.lines.map(({ name }) => name),
      ...claim.forbidden,
      'authorization',
    ];
    if (!names.every((name) => places.has(name))) return undefined;
    return new PlainCheck(signer, (name) => 2 * (places.get(name) as number));
  }

  private constructor({ credential, claim, key }: KnownSigner, spanOf: (name: string) => number) {
    this.#key = key;
    this.#credential = constantOf(credential);
    this.#token = constantOf(claim.token ?? '');
    this.#tokenSpan = spanOf('x-amz-security-token');
    this.#lifeMs = claim.lifeMs;
    this.#lines = claim.headers.lines.map(({ name, start }, i) => ({
      before: constantOf(i === 0 ? BEGINNING + start : start),
      span: spanOf(name),
    }));
    this.#end = constantOf(claim.headers.end);
    this.#forbiddenSpans = claim.forbidden.map(spanOf);
    this.#timeSpan = spanOf('x-amz-date');
    this.#authorizationSpan = spanOf('authorization');
    this.#day = constantOf(claim.day).bytes.getFloat64(0, true);
    this.#dayMs = parseSigningTime(`${claim.day}T000000Z`);
  }

  /** Whether the request names this signer. */
  isNamedBy(head: PlainHead): boolean {
    return (
      hasValue(head, this.#authorizationSpan, this.#credential, HEX_DIGITS) &&
      hasValue(head, this.#tokenSpan, this.#token, 0)
    );
  }

  /** The request must name this signer. */
  proves(head: PlainHead, body: Uint8Array, now: number): boolean {
    const { view, start, spans } = head;
    for (const span of this.#forbiddenSpans) if (spans[span] !== 0) return false;
    const timeAt = start + (spans[this.#timeSpan] as number);
    if (start + (spans[this.#timeSpan + 1] as number) !== timeAt + TIME_LENGTH) return false;
    if (timeRefusal(this.#timeIn(view, timeAt), this.#lifeMs, now)) return false;
    const text = this.#canonicalRequest(head, body);
    if (text === undefined) return false;
    const signatureAt = start + (spans[this.#authorizationSpan + 1] as number) - HEX_DIGITS;
    return isHexOf(this.#key.signBytes(view, timeAt, text), view, signatureAt);
  }

  /** Reads `20150830T123600Z`. Returns NaN unless it is a time on the day of the scope. */
  #timeIn(view: DataView, at: number): number {
    if (view.getFloat64(at, true) !== this.#day) return Number.NaN;
    if (view.getUint8(at + 8) !== T || view.getUint8(at + 15) !== Z) return Number.NaN;
    const minutes = 60 * twoDigits(view, at + 9, 24) + twoDigits(view, at + 11, 60);
    return this.#dayMs + 1_000 * (60 * minutes + twoDigits(view, at + 13, 60));
  }

  /** The bytes are valid until the next call. */
  #canonicalRequest({ view, start, spans }: PlainHead, body: Uint8Array): Uint8Array | undefined {
    const isKept = lastWriter === this;
    lastWriter = undefined;
    const tail = this.#end.length + HEX_DIGITS;
    let at = 0;
    for (const { before, span } of this.#lines) {
      const value = start + (spans[span] as number);
      const valueEnd = start + (spans[span + 1] as number);
      if (at + before.length + valueEnd - value + tail > TEXT_BYTES_MAX) return undefined;
      at = append(appendConstant(at, before, isKept), view, value, valueEnd);
    }
    writeHex(digestOf(body), TEXT, appendConstant(at, this.#end, isKept));
    lastWriter = this;
    const length = at + tail;
    return TEXTS.getOrInsertComputed(length, () => new Uint8Array(TEXT.buffer, 0, length));
  }
}

/** Whether a header consists of the text and `more` bytes. It compares words as in {@link append}, and knows no text shorter than one. */
function hasValue(
  { view, start, spans }: PlainHead,
  span: number,
  { bytes, length }: Constant,
  more: number,
): boolean {
  const value = start + (spans[span] as number);
  if (start + (spans[span + 1] as number) !== value + length + more) return false;
  const last = length - WORD_BYTES;
  if (last < 0) return length === 0;
  for (let i = 0; i < last; i += WORD_BYTES)
    if (view.getFloat64(value + i, true) !== bytes.getFloat64(i, true)) return false;
  return view.getFloat64(value + last, true) === bytes.getFloat64(last, true);
}

function appendConstant(at: number, constant: Constant, isKept: boolean): number {
  if (isKept && constant.at === at) return at + constant.length;
  constant.at = at;
  return append(at, constant.bytes, 0, constant.length);
}

/**
 * Copies ASCII to TEXT, and returns where it ends there. Floating-point numbers are the widest words that need no allocation. Only a NaN
 * could lose its bits on the way, and no ASCII reads as one.
 */
function append(at: number, source: DataView, start: number, end: number): number {
  const shift = at - start;
  const last = end - WORD_BYTES;
  if (last < start) {
    for (let i = start; i < end; i++) TEXT.setUint8(i + shift, source.getUint8(i));
  } else {
    for (let i = start; i < last; i += WORD_BYTES)
      TEXT.setFloat64(i + shift, source.getFloat64(i, true), true);
    TEXT.setFloat64(last + shift, source.getFloat64(last, true), true);
  }
  return end + shift;
}

/** NaN unless the two bytes are a decimal number below the limit. */
function twoDigits(view: DataView, at: number, limit: number): number {
  const tens = view.getUint8(at) - ZERO;
  const ones = view.getUint8(at + 1) - ZERO;
  const value = 10 * tens + ones;
  return tens >= 0 && ones >= 0 && ones <= 9 && value < limit ? value : Number.NaN;
}

function constantOf(text: string): Constant {
  return {
    bytes: dataViewOf(new TextEncoder().encode(text)),
    length: text.length,
    at: -1,
  };
}
