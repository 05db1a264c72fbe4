import type { Clock, Timer } from '../../base/ports/index.ts';

/**
 * The clock of one run of a node. A node that has stopped leaves timers behind, such as the deadlines of its requests. They would keep the
 * process alive for seconds, and fire when the test runner has torn down the test's environment.
 */
export class StoppableClock {
  readonly #timers = new Set<Timer>();
  #isStopped = false;

  wrap(clock: Clock): Clock {
    return { ...clock, after: (delayMs, callback) => this.#after(clock, delayMs, callback) };
  }

  /** Cancels all timers, including those that are set later. */
  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
  }

  #after(clock: Clock, delayMs: number, callback: () => void): Timer {
    if (this.#isStopped) return { cancel: () => {} };
    const timer = clock.after(delayMs, () => {
      this.#timers.delete(timer);
      callback();
    });
    this.#timers.add(timer);
    return {
      cancel: () => {
        this.#timers.delete(timer);
        timer.cancel();
      },
    };
  }
}
