import type { Database, Failure, Page, Waiter } from '../../cluster/router/index.ts';
import { onlyPartition } from '../../cluster/router/index.ts';
import type { IndexThroughput, Table, TableId } from '../../state/controller/index.ts';
import type { WriteOutcome } from '../../state/item/index.ts';
import {
  type Cost,
  costBreakdown,
  readUnits,
  transactionReadUnits,
  transactionWriteCost,
  writeCost,
} from './encode/capacity.ts';

const TABLE_EXCEEDED: Failure = {
  kind: 'over-provisioned',
  message:
    'The level of configured provisioned throughput for the table was exceeded. ' +
    'Consider increasing your provisioning level with the UpdateTable API.',
};
const INDEX_EXCEEDED: Failure = {
  kind: 'over-provisioned',
  message:
    'The level of configured provisioned throughput for one or more global secondary indexes of the table was exceeded. ' +
    'Consider increasing your provisioning level for the under-provisioned global secondary indexes with the UpdateTable API',
};
const MAXIMUM_EXCEEDED: Failure = {
  kind: 'over-maximum',
  message: 'Throughput exceeds the maximum OnDemandThroughput configured on table or index',
};

/** A node takes the units of this many seconds at once, so that few requests have to wait for them. */
export const AHEAD_SECONDS = 0.1;

/** Whose units a request uses, and whether any are left. */
export interface UnitLimits {
  readExceeds(table: Table): Promise<Failure | undefined>;
  writeExceeds(table: Table): Promise<Failure | undefined>;
  use(id: TableId, use: Use, units: number): void;
  useForWrite(table: Table, cost: Cost): void;
}

/** The database with the throughput of tables and global indexes enforced (`--enforce-throughput`). */
export function throttled(database: Database): Database {
  return { ...limited(database, new CapacityLease(database)), enforcesThroughput: true };
}

/** The units of a request are known only after it. It is served if there are any left, and a large one may use up those of the next seconds. */
export function limited(database: Database, units: UnitLimits): Database {
  return {
    ...(database.enforcesThroughput && { enforcesThroughput: true }),
    catalogue: database.catalogue,
    streams: database.streams,
    hints: database.hints,
    findTable: (name, gone) => database.findTable(name, gone),
    async write(table, key, operation, retry, origin) {
      const exceeded = await units.writeExceeds(table);
      if (exceeded) return traceFailure(exceeded, origin, table, key.partition);
      const outcome = await database.write(table, key, operation, retry, origin);
      units.useForWrite(table, outcome.kind === 'written' ? writeCost(table, outcome) : 1);
      return outcome;
    },
    async writeBatch(writes, retry, origin) {
      const exceeded = await Promise.all(writes.map(({ table }) => units.writeExceeds(table)));
      const admitted = writes.filter((_, i) => !exceeded[i]);
      const outcomes = await database.writeBatch(admitted, retry, origin);
      for (const [i, { table }] of admitted.entries()) {
        const outcome = outcomes[i];
        units.useForWrite(table, outcome?.kind === 'written' ? writeCost(table, outcome) : 1);
      }
      let next = 0;
      return writes.map(({ table, key }, i) =>
        exceeded[i]
          ? traceFailure(exceeded[i], origin, table, key.partition)
          : (outcomes[next++] as WriteOutcome | Failure),
      );
    },
    async read(table, key, consistent, waiter) {
      const exceeded = await units.readExceeds(table);
      if (exceeded) return traceFailure(exceeded, waiter, table, key.partition);
      const found = await database.read(table, key, consistent, waiter);
      const size = found.kind === 'found' ? (found.item?.size ?? 0) : 0;
      units.use(table.id, 'read', readUnits(size, consistent));
      return found;
    },
    async page(table, operation, consistent, waiter): Promise<Page | Failure> {
      const exceeded = await units.readExceeds(table);
      if (exceeded) return traceFailure(exceeded, waiter, table, onlyPartition(operation));
      const page = await database.page(table, operation, consistent, waiter);
      units.use(table.id, 'read', readUnits(page.kind === 'page' ? page.bytesRead : 0, consistent));
      return page;
    },
    search: (table, operation, waiter) => database.search(table, operation, waiter),
    nextTurn: () => database.nextTurn(),
    async transact(actions, identity, origin) {
      const exceeded = await firstExceeded(actions, origin, (table) => units.writeExceeds(table));
      if (exceeded) return exceeded;
      const outcome = await database.transact(actions, identity, origin);
      for (const [i, { table }] of actions.entries()) {
        const written = outcome.kind === 'committed' ? outcome.outcomes[i] : undefined;
        if (outcome.kind === 'replayed')
          units.use(table.id, 'read', transactionReadUnits(outcome.sizes[i]));
        else units.useForWrite(table, written ? transactionWriteCost(table, written) : 2);
      }
      return outcome;
    },
    async readTogether(items, waiter) {
      const exceeded = await firstExceeded(items, waiter, (table) => units.readExceeds(table));
      if (exceeded) return exceeded;
      const outcome = await database.readTogether(items, waiter);
      const found = outcome.kind === 'found' ? outcome.items : [];
      for (const [i, { table }] of items.entries())
        units.use(table.id, 'read', transactionReadUnits(found[i]?.size));
      return outcome;
    },
    takeUnits: (holder, use, rate, wanted) => database.takeUnits(holder, use, rate, wanted),
  };
}

