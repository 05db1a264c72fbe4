import { Readable } from 'node:stream';
import {
  DynamoDB,
  type KeySchemaElement,
  waitUntilTableExists,
  waitUntilTableNotExists,
} from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument, NumberValue } from '@aws-sdk/lib-dynamodb';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { ClusterStatus } from '../../../src/cluster/node/index.ts';
import { type Cluster, startCluster } from '../../../src/index.ts';
import { MISDIRECTED, type NodeList } from '../../../src/tools/client/index.ts';
import { withFailover } from '../../../src/tools/failover/index.ts';
import type { SdkConfig } from '../../../src/tools/failover/sdk.ts';
import { freePorts, ProcessCluster, until } from '../../process/processes.ts';
import { includesTier } from '../../tiers.ts';

const ANY = { region: 'local', credentials: { accessKeyId: 'any', secretAccessKey: 'any' } };
const TableName = 'arn:aws:dynamodb:local:000000000000:table/Orders';
const ROUNDS = 20;

const keysOf = (...names: readonly string[]): KeySchemaElement[] =>
  names.map((AttributeName, i) => ({
    AttributeName,
    KeyType: i < Math.max(1, names.length - 1) ? 'HASH' : 'RANGE',
  }));

async function createOrders(client: DynamoDB): Promise<void> {
  const types = { pk: 'S', sk: 'N', total: 'N', token: 'B' } as const;
  const indexOf = (IndexName: string, ...keys: readonly string[]) =>
    ({ IndexName, KeySchema: keysOf(...keys), Projection: { ProjectionType: 'ALL' } }) as const;
  await client.createTable({
    TableName: 'Orders',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: Object.entries(types).map(([AttributeName, AttributeType]) => ({
      AttributeName,
      AttributeType,
    })),
    KeySchema: keysOf('pk', 'sk'),
    LocalSecondaryIndexes: [indexOf('local', 'pk', 'total')],
    GlobalSecondaryIndexes: [
      indexOf('byTotal', 'total'),
      indexOf('byToken', 'token'),
      indexOf('byBoth', 'token', 'total', 'sk'),
    ],
  });
  await waitUntilTableExists({ client, maxWaitTime: 90, minDelay: 0.05 }, { TableName: 'Orders' });
}

/** Each kind of call that is routed, with keys of every type. */
async function callAll(documents: DynamoDBDocument, round: number): Promise<void> {
  const Key = { pk: `Bestellung für ${round}`, sk: 1 };
  const token = Uint8Array.of(0, round, 255);
  const total = NumberValue.from(`-0${round}.50e1`);
  const query = (IndexName: string | undefined, KeyConditionExpression: string, values: object) =>
    documents.query({
      TableName,
      IndexName,
      KeyConditionExpression,
      ...(KeyConditionExpression.includes('#t') && { ExpressionAttributeNames: { '#t': 'token' } }),
      ExpressionAttributeValues: { ...values },
    });
  const both = [Key, { ...Key, sk: 2 }];
  await documents.put({ TableName, Item: { ...Key, token, total } });
  await documents.get({ TableName, Key });
  const { Item } = await documents.get({ TableName: 'Orders', Key, ConsistentRead: true });
  expect(Item).toMatchObject(Key);
  await documents.update({ TableName, Key, UpdateExpression: 'REMOVE note' });
  await query(undefined, 'sk >= :s AND pk = :p', { ':p': Key.pk, ':s': 0 });
  await query('local', 'pk = :p', { ':p': Key.pk });
  await query('byToken', '#t = :t', { ':t': token });
  await documents.query({
    TableName,
    IndexName: 'byTotal',
    KeyConditions: { total: { ComparisonOperator: 'EQ', AttributeValueList: [total] } },
  });
  await documents.query({
    TableName,
    IndexName: 'byBoth',
    KeyConditionExpression: '#n = :n AND #t = :t',
    ExpressionAttributeNames: { '#n': 'total', '#t': 'token' },
    ExpressionAttributeValues: { ':n': total, ':t': token },
  });
  await documents.transactWrite({
    TransactItems: both.map((Item) => ({ Put: { TableName, Item } })),
  });
  await documents.transactGet({ TransactItems: both.map((Key) => ({ Get: { TableName, Key } })) });
  const deletes = both.map((Key) => ({ DeleteRequest: { Key } }));
  await documents.batchWrite({ RequestItems: { [TableName]: deletes } });
  await documents.batchGet({ RequestItems: { [TableName]: { Keys: both } } });
  await documents.delete({ TableName, Key });
}

