import { unreleasedResponses } from '../check/responses.ts';
import type { LargeClient } from '../clients/large-client.ts';
import { TRANSACTION_BYTES } from '../clients/large-items.ts';
import { ITEM_BYTES_MAX, LARGE_TABLE } from '../clients/large-table.ts';
import { isAnswered, Requests, requestOf } from '../clients/requests.ts';
import { indexDefinition, tableDefinition } from '../definitions.ts';
import { Processors } from '../faults/processors.ts';
import { dataReplicasOf } from '../invariants/inspect.ts';
import { InvariantError } from '../invariants/raft-invariants.ts';
import { SimRandom } from '../random.ts';
import type { World } from '../world.ts';

const MIB = 1024 * 1024;

/** No request of the quiet table may take longer, in milliseconds. On real processes, this is the bound for 99 in 100. */
const WAIT_MS_MAX = 500;
/** A simulated connection carries one chunk at a time. With a long latency, its queue would decide the wait, and not admission. */
const LATENCY_MS_MAX = 2;
const PAUSE_MS = 25;
/** Enough for every group to have some. */
const QUIET_ITEMS = 32;
/** The updates of one burst rewrite this many bytes of the hot item. Without admission, this takes the nodes 1.2 s. */
const HOT_BYTES = 12 * MIB;
/** The bytes that a burst of failed conditions asks for. */
const RETURNED_BYTES = 3 * MIB;
/** The burst of puts stores about this many bytes in the table and its indexes. */
const PUT_BYTES = 4 * MIB;
/** The free space of the engines, which is so small that the bursts reach the limits for outboxes and stored responses. */
const FREE_BYTES = 24 * MIB;
/** The time in which the nodes notice their free space, or routers release responses, in milliseconds. */
const SETTLE_MS = 1_500;
/** The steps of indexes and the large requests before them may take this long. */
const TIMEOUT_MS = 120_000;

const TableName = 'quiet';
const DEFINITION = tableDefinition(TableName, { pk: 'S', v: 'S' }, ['pk'], {
  GlobalSecondaryIndexes: [indexDefinition('by-v', ['v'])],
});

/**
 * Bursts of the large table beside a quiet table with small requests, while nothing fails and work takes time. No request of the quiet
 * table may get an error or wait long (Q1).
 */
export class NoisyNeighbourCheck {
  readonly counts = new Map<string, number>();
  readonly #world: World;
  readonly #noisy: LargeClient;
  readonly #random: SimRandom;
  readonly #requests: Requests;
  readonly #wrong: string[] = [];

  constructor(world: World, noisy: LargeClient, seed: number) {
    this.#world = world;
    this.#noisy = noisy;
    this.#random = new SimRandom(seed, 'neighbours');
    this.#requests = new Requests(world);
  }

  /** The cluster must have the newest level. Rejects with the first thing that went wrong. */
  async play(): Promise<void> {
    const world = this.#world;
    const { latencyMs } = world.network;
    world.network.latencyMs = [latencyMs[0], Math.min(latencyMs[1], LATENCY_MS_MAX)];
    const played = this.#play().catch((error: unknown) => {
      this.#wrong.push(error instanceof Error ? error.message : String(error));
    });
    await new Processors(world).during(() => world.settle(played, TIMEOUT_MS));
    world.network.latencyMs = latencyMs;
    const throttled = this.#noisy.caller.requests.outcomes.get('ThrottlingException') ?? 0;
    this.counts.set('a noisy table was throttled', throttled);
    this.counts.set('a quiet table was served', this.#requests.outcomes.get('answered') ?? 0);
    const [first] = this.#wrong;
    if (first !== undefined) throw new InvariantError(first);
  }

  async #play(): Promise<void> {
    const random = this.#random;
    const { caller, hot, items, table } = this.#noisy;
    while (!((await this.#noisy.prepare(random)) && (await caller.create(DEFINITION, random)))) {
      await this.#requests.sleep(100);
    }
    const times = (bytes: number) => Math.ceil(bytes / hot.bytes);
    // Any further write would release the responses, too.
    await hot.fail(times(RETURNED_BYTES), random);
    for (const { engine } of this.#world.machines) engine.capacityBytes = engine.bytes + FREE_BYTES;
    await this.#requests.sleep(SETTLE_MS);
    for (const kept of unreleasedResponses(this.#world)) this.#wrong.push(`[S1] ${kept}`);

    await this.#beside('updates of one item', () => hot.update(times(HOT_BYTES), 12, random));
    const plan = { bytes: random.pick([20, 100]) * 1024, filling: 'text', indexes: 20 } as const;
    const length = Math.ceil(PUT_BYTES / plan.bytes / table.copies(plan.indexes));
    const put = (_: unknown, i: number) => items.put(random, i % 40, plan);
    await this.#beside('puts', () =>
      Promise.all(Array.from({ length: Math.min(length, 40) }, put)),
    );

    // Large batches may rightly fill a small disk.
    for (const { engine } of this.#world.machines) engine.capacityBytes = Number.POSITIVE_INFINITY;
    const reads = () => Array.from({ length: times(HOT_BYTES) }, () => hot.read(random));
    const [what, burst] = random.pick<readonly [string, () => Promise<unknown>]>([
      ['reads of one item', () => Promise.all(reads())],
      ['a batch', () => items.writeBatch(random, ITEM_BYTES_MAX)],
      ['a transaction', () => items.transact(random, TRANSACTION_BYTES)],
    ]);
    await this.#beside(what, burst);
  }

  /** Sends quiet requests at a steady rate until the burst has ended and the indexes have caught up with it. */
  async #beside(what: string, burst: () => Promise<unknown>): Promise<void> {
    this.#world.chronicle.tell(`beside the quiet table: ${what}`);
    let isOver = false;
    const probe = async () => {
      const asked: Promise<void>[] = [];
      for (let hasCaughtUp = false; !hasCaughtUp; ) {
        await this.#requests.sleep(this.#random.between(0, 2 * PAUSE_MS));
        hasCaughtUp = isOver && !this.#owesIndexes();
        asked.push(this.#ask(what));
      }
      await Promise.all(asked);
    };
    const end = () => {
      isOver = true;
    };
    await Promise.all([probe(), burst().finally(end)]);
  }

  #owesIndexes(): boolean {
    const table = this.#world.map?.tables.find(({ spec }) => spec.name === LARGE_TABLE)?.id ?? 0;
    return dataReplicasOf(this.#world).some(
      ({ machine }) => machine.outbox.sizeOf(table).changes > 0,
    );
  }

  async #ask(beside: string): Promise<void> {
    const random = this.#random;
    const { time } = this.#world;
    const Key = { pk: { S: `item ${random.below(QUIET_ITEMS)}` } };
    const Item = { ...Key, v: { S: `value ${random.uint32()}` } };
    const request = random.once(4)
      ? requestOf('GetItem', { TableName, Key, ConsistentRead: true })
      : requestOf('PutItem', { TableName, Item, ReturnValues: 'ALL_OLD' });
    const since = time.now;
    const ending = await this.#requests.send({ ...request, attemptsMax: 1 }, random);
    const ms = Math.round(time.now - since);
    const error = isAnswered(ending) ? ending.error : ending;
    if (error === undefined && ms <= WAIT_MS_MAX) return;
    const how = error === undefined ? `has taken ${ms} ms` : `is ${error} after ${ms} ms`;
    const text = `[Q1] beside ${beside}, a ${request.operation} of the quiet table ${how}`;
    this.#world.chronicle.tell(text);
    this.#wrong.push(text);
  }
}
