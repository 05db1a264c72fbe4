import { TokenBucket } from '../../../base/budgets/index.ts';
import type { GroupRequest } from '../../../state/store/index.ts';

/** Unused units are kept for this time, as in DynamoDB. */
const BURST_SECONDS = 300;

type Wanted = Extract<GroupRequest, { kind: 'take-units' }>;

/** Gives out the capacity units of tables to all nodes, so that these together do not exceed a table's throughput. */
export class CapacityMeter {
  readonly #buckets = new Map<string, TokenBucket>();

  /** Takes at most `wanted` units. A table begins with those of one second. `now` is monotonic. */
  take({ table, use, rate, wanted }: Wanted, now: number): number {
    const name = `${table} ${use}`;
    const bucket = this.#buckets.get(name) ?? new TokenBucket(rate, now);
    this.#buckets.set(name, bucket);
    const taken = Math.min(Math.floor(bucket.refill(now, rate, rate * BURST_SECONDS)), wanted);
    bucket.tokens -= taken;
    return taken;
  }

  /** Forgets tables that were not used for so long that their units have reached the maximum. */
  forgetUnused(now: number): void {
    for (const [name, { filledAt }] of this.#buckets) {
      if (now - filledAt > BURST_SECONDS * 1_000) this.#buckets.delete(name);
    }
  }
}
