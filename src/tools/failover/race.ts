import {
  AGE_MS_MAX,
  afterResponses,
  elapsedMs,
  momentOf,
  type NodePool,
  OutcomeUnknownError,
  PENALTY,
  type PoolMember,
  type Timers,
} from '../client/index.ts';
import { type Call, retryAgeMsMax, type SendTime } from './call.ts';
import { abortError, type ErrorKind, errorKind } from './classify.ts';
import type { HedgePolicy } from './hedge-policy.ts';
import { AttemptAbort, type Outgoing } from './sdk.ts';

/** How often a request without a response is polled. */
const WATCH_MS = 50;
/** Its node is probed after the delay for hedges, but no later than this. */
const SUSPECT_MS_MAX = 150;
/**
 * An older attempt is given up if there is a further sign that it is lost. It may still wait for its admission or run,
 * so that it counts as one that may have taken effect.
 */
const ABANDON_MS = 10_000;
/** Copies would add to the load of a congested cluster, so a slow node must then be silent for this long. */
const SILENT_MS = 500;
/**
 * A node with more attempts in flight than the SDK has sockets by default is working off a burst. Its probes then wait as its calls do, and
 * copies would turn the burst into an overload (H6). It must first serve nothing for about the time that the copies would cost.
 */
const BACKLOG = { attemptsMin: 50, msPerAttempt: 2, watches: 8 };
const ATTEMPTS_MAX = 8;
/** How long an attempt may go on after another one has won. Aborting it closes its connection, which costs a later call a handshake. */
const LINGER_MS = 1_000;

export interface Routing {
  readonly pool: NodePool;
  readonly hedges: HedgePolicy;
  readonly timers: Timers;
}

export type SendAttempt<T> = (attempt: Outgoing) => Promise<T>;

interface Attempt<T = unknown> extends SendTime {
  readonly member: PoolMember;
  readonly abort: AttemptAbort;
  readonly response: Promise<T>;
  /** How long it has been in flight, without the stalls of this process, in which it may not even have left. */
  watchedMs: number;
}

/** Sends a request, and copies of it as needed. Settles with the first final response, or with an error when nothing is in flight any more. */
export function race<T>(
  routing: Routing,
  call: Call,
  send: SendAttempt<T>,
  abortSignal?: Caller<T>['abortSignal'],
): Promise<T> {
  return new Promise((resolve, reject) =>
    new Race(routing, call, { send, abortSignal, resolve, reject }).start(),
  );
}

interface Caller<T> {
  readonly send: SendAttempt<T>;
  /** Finds the application's signal for the call, which costs a signature. */
  readonly abortSignal: (() => Promise<AbortSignal | undefined>) | undefined;
  readonly resolve: (value: T) => void;
  readonly reject: (error: unknown) => void;
}

class Race<T> {
  readonly #routing: Routing;
  readonly #call: Call;
  readonly #caller: Caller<T>;
  readonly #inFlight = new Set<Attempt>();
  readonly #attempts: Attempt[] = [];
  /** The error to report if no attempt gets a final response. */
  #failure: { readonly error: unknown; readonly mayHaveRun: boolean } | undefined;
  #nextCopyAt = Number.NEGATIVE_INFINITY;
  #rejections = 0;
  /** The pool's count when the first attempt was sent. */
  #switches = 0;
  #cancelWatch: (() => void) | undefined;

  constructor(routing: Routing, call: Call, caller: Caller<T>) {
    this.#routing = routing;
    this.#call = call;
    this.#caller = caller;
  }

