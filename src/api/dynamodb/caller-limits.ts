import { type Clock, wait } from '../../base/ports/index.ts';
import type { Database, Failure, Waiter } from '../../cluster/router/index.ts';
import type { Caller } from '../policy/index.ts';
import { totalUnits } from './encode/capacity.ts';
import { AHEAD_SECONDS, limited, type Use } from './throttled-database.ts';

/** Beyond this number, the oldest lease is forgotten with its few units. */
const LEASES_MAX = 50_000;
/** The cluster is not asked again for this long when an account has no units, in milliseconds. Its requests wait meanwhile. */
const REFUSED_MS = 50;
/** The expected cost rises at once, and falls by this factor with each cheaper item. */
const COST_DECAY = 0.9;
/** A request that has waited longer for its turn is refused, since its client may have given up. */
const TURN_MS_MAX = 2_000;

/** The units that this node has taken for an account. Below zero, it has yet to report what requests have used beyond them. */
interface Lease {
  units: number;
  taking: Promise<void> | undefined;
  refusedUntil: number;
  /** The units that an item or a page is expected to cost. Undefined until one has ended. */
  cost: number | undefined;
  /** The number of items and pages in flight. */
  running: number;
  readonly waiting: { readonly count: number; readonly begin: () => void }[];
}

type Limit = NonNullable<Caller['units']>;

/** Limits the capacity units of keys, roles and tenants (Z8). A node leases them as it does those of a table. */
export class CallerLimits {
  readonly #database: Database;
  readonly #clock: Pick<Clock, 'monotonic' | 'after'>;
  readonly #leases = new Map<string, Lease>();
  readonly #databases = new WeakMap<Limit, Database>();

  constructor(database: Database, clock: Pick<Clock, 'monotonic' | 'after'>) {
    this.#database = database;
    this.#clock = clock;
  }

  /** The database as a caller with this limit sees it. */
  within(limit: Limit): Database {
    return this.#databases.getOrInsertComputed(limit, () => this.#limited(limit));
  }

  #limited(limit: Limit): Database {
    const database = limited(this.#database, {
      readExceeds: () => this.#exceeds(limit, 'read'),
      writeExceeds: () => this.#exceeds(limit, 'write'),
      use: (_, use, units) => this.#use(limit, use, units),
      useForWrite: (_, cost) => this.#use(limit, 'write', totalUnits(cost)),
    });
    const inTurn = <Outcome>(
      use: Use,
      count: number,
      waiter: Waiter,
      run: () => Promise<Outcome>,
    ) => (limit[use] === undefined ? run() : this.#inTurn(limit, use, count, waiter, run));
    return {
      ...database,
      read: (table, key, consistent, waiter) =>
        inTurn('read', 1, waiter, () => database.read(table, key, consistent, waiter)),
      page: (table, operation, consistent, waiter) =>
        inTurn('read', 1, waiter, () => database.page(table, operation, consistent, waiter)),
      readTogether: (items, waiter) =>
        inTurn('read', items.length, waiter, () => database.readTogether(items, waiter)),
      write: (table, key, operation, retry, origin) =>
        inTurn('write', 1, origin, () => database.write(table, key, operation, retry, origin)),
      transact: (actions, identity, origin) =>
        inTurn('write', actions.length, origin, () => database.transact(actions, identity, origin)),
      async writeBatch(writes, retry, origin) {
        const run = () => database.writeBatch(writes, retry, origin);
        const outcomes = await inTurn('write', writes.length, origin, run);
        return 'kind' in outcomes ? writes.map(() => outcomes) : outcomes;
      },
    };
  }

  /**
   * Requests are paid for afterwards, so that any number of them could begin with the last unit. They therefore wait while those in flight
   * are expected to cost the units of a second. A caller within its limit is thereby delayed at most, since it is never refused on a guess.
   */
  async #inTurn<Outcome>(
    limit: Limit,
    use: Use,
    count: number,
    waiter: Waiter,
    run: () => Promise<Outcome>,
  ): Promise<Outcome | Failure> {
    const lease = this.#leaseOf(limit, use);
    const fits = (more: number) =>
      lease.running === 0 || (lease.running + more) * (lease.cost ?? Infinity) <= (limit[use] ?? 0);
    const came = this.#clock.monotonic();
    // A client that repeats each refused request at once would otherwise keep the node busy with refusals.
    if (came < lease.refusedUntil) {
      waiter?.onBackoff?.();
      await wait(this.#clock, lease.refusedUntil - came);
    }
    if (lease.waiting.length === 0 && fits(count)) lease.running += count;
    else {
      // It leaves its place among the node's requests to other callers.
      waiter?.onBackoff?.();
      await new Promise<void>((begin) => lease.waiting.push({ count, begin }));
    }
    try {
      return this.#clock.monotonic() - came > TURN_MS_MAX ? exceeded(limit, use) : await run();
    } finally {
      lease.running -= count;
      for (let [next] = lease.waiting; next && fits(next.count); [next] = lease.waiting) {
        lease.waiting.shift();
        lease.running += next.count;
        next.begin();
      }
    }
  }

  async #exceeds(limit: Limit, use: Use): Promise<Failure | undefined> {
    if (limit[use] === undefined) return undefined;
    const lease = this.#leaseOf(limit, use);
    if (lease.units <= 0 && this.#clock.monotonic() >= lease.refusedUntil)
      await this.#refill(limit, use, lease);
    return lease.units > 0 ? undefined : exceeded(limit, use);
  }

  /** A debt is reported at once, so that it holds on all nodes, and is paid off while the caller is idle. */
  #use(limit: Limit, use: Use, units: number): void {
    if (limit[use] === undefined) return;
    const lease = this.#leaseOf(limit, use);
    lease.units -= units;
    lease.cost = Math.max(units, COST_DECAY * (lease.cost ?? 0));
    if (lease.units < 0) void this.#refill(limit, use, lease);
  }

  #refill(limit: Limit, use: Use, lease: Lease): Promise<void> {
    lease.taking ??= this.#take(limit, use, lease).finally(() => {
      lease.taking = undefined;
    });
    return lease.taking;
  }

  async #take(limit: Limit, use: Use, lease: Lease): Promise<void> {
    const { account, [use]: rate = 0 } = limit;
    const wanted = Math.ceil(rate * AHEAD_SECONDS);
    // Requests that end in the meantime may use up what is being taken.
    do {
      const owed = Math.ceil(-lease.units);
      lease.units += owed;
      const taken = await this.#database.takeUnits({ account, owed }, use, rate, wanted);
      lease.units += taken;
      lease.refusedUntil = taken === 0 ? this.#clock.monotonic() + REFUSED_MS : 0;
    } while (lease.units < 0 || (lease.units === 0 && lease.refusedUntil === 0));
  }

  #leaseOf({ account }: Limit, use: Use): Lease {
    return this.#leases.getOrInsertComputed(`${use} ${account}`, () => {
      if (this.#leases.size >= LEASES_MAX)
        this.#leases.delete(this.#leases.keys().next().value as string);
      return {
        units: 0,
        taking: undefined,
        refusedUntil: 0,
        cost: undefined,
        running: 0,
        waiting: [],
      };
    });
  }
}

function exceeded(limit: Limit, use: Use): Failure {
  const message = `The caller has exceeded its limit of ${limit[use]} ${use} units a second. Nothing was done: try again.`;
  return { kind: 'over-provisioned', message };
}