/** The share of the keys in some rounds of calls that the nodes have served themselves, by their metrics. */
async function localShare(
  endpoints: readonly string[],
  call: (round: number) => Promise<unknown>,
): Promise<number> {
  const count = async () => {
    const sums = { local: 0, forwarded: 0 };
    for (const endpoint of endpoints) {
      const text = await (await fetch(`${endpoint}/metrics`)).text();
      for (const [, route, value] of text.matchAll(
        /^flotilla_keys_total.*route="(\w+)".* (\d+)$/gm,
      ))
        sums[route as keyof typeof sums] += Number(value);
    }
    return sums;
  };
  const before = await count();
  await Promise.all(Array.from({ length: ROUNDS }, (_, round) => call(round)));
  const after = await count();
  const local = after.local - before.local;
  return local / (local + after.forwarded - before.forwarded);
}

function clientOf(endpoints: readonly string[], config: object = {}): DynamoDB {
  const client = new DynamoDB({ ...ANY, endpoint: endpoints[0] as string, ...config });
  onTestFinished(() => client.destroy());
  return client;
}

async function createTable(client: DynamoDB, TableName: string, key: string, type: 'S' | 'B') {
  await client.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: key, AttributeType: type }],
    KeySchema: keysOf(key),
  });
  await waitUntilTableExists({ client, maxWaitTime: 90, minDelay: 0.05 }, { TableName });
}

/**
 * A request handler that gives each node of a local cluster a port for its process, under the node's name as the host. `shift` lets each
 * of those lead to the next node.
 */
function withProcessPorts({ endpoints }: Cluster) {
  const { requestHandler, streamCollector } = clientOf(endpoints).config as unknown as SdkConfig;
  const ports = endpoints.map((endpoint) => Number(new URL(endpoint).port));
  const state = { shift: 0, refusals: 0, used: new Set<string>() };
  const handle: typeof requestHandler.handle = async (request, options) => {
    const isOfProcess = request.hostname !== '127.0.0.1';
    const own = ports.indexOf(request.port as number);
    const port = ports[(own + (isOfProcess ? state.shift : 0)) % ports.length];
    const { response } = await requestHandler.handle(
      { ...request, hostname: '127.0.0.1', port },
      options,
    );
    if (response.statusCode === MISDIRECTED) state.refusals++;
    if (request.method === 'POST') {
      if (isOfProcess) state.used.add(request.hostname);
      return { response };
    }
    const list: NodeList = JSON.parse(Buffer.from(await streamCollector(response.body)).toString());
    const nodes = list.nodes.map((one) => ({
      ...one,
      address: one.address.replace(/.*:/, '127.0.0.1:'),
    }));
    const processes = nodes.map((one) => ({
      ...one,
      address: one.address.replace(/.*:/, `${one.name}:`),
    }));
    const body = Readable.from(Buffer.from(JSON.stringify({ ...list, nodes, processes })));
    return { response: { ...response, body } };
  };
  return { requestHandler: { handle }, state };
}

/** A busy machine makes the client avoid nodes for a while, and moves leaders. A wrong hash would be wrong in every round. */
async function expectRouted(endpoints: readonly string[]): Promise<void> {
  const [stock, routed] = [clientOf(endpoints), withFailover(clientOf(endpoints))];
  const shareOf = (client: DynamoDB) =>
    localShare(endpoints, (round) => callAll(DynamoDBDocument.from(client), round));
  await createOrders(stock);
  expect(await shareOf(stock)).toBeLessThan(0.7);
  await until('no key is forwarded', async () => (await shareOf(routed)) === 1);
}

