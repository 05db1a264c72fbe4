import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type CreateTableCommandInput, DynamoDB } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument, NumberValue } from '@aws-sdk/lib-dynamodb';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  type ClientConfig,
  type ClusterNode,
  type ClusterOptions,
  startCluster,
} from '../../../src/index.ts';
import { type Ask, StreamFollower } from '../../../src/sim/index.ts';
import { call, freePorts } from '../../process/processes.ts';
import { streamOn } from '../../support/streams.ts';
import { REPOSITORY } from './page.ts';

const TableName = 'Ships';
const SHIPS: CreateTableCommandInput = {
  TableName,
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  AttributeDefinitions: [
    { AttributeName: 'id', AttributeType: 'S' },
    { AttributeName: 'port', AttributeType: 'S' },
  ],
  GlobalSecondaryIndexes: [
    {
      IndexName: 'byPort',
      KeySchema: [{ AttributeName: 'port', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'ALL' },
    },
  ],
  BillingMode: 'PAY_PER_REQUEST',
};
const FLEET = Array.from({ length: 200 }, (_, i) => ({ id: `s${i}`, port: 'Kiel' }));
const SEEDED = { tables: [SHIPS], items: { Ships: FLEET } };

type Three = readonly [ClusterNode, ClusterNode, ClusterNode];

async function started(options: ClusterOptions) {
  const cluster = await startCluster(options);
  onTestFinished(cluster.stop);
  return cluster;
}

function clientOf({ clientConfig }: { clientConfig: ClientConfig }, maxAttempts = 3): DynamoDB {
  const client = new DynamoDB({ ...clientConfig, maxAttempts });
  onTestFinished(() => client.destroy());
  return client;
}

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-library-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

async function count(client: DynamoDB, more: object = { ConsistentRead: true }) {
  return (await client.scan({ TableName, ...more })).Count;
}

test('plain items are stored as the DocumentClient stores them, and typed ones as they are', async () => {
  const values = {
    text: '',
    number: -1.5e-7,
    big: 12345678901234567890n,
    exact: NumberValue.from('0.10000000000000000001'),
    yes: true,
    nothing: null,
    bytes: new Uint8Array([0, 1, 2, 3]).subarray(1, 3),
    list: [1, ['a'], {}],
    looksTyped: { S: 'a' },
    map: new Map([['a', 1]]),
    strings: new Set(['a']),
    numbers: new Set([2]),
    blobs: new Set([Buffer.from('a')]),
  };
  const typed = { id: { S: 'typed' }, b: { B: new Uint8Array([7]) }, m: { M: { n: { N: '1' } } } };
  const items = { Ships: [{ id: 'plain', left: undefined, ...values }, typed] };
  const client = clientOf(await started({ nodes: 1, tables: [SHIPS], items }));
  const get = async (S: string) => (await client.getItem({ TableName, Key: { id: { S } } })).Item;
  expect(await get('typed')).toEqual(typed);
  const seeded = await get('plain');
  await DynamoDBDocument.from(client).put({ TableName, Item: { id: 'sdk', ...values } });
  expect(seeded).toEqual({ ...(await get('sdk')), id: { S: 'plain' } });
});

test.each<[ClusterOptions, string]>([
  [{ items: { Boats: [] } }, 'items.Boats is for a table that is not in tables, which has Ships'],
  [{ items: { Ships: [{ port: 'a' }] } }, 'items.Ships[0] lacks the key attribute id'],
  [
    { items: { Ships: [{ id: 'a' }, { id: { S: 'a' } }] } },
    '[1] has the same key as items.Ships[0]',
  ],
  [
    { items: { Ships: [{ id: 'a', at: [new Date()] }] } },
    '[0].at[0]: DynamoDB has no type for Date',
  ],
  [{ items: { Ships: [{ id: 'a', n: 2 ** 60 }] } }, 'may have lost digits: use a BigInt'],
  [{ items: { Ships: [{ id: 'a', s: new Set([1, 'a']) }] } }, 'a set must have only strings'],
  [{ items: { Ships: [{ id: 'a' }, { id: 1 }] } }, 'items.Ships[1]: One or more parameter values'],
  [{ items: { Ships: [{ id: 1 }, { id: { N: '1.0' } }] } }, '[1] has the same key as'],
  [{ tables: [SHIPS, SHIPS] }, 'tables: there are two tables of the name Ships'],
  [{ tables: [{ ...SHIPS, KeySchema: [] }] }, 'the table Ships cannot be created: '],
  [{ tables: 'none.yaml' }, 'cannot read none.yaml'],
])('a start with a mistake names it and leaves its port free: %#', async (options, message) => {
  const [port = 0] = await freePorts(1);
  await expect(startCluster({ nodes: 1, port, tables: [SHIPS], ...options })).rejects.toThrow(
    message,
  );
  await started({ nodes: 1, port });
});

test('a declared stream has the seeded items, and a reset begins a new one', async () => {
  const cluster = await started({
    tables: [{ ...SHIPS, ...streamOn('KEYS_ONLY') } as typeof SHIPS],
    items: { Ships: FLEET },
  });
  const port = Number(new URL(cluster.clientConfig.endpoint).port);
  const ask: Ask = async (operation, parameters) => (await call(port, operation, parameters)).body;
  const readAll = async () => {
    const { Table } = await clientOf(cluster).describeTable({ TableName });
    let records = 0;
    const follower = new StreamFollower(Table?.LatestStreamArn ?? '', () => records++);
    while (!(await follower.round(ask)));
    expect([follower.status, records]).toEqual(['ENABLED', FLEET.length]);
    return follower.arn;
  };
  const first = await readAll();
  await cluster.reset();
  expect(await readAll()).not.toBe(first);
});

test('seeds are not throttled, and advancing the clock refills the capacity', async () => {
  const ProvisionedThroughput = { ReadCapacityUnits: 1, WriteCapacityUnits: 1 };
  const { KeySchema, AttributeDefinitions = [] } = SHIPS;
  const table = { TableName, KeySchema, AttributeDefinitions: AttributeDefinitions.slice(0, 1) };
  const Ships = FLEET.map((ship) => ({ ...ship, load: 'x'.repeat(4000) }));
  const tables = [{ ...table, ProvisionedThroughput }];
  const cluster = await started({ nodes: 1, enforceThroughput: true, tables, items: { Ships } });
  const client = clientOf(cluster);
  expect(await count(client)).toBe(FLEET.length);
  const put = () =>
    client.putItem({ TableName, Item: { id: { S: 'large' }, load: { S: 'x'.repeat(200_000) } } });
  await put();
  await expect(put()).rejects.toThrow('provisioned throughput');
  await cluster.advanceTime(300_000);
  await put();
});

test('reset undoes changes of items and tables, and forgets the tokens of transactions', async () => {
  const cluster = await started(SEEDED);
  const clients = cluster.nodes.map((node) => clientOf(node));
  const [client] = clients as [DynamoDB];
  for (let round = 0; round < 5; round++) {
    expect(await count(client, { IndexName: 'byPort' })).toBe(FLEET.length);
    for (const one of clients) expect(await count(one, {})).toBe(FLEET.length);
    expect((await client.listTables({})).TableNames).toEqual([TableName]);

    const TransactItems = [{ Delete: { TableName, Key: { id: { S: `s${round >> 1}` } } } }];
    await client.transactWriteItems({ ClientRequestToken: 'fixed', TransactItems });
    expect(await count(client)).toBe(FLEET.length - 1);
    const GlobalSecondaryIndexUpdates = [{ Delete: { IndexName: 'byPort' } }];
    await client.updateTable({ TableName, GlobalSecondaryIndexUpdates });
    await client.createTable({ ...SHIPS, TableName: 'Other', DeletionProtectionEnabled: true });
    await cluster.reset();
  }
});

test('a table whose items were refused is filled at the next start in the same directory', async () => {
  const options = { nodes: 1, directory: newDirectory(), tables: [SHIPS] };
  const Ships = [{ id: 'a' }, { id: 'b', port: 1 }];
  await expect(startCluster({ ...options, items: { Ships } })).rejects.toThrow('items.Ships[1]');
  const cluster = await started({ ...options, items: SEEDED.items });
  expect(await count(clientOf(cluster))).toBe(FLEET.length);
});

test('seeded indexes are complete even if reads do not wait for them', async () => {
  const Ships = FLEET.slice(0, 20).map((ship) => ({ ...ship, load: 'x'.repeat(400_000) }));
  const cluster = await started({ tables: [SHIPS], items: { Ships }, waitForIndexes: false });
  for (const node of cluster.nodes) {
    const { Table } = await clientOf(node).describeTable({ TableName });
    expect(Table?.GlobalSecondaryIndexes?.[0]?.ItemCount).toBe(20);
  }
});

test('reset deletes more tables than one page lists', async () => {
  const cluster = await started({ nodes: 1 });
  const client = clientOf(cluster);
  const names = Array.from({ length: 120 }, (_, i) => `table${i}`);
  for (const name of names) await client.createTable({ ...SHIPS, TableName: name });
  await cluster.reset();
  expect((await client.listTables({})).TableNames).toEqual([]);
});

test('[L6] a cluster whose directory is deleted refuses writes, and can still be stopped', async () => {
  const directory = join(newDirectory(), 'data');
  const notices: string[] = [];
  const cluster = await started({ ...SEEDED, directory, notice: (line) => notices.push(line) });
  rmSync(join(directory, 'n1'), { recursive: true, maxRetries: 5 });
  // A node in a process of its own would exit now.
  await expect.poll(() => notices.join()).toContain('the node has failed: node n1 has lost');
  const put = clientOf(cluster, 1).putItem({ TableName, Item: { id: { S: 'late' } } });
  await expect(put).rejects.toThrow('Nothing was changed, because node n1 has lost its data');
  rmSync(directory, { recursive: true, maxRetries: 5 });
  await cluster.stop();
});

test('a directory keeps its tables and items, and a table that differs is reported', async () => {
  const options = { ...SEEDED, nodes: 1, directory: newDirectory() };
  const notices: string[] = [];
  const notice = (line: string) => void (line.includes('table') && notices.push(line));
  const first = await started(options);
  await clientOf(first).deleteItem({ TableName, Key: { id: { S: 's1' } } });
  await first.stop();
  const second = await started({ ...options, notice });
  expect(await count(clientOf(second))).toBe(FLEET.length - 1);
  expect(notices).toEqual([]);
  await second.stop();
  const tables = [
    {
      ...SHIPS,
      GlobalSecondaryIndexes: [{ ...SHIPS.GlobalSecondaryIndexes?.[0], IndexName: 'other' }],
    },
  ];
  await started({ ...options, tables, notice });
  expect(notices).toEqual([
    expect.stringMatching(
      /^the table Ships is left as it is: flotilla apply would build the index other; keep Ships\/byPort/,
    ),
  ]);
});

describe.each(['in memory', 'with a directory'])('%s', (where) => {
  const storage = () => (where === 'in memory' ? {} : { directory: newDirectory() });
  const put = (client: DynamoDB, S: string) => client.putItem({ TableName, Item: { id: { S } } });

  test('each node stops and comes back on its port, and all of them together keep the data', async () => {
    const cluster = await started({ ...SEEDED, ...storage() });
    for (const [i, node] of cluster.nodes.entries()) {
      await node.stop();
      await expect(count(clientOf(node, 1))).rejects.toThrow('ECONNREFUSED');
      await put(clientOf(cluster.nodes[(i + 1) % 3] as ClusterNode), node.name);
      await node.restart();
      expect(await count(clientOf(node, 1))).toBe(FLEET.length + i + 1);
    }
    for (const node of cluster.nodes) await node.stop();
    for (const node of cluster.nodes) await node.restart();
    expect(await count(clientOf(cluster, 1))).toBe(FLEET.length + 3);
  });

  test('a node alone keeps its data through restarts', async () => {
    const cluster = await started({ ...SEEDED, ...storage(), nodes: 1 });
    const client = clientOf(cluster);
    for (let i = 0; i < 3; i++) {
      await put(client, `new${i}`);
      await cluster.nodes[0]?.restart();
    }
    expect(await count(client)).toBe(FLEET.length + 3);
  });

  test('an isolated node misses writes until it is reconnected, and reset heals everything', async () => {
    const cluster = await started({ ...SEEDED, ...storage() });
    const [first, second, third] = cluster.nodes as Three;
    await first.isolate();
    await put(clientOf(second), 'new');
    const abortSignal = AbortSignal.timeout(500);
    const read = clientOf(first, 1).scan({ TableName, ConsistentRead: true }, { abortSignal });
    await expect(read).rejects.toThrow(/abort/i);
    await first.reconnect();
    expect(await count(clientOf(first, 1))).toBe(FLEET.length + 1);

    await Promise.all([second.isolate(), third.stop()]);
    await cluster.reset();
    for (const node of cluster.nodes) expect(await count(clientOf(node, 1))).toBe(FLEET.length);
  });
});

test('calls take effect in their order, and none after stop', async () => {
  const cluster = await started(SEEDED);
  const [node] = cluster.nodes as Three;
  await Promise.all([node.stop(), cluster.reset(), cluster[Symbol.asyncDispose](), cluster.stop()]);
  await expect(node.restart()).rejects.toThrow('the cluster has been stopped');
  await expect(cluster.reset()).rejects.toThrow('the cluster has been stopped');
  await expect(fetch(node.endpoint)).rejects.toThrow();
});

test('a cluster that was required leaves nothing that keeps the process alive', async () => {
  const program = `
    require('flotilla').startCluster(${JSON.stringify(SEEDED)}).then(async (cluster) => {
      await cluster.nodes[0].restart();
      await cluster.nodes[1].isolate();
      await cluster.stop();
      const loaded = Object.keys(require.cache).filter((file) => /node_modules|dist.vendor/.test(file));
      const timers = process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout');
      console.log(JSON.stringify({ loaded, timers }));
    });`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--eval', program], {
    cwd: REPOSITORY,
  });
  expect(JSON.parse(stdout)).toEqual({ loaded: [], timers: [] });
});
