import type { ChildProcess } from 'node:child_process';
import { Agent, request } from 'node:http';
import { sleep } from '../harness/proc.ts';
import type { Settings } from '../harness/settings.ts';
import { type Action, isYcsb } from '../harness/work.ts';
import { Driver, type Route } from '../load/driver.ts';
import type { Figures } from '../load/figures.ts';
import { headWithGaps, sdkHeaders } from '../load/sdk-request.ts';
import { loadByWrk } from '../load/wrk.ts';
import { Servers, type System, until } from './system.ts';

const FILL_CONNECTIONS = 64;
const BATCH = 25;
const THROTTLED_MS = 200;

/** A global index that has only keys. */
function indexOf(attribute: string): object {
  return {
    IndexName: `by-${attribute}`,
    KeySchema: [{ AttributeName: attribute, KeyType: 'HASH' }],
    Projection: { ProjectionType: 'KEYS_ONLY' },
  };
}

/** The parameters of CreateTable for a table with the key `pk`, and a global index on each of these attributes. */
export function definitionOf(table: string, indexed: readonly string[] = []): object {
  return {
    TableName: table,
    AttributeDefinitions: ['pk', ...indexed].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    BillingMode: 'PAY_PER_REQUEST',
    ...(indexed.length > 0 && { GlobalSecondaryIndexes: indexed.map(indexOf) }),
  };
}

interface Answer {
  readonly status: number;
  readonly text: string;
}

function ask(agent: Agent, port: number, operation: string, content: unknown): Promise<Answer> {
  const body = JSON.stringify(content);
  const headers = sdkHeaders(operation, port, { length: Buffer.byteLength(body) });
  return new Promise((resolve, reject) => {
    const options = { host: '127.0.0.1', port, method: 'POST', agent, headers };
    const sent = request(options, (answer) => {
      let text = '';
      answer.setEncoding('utf8');
      answer.on('data', (chunk: string) => {
        text += chunk;
      });
      answer.on('end', () => resolve({ status: answer.statusCode ?? 0, text }));
    });
    // A node closes a connection that was idle while another system had its turn.
    sent.on('error', (error) =>
      sent.reusedSocket ? resolve(ask(agent, port, operation, content)) : reject(error),
    );
    sent.end(body);
  });
}

export interface DynamoDbOptions {
  readonly isFrozenBetween?: boolean;
  readonly hasBatches?: boolean;
  /** If it is set, the driver makes all loads. Unless it is `none`, that routes by key, and sends consistent reads there. */
  readonly route?: 'none' | 'leader' | 'replicas' | undefined;
}

/** A system with the DynamoDB API and one port for each node. Without routing, each node gets equally many connections. */
export class DynamoDbSystem extends Servers implements System {
  readonly ports: readonly number[];
  readonly #settings: Settings;
  readonly #batch: number;
  readonly #driver: Driver;
  readonly #routing: DynamoDbOptions['route'];
  readonly #agent = new Agent({ keepAlive: true });

  constructor(
    name: string,
    settings: Settings,
    ports: readonly number[],
    processes: readonly ChildProcess[],
    { isFrozenBetween = false, hasBatches = true, route }: DynamoDbOptions = {},
  ) {
    super(name, processes, isFrozenBetween);
    this.ports = ports;
    this.#settings = settings;
    this.#routing = route;
    this.#batch = hasBatches ? BATCH : 1;
    this.#driver = new Driver('dynamodb', settings);
  }

  /** Waits until every node answers `operation`. */
  async ready(operation: string, content: unknown): Promise<void> {
    for (const port of this.ports) {
      await until(`${this.name} answers on port ${port}`, async () => {
        return (await this.#once(port, operation, content)).status === 200;
      });
    }
  }

  /** Creates the table of the settings, with a global index on each of these attributes, and waits until it can be used. */
  async createTable(indexed: readonly string[] = [], more: object = {}): Promise<void> {
    const [port = 0] = this.ports;
    const { table } = this.#settings;
    const made = await this.#once(port, 'CreateTable', {
      ...definitionOf(table, indexed),
      ...more,
    });
    if (made.status !== 200) throw new Error(`${this.name} made no table: ${made.text}`);
    await until(`${this.name} has the table`, async () => {
      const { text } = await this.#once(port, 'DescribeTable', { TableName: table });
      return /"TableStatus":"ACTIVE"/.test(text);
    });
  }

  async fill(): Promise<void> {
    if (this.#settings.isYcsb) return this.#driver.fill(this.#route);
    const { table, keys, valueBytes, indexValues = 0 } = this.#settings;
    const agent = new Agent({ keepAlive: true, maxSockets: FILL_CONNECTIONS });
    const v = { S: 'x'.repeat(valueBytes) };
    let next = 0;
    const putOf = (key: number) => {
      const indexed = { S: `value-${1 + (key % indexValues)}` };
      const others = indexValues > 0 && { a: indexed, b: indexed, c: indexed };
      return { Item: { pk: { S: `key-${key}` }, v, ...others } };
    };
    const work = async (port: number) => {
      let left: { PutRequest: object }[] = [];
      while (next < keys || left.length > 0) {
        while (next < keys && left.length < this.#batch) left.push({ PutRequest: putOf(next++) });
        const { status, text } = await (this.#batch === 1
          ? ask(agent, port, 'PutItem', { TableName: table, ...left[0]?.PutRequest })
          : ask(agent, port, 'BatchWriteItem', { RequestItems: { [table]: left } }));
        if (status === 200) left = JSON.parse(text).UnprocessedItems?.[table] ?? [];
        else if (!text.includes('ThrottlingException'))
          throw new Error(`${this.name} answered a put ${status}: ${text}`);
        if (left.length > 0) await sleep(THROTTLED_MS);
      }
    };
    const ports = this.ports;
    const workers = Array.from({ length: FILL_CONNECTIONS }, (_, i) =>
      work(ports[i % ports.length] ?? 0),
    );
    await Promise.all(workers).finally(() => agent.destroy());
  }

  /** One request to the node at this position, on a connection that stays open. Throws unless it succeeds. */
  async call<Body>(node: number, operation: string, content: unknown): Promise<Body> {
    const { status, text } = await ask(this.#agent, this.ports[node] ?? 0, operation, content);
    if (status !== 200) throw new Error(`${this.name} answered ${operation} with ${text}`);
    return JSON.parse(text) as Body;
  }

  /** wrk has no open loop, does not know YCSB, cannot route, and needs a list of the shards for transactions. */
  load(action: Action, connections: number, seconds: number, rate?: number): Promise<Figures> {
    if (rate || isYcsb(action) || this.#routing || this.#settings.isTransacting)
      return this.#driver.load(this.#route, action, connections, seconds, rate);
    return loadByWrk(this.#settings, this.ports, action, connections, seconds);
  }

  get #route(): Route {
    const { indexValues = 0, isTransacting = false } = this.#settings;
    return {
      ports: this.ports,
      flags: [
        '-head',
        headWithGaps(this.ports[0] ?? 0),
        '-route',
        this.#routing ?? 'none',
        `-values=${indexValues}`,
        `-transact=${isTransacting}`,
      ],
    };
  }

  async #once(port: number, operation: string, content: unknown): Promise<Answer> {
    const agent = new Agent();
    return ask(agent, port, operation, content).finally(() => agent.destroy());
  }
}
