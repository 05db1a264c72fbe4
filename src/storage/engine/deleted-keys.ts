/** A read in slices skips at most this many deleted keys in one slice, which takes less than 5 ms (E7). */
export const SLICE_DELETED_MAX = 2_000;

/** A memtable is flushed when it has this many deleted keys. */
const DELETED_MAX = 20_000;
/** A flush costs about as much as skipping this many deleted keys, which may be a few keys many times, as in a queue. */
const PASSED_MAX = 100_000;
/** A memtable is flushed when the number of its deleted keys has not changed for this long. */
export const QUIET_MS = 5_000;
/** Skipping fewer keys than this costs less than a request does, and is not worth a flush. */
const QUIET_DELETED_MIN = 100;

/**
 * Decides when the deleted keys of a memtable need a flush. They are too small to fill the memtable, and range scans have to skip
 * them one by one until they are flushed. `deleted` is always their number in the active memtable.
 */
export class DeletedKeys {
  #passed = 0;
  #seen = 0;
  #seenSince = 0;
  #isQuiet = false;

  /** Records that a range scan has skipped this number of deleted keys. */
  pass(keys: number): void {
    this.#passed += keys;
  }

  /** `now` is in milliseconds. */
  tick(deleted: number, now: number): void {
    if (deleted !== this.#seen) this.#seenSince = now;
    this.#seen = deleted;
    this.#isQuiet = deleted >= QUIET_DELETED_MIN && now - this.#seenSince >= QUIET_MS;
  }

  /** The relative cost of the deleted keys. At 1 or more, they need a flush. */
  pressure(deleted: number): number {
    return Math.max(deleted / DELETED_MAX, this.#passed / PASSED_MAX);
  }

  needFlush(deleted: number): boolean {
    return deleted > 0 && (this.#isQuiet || this.pressure(deleted) >= 1);
  }
}
