import { afterKey } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import type { Cursor, LentRecord } from './cursor.ts';
import type { Range, Reader } from './engine.ts';
import { inSpace, SPACE_BYTES } from './space.ts';

/** After this many values in a row that were needed, values are read together with their keys again. */
const NEEDED_IN_A_ROW = 8;
/** Only keys are read after this many values in a row were skipped, or one of this length. Fewer cost less than a new cursor. */
const SKIPPED_IN_A_ROW = 3;
const SKIPPED_BYTES = 2048;

/**
 * Reads a range of one space of the engine, for `MergedCursor`. Usually, a key and its value are read together, which is fast. But a
 * memtable may have deleted thousands of the keys. When values were read needlessly, only keys are read, and values when they are asked
 * for. The bounds of the range have the prefix of the space, and the records' keys do not.
 */
export class SpaceCursor {
  readonly #reader: Reader;
  readonly #range: Range;
  #cursor: Cursor;
  #head: LentRecord | undefined;
  /** The next record is only read when it is needed, since that ends the loan of the one before. */
  #isConsumed = true;
  #hasValues: boolean;
  /** The number of records in a row for which the other way of reading would have been better. */
  #misses = 0;

  constructor(reader: Reader, range: Range) {
    this.#reader = reader;
    this.#range = range;
    this.#hasValues = !range.keysOnly;
    this.#cursor = reader.range(range);
  }

  /** The next record, perhaps without its value. It must be detached if anything else is read before `take` or `skip`. */
  peek(): LentRecord | undefined {
    if (this.#isConsumed) {
      this.#head = this.#cursor.lend();
      this.#isConsumed = false;
      if (this.#head) this.#head.keyStart += SPACE_BYTES;
    }
    return this.#head;
  }

  /** Consumes the result of `peek`, and returns it with its value. */
  take(head: LentRecord): LentRecord {
    this.#isConsumed = true;
    if (this.#hasValues || this.#range.keysOnly) {
      this.#misses = 0;
      return head;
    }
    const key = head.key();
    const value = this.#reader.get(this.#inSpace(key));
    if (!value) throw new InvariantError('a key of the range has no value');
    if (++this.#misses >= NEEDED_IN_A_ROW) this.#switchAfter(key);
    return head.own(key, value);
  }

  /** Consumes the result of `peek`, which a memtable has replaced or deleted. */
  skip(head: LentRecord): void {
    this.#isConsumed = true;
    if (!this.#hasValues) this.#misses = 0;
    else if (++this.#misses >= SKIPPED_IN_A_ROW || head.end - head.start >= SKIPPED_BYTES)
      this.#switchAfter(head.key());
  }

  close(): void {
    this.#cursor.close();
  }

  #switchAfter(key: Uint8Array): void {
    const { from, to, reverse = false } = this.#range;
    const last = this.#inSpace(key);
    this.#cursor.close();
    this.#hasValues = !this.#hasValues;
    this.#misses = 0;
    this.#cursor = this.#reader.range({
      from: reverse ? from : afterKey(last),
      to: reverse ? last : to,
      reverse,
      keysOnly: !this.#hasValues,
    });
  }

  #inSpace(key: Uint8Array): Uint8Array {
    return inSpace(this.#range.from, key);
  }
}
