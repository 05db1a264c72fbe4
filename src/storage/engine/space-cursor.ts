import { afterKey } from '../../base/bytes/index.ts';
import { InvariantError } from '../../base/invariant/index.ts';
import type { Cursor, Pair, Range, Reader } from './engine.ts';
import { SPACE_BYTES } from './space.ts';

/** After this many values in a row that were needed, values are read together with their keys again. */
const NEEDED_IN_A_ROW = 8;

/**
 * Reads a range of one space of the engine, for `MergedCursor`. Usually, a key and its value are read together, which is fast. But a
 * memtable may have deleted thousands of the keys. As soon as a value was read in vain, only keys are read, and values when they are asked
 * for. The bounds of the range have the prefix of the space, and `key` does not.
 */
export class SpaceCursor {
  readonly #reader: Reader;
  readonly #range: Range;
  #cursor: Cursor;
  #pair: Pair | undefined;
  #hasValues: boolean;
  /** Whether the value at the present key was asked for. */
  #isNeeded = false;
  #neededInARow = 0;
  key: Uint8Array | undefined;

  constructor(reader: Reader, range: Range) {
    this.#reader = reader;
    this.#range = range;
    this.#hasValues = !range.keysOnly;
    this.#cursor = reader.range(range);
    this.#read();
  }

  /** The value at the present key. Must be called before `advance`. */
  value(): Uint8Array {
    const pair = this.#pair;
    if (!pair) throw new InvariantError('the range is at its end');
    this.#isNeeded = true;
    if (this.#hasValues || this.#range.keysOnly) return pair.value;
    const value = this.#reader.get(pair.key);
    if (!value) throw new InvariantError('a key of the range has no value');
    return value;
  }

  advance(): void {
    if (!this.#pair) return;
    this.#neededInARow = this.#isNeeded ? this.#neededInARow + 1 : 0;
    const wantsValues = this.#hasValues ? this.#isNeeded : this.#neededInARow >= NEEDED_IN_A_ROW;
    this.#isNeeded = false;
    if (!this.#range.keysOnly && wantsValues !== this.#hasValues) {
      this.#continue(this.#pair.key, wantsValues);
    }
    this.#read();
  }

  close(): void {
    this.#pair = undefined;
    this.key = undefined;
    this.#cursor.close();
  }

  #continue(after: Uint8Array, hasValues: boolean): void {
    this.#cursor.close();
    this.#hasValues = hasValues;
    const rest = this.#range.reverse ? { to: after } : { from: afterKey(after) };
    this.#cursor = this.#reader.range({ ...this.#range, ...rest, keysOnly: !hasValues });
  }

  #read(): void {
    this.#pair = this.#cursor.next();
    this.key = this.#pair?.key.subarray(SPACE_BYTES);
  }
}
