import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { Agent } from 'node:https';
import { setTimeout as pause } from 'node:timers/promises';
import { type AttributeValue, DynamoDB, paginateScan } from '@aws-sdk/client-dynamodb';
import { CLIENT_TIMEOUT_MS } from '../../src/base/timing/index.ts';
import { withFailover } from '../../src/tools/failover/index.ts';
import { k, secretFile } from './kubernetes.ts';
import { until } from './shell.ts';

const ENDPOINT = 'https://flotilla.flotilla.svc.cluster.local:8000';
const WRITERS = 3;
const THINK_MS = 150;
const BULK_ITEM_BYTES = 250_000;

/** What happened to the writes since the last tally. */
export interface Tally {
  writes: number;
  slowestMs: number;
  readonly failures: string[];
}

/** Two clients that write through the service: the stock SDK with the manual's timeout, and the SDK with `flotilla/client`. */
export class Load {
  /** For `assertNothingIsLost` in a cluster that was installed anew. */
  readonly reloadAuthority: () => Promise<void>;
  readonly #connect: () => DynamoDB;
  readonly #clients: Record<'stock' | 'failover', DynamoDB>;
  readonly #acknowledged: string[] = [];
  #tally: Tally = { writes: 0, slowestMs: 0, failures: [] };
  #writers: Promise<void>[] = [];
  #keys = 0;
  #isRunning = false;

  /** Creates an access key and the table. */
  static async start(): Promise<Load> {
    const created = await k(
      'exec flotilla-0 -c flotilla -- flotilla keys create load --policy admin',
    );
    const value = (name: string) => new RegExp(`AWS_${name}=(\\S+)`).exec(created)?.[1] ?? '';
    const credentials = {
      accessKeyId: value('ACCESS_KEY_ID'),
      secretAccessKey: value('SECRET_ACCESS_KEY'),
    };
    let ca = await secretFile('flotilla-tls', 'ca.crt');
    const timeouts = { requestTimeout: CLIENT_TIMEOUT_MS, socketTimeout: CLIENT_TIMEOUT_MS };
    const connect = () => {
      const httpsAgent = new Agent({ ca, keepAlive: true });
      const requestHandler = { ...timeouts, throwOnRequestTimeout: true, httpsAgent };
      return new DynamoDB({ endpoint: ENDPOINT, region: 'local', credentials, requestHandler });
    };
    const client = connect();
    // A kube-proxy without a machine of its name waits half a minute before it makes its rules.
    await until('the service responds', () => client.listTables().then(Boolean, () => false));
    await client.createTable({
      TableName: 'load',
      BillingMode: 'PAY_PER_REQUEST',
      KeySchema: [{ AttributeName: 'k', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'k', AttributeType: 'S' }],
    });
    client.destroy();
    const load = new Load(connect, async () => {
      ca = await secretFile('flotilla-tls', 'ca.crt');
    });
    load.resume();
    return load;
  }

  private constructor(connect: () => DynamoDB, reloadAuthority: () => Promise<void>) {
    this.reloadAuthority = reloadAuthority;
    this.#connect = connect;
    this.#clients = { stock: connect(), failover: withFailover(connect()) };
  }

  resume(): void {
    this.#isRunning = true;
    this.#writers = Object.entries(this.#clients).flatMap(([name, client]) =>
      Array.from({ length: WRITERS }, async () => {
        for (; this.#isRunning; await pause(THINK_MS))
          await this.#put(name, client, { S: 'x'.repeat(500) });
      }),
    );
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#writers);
  }

  /** Writes so many further bytes, which cannot be compressed. */
  async bulk(bytes: number): Promise<void> {
    let left = Math.ceil(bytes / BULK_ITEM_BYTES);
    const write = async () => {
      while (left-- > 0)
        await this.#put('failover', this.#clients.failover, { B: randomBytes(BULK_ITEM_BYTES) });
    };
    await Promise.all([write(), write()]);
  }

  takeTally(): Tally {
    const tally = this.#tally;
    this.#tally = { writes: 0, slowestMs: 0, failures: [] };
    return tally;
  }

  async assertNothingIsLost(): Promise<void> {
    const missing = new Set(this.#acknowledged);
    const client = this.#connect();
    const input = { TableName: 'load', ConsistentRead: true, ProjectionExpression: 'k' };
    for await (const { Items = [] } of paginateScan({ client }, input))
      for (const item of Items) missing.delete(item['k']?.S ?? '');
    client.destroy();
    assert.deepEqual([...missing], [], 'acknowledged writes are lost');
  }

  async #put(name: string, client: DynamoDB, v: AttributeValue): Promise<void> {
    const [key, began] = [`${name}-${this.#keys++}`, performance.now()];
    try {
      await client.putItem({ TableName: 'load', Item: { k: { S: key }, v } });
      this.#acknowledged.push(key);
    } catch (error) {
      this.#tally.failures.push(`${new Date().toISOString()} ${name}: ${error}`);
    }
    this.#tally.writes++;
    this.#tally.slowestMs = Math.max(this.#tally.slowestMs, performance.now() - began);
  }
}
