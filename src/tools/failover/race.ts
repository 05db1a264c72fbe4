import { type NodePool, PENALTY, type PoolMember, type Timers } from '../client/index.ts';
import { errorKind, type OperationKind } from './classify.ts';
import type { HedgePolicy } from './hedge-policy.ts';
import { AttemptAbort } from './sdk.ts';

/** How often a request without a response is polled. */
const WATCH_MS = 50;
/** Its node is probed after the delay for hedges, but no later than this. */
const SUSPECT_MS_MAX = 150;
/** A node ends a request after 8 s, so that an older attempt is lost. */
const ABANDON_MS = 10_000;
/** Copies would add to the load of a congested cluster, so a slow node must then be silent for this long. */
const SILENT_MS = 500;
const ATTEMPTS_MAX = 8;
/** How long an attempt may go on after another one has won. Aborting it closes its connection, which costs a later call a handshake. */
const LINGER_MS = 1_000;

export interface Routing {
  readonly pool: NodePool;
  readonly hedges: HedgePolicy;
  readonly timers: Timers;
}

/** One call of the application, through all retries of the SDK. */
export interface Call {
  readonly kind: OperationKind;
  /** The member to which each attempt went. Its length is the attempt counter. */
  readonly tried: PoolMember[];
}

/** Sends the attempt with this number. The controller aborts it. */
export type SendAttempt<T> = (url: URL, number: number, abort: AttemptAbort) => Promise<T>;

interface Attempt {
  readonly member: PoolMember;
  readonly number: number;
  readonly sentAt: number;
  readonly abort: AttemptAbort;
  readonly response: Promise<unknown>;
}

/** Sends a request, and copies of it as needed. Settles with the first final response, or with an error when nothing is in flight any more. */
export function race<T>(routing: Routing, call: Call, send: SendAttempt<T>): Promise<T> {
  return new Promise((resolve, reject) =>
    new Race(routing, call, { send, resolve, reject }).start(),
  );
}

interface Caller<T> {
  readonly send: SendAttempt<T>;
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
  #cancelWatch: (() => void) | undefined;

  constructor(routing: Routing, call: Call, caller: Caller<T>) {
    this.#routing = routing;
    this.#call = call;
    this.#caller = caller;
  }

  start(): void {
    const { pool, timers } = this.#routing;
    pool.refresh();
    const last = this.#call.tried.at(-1);
    const other = last && this.#choose([last], PENALTY.unready);
    this.#send(other ?? (pool.choose() as PoolMember));
    this.#cancelWatch = timers.after(WATCH_MS, () => this.#watch());
  }

  get #mayCopy(): boolean {
    const { kind } = this.#call;
    return kind === 'read' || (kind !== 'other' && this.#routing.pool.hedgesWrites);
  }

