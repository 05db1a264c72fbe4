import { allocateBytes, concatBytes } from '../../base/bytes/index.ts';

export const COMMA = 0x2c;
/** The room before and after the values of a chunk. It holds the rest of a response, unless that has a long key. */
const HEAD_BYTES = 16;
const TAIL_BYTES = 496;

export interface Chunk {
  /** One or more values that are each followed by a comma, between the two margins. */
  readonly bytes: Uint8Array;
  readonly lengths: readonly number[];
}

/** Copies values that are each followed by a comma. */
export function chunkOf(values: Uint8Array, lengths: readonly number[]): Chunk {
  const bytes = allocateBytes(HEAD_BYTES + values.length + TAIL_BYTES);
  bytes.set(values, HEAD_BYTES);
  return { bytes, lengths };
}

/** The items of a page, as JSON values that are joined already. A response is built around them, without an object or a copy for each. */
export class JsonList implements Iterable<Uint8Array> {
  static readonly EMPTY = new JsonList([]);
  readonly length: number;
  readonly chunks: readonly Chunk[];
  /** Only one response may use the margins, since bytes that were handed out never change (E8). */
  #ownsMargins = true;

  constructor(chunks: readonly Chunk[]) {
    this.chunks = chunks;
    this.length = chunks.reduce((sum, { lengths }) => sum + lengths.length, 0);
  }

  /** Copies the values. */
  static of(values: readonly Uint8Array[]): JsonList {
    if (values.length === 0) return JsonList.EMPTY;
    const lengths = values.map(({ length }) => length);
    const bytes = allocateBytes(
      lengths.reduce((sum, length) => sum + length + 1, HEAD_BYTES + TAIL_BYTES),
    );
    let at = HEAD_BYTES;
    for (const value of values) {
      bytes.set(value, at);
      at += value.length;
      bytes[at++] = COMMA;
    }
    return new JsonList([{ bytes, lengths }]);
  }

  static join(lists: readonly JsonList[]): JsonList {
    const filled = lists.filter(({ length }) => length > 0);
    return filled.length > 1
      ? new JsonList(filled.flatMap(({ chunks }) => chunks))
      : (filled[0] ?? JsonList.EMPTY);
  }

  /** Returns a view of each value. */
  toArray(): Uint8Array[] {
    const values: Uint8Array[] = [];
    for (const { bytes, lengths } of this.chunks) {
      let at = HEAD_BYTES;
      for (const length of lengths) {
        values.push(bytes.subarray(at, at + length));
        at += length + 1;
      }
    }
    return values;
  }

  [Symbol.iterator](): Iterator<Uint8Array> {
    return this.toArray().values();
  }

  /** Returns `head`, the values with commas between them, and `tail`. */
  between(head: Uint8Array, tail: Uint8Array): Uint8Array {
    const bytes = this.chunks.length === 1 ? this.chunks[0]?.bytes : undefined;
    if (bytes && this.#ownsMargins && head.length <= HEAD_BYTES && tail.length <= TAIL_BYTES) {
      this.#ownsMargins = false;
      const end = bytes.length - TAIL_BYTES;
      bytes.set(head, HEAD_BYTES - head.length);
      bytes.set(tail, end - 1);
      return bytes.subarray(HEAD_BYTES - head.length, end - 1 + tail.length);
    }
    const parts = [head];
    for (const chunk of this.chunks) {
      if (parts.length > 1) parts.push(Uint8Array.of(COMMA));
      parts.push(chunk.bytes.subarray(HEAD_BYTES, -TAIL_BYTES - 1));
    }
    return concatBytes([...parts, tail]);
  }
}
