import { TokenBucket } from '../../../base/budgets/index.ts';
import { NO_TEST, type TestSettings } from '../../../base/ports/index.ts';
import { type ClusterMap, recordWith, type TableId } from '../../../state/controller/index.ts';
import type { GroupRequest } from '../../../state/store/index.ts';

/** Unused units are kept for this time, as in DynamoDB. */
const BURST_SECONDS = 300;

type Wanted = Extract<GroupRequest, { kind: 'take-units' }>;

interface Account {
  readonly table: TableId;
  readonly bucket: TokenBucket;
  /** The time that a test had skipped when the bucket was last filled. */
  skippedMs: number;
}

/** Leases the capacity units of tables to all nodes, so that these together do not exceed a table's throughput. */
export class CapacityMeter {
  readonly #accounts = new Map<string, Account>();
  readonly #testSettings: () => TestSettings;

  constructor(testSettings = () => NO_TEST) {
    this.#testSettings = testSettings;
  }

  /** Takes at most `wanted` units. A table begins with those of one second. `now` is monotonic. */
  take({ table, use, rate, wanted }: Wanted, now: number): number {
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

  /** An idle table is not forgotten, since it would lose its burst capacity. */
  forgetDeleted({ tables }: Pick<ClusterMap, 'tables'>): void {
    for (const [name, { table }] of this.#accounts)
      if (!recordWith(tables, table)) this.#accounts.delete(name);
  }
}
