/** The share of the time that the threads must have waited for the disk, while there were jobs for at least this many milliseconds. */
const BUSY_SHARE = 0.6;
const WINDOW_MS = 20;
/** The threshold for a single thread. Even on a fast disk, a processor is idle while all requests wait for its one read. */
const LONE_BUSY_SHARE = 0.1;
/**
 * That threshold applies only from this number of reads on. A thread with many reads in flight reports only the long ones, and every disk
 * has a few of those.
 */
const LONE_READS_MIN = 8;
/**
 * A disk with a quota serves a burst of fast reads, and then stalls the next ones. Reads of this length count in full if others did
 * within the last half second. A single stall does not justify another thread.
 */
const STALL_MS = 20;
const RECURRING_MS = 500;
/**
 * The newest thread retires when it has not been needed for this long. The time grows with each retirement, so that a node starts
 * only a few thousand threads in a year: each of them leaks memory mappings (reader-pool.ts).
 */
const SURPLUS_MS = { first: 30_000, step: 5_000 };

/**
 * Decides whether another reader thread would help, or one less would do. A thread costs memory, and tens of milliseconds to start.
 * If the jobs wait for a processor and not for the disk, more threads only take time from the event loop.
 */
export class ReaderDemand {
  /** Since the last decision: for how long there were jobs, the most at once, and the times of those that went to the disk. */
  #activeMs = 0;
  #jobs = 0;
  #readsMs: number[] = [];
  #countedAt = 0;
  #stalledAt = Number.NEGATIVE_INFINITY;
  /** When the newest thread was last needed, or the one after it retired. */
  #neededAt = Number.POSITIVE_INFINITY;
  #surplusMs = SURPLUS_MS.first;

  /** Must be called when there is a job after there were none. */
  resume(now: number): void {
    this.#countedAt = now;
  }

  /** Counts a job that went to the disk. */
  count(readMs: number): void {
    this.#readsMs.push(readMs);
  }

  /** Must be called when results were collected. `jobs` is the number of those that were in flight before. */
  exceeds(threads: number, jobs: number, now: number): boolean {
    this.#activeMs += now - this.#countedAt;
    this.#countedAt = now;
    this.#jobs = Math.max(this.#jobs, jobs);
    if (this.#activeMs < WINDOW_MS) return false;
    // The time of a read may include the wait for a processor after it. The fast ones show what the disk takes.
    const reads = this.#readsMs.sort((a, b) => a - b);
    const stalledMs = reads.reduce((sum, ms) => (ms < STALL_MS ? sum : sum + ms), 0);
    const isRecurring = now - this.#stalledAt < RECURRING_MS;
    if (stalledMs > 0) this.#stalledAt = now;
    const usualMs = reads.length * (reads[reads.length >> 2] ?? 0);
    const diskMs = Math.max(usualMs, isRecurring ? stalledMs : 0);
    const wouldBeBusy = (count: number) => {
      const share = count === 1 && reads.length >= LONE_READS_MIN ? LONE_BUSY_SHARE : BUSY_SHARE;
      return this.#jobs > count && diskMs > share * count * this.#activeMs;
    };
    const isBusy = wouldBeBusy(threads);
    if (isBusy || wouldBeBusy(threads - 1)) this.#neededAt = now;
    this.#activeMs = 0;
    this.#jobs = 0;
    this.#readsMs = [];
    return isBusy;
  }

  /** Whether the newest thread should retire. If this returns true, the caller must retire it. */
  takeSurplus(threads: number, now: number): boolean {
    if (threads < 2 || now - this.#neededAt < this.#surplusMs) return false;
    this.#neededAt = now;
    this.#surplusMs += SURPLUS_MS.step;
    return true;
  }
}
