import { TOOL_TIMEOUT_MS } from '../../base/timing/index.ts';
import { afterResponses, type Timers } from './timers.ts';

/** The slowest line that is waited for has 128 kbit/s. A node reads a request for a minute at most. */
const BYTES_PER_MS_MIN = 16;
const TRANSFER_MS_MAX = 60_000;

/** Smaller requests have not held up any other. */
const PROGRESS_BYTES = 4_096;

interface Pending {
  readonly bytes: number;
  restart(): void;
}

/**
 * The timeouts of requests that share a line. A request has time for all bytes that are ahead of it, and its timeout restarts whenever an
 * earlier request is answered. Later requests do not count, since they could hide a dead connection for ever.
 */
export class ProgressTimeouts {
  readonly #timers: Pick<Timers, 'after'>;
  /** Oldest first. */
  readonly #pending: Pending[] = [];

  constructor(timers: Pick<Timers, 'after'>) {
    this.#timers = timers;
  }

  async run<Result>(
    bytes: number,
    request: (timeout: AbortController) => Promise<Result>,
  ): Promise<Result> {
    const timeout = new AbortController();
    const ahead = this.#pending.reduce((sum, one) => sum + one.bytes, bytes);
    const limitMs = TOOL_TIMEOUT_MS + Math.min(ahead / BYTES_PER_MS_MIN, TRANSFER_MS_MAX);
    let cancel = () => {};
    const restart = () => {
      cancel();
      cancel = afterResponses(this.#timers, limitMs, () =>
        timeout.abort(new Error(`timed out after ${Math.round(limitMs / 1000)} s`)),
      );
    };
    const own = { bytes, restart };
    this.#pending.push(own);
    restart();
    try {
      const result = await request(timeout);
      if (bytes >= PROGRESS_BYTES)
        for (const later of this.#pending.slice(this.#pending.indexOf(own) + 1)) later.restart();
      return result;
    } finally {
      cancel();
      this.#pending.splice(this.#pending.indexOf(own), 1);
    }
  }
}
