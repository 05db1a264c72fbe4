import { performance } from '../../platform/timers/index.ts';

/** A load balancer is assumed to poll more often than this. */
const BALANCER_MS = 60_000;

/** The state that a node reports to load balancers and orchestrators (O1). */
export class Health {
  readonly #canServe: () => boolean;
  readonly #trouble: (() => string | undefined) | undefined;
  /** Says what keeps the replicas of the host from having caught up (O9). Undefined once they have. */
  readonly lag: () => string | undefined;
  #isLeaving = false;
  #askedAt = Number.NEGATIVE_INFINITY;

  /**
   * `canServe` reports whether reads and writes would succeed through this node now, and `trouble` names any other obstacle. All
   * must return immediately.
   */
  constructor(
    canServe: () => boolean,
    trouble?: () => string | undefined,
    lag: () => string | undefined = () => undefined,
  ) {
    this.lag = lag;
    this.#trouble = trouble;
    this.#canServe = canServe;
  }

  /** Marks the node as not ready. It keeps serving for a while. */
  leave(): void {
    this.#isLeaving = true;
  }

  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** Whether a load balancer appears to be polling regularly. */
  get isWatched(): boolean {
    return performance.now() - this.#askedAt < BALANCER_MS;
  }

  /** Returns {@link obstacle} for a load balancer's health check. */
  ask(): string | undefined {
    this.#askedAt = performance.now();
    return this.obstacle();
  }

  /** Why the node should get no requests; undefined if it should. */
  obstacle(): string | undefined {
    if (this.#isLeaving) return 'the node stops';
    const trouble = this.#trouble?.();
    if (trouble !== undefined) return trouble;
    return this.#canServe()
      ? undefined
      : 'the node does not reach a majority of the cluster, or most of its groups have no leader';
  }
}
