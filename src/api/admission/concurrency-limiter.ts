import { invariant } from '../../base/invariant/index.ts';
import { IN_FLIGHT_MAX, type RequestClass } from './classes.ts';
import { tableKeyOfQueue } from './queue-key.ts';
import type { Arrival, Responder, Response } from './types.ts';

/** Requests that begin within this time stop counting together, which saves a timer for each. */
export const COHORT_MS = 250;
/** The period in which responses are counted. */
const PERIOD_MS = 400;
/** A response of at least this size shows that requests of its class really need the memory that is set aside for them. */
const LARGE_RESPONSE_BYTES = 64 * 1024;
/** While there are no such responses, a request that takes longer than this probably waits for a group, and needs no memory (Q1). */
const SET_ASIDE_MS = 2 * COHORT_MS;

interface Cohort {
  readonly since: number;
  weight: number;
  requests: number;
}

export interface LimiterOptions {
  /** See `AdmissionOptions`. */
  readonly freeBytes: () => number;
  /** Called when a request stops counting. */
  readonly onAnswer: () => void;
}

/**
 * Limits the requests of one class that have begun and have no response yet, by their work and by the memory for their responses. A slow
 * request soon stops counting against other tables (Q1), but still counts against its own. The rest of a burst therefore waits in the lane,
 * where the router's timeout has not begun (H6).
 */
export class ConcurrencyLimiter {
  readonly #class: RequestClass;
  readonly #freeBytes: () => number;
  readonly #onAnswer: () => void;
  /** Oldest first. */
  readonly #cohorts: Cohort[] = [];
  /** The weight of the requests without a response, by their table if that was guessed, and in all. */
  readonly #openOf = new Map<number, number>();
  #open = 0;
  #period = { since: 0, requests: 0, largestBytes: 0 };
  #requestsPerMs = 0;
  /** The size of the largest response of late. It is halved in each period that has only smaller ones. */
  #largestBytes = 0;

  constructor(requestClass: RequestClass, { freeBytes, onAnswer }: LimiterOptions) {
    this.#freeBytes = freeBytes;
    this.#class = requestClass;
    this.#onAnswer = onAnswer;
  }

  hasRoom(now: number): boolean {
    if (now - this.#period.since >= PERIOD_MS) this.#measure(now);
    const cohorts = this.#cohorts;
    const { countedMs } = this.#class;
    while (now - (cohorts[0]?.since ?? now) >= countedMs) cohorts.shift();
    let weight = 0;
    for (const cohort of cohorts) weight += cohort.weight;
    if (weight >= IN_FLIGHT_MAX) return false;
    return this.#setAsideBytes(now) <= this.#freeBytes();
  }

  /** Whether the requests of a queue's table leave room for another one. Without a queue, this says whether all queues have room. */
  hasRoomFor(queue?: number): boolean {
    return (
      (queue === undefined ? this.#open : (this.#openOf.get(tableKeyOfQueue(queue)) ?? 0)) <
      IN_FLIGHT_MAX
    );
  }

  #countOpen(queue: number | undefined, weight: number): void {
    this.#open += weight;
    if (queue === undefined) return;
    const table = tableKeyOfQueue(queue);
    this.#openOf.set(table, (this.#openOf.get(table) ?? 0) + weight);
  }

  #setAsideBytes(now: number): number {
    const { responseBytes } = this.#class;
    if (responseBytes === 0) return 0;
    const areLarge = this.#largestBytes >= LARGE_RESPONSE_BYTES;
    let requests = 0;
    for (const cohort of this.#cohorts)
      if (areLarge || now - cohort.since < SET_ASIDE_MS) requests += cohort.requests;
    return requests * Math.max(responseBytes, this.#largestBytes);
  }

  /** The requests that are answered in this time, at the recent pace. */
  answersWithin(ms: number): number {
    return this.#requestsPerMs * ms;
  }

  #measure(now: number): void {
    const { since, requests, largestBytes } = this.#period;
    this.#period = { since: now, requests: 0, largestBytes: 0 };
    if (requests > 0) this.#largestBytes = Math.max(largestBytes, this.#largestBytes >>> 1);
    this.#requestsPerMs = (this.#requestsPerMs + requests / (now - since)) / 2;
  }

  /** Counts a request until the returned responder is called, or the request is in backoff. */
  add(request: Arrival, responder: Responder, now: number, queue?: number): Responder {
    let cohort = this.#cohorts.at(-1);
    if (cohort === undefined || now - cohort.since >= COHORT_MS) {
      cohort = { since: now, weight: 0, requests: 0 };
      this.#cohorts.push(cohort);
    }
    const { weightMin, weightMax, unitBytes } = this.#class;
    const weight = Math.min(weightMax, weightMin + Math.floor(request.body.length / unitBytes));
    cohort.weight += weight;
    cohort.requests++;
    this.#countOpen(queue, weight);
    let isCounted = true;
    let isOpen = true;
    const release = (awaitsRoom = false) => {
      if (isOpen && !awaitsRoom) {
        this.#countOpen(queue, -weight);
        isOpen = false;
      }
      if (isCounted) {
        cohort.weight -= weight;
        cohort.requests--;
        invariant(cohort.weight >= 0 && cohort.requests >= 0, 'a request was released twice');
      }
      isCounted = false;
      this.#onAnswer();
    };
    request.onBackoff = release;
    return {
      respond: (reply: Response) => {
        this.#period.requests++;
        this.#period.largestBytes = Math.max(this.#period.largestBytes, reply.body.length);
        this.#largestBytes = Math.max(this.#largestBytes, reply.body.length);
        release();
        responder.respond(reply);
      },
    };
  }
}
