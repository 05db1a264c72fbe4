/**
 * While items are skipped, the oldest ones are retried every `retryMs`. A pass visits at most `passFactor` times the items that the outbox
 * had after its first step.
 */
const LIMITS = { retryMs: 500, passFactor: 2 };

/** The numbers of items that a step has read, and that some index has not applied afterwards. */
export interface StepItems {
  readonly visited: number;
  readonly left: number;
}

/**
 * Chooses where the next step begins in a table's outbox. Items that an index has not applied are skipped, so that they do not block the
 * later ones. Under steady writes the end of the outbox is never reached, so each pass is bounded, and the oldest items are retried during it (Q3).
 */
export class OutboxCursor {
  #skipped = 0;
  /** The number of items that this pass may still visit. */
  #allowance = 0;
  #isRetry = false;
  #retryAt = 0;

  get isAtStart(): boolean {
    return this.#skipped === 0;
  }

  /** Returns the number of items that the next step skips. While a reader waits (D3), every second step is a retry. */
  next(now: number, isAwaited: boolean): number {
    this.#isRetry = !this.#isRetry && !this.isAtStart && (isAwaited || now >= this.#retryAt);
    if (!this.#isRetry && !this.isAtStart) return this.#skipped;
    this.#retryAt = now + LIMITS.retryMs;
    return 0;
  }

  /** Must be called after each step, with the number of items that the outbox has now. */
  advance({ visited, left }: StepItems, items: number): void {
    if (this.#isRetry) {
      if (left === 0) this.#skipped = 0;
      return;
    }
    this.#allowance = this.isAtStart ? LIMITS.passFactor * items : this.#allowance - visited;
    this.#skipped += left;
    if (this.#skipped >= items || this.#allowance <= 0) this.#skipped = 0;
  }
}
