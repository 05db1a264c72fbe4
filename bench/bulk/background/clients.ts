import { percentile } from '../../harness/ratios.ts';
import { Client, OK } from '../../load/client.ts';
import { each } from '../../load/loops.ts';
import { openLoop } from '../../load/paced.ts';
import type { Cluster } from '../../systems/cluster.ts';
import type { Orders } from '../large/orders.ts';

/** An open loop sends calls at an even rate. In a closed one, each client sends its next call when it has a response. */
export type Pace = { readonly perSecond: number } | { readonly clients: number };

/** What the clients have seen of the calls that were due during some work. */
export interface Seen {
  readonly seconds: number;
  readonly calls: readonly Call[];
}

interface Call {
  readonly isPut: boolean;
  readonly ms: number;
  readonly kind: string;
}

/** Latencies are those of puts, in milliseconds. */
export function summaryOf(all: readonly Seen[]) {
  const calls = all.flatMap((seen) => seen.calls);
  const seconds = all.reduce((sum, seen) => sum + seen.seconds, 0);
  const puts = calls.filter(({ isPut }) => isPut).map(({ ms }) => ms);
  const at = (part: number) => (puts.length > 0 ? percentile(puts, part) : Number.NaN);
  const failures = calls.map(({ kind }) => kind).filter((kind) => kind !== OK);
  const perSecond = (calls.length - failures.length) / seconds;
  return { seconds, perSecond, puts: puts.length, p50: at(0.5), p99: at(0.99), failures };
}

/** Overwrites random orders and reads them consistently, in turn and through all nodes. No call is repeated. */
export class Clients {
  /** The number of reads that have not found their order. */
  missing = 0;
  readonly #cluster: Cluster;
  /** The operator's requests would move a shared connection from the fast path to `node:http`. */
  readonly #client: Client;
  readonly #table: string;
  readonly #orders: Orders;
  readonly #loop: Promise<void>;
  #watched: Promise<Call>[] | undefined;
  #sent = 0;
  #isOver = false;

  constructor(cluster: Cluster, table: string, orders: Orders, pace: Pace) {
    this.#cluster = cluster;
    this.#client = new Client(cluster.ports, cluster.access);
    this.#table = table;
    this.#orders = orders;
    this.#loop = 'clients' in pace ? this.#closed(pace.clients) : this.#open(pace.perSecond);
  }

  async during(work: () => Promise<unknown>): Promise<Seen> {
    const [watched, began] = [[] as Promise<Call>[], performance.now()];
    this.#watched = watched;
    await work();
    this.#watched = undefined;
    const seconds = (performance.now() - began) / 1000;
    return { seconds, calls: await Promise.all(watched) };
  }

  stop(): Promise<void> {
    this.#isOver = true;
    return this.#loop.finally(() => this.#client.close());
  }

  #open(perSecond: number): Promise<void> {
    const goesOn = () => !this.#isOver;
    return openLoop(perSecond, goesOn, (dueAt) => this.#send(dueAt));
  }

  #closed(clients: number): Promise<void> {
    return each(clients, clients, async () => {
      while (!this.#isOver) await this.#send(performance.now());
    });
  }

  #send(dueAt: number): Promise<Call> {
    const call = this.#call(this.#sent++, dueAt);
    this.#watched?.push(call);
    return call;
  }

  async #call(number: number, dueAt: number): Promise<Call> {
    const [client, { ports }] = [this.#client, this.#cluster];
    const [TableName, isPut] = [this.#table, number % 2 === 0];
    const port = ports[Math.floor(number / 2) % ports.length] ?? 0;
    const { pk, sk, json } = this.#orders.at(Math.floor(Math.random() * this.#orders.count));
    const Key = { pk: { S: pk }, sk: { S: sk } };
    const { kind, body } = await (isPut
      ? client.attempt(port, 'PutItem', `{"TableName":"${TableName}","Item":${json}}`)
      : client.attempt(port, 'GetItem', { TableName, Key, ConsistentRead: true }));
    if (!isPut && kind === OK && !body.includes('"Item"')) this.missing++;
    return { isPut, kind, ms: performance.now() - dueAt };
  }
}
