import type { Clock } from '../../ports/index.ts';
import type { HttpCounters } from '../counters.ts';
import { LARGE_BYTES } from '../large-requests.ts';
import { REQUEST_OVERHEAD_BYTES } from '../limits.ts';
import { errorReply } from '../replies.ts';
import type { HttpRequest, RequestHandler, Responder } from '../request.ts';
import type { UnderWay } from './under-way.ts';

/** So many waiting requests are no overload, since they may be a burst on a slow machine. */
export const BURST_REQUESTS = 2048;
/** More are an overload if the first has waited for this long. In an overload, none waits longer. */
const LATE_MS = 1_000;
/** In an overload, the queue still takes what the node serves in this time. Otherwise clients that it can serve would keep it overloaded. */
const PLANNED_MS = 800;
/** A wait of this length is an overload, however few requests wait. */
const WAIT_MS_MAX = 8_000;
/** The overload is over when nothing was refused for this long. */
const CALM_MS = 5_000;
/** The listener's budget does not bound the queue: it forgets the requests of closed connections. */
const WAITING_BYTES_MAX = BURST_REQUESTS * (LARGE_BYTES + REQUEST_OVERHEAD_BYTES);

export const OVERLOADED = errorReply('ThrottlingException', 'The node is overloaded: try again');

interface Waiting {
  readonly request: HttpRequest;
  readonly responder: Responder;
  readonly since: number;
  /** Only the time of day passes while the machine is suspended (F18). */
  readonly wallSince: number;
  next: Waiting | undefined;
}

/** The queue of one kind of requests, which tells a burst from an overload. */
export class Lane {
  readonly #handler: RequestHandler;
  readonly #counters: HttpCounters;
  readonly #underWay: UnderWay;
  readonly #clock: Pick<Clock, 'wall'>;
  /** The last waiting request of each connection. */
  readonly #lastOf = new Map<HttpRequest['source'], Waiting>();
  #first: Waiting | undefined;
  #last: Waiting | undefined;
  #length = 0;
  #bytes = 0;
  #overloadedUntil = 0;
  #waitMsMax = WAIT_MS_MAX;

  constructor(
    handler: RequestHandler,
    counters: HttpCounters,
    underWay: UnderWay,
    clock: Pick<Clock, 'wall'>,
  ) {
    this.#handler = handler;
    this.#counters = counters;
    this.#underWay = underWay;
    this.#clock = clock;
  }

  get length(): number {
    return this.#length;
  }

  /** Whether an earlier request of the same connection waits here. */
  holdsUp(request: HttpRequest): boolean {
    return this.#length > 0 && this.#lastOf.has(request.source);
  }

  /** Whether a request that arrives now must be answered with {@link OVERLOADED}. It is counted if so. */
  refuses(now: number): boolean {
    const isLate = now - (this.#first?.since ?? now) >= LATE_MS;
    const wouldBeLate =
      now < this.#overloadedUntil && this.#length >= this.#underWay.answersWithin(PLANNED_MS);
    const isFull = this.#length >= BURST_REQUESTS && (isLate || wouldBeLate);
    if (!isFull && this.#bytes < WAITING_BYTES_MAX) return false;
    this.#countRefusal(now);
    return true;
  }

  /** Begins a request if the turn has time and nothing is in its way. Otherwise the request waits. */
  take(request: HttpRequest, responder: Responder, now: number, hasTime: boolean): void {
    if (hasTime && this.#length === 0 && this.#hasRoom(now)) {
      this.#begin(request, responder, now);
      return;
    }
    request.keepBody();
    const waiting = {
      request,
      responder,
      since: now,
      wallSince: this.#clock.wall(),
      next: undefined,
    };
    if (this.#last === undefined) this.#first = waiting;
    else this.#last.next = waiting;
    this.#last = waiting;
    this.#lastOf.set(request.source, waiting);
    this.#length++;
    this.#bytes += request.body.length + REQUEST_OVERHEAD_BYTES;
  }

  /** Begins or refuses the first waiting request. Returns false if there is none, or it must wait. */
  advance(now: number): boolean {
    const first = this.#first;
    if (first === undefined) return false;
    const { request, responder, since, wallSince, next } = first;
    const isTooLate =
      now - since >= (now < this.#overloadedUntil ? LATE_MS : this.#waitMsMax) ||
      this.#clock.wall() - wallSince >= WAIT_MS_MAX;
    if (!isTooLate && !this.#hasRoom(now)) return false;
    this.#first = next;
    if (next === undefined) this.#last = undefined;
    // A link from an old object would keep all later ones alive until a full garbage collection.
    first.next = undefined;
    if (this.#lastOf.get(request.source) === first) this.#lastOf.delete(request.source);
    this.#length--;
    this.#bytes -= request.body.length + REQUEST_OVERHEAD_BYTES;
    if (isTooLate) {
      this.#countRefusal(now);
      responder.respond(OVERLOADED);
    } else {
      this.#begin(request, responder, now);
    }
    return true;
  }

  close(): void {
    this.#waitMsMax = LATE_MS;
  }

  #hasRoom(now: number): boolean {
    return this.#underWay.hasRoom(now, now < this.#overloadedUntil);
  }

  #begin(request: HttpRequest, responder: Responder, now: number): void {
    this.#handler(request, this.#underWay.add(request.body.length, responder, now));
  }

  #countRefusal(now: number): void {
    this.#overloadedUntil = now + CALM_MS;
    this.#counters.overloadRefusals++;
  }
}
