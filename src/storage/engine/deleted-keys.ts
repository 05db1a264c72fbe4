/** A read in slices passes at most this many deleted keys in one slice, which takes less than 5 ms (E7). */
export const SLICE_DELETED_MAX = 2_000;

/** A memtable is flushed when it has this many deleted keys. */
const DELETED_MAX = 20_000;
/** A flush costs about as much as passing this many keys, which may be a few keys many times, as in a queue. */
const PASSED_MAX = 100_000;
/** A memtable is flushed when the number of its deleted keys has not changed for this long. */
const QUIET_MS = 5_000;
/** To pass fewer keys costs less than a request does, which is not worth a flush. */
const QUIET_DELETED_MIN = 100;

/**
 * Decides when the deleted keys of a memtable need a flush. They are too small to fill the memtable, and ranges have to pass them one by one
 * until they are flushed. `deleted` is always their number in the active memtable.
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

  /** From 1 on, they cost too much. */
  pressure(deleted: number): number {
    return Math.max(deleted / DELETED_MAX, this.#passed / PASSED_MAX);
  }

  needFlush(deleted: number): boolean {
    return deleted > 0 && (this.#isQuiet || this.pressure(deleted) >= 1);
  }
}
