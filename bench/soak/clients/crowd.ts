import { Histogram } from '../load/histogram.ts';
import type { Second } from '../load/load.ts';
import type { Endpoints } from './endpoints.ts';
import { type Ending, SdkClient } from './sdk-client.ts';

const SECOND_MS = 1000;
/** The number of reads in ten operations. `CONDITIONAL` is that of writes with a condition, and the others are plain writes. */
const READS = 5;
const CONDITIONAL = 2;
const OPERATIONS = 10;

/** The kind of a failure: a response that contradicts what this client did before. */
export const WRONG = 'wrong answer';

export interface CrowdOptions {
  readonly tables: readonly string[];
  readonly clients: number;
  /** The number of items in all tables together. They exist at the start, without a version, and are named by {@link itemName}. */
  readonly items: number;
  readonly valueBytes: number;
  readonly endpoints: Endpoints;
}

/** The results of one second. */
export interface CrowdSecond extends Second {
  /** The number of failed attempts by reason. The client tried again after each, except after the last one. */
  readonly failedTries: Readonly<Record<string, number>>;
}

/** The state of an item, as far as its client knows it. */
interface Known {
  /** The last version whose write was answered. 0 if the item was not written yet. */
  version: number;
  /** The versions whose writes were not answered. Each of them may have taken effect, or may still do so. */
  readonly unknown: number[];
}

/**
 * Clients of the API that read and write items. Each has its own items. Therefore it knows what a consistent read must return, and whether
 * a condition holds. The clients run from the start, as fast as they can or at a given pace.
 */
export class Crowd {
  readonly seconds: CrowdSecond[] = [];
  /** Called after each second. */
  onSecond: (second: CrowdSecond) => void = () => {};
  /** The pace of all clients together, in operations a second. Infinite: each client sends as soon as it has a response. */
  perSecond = Number.POSITIVE_INFINITY;

  readonly #options: CrowdOptions;
  readonly #known = new Map<number, Known>();
  readonly #clients: SdkClient[];
  readonly #running: Promise<unknown>;
  readonly #seconds: NodeJS.Timeout;
  readonly #beganAt = performance.now();
  readonly #lastSuccesses: number[];
  #isStopping = false;
  #lastSuccessAt = this.#beganAt;
  #second = newSecond();

