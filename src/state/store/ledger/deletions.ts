import type { StoragePlace } from '../../item/index.ts';

/** The number of slots that the partition keys of a group share. Must be a power of two. */
const SLOTS = 256;

/**
 * Knows up to which entry of the log an item may have been deleted. A transaction that finds no item twice needs this to know that there
 * was none in between (T5). It is not part of the replicated state: a replica that does not know names a later entry, which is safe.
 */
export class DeletionWatermarks {
  #slots: Float64Array | undefined;
  #anywhere = 0;

  note({ hash }: StoragePlace, index: number): void {
    this.#slots ??= new Float64Array(SLOTS);
    this.#slots[hash.low & (SLOTS - 1)] = index;
  }

  /** Any item may have been deleted up to this entry, because the state was restored or a shard has come from another group. */
  noteAnywhere(index: number): void {
    this.#anywhere = index;
  }

  last({ hash }: StoragePlace): number {
    return Math.max(this.#anywhere, this.#slots?.[hash.low & (SLOTS - 1)] ?? 0);
  }
}
