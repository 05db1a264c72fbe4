import { copyBytes } from '../../base/bytes/index.ts';

const EMPTY = new Uint8Array(0);

export interface Pair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * A record in the memory of its source: the key is `keys[keyStart, keyEnd)`, and the value `bytes[start, end)`. The bytes are valid until
 * the cursor is closed, or any engine or state is read or written (E8). The cursor reuses the object.
 */
export class LentRecord {
  keys: Uint8Array = EMPTY;
  keyStart = 0;
  keyEnd = 0;
  bytes: Uint8Array = EMPTY;
  start = 0;
  end = 0;
  /** Whether nothing will overwrite the bytes. */
  #isOwned = false;

  setKey(keys: Uint8Array, start: number, end: number): void {
    this.keys = keys;
    this.keyStart = start;
    this.keyEnd = end;
    this.#isOwned = false;
  }

  setValue(bytes: Uint8Array, start: number, end: number): void {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    this.#isOwned = false;
  }

  /** Takes ownership of the arrays. */
  own(key: Uint8Array, value: Uint8Array): this {
    this.setKey(key, 0, key.length);
    this.setValue(value, 0, value.length);
    this.#isOwned = true;
    return this;
  }

  /** Copies the bytes, so that the record stays valid during other reads, until its own cursor moves. */
  detach(): this {
    return this.#isOwned ? this : this.own(this.key(), this.value());
  }

  /** Returns the key in memory that belongs to the caller. */
  key(): Uint8Array {
    return copyBytes(this.keys, this.keyStart, this.keyEnd);
  }

  /** Returns the value in memory that belongs to the caller. */
  value(): Uint8Array {
    if (this.start === this.end) return EMPTY;
    return this.#isOwned ? this.bytes : copyBytes(this.bytes, this.start, this.end);
  }

  /** Compares the keys in the order of `compareBytes`. */
  compare(other: LentRecord): number {
    const { keys, keyStart, keyEnd } = this;
    for (let i = keyStart, k = other.keyStart; i < keyEnd && k < other.keyEnd; i++, k++) {
      const difference = (keys[i] as number) - (other.keys[k] as number);
      if (difference !== 0) return difference;
    }
    return keyEnd - keyStart - (other.keyEnd - other.keyStart);
  }
}

/** Reads records in the order of their keys, one with each call of `lend` or `next`. Both return undefined at the end. */
export abstract class Cursor {
  /** Set if the cursor has ended because of `StateRange.deletedMax`: the last key that was skipped. */
  pausedAt: Uint8Array | undefined;

  abstract lend(): LentRecord | undefined;

  abstract close(): void;

  /** Returns a copy, which belongs to the caller. */
  next(): Pair | undefined {
    const record = this.lend();
    return record && { key: record.key(), value: record.value() };
  }
}

/** A cursor that consists of two functions. */
export class DelegatingCursor extends Cursor {
  readonly lend: Cursor['lend'];
  readonly close: Cursor['close'];

  constructor(lend: Cursor['lend'], close: Cursor['close']) {
    super();
    this.lend = lend;
    this.close = close;
  }
}
