import { invariant } from '../../base/invariant/index.ts';
import { type EventLoop, REQUEST_OVERHEAD_BYTES, type Response } from './types.ts';

/** The number of throttling errors that each step sends without delay. That is 2000 a second, which take about a twentieth of a core. */
export const STEP_REFUSALS = 100;
const STEP_MS = 50;
/** A refusal is not held for longer than a request may wait in an overload. */
const HELD_MS_MAX = 1_000;

type Timers = Pick<EventLoop, 'monotonic' | 'after'>;

interface Held {
  readonly send: () => void;
  readonly since: number;
  readonly bytes: number;
}

/** Whether the reply tells its client to slow down, because of an overload or a rate. */
export function isThrottling({ error }: Response): boolean {
  return error === 'ThrottlingException' || error === 'ProvisionedThroughputExceededException';
}

/**
 * Paces the replies that throttle clients (H6). Reading and refusing a request costs half as much as serving a small one. Clients that
 * try again at once would take all of the processor, and so keep up the overload. While its refusal is held, a client sends nothing.
 */
export class ThrottleDelay {
  readonly #loop: Timers;
  readonly #bytesMax: number;
  /** Oldest first. */
  readonly #held: Held[] = [];
  #bytes = 0;
  #sentInStep = 0;
  #hasTimer = false;

  constructor(loop: Timers, bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#loop = loop;
  }

  /** Calls `send`, at once or within about a second. `bodyBytes` stay in memory until then. */
  pace(send: () => void, bodyBytes = 0): void {
    this.#awaitStep();
    const bytes = bodyBytes + REQUEST_OVERHEAD_BYTES;
    if (this.#sentInStep < STEP_REFUSALS || this.#bytes + bytes > this.#bytesMax) {
      this.#sentInStep++;
      send();
    } else {
      this.#bytes += bytes;
      this.#held.push({ send, since: this.#loop.monotonic(), bytes });
    }
  }

  #awaitStep(): void {
    if (this.#hasTimer) return;
    this.#hasTimer = true;
    this.#loop.after(STEP_MS, () => this.#step());
  }

  #step(): void {
    const now = this.#loop.monotonic();
    const late = this.#held.findLastIndex(({ since }) => now - since >= HELD_MS_MAX) + 1;
    const due = this.#held.splice(0, Math.max(late, STEP_REFUSALS));
    this.#sentInStep = due.length;
    this.#hasTimer = false;
    if (due.length > 0) this.#awaitStep();
    for (const { send, bytes } of due) {
      this.#bytes -= bytes;
      invariant(this.#bytes >= 0, 'more refusals were sent than were held');
      send();
    }
  }
}
