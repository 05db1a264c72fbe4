import { randomUUID } from 'node:crypto';
import type { LoadState } from '../../server/http/index.ts';
import {
  type ApiClient,
  clientOn,
  connect,
  errorSummary,
  ignoring,
  isRefusal,
  pause,
  type Transport,
} from '../../tools/client/index.ts';

const TABLE = 'flotilla-sample-load';
/** Together they write about 50 items a second. */
const WRITERS = 6;
const WRITE_PAUSE_MS = 110;
/** A paused node does not refuse connections. A client notices it only by its timeout. */
const ATTEMPT_MS = 2_000;
/** A load that was forgotten must not fill the disk. */
const MINUTES_MAX = 10;
const SECONDS_KEPT = 120;
const CHECK_PAUSE_MS = 3_000;
const PAGE_ITEMS = 1_000;
const RETRIES = { pauseMsFirst: 50, pauseMsMax: 250, waitMsMax: 15_000 };

interface Page {
  readonly Items: readonly { readonly id?: { readonly S?: string } }[];
}

/**
 * Writes new items as an application would: it knows the addresses of all nodes and nothing of their states, and tries the next one
 * after a failure. It remembers each write that was acknowledged, and looks for all of them with consistent reads.
 */
export class SampleLoad {
  readonly #transports: readonly Required<Transport>[];
  /** A late write of an earlier load cannot be mistaken for one of this. */
  readonly #prefix = randomUUID().slice(0, 8);
  readonly #stop = new AbortController();
  readonly #acknowledged: string[] = [];
  readonly #seconds = new Map<number, { acknowledged: number; retries: number }>();
  #writers: Promise<unknown> = Promise.resolve();
  #checks: Promise<unknown> = Promise.resolve();
  #written = 0;
  #retries = 0;
  #slowestMs = 0;
  #beganAt = 0;
  #endedAt: number | undefined;
  #endedBecause = '';
  #check: LoadState['check'] = null;
  #checkError = '';

  constructor(endpoints: readonly string[]) {
    this.#transports = endpoints.map((endpoint) => connect({ endpoint, timeoutMs: ATTEMPT_MS }));
  }

  get isRunning(): boolean {
    return !this.#stop.signal.aborted;
  }

  /** Replaces the table and begins to write. Resolves with the reason if that fails. */
  async start(): Promise<string | undefined> {
    try {
      await this.#replaceTable();
    } catch (error) {
      return `the table ${TABLE} could not be created: ${errorSummary(error)}`;
    }
    this.#beganAt = Date.now();
    this.#writers = Promise.all(Array.from({ length: WRITERS }, (_, node) => this.#write(node)));
    void this.#checkRegularly();
    return undefined;
  }

  /** Resolves when no write is in flight. A last check follows. */
  async stop(): Promise<void> {
    this.#end('');
    await this.#writers;
  }

