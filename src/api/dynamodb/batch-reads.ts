import { MAX_ITEM_BYTES } from '../../state/item/index.ts';

/** The memory reserved for a small or missing item. */
const ITEM_BYTES_MIN = 1024;
/** A batch of such items is no larger than a page of Query, and is never cut short. */
const SMALL_BYTES = 10 * 1024;
const TABLES_MAX = 1024;

/**
 * Bounds the items that the BatchGetItem requests of one endpoint hold in memory (Q1). A request of 2 KB may read 40 MB, so it reads in
 * waves, and reserves for each key as much as the largest item had that the last wave read from the table.
 */
export class BatchReads {
  readonly #itemBytes = new Map<number, number>();
  /** Negative if items were larger than expected. */
  #freeBytes: number;

  constructor(budgetBytes: number) {
    this.#freeBytes = budgetBytes;
  }

  hasRoomFor(itemBytes: number): boolean {
    return itemBytes <= Math.max(SMALL_BYTES, this.#freeBytes);
  }

  expectedBytes(table: number): number {
    return this.#itemBytes.get(table) ?? MAX_ITEM_BYTES;
  }

  /** Negative bytes give a reservation back. */
  reserve(bytes: number): void {
    this.#freeBytes -= bytes;
  }

  learn(table: number, largestBytes: number): void {
    if (this.#itemBytes.size >= TABLES_MAX && !this.#itemBytes.has(table)) this.#itemBytes.clear();
    this.#itemBytes.set(table, Math.max(ITEM_BYTES_MIN, largestBytes));
  }
}
