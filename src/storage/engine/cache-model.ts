import { nameOf } from '../../base/bytes/index.ts';

export interface CacheModelOptions {
  /** The number of records that fit into memory. */
  readonly records: number;
  /** Calls back when a read of the disk has ended, never within the call. */
  readonly read: (done: () => void) => void;
  /** Called for each record that is read although it is not in memory. A real engine would stop its event loop for a read of the disk. */
  readonly onBlocked?: (() => void) | undefined;
}

/** As many reads are in flight as LMDB's engine has threads for them. */
const DEPTH = 16;

/**
 * The page cache of a `MemoryEngine` that is larger than its memory. Each key has a page of its own, also if it has no record. The pages
 * that were used longest ago are evicted.
 */
export class CacheModel {
  readonly #options: CacheModelOptions;
  readonly #resident = new Set<string>();
  readonly #waiting: (() => void)[] = [];
  #inFlight = 0;

  constructor(options: CacheModelOptions) {
    this.#options = options;
  }

  /** Must be called for each key that is read. */
  read(key: Uint8Array): void {
    if (!this.keep(key)) this.#options.onBlocked?.();
  }

  /** Brings a key into memory. Returns whether it was there. */
  keep(key: Uint8Array): boolean {
    const name = nameOf(key);
    const wasResident = this.#resident.delete(name);
    this.#resident.add(name);
    if (this.#resident.size > this.#options.records) {
      this.#resident.delete(this.#resident.values().next().value as string);
    }
    return wasResident;
  }

  /** Brings keys into memory with one read of the disk. They are determined when it ends. */
  fetch(keys: () => Iterable<Uint8Array>, done: () => void): void {
    const start = () => {
      this.#inFlight++;
      this.#options.read(() => {
        this.#inFlight--;
        for (const key of keys()) this.keep(key);
        this.#waiting.shift()?.();
        done();
      });
    };
    if (this.#inFlight < DEPTH) start();
    else this.#waiting.push(start);
  }
}
