import type { Database, Failure } from '../../cluster/router/index.ts';
import type { Caller } from '../policy/index.ts';
import { totalUnits } from './encode/capacity.ts';
import { AHEAD_SECONDS, limited, type Use } from './throttled-database.ts';

/** Beyond this number, the oldest lease is forgotten with its few units. */
const LEASES_MAX = 50_000;
/** An account without units is refused for this long without addConnectionFlags the cluster again, in milliseconds. */
const REFUSED_MS = 50;

/** The units that this node has taken for an account. Below zero, it has yet to report what requests have used beyond them. */
interface Lease {
  units: number;
  taking: Promise<void> | undefined;
  refusedUntil: number;
}

type Limit = NonNullable<Caller['units']>;

/** Limits the capacity units of keys, roles and tenants (Z8). A node leases them as it does those of a table. */
export class CallerLimits {
  readonly #database: Database;
  readonly #monotonic: () => number;
  readonly #leases = new Map<string, Lease>();
  readonly #databases = new WeakMap<Limit, Database>();

  constructor(database: Database, monotonic: () => number) {
    this.#database = database;
    this.#monotonic = monotonic;
  }

  /** The database as a caller with this limit sees it. */
  within(limit: Limit): Database {
    return this.#databases.getOrInsertComputed(limit, () =>
      limited(this.#database, {
        readExceeds: () => this.#exceeds(limit, 'read'),
        writeExceeds: () => this.#exceeds(limit, 'write'),
        use: (_, use, units) => this.#use(limit, use, units),
        useForWrite: (_, cost) => this.#use(limit, 'write', totalUnits(cost)),
      }),
    );
  }

  async #exceeds(limit: Limit, use: Use): Promise<Failure | undefined> {
    if (limit[use] === undefined) return undefined;
    const lease = this.#leaseOf(limit, use);
    if (lease.units <= 0 && this.#monotonic() >= lease.refusedUntil)
      await this.#refill(limit, use, lease);
    if (lease.units > 0) return undefined;
    const message = `The caller has exceeded its limit of ${limit[use]} ${use} units a second. Nothing was done: try again.`;
    return { kind: 'over-provisioned', message };
  }

  /** A debt is reported at once, so that it holds on all nodes, and is paid off while the caller is idle. */
  #use(limit: Limit, use: Use, units: number): void {
    if (limit[use] === undefined) return;
    const lease = this.#leaseOf(limit, use);
    lease.units -= units;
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
      lease.refusedUntil = taken === 0 ? this.#monotonic() + REFUSED_MS : 0;
    } while (lease.units < 0 || (lease.units === 0 && lease.refusedUntil === 0));
  }

  #leaseOf({ account }: Limit, use: Use): Lease {
    return this.#leases.getOrInsertComputed(`${use} ${account}`, () => {
      if (this.#leases.size >= LEASES_MAX)
        this.#leases.delete(this.#leases.keys().next().value as string);
      return { units: 0, taking: undefined, refusedUntil: 0 };
    });
  }
}
