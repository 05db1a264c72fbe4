import type { RequestClass } from './classes.ts';
import type { Arrival, EventLoop, Responder, Response } from './types.ts';

/** So many small requests fill the batches of log and network. More would only make each other late. */
export const IN_FLIGHT_MAX = 1024;
/** Requests that begin within this time stop counting together, which saves a timer for each. */
export const COHORT_MS = 250;
/**
 * In an overload, refusals take much of the processor, and the usual number would be late. Then only
 * as many are in flight as are answered in this time (Little's law), but no fewer than the minimum.
 */
const PACE_MS = 400;
const PACED_MIN = 128;
const IDLE_SHARE = 0.6;

interface Cohort {
  readonly since: number;
  weight: number;
}

/** Limits the requests of one class that have begun and have no response yet. */
export class ConcurrencyLimiter {
  readonly #class: RequestClass;
  readonly #loop: Pick<EventLoop, 'idleMs'>;
  readonly #onAnswer: () => void;
  /** Oldest first. */
  readonly #cohorts: Cohort[] = [];
  /** The measurement of the pace that is going on, and the limit that the last one gave. */
  #period = { since: 0, idleMs: 0, answered: 0, requests: 0 };
  #paced = IN_FLIGHT_MAX;
  #requestsPerMs = 0;

  constructor(requestClass: RequestClass, loop: EventLoop, onAnswer: () => void) {
    this.#class = requestClass;
    this.#loop = loop;
    this.#onAnswer = onAnswer;
  }

  hasRoom(now: number, isOverloaded: boolean): boolean {
    if (now - this.#period.since >= PACE_MS) this.#measure(now);
    const cohorts = this.#cohorts;
    const { countedMs } = this.#class;
    while (now - (cohorts[0]?.since ?? now) >= countedMs) cohorts.shift();
    let weight = 0;
    for (const cohort of cohorts) weight += cohort.weight;
    return weight < (isOverloaded ? this.#paced : IN_FLIGHT_MAX);
  }

  /** The requests that are answered in this time, at the recent pace. */
  answersWithin(ms: number): number {
    return this.#requestsPerMs * ms;
  }

  #measure(now: number): void {
    const { since, idleMs, answered, requests } = this.#period;
    this.#period = { since: now, idleMs: this.#loop.idleMs(), answered: 0, requests: 0 };
    this.#requestsPerMs = (this.#requestsPerMs + requests / (now - since)) / 2;
    // A node that is mostly idle waits for others, and fewer requests would not make them faster.
    const isIdle = this.#period.idleMs - idleMs > (now - since) * IDLE_SHARE;
    const fitting = isIdle ? 2 * this.#paced : (answered * PACE_MS) / (now - since);
    this.#paced = Math.min(IN_FLIGHT_MAX, Math.max(PACED_MIN, this.#paced / 2, fitting));
  }

  /** Counts a request until the returned responder is called, or the request is in backoff. */
  add(request: Arrival, responder: Responder, now: number): Responder {
    let cohort = this.#cohorts.at(-1);
    if (cohort === undefined || now - cohort.since >= COHORT_MS) {
      cohort = { since: now, weight: 0 };
      this.#cohorts.push(cohort);
    }
    const { weightMax, unitBytes } = this.#class;
    const weight = Math.min(weightMax, 1 + Math.floor(request.body.length / unitBytes));
    cohort.weight += weight;
    let counted = weight;
    const release = () => {
      cohort.weight -= counted;
      counted = 0;
      this.#onAnswer();
    };
    request.onBackoff = release;
    return {
      respond: (reply: Response) => {
        this.#period.answered += weight;
        this.#period.requests++;
        release();
        responder.respond(reply);
      },
    };
  }
}
