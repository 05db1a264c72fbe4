import type { ChildProcess } from 'node:child_process';
import type { Settings } from '../harness/settings.ts';
import type { Load } from '../harness/work.ts';
import { Client } from '../load/client.ts';
import { Driver, type Route, type Session } from '../load/driver.ts';
import { headWithGaps } from '../load/sdk-request.ts';
import { definitionOf } from './definitions.ts';
import { Servers, type System, until } from './system.ts';

const FILL_CONNECTIONS = 64;

export interface DynamoDbOptions {
  /** If it is set, the driver routes by key, and sends consistent reads there. */
  readonly route?: 'leader' | 'replicas' | undefined;
}

/** One table of a cluster as a system under load. Without routing, each node gets equally many connections. */
export class DynamoDbSystem extends Servers implements System {
  readonly ports: readonly number[];
  readonly client: Client;
  readonly #settings: Settings;
  readonly #driver: Driver;
  readonly #routing: DynamoDbOptions['route'];

  constructor(
    name: string,
    settings: Settings,
    ports: readonly number[],
    processes: readonly ChildProcess[],
    { route }: DynamoDbOptions = {},
  ) {
    super(name, processes);
    this.ports = ports;
    this.#settings = settings;
    this.#routing = route;
    this.client = new Client(ports);
    this.#driver = new Driver('dynamodb', settings);
  }

  /** Waits until every node answers. */
  async ready(): Promise<void> {
    for (const node of this.ports.keys())
      await until(`${this.name} answers`, () =>
        this.client.ask('ListTables', {}, node).then(() => true),
      );
  }

  /** Creates the table of the settings, with a global index on each of these attributes, and waits until it can be used. */
  async createTable(indexed: readonly string[] = [], more: object = {}): Promise<void> {
    const TableName = this.#settings.table;
    await this.client.ask('CreateTable', { ...definitionOf(TableName, indexed), ...more }, 0);
    await until(`${this.name} has the table`, async () => {
      const table = await this.client.send('DescribeTable', JSON.stringify({ TableName }), 0);
      return table.includes('"TableStatus":"ACTIVE"');
    });
  }

  async fill(): Promise<void> {
    if (this.#settings.isYcsb) return this.#driver.fill(this.#route);
    const { table, keys, valueBytes, indexValues = 0 } = this.#settings;
    const v = { S: 'x'.repeat(valueBytes) };
    await this.client.fill(table, keys, FILL_CONNECTIONS, (key) => {
      const indexed = { S: `value-${1 + (key % indexValues)}` };
      const others = indexValues > 0 && { a: indexed, b: indexed, c: indexed };
      return JSON.stringify({ pk: { S: `key-${key}` }, v, ...others });
    });
  }

  connect(load: Load): Promise<Session> {
    return this.#driver.connect(this, this.#route, load);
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
}
