import { Cursor, LentRecord } from './cursor.ts';
import type { MemtableCursor } from './memtable.ts';
import { lendPoisonable } from './poisoned-buffers.ts';
import type { SpaceCursor } from './space-cursor.ts';
import type { WorkCounter } from './work.ts';

export interface MergedOptions {
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  readonly work: WorkCounter;
  /** See `Engine`. */
  readonly poisonsBuffers: boolean;
  /** See `StateRange`. */
  readonly deletedMax: number;
  /** Called once, at the end of the range or by `close`, with the number of deleted keys that were skipped. */
  readonly onClose: (passed: number) => void;
}

/**
 * Reads memtables and a space of the engine as one range. If several have the same key, the first table that has it wins. Keys are
 * merged first, and only the winning value is read.
 */
export class MergedCursor extends Cursor {
  readonly #tables: readonly MemtableCursor[];
  readonly #engine: SpaceCursor;
  readonly #sign: number;
  readonly #onClose: (passed: number) => void;
  readonly #deletedMax: number;
  readonly #keysOnly: boolean;
  readonly #work: WorkCounter;
  readonly #poisonsBuffers: boolean;
  /** The record that is lent from a memtable. */
  readonly #record = new LentRecord();
  #passed = 0;
  #open = true;

  constructor(
    tables: readonly MemtableCursor[],
    engine: SpaceCursor,
    { reverse, keysOnly, work, deletedMax, poisonsBuffers, onClose }: MergedOptions,
  ) {
    super();
    this.#poisonsBuffers = poisonsBuffers;
    this.#tables = tables;
    this.#engine = engine;
    this.#sign = reverse ? -1 : 1;
    this.#deletedMax = deletedMax;
    this.#keysOnly = keysOnly;
    this.#work = work;
    this.#onClose = onClose;
  }

  lend(): LentRecord | undefined {
    const record = this.#record;
    while (this.#open) {
      const stored = this.#engine.peek();
      const table = this.#firstTable();
      const order = stored && table?.head ? this.#sign * stored.compare(table.head) : -1;
      if (stored && order < 0) return this.#counted(this.#engine.take(stored));
      if (!table) break;
      const isLive = table.lendTo(record);
      for (const other of this.#tables)
        if (other === table || other.head?.compare(record) === 0) other.advance();
      if (stored && order === 0) this.#engine.skip(stored);
      // The caller may read other keys before this record is returned.
      else if (isLive) stored?.detach();
      if (isLive) return this.#counted(this.#fromTable(record));
      this.#work.keys++;
      if (++this.#passed < this.#deletedMax) continue;
      this.pausedAt = record.key();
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

  /** The table whose key comes first, or the newest of several. */
  #firstTable(): MemtableCursor | undefined {
    let first: MemtableCursor | undefined;
    for (const table of this.#tables)
      if (table.head && (!first?.head || this.#sign * table.head.compare(first.head) < 0))
        first = table;
    return first;
  }

  #fromTable(record: LentRecord): LentRecord {
    if (this.#keysOnly) record.end = record.start;
    if (!this.#poisonsBuffers) return record;
    const { keys, keyStart, keyEnd, bytes, start, end } = record;
    return lendPoisonable(record, keys.subarray(keyStart, keyEnd), bytes.subarray(start, end));
  }

  #counted(record: LentRecord): LentRecord {
    this.#work.keys++;
    this.#work.bytes += record.end - record.start;
    return record;
  }
}
