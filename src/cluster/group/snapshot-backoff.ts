import type { Clock, Random } from '../../base/ports/index.ts';

/** The pause after a snapshot that did not fit, in milliseconds. It triples each time, and up to a half is added at random. */
const PAUSE_MS = 5_000;
const PAUSE_MS_MAX = 300_000;
/** The backoff ends once the free space has grown by this factor since the snapshot failed. */
const MORE_SPACE = 1.25;

/** Decides when a replica tries again to install a snapshot that did not fit on its disk (L4). Each attempt fills the disk for nothing. */
export class SnapshotBackoff {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #random: Random;
  #pauseMs = PAUSE_MS;
  #retryAt = 0;
  #tooFewBytes = 0;

  constructor(clock: Pick<Clock, 'monotonic'>, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** `freeBytes` is the free space at the beginning of the attempt. */
  failed(freeBytes: number): void {
    // Two snapshots that fit only one at a time must not always begin together.
    const jitter = this.#random.uint32() % (this.#pauseMs / 2);
    this.#retryAt = this.#clock.monotonic() + this.#pauseMs + jitter;
    this.#pauseMs = Math.min(3 * this.#pauseMs, PAUSE_MS_MAX);
    this.#tooFewBytes = Math.max(this.#tooFewBytes, freeBytes);
  }

  isDue(freeBytes: number): boolean {
    return this.#clock.monotonic() >= this.#retryAt || freeBytes > MORE_SPACE * this.#tooFewBytes;
  }
}
