import { operationOf } from '../../dynamodb/index.ts';
import type { HttpCounters } from '../counters.ts';
import { LARGE_BYTES } from '../large-requests.ts';
import type { HttpRequest, RequestHandler } from '../request.ts';
import { ADMIN_PREFIX } from '../routes.ts';
import { EVENT_LOOP, type EventLoop } from './event-loop.ts';
import { BURST_REQUESTS, Lane, OVERLOADED } from './lane.ts';
import { Refusals } from './refusals.ts';
import { COHORT_MS, UnderWay } from './under-way.ts';

/** The time for which new requests begin in one turn of the event loop, and waiting ones at its end. */
const SLICE_MS = 25;
/**
 * Node.js accepts one connection in each turn, so that a health check could wait for minutes behind
 * a crowd of new clients. Turns that accept one begin no requests, for this long in a row.
 */
const ACCEPTING_MS = 100;
/** The pause lasts until so many connections are accepted, but not beyond the maximum, since turns are long until earlier work has ended. */
const ACCEPTED_MIN = 256;
const ACCEPTING_MS_MAX = 500;
/** The pause ends after so many connections if most have only replaced others, since a few clients can go on with that for ever. */
const REPLACING_MAX = 32;

/** The bytes of a body that cause roughly the work of one small request. */
const UNIT_BYTES = { batchReads: 64, batchWrites: 256, others: 2048 };

/**
 * Decides when a request of the API begins, before its signature or its body is looked at (H6).
 *
 * Requests begin for a limited time in each turn of the event loop, and only while there is room
 * among those under way. The others wait. Therefore requests that have begun, heartbeats and health
 * checks go first, and an overload shows here, where nothing was spent on it yet. Batches have lanes
 * of their own, so that a bulk load does not hold up single requests.
 */
export class Admission {
  readonly refusals: Refusals;
  /** Called with true when requests pause for new connections, and with false when they go on. */
  onAccepting: ((isAccepting: boolean) => void) | undefined;
  readonly #handler: RequestHandler;
  readonly #counters: HttpCounters;
  readonly #loop: EventLoop;
  readonly #batchReads: Lane;
  readonly #batchWrites: Lane;
  readonly #others: Lane;
  readonly #lanes: readonly Lane[];
  /** Whether the end of this turn is awaited, and since when. */
  #isInTurn = false;
  #turnBeganAt = 0;
  #hasAccepted = false;
  #acceptingSince: number | undefined;
  #acceptedInRow = 0;
  #connectionsBefore = 0;
  #hasTimer = false;

  constructor(handler: RequestHandler, counters: HttpCounters, loop = EVENT_LOOP) {
    this.#handler = handler;
    this.#counters = counters;
    this.#loop = loop;
    this.refusals = new Refusals(loop);
    const lane = (unitBytes: number) =>
      new Lane(handler, counters, new UnderWay(unitBytes, () => loop.idleMs(), this.#wake), loop);
    this.#batchReads = lane(UNIT_BYTES.batchReads);
    this.#batchWrites = lane(UNIT_BYTES.batchWrites);
    this.#others = lane(UNIT_BYTES.others);
    this.#lanes = [this.#others, this.#batchReads, this.#batchWrites];
  }

  readonly handle: RequestHandler = (request, responder) => {
    // The requests of one connection begin in their order.
    const behind = this.#lanes.find((lane) => lane.holdsUp(request));
    if (!behind && !isOfApi(request)) return this.#handler(request, responder);
    const lane = behind ?? this.#laneOf(request);
    const now = this.#loop.monotonic();
    if (lane.refuses(now)) return responder.respond(OVERLOADED);
    // These take turns in LargeRequests.
    if (!behind && request.body.length >= LARGE_BYTES) return this.#handler(request, responder);
    this.#beginTurn(now);
    const isAccepting = this.#acceptingSince !== undefined;
    lane.take(request, responder, now, !isAccepting && now - this.#turnBeganAt < SLICE_MS);
  };

  /**
   * Whether a request of any operation that arrives now is to be answered with {@link OVERLOADED}. It
   * is counted if so. The fast path asks before it allocates anything.
   */
  refuses(): boolean {
    return this.#others.length >= BURST_REQUESTS && this.#others.refuses(this.#loop.monotonic());
  }

  /** Must be called when the listener has accepted a connection. */
  accepted(): void {
    const now = this.#loop.monotonic();
    this.#hasAccepted = true;
    this.#acceptingSince ??= now;
    if (this.#acceptedInRow++ === 0) {
      this.#connectionsBefore = this.#counters.connections;
      this.onAccepting?.(true);
    }
    this.#beginTurn(now);
  }

  /** From now on, requests wait only as long as in an overload, so that all are answered before the listener gives up (H5). */
  close(): void {
    for (const lane of this.#lanes) lane.close();
  }

  #laneOf(request: HttpRequest): Lane {
    const { admission } = operationOf(request.header('x-amz-target'));
    if (admission === 'batch-read') return this.#batchReads;
    return admission === 'batch-write' ? this.#batchWrites : this.#others;
  }

  #beginTurn(now: number): void {
    if (this.#isInTurn) return;
    this.#isInTurn = true;
    this.#turnBeganAt = now;
    this.#loop.endOfTurn(this.#endTurn);
  }

  readonly #endTurn = () => {
    const now = this.#loop.monotonic();
    const goesOnAccepting = this.#hasAccepted && this.#mayGoOnAccepting(now);
    this.#hasAccepted = false;
    if (!goesOnAccepting && this.#acceptedInRow > 0) {
      this.#acceptingSince = undefined;
      this.#acceptedInRow = 0;
      this.onAccepting?.(false);
    }
    const needsTurn = goesOnAccepting || this.#advance(now);
    this.#isInTurn = false;
    if (needsTurn) this.#beginTurn(this.#loop.monotonic());
    else if (this.hasWaiting()) this.#wakeLater();
  };

  #mayGoOnAccepting(now: number): boolean {
    const accepted = this.#acceptedInRow;
    const growth = this.#counters.connections - this.#connectionsBefore;
    if (accepted >= REPLACING_MAX && 2 * growth < accepted) return false;
    return (
      now - (this.#acceptingSince ?? now) <
      (accepted < ACCEPTED_MIN ? ACCEPTING_MS_MAX : ACCEPTING_MS)
    );
  }

  /** Serves the lanes in turn. Returns whether the time has run out. */
  #advance(from: number): boolean {
    for (let now = from; now - from < SLICE_MS; now = this.#loop.monotonic()) {
      let hasMoved = false;
      for (const lane of this.#lanes) if (lane.advance(now)) hasMoved = true;
      if (!hasMoved) return false;
    }
    return true;
  }

  hasWaiting(): boolean {
    return this.#lanes.some((lane) => lane.length > 0);
  }

  readonly #wake = () => {
    if (!this.#isInTurn && this.hasWaiting()) this.#beginTurn(this.#loop.monotonic());
  };

  /** Time alone also makes room, and makes requests late. */
  #wakeLater(): void {
    if (this.#hasTimer) return;
    this.#hasTimer = true;
    this.#loop.after(COHORT_MS, () => {
      this.#hasTimer = false;
      this.#wake();
    });
  }
}

function isOfApi({ method, path }: HttpRequest): boolean {
  return method === 'POST' && (path === '/' || !path.startsWith(ADMIN_PREFIX));
}
