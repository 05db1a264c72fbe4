import { randomInt } from 'node:crypto';
import { performance } from '../../platform/timers/index.ts';
import { pause } from './waiting.ts';

/** How often, and after which pauses, something is tried again. */
export interface Retries {
  /** The pauses double from the first to the longest. */
  readonly pauseMsFirst: number;
  readonly pauseMsMax: number;
  /** It is given up after so many attempts, or after so much time. By default there is no such limit. */
  readonly attemptsMax?: number;
  readonly waitMsMax?: number;
  /** Once it is aborted, nothing is tried again. */
  readonly stopping?: AbortSignal;
  /** Gets each error after which a call is repeated. */
  readonly onRetry?: (error: Error) => void;
}

/** The pauses between the attempts at one thing. */
export class Backoff {
  readonly #retries: Retries;
  readonly #began = performance.now();
  #attempts = 0;

  constructor(retries: Retries) {
    this.#retries = retries;
  }

  /** Call it after a failed attempt. Resolves with false, without a pause, if that was the last one. */
  async pause(): Promise<boolean> {
    const { pauseMsFirst, pauseMsMax, attemptsMax, waitMsMax, stopping } = this.#retries;
    const isLate = waitMsMax !== undefined && performance.now() - this.#began >= waitMsMax;
    if (++this.#attempts === attemptsMax || isLate || stopping?.aborted) return false;
    const ms = Math.min(pauseMsFirst * 2 ** (this.#attempts - 1), pauseMsMax);
    // Calls that were throttled together must not come back together.
    await pause((ms * randomInt(75, 126)) / 100, stopping);
    return true;
  }
}
