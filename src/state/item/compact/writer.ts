import { allocateBytes, copyBytes, crc32c } from '../../../base/bytes/index.ts';
import { decodeBase64Into } from '../base64.ts';
import {
  afterVarint,
  BINARY,
  DIGIT_TEXT,
  DIGITS,
  DIGITS_MAX,
  HEX_DIGITS,
  HEX_DIGITS_MAX,
  HEX_TEXT,
  LONG_NUMBER,
  LONG_TEXT,
  NUMBER,
  putVarint,
  TEXT_BYTES_MAX,
  UUID,
  UUID_BYTES,
  UUID_HYPHENS,
  UUID_LENGTH,
  varintBytes,
} from '../compact-format.ts';
import { Layout } from './layout.ts';
import { Scratch } from './scratch.ts';

const HYPHEN = 0x2d;
/** Longer strings are copied by native code. */
const LOOP_BYTES_MAX = 48;

/** The position of each byte in the alphabet, or 16. */
function nibblesOf(alphabet: string): Uint8Array {
  const nibbles = new Uint8Array(256).fill(16);
  for (let i = 0; i < 16; i++) nibbles[alphabet.charCodeAt(i)] = i;
  return nibbles;
}
const DIGIT_NIBBLES = nibblesOf(DIGITS);
const HEX_NIBBLES = nibblesOf(HEX_DIGITS);

/**
 * Writes the values and the layout of one item at a time (format.ts). It takes strings, numbers and names as they appear between the
 * quotes of canonical JSON. All its choices are rules of the state machine (V3).
 */
export class CompactWriter {
  readonly #scratches = [new Scratch(), new Scratch(), new Scratch()] as const;
  #values = this.#scratches[0].bytes;
  #length = 0;
  /** The names of the open maps, each with its length. */
  #names = this.#scratches[1].bytes;
  #namesEnd = 0;
  /** The shapes of the maps that have ended. */
  #shapes = this.#scratches[2].bytes;
  #shapeStarts = [0];
  #byChecksum: Map<number, number> | undefined;

