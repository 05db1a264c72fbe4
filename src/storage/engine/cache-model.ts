import { toLatin1 } from '../../base/bytes/index.ts';

export interface CacheModelOptions {
  /** The number of records that fit into memory. */
  readonly records: number;
  /** Calls back asynchronously when a disk read has completed. */
  readonly read: (done: () => void) => void;
  /** Called for each cache miss. A real engine would block its event loop on a disk read. */
  readonly onBlocked?: (() => void) | undefined;
}

/** The maximum number of reads in flight, which equals the number of fetch threads of the LMDB engine. */
const DEPTH = 16;

/**
 * The page cache of a `MemoryEngine` that is larger than its memory. Each key has a page of its own, even if it has no record. The
 * least recently used pages are evicted.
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
    const name = toLatin1(key);
    const wasResident = this.#resident.delete(name);
    this.#resident.add(name);
    if (this.#resident.size > this.#options.records) {
      this.#resident.delete(this.#resident.values().next().value as string);
    }
    return wasResident;
  }

  /** Loads keys into the cache with one disk read. `keys` is evaluated when the read completes. */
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
