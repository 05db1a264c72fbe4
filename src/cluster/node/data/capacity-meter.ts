import type { GroupRequest } from '../../../state/store/index.ts';

/** Unused units are kept for this time, as in DynamoDB. */
const BURST_SECONDS = 300;

interface Bucket {
  units: number;
  /** The monotonic time of the last request, in milliseconds. */
  at: number;
}

type Wanted = Extract<GroupRequest, { kind: 'take-units' }>;

/** Gives out the capacity units of tables to all nodes, so that these together do not exceed a table's throughput. */
export class CapacityMeter {
  readonly #buckets = new Map<string, Bucket>();

  /** Takes at most `wanted` units. A table begins with those of one second. `now` is monotonic. */
  take({ table, use, rate, wanted }: Wanted, now: number): number {
    const name = `${table} ${use}`;
    const bucket = this.#buckets.get(name) ?? { units: rate, at: now };
    const earned = (rate * (now - bucket.at)) / 1_000;
    const units = Math.min(bucket.units + earned, rate * BURST_SECONDS);
    const taken = Math.min(Math.floor(units), wanted);
    this.#buckets.set(name, { units: units - taken, at: now });
    return taken;
  }

  /** Forgets tables that were not used for so long that their units have reached the maximum. */
  forgetUnused(now: number): void {
    for (const [name, { at }] of this.#buckets) {
      if (now - at > BURST_SECONDS * 1_000) this.#buckets.delete(name);
    }
  }
}
