import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DynamoDB, type DynamoDBClientConfig } from '@aws-sdk/client-dynamodb';
import { forEach } from '../../../src/tools/client/index.ts';
import { withFailover } from '../../../src/tools/failover/index.ts';
import { blockWith } from '../../../test/support/manual.ts';
import { launch, stop } from '../../harness/processes.ts';
import { Paced } from '../../load/paced.ts';
import { until } from '../../systems/system.ts';
import type { Host } from './hosts.ts';
import { call, KEYS, keyOf, PORT, TableName, urlOf } from './subjects.ts';

/** The timeouts of the sample in docs/clients.md. */
export const TIMEOUTS = {
  requestTimeout: 3_500,
  throwOnRequestTimeout: true,
  socketTimeout: 3_500,
};
const WARM_UP = { ofServers: 300, ofSdk: 2_000, concurrency: 6 };

type Send = (
  operation: 'UpdateItem' | 'GetItem',
  input: ReturnType<typeof inputOf>,
  i: number,
) => Promise<unknown>;

const operationOf = (i: number) => (i % 2 === 0 ? 'UpdateItem' : 'GetItem');

function inputOf(name: string, i: number) {
  const Key = keyOf(name, i >> 2);
  if (i % 2 === 1) return { TableName, Key, ConsistentRead: true };
  return {
    TableName,
    Key,
    UpdateExpression: 'ADD n :one',
    ExpressionAttributeValues: { ':one': { N: '1' } },
  };
}

/** Half of its requests are increments, and half are consistent reads. */
export class Application {
  readonly load: Paced;
  readonly #name: string;
  readonly #close: () => unknown;

  constructor(name: string, send: Send, close: () => unknown = () => {}) {
    this.#name = name;
    this.#close = close;
    this.load = new Paced((i) => send(operationOf(i), inputOf(name, i), i));
  }

  /** Ends the application, and resolves with the difference between its counters and its increments. */
  async miscount(via: Host): Promise<number> {
    let difference = -Math.ceil((await this.load.stop()) / 2);
    for (let i = 0; i < KEYS; i++) {
      const read = { TableName, Key: keyOf(this.#name, i), ConsistentRead: true };
      difference += Number(
        (await call<{ Item: { n: { N: string } } }>(via, 'GetItem', read)).Item.n.N,
      );
    }
    await this.#close();
    return Math.abs(difference);
  }
}

/** Code that has not been compiled yet would take most of the machine in the first seconds. */
export function warmUp(hosts: readonly Host[]): Promise<void> {
  return burst(sendTo(hosts), WARM_UP.ofServers);
}

let sdkWarmUp: Promise<void> | undefined;

async function warmSendBy(client: DynamoDB): Promise<Send> {
  const send: Send = (operation, input) =>
    operation === 'GetItem' ? client.getItem(input) : client.updateItem(input);
  sdkWarmUp ??= burst(send, WARM_UP.ofSdk);
  await sdkWarmUp;
  return send;
}

async function burst(send: Send, requests: number): Promise<void> {
  await forEach([...Array(requests).keys()], WARM_UP.concurrency, async (i) => {
    await send(operationOf(i), inputOf('warm-up', i), i);
  });
}

/** Asks these nodes in turn, and never repeats a request. */
export function direct(hosts: readonly Host[]): Application {
  return new Application('direct', sendTo(hosts));
}

export async function withClient(seed: Host): Promise<Application> {
  const client = withFailover(new DynamoDB(configOf(urlOf(seed))));
  return new Application('client', await warmSendBy(client), () => client.destroy());
}

/** A stock SDK behind the HAProxy of the manual. */
export async function behindProxy(hosts: readonly Host[], directory: string): Promise<Application> {
  const file = join(directory, 'haproxy.cfg');
  const recipe = blockWith('operating.md', 'backend flotilla').replace(/^.*check-ssl.*\n/m, '');
  writeFileSync(
    file,
    recipe.replace(/10\.0\.0\.(\d)/g, (_, n) => (hosts[n - 1] as Host).site.address),
  );
  const proxy = launch('haproxy', 'haproxy', ['-db', '-f', file]);
  const client = new DynamoDB(configOf(`http://127.0.0.1:${PORT}`));
  // Concurrent requests open a connection to every node.
  await until('HAProxy serves', () =>
    Promise.all(hosts.map(() => client.listTables())).then(() => true),
  );
  return new Application('proxied', await warmSendBy(client), () => {
    client.destroy();
    return stop(proxy, 'SIGKILL');
  });
}

/** Writes through one node and reads through another one. Its result stops that, and resolves with the age of the oldest write that a read has missed. */
export function watchStaleness(writer: Host, reader: Host): () => Promise<number> {
  const acknowledged: { readonly i: number; readonly at: number }[] = [];
  let oldestMs = 0;
  const load = new Paced(async (i) => {
    const [Key, askedAt] = [keyOf('time', i), performance.now()];
    const { Item } = await call<{ Item?: { i: { N: string } } }>(reader, 'GetItem', {
      TableName,
      Key,
    });
    const missed = acknowledged.find(
      (one) => one.i % KEYS === i % KEYS && one.i > Number(Item?.i.N ?? -1),
    );
    oldestMs = Math.max(oldestMs, askedAt - (missed?.at ?? askedAt));
    await call(writer, 'PutItem', { TableName, Item: { ...Key, i: { N: `${i}` } } });
    acknowledged.push({ i, at: performance.now() });
  }, 2 * KEYS);
  return () => load.stop().then(() => (load.errors.length > 0 ? Number.NaN : oldestMs));
}

export function configOf(endpoint: string): DynamoDBClientConfig {
  process.env['AWS_EC2_METADATA_DISABLED'] = 'true';
  return {
    endpoint,
    region: 'local',
    credentials: { accessKeyId: 'any', secretAccessKey: 'any' },
    requestHandler: TIMEOUTS,
  };
}

function sendTo(hosts: readonly Host[]): Send {
  return (operation, input, i) => call(hosts[(i >> 1) % hosts.length] as Host, operation, input);
}
