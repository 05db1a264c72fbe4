import { NodePool, type PoolOptions } from './node-pool.ts';
import type { PoolMember } from './pool-member.ts';
import { BACKGROUND_TIMERS, type Timers } from './timers.ts';
import { watchedAttempt, works } from './watched-attempt.ts';

/** Tools care for throughput and not for latency, so they leave a node only when it is clearly gone. */
const SLACK_MS = 3_000;
const WATCH_MS = 1_000;

/** Keeps a tool on the node that it was given while that works, and on another node of its cluster otherwise. */
export class Standby {
  readonly #pool: NodePool;
  readonly #timers: Timers;
  readonly #given: PoolMember;
  #current: PoolMember;

  constructor(url: URL, get: PoolOptions['get'], timers = BACKGROUND_TIMERS) {
    this.#pool = new NodePool({ seeds: [url], get, slackMs: SLACK_MS, timers });
    this.#timers = timers;
    this.#given = this.#pool.members[0] as PoolMember;
    this.#current = this.#given;
    this.#pool.refresh();
  }

  /** Makes one attempt, and aborts it if its node fails meanwhile. The caller's retry then goes to another node. */
  async send<Response extends { readonly status: number }>(
    attempt: (url: URL, signal?: AbortSignal) => Promise<Response>,
  ): Promise<Response> {
    if (isProxy(this.#given)) return attempt(this.#given.url);
    this.#pool.refresh();
    await new Promise<void>((resolve) => this.#pool.whenVerified(resolve));
    const watch = {
      pool: this.#pool,
      timers: this.#timers,
      intervalMs: WATCH_MS,
      hasAlternative: () => works(this.#choose()),
    };
    return watchedAttempt(this.#choose(), watch, attempt);
  }

  #choose(): PoolMember {
    const given = this.#given;
    if (works(given) && this.#timers.now() >= given.probationEnd) this.#current = given;
    else if (!works(this.#current) || !this.#pool.choose((member) => member !== this.#current))
      this.#current = this.#pool.choose((member) => !works(member)) ?? given;
    return this.#current;
  }
}

/** Another port than the node's own belongs to a proxy or a tunnel, which the user does not want to be bypassed. */
function isProxy({ url, list }: PoolMember): boolean {
  const port = url.port || (url.protocol === 'https:' ? '443' : '80');
  const own = list?.nodes.find(({ name }) => name === list.node);
  return own !== undefined && !own.address.endsWith(`:${port}`);
}
