import { type Budgets, OVERLOAD_COOLDOWN_MS } from '../../base/budgets/index.ts';
import { FairQueue } from '../../base/collections/index.ts';
import { invariant } from '../../base/invariant/index.ts';
import { ADMISSION_WAIT_MS, BURST_WAIT_MS, REFUSAL_MS, TICK_MS } from '../../base/timing/index.ts';
import { ApiError, errorResponse } from '../dynamodb/index.ts';
import { LARGE_BYTES, type RequestClass } from './classes.ts';
import { ConcurrencyLimiter, type LimiterOptions } from './concurrency-limiter.ts';
import { queueKeyOf } from './queue-key.ts';
import {
  type AdmissionCounters,
  type Arrival,
  type EventLoop,
  type Handler,
  REQUEST_OVERHEAD_BYTES,
  type Responder,
} from './types.ts';

// A long queue can mean two things. If a thousand clients each send a request and wait for its response, the queue is their
// backpressure: it drains by itself, and refusing them would only turn a burst into errors. If requests keep coming faster than they
// are served, a long queue is fatal: each request begins when its client has already given up, and all work is in vain. The length of
// the queue does not tell these cases apart. A lane therefore lets requests wait, until there is evidence that waiting does not help
// (H6).
//
// The resulting states have no field of their own. They follow from the time `#overloadedUntil`, and from `#isClosing`:
//
// - Normal: `#overloadedUntil` has passed. Requests are queued as long as the memory lasts. Each may wait for `BURST_WAIT_MS`, or for
//   `ADMISSION_WAIT_MS` if it may be a retry, which has to reach its group while the first response is remembered.
// - Overloaded: `#overloadedUntil` lies ahead. The queue takes only what the lane serves in `PLANNED_MS`, or the minimum of its class,
//   and no request waits longer than `OVERLOAD_WAIT_MS`. The rest is refused on arrival, before any work is spent on it.
// - Saturated: the lane is overloaded, requests are waiting, and the last evidence is less than a tick old. This changes nothing here,
//   but tells throttle-delay.ts that the lane is still refusing.
// - Closing: no request waits longer than `CLOSING_MS`, whichever of the other states the lane is in.
//
// There are three kinds of evidence: the memory is used up, a request has waited too long, or `GIVEN_UP_MAX` clients have given up.
// Each sets `#overloadedUntil` to `OVERLOAD_COOLDOWN_MS` from now. A request that finds the queue too long during an overload prolongs
// it only if the queue is really slow, which means that its next request has waited for half of `PLANNED_MS`. Nothing ends an overload
// but the passing of that time.

/** In an overload, the queue still takes what the node serves in this time. Otherwise clients that it can serve would keep it overloaded. */
const PLANNED_MS = 800;
/** In an overload, no request waits longer, so that the rest of its client's timeout is enough for serving it. */
const OVERLOAD_WAIT_MS = 1_000;
/**
 * The queue is too long for its clients when this many have given up. Each one that has waited for its response makes up for a part of
 * one, so that a few impatient clients do not end the burst of another.
 */
const GIVEN_UP_MAX = 16;
const PATIENT_WEIGHT = 1 / 8;
/** When the listener closes, no request waits longer, so that all get their responses before it gives up (H5). */
const CLOSING_MS = 1_000;

export const OVERLOADED = errorResponse(
  new ApiError('ThrottlingException', 'The node is overloaded: try again'),
);

export interface LaneOptions<Request> extends LimiterOptions {
  readonly handler: Handler<Request>;
  readonly counters: AdmissionCounters;
  readonly loop: EventLoop;
  readonly budgets: Pick<Budgets, RequestClass['budget']>;
  readonly mayBeRetry: (request: Request) => boolean;
}

interface Waiting<Request> {
  readonly request: Request;
  readonly responder: Responder;
  readonly since: number;
  /** Only the time of day passes while the machine is suspended (F18). */
  readonly wallSince: number;
  readonly waitMsMax: number;
  readonly queue: number;
}

/** The waiting requests of one class, whose tables take turns (Q1). */
export class Lane<Request extends Arrival> {
  readonly #class: RequestClass;
  readonly #handler: Handler<Request>;
  readonly #counters: AdmissionCounters;
  readonly #limiter: ConcurrencyLimiter;
  readonly #clock: EventLoop;
  readonly #bytesMax: number;
  /** The last waiting request of each connection. */
  readonly #lastOf = new Map<object, Waiting<Request>>();
  readonly #mayBeRetry: (request: Request) => boolean;
  readonly #queues = new FairQueue<Waiting<Request>>();
  #length = 0;
  #bytes = 0;
  #overloadedUntil = 0;
  #givenUp = 0;
  #isClosing = false;

  constructor(requestClass: RequestClass, options: LaneOptions<Request>) {
    this.#class = requestClass;
    this.#handler = options.handler;
    this.#counters = options.counters;
    this.#limiter = new ConcurrencyLimiter(requestClass, options);
    this.#clock = options.loop;
    this.#bytesMax = options.budgets[requestClass.budget];
    this.#mayBeRetry = options.mayBeRetry;
  }

  get length(): number {
    return this.#length;
  }

  /** Whether the lane is still refusing requests. When that ends, its queue lasts for about as long as an SDK pauses before a retry. */
  isSaturated(now: number): boolean {
    const refusedAt = this.#overloadedUntil - OVERLOAD_COOLDOWN_MS;
    return this.#length > 0 && now - refusedAt < TICK_MS;
  }

