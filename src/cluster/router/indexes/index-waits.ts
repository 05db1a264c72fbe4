import type { Hash64 } from '../../../base/bytes/index.ts';
import type { IndexReadCounts } from '../../../base/monitor/index.ts';
import { recordWith, type TableId } from '../../../state/controller/index.ts';
import { compareHash } from '../../../state/item/index.ts';
import type { ClusterClient } from '../cluster-client.ts';
import type { OwnWrites } from '../own-writes.ts';
import type { Route } from '../routing-table.ts';
import type { OnBackoff, Waiter } from '../types.ts';
import { whenDelivered } from './delivery-request.ts';
import { heldSiblingIndexes } from './held-indexes.ts';

/** A read of a global index waits this long for the writes of this node, in milliseconds. That is enough for an election. */
const WAIT_MS = 3_000;
/** After a timeout, readers of the table wait only this long until its indexes have caught up, so that an outage does not slow down each. */
const SHORT_WAIT_MS = 100;
/** A read that has waited this long releases its admission slot (Q1). */
const BACKOFF_AFTER_MS = 20;
/** Writes are remembered by this many leading bits of their hashes. That bounds the memory of a table, and outlasts its shards. */
const SLOT_BITS = 8;

/** The writes of one table that this node has acknowledged. */
interface OfTable {
  /** The slots with writes that no round has asked for yet. True: one of them was a transaction, whose items may still be locked. */
  slots: Map<number, boolean>;
  /** The number of writes, and the number of the first ones that all indexes are known to have applied. */
  acknowledged: number;
  delivered: number;
  /** The number that `OwnWrites` has given to the last delivery; 0 if there was none. */
  delivery: number;
  round: Promise<void> | undefined;
  isBehind: boolean;
}

/** The freshness that one read of a global index requires of the replicas that serve it. */
export interface IndexWait {
  /** They must have everything up to this delivery (`OwnWrites.hasDelivery`). */
  readonly delivery: number;
  /** Whether the time is up, so that any replica will do. The read then counts as a timeout. */
  givesUp(): boolean;
}

/**
 * Lets reads of global indexes wait for the writes that this router has acknowledged (D3). A write only marks its slot. The next reader
 * begins a round, which asks the shards of all marked slots to respond when their outboxes have delivered what they hold now. A table has
 * one round at a time, which its readers share, so that a reader waits for two rounds at most however many writes follow.
 */
export class IndexWaits {
  readonly #client: ClusterClient;
  readonly #writes: OwnWrites;
  readonly #counts: IndexReadCounts;
  readonly #tables = new Map<TableId, OfTable>();

  constructor(client: ClusterClient, writes: OwnWrites, counts: IndexReadCounts) {
    this.#client = client;
    this.#writes = writes;
    this.#counts = counts;
  }

  /** Records a write. That is done for every table, since it may have an index that the map of this node does not show yet. */
  acknowledged(id: TableId, hash: Hash64, isTransaction: boolean): void {
    const table = this.#tables.get(id) ?? this.#add(id);
    table.acknowledged++;
    mark(table.slots, slotOf(hash), isTransaction);
  }

  /** Must be called before a read of the table with this id. Undefined: it is not a global index, or there is nothing to wait for. */
  before(index: TableId, waiter: Waiter): IndexWait | Promise<IndexWait> | undefined {
    const { routing, time } = this.#client;
    const id = recordWith(routing.map.tables, index)?.indexOf;
    if (id === undefined) return undefined;
    const table = this.#tables.get(id);
    if (!table) return undefined;
    // While a test holds an index, the writes are never delivered to all of them.
    const held = heldSiblingIndexes(this.#client, index);
    if (held.includes(index)) return undefined;
    const until = time.monotonic() + (table.isBehind || held.length > 0 ? SHORT_WAIT_MS : WAIT_MS);
    let hasGivenUp = false;
    const giveUp = () => {
      if (!hasGivenUp) this.#counts.timeouts++;
      hasGivenUp = true;
      table.isBehind = held.length === 0;
    };
    const givesUp = () => {
      if (time.monotonic() >= until) giveUp();
      return hasGivenUp;
    };
    if (table.delivered === table.acknowledged) return { delivery: table.delivery, givesUp };
    this.#counts.waits++;
    const wait = this.#wait(id, table, until, waiter?.onBackoff);
    return (waiter?.trace?.during('index', wait) ?? wait).then((isDelivered) => {
      if (!isDelivered) giveUp();
      return { delivery: table.delivery, givesUp };
    });
  }

  /** Resolves with false if the writes so far were not delivered in time. */
  async #wait(id: TableId, table: OfTable, until: number, onBackoff: OnBackoff): Promise<boolean> {
    const client = this.#client;
    const { time } = client;
    const wanted = table.acknowledged;
    const waitUpTo = async (end: number) => {
      while (table.delivered < wanted && time.monotonic() < end) {
        table.round ??= this.#round(id, table);
        await this.#within(end - time.monotonic(), table.round);
      }
    };
    await waitUpTo(time.monotonic() + BACKOFF_AFTER_MS);
    if (table.delivered < wanted) await client.inBackoff(() => waitUpTo(until), onBackoff);
    return table.delivered >= wanted;
  }

  #within(ms: number, round: Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = this.#client.clock.after(Math.ceil(ms), resolve);
      round.finally(() => timer.cancel()).then(resolve, reject);
    });
  }

  async #round(id: TableId, table: OfTable): Promise<void> {
    const { routing, time } = this.#client;
    const { slots, acknowledged } = table;
    table.slots = new Map();
    const deadline = time.now() + WAIT_MS;
    const asked = routing.routes(id).flatMap((route) => {
      const marks = marksIn(route, slots);
      return marks.length > 0
        ? whenDelivered(this.#client, id, route, marks.includes(true), deadline)
        : [];
    });
    const isDelivered = !(await Promise.all(asked)).includes(false);
    table.round = undefined;
    if (isDelivered) {
      table.delivered = acknowledged;
      table.delivery = this.#writes.delivered();
      table.isBehind = false;
    } else for (const [slot, isTransaction] of slots) mark(table.slots, slot, isTransaction);
  }

  /** Deleted tables are forgotten when they are as many as the others. */
  #add(id: TableId): OfTable {
    const { tables } = this.#client.routing.map;
    if (this.#tables.size > 2 * tables.length) {
      for (const old of this.#tables.keys()) if (!recordWith(tables, old)) this.#tables.delete(old);
    }
    const table: OfTable = {
      slots: new Map(),
      acknowledged: 0,
      delivered: 0,
      delivery: 0,
      round: undefined,
      isBehind: false,
    };
    this.#tables.set(id, table);
    return table;
  }
}

function slotOf({ high }: Hash64): number {
  return high >>> (32 - SLOT_BITS);
}

function mark(slots: Map<number, boolean>, slot: number, isTransaction: boolean): void {
  if (isTransaction || !slots.has(slot)) slots.set(slot, isTransaction);
}

/** The marks of the slots that have hashes in common with a shard. */
function marksIn({ start, end }: Route, slots: ReadonlyMap<number, boolean>): boolean[] {
  const marks: boolean[] = [];
  for (let slot = slotOf(start); slot < 2 ** SLOT_BITS; slot++) {
    const first = { high: (slot << (32 - SLOT_BITS)) >>> 0, low: 0 };
    if (end && compareHash(first, end) >= 0) break;
    const marked = slots.get(slot);
    if (marked !== undefined) marks.push(marked);
  }
  return marks;
}