  #choose(avoided: readonly PoolMember[], penaltyBelow: number): PoolMember | undefined {
    const now = this.#routing.timers.now();
    return this.#routing.pool.choose(
      (member) =>
        member.penalty(now) >= penaltyBelow || avoided.some((one) => one.isSameNode(member)),
    );
  }

  #send(member: PoolMember): void {
    const number = this.#call.tried.push(member);
    const abort = new AttemptAbort();
    const sentAt = this.#routing.timers.now();
    const response = this.#caller.send(member.url, number, abort);
    const attempt = { member, number, sentAt, abort, response };
    this.#attempts.push(attempt);
    this.#inFlight.add(attempt);
    response.then(
      (value) => {
        if (!this.#inFlight.delete(attempt)) return;
        this.#finish(attempt, true);
        this.#caller.resolve(value);
      },
      (error: unknown) => this.#onError(attempt, error),
    );
  }

  #onError(attempt: Attempt, error: unknown): void {
    if (!this.#inFlight.delete(attempt)) return;
    const { pool, timers } = this.#routing;
    const kind = errorKind(error);
    if (kind === 'final' || kind === 'condition') {
      this.#finish(attempt, kind === 'condition');
      this.#caller.reject(error);
      return;
    }
    // An error that says that nothing was done must not hide an attempt that may have taken effect.
    if (!this.#failure?.mayHaveRun)
      this.#failure = { error, mayHaveRun: kind === 'lost' || kind === 'server' };
    if (kind === 'unsent' || kind === 'lost') attempt.member.fail('down', timers.now());
    else this.#nextCopyAt = timers.now() + (WATCH_MS / 4) * 2 ** this.#attempts.length;
    if (kind !== 'retryable') pool.suspect(attempt.member);
    if (this.#inFlight.size > 0) return;
    const movesOn = kind === 'unsent' || (kind === 'lost' && this.#mayCopy);
    const next =
      movesOn &&
      this.#attempts.length < ATTEMPTS_MAX &&
      pool.choose((member) => this.#attempts.some((one) => one.member === member));
    if (next) {
      this.#send(next);
      return;
    }
    this.#cancelWatch?.();
    this.#caller.reject(this.#failure.error);
  }

  #watch(): void {
    const { pool, hedges, timers } = this.#routing;
    const now = timers.now();
    this.#cancelWatch = timers.after(WATCH_MS, () => this.#watch());
    for (const attempt of this.#inFlight) {
      const { member, sentAt, abort } = attempt;
      if (now - sentAt >= Math.min(hedges.delayMs, SUSPECT_MS_MAX)) pool.suspect(member);
      const isHopeless = member.state === 'down' || (this.#failure && this.#mayCopy);
      if (now - sentAt < ABANDON_MS || !isHopeless || pool.members.length < 2) continue;
      const error = new Error(`${member.url.origin} has not responded in ${ABANDON_MS / 1000} s`);
      // The SDK retries errors of this name.
      this.#onError(attempt, Object.assign(error, { name: 'TimeoutError' }));
      abort.abort();
    }
    if (this.#inFlight.size === 0 || this.#attempts.length >= ATTEMPTS_MAX) return;
    if (!this.#mayCopy || now < this.#nextCopyAt) return;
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

  #penaltyOf({ member, sentAt }: Attempt, now: number): number {
    if (!this.#routing.pool.isCongested) {
      // A node that answers probes again may still have lost the packets of an earlier request.
      return member.failedAt > sentAt ? PENALTY.slow : member.penalty(now);
    }
    const isSilent = now - (member.probe?.sentAt ?? now) >= SILENT_MS;
    return member.penalty(now) - (member.state === 'slow' && !isSilent ? PENALTY.slow : 0);
  }

  #hedgeTarget(now: number): PoolMember | undefined {
    const { hedges } = this.#routing;
    const { member, sentAt } = this.#attempts[0] as Attempt;
    if (this.#call.kind === 'batch' || this.#call.tried.length > 1) return undefined;
    if (now - sentAt < hedges.delayMs || !hedges.hasBudget) return undefined;
    const target = this.#choose([member], PENALTY.probation);
    if (target) hedges.spend();
    return target;
  }

  /** `isRemembered` says whether a further attempt of a write would get the winner's response. */
  #finish(winner: Attempt, isRemembered: boolean): void {
    const { hedges, timers } = this.#routing;
    this.#cancelWatch?.();
    hedges.record(timers.now() - winner.sentAt);
    for (const { abort } of this.#inFlight) if (abort.isQueued) abort.abort();
    const losers = this.#attempts.filter(
      (attempt) => attempt !== winner && !attempt.abort.isQueued,
    );
    const { kind } = this.#call;
    if (kind === 'write' && isRemembered && winner.number === 1 && losers.length > 0)
      void this.#fenceCopies(winner.member, losers);
    else if (kind === 'read' || (kind === 'write' && isRemembered))
      for (const attempt of this.#inFlight) void this.#getsOutcome(attempt);
    else for (const { abort } of this.#inFlight) abort.abort();
    this.#inFlight.clear();
  }

  /**
   * The cluster refuses late attempts only of calls in which a retry has got the outcome (S8). If the first attempt has won and its copies
   * are stuck in transit, one more attempt therefore fetches the remembered response.
   */
  async #fenceCopies(winner: PoolMember, copies: readonly Attempt[]): Promise<void> {
    const outcomes = await Promise.all(copies.map((copy) => this.#getsOutcome(copy)));
    if (outcomes.includes(true)) return;
    // A process that was suspended meanwhile would itself send a late attempt.
    if (this.#routing.timers.now() - (copies[0] as Attempt).sentAt > 2 * ABANDON_MS) return;
    const abort = new AttemptAbort();
    const response = this.#caller.send(winner.url, this.#call.tried.push(winner), abort);
    await this.#getsOutcome({ abort, response });
  }

  #getsOutcome({ abort, response }: Pick<Attempt, 'abort' | 'response'>): Promise<boolean> {
    const cancel = this.#routing.timers.after(LINGER_MS, () => abort.abort());
    return response
      .then(
        () => true,
        (error: unknown) => errorKind(error) === 'condition',
      )
      .finally(cancel);
  }
}
