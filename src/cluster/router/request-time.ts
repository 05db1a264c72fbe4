import type { Clock, Timer } from '../../base/ports/index.ts';

/**
 * Another clock must be ahead of the monotonic clock by this many milliseconds, plus this fraction of the time since both were last
 * read, before the difference counts as missed time. Two clocks that work never differ that much.
 */
const DIFFERENCE_MIN_MS = 1_000;
const DIFFERENCE_PART = 1 / 4;

/**
 * The time that passes for the client of a request.
 *
 * The monotonic clock stops while a machine is suspended. After that, an old request would
 * still have all of its time left, although its client gave up long ago, sent it to another node
 * and has written newer data since. Therefore this class also reads the wall clock, and the clocks
 * that {@link compare} is given. If one of them is ahead, the difference is added to the age of all
 * requests in flight. If an operator only sets the wall clock, these requests are tried again. No
 * request ever gets more time.
 */
export class RequestTime {
  readonly #clock: Clock;
  #missedMs = 0;
  #monotonic: number;
  #wall: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#monotonic = clock.monotonic();
    this.#wall = clock.wall();
  }

  /** Milliseconds from an arbitrary origin. Never goes back. */
  now(): number {
    const monotonic = this.#clock.monotonic();
    const wall = this.#clock.wall();
    const passedMs = monotonic - this.#monotonic;
    const wallPassedMs = wall - this.#wall;
    this.#monotonic = monotonic;
    this.#wall = wall;
    this.compare(passedMs, wallPassedMs);
    return monotonic + this.#missedMs;
  }

  /** The monotonic clock itself: the time that has passed for this process. */
  monotonic(): number {
    return this.#clock.monotonic();
  }

  /**
   * The sum of all missed times. When it grows, times that were computed from the monotonic clock
   * before are void.
   */
  get missedMs(): number {
    return this.#missedMs;
  }

  /**
   * Takes a measurement of another clock: it advanced by `otherMs` while the monotonic clock
   * advanced by `passedMs`.
   */
  compare(passedMs: number, otherMs: number): void {
    const missedMs = otherMs - passedMs;
    if (missedMs > DIFFERENCE_MIN_MS + DIFFERENCE_PART * passedMs) this.#missedMs += missedMs;
  }

  /** Works like `Clock.after`. */
  after(delayMs: number, callback: () => void): Timer {
    return this.#clock.after(delayMs, callback);
  }
}