async function firstExceeded(
  items: readonly { readonly table: Table; readonly key: { readonly partition: Uint8Array } }[],
  waiter: Waiter,
  check: (table: Table) => Promise<Failure | undefined>,
): Promise<Failure | undefined> {
  const failures = await Promise.all(items.map(({ table }) => check(table)));
  for (const [i, { table, key }] of items.entries()) {
    const failure = failures[i];
    if (failure) return traceFailure(failure, waiter, table, key.partition);
  }
  return undefined;
}

function traceFailure(failure: Failure, waiter: Waiter, { id }: Table, key?: Uint8Array): Failure {
  waiter?.trace?.about(id, key, failure.message);
  return failure;
}

export type Use = 'read' | 'write';

/** The units that this node has taken from the cluster. Below zero, requests have used more than there were. */
interface Lease {
  units: number;
  taking: Promise<void> | undefined;
}

class CapacityLease implements UnitLimits {
  readonly #database: Database;
  readonly #leases = new Map<string, Lease>();

  constructor(database: Database) {
    this.#database = database;
  }

  /** `table.id` is that of a global index if the request reads one. */
  async readExceeds({ id, spec }: Table): Promise<Failure | undefined> {
    const index = spec.globalIndexes?.find(({ table }) => table === id);
    const isExceeded = await this.#isExceeded(id, 'read', limitOf(spec, index?.throughput, 'read'));
    if (!isExceeded) return undefined;
    return spec.billingMode === 'PAY_PER_REQUEST' ? MAXIMUM_EXCEEDED : TABLE_EXCEEDED;
  }

  /** Whether a write would change an index is not known before it, so that each index must have units left. */
  async writeExceeds({ id, spec }: Table): Promise<Failure | undefined> {
    const isOnDemand = spec.billingMode === 'PAY_PER_REQUEST';
    if (await this.#isExceeded(id, 'write', limitOf(spec, undefined, 'write'))) {
      return isOnDemand ? MAXIMUM_EXCEEDED : TABLE_EXCEEDED;
    }
    const ofIndexes = (spec.globalIndexes ?? []).map(({ table, throughput }) =>
      this.#isExceeded(table, 'write', limitOf(spec, throughput, 'write')),
    );
    if (!(await Promise.all(ofIndexes)).includes(true)) return undefined;
    return isOnDemand ? MAXIMUM_EXCEEDED : INDEX_EXCEEDED;
  }

  useForWrite({ id, spec }: Table, cost: Cost): void {
    const { table, local, global } = costBreakdown(cost);
    this.use(
      id,
      'write',
      [...local.values()].reduce((sum, each) => sum + each, table),
    );
    for (const index of spec.globalIndexes ?? [])
      this.use(index.table, 'write', global.get(index.name) ?? 0);
  }

  use(id: TableId, use: Use, units: number): void {
    const lease = this.#leases.get(`${id} ${use}`);
    if (lease) lease.units -= units;
  }

  async #isExceeded(id: TableId, use: Use, rate: number | undefined): Promise<boolean> {
    const name = `${id} ${use}`;
    if (rate === undefined) {
      this.#leases.delete(name);
      return false;
    }
    const lease = this.#leases.getOrInsertComputed(name, () => ({ units: 0, taking: undefined }));
    if (lease.units > 0) return false;
    lease.taking ??= this.#take(id, use, rate, lease);
    await lease.taking;
    return lease.units <= 0;
  }

  async #take(id: TableId, use: Use, rate: number, lease: Lease): Promise<void> {
    // Requests that end in the meantime may use up what is being taken.
    while (lease.units <= 0) {
      const wanted = Math.ceil(Math.max(1, rate * AHEAD_SECONDS) - lease.units);
      const taken = await this.#database.takeUnits({ id }, use, rate, wanted);
      lease.units += taken;
      if (taken < wanted) break;
    }
    lease.taking = undefined;
  }
}

/** The units in a second; undefined if there is no limit. */
function limitOf(
  { billingMode, ...ofTable }: Table['spec'],
  ofIndex: IndexThroughput | undefined,
  use: Use,
): number | undefined {
  const { readCapacity, writeCapacity, onDemandMaximum: maximum } = ofIndex ?? ofTable;
  if (billingMode === 'PROVISIONED') return use === 'read' ? readCapacity : writeCapacity;
  const units = maximum?.[use] ?? -1;
  return units === -1 ? undefined : units;
}