  close(): void {
    this.#end('');
    for (const transport of this.#transports) transport.close();
  }

  /** Resolves with the reason if the table could not be read. */
  check(): Promise<string | undefined> {
    const done = this.#checks.then(async () => {
      this.#checkError = await this.#compare().then(() => '', errorSummary);
      return this.#checkError || undefined;
    });
    this.#checks = done;
    return done;
  }

  state(): LoadState {
    const last = Math.floor((this.#endedAt ?? Date.now()) / 1000) - 1;
    const first = Math.max(Math.ceil(this.#beganAt / 1000), last - SECONDS_KEPT + 1);
    const seconds = Array.from({ length: Math.max(0, last - first + 1) }, (_, i) => ({
      time: 1000 * (first + i),
      ...(this.#seconds.get(first + i) ?? { acknowledged: 0, retries: 0 }),
    }));
    return {
      table: TABLE,
      isRunning: this.isRunning,
      endedBecause: this.#endedBecause,
      acknowledged: this.#acknowledged.length,
      retries: this.#retries,
      slowestMs: Math.round(this.#slowestMs),
      seconds,
      check: this.#check,
      checkError: this.#checkError,
    };
  }

  async #replaceTable(): Promise<void> {
    const client = this.#client();
    const table = { TableName: TABLE };
    await client.call('DeleteTable', table, 'ResourceInUse').catch(ignoring('ResourceNotFound'));
    const schema = {
      ...table,
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      BillingMode: 'PAY_PER_REQUEST',
    };
    await this.#create(client, schema);
    await client.call('Scan', { ...table, Limit: 1 }, 'ResourceNotFound');
  }

  /** The old table may still be there, or an attempt that has timed out may have created the new one. */
  async #create(client: ApiClient, schema: { readonly TableName: string }): Promise<void> {
    const end = performance.now() + RETRIES.waitMsMax;
    while (performance.now() < end) {
      try {
        await client.call('CreateTable', schema);
        return;
      } catch (error) {
        if (!isRefusal(error, 'ResourceInUse')) throw error;
      }
      const status = await client
        .call<{ Table: { TableStatus: string } }>('DescribeTable', { TableName: TABLE })
        .then(
          ({ Table }) => Table.TableStatus,
          () => 'DELETING',
        );
      if (status !== 'DELETING') return;
      await pause(RETRIES.pauseMsMax);
    }
    throw new Error('the old one is still being deleted');
  }

  /** A client that goes to the next node when one does not respond. */
  #client(): ApiClient {
    let node = 0;
    const send: Transport['send'] = (...request) =>
      this.#transport(node)
        .send(...request)
        .catch((error: unknown) => {
          node++;
          throw error;
        });
    return clientOn({ send }, RETRIES);
  }

  #transport(node: number): Transport {
    return this.#transports[node % this.#transports.length] as Transport;
  }

  async #write(firstNode: number): Promise<void> {
    let node = firstNode;
    while (this.isRunning) {
      const id = `${this.#prefix}-${++this.#written}`;
      const beganAt = performance.now();
      while (this.isRunning && !(await this.#put(id, node))) {
        this.#retries++;
        this.#second().retries++;
        node++;
        await pause(RETRIES.pauseMsFirst, this.#stop.signal);
      }
      if (this.isRunning) this.#slowestMs = Math.max(this.#slowestMs, performance.now() - beganAt);
      await pause(WRITE_PAUSE_MS, this.#stop.signal);
    }
  }

  async #put(id: string, node: number): Promise<boolean> {
    const body = JSON.stringify({ TableName: TABLE, Item: { id: { S: id } } });
    const response = await this.#transport(node)
      .send('DynamoDB_20120810.PutItem', body)
      .catch(() => undefined);
    if (response?.status !== 200) return false;
    this.#acknowledged.push(id);
    this.#second().acknowledged++;
    return true;
  }

  #second(): { acknowledged: number; retries: number } {
    const second = Math.floor(Date.now() / 1000);
    return this.#seconds.getOrInsertComputed(second, () => ({ acknowledged: 0, retries: 0 }));
  }

  async #checkRegularly(): Promise<void> {
    while (this.isRunning) {
      await pause(CHECK_PAUSE_MS, this.#stop.signal);
      if (Date.now() - this.#beganAt > MINUTES_MAX * 60_000) {
        this.#end(`it runs for at most ${MINUTES_MAX} minutes`);
      }
      if (this.isRunning) await this.check();
    }
    await this.#writers;
    await this.check();
  }

  async #compare(): Promise<void> {
    const missing = new Set(this.#acknowledged);
    const expected = missing.size;
    const scan = { TableName: TABLE, ConsistentRead: true, Limit: PAGE_ITEMS };
    try {
      for await (const { Items } of this.#client().pages<Page>('Scan', scan))
        for (const { id } of Items) missing.delete(id?.S ?? '');
    } catch (error) {
      if (isRefusal(error, 'ResourceNotFound')) this.#end('its table was deleted');
      throw error;
    }
    this.#check = { time: Date.now(), expected, missing: missing.size };
  }

  #end(reason: string): void {
    if (!this.isRunning) return;
    this.#stop.abort();
    this.#endedAt = Date.now();
    this.#endedBecause = reason;
  }
}
