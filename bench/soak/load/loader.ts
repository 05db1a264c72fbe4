/**
 * A load generator on raw sockets. A request takes it only some microseconds and almost no memory, so that it hardly influences the nodes
 * that it measures on the same machine.
 */

import { Semaphore } from '../../../src/base/budgets/index.ts';
import { retryableAs } from '../../../src/sim/clients/sdk-retries.ts';
import type { Acknowledged } from './acknowledged.ts';
import { Connection, type ConnectionOwner, type Kind } from './connection.ts';
import { Histogram } from './histogram.ts';
import type { Demand, Load, Second } from './load.ts';
import { BATCH_ITEMS, RequestMaker } from './request-maker.ts';
import { SdkCalls } from './sdk-calls.ts';

const TICK_MS = 1;
const SECOND_MS = 1000;
/** How long a connection waits after a failed request, in milliseconds. */
const AGAIN_MS = 20;
/** How many requests an open loop gives to one connection at a time. */
export const OPEN_BATCH = 8;
/**
 * An open loop opens so many connections at a time, and sends for so long in a turn. It stands for hundreds of processes, and would
 * otherwise be blocked until its own requests time out.
 */
const OPENING_MAX = 50;
const SENDING_MS = 100;
/** How long {@link Loader.stop} waits for responses, in milliseconds. */
const DRAIN_MS = 10_000;

/** The kind of a failure: a read did not return what was written. */
export const WRONG_VALUE = 'wrong value';

export class Loader implements ConnectionOwner {
  /** Resolves when every key of the load is done, or when {@link stop} is. */
  readonly ended: Promise<void>;

  readonly openings: Semaphore | undefined;
  readonly #load: Load;
  readonly #maker: RequestMaker;
  readonly #acknowledged: Acknowledged;
  readonly #onSecond: (second: Second) => void;
  readonly #connections: Connection[] = [];
  readonly #everConnected = new Set<Connection>();
  /** The connections of an open loop that may have room, in the order of their turns. */
  #free = new Set<Connection>();
  #demand: Demand;
  readonly #sdk: SdkCalls | undefined;
  readonly #ticker: NodeJS.Timeout | undefined;
  readonly #seconds: NodeJS.Timeout;
  readonly #beganAt = performance.now();
  readonly #random = randomNumbers(Date.now() >>> 0);
  readonly #end: () => void;
  /** The requests that failed and have to be sent again. */
  readonly #again: { readonly kind: Kind; readonly key: number }[] = [];

  #nextKey: number;
  #keysLeft: number;
  #isStopping = false;
  #hasEnded = false;
  /** The number of requests that an open loop still has to send. */
  #owed = 0;
  #tickedAt = performance.now();

  #histogram = new Histogram();
  #successes = 0;
  #failures: Record<string, number> = {};
  #unsent = 0;
  #lastSuccessAt = this.#beganAt;
  #gapMs = 0;
  #connectionGapMs = 0;
  #markedAt = this.#beganAt;
  #served = 0;
  #servedAt = this.#beganAt;

