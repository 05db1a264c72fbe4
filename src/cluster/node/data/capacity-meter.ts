import { TokenBucket } from '../../../base/budgets/index.ts';
import { NO_TEST, type TestSettings } from '../../../base/ports/index.ts';
import { type ClusterMap, recordWith, type TableId } from '../../../state/controller/index.ts';
import type { GroupRequest } from '../../../state/store/index.ts';

/** Unused units are kept for this time, as in DynamoDB. */
const BURST_SECONDS = 300;

/** Accounts of callers are swept when their number has doubled, and is at least this. */
const SWEPT_MIN = 1_024;

type UnitsRequest = Extract<GroupRequest, { kind: 'take-units' }>;

interface Account {
  readonly table: TableId;
  readonly bucket: TokenBucket;
  /** The time that a test had skipped when the bucket was last filled. */
  skippedMs: number;
}

/** Leases the capacity units of tables and callers to all nodes, so that these together do not exceed a limit. */
export class CapacityMeter {
  readonly #accounts = new Map<string, Account>();
  /** The time at which each account of a caller has all its units again. One that is missing has them. */
  readonly #fullAt = new Map<string, number>();
  #sweepAt = SWEPT_MIN;
  readonly #testSettings: () => TestSettings;

  constructor(testSettings = () => NO_TEST) {
    this.#testSettings = testSettings;
  }

  /** Takes at most `wanted` units. A table begins with those of one second. `now` is monotonic. */
  take(request: UnitsRequest, now: number): number {
    const { table, use, rate, wanted, caller } = request;
    // A changed limit begins a new account, since a debt is kept as the time that it takes at the old rate.
    if (caller)
      return this.#takeForCaller(`${use} ${rate} ${caller.account}`, caller.owed, request, now);
    const name = `${table} ${use}`;
    const skippedMs = this.#testSettings().advances.reduce((sum, { ms }) => sum + ms, 0);
    const account = this.#accounts.getOrInsertComputed(name, () => ({
      table,
      bucket: new TokenBucket(rate, now),
      skippedMs,
    }));
    const { bucket } = account;
    bucket.tokens += (rate * Math.max(0, skippedMs - account.skippedMs)) / 1_000;
    account.skippedMs = skippedMs;
    const taken = Math.min(Math.floor(bucket.refill(now, rate, rate * BURST_SECONDS)), wanted);
    bucket.tokens -= taken;
    return taken;
  }

  /** A caller can save up the units of one second, so that an idle one needs no memory. Its debts delay it on all nodes (Z8). */
  #takeForCaller(name: string, owed: number, { rate, wanted }: UnitsRequest, now: number): number {
    const msPerUnit = 1_000 / rate;
    const paidAt = Math.max(now, this.#fullAt.get(name) ?? now) + owed * msPerUnit;
    const left = Math.floor(rate - (paidAt - now) / msPerUnit);
    const taken = Math.max(0, Math.min(left, wanted));
    this.#fullAt.set(name, paidAt + taken * msPerUnit);
    if (this.#fullAt.size >= this.#sweepAt) {
      for (const [other, at] of this.#fullAt) if (at <= now) this.#fullAt.delete(other);
      this.#sweepAt = Math.max(SWEPT_MIN, 2 * this.#fullAt.size);
    }
    return taken;
  }

  /** An idle table is not forgotten, since it would lose its burst capacity. */
  forgetDeleted({ tables }: Pick<ClusterMap, 'tables'>): void {
    for (const [name, { table }] of this.#accounts)
      if (!recordWith(tables, table)) this.#accounts.delete(name);
  }
}
