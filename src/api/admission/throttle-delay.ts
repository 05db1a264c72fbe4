import { invariant } from '../../base/invariant/index.ts';
import { REFUSAL_MS } from '../../base/timing/index.ts';
import { type EventLoop, REQUEST_OVERHEAD_BYTES, type Response } from './types.ts';

/** The number of throttling errors that each step sends without delay. That is 2000 a second. */
export const STEP_REFUSALS = 100;
const STEP_MS = 50;
/** The number for a saturated node. The retries could only be refused again, and would take time from the requests that it serves. */
const SATURATED_STEP_REFUSALS = 1;
/** After a stall, all refusals may be late at once. A turn of the event loop sends at most this many. */
const TURN_REFUSALS = 4 * STEP_REFUSALS;

type Timers = Pick<EventLoop, 'monotonic' | 'after'>;

interface DelayedResponse {
  readonly send: () => void;
  readonly since: number;
  readonly bytes: number;
}

/** Whether the reply tells its client to slow down, because of an overload or a rate. */
export function isThrottling({ error }: Response): boolean {
  return error === 'ThrottlingException' || error === 'ProvisionedThroughputExceededException';
}

/**
 * Paces the replies that throttle clients (H6). Reading and refusing a request costs up to half as much as serving a small one. Clients
 * that try again at once would take all of the processor, and so keep up the overload. While its refusal is held, a client sends nothing.
 */
export class ThrottleDelay {
  readonly #loop: Timers;
  readonly #bytesMax: number;
  readonly #isSaturated: (now: number) => boolean;
  #held: DelayedResponse[] = [];
  #bytes = 0;
  #leftInStep = 0;
  #hasTimer = false;

  constructor(loop: Timers, bytesMax: number, isSaturated: (now: number) => boolean) {
    this.#isSaturated = isSaturated;
    this.#bytesMax = bytesMax;
    this.#loop = loop;
  }

  /** Calls `send`, at once or up to `REFUSAL_MS` after the time `since`, at which the request was read. `bodyBytes` stay in memory until then. */
  pace(send: () => void, since: number, bodyBytes = 0): void {
    if (!this.#hasTimer) this.#beginStep(this.#loop.monotonic());
    const bytes = bodyBytes + REQUEST_OVERHEAD_BYTES;
    if (this.#leftInStep-- > 0 || this.#bytes + bytes > this.#bytesMax) send();
    else {
      this.#bytes += bytes;
      this.#held.push({ send, since, bytes });
    }
  }

  #beginStep(now: number, ms = STEP_MS): void {
    this.#leftInStep = this.#isSaturated(now) ? SATURATED_STEP_REFUSALS : STEP_REFUSALS;
    this.#hasTimer = true;
    this.#loop.after(ms, () => this.#step());
  }

  #step(): void {
    this.#hasTimer = false;
    if (this.#held.length === 0) return;
    const now = this.#loop.monotonic();
    const isLate = ({ since }: DelayedResponse) => now - since >= REFUSAL_MS;
    const late = this.#held.filter(isLate);
    const due = late.splice(0, TURN_REFUSALS);
    this.#held = late.concat(this.#held.filter((one) => !isLate(one)));
    this.#beginStep(now, late.length > 0 ? 0 : STEP_MS);
    due.push(...this.#held.splice(0, Math.max(0, this.#leftInStep - due.length)));
    this.#leftInStep -= due.length;
    for (const { send, bytes } of due) {
      this.#bytes -= bytes;
      invariant(this.#bytes >= 0, 'more refusals were sent than were held');
      send();
    }
  }
}
