import type { Budgets } from '../../base/budgets/index.ts';
import { CLIENT_SLICE_MS } from '../../base/timing/index.ts';
import { CLASSES, type ClassName, classOf, LARGE_BYTES, type RequestClass } from './classes.ts';
import { COHORT_MS } from './concurrency-limiter.ts';
import { Lane, OVERLOADED } from './lane.ts';
import type { RequestRecorder } from './request-recorder.ts';
import { ThrottleDelay } from './throttle-delay.ts';
import type { AdmissionCounters, Arrival, EventLoop, Handler } from './types.ts';

/**
 * Node.js accepts one connection in each turn, so that a health check could wait for minutes behind
 * a burst of new clients. Turns that accept one begin no requests, for this long in a row. If more are waiting by
 * then, requests get as much time before the next pause.
 */
const ACCEPTING_MS = 100;
/**
 * The pause lasts until this many connections are accepted, but not beyond the maximum, since turns are long until earlier work has ended.
 */
const ACCEPTED_MIN = 256;
const ACCEPTING_MS_MAX = 500;
/** The pause ends after this many connections if most have only replaced others, since a few clients can keep reconnecting forever. */
const REPLACING_MAX = 32;

export interface Classifier<Request> {
  isOfApi(request: Request): boolean;
  /** The header X-Amz-Target. */
  targetOf(request: Request): string | undefined;
  /** See `mayBeRetry` of dynamodb/. */
  mayBeRetry(request: Request): boolean;
}

export interface AdmissionOptions<Request> {
  readonly classifier: Classifier<Request>;
  readonly loop: EventLoop;
  readonly counters: AdmissionCounters;
  readonly recorder?: RequestRecorder | undefined;
  readonly budgets: Pick<Budgets, RequestClass['budget'] | 'heldRefusals' | 'requests'>;
  /**
   * The transport's remaining bytes of `budgets.requests`. It is negative while clients do not read their responses. By default, the
   * transport holds nothing.
   */
  readonly freeBytes?: (() => number) | undefined;
}

/**
 * Decides when a request of the API begins, before its signature or its body is examined (H6).
 *
 * Requests begin for a limited time in each turn of the event loop, and only while there is room
 * among those in flight. The others wait. Therefore requests that have begun, heartbeats and health
 * checks go first, and an overload shows here, where nothing was spent on it yet.
 */
export class Admission<Request extends Arrival> {
  readonly throttleDelay: ThrottleDelay;
  readonly #handler: Handler<Request>;
  readonly #classifier: Classifier<Request>;
  readonly #counters: AdmissionCounters;
  readonly #recorder: RequestRecorder | undefined;
  readonly #loop: EventLoop;
  readonly #byClass: Readonly<Record<ClassName, Lane<Request>>>;
  readonly #lanes: readonly Lane<Request>[];
  /** Whether the end of this turn is awaited, and since when. */
  #isInTurn = false;
  #turnBeganAt = 0;
  #hasAccepted = false;
  #acceptingSince: number | undefined;
  #nextPauseAt = Number.NEGATIVE_INFINITY;
  #acceptedInRow = 0;
  #connectionsBefore = 0;
  #hasTimer = false;

  constructor(handler: Handler<Request>, options: AdmissionOptions<Request>) {
    const { classifier, loop, counters, budgets, freeBytes = () => budgets.requests } = options;
    this.#handler = handler;
    this.#classifier = classifier;
    this.#counters = counters;
    this.#recorder = options.recorder;
    this.#loop = loop;
    this.throttleDelay = new ThrottleDelay(loop, budgets.heldRefusals, (now) =>
      this.#lanes.some((lane) => lane.isSaturated(now)),
    );
    const shared = {
      handler,
      counters,
      loop,
      budgets,
      mayBeRetry: (request: Request) => classifier.mayBeRetry(request),
      freeBytes,
      onAnswer: this.#wake,
    };
    const lanes = Object.entries(CLASSES).map(([name, row]) => [name, new Lane(row, shared)]);
    this.#byClass = Object.fromEntries(lanes);
    this.#lanes = Object.values(this.#byClass);
  }

  readonly handle: Handler<Request> = (request, client) => {
    // The requests of one connection begin in their order.
    const behind = this.#lanes.find((lane) => lane.holdsUp(request));
    const isOfApi = this.#classifier.isOfApi(request);
    if (!behind && !isOfApi) return this.#handler(request, client);
    const target = this.#classifier.targetOf(request);
    const lane = behind ?? this.#byClass[classOf(target, request.body.length)];
    const now = this.#loop.monotonic();
    const responder = (isOfApi && this.#recorder?.watch(request, target, client, now)) || client;
    if (lane.refuses(now)) return responder.respond(OVERLOADED);
    this.#beginTurn(now);
    const isAccepting = this.#acceptingSince !== undefined;
    lane.take(request, responder, now, !isAccepting && now - this.#turnBeganAt < CLIENT_SLICE_MS);
  };

  /**
   * Whether a request of any operation that arrives now is to be answered with {@link OVERLOADED}. It
   * is counted if so. The fast path asks before it allocates anything or collects the body.
   */
  refuses(bodyBytes: number): boolean {
    const { single, large } = this.#byClass;
    const lane = bodyBytes >= LARGE_BYTES ? large : single;
    return lane.length > 0 && lane.refuses(this.#loop.monotonic());
  }

  /** Must be called when the listener has accepted a connection. */
  accepted(): void {
    const now = this.#loop.monotonic();
    if (now < this.#nextPauseAt && this.hasWaiting()) return;
    this.#hasAccepted = true;
    this.#acceptingSince ??= now;
    if (this.#acceptedInRow++ === 0) this.#connectionsBefore = this.#counters.connections;
    this.#beginTurn(now);
  }

  /** From now on, requests wait only as long as in an overload, so that all are answered before the listener gives up (H5). */
  close(): void {
    for (const lane of this.#lanes) lane.close();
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
    if (this.#hasAccepted && !goesOnAccepting) this.#nextPauseAt = now + ACCEPTING_MS;
    this.#hasAccepted = false;
    if (!goesOnAccepting && this.#acceptedInRow > 0) {
      this.#acceptingSince = undefined;
      this.#acceptedInRow = 0;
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
    for (let now = from; now - from < CLIENT_SLICE_MS; now = this.#loop.monotonic()) {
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

  /** A timer is needed because slots and deadlines also expire without any event. */
  #wakeLater(): void {
    if (this.#hasTimer) return;
    this.#hasTimer = true;
    this.#loop.after(COHORT_MS, () => {
      this.#hasTimer = false;
      this.#wake();
    });
  }
}