  constructor(options: CrowdOptions) {
    this.#options = options;
    this.#lastSuccesses = new Array<number>(options.clients).fill(this.#beganAt);
    this.#clients = Array.from(
      { length: options.clients },
      (_, i) =>
        new SdkClient(options.endpoints, i, (why) => countIn(this.#second.failedTries, why)),
    );
    this.#seconds = setInterval(() => this.#report(), SECOND_MS);
    this.#running = Promise.all(this.#clients.map((client, i) => this.#run(client, i)));
  }

  /** Sends nothing more. Resolves when every request is answered. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#running;
    clearInterval(this.#seconds);
  }

  get itemsWritten(): number {
    return this.#known.size;
  }

  /**
   * Reads back every item that was written. Returns a description of each that does not have the right version. Must be called after {@link
   * stop}.
   */
  async lost(): Promise<string[]> {
    const lost: string[] = [];
    const keys = [...this.#known.keys()];
    await Promise.all(
      this.#clients.map(async (client) => {
        for (let key = keys.pop(); key !== undefined; key = keys.pop()) {
          const ending = await client.send('GetItem', this.#get(key));
          const { version, unknown } = this.#known.get(key) as Known;
          const found = ending.kind === 'answered' ? versionIn(ending.body) : ending.kind;
          if (found === version || unknown.some((one) => one === found)) continue;
          lost.push(`item ${key}: ${found}, not ${[version, ...unknown].join(' or ')}`);
        }
      }),
    );
    for (const client of this.#clients) client.close();
    return lost;
  }

  async #run(client: SdkClient, index: number): Promise<void> {
    const { clients, items } = this.#options;
    const own = Math.floor(items / clients);
    let nextAt = performance.now();
    while (!this.#isStopping) {
      const key = index + clients * Math.floor(Math.random() * own);
      const sentAt = performance.now();
      const fault = await this.#operate(client, key);
      const now = performance.now();
      if (fault !== undefined) countIn(this.#second.failures, fault);
      else this.#succeeded(index, now, sentAt);
      // If the pace cannot be kept, the operations that were left out are not made up for later.
      nextAt = Math.max(nextAt + (SECOND_MS * clients) / this.perSecond, now);
      if (nextAt > now) await new Promise((resolve) => setTimeout(resolve, nextAt - now));
    }
  }

  /** Returns the reason of a failure. Undefined if the response is right. */
  async #operate(client: SdkClient, key: number): Promise<string | undefined> {
    const known = this.#known.get(key) ?? { version: 0, unknown: [] };
    const isCertain = known.unknown.length === 0;
    const kind = Math.floor(Math.random() * OPERATIONS);
    if (kind < READS) {
      const ending = await client.send('GetItem', this.#get(key));
      if (ending.kind !== 'answered') return faultOf(ending);
      const found = versionIn(ending.body);
      return found === known.version || known.unknown.includes(found) ? undefined : WRONG;
    }
    const version = Math.max(known.version, ...known.unknown) + 1;
    const isConditional = kind < READS + CONDITIONAL && isCertain;
    this.#known.set(key, known);
    const ending = await client.send('PutItem', {
      ...this.#put(key, version),
      ...(isConditional && conditionOn(known.version)),
    });
    if (ending.kind === 'answered') {
      known.version = version;
      return undefined;
    }
    if (ending.kind === 'failed') known.unknown.push(version);
    return faultOf(ending);
  }

  #get(key: number): object {
    const pk = { S: itemName(key) };
    return { TableName: this.#tableOf(key), Key: { pk }, ConsistentRead: true };
  }

  #put(key: number, version: number): object {
    const v = { S: 'x'.repeat(this.#options.valueBytes) };
    const item = { pk: { S: itemName(key) }, v, n: { N: `${version}` } };
    return { TableName: this.#tableOf(key), Item: item };
  }

  #tableOf(key: number): string {
    const { tables, items } = this.#options;
    return tables[Math.floor((key * tables.length) / items)] as string;
  }

  #succeeded(index: number, now: number, sentAt: number): void {
    const second = this.#second;
    second.successes++;
    second.histogram.add((now - sentAt) * 1000);
    second.gapMs = Math.max(second.gapMs, now - this.#lastSuccessAt);
    const own = now - (this.#lastSuccesses[index] as number);
    second.connectionGapMs = Math.max(second.connectionGapMs, own);
    this.#lastSuccessAt = now;
    this.#lastSuccesses[index] = now;
  }

  #report(): void {
    const now = performance.now();
    const { successes, failures, failedTries, histogram, gapMs, connectionGapMs } = this.#second;
    const second: CrowdSecond = {
      atMs: now - this.#beganAt,
      successes,
      failures,
      failedTries,
      counts: histogram.counts,
      gapMs: Math.max(gapMs, now - this.#lastSuccessAt),
      connectionGapMs: Math.max(connectionGapMs, now - Math.min(...this.#lastSuccesses)),
      unsent: 0,
      served: 0,
      servedAfterMs: 0,
    };
    this.#second = newSecond();
    this.seconds.push(second);
    this.onSecond(second);
  }
}

/** The key of an item, as the load generator writes it when it fills tables. */
function itemName(key: number): string {
  return `key-${String(key).padStart(12, '0')}`;
}

function conditionOn(version: number): object {
  return version === 0
    ? { ConditionExpression: 'attribute_exists(pk) AND attribute_not_exists(n)' }
    : {
        ConditionExpression: 'n = :version',
        ExpressionAttributeValues: { ':version': { N: `${version}` } },
      };
}

/** The version of an item in a response. 0 if it has none, and -1 if there is no item. */
function versionIn(body: string): number {
  const { Item } = JSON.parse(body) as { Item?: { n?: { N: string } } };
  return Item ? Number(Item.n?.N ?? 0) : -1;
}

function faultOf(ending: Exclude<Ending, { kind: 'answered' }>): string {
  if (ending.kind === 'failed') return ending.why;
  return ending.name === 'ConditionalCheckFailedException' ? WRONG : ending.name;
}

function newSecond() {
  const failures: Record<string, number> = {};
  const failedTries: Record<string, number> = {};
  const histogram = new Histogram();
  return { successes: 0, failures, failedTries, histogram, gapMs: 0, connectionGapMs: 0 };
}

function countIn(counts: Record<string, number>, why: string): void {
  counts[why] = (counts[why] ?? 0) + 1;
}
