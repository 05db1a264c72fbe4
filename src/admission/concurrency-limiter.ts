import type { RequestClass } from './classes.ts';
import type { EventLoop, Responder, Response } from './types.ts';

/** So many small requests fill the batches of log and network. More would only make each other late. */
export const IN_FLIGHT_MAX = 1024;
/** A request stops counting after this many times the usual latency, within the bounds of its class. */
const LATENCIES_COUNTED = 4;
/** Each response moves the usual latency by this part of the difference. */
const LATENCY_GAIN = 1 / 8;
/** Requests that begin within this part of the shortest counted time stop counting together, which saves a timer for each. */
const COHORT_SHARE = 1 / 4;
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
  readonly cohortMs: number;
  readonly #class: RequestClass;
  readonly #loop: Pick<EventLoop, 'monotonic' | 'idleMs'>;
  readonly #onAnswer: () => void;
  #latencyMs: number;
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
    this.cohortMs = COHORT_SHARE * requestClass.countedMs.min;
    this.#latencyMs = requestClass.countedMs.first / LATENCIES_COUNTED;
  }

  get #countedMs(): number {
    const { min, max } = this.#class.countedMs;
    return Math.min(max, Math.max(min, LATENCIES_COUNTED * this.#latencyMs));
  }

  hasRoom(now: number, isOverloaded: boolean): boolean {
    if (now - this.#period.since >= PACE_MS) this.#measure(now);
    const cohorts = this.#cohorts;
    const countedMs = this.#countedMs;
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

  #sample(latencyMs: number): void {
    this.#latencyMs += LATENCY_GAIN * (Math.min(latencyMs, this.#countedMs) - this.#latencyMs);
  }

  /** Counts a request until the returned responder is called. */
  add(bodyBytes: number, responder: Responder, now: number): Responder {
    let cohort = this.#cohorts.at(-1);
    if (cohort === undefined || now - cohort.since >= this.cohortMs) {
      cohort = { since: now, weight: 0 };
      this.#cohorts.push(cohort);
    }
    const { weightMax, unitBytes } = this.#class;
    const weight = Math.min(weightMax, 1 + Math.floor(bodyBytes / unitBytes));
    cohort.weight += weight;
    return {
      respond: (reply: Response) => {
        // Requests for a group without a leader end with an error of the server, and say nothing about the others.
        if (reply.status < 500) this.#sample(this.#loop.monotonic() - now);
        cohort.weight -= weight;
        this.#period.answered += weight;
        this.#period.requests++;
        this.#onAnswer();
        responder.respond(reply);
      },
    };
  }
}
