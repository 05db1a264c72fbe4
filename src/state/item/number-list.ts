import { allocateBytes, copyBytes, dataViewOf, utf8Text } from '../../base/bytes/index.ts';
import { charactersOf, DIGITS, damaged, HEX_TEXT, NUMBER } from './compact-format.ts';
import type { AttributeValue } from './value.ts';

/** A shorter list is decoded eagerly. */
const BYTES_MIN = 32;
const [POINT, MINUS] = [DIGITS.indexOf('.'), DIGITS.indexOf('-')];
const POWERS_OF_TEN = Float64Array.from({ length: 32 }, (_, exponent) => Number(`1e${exponent}`));
/** A bound for the relative error that 32 digits collect in the arithmetic of doubles. */
const ROUNDING_ERROR = 2 ** -45;

/**
 * A list of numbers of at most 32 characters each, which stays in the compact form until its elements are needed. An index needs only the
 * length, the size and the floats of a vector.
 */
export class NumberList {
  readonly type = 'L';
  readonly length: number;
  /** The elements with their tags. Equal lists have equal bytes. */
  readonly bytes: Uint8Array;
  #elements: readonly AttributeValue[] | undefined;

  private constructor(bytes: Uint8Array, length: number) {
    this.bytes = bytes;
    this.length = length;
  }

  /** Copies the elements of a list. Undefined: they are few, or not all of them are such numbers. */
  static of(bytes: Uint8Array, start: number, end: number): NumberList | undefined {
    if (end - start < BYTES_MIN) return undefined;
    let length = 0;
    let at = start;
    for (; at < end; length++) {
      const tag = bytes[at] as number;
      if (tag < NUMBER || tag >= HEX_TEXT) return undefined;
      at += bytesOf(tag);
    }
    if (at > end) throw damaged(end);
    return new NumberList(copyBytes(bytes, start, end), length);
  }

  get value(): readonly AttributeValue[] {
    this.#elements ??= this.#decode();
    return this.#elements;
  }

  /** All bytes become one text, of which each number is a slice. */
  #decode(): AttributeValue[] {
    const { bytes } = this;
    const characters = allocateBytes(2 * bytes.length);
    for (let i = 0; i < characters.length; i++)
      characters[i] = DIGITS.charCodeAt(characterAt(bytes, -1, i));
    const text = utf8Text(characters);
    const elements: AttributeValue[] = [];
    for (let at = 0; at < bytes.length; at += bytesOf(bytes[at] as number)) {
      const start = 2 * (at + 1);
      elements.push({
        type: 'N',
        value: text.slice(start, start + charactersOf(bytes[at] as number)),
      });
    }
    return elements;
  }

  /** Sums a function of the positions of each number's first and last significant digit and of its point, and of the length of its sign. */
  sum(measure: (first: number, last: number, point: number, sign: number) => number): number {
    const { bytes } = this;
    let sum = 0;
    for (let at = 0; at < bytes.length; at += bytesOf(bytes[at] as number)) {
      const count = charactersOf(bytes[at] as number);
      const sign = characterAt(bytes, at, 0) === MINUS ? 1 : 0;
      let point = sign;
      while (point < count && characterAt(bytes, at, point) !== POINT) point++;
      let last = count - 1;
      while (last > 0 && characterAt(bytes, at, last) === 0) last--;
      let first = sign;
      while (first < last && (first === point || characterAt(bytes, at, first) === 0)) first++;
      sum += measure(first, last, point, sign);
    }
    return sum;
  }

  /** Returns the float32 of each element's double, in little-endian order. */
  floats(): Uint8Array {
    const { bytes, length } = this;
    const floats = new Uint8Array(4 * length);
    const view = dataViewOf(floats);
    for (let i = 0, at = 0; i < length; i++, at += bytesOf(bytes[at] as number)) {
      const count = charactersOf(bytes[at] as number);
      let digits = 0;
      let decimals = 0;
      for (let position = 0; position < count; position++) {
        const character = characterAt(bytes, at, position);
        if (character < POINT) digits = 10 * digits + character;
        else if (character === POINT) decimals = count - 1 - position;
      }
      const sign = characterAt(bytes, at, 0) === MINUS ? -1 : 1;
      const near = (sign * digits) / (POWERS_OF_TEN[decimals] as number);
      // Only a number that is almost halfway between two floats needs exact parsing.
      const isCertain =
        Math.fround(near * (1 - ROUNDING_ERROR)) === Math.fround(near * (1 + ROUNDING_ERROR));
      view.setFloat32(4 * i, isCertain ? near : Number(textAt(bytes, at)), true);
    }
    return floats;
  }
}

function bytesOf(tag: number): number {
  return 2 + ((tag - NUMBER) >> 1);
}

/** The position in `DIGITS` of a character of the number whose tag is at `at`. */
function characterAt(bytes: Uint8Array, at: number, position: number): number {
  const byte = bytes[at + 1 + (position >> 1)] as number;
  return position & 1 ? byte & 15 : byte >> 4;
}

function textAt(bytes: Uint8Array, at: number): string {
  let text = '';
  for (let i = 0; i < charactersOf(bytes[at] as number); i++)
    text += DIGITS[characterAt(bytes, at, i)];
  return text;
}
