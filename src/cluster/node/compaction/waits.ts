import { type Clock, wait } from '../../../base/ports/index.ts';
import { TICK_MS } from '../../../base/timing/index.ts';
import type { Replica } from '../../group/index.ts';
import type { Replicas } from '../hosting/replicas.ts';

/** Names what a compaction waits for, in one line for the operator. Undefined: nothing. */
export type Obstacle = () => Promise<string | undefined> | string | undefined;

export interface CompactionWaitsOptions {
  readonly clock: Clock;
  readonly replicas: Replicas;
  /** Throws if the compaction must end. */
  readonly check: () => void;
  readonly report: (reason: string) => void;
}

/** The waits of a compaction. None has a timeout: the operator sees the reason, and decides how long is too long. */
export class CompactionWaits {
  readonly #options: CompactionWaitsOptions;

  constructor(options: CompactionWaitsOptions) {
    this.#options = options;
  }

  async until(obstacle: Obstacle): Promise<void> {
    const { clock, check, report } = this.#options;
    for (;;) {
      check();
      const reason = await obstacle();
      check();
      if (reason === undefined) return;
      report(reason);
      await wait(clock, TICK_MS);
    }
  }

  /** Repeats a step for each replica until it has succeeded, or the replica has left the node. */
  async forAll(step: (replica: Replica) => Promise<boolean>, trouble: string): Promise<void> {
    let left = [...this.#options.replicas.all()];
    await this.until(async () => {
      const results = await Promise.all(left.map(async (one) => one.isClosed || step(one)));
      left = left.filter((_, i) => !results[i]);
      return left[0] && `the replica of group ${left[0].group} ${trouble}`;
    });
  }
}
