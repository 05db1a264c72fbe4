/**
 * Looks up host names so that a slow or silent name server stops as little as possible (F51).
 *
 * In: a function that asks the system, and a clock. Out: the addresses of a name, and the names whose lookups are in trouble.
 * Promised: there is one lookup at a time for a name. Its result is kept, also if every caller has given up by then. While it is slow, and if
 * it fails, callers get the last known addresses. Names that are known to be slow leave a thread to the others.
 */
import type { Clock, LookupTrouble, Timer } from '../ports/index.ts';

/** The system's lookups block threads, of which libuv gives them two. They wait here and not there, where their order is fixed. */
export const LOOKUPS_MAX = 2;
/** A caller waits this long for a lookup before it gets the last known addresses, in milliseconds. */
export const LOOKUP_WAIT_MS = 250;
/** A lookup that takes longer is reported, in milliseconds. */
const SLOW_MS = 4 * LOOKUP_WAIT_MS;
/** `watch` repeats a lookup that was in trouble after this long, in milliseconds. */
const RECHECK_MS = 10 * SLOW_MS;
const NAMES_MAX = 4_096;

export interface LookupFailure extends Error {
  readonly code?: string | undefined;
}

/** `addresses` are the last known ones if there is a failure. Without a failure, there is at least one. */
export type OnAddresses<Address> = (addresses: readonly Address[], failure?: LookupFailure) => void;

interface Name<Address> {
  readonly host: string;
  addresses: readonly Address[];
  /** Set from when a lookup is wanted until it ends. */
  pending: { startedAt?: number; patience?: Timer; isLate: boolean } | undefined;
  last:
    | {
        readonly endedAt: number;
        readonly ms: number;
        readonly failure?: LookupFailure | undefined;
      }
    | undefined;
  readonly waiting: OnAddresses<Address>[];
}

export class HostNames<Address> {
  readonly #clock: Pick<Clock, 'monotonic' | 'after'>;
  readonly #ask: (host: string, done: OnAddresses<Address>) => void;
  /** The name that was wanted last comes last. */
  readonly #names = new Map<string, Name<Address>>();
  readonly #queued = new Set<Name<Address>>();
  readonly #running = new Set<Name<Address>>();

  constructor(
    clock: Pick<Clock, 'monotonic' | 'after'>,
    ask: (host: string, done: OnAddresses<Address>) => void,
  ) {
    this.#clock = clock;
    this.#ask = ask;
  }

  /** Calls `done` once, within this call or later. */
  resolve(host: string, done: OnAddresses<Address>): void {
    const name = this.#nameOf(host);
    name.waiting.push(done);
    this.#want(name);
    const { pending } = name;
    if (!pending || name.addresses.length === 0) return;
    if (pending.isLate || wasSlow(name)) this.#answer(name);
    else {
      pending.patience ??= this.#clock.after(LOOKUP_WAIT_MS, () => {
        pending.isLate = true;
        this.#answer(name);
      });
    }
  }

  /** See `Network.watchName`. */
  watch(host: string): LookupTrouble | undefined {
    const name = this.#nameOf(host);
    const { last } = name;
    const isDue = !last || (lookupProblem(last) && this.#since(last.endedAt) >= RECHECK_MS);
    if (isDue) this.#want(name);
    const startedAt = name.pending?.startedAt;
    const isOverdue = startedAt !== undefined && this.#since(startedAt) > SLOW_MS;
    const reason = lookupProblem(name.last) ?? (isOverdue ? 'has no answer yet' : undefined);
    return reason === undefined ? undefined : { host, reason, isKnown: name.addresses.length > 0 };
  }

  #since(time: number): number {
    return this.#clock.monotonic() - time;
  }

  #nameOf(host: string): Name<Address> {
    const known = this.#names.get(host);
    const name = known ?? { host, addresses: [], pending: undefined, last: undefined, waiting: [] };
    this.#names.delete(host);
    for (const oldest of this.#names.values()) {
      if (this.#names.size < NAMES_MAX) break;
      if (!oldest.pending) this.#names.delete(oldest.host);
    }
    this.#names.set(host, name);
    return name;
  }

  #want(name: Name<Address>): void {
    if (name.pending) return;
    name.pending = { isLate: false };
    this.#queued.add(name);
    this.#startNext();
  }

  #startNext(): void {
    for (const name of this.#queued) {
      if (this.#running.size === LOOKUPS_MAX) return;
      const slow = [...this.#running].filter(wasSlow).length;
      if (!wasSlow(name) || slow < LOOKUPS_MAX - 1) this.#start(name);
    }
  }

  #start(name: Name<Address>): void {
    const startedAt = this.#clock.monotonic();
    if (name.pending) name.pending.startedAt = startedAt;
    this.#queued.delete(name);
    this.#running.add(name);
    this.#ask(name.host, (addresses, failure) => {
      const ms = this.#since(startedAt);
      name.last = { endedAt: startedAt + ms, ms, failure };
      if (!failure) name.addresses = addresses;
      name.pending?.patience?.cancel();
      name.pending = undefined;
      this.#running.delete(name);
      this.#startNext();
      this.#answer(name);
    });
  }

  /** Callers that do not wait for the present lookup get the outcome of the last one. */
  #answer(name: Name<Address>): void {
    for (const done of name.waiting.splice(0)) done(name.addresses, name.last?.failure);
  }
}

function wasSlow({ last }: Pick<Name<unknown>, 'last'>): boolean {
  return last !== undefined && last.ms > SLOW_MS;
}

function lookupProblem(last: Name<unknown>['last']): string | undefined {
  if (last?.failure) return `fails with ${last.failure.code ?? last.failure.message}`;
  return last && last.ms > SLOW_MS ? `takes ${(last.ms / 1000).toFixed(1)} s` : undefined;
}