describe('with six nodes', () => {
  let cluster: Cluster;
  beforeAll(async () => {
    // Nodes that wait for indexes keep all calls of a client.
    cluster = await startCluster({ nodes: 6, waitForIndexes: false });
  });
  afterAll(() => cluster.stop());

  test('[FO5] no call of the document client is forwarded', () => expectRouted(cluster.endpoints));

  test('[FO5] nor is any after its table was created again with another key, or after a move', async () => {
    const { endpoints } = cluster;
    const client = withFailover(clientOf(endpoints));
    const untilRouted = (keyOf: (round: number) => object) => {
      const put = (round: number) =>
        client.putItem({ TableName: 'Ships', Item: { ...keyOf(round) } });
      return until('no key is forwarded', async () => (await localShare(endpoints, put)) === 1);
    };
    await createTable(client, 'Ships', 'name', 'S');
    await untilRouted((round) => ({ name: { S: `${round}` } }));
    await client.deleteTable({ TableName: 'Ships' });
    await waitUntilTableNotExists(
      { client, maxWaitTime: 90, minDelay: 0.05 },
      { TableName: 'Ships' },
    );
    await createTable(client, 'Ships', 'id', 'B');
    const byId = (round: number) => ({
      name: { S: `${round}` },
      id: { B: Buffer.alloc(2_048, round) },
    });
    await untilRouted(byId);

    const shards = async () => {
      const response = await fetch(`${endpoints[0]}/_flotilla/status?table=Ships`);
      const { tables } = (await response.json()) as ClusterStatus;
      return tables.flatMap((table) => (table.name === 'Ships' ? table.shards : []));
    };
    const [first, ...others] = await shards();
    const to = others.find(({ group }) => group !== first?.group)?.group;
    await fetch(`${endpoints[0]}/_flotilla/commands`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ kind: 'move-shard', shard: first?.id, to }),
    });
    await until('the shard has moved', async () => (await shards())[0]?.group === to);
    await untilRouted(byId);
  });

  test('[FO2] a write that reaches another process than it names takes effect once, without a retry of the SDK', async () => {
    const { requestHandler, state } = withProcessPorts(cluster);
    const client = withFailover(clientOf(cluster.endpoints, { requestHandler, maxAttempts: 1 }));
    const Key = { pk: { S: 'a' } };
    await createTable(client, 'Counters', 'pk', 'S');
    await until('all processes are used', async () => {
      await client.listTables({});
      return state.used.size === 6;
    });
    state.shift = 1;
    const { Attributes } = await client.updateItem({
      TableName: 'Counters',
      Key,
      UpdateExpression: 'ADD n :one',
      ExpressionAttributeValues: { ':one': { N: '1' } },
      ReturnValues: 'UPDATED_NEW',
    });
    expect(state.refusals).toBeGreaterThan(0);
    const { Item } = await client.getItem({ TableName: 'Counters', Key, ConsistentRead: true });
    expect([Attributes?.['n'], Item?.['n']]).toEqual([{ N: '1' }, { N: '1' }]);
  });
});

// test/worlds/routing.test.ts has the same in the simulator, at a tenth of the cost.
if (includesTier('release')) {
  test('[FO5] nor is any with three hosts whose two processes have ports of their own', async () => {
    const cluster = await ProcessCluster.create(6);
    onTestFinished(() => cluster.stop());
    const hosts = cluster.nodes.filter((_, i) => i % 2 === 0);
    const list = hosts.map(({ name, peerPort }) => `${name}=127.0.0.1:${peerPort}`).join(',');
    const ports = await freePorts(6);
    for (const [i, host] of hosts.entries()) {
      const flags = ['--processes', '2', '--process-ports', `${ports[2 * i]}`];
      cluster.startWith(host, [...cluster.argumentsOf(host, list), ...flags]);
    }
    await cluster.ready(hosts);
    await until('all processes have joined', async () => {
      const { nodes, groups } = await cluster.status();
      return nodes.length === 6 && groups.every(({ changing }) => !changing);
    });
    await expectRouted(hosts.map(({ httpPort }) => `http://127.0.0.1:${httpPort}`));
  });
}
