import { type Affinity, NodePool, type PoolOptions } from './node-pool.ts';
import { isUsable, type PoolMember } from './pool-member.ts';
import { BACKGROUND_TIMERS, type Timers } from './timers.ts';
import { watchedAttempt } from './watched-attempt.ts';
import type { Moment } from './write-age.ts';

/** Tools care for throughput and not for latency, so they leave their usual node only when it is clearly gone. They are less patient with others. */
const SLACK_MS = 3_000;
const WATCH_MS = 1_000;

/**
 * Chooses the nodes for a tool. Requests for items go where `flotilla/client` would send them. All others stay on the node that the tool was
 * given while that works, and on another node of its cluster otherwise.
 */
export class Standby {
  readonly #pool: NodePool;
  readonly #timers: Timers;
  readonly #given: PoolMember;
  #current: PoolMember;

  constructor(url: URL, get: PoolOptions['get'], timers = BACKGROUND_TIMERS) {
    this.#pool = new NodePool({ seeds: [url], get, slackMs: SLACK_MS, timers });
    this.#timers = timers;
    this.#given = this.#pool.endpoint;
    this.#current = this.#given;
    this.#pool.refresh();
  }

  close(): void {
    this.#pool.close();
  }

  /** A moment on the cluster's clock, if that is known. */
  clusterTimeAt(moment: Moment): number | undefined {
    return this.#pool.clusterTimeAt(moment);
  }

  /**
   * Makes one attempt, and aborts it if its node fails meanwhile. The caller's retry then goes to another node. Only requests for items have `affinity`.
   * An attempt that is given a cluster must name it, since it does not go to the endpoint.
   */
  async send<Response extends { readonly status: number }>(
    attempt: (url: URL, signal?: AbortSignal, cluster?: string) => Promise<Response>,
    affinity?: Affinity,
  ): Promise<Response> {
    if (isProxy(this.#given)) return attempt(this.#given.url);
    this.#pool.refresh();
    await new Promise<void>((resolve) => this.#pool.whenVerified(resolve));
    const usual = this.#choose();
    const routed = affinity && mayRoute(this.#given) && this.#pool.choose(undefined, affinity);
    const member = routed && isUsable(routed) ? routed : usual;
    const isAway = !member.isSameMachine(usual);
    const watch = {
      pool: this.#pool,
      timers: this.#timers,
      intervalMs: isAway ? WATCH_MS / 4 : WATCH_MS,
      hasAlternative: () => this.#pool.members.some((other) => other !== member && isUsable(other)),
      leavesLagging: isAway,
    };
    const cluster = member === this.#given ? undefined : this.#pool.clusterId;
    return watchedAttempt(member, watch, (url, signal) => attempt(url, signal, cluster));
  }

  #choose(): PoolMember {
    const given = this.#given;
    if (isUsable(given) && this.#timers.now() >= given.probationEnd) this.#current = given;
    else if (!isUsable(this.#current) || !this.#pool.choose((member) => member !== this.#current))
      this.#current = this.#pool.choose((member) => !isUsable(member)) ?? given;
    return this.#current;
  }
}

/** Another port than the node's own belongs to a proxy or a tunnel, which the user does not want to be bypassed. */
function isProxy({ url, entry }: PoolMember): boolean {
  const port = url.port || (url.protocol === 'https:' ? '443' : '80');
  return entry !== undefined && !entry.address.endsWith(`:${port}`);
}

/** A node that waits for indexes keeps all requests (D3). */
function mayRoute({ list }: PoolMember): boolean {
  return list !== undefined && !list.waitsForIndexes;
}
