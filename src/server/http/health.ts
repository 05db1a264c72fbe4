import { performance } from '../../platform/timers/index.ts';

/** A load balancer asks more often than this, in milliseconds. */
const BALANCER_MS = 60_000;

/** The state that a node reports to load balancers and orchestrators (O1). */
export class Health {
  readonly #canServe: () => boolean;
  readonly #trouble: (() => string | undefined) | undefined;
  #isLeaving = false;
  #askedAt = Number.NEGATIVE_INFINITY;

  /** `canServe` says whether reads and writes would be answered through this node now. It must answer at once, and so must `trouble`, which names any other obstacle. */
  constructor(canServe: () => boolean, trouble?: () => string | undefined) {
    this.#trouble = trouble;
    this.#canServe = canServe;
  }

  /** From now on the node is not ready. It goes on serving for a while. */
  leave(): void {
    this.#isLeaving = true;
  }

  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** Whether a load balancer seems to ask for it regularly. */
  get isWatched(): boolean {
    return performance.now() - this.#askedAt < BALANCER_MS;
  }

  /** Answers a load balancer with {@link obstacle}. */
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
