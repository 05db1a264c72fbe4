import { Semaphore, TokenBucket } from '../../base/budgets/index.ts';
import { performance } from '../../platform/timers/index.ts';
import { READ_UNIT_BYTES } from '../../state/item/index.ts';
import { pause } from '../client/index.ts';
import { type Members, membersOf, objectsOf } from '../formats/index.ts';

/** A page of a scan ends at 1 MB. */
const PAGE_UNITS_MAX = 256;
/** The maximum factor by which a request may have more items than the last one, since the next items may be larger. */
const GROWTH_MAX = 8;
/** Units come back when a request was cheaper than expected, so that a long wait is interrupted this often. */
const WAIT_MS_MAX = 100;
const WITH_UNITS = { ReturnConsumedCapacity: 'TOTAL' };
const REAL_TIME = { now: performance.now, pause };

/** Keeps the pages and batches of a table to a number of capacity units a second. A request is made small enough to cost about the units of one second. */
export class CapacityLimit {
  readonly #rate: number;
  readonly #stopping: AbortSignal;
  readonly #time: typeof REAL_TIME;
  readonly #bucket: TokenBucket;
  readonly #turn = new Semaphore(1);
  /** The units that a request should cost. A scan of one item costs a whole unit, so that only two leave room to grow. */
  readonly #aim: number;
  /** The number of items for the next request of each kind. */
  readonly #counts = { scan: 1, batch: 1 };

  constructor(unitsPerSecond: number, stopping: AbortSignal, time = REAL_TIME) {
    this.#rate = unitsPerSecond;
    this.#stopping = stopping;
    this.#time = time;
    this.#bucket = new TokenBucket(unitsPerSecond, time.now());
    this.#aim = Math.min(Math.max(2, unitsPerSecond), PAGE_UNITS_MAX);
  }

  /** `call` must add these members to its input. */
  async scan(call: (more: object) => Promise<Members>): Promise<Members> {
    await this.#reserve();
    const Limit = this.#counts.scan;
    const output = await call({ ...WITH_UNITS, Limit });
    const items = objectsOf(output['Items']);
    const read = Number(output['ScannedCount'] ?? items.length);
    this.#settle('scan', read, unitsIn(output['ConsumedCapacity']) ?? unitsOf(items));
    return output;
  }

  /** `call` must read or write only `count` of the keys. */
  async batch(
    keys: number,
    call: (count: number, more: object) => Promise<Members>,
  ): Promise<Members> {
    await this.#reserve();
    const count = Math.min(keys, this.#counts.batch);
    const output = await call(count, WITH_UNITS);
    const units = unitsIn(objectsOf(output['ConsumedCapacity'])[0]);
    this.#settle('batch', count, units ?? Math.max(count, unitsOf(output['Responses'])));
    return output;
  }

  #reserve(): Promise<void> {
    return this.#turn.run(async () => {
      for (;;) {
        this.#stopping.throwIfAborted();
        const debt = -this.#bucket.refill(this.#time.now(), this.#rate, this.#rate);
        if (debt < 0) break;
        await this.#time.pause(
          Math.min((1000 * debt) / this.#rate + 1, WAIT_MS_MAX),
          this.#stopping,
        );
      }
      this.#bucket.tokens -= this.#aim;
    });
  }

  #settle(kind: 'scan' | 'batch', items: number, units: number): void {
    this.#bucket.tokens += this.#aim - units;
    const fitting = Math.max(1, Math.floor(items * Math.min(GROWTH_MAX, this.#aim / units)));
    // A last page may be short, and then says little about a full one.
    this.#counts[kind] = units > this.#aim ? fitting : Math.max(fitting, this.#counts[kind]);
  }
}

function unitsIn(consumed: unknown): number | undefined {
  const units = Number(membersOf(consumed)['CapacityUnits']);
  return units > 0 ? units : undefined;
}

/** An estimate for endpoints that do not tell the units. */
function unitsOf(items: unknown): number {
  return Math.ceil(JSON.stringify(items ?? []).length / READ_UNIT_BYTES);
}
