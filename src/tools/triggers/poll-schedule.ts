import { TokenBucket } from '../../base/budgets/index.ts';
import type { StreamRecord } from '../../public-types.ts';

/** The pause after an empty page doubles between these, in milliseconds. Lambda polls four times a second. */
const PAUSE_MS_MIN = 15;
const PAUSE_MS_MAX = 250;
const BURST_POLLS = 40;
/** A page of either size may be part of a backlog, and is worth its checkpoint. */
const LARGE_PAGE = { records: 100, bytes: 128 * 1024 };

type Page = readonly { readonly dynamodb: Pick<StreamRecord['dynamodb'], 'SizeBytes'> }[];

/**
 * Decides when a shard is read again. Occasional records and backlogs are read at once. A steady trickle would cost several reads and a
 * checkpoint for each record, which is more than the write that caused it. A rate limit therefore collects it into batches.
 */
export class PollSchedule {
  readonly #polls: TokenBucket | undefined;
  #backoffMs = PAUSE_MS_MIN;

  constructor(isRateLimited: boolean) {
    if (isRateLimited) this.#polls = new TokenBucket(0, Number.NEGATIVE_INFINITY);
  }

  /** Returns the pause in milliseconds after a page whose records were done at the monotonic time `now`. */
  pauseAfter(page: Page, now: number): number {
    const backoffMs = page.length > 0 ? 0 : this.#backoffMs;
    this.#backoffMs = Math.max(PAUSE_MS_MIN, Math.min(2 * backoffMs, PAUSE_MS_MAX));
    // The polls of an idle shard are free, so that it regains its burst.
    if (!this.#polls || backoffMs === PAUSE_MS_MAX || isLarge(page)) return backoffMs;
    const tokens = this.#polls.refill(now, 1000 / PAUSE_MS_MAX, BURST_POLLS) - 1;
    this.#polls.tokens = tokens;
    return Math.max(backoffMs, -tokens * PAUSE_MS_MAX);
  }
}

function isLarge(page: Page): boolean {
  const bytes = page.reduce((sum, { dynamodb }) => sum + dynamodb.SizeBytes, 0);
  return page.length >= LARGE_PAGE.records || bytes >= LARGE_PAGE.bytes;
}
