import type { Cluster } from './cluster.ts';
import type { RetryState } from './retry-state.ts';

/**
 * Withdraws the commands of clients that have left from the queues of their leaders (S11). Such a client may already have sent a newer
 * write, which the older one must not overtake.
 */
export class CommandWithdrawer {
  readonly #cluster: Cluster;
  /** Those that have their replies are removed only by the next tick, which costs less than a set. */
  #watched: RetryState[] | undefined;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Watches the request for as long as it has a command in flight. */
  watch(attempts: RetryState): void {
    if (!this.#watched) this.#cluster.onTick?.(() => this.#tick());
    this.#watched ??= [];
    this.#watched.push(attempts);
  }

  #tick(): void {
    this.#watched = this.#watched?.filter((attempts) => {
      const { inFlight, asked } = attempts;
      if (!inFlight || asked === undefined) return false;
      if (!attempts.isAbandoned) return true;
      attempts.inFlight = undefined;
      this.#cluster.withdraw?.(asked, { router: inFlight.router, sequence: inFlight.sequence });
      return false;
    });
  }
}