  start(): void {
    const { pool } = this.#routing;
    pool.refresh();
    this.#whenVerified(() => {
      const { last } = this.#call;
      const ageMsMax = retryAgeMsMax(this.#call);
      const ageMs = this.#ageMs(this.#oldest);
      if (ageMs > ageMsMax) return this.#caller.reject(new OutcomeUnknownError(ageMs));
      this.#switches = pool.switches;
      const other = last && !pool.isSticky ? this.#choose([last], PENALTY.unready) : undefined;
      this.#send(other ?? (pool.choose(undefined, this.#call.affinity) as PoolMember), ageMsMax);
      this.#watchLater();
    });
  }

  /** No attempt is in flight during this wait, so the race itself must watch the application's signal. */
  #whenVerified(proceed: () => void, isExcluded?: (member: PoolMember) => boolean): void {
    const { pool, timers } = this.#routing;
    let isOver = false;
    let stopListening: (() => void) | undefined;
    const cancel = pool.whenVerified(() => {
      isOver = true;
      stopListening?.();
      proceed();
    }, isExcluded);
    if (!cancel) return;
    const listen = (signal: AbortSignal | undefined) => {
      if (isOver || !signal) return;
      const abort = () => {
        cancel();
        this.#cancelWatch?.();
        this.#caller.reject(abortError('Request aborted', signal.reason));
      };
      if (signal.aborted) return abort();
      signal.addEventListener('abort', abort, { once: true });
      stopListening = () => signal.removeEventListener('abort', abort);
    };
    // Each call after a pause waits for one probe, which is too short to be worth a signature.
    stopListening = afterResponses(timers, WATCH_MS, () => {
      void this.#caller.abortSignal?.().then(listen);
    });
  }

  /** Another cluster would not know that a write has taken effect, so only the SDK's own retry may take it there (FO2). */
  get #wasSwitched(): boolean {
    return this.#routing.pool.switches !== this.#switches;
  }

  get #isCopyable(): boolean {
    const { kind } = this.#call;
    if (kind === 'write' || kind === 'batch')
      return this.#routing.pool.hedgesWrites && !this.#wasSwitched;
    return kind === 'read';
  }

  /** The first attempt that may have changed something. The cluster remembers its response only for a limited time (FO1). */
  get #oldest(): SendTime | undefined {
    const { kind, undecided } = this.#call;
    if (kind === 'read') return undefined;
    const [first] = this.#inFlight;
    return first && first.number < (undecided?.number ?? Number.POSITIVE_INFINITY)
      ? first
      : undecided;
  }

  #ageMs(attempt: SendTime | undefined): number {
    return attempt ? elapsedMs(attempt.sent, momentOf(this.#routing.timers)) : 0;
  }

  get #isTooOldToCopy(): boolean {
    return this.#ageMs(this.#oldest) > AGE_MS_MAX.copy;
  }

  /** While its own doing would be all that forbids a retry, the client waits for the response, as the SDK alone does. */
  get #mayAbandon(): boolean {
    const { kind, hasFailed } = this.#call;
    if (kind === 'anonymous') return false;
    return hasFailed || !this.#isTooOldToCopy || this.#ageMs(this.#oldest) > AGE_MS_MAX.retry;
  }

  #choose(avoided: readonly PoolMember[], penaltyBelow: number): PoolMember | undefined {
    const now = this.#routing.timers.now();
    return this.#routing.pool.choose(
      (member) =>
        member.penalty(now) >= penaltyBelow || avoided.some((one) => one.isSameMachine(member)),
      this.#call.affinity,
    );
  }

  /** No check in this process can rule out a suspension right after it, so the node also learns when the attempt expires. */
  #dispatch(
    member: PoolMember,
    oldest: SendTime | undefined,
    ageMsMax: number,
    isCopy: boolean,
  ): Attempt<T> {
    const { pool, timers } = this.#routing;
    const call = this.#call;
    const number = ++call.attempts;
    call.last = member;
    const abort = new AttemptAbort();
    const sent = momentOf(timers);
    if (oldest) oldest.clusterTime ??= pool.clusterTimeAt(oldest.sent);
    const expires = oldest?.clusterTime === undefined ? undefined : oldest.clusterTime + ageMsMax;
    const checkAge = () => {
      const ageMs = this.#ageMs(oldest);
      if (ageMs > ageMsMax) throw new OutcomeUnknownError(ageMs);
    };
    const clusterTime = call.kind === 'read' ? undefined : pool.clusterTimeAt(sent);
    const { url, isProcess, list } = member;
    // The SDK alone would send its attempt to whoever responds at the endpoint.
    const addressee =
      member === pool.endpoint
        ? { cluster: isCopy ? pool.clusterId : undefined }
        : { cluster: pool.clusterId, process: isProcess ? list?.process : undefined };
    const response = this.#caller.send({ url, number, abort, expires, addressee, checkAge });
    member.inFlight++;
    response.then(
      () => {
        member.inFlight--;
        member.servedAt = timers.now();
      },
      () => member.inFlight--,
    );
    return { member, number, sent, clusterTime, abort, response, watchedMs: 0 };
  }

  #send(member: PoolMember, ageMsMax = AGE_MS_MAX.copy): void {
    const attempt = this.#dispatch(member, this.#oldest, ageMsMax, this.#inFlight.size > 0);
    this.#attempts.push(attempt);
    this.#inFlight.add(attempt);
    attempt.response.then(
      (value) => {
        if (!this.#inFlight.delete(attempt)) return;
        this.#finish(attempt, true);
        this.#caller.resolve(value);
      },
      (error: unknown) => this.#onError(attempt, error),
    );
  }

  #onError(attempt: Attempt, error: unknown, isAbandoned = false): void {
    if (!this.#inFlight.delete(attempt)) return;
    const { pool, timers } = this.#routing;
    const kind = errorKind(error);
    if (kind === 'final' || kind === 'condition') {
      this.#finish(attempt, kind === 'condition');
      this.#caller.reject(error);
      return;
    }
    const mayHaveRun = kind === 'lost' || kind === 'server';
    const call = this.#call;
    if (isAbandoned) call.wasAbandoned = true;
    else if (mayHaveRun) call.hasFailed = true;
    if (mayHaveRun && attempt.number < (call.undecided?.number ?? Number.POSITIVE_INFINITY)) {
      const { number, sent, clusterTime } = attempt;
      call.undecided = { number, sent, clusterTime };
    }
    // An error that says that nothing was done must not hide an attempt that may have taken effect.
    if (!this.#failure?.mayHaveRun) this.#failure = { error, mayHaveRun };
    if (kind === 'unsent' || kind === 'lost') attempt.member.fail('down', timers.now());
    else this.#nextCopyAt = timers.now() + (WATCH_MS / 4) * 2 ** this.#attempts.length;
    if (kind !== 'retryable') pool.suspect(attempt.member);
    if (kind === 'rejected') this.#rejections++;
    if (this.#inFlight.size === 0) this.#moveOn(kind, this.#failure.error);
  }

  /** Sends the request to the next node after an error of this kind, or leaves the error to the SDK. */
  #moveOn(kind: ErrorKind, error: unknown): void {
    const { pool } = this.#routing;
    const giveUp = () => {
      this.#cancelWatch?.();
      this.#caller.reject(error);
    };
    // Wrong credentials must not multiply the requests, so a rejected one goes only to one more node, which has accepted a probe.
    const isRejected = kind === 'rejected' && this.#rejections === 1;
    const movesOn = kind === 'unsent' || isRejected || (kind === 'lost' && this.#isCopyable);
    if (!movesOn || this.#attempts.length >= ATTEMPTS_MAX) {
      giveUp();
      return;
    }
    const isExcluded = (member: PoolMember) =>
      (isRejected && !member.list) || this.#attempts.some((one) => one.member === member);
    this.#whenVerified(() => {
      const preferred = isRejected ? undefined : this.#afterFailedConnections(isExcluded);
      const mayGoOn = !this.#isTooOldToCopy && !(this.#wasSwitched && this.#oldest);
      if (mayGoOn) this.#switches = pool.switches;
      const next = mayGoOn && (preferred ?? pool.choose(isExcluded, this.#call.affinity));
      if (next) this.#send(next);
      else giveUp();
    }, isExcluded);
  }

  /**
   * A host that is gone may have more processes than a call has attempts, so the next attempt goes to another host. After a restart of all
   * hosts the port of every process refuses, so the last attempt goes to a seed, as it would without this client.
   */
  #afterFailedConnections(wasTried: (member: PoolMember) => boolean): PoolMember | undefined {
    const { pool, timers } = this.#routing;
    const isRuledOut = (member: PoolMember) =>
      !member.isSeed || wasTried(member) || member.penalty(timers.now()) >= PENALTY.unready;
    const seed = this.#attempts.length === ATTEMPTS_MAX - 1 ? pool.choose(isRuledOut) : undefined;
    const failed = this.#attempts.map(({ member }) => member);
    return seed ?? this.#choose(failed, PENALTY.unready);
  }

  #watchLater(): void {
    const { timers } = this.#routing;
    // Polling thousands of calls at the usual interval would cost more than making them.
    const ms = Math.max(WATCH_MS, backlogMs(this.#call.last) / BACKLOG.watches);
    const since = timers.now();
    const watch = () => {
      const watchedMs = Math.min(timers.now() - since, 2 * ms);
      for (const attempt of this.#inFlight) attempt.watchedMs += watchedMs;
      this.#watch();
    };
    this.#cancelWatch = afterResponses(timers, ms, watch);
  }

  #watch(): void {
    const { pool, hedges, timers } = this.#routing;
    const now = timers.now();
    this.#watchLater();
    for (const attempt of [...this.#inFlight]) {
      const { member, sent, abort } = attempt;
      const waitedMs = now - sent.monotonic;
      if (waitedMs >= Math.min(hedges.delayMs, SUSPECT_MS_MAX)) pool.suspect(member);
      // In a burst, probes also time out at a node that works.
      const isSilent = member.state === 'down' && now - member.servedAt >= ABANDON_MS;
      const isHopeless = isSilent || (this.#failure && this.#isCopyable);
      // The pool no longer probes the nodes of a former cluster.
      const isLeft = !pool.members.includes(member);
      if (waitedMs < ABANDON_MS || !(isLeft || (isHopeless && pool.members.length > 1))) continue;
      if (!this.#mayAbandon || waitsItsTurn(attempt, now, ABANDON_MS)) continue;
      const error = new Error(`${member.url.origin} has not responded in ${ABANDON_MS / 1000} s`);
      // The SDK retries errors of this name.
      this.#onError(attempt, Object.assign(error, { name: 'TimeoutError' }), true);
      abort.abort();
    }
    if (this.#inFlight.size === 0 || this.#attempts.length >= ATTEMPTS_MAX) return;
    if (!this.#isCopyable || this.#isTooOldToCopy || now < this.#nextCopyAt) return;
    if ([...this.#inFlight].some((attempt) => waitsItsTurn(attempt, now))) return;
    const target = this.#failoverTarget(now) ?? this.#hedgeTarget(now);
    if (target) this.#send(target);
  }

  /** A better node, if all attempts in flight are at sick ones. */
  #failoverTarget(now: number): PoolMember | undefined {
    const attempts = [...this.#inFlight];
    const least = Math.min(...attempts.map((attempt) => this.#penaltyOf(attempt, now)));
    if (least < PENALTY.unready) return undefined;
    const members = attempts.map(({ member }) => member);
    return this.#choose(members, least < PENALTY.slow ? PENALTY.unready : PENALTY.slow);
  }

  #penaltyOf({ member, sent }: Attempt, now: number): number {
    if (!this.#routing.pool.isCongested) {
      // A node that answers probes again may still have lost the packets of an earlier request.
      return member.failedAt > sent.monotonic ? PENALTY.slow : member.penalty(now);
    }
    const isSilent = now - (member.probe?.sentAt ?? now) >= SILENT_MS;
    return member.penalty(now) - (member.state === 'slow' && !isSilent ? PENALTY.slow : 0);
  }

  #hedgeTarget(now: number): PoolMember | undefined {
    const { hedges, pool } = this.#routing;
    const { member, sent } = this.#attempts[0] as Attempt;
    if (this.#call.kind === 'batch' || this.#call.attempts > 1 || pool.isSticky) return undefined;
    if (now - sent.monotonic < hedges.delayMs || !hedges.hasBudget) return undefined;
    const target = this.#choose([member], PENALTY.probation);
    if (target) hedges.spend();
    return target;
  }

  /** `isRemembered` says whether a further attempt of a write would get the winner's response. */
  #finish(winner: Attempt, isRemembered: boolean): void {
    const { hedges, timers } = this.#routing;
    this.#cancelWatch?.();
    hedges.record(timers.now() - winner.sent.monotonic);
    for (const { abort } of this.#inFlight) if (abort.isQueued) abort.abort();
    const losers = this.#attempts.filter(
      (attempt) => attempt !== winner && !attempt.abort.isQueued,
    );
    const { kind } = this.#call;
    // The copies of an old write may still wait for their connections, and must not leave now.
    const mayLinger = kind === 'write' && isRemembered && this.#ageMs(winner) <= AGE_MS_MAX.copy;
    if (mayLinger && winner.number === 1 && losers.length > 0)
      void this.#fenceCopies(winner, losers);
    else if (kind === 'read' || mayLinger)
      for (const attempt of this.#inFlight) void this.#getsOutcome(attempt);
    else for (const { abort } of this.#inFlight) abort.abort();
    this.#inFlight.clear();
  }

  /**
   * The cluster refuses late attempts only of calls in which a retry has got the outcome (S8). If the first attempt has won and its copies
   * are stuck in transit, one more attempt therefore fetches the remembered response.
   */
  async #fenceCopies(winner: Attempt, copies: readonly Attempt[]): Promise<void> {
    const outcomes = await Promise.all(copies.map((copy) => this.#getsOutcome(copy)));
    if (outcomes.includes(true) || this.#ageMs(winner) > AGE_MS_MAX.copy) return;
    if (this.#wasSwitched || this.#routing.pool.isClosed) return;
    await this.#getsOutcome(this.#dispatch(winner.member, winner, AGE_MS_MAX.copy, true));
  }

  #getsOutcome({ abort, response }: Attempt): Promise<boolean> {
    const cancel = afterResponses(this.#routing.timers, LINGER_MS, () => abort.abort());
    return response
      .then(
        () => true,
        (error: unknown) => errorKind(error) === 'condition',
      )
      .finally(cancel);
  }
}

/** How long the member must serve nothing before its attempts get copies. It is 0 without a backlog. */
function backlogMs(member: PoolMember | undefined): number {
  const attempts = member?.inFlight ?? 0;
  return attempts > BACKLOG.attemptsMin ? attempts * BACKLOG.msPerAttempt : 0;
}

/** Whether the attempt is part of a backlog, and its node has served a call lately. */
function waitsItsTurn({ member, watchedMs }: Attempt, now: number, silentMsMin = 0): boolean {
  const ms = backlogMs(member);
  return ms > 0 && Math.min(watchedMs, now - member.servedAt) < Math.max(ms, silentMsMin);
}
