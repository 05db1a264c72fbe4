import type { Clock } from '../../base/ports/index.ts';
import { FENCE_MS } from '../../base/timing/index.ts';

const POLL_MS = 500;

/**
 * Notices that a process was frozen, and fences the connections that it had before (S9). There is no way to know how long a request has
 * waited in a socket, so that none of their requests is executed.
 *
 * A process can be frozen between any two instructions, and may read its sockets before its timers run. Every check therefore reads the time
 * itself. The timer only keeps an idle process from looking like a frozen one.
 */
export class Fence {
  readonly #now: () => number;
  readonly #listeners: ((missedMs: number) => void)[] = [];
  #checkedAt: number;
  #epoch = 0;

  /** `now` must include the time that the monotonic clock is known to have missed. */
  constructor(now: () => number) {
    this.#now = now;
    this.#checkedAt = now();
  }

  /** Checks the time regularly until `isStopped` returns true. */
  poll(clock: Pick<Clock, 'after'>, isStopped: () => boolean): void {
    clock.after(POLL_MS, () => {
      if (isStopped()) return;
      this.check();
      this.poll(clock, isStopped);
    });
  }

  /** The listener must close all connections, including those that wait to be accepted. */
  onRaised(listener: (missedMs: number) => void): void {
    this.#listeners.push(listener);
  }

  /** Raises the fence if the process has missed too much time since the last check. */
  check(): void {
    const now = this.#now();
    const missedMs = now - this.#checkedAt;
    this.#checkedAt = now;
    if (missedMs <= FENCE_MS) return;
    this.#epoch++;
    for (const listener of this.#listeners) listener(missedMs);
  }

  /** Must be called for each new connection. The result says whether that connection is fenced by now. */
  register(): () => boolean {
    const epoch = this.#epoch;
    return () => {
      this.check();
      return epoch !== this.#epoch;
    };
  }
}
