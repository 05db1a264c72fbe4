import { backoffMs } from '../../base/budgets/index.ts';

/** The functions that a client needs from Node.js or from a browser. */
export interface Host {
  /** A monotonic time in milliseconds. */
  now(): number;
  /** The time of day in milliseconds since the Unix epoch. */
  wall(): number;
  /** Ends early, or rejects, if the signal is aborted. */
  pause(ms: number, signal?: AbortSignal): Promise<void>;
  /** Returns 16 random bytes in hexadecimal digits. */
  newId(): string;
}

/** How often, and after which pauses, something is tried again. */
export interface Retries {
  /** The pauses double from the first to the longest. */
  readonly pauseMsFirst: number;
  readonly pauseMsMax: number;
  /** The limits on the number of attempts and on their total time. By default there is no such limit. */
  readonly attemptsMax?: number;
  readonly waitMsMax?: number;
  /** Once it is aborted, nothing is tried again. */
  readonly stopping?: AbortSignal | undefined;
  /** Gets each error after which a call is repeated. */
  readonly onRetry?: (error: Error) => void;
}

/** The pauses between the attempts at one thing. */
export class Backoff {
  readonly #retries: Retries;
  readonly #host: Host;
  readonly #began: number;
  #attempts = 0;

  constructor(retries: Retries, host: Host) {
    this.#retries = retries;
    this.#host = host;
    this.#began = host.now();
  }

  /** Call it after a failed attempt. Resolves with false, without a pause, if that was the last one. */
  async pause(): Promise<boolean> {
    const { pauseMsFirst, pauseMsMax, attemptsMax, waitMsMax, stopping } = this.#retries;
    const isLate = waitMsMax !== undefined && this.#host.now() - this.#began >= waitMsMax;
    if (++this.#attempts === attemptsMax || isLate || stopping?.aborted) return false;
    const ms = backoffMs(this.#attempts - 1, pauseMsFirst, pauseMsMax);
    // Calls that were throttled together must not come back together.
    await this.#host.pause(ms * (0.75 + Math.random() / 2), stopping);
    return true;
  }
}
