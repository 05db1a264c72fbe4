import type { PoolMember } from './pool-member.ts';
import { afterResponses, type Timers } from './timers.ts';
import { elapsedMs, type Moment, momentOf } from './write-age.ts';

/** A call that begins this long after the endpoint was switched to another cluster does not go to the old one (FO2). */
const LEASE_MS = 1_000;
/** Calls renew the lease at this age, so that a busy client does not wait for it. */
const RENEWAL_MS = LEASE_MS / 2;
/**
 * How long a probe may take before the endpoint counts as silent. A load balancer or a name may now lead to a distant cluster, and a node's
 * own address hardly does. An endpoint that stays silent must not delay every call of a quiet client for long.
 */
const WAIT_MS = { alias: LEASE_MS, node: LEASE_MS - RENEWAL_MS, silent: LEASE_MS / 10 };

/**
 * Other addresses than the SDK's endpoint get calls only while the endpoint has just been asked for its cluster (FO2). A failure or a
 * silence renews the lease as a response does, since an endpoint that is down leads to no other cluster.
 */
export class EndpointLease {
  readonly #endpoint: PoolMember;
  readonly #timers: Timers;
  /** Called when a silence has renewed the lease. */
  readonly #onSilence: () => void;
  #askedAt: Moment | undefined;
  #renewedAt: Moment | undefined;
  #isSilent = false;
  #cancelWatch: (() => void) | undefined;

  constructor(endpoint: PoolMember, timers: Timers, onSilence: () => void) {
    this.#endpoint = endpoint;
    this.#timers = timers;
    this.#onSilence = onSilence;
  }

  /** A node that is slow or silent at its own address keeps the lease twice as long, so that a short pause delays no call. */
  holdsAt(moment: Moment): boolean {
    if (!this.#renewedAt) return false;
    const isSick =
      (this.#isSilent || this.#endpoint.state === 'slow') && this.#endpoint.hasOwnAddress;
    return elapsedMs(this.#renewedAt, moment) < (isSick ? 2 : 1) * LEASE_MS;
  }

  isDueAt(moment: Moment): boolean {
    return this.#askedAt === undefined || elapsedMs(this.#askedAt, moment) >= RENEWAL_MS;
  }

  probeBegan(sent: Moment): void {
    const isNode = this.#endpoint.hasOwnAddress;
    this.#askedAt = sent;
    this.#watch(WAIT_MS[this.#isSilent ? 'silent' : isNode ? 'node' : 'alias']);
  }

  /** The response may have waited through a suspension of this process, so it counts from the time at which the probe was sent. */
  probeEnded(sent: Moment, hasTimedOut: boolean): void {
    this.#cancelWatch?.();
    this.#isSilent = hasTimedOut;
    if (!this.#renewedAt || this.#renewedAt.monotonic <= sent.monotonic) this.#renewedAt = sent;
  }

  /** Takes the endpoint for silent until its probe ends. */
  markSilent(): void {
    this.#renewedAt = momentOf(this.#timers);
    this.#watch(RENEWAL_MS);
    this.#onSilence();
  }

  #watch(ms: number): void {
    this.#cancelWatch?.();
    this.#cancelWatch = afterResponses(this.#timers, ms, () => this.markSilent());
  }
}