  constructor(load: Load, acknowledged: Acknowledged, onSecond: (second: Second) => void) {
    const { pace, work, keys } = load;
    if (pace.kind === 'open' && keys.order === 'acknowledged') {
      throw new Error('an open loop cannot read back');
    }
    if (work === 'batch' && keys.count % BATCH_ITEMS !== 0) {
      throw new Error(`batches have ${BATCH_ITEMS} items: ${keys.count} is no multiple`);
    }
    this.#load = load;
    if (load.isSdk) this.openings = new Semaphore(OPENING_MAX);
    this.#acknowledged = acknowledged;
    this.#onSecond = onSecond;
    this.#maker = new RequestMaker(load.table, load.valueBytes, work, load.protection?.credentials);
    this.#nextKey = keys.first;
    this.#keysLeft = keys.order === 'acknowledged' ? acknowledged.count : keys.count;
    let end = () => {};
    this.ended = new Promise((resolve) => {
      end = resolve;
    });
    this.#end = end;
    if (load.isSdk && this.#depth > 1) throw new Error('an SDK has one request on a connection');
    this.#demand = {
      connections: load.connections,
      perSecond: pace.kind === 'open' ? pace.perSecond : 0,
    };
    while (this.#connections.length < load.connections) this.#open();
    if (load.isSdk) this.#sdk = new SdkCalls(this.#connections);
    if (pace.kind !== 'full') this.#ticker = setInterval(() => this.#tick(), TICK_MS);
    this.#seconds = setInterval(() => this.#report(), SECOND_MS);
    if (this.#keysLeft === 0) this.#finish();
  }

  get #depth(): number {
    const { pace } = this.#load;
    return pace.kind === 'open' ? pace.depth : 1;
  }

  #open(): void {
    const { ports, host = '127.0.0.1', protection } = this.#load;
    const i = this.#connections.length;
    const address = { host, port: ports[i % ports.length] as number, ca: protection?.ca };
    const connection = new Connection(i, address, this.#depth, this.#maker, this);
    connection.lastSuccessAt = performance.now();
    connection.nextAt = this.#beganAt + (i * this.#periodMs) / this.#demand.connections;
    this.#connections.push(connection);
  }

  demand(demand: Demand): void {
    this.#demand = demand;
    this.#free = new Set(this.#connections);
    // The time in which a connection was not used is no gap.
    this.#lastSuccessAt = performance.now();
    for (const connection of this.#connections) connection.lastSuccessAt = this.#lastSuccessAt;
  }

  /** From now on, connections count as served when they have a success. */
  mark(): void {
    this.#markedAt = performance.now();
    this.#servedAt = this.#markedAt;
    this.#served = 0;
    for (const connection of this.#connections) connection.isServed = false;
  }

  /** Sends nothing more, and waits for the responses that are missing. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    const until = performance.now() + DRAIN_MS;
    while (this.#unanswered() > 0 && performance.now() < until) {
      await new Promise((resolve) => setTimeout(resolve, TICK_MS));
    }
    this.#finish();
  }

  #unanswered(): number {
    return this.#connections.reduce((sum, { unanswered }) => sum + unanswered, 0);
  }

  #finish(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#isStopping = true;
    clearInterval(this.#ticker);
    clearInterval(this.#seconds);
    this.#sdk?.close();
    const unanswered = this.#unanswered();
    if (unanswered > 0) this.#failures['never answered'] = unanswered;
    for (const connection of this.#connections) connection.close();
    this.#report();
    this.#end();
  }

  get #periodMs(): number {
    const { pace, connections } = this.#load;
    return pace.kind === 'paced' ? (1000 * connections) / pace.perSecond : 0;
  }

  connected(connection: Connection): void {
    this.#everConnected.add(connection);
    if (this.#load.pace.kind === 'open') this.#free.add(connection);
    else this.#next(connection);
  }

  /** Sends the next request of a closed loop on a connection that has no unanswered ones. */
  #next(connection: Connection): void {
    if (this.#isStopping || connection.room === 0) return;
    const now = performance.now();
    if (this.#load.pace.kind === 'paced') {
      if (connection.nextAt > now) return;
      // If the pace cannot be kept, the requests that were left out are not made up for later. The connection keeps its phase: after a
      // stall, all would otherwise send together from then on, and wait for each other.
      const periods = Math.floor((now - connection.nextAt) / this.#periodMs);
      connection.nextAt += Math.max(1, periods) * this.#periodMs;
    }
    const { order, first, count } = this.#load.keys;
    if (order === 'random') {
      const key = first + Math.floor(this.#random() * count);
      connection.send(this.#kindOf(), key, now);
      return;
    }
    const again = this.#again.pop();
    if (again) connection.send(again.kind, again.key, now);
    else if (order === 'once') this.#sendOnce(connection, now);
    else this.#sendAcknowledged(connection, now);
  }

  #kindOf(): Kind {
    const { work } = this.#load;
    if (work !== 'mix') return work;
    return this.#random() < 0.5 ? 'put' : 'get';
  }

  #sendOnce(connection: Connection, now: number): void {
    const { first, count } = this.#load.keys;
    const key = this.#nextKey;
    if (key >= first + count) return;
    this.#nextKey += this.#load.work === 'batch' ? BATCH_ITEMS : 1;
    connection.send(this.#kindOf(), key, now);
  }

  #sendAcknowledged(connection: Connection, now: number): void {
    const { end } = this.#acknowledged;
    while (this.#nextKey < end && !this.#acknowledged.has(this.#nextKey)) this.#nextKey++;
    if (this.#nextKey < end) connection.send('get', this.#nextKey++, now);
  }

  #tick(): void {
    const { pace } = this.#load;
    if (this.#isStopping) return;
    if (pace.kind === 'paced') {
      const now = performance.now();
      for (const connection of this.#connections) {
        if (connection.nextAt <= now) this.#next(connection);
      }
    } else if (pace.kind === 'open') this.#sendOwed(this.#demand, Math.min(OPEN_BATCH, pace.depth));
  }

  readonly #openKey = (): number => {
    const { order, first, count } = this.#load.keys;
    if (order === 'random') return first + Math.floor(this.#random() * count);
    const key = this.#nextKey;
    this.#nextKey += this.#load.work === 'batch' ? BATCH_ITEMS : 1;
    return key;
  };

  #sendOwed({ perSecond, connections }: Demand, count: number): void {
    const now = performance.now();
    const dueAt = this.#tickedAt;
    this.#owed += ((now - this.#tickedAt) * perSecond) / 1000;
    this.#tickedAt = now;
    for (const connection of this.#free) {
      if (this.#owed < count || (this.#sdk && performance.now() - now > SENDING_MS)) break;
      this.#free.delete(connection);
      if (connection.room < count || connection.index >= connections) continue;
      connection.sendMany(this.#kindOf(), count, this.#openKey, dueAt);
      this.#owed -= count;
      if (connection.room >= count) this.#free.add(connection);
    }
    const openings = OPENING_MAX - (this.#connections.length - this.#everConnected.size);
    const wanted = Math.min(this.#owed / count, openings, connections - this.#connections.length);
    for (let i = 1; i <= wanted; i++) this.#open();
    // Requests do not queue up: those that find no connection free are dropped and counted.
    const unsent = count * Math.floor(this.#owed / count);
    this.#unsent += unsent;
    this.#owed -= unsent;
  }

  answered(
    connection: Connection,
    kind: Kind,
    key: number,
    dueAt: number,
    status: number,
    body: Buffer,
  ): void {
    const now = performance.now();
    const fault = this.#faultOf(kind, key, status, body);
    if (status === 200) this.#sdk?.succeeded(connection);
    if (fault === undefined) {
      this.#succeeded(connection, now);
      this.#histogram.add((now - dueAt) * 1000);
      if (this.#load.keys.order !== 'random') this.#done(kind, key);
    } else {
      this.#failed(fault);
      if (status !== 200 && this.#sdk?.retries(connection, retryableAs(status, errorName(body))))
        return;
      // Repeating the read would not bring back a lost value.
      if (fault === WRONG_VALUE && this.#load.keys.order !== 'random') this.#done(kind, key);
      else this.#repeat(kind, key);
    }
    if (this.#isStopping) return;
    if (this.#load.pace.kind === 'open') this.#free.add(connection);
    else if (fault === undefined) this.#next(connection);
    else setTimeout(() => this.#next(connection), AGAIN_MS);
  }

  /** Returns the reason of a failure. Undefined if the response is right. */
  #faultOf(kind: Kind, key: number, status: number, body: Buffer): string | undefined {
    if (status !== 200) return `${status} ${errorName(body)}`;
    if (kind === 'batchGet' && !body.includes('"UnprocessedKeys":{}')) return '200 but unprocessed';
    if ((kind === 'get' || kind === 'batchGet') && !this.#maker.isValueOf(body, key))
      return WRONG_VALUE;
    if (kind === 'batch' && body.length > NOTHING_UNPROCESSED_BYTES) return '200 but unprocessed';
    return undefined;
  }

  #succeeded(connection: Connection, now: number): void {
    this.#successes++;
    this.#gapMs = Math.max(this.#gapMs, now - this.#lastSuccessAt);
    this.#connectionGapMs = Math.max(this.#connectionGapMs, now - connection.lastSuccessAt);
    this.#lastSuccessAt = now;
    connection.lastSuccessAt = now;
    if (connection.isServed) return;
    connection.isServed = true;
    this.#served++;
    this.#servedAt = now;
  }

  #done(kind: Kind, key: number): void {
    const items = kind === 'batch' ? BATCH_ITEMS : 1;
    if (kind !== 'get') for (let i = 0; i < items; i++) this.#acknowledged.add(key + i);
    this.#keysLeft -= items;
    if (this.#keysLeft === 0 && !this.#isStopping) this.#finish();
  }

  lost(connection: Connection, kind: Kind, key: number): void {
    this.#failed('connection lost before the answer');
    if (!this.#sdk?.retries(connection, 'transient')) this.#repeat(kind, key);
  }

  #repeat(kind: Kind, key: number): void {
    const { keys, pace } = this.#load;
    if (keys.order !== 'random' && pace.kind !== 'open') this.#again.push({ kind, key });
  }

  disconnected(reason: string): void {
    this.#failed(reason);
  }

  #failed(why: string): void {
    this.#failures[why] = (this.#failures[why] ?? 0) + 1;
  }

  #report(): void {
    const now = performance.now();
    const waiting = this.#connections.reduce(
      (longest, { lastSuccessAt }) => Math.max(longest, now - lastSuccessAt),
      0,
    );
    this.#onSecond({
      atMs: now - this.#beganAt,
      connected: this.#everConnected.size,
      successes: this.#successes,
      failures: this.#failures,
      counts: this.#histogram.counts,
      gapMs: Math.max(this.#gapMs, now - this.#lastSuccessAt),
      connectionGapMs: Math.max(this.#connectionGapMs, waiting),
      unsent: this.#unsent,
      served: this.#served,
      servedAfterMs: this.#servedAt - this.#markedAt,
    });
    this.#histogram = new Histogram();
    this.#successes = 0;
    this.#failures = {};
    this.#unsent = 0;
    this.#gapMs = 0;
    this.#connectionGapMs = 0;
  }
}

/** The length of the response to a batch that was written completely. */
const NOTHING_UNPROCESSED_BYTES = '{"UnprocessedItems":{}}'.length;

function errorName(body: Buffer): string {
  return /#(\w+)"/.exec(body.toString('latin1'))?.[1] ?? body.toString('latin1').slice(0, 80);
}

/** Returns numbers from 0 to below 1, by mulberry32. It is fast, and good enough to choose keys. */
function randomNumbers(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}