  /** Whether an earlier request of the same connection waits here. */
  holdsUp(request: Request): boolean {
    return this.#length > 0 && this.#lastOf.has(request.source);
  }

  /** Whether a request that arrives now must be answered with {@link OVERLOADED}. It is counted if so. */
  refuses(now: number): boolean {
    const wouldBeLate =
      now < this.#overloadedUntil &&
      this.#length >=
        Math.max(this.#class.overloadLengthMin, this.#limiter.answersWithin(PLANNED_MS));
    if (!wouldBeLate && this.#bytes < this.#bytesMax) return false;
    const waitedMs = now - (this.#queues.findFirst(() => true)?.since ?? now);
    // The recent pace of a node that is often idle is below its capacity. Bursts would be refused forever if that prolonged the overload.
    if (wouldBeLate && waitedMs < PLANNED_MS / 2) this.#counters.overloadRefusals++;
    else this.#countRefusal(now);
    return true;
  }

  /** Begins a request if the turn has time and nothing is in its way. Otherwise the request waits. */
  take(request: Request, responder: Responder, now: number, hasTime: boolean): void {
    if (hasTime && this.#length === 0 && this.#limiter.hasRoomFor() && this.#limiter.hasRoom(now)) {
      // Guessing the table would slow down small requests, of which twice as many in flight do little harm.
      const { body } = request;
      const queue = body.length >= LARGE_BYTES ? queueKeyOf(body, false) : undefined;
      this.#begin(request, responder, now, queue);
      return;
    }
    request.keepBody();
    const mayBeRetry = this.#mayBeRetry(request);
    const waiting = {
      request,
      responder,
      since: now,
      wallSince: this.#clock.wall(),
      waitMsMax: mayBeRetry ? ADMISSION_WAIT_MS : BURST_WAIT_MS,
      queue: this.#lastOf.get(request.source)?.queue ?? queueKeyOf(request.body, mayBeRetry),
    };
    if (this.#length === 0) this.#givenUp = 0;
    this.#queues.push(waiting.queue, waiting);
    this.#lastOf.set(request.source, waiting);
    this.#length++;
    this.#bytes += request.body.length + REQUEST_OVERHEAD_BYTES;
  }

  /** Begins or refuses one waiting request. Returns false if there is none, or all must wait. */
  advance(now: number): boolean {
    if (this.#length === 0) return false;
    const queues = this.#queues;
    const limiter = this.#limiter;
    const hasRoom = limiter.hasRoom(now);
    const waiting = queues.findFirst(
      (one) =>
        (hasRoom && limiter.hasRoomFor(one.queue)) ||
        this.#isTooLate(one, now) ||
        isAbandoned(one, now),
    );
    if (waiting === undefined) return false;
    const { request, responder, since, queue } = waiting;
    request.trace?.add('queue', now - since);
    queues.shift(queue);
    if (this.#lastOf.get(request.source) === waiting) this.#lastOf.delete(request.source);
    this.#length--;
    this.#bytes -= request.body.length + REQUEST_OVERHEAD_BYTES;
    invariant(this.#length >= 0 && this.#bytes >= 0, 'a queue has given up more than it took');
    if (isAbandoned(waiting, now)) {
      this.#countClient(true);
      this.#counters.overloadRefusals++;
      responder.respond(OVERLOADED);
    } else if (!(hasRoom && limiter.hasRoomFor(queue)) || this.#isTooLate(waiting, now)) {
      this.#countRefusal(now);
      responder.respond(OVERLOADED);
    } else {
      const wasLong = now - since >= OVERLOAD_WAIT_MS;
      this.#begin(request, wasLong ? this.#watched(request, responder) : responder, now, queue);
    }
    return true;
  }

  close(): void {
    this.#isClosing = true;
  }

  #isTooLate({ since, wallSince, waitMsMax }: Waiting<Request>, now: number): boolean {
    const waitedMs = now - since;
    return (
      Math.max(waitedMs, this.#clock.wall() - wallSince) >= waitMsMax ||
      (now < this.#overloadedUntil && waitedMs >= OVERLOAD_WAIT_MS) ||
      (this.#isClosing && waitedMs >= CLOSING_MS)
    );
  }

  /** A client may also give up after its request has begun. All work would be in vain if the queue stayed just short enough for that. */
  #watched({ source }: Request, responder: Responder): Responder {
    return {
      respond: (response) => {
        this.#countClient(source.hasLeft?.() ?? false);
        responder.respond(response);
      },
    };
  }

  #countClient(hasGivenUp: boolean): void {
    this.#givenUp = Math.max(0, this.#givenUp + (hasGivenUp ? 1 : -PATIENT_WEIGHT));
    if (this.#givenUp < GIVEN_UP_MAX) return;
    this.#givenUp = 0;
    this.#overloadedUntil = this.#clock.monotonic() + OVERLOAD_COOLDOWN_MS;
  }

  #begin(request: Request, responder: Responder, now: number, queue?: number): void {
    this.#handler(request, this.#limiter.add(request, responder, now, queue));
  }

  #countRefusal(now: number): void {
    this.#overloadedUntil = now + OVERLOAD_COOLDOWN_MS;
    this.#counters.overloadRefusals++;
  }
}

/** A request that begins earlier still changes nothing for a client that has left (S11). */
function isAbandoned({ request, since }: Waiting<Arrival>, now: number): boolean {
  return now - since >= REFUSAL_MS && (request.source.hasLeft?.() ?? false);
}
