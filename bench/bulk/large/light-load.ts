import { sleep } from '../../harness/proc.ts';
import { Client } from '../../load/client.ts';
import { patiently } from '../operator.ts';
import type { Order } from './orders.ts';
import { type Scene, SMALL_TABLE, TABLE } from './scene.ts';
import type { Tally } from './state.ts';

const PAUSE_MS = 200;
const ERRORS_SHOWN = 20;
const VISITS = 1000;

/** The clients' use of the large table. They leave it alone, write its orders unchanged, or change their keys in both indexes. */
export type Use = 'none' | 'rewrite' | 'revise';

/** A client that writes and reads an item of each table five times a second, through the nodes in turn. It checks what it reads. */
export class LightLoad {
  readonly #scene: Scene;
  readonly #tally: Tally;
  readonly #client: Client;
  readonly #ended: Promise<void>;
  #isStopped = false;
  #turn = 0;
  /** Requests that begin before this time may fail, and their latency does not count. */
  excusedUntil = 0;

  constructor(scene: Scene, use: Use, tally: Tally) {
    this.#scene = scene;
    this.#tally = tally;
    this.#client = new Client(scene.cluster.running.map(({ port }) => port));
    this.#ended = this.#run(use);
  }

  /** Afterwards the state tells exactly which orders are revised. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#ended;
    const { state, orders } = this.#scene;
    if (!state.isInDoubt) return;
    await patiently(() => this.#put(TABLE, orders.at(state.revised - 1, true)));
    state.isInDoubt = false;
  }

  async #run(use: Use): Promise<void> {
    const { orders } = this.#scene;
    for (; !this.#isStopped; this.#turn++) {
      const visit = orders.at(this.#turn % Math.min(VISITS, orders.count));
      if (await this.#attempt(() => this.#put(SMALL_TABLE, visit)))
        await this.#read(SMALL_TABLE, visit);
      if (use !== 'none') await this.#useOrders(use);
      await sleep(PAUSE_MS);
    }
  }

  async #useOrders(use: Use): Promise<void> {
    const { state, orders } = this.#scene;
    const orderAt = (position: number) => orders.at(position, position < state.revised);
    const anyOrder = () => orderAt(Math.floor(Math.random() * orders.count));
    if (use === 'revise' && !state.isInDoubt && 2 * (state.revised + 1) <= orders.count) {
      state.revised++;
      state.isInDoubt = true;
      this.#scene.save();
    }
    const written = state.isInDoubt ? orderAt(state.revised - 1) : anyOrder();
    if (!(await this.#attempt(() => this.#put(TABLE, written)))) return;
    state.isInDoubt = false;
    await this.#read(TABLE, anyOrder());
  }

  #put(table: string, { json }: Order): Promise<string> {
    return this.#client.send('PutItem', `{"TableName":"${table}","Item":${json}}`, this.#turn);
  }

  async #read(TableName: string, { pk, sk, json }: Order): Promise<void> {
    const Key = { pk: { S: pk }, sk: { S: sk } };
    const request = JSON.stringify({ TableName, Key, ConsistentRead: true });
    const response = await this.#attempt(() =>
      this.#client.send('GetItem', request, this.#turn + 1),
    );
    if (response && !response.includes(json)) this.#fail(`${request} returned ${response}`);
  }

  async #attempt(request: () => Promise<string>): Promise<string | undefined> {
    const [tally, began, throttled] = [this.#tally, performance.now(), this.#client.throttled];
    const response = await request().catch((error) => {
      if (began >= this.excusedUntil) this.#fail(String(error));
      return undefined;
    });
    if (began >= this.excusedUntil) {
      tally.requests++;
      tally.throttled += this.#client.throttled - throttled;
      tally.worstMs = Math.max(tally.worstMs, performance.now() - began);
    }
    return response;
  }

  #fail(why: string): void {
    if (++this.#tally.errors <= ERRORS_SHOWN) this.#scene.say(`ERROR of the light load: ${why}`);
  }
}
