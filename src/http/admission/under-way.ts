import type { HttpReply, Responder } from '../request.ts';

/** So many requests fill the batches of log and network. More would only make each other late. */
export const UNDER_WAY_REQUESTS = 1024;
/** A request with a larger body counts as several, but not as more than this. */
const WEIGHT_MAX = 16;
/** A request counts for at most this long, so that a group that does not answer does not stop the others. */
const COUNTED_MS = 2_000;
/** Requests that begin within this time stop counting together, which saves a timer for each. */
export const COHORT_MS = 250;
/**
 * In an overload, refusals take much of the processor, and the usual number would be late. Then only
 * as many are under way as are answered in this time (Little's law), but no fewer than the minimum.
 */
const PACE_MS = 400;
const PACED_MIN = 128;
const IDLE_SHARE = 0.6;

interface Cohort {
  readonly since: number;
  weight: number;
}

/** Counts the requests that have begun and are not answered. */
export class UnderWay {
  readonly #unitBytes: number;
  readonly #idleMs: () => number;
  readonly #onAnswer: () => void;
  /** Oldest first. */
  readonly #cohorts: Cohort[] = [];
  /** The measurement of the pace that is going on, and the limit that the last one gave. */
  #period = { since: 0, idleMs: 0, answered: 0, requests: 0 };
  #paced = UNDER_WAY_REQUESTS;
  #requestsPerMs = 0;

  /** A request counts once more for each `unitBytes` of its body. */
  constructor(unitBytes: number, idleMs: () => number, onAnswer: () => void) {
    this.#idleMs = idleMs;
    this.#unitBytes = unitBytes;
    this.#onAnswer = onAnswer;
  }

  hasRoom(now: number, isOverloaded: boolean): boolean {
    if (now - this.#period.since >= PACE_MS) this.#measure(now);
    const cohorts = this.#cohorts;
    while (now - (cohorts[0]?.since ?? now) >= COUNTED_MS) cohorts.shift();
    let weight = 0;
    for (const cohort of cohorts) weight += cohort.weight;
    return weight < (isOverloaded ? this.#paced : UNDER_WAY_REQUESTS);
  }

  /** The requests that are answered in this time, at the recent pace. */
  answersWithin(ms: number): number {
    return this.#requestsPerMs * ms;
  }

  #measure(now: number): void {
    const { since, idleMs, answered, requests } = this.#period;
    this.#period = { since: now, idleMs: this.#idleMs(), answered: 0, requests: 0 };
    this.#requestsPerMs = (this.#requestsPerMs + requests / (now - since)) / 2;
    // A node that is mostly idle waits for others, and fewer requests would not make them faster.
    const isIdle = this.#period.idleMs - idleMs > (now - since) * IDLE_SHARE;
    const fitting = isIdle ? 2 * this.#paced : (answered * PACE_MS) / (now - since);
    this.#paced = Math.min(UNDER_WAY_REQUESTS, Math.max(PACED_MIN, this.#paced / 2, fitting));
  }

  /** Counts a request until the returned responder is called. */
  add(bodyBytes: number, responder: Responder, now: number): Responder {
    let cohort = this.#cohorts.at(-1);
    if (cohort === undefined || now - cohort.since >= COHORT_MS) {
      cohort = { since: now, weight: 0 };
      this.#cohorts.push(cohort);
    }
    const weight = Math.min(WEIGHT_MAX, 1 + Math.floor(bodyBytes / this.#unitBytes));
    cohort.weight += weight;
    return {
      respond: (reply: HttpReply) => {
        cohort.weight -= weight;
        this.#period.answered += weight;
        this.#period.requests++;
        this.#onAnswer();
        responder.respond(reply);
      },
    };
  }
}
