import { performance } from '../timers/index.ts';

/** Asking the system costs some microseconds. */
const SAMPLE_MS = 5;
const PERIOD_MS = 1_000;
/** Fewer faults in a period delay the node less than fetching everything would. A page of LMDB is two of them. */
const FAULTS_MIN = 4;
/** The share of fetches that must have waited for the disk. Some seem to have done so only because their thread was preempted. */
const SLOW_SHARE_MIN = 1 / 16;

/**
 * Finds out whether reads go to the disk, so that data in memory does not pay for prefetching. The engine turns cold when the process
 * has major page faults. Prefetching prevents these, so it stays cold as long as fetches are slow, too.
 */
export class ColdDetector {
  readonly #faults: () => number;
  readonly #now: () => number;
  #isCold = false;
  #sampledAt = Number.NEGATIVE_INFINITY;
  #periodAt: number;
  #faultsBefore: number;
  #fetches = 0;
  #slow = 0;

  constructor(
    faults = () => process.resourceUsage().majorPageFault,
    now = () => performance.now(),
  ) {
    this.#faults = faults;
    this.#now = now;
    this.#periodAt = now();
    this.#faultsBefore = faults();
  }

  get isCold(): boolean {
    const now = this.#now();
    const isDue = this.#isCold
      ? now - this.#periodAt >= PERIOD_MS
      : now - this.#sampledAt >= SAMPLE_MS;
    if (isDue) this.#sample(now);
    return this.#isCold;
  }

  fetched(wasSlow: boolean): void {
    this.#fetches++;
    if (wasSlow) this.#slow++;
  }

  #sample(now: number): void {
    this.#sampledAt = now;
    const faults = this.#faults();
    const hasFaults = faults - this.#faultsBefore >= FAULTS_MIN;
    this.#isCold ||= hasFaults;
    if (now - this.#periodAt < PERIOD_MS) return;
    this.#isCold = hasFaults || this.#slow > SLOW_SHARE_MIN * this.#fetches;
    this.#periodAt = now;
    this.#faultsBefore = faults;
    this.#fetches = 0;
    this.#slow = 0;
  }
}
