import { InvariantError } from '../../base/invariant/index.ts';
import { formatDecimal, trimmed } from './decimal.ts';
import { decimalOf } from './number.ts';

/**
 * Encodes numbers for keys, so that the unsigned order of the bytes is the order of the values. A number takes at most 22 bytes:
 *
 *     positive   02 · exponent + 130 · digits, two a byte, each pair + 1
 *     zero       01
 *     negative   00 · 125 - exponent · digits, two a byte, each 255 - (pair + 1) · ff
 *
 * A negative number is the complement of the corresponding positive one. The ff at its end sorts -1.5 before -1, whose bytes would
 * otherwise be a prefix. An odd number of digits is extended by a zero. This is unambiguous, since the digits never end with a
 * zero.
 */
const NEGATIVE = 0;
const ZERO = 1;
const POSITIVE = 2;

const LOWEST_EXPONENT = -130;
const COMPLEMENT = 0xff;
const DIGIT_ZERO = 0x30;

/** Encodes a valid number. All spellings of a number have the same bytes. */
export function encodeOrderedNumber(text: string): Uint8Array {
  const { negative, digits, exponent } = decimalOf(text);
  if (digits === '') return Uint8Array.of(ZERO);
  const pairs = (digits.length + 1) >> 1;
  const bytes = new Uint8Array(2 + pairs + (negative ? 1 : 0));
  const complement = negative ? COMPLEMENT : 0;
  bytes[0] = negative ? NEGATIVE : POSITIVE;
  bytes[1] = (exponent - LOWEST_EXPONENT) ^ complement;
  for (let i = 0; i < pairs; i++) {
    const tens = digits.charCodeAt(2 * i) - DIGIT_ZERO;
    const ones = 2 * i + 1 < digits.length ? digits.charCodeAt(2 * i + 1) - DIGIT_ZERO : 0;
    bytes[2 + i] = (10 * tens + ones + 1) ^ complement;
  }
  if (negative) bytes[2 + pairs] = COMPLEMENT;
  return bytes;
}

/** Decodes the canonical number. Throws for bytes that {@link encodeOrderedNumber} did not write. */
export function decodeOrderedNumber(bytes: Uint8Array): string {
  const sign = bytes[0];
  if (sign === ZERO && bytes.length === 1) return '0';
  const negative = sign === NEGATIVE;
  const end = negative ? bytes.length - 1 : bytes.length;
  if ((!negative && sign !== POSITIVE) || end < 3) throw malformed(bytes);
  const complement = negative ? COMPLEMENT : 0;
  let digits = '';
  for (let i = 2; i < end; i++) {
    const pair = ((bytes[i] as number) ^ complement) - 1;
    if (pair < 0 || pair > 99) throw malformed(bytes);
    digits += pair < 10 ? `0${pair}` : pair;
  }
  const exponent = ((bytes[1] as number) ^ complement) + LOWEST_EXPONENT;
  return formatDecimal(trimmed(negative, digits, exponent));
}

function malformed(bytes: Uint8Array): Error {
  return new InvariantError(`${bytes.length} bytes are no ordered number`);
}
