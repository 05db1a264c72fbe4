import { allocateBytes, ByteWriter, murmur3 } from '../../base/bytes/index.ts';
import { afterVarint, Layout, putVarint, varintAt } from '../item/index.ts';

/** A longer layout is never abbreviated. */
export const ABBREVIATED_BYTES_MAX = 64 * 1024;
const LITERAL = 0;

const writer = new ByteWriter(1024);

/**
 * The attribute names of one table in one group, numbered from 1 on. They abbreviate a layout that is too rare to be shared as a whole,
 * because its item has optional attributes, or its client sends them in any order:
 *
 *     length of the layout · for each shape: its length · for each name: its number, or 0 · length · name
 */
export class NameDictionary {
  /** All names with their lengths, as a layout has them. */
  #bytes = new Uint8Array(0);
  /** Where each name ends. */
  readonly #ends = [0];
  /** Keyed by hashes of the names. If two hashes collide, only the first name gets a number. */
  readonly #numbers = new Map<number, number>();

  get count(): number {
    return this.#ends.length - 1;
  }

  /** Whether a name, which has its length in front, can be added. */
  lacks(name: Uint8Array): boolean {
    return !this.#numbers.has(hashOf(name, 0, name.length));
  }

  add(name: Uint8Array): void {
    const start = this.#ends[this.count] as number;
    const end = start + name.length;
    if (end > this.#bytes.length) {
      const grown = new Uint8Array(2 * end);
      grown.set(this.#bytes);
      this.#bytes = grown;
    }
    this.#bytes.set(name, start);
    this.#ends.push(end);
    this.#numbers.set(hashOf(name, 0, name.length), this.count);
  }

  /** Returns a view that is valid until the next call. */
  abbreviate({ bytes }: Layout): Uint8Array {
    writer.reset().varint(bytes.length);
    for (let at = 0; at < bytes.length; ) {
      const length = varintAt(bytes, at);
      writer.varint(length);
      at = afterVarint(bytes, at);
      for (const end = at + length; at < end; ) {
        const next = afterPrefixed(bytes, at);
        const number = this.#numberOf(bytes, at, next);
        writer.varint(number);
        if (number === LITERAL) writer.raw(bytes.subarray(at, next));
        at = next;
      }
    }
    return writer.view();
  }

  /** The inverse of {@link abbreviate}, for `bytes[start, end)`. Undefined: they are damaged. */
  expand(bytes: Uint8Array, start: number, end: number): Layout | undefined {
    const length = varintAt(bytes, start);
    if (length > ABBREVIATED_BYTES_MAX) return undefined;
    const layout = allocateBytes(length);
    const ends = this.#ends;
    let to = 0;
    let shapeEnd = 0;
    for (let at = afterVarint(bytes, start); at < end; ) {
      const number = varintAt(bytes, at);
      at = afterVarint(bytes, at);
      if (to === shapeEnd) {
        to = putVarint(layout, to, number);
        shapeEnd = to + number;
        continue;
      }
      if (number >= ends.length) return undefined;
      const isLiteral = number === LITERAL;
      const source = isLiteral ? bytes : this.#bytes;
      const first = isLiteral ? at : (ends[number - 1] as number);
      const last = isLiteral ? afterPrefixed(bytes, at) : (ends[number] as number);
      if (to + last - first > length) return undefined;
      for (let i = first; i < last; i++) layout[to++] = source[i] as number;
      if (isLiteral) at = last;
    }
    return to === length ? new Layout(layout) : undefined;
  }

  #numberOf(bytes: Uint8Array, start: number, end: number): number {
    const number = this.#numbers.get(hashOf(bytes, start, end));
    if (number === undefined) return LITERAL;
    const names = this.#bytes;
    // The comparison begins with the lengths.
    for (let at = start, own = this.#ends[number - 1] as number; at < end; at++, own++)
      if (bytes[at] !== names[own]) return LITERAL;
    return number;
  }
}

/** All names of a layout, each with its length in front, and whether it belongs to a map within the item. */
export function* namesOf({ bytes }: Layout): Iterable<[name: Uint8Array, isNested: boolean]> {
  for (let shape = 0; shape < bytes.length; shape = afterPrefixed(bytes, shape)) {
    const end = afterPrefixed(bytes, shape);
    for (let at = afterVarint(bytes, shape); at < end; at = afterPrefixed(bytes, at))
      yield [bytes.subarray(at, afterPrefixed(bytes, at)), shape > 0];
  }
}

/** The position after a name or a shape. */
function afterPrefixed(bytes: Uint8Array, at: number): number {
  return afterVarint(bytes, at) + varintAt(bytes, at);
}

/** V8 keeps integers of 30 bits in a map without allocating them. */
function hashOf(bytes: Uint8Array, start: number, end: number): number {
  return murmur3(0, bytes, start, end) >>> 2;
}
