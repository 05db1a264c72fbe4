import { compareBytes } from '../../base/bytes/index.ts';
import type { Cursor, Pair } from './engine.ts';
import type { MemtableCursor } from './memtable.ts';
import type { SpaceCursor } from './space-cursor.ts';
import type { Work } from './work.ts';

const NO_VALUE = new Uint8Array(0);

export interface MergedOptions {
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  readonly work: Work;
  /** See `StateRange`. */
  readonly deletedMax: number;
  /** Called once, at the end of the range or by `close`, with the number of deleted keys that were passed. */
  readonly onClose: (passed: number) => void;
}

/**
 * Reads memtables and a space of the engine as one range. If several have the same key, the first table that knows it decides. Keys are
 * merged first, and only the value that counts is read.
 */
export class MergedCursor implements Cursor {
  readonly #tables: readonly MemtableCursor[];
  readonly #engine: SpaceCursor;
  readonly #sign: number;
  readonly #onClose: (passed: number) => void;
  readonly #deletedMax: number;
  readonly #keysOnly: boolean;
  readonly #work: Work;
  #passed = 0;
  #open = true;
  pausedAt: Uint8Array | undefined;

  constructor(
    tables: readonly MemtableCursor[],
    engine: SpaceCursor,
    { reverse, keysOnly, work, deletedMax, onClose }: MergedOptions,
  ) {
    this.#tables = tables;
    this.#engine = engine;
    this.#sign = reverse ? -1 : 1;
    this.#deletedMax = deletedMax;
    this.#keysOnly = keysOnly;
    this.#work = work;
    this.#onClose = onClose;
  }

  next(): Pair | undefined {
    while (this.#open) {
      let key = this.#engine.key;
      for (const table of this.#tables) {
        if (table.key && (!key || this.#sign * compareBytes(table.key, key) < 0)) key = table.key;
      }
      if (!key) break;
      const value = this.#take(key);
      this.#work.count(value);
      if (value) return { key, value };
      if (++this.#passed < this.#deletedMax) continue;
      this.pausedAt = key;
      break;
    }
    this.close();
    return undefined;
  }

  close(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#engine.close();
    for (const table of this.#tables) table.close();
    this.#onClose(this.#passed);
  }

  /** Moves every source past `key` and returns the value of the first source that knows the key. Undefined: it was deleted. */
  #take(key: Uint8Array): Uint8Array | undefined {
    let isKnown = false;
    let value: Uint8Array | undefined;
    for (const table of this.#tables) {
      if (!table.key || compareBytes(table.key, key) !== 0) continue;
      if (!isKnown) value = table.value(this.#keysOnly ? NO_VALUE : undefined) ?? undefined;
      isKnown = true;
      table.advance();
    }
    if (this.#engine.key && compareBytes(this.#engine.key, key) === 0) {
      if (!isKnown) value = this.#keysOnly ? NO_VALUE : this.#engine.value();
      this.#engine.advance();
    }
    return value;
  }
}
