/** A pending callback of a {@link Clock}. */
export interface Timer {
  /** Cancels the callback. Does nothing if it has run or was cancelled already. */
  cancel(): void;
}

/** The time as one node sees it. */
export interface Clock {
  /** Monotonic time in milliseconds, with fractions, from an arbitrary origin. Never goes back. */
  monotonic(): number;
  /** Wall time in milliseconds since the Unix epoch. It may jump in both directions, so it must not be used to measure durations. */
  wall(): number;
  /** Calls back once, after at least `delayMs`. */
  after(delayMs: number, callback: () => void): Timer;
  /**
   * Calls back when all events that are ready now have been handled: the sockets of this turn of the event loop have been read, and
   * the loop has not waited again. Work that is collected during a turn (log batches, frames) is sent then.
   *
   * With 2 as `turns`, it calls back at the end of the next turn, which follows at once even if there are no events.
   */
  endOfTurn(callback: () => void, turns?: 1 | 2): void;
}

/** Two times of day that differ by no more than this count as the same, in milliseconds. */
export const CLOCK_SKEW_MS = 5_000;
/** A stored time that is further ahead of the cluster's time than this comes from a wrong clock, and is not waited for. */
export const CLOCK_ERROR_MS = 60_000;

/** Resolves after `delayMs`. */
export function wait(clock: Pick<Clock, 'after'>, delayMs: number): Promise<void> {
  return new Promise((resolve) => {
    clock.after(delayMs, resolve);
  });
}
