import { crc32c } from './crc32c.ts';
import { allocateBytes, copyBytes } from './slab.ts';
import { utf8 } from './utf8.ts';
import { writeU32, writeU64 } from './words.ts';

const encoder = new TextEncoder();

/** Appends big-endian values to a buffer that grows. A writer can be used again after `reset`, and `take` returns a copy. */
export class ByteWriter {
  #bytes: Uint8Array;
  #length = 0;

  constructor(capacity = 256) {
    this.#bytes = allocateBytes(capacity);
  }

  get length(): number {
    return this.#length;
  }

  /** Forgets what was written and keeps the buffer. */
  reset(): this {
    this.#length = 0;
    return this;
  }

  u8(value: number): this {
    this.#reserve(1);
    this.#bytes[this.#length++] = value;
    return this;
  }

  u16(value: number): this {
    this.#reserve(2);
    this.#bytes[this.#length++] = value >>> 8;
    this.#bytes[this.#length++] = value;
    return this;
  }

  u32(value: number): this {
    this.#reserve(4);
    writeU32(this.#bytes, this.#length, value);
    this.#length += 4;
    return this;
  }

  /** Writes an integer in [0, 2^53) in eight bytes. */
  u64(value: number): this {
    if (!Number.isSafeInteger(value) || value < 0)
      throw new RangeError(`not an unsigned safe integer: ${value}`);
    this.#reserve(8);
    writeU64(this.#bytes, this.#length, value);
    this.#length += 8;
    return this;
  }

  f64(value: number): this {
    this.#reserve(8);
    const { buffer, byteOffset } = this.#bytes;
    new DataView(buffer, byteOffset).setFloat64(this.#length, value);
    this.#length += 8;
    return this;
  }

  /** Writes an integer in [0, 2^53) with seven bits in each byte, lowest first. Numbers below 128 take one byte. */
  varint(value: number): this {
    if (value >= 0 && value < 0x80 && Number.isInteger(value)) return this.u8(value);
    if (!Number.isSafeInteger(value) || value < 0)
      throw new RangeError(`not an unsigned safe integer: ${value}`);
    this.#reserve(8);
    let rest = value;
    // For numbers beyond 32 bits, `%` is a function call in V8, and taking the low bits is not.
    while (rest >= 0x80) {
      this.#bytes[this.#length++] = (rest & 0x7f) | 0x80;
      rest = Math.floor(rest / 0x80);
    }
    this.#bytes[this.#length++] = rest;
    return this;
  }

  boolean(value: boolean): this {
    return this.u8(value ? 1 : 0);
  }

  /** Writes the bytes without their length. */
  raw(bytes: Uint8Array): this {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
    return this;
  }

  /** Writes the length as a varint and then the bytes. */
  bytes(bytes: Uint8Array): this {
    return this.varint(bytes.length).raw(bytes);
  }

  /** Writes the length of the UTF-8 form as a varint and then the UTF-8 form. */
  text(text: string): this {
    if (text.length < 43) {
      // With at most three bytes per unit, the length fits into one byte, so that the text can be encoded in place.
      this.#reserve(1 + 3 * text.length);
      const written = this.#ascii(text, this.#length + 1) ?? this.#encoded(text, this.#length + 1);
      this.#bytes[this.#length] = written;
      this.#length += 1 + written;
      return this;
    }
    return this.bytes(utf8(text));
  }

  /**
   * Writes a short ASCII text. For these, which are the most common ones, a loop is faster than a view and a call. Returns
   * undefined if the text has other characters.
   */
  #ascii(text: string, at: number): number | undefined {
    for (let i = 0; i < text.length; i++) {
      const unit = text.charCodeAt(i);
      if (unit >= 0x80) return undefined;
      this.#bytes[at + i] = unit;
    }
    return text.length;
  }

  #encoded(text: string, at: number): number {
    return encoder.encodeInto(text, this.#bytes.subarray(at)).written;
  }

  /** Overwrites four bytes at `position`, for a length or checksum that is known only later. */
  patchU32(position: number, value: number): this {
    if (position + 4 > this.#length)
      throw new RangeError(`patch at ${position} beyond ${this.#length}`);
    writeU32(this.#bytes, position, value);
    return this;
  }

  /** Returns the CRC-32C of the written bytes from `start` to `end`, by default up to the last one. */
  crc32c(start: number, end = this.#length): number {
    return crc32c(this.#bytes, 0, start, end);
  }

  /** Returns a view of the written bytes. It is valid until the next write or reset. */
  view(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  /** Returns a copy of the written bytes. */
  take(): Uint8Array {
    return copyBytes(this.#bytes, 0, this.#length);
  }

  #reserve(extra: number): void {
    const needed = this.#length + extra;
    if (needed <= this.#bytes.length) return;
    const grown = allocateBytes(Math.max(needed, 2 * this.#bytes.length));
    grown.set(this.view());
    this.#bytes = grown;
  }
}
