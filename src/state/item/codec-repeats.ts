import { type ByteReader, type ByteWriter, MalformedError } from '../../base/bytes/index.ts';
import { readValue, writeValue } from './codec-value.ts';
import type { AttributeValue } from './value.ts';

/**
 * Encodes the values and the steps of paths in one expression. An expression of 4 KB can use one placeholder a thousand times. Large names
 * and values are therefore numbered in the order in which they are written, and a later use may be that number instead of a copy.
 */

// The tags of steps.
const NAME = 0;
const POSITION = 1;
const EARLIER_NAME = 2;
/** Written in place of a type tag. */
const EARLIER_VALUE = 0xff;

/** Names and values that take fewer bytes have no number. */
const NUMBERED_BYTES_MIN = 64;

export class RepeatWriter {
  readonly writer: ByteWriter;
  readonly #refersBack: boolean;
  #names: Map<string, number> | undefined;
  #values: Map<AttributeValue, number> | undefined;

  /** Without `refersBack`, every use is a copy. */
  constructor(writer: ByteWriter, refersBack: boolean) {
    this.writer = writer;
    this.#refersBack = refersBack;
  }

  value(value: AttributeValue): void {
    const earlier = this.#values?.get(value);
    if (earlier !== undefined) {
      this.writer.u8(EARLIER_VALUE).varint(earlier);
      return;
    }
    const start = this.writer.length;
    writeValue(this.writer, value);
    if (!this.#isNumbered(start)) return;
    this.#values ??= new Map();
    this.#values.set(value, this.#values.size);
  }

  step(step: string | number): void {
    if (typeof step === 'number') {
      this.writer.u8(POSITION).varint(step);
      return;
    }
    const earlier = this.#names?.get(step);
    if (earlier !== undefined) {
      this.writer.u8(EARLIER_NAME).varint(earlier);
      return;
    }
    const start = this.writer.u8(NAME).length;
    this.writer.text(step);
    if (!this.#isNumbered(start)) return;
    this.#names ??= new Map();
    this.#names.set(step, this.#names.size);
  }

  #isNumbered(start: number): boolean {
    return this.#refersBack && this.writer.length - start >= NUMBERED_BYTES_MIN;
  }
}

/** Its methods throw {@link MalformedError}. */
export class RepeatReader {
  readonly reader: ByteReader;
  #names: string[] | undefined;
  #values: AttributeValue[] | undefined;

  constructor(reader: ByteReader) {
    this.reader = reader;
  }

  value(): AttributeValue {
    if (this.reader.skip(EARLIER_VALUE)) return this.#earlier(this.#values);
    const start = this.reader.position;
    const value = readValue(this.reader);
    if (this.reader.position - start < NUMBERED_BYTES_MIN) return value;
    this.#values ??= [];
    this.#values.push(value);
    return value;
  }

  step(): string | number {
    const tag = this.reader.u8();
    if (tag === POSITION) return this.reader.varint();
    if (tag === EARLIER_NAME) return this.#earlier(this.#names);
    if (tag !== NAME) throw new MalformedError(`path step ${tag}`);
    const start = this.reader.position;
    const name = this.reader.text();
    if (this.reader.position - start < NUMBERED_BYTES_MIN) return name;
    this.#names ??= [];
    this.#names.push(name);
    return name;
  }

  #earlier<T>(all: readonly T[] = []): T {
    const number = this.reader.varint();
    const earlier = all[number];
    if (earlier !== undefined) return earlier;
    throw new MalformedError(`a reference to number ${number} of ${all.length}`);
  }
}
