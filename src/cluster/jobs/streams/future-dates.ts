import { CLOCK_ERROR_MS, type Clock } from '../../../base/ports/index.ts';

/**
 * Uses the monotonic clock to age data that a wrong clock has dated in the future, so that it is not retained until that date (Y5).
 * Nothing is deleted early, even if it is the current time that is wrong.
 */
export class FutureDates {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #lifeMs: number;
  /** When each date was first seen to lie in the future. */
  #seenAt = new Map<number, number>();

  constructor(clock: Pick<Clock, 'monotonic'>, lifeMs: number) {
    this.#clock = clock;
    this.#lifeMs = lifeMs;
  }

  /** Given all current dates, returns those that have been in the future for a whole retention period. */
  outlived(dates: readonly number[], now: number): number[] {
    const at = this.#clock.monotonic();
    const known = this.#seenAt;
    const future = dates.filter((date) => date > now + CLOCK_ERROR_MS);
    this.#seenAt = new Map(future.map((date) => [date, known.get(date) ?? at]));
    return [...this.#seenAt].flatMap(([date, since]) => (at - since >= this.#lifeMs ? date : []));
  }
}