  /** Begins an item or a value whose JSON has at most this length. */
  begin(jsonLength: number): void {
    // A long member of a set has up to two bytes more than its JSON.
    for (const scratch of this.#scratches) scratch.reserve(jsonLength + (jsonLength >> 10) + 256);
    this.#values = this.#scratches[0].bytes;
    this.#names = this.#scratches[1].bytes;
    this.#shapes = this.#scratches[2].bytes;
    this.#length = 0;
    this.#namesEnd = 0;
    this.#shapeStarts = [0];
    this.#byChecksum = undefined;
  }

  /** Returns the position of the byte. */
  byte(byte: number): number {
    this.#values[this.#length] = byte;
    return this.#length++;
  }

  /** Replaces the byte at `at` with a varint, and moves what follows if that is longer. */
  patch(at: number, number: number): void {
    const more = varintBytes(number) - 1;
    if (more > 0) this.#values.copyWithin(at + 1 + more, at + 1, this.#length);
    this.#length += more;
    putVarint(this.#values, at, number);
  }

  /** Replaces the byte at `at` with the length of what follows it. */
  patchLength(at: number): void {
    this.patch(at, this.#length - at - 1);
  }

  string(text: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (length > 0 && length <= HEX_DIGITS_MAX) {
      if (length <= DIGITS_MAX && this.#nibbles(DIGIT_TEXT, DIGIT_NIBBLES, text, start, end))
        return;
      if (this.#nibbles(HEX_TEXT, HEX_NIBBLES, text, start, end)) return;
      if (length === UUID_LENGTH && this.#uuid(text, start)) return;
    }
    if (length > TEXT_BYTES_MAX) this.#long(LONG_TEXT, text, start, end);
    else this.#length = copy(text, start, end, this.#values, this.byte(length) + 1);
  }

  number(text: Uint8Array, start: number, end: number): void {
    const isShort = end > start && end - start <= DIGITS_MAX;
    if (!isShort || !this.#nibbles(NUMBER, DIGIT_NIBBLES, text, start, end))
      this.#long(LONG_NUMBER, text, start, end);
  }

  /** Returns the length of the binary, or -1 if the text is not canonical Base64. */
  binary(text: Uint8Array, start: number, end: number): number {
    const lengthAt = this.byte(BINARY) + 1;
    const after = decodeBase64Into(text, start, end, this.#values, lengthAt + 1);
    if (after === undefined) return -1;
    this.#length = after;
    this.patchLength(lengthAt);
    return after - lengthAt - 1;
  }

  /** Returns the argument for {@link endShape}. */
  beginShape(): number {
    return this.#namesEnd;
  }

  name(text: Uint8Array, start: number, end: number): void {
    const names = this.#names;
    this.#namesEnd = copy(text, start, end, names, putVarint(names, this.#namesEnd, end - start));
  }

  /** Ends a map, and returns the number of its shape, counted from 0. */
  endShape(first: number): number {
    const names = this.#names;
    const last = this.#namesEnd;
    this.#namesEnd = first;
    const count = this.shapeCount;
    // The maps of a list usually have the same names.
    if (count > 0 && this.hasNames(count - 1, names, first, last)) return count - 1;
    const shapes = this.#shapes;
    const start = this.#shapeStarts[count] as number;
    const end = copy(names, first, last, shapes, putVarint(shapes, start, last - first));
    const checksum = crc32c(shapes, 0, start, end) >>> 2;
    this.#byChecksum ??= new Map();
    const known = this.#byChecksum.get(checksum);
    if (known !== undefined && this.hasNames(known, names, first, last)) return known;
    this.#byChecksum.set(checksum, count);
    this.#shapeStarts.push(end);
    return count;
  }

  get shapeCount(): number {
    return this.#shapeStarts.length - 1;
  }

  /** Whether a shape consists of these bytes, apart from its length. */
  hasNames(shape: number, bytes: Uint8Array, start: number, end: number): boolean {
    const shapes = this.#shapes;
    const from = afterVarint(shapes, this.#shapeStarts[shape] as number);
    if ((this.#shapeStarts[shape + 1] as number) - from !== end - start) return false;
    for (let i = 0; i < end - start; i++) if (shapes[from + i] !== bytes[start + i]) return false;
    return true;
  }

  /** Returns the layout of the item, whose own names are the only ones that are still open. */
  takeLayout(): Layout {
    const own = this.#namesEnd;
    const others = this.#shapeStarts[this.shapeCount] as number;
    const bytes = allocateBytes(varintBytes(own) + own + others);
    copy(
      this.#shapes,
      0,
      others,
      bytes,
      copy(this.#names, 0, own, bytes, putVarint(bytes, 0, own)),
    );
    return new Layout(bytes);
  }

  takeValues(): Uint8Array {
    return copyBytes(this.#values, 0, this.#length);
  }

  #long(tag: number, text: Uint8Array, start: number, end: number): void {
    const at = putVarint(this.#values, this.byte(tag) + 1, end - start);
    this.#length = copy(text, start, end, this.#values, at);
  }

  /** Returns false and writes nothing if a character is not in the alphabet. */
  #nibbles(
    tag: number,
    nibbles: Uint8Array,
    text: Uint8Array,
    start: number,
    end: number,
  ): boolean {
    const values = this.#values;
    let next = this.#length + 1;
    for (let at = start; at < end; at += 2) {
      const high = nibbles[text[at] as number] as number;
      const low = at + 1 < end ? (nibbles[text[at + 1] as number] as number) : 0;
      if ((high | low) > 15) return false;
      values[next++] = (high << 4) | low;
    }
    values[this.#length] = tag + end - start - 1;
    this.#length = next;
    return true;
  }

  #uuid(text: Uint8Array, start: number): boolean {
    const values = this.#values;
    const to = this.#length;
    for (let i = 0, at = start; i < UUID_BYTES; i++) {
      const high = HEX_NIBBLES[text[at++] as number] as number;
      const low = HEX_NIBBLES[text[at++] as number] as number;
      if ((high | low) > 15 || ((UUID_HYPHENS >> i) & 1 && text[at++] !== HYPHEN)) return false;
      values[to + 1 + i] = (high << 4) | low;
    }
    values[to] = UUID;
    this.#length += 1 + UUID_BYTES;
    return true;
  }
}

/** Returns the position after the copy. */
export function copy(
  source: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  from: number,
): number {
  if (end - start > LOOP_BYTES_MAX) target.set(source.subarray(start, end), from);
  else for (let i = start, next = from; i < end; i++, next++) target[next] = source[i] as number;
  return from + end - start;
}
