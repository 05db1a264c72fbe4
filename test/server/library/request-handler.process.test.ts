import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import http from 'node:http';
import { Readable } from 'node:stream';
import { DynamoDB, type DynamoDBClientConfig } from '@aws-sdk/client-dynamodb';
import { afterAll, afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { type ClusterNode, startCluster } from '../../../src/index.ts';

const TableName = 'Ships';
const Key = { id: { S: 'vasa' } };
const cluster = await startCluster({
  nodes: 1,
  tables: [
    {
      TableName,
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      GlobalSecondaryIndexes: [
        {
          IndexName: 'same',
          KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
          Projection: { ProjectionType: 'ALL' },
        },
      ],
    },
  ],
});
const node = cluster.nodes[0] as ClusterNode;
const { requestHandler = {} } = cluster.clientConfig;
afterEach(cluster.reset);
afterAll(cluster.stop);

function clientOf(more: DynamoDBClientConfig): DynamoDB {
  const client = new DynamoDB({ ...cluster.clientConfig, maxAttempts: 1, ...more });
  onTestFinished(() => client.destroy());
  return client;
}

/** Counts the requests that this process sends over HTTP. */
function countHttp(): () => number {
  let count = 0;
  const listener = () => count++;
  subscribe('http.client.request.start', listener);
  onTestFinished(() => void unsubscribe('http.client.request.start', listener));
  return () => count;
}

test('clientConfig needs no socket, while a copy of it and a large request use HTTP', async () => {
  const overHttp = countHttp();
  const client = new DynamoDB(cluster.clientConfig);
  await client.putItem({ TableName, Item: Key });
  expect(overHttp()).toBe(0);
  await clientOf({}).getItem({ TableName, Key });
  expect(overHttp()).toBe(1);
  const puts = ['a', 'b', 'c', 'd'].map((S) => ({
    PutRequest: { Item: { id: { S }, text: { S: 'x'.repeat(300_000) } } },
  }));
  await client.batchWriteItem({ RequestItems: { [TableName]: puts } });
  expect([overHttp(), (await client.scan({ TableName, Limit: 2 })).Count]).toEqual([2, 2]);
});

test('[I13] a write with a global index takes one entry of the log', async () => {
  const client = new DynamoDB(cluster.clientConfig);
  const entries = async () => {
    const response = await fetch(`${node.endpoint}/_flotilla/status`);
    const { groups } = (await response.json()) as { groups: { commit: number }[] };
    return groups.reduce((sum, { commit }) => sum + commit, 0);
  };
  const before = await entries();
  for (let i = 1; i <= 20; i++) {
    await client.putItem({ TableName, Item: { id: { S: `${i}` } } });
    expect((await client.scan({ TableName, IndexName: 'same' })).Count).toBe(i);
  }
  // The outbox would take at least 40. Sessions and jobs add a few.
  expect((await entries()) - before).toBeLessThan(35);
});

test('the delayed requests of one client hold up no other client', async () => {
  const fault = await cluster.addFault({ fault: 'latency', ms: 600_000, operation: 'GetItem' });
  const client = new DynamoDB(cluster.clientConfig);
  const delayed = Array.from({ length: 60 }, () => client.getItem({ TableName, Key }));
  await vi.waitUntil(() => fault.hits === 50, 30_000);
  await new DynamoDB(cluster.clientConfig).putItem({ TableName, Item: Key });
  expect(fault.hits).toBe(50);
  await fault.remove();
  await Promise.all(delayed);
});

test('a request over HTTP also waits for one of the 50 slots, and frees it when it is aborted', async () => {
  const sent = vi.spyOn(http, 'request');
  onTestFinished(() => sent.mockRestore());
  const fault = await cluster.addFault({ fault: 'latency', ms: 600_000 });
  const client = new DynamoDB(cluster.clientConfig);
  const aborting = [new AbortController(), new AbortController()] as const;
  const get = (S: string, options = {}) =>
    client.getItem({ TableName, Key: { id: { S } } }, options).catch(({ name }) => name);
  const calls = Array.from({ length: 49 }, () => get('a'));
  calls.push(get('a', { abortSignal: aborting[0].signal }));
  await vi.waitUntil(() => fault.hits === 50, 30_000);
  const handle = vi.spyOn(client.config.requestHandler, 'handle');
  const long = 'x'.repeat(1_100_000);
  calls.push(get(long, { abortSignal: aborting[1].signal }));
  await vi.waitUntil(() => handle.mock.calls.length === 1, 30_000);
  calls.push(get(long));
  await vi.waitUntil(() => handle.mock.calls.length === 2, 30_000);
  expect(sent).not.toHaveBeenCalled();
  for (const [i, controller] of aborting.entries()) {
    controller.abort();
    await vi.waitUntil(() => fault.hits === 51 + i, 30_000);
  }
  await fault.remove();
  await Promise.all(calls);
});

test('a handler that a program assigns to clientConfig is also in its copies', () => {
  const own = { requestTimeout: 100 };
  Object.assign(node.clientConfig, { requestHandler: own });
  expect({ ...node.clientConfig }.requestHandler).toBe(own);
});

test('a request for another endpoint goes there', async () => {
  const other = await startCluster({ nodes: 1 });
  onTestFinished(other.stop);
  const client = clientOf({ requestHandler, endpoint: other.clientConfig.endpoint });
  expect((await client.listTables({})).TableNames).toEqual([]);
});

describe.each([
  ['over HTTP', {}],
  ['without a socket', { requestHandler }],
])('%s', (_, way) => {
  test('responses and errors have their ids', async () => {
    const $metadata = { requestId: expect.stringMatching(/\w{8}/) };
    expect(await clientOf(way).getItem({ TableName, Key })).toMatchObject({ $metadata });
    await expect(clientOf(way).scan({ TableName: 'Boats' })).rejects.toMatchObject({
      name: 'ResourceNotFoundException',
      $metadata,
    });
  });

  /** For a test that changes the settings of its handler. */
  const withOwnHandler = () => ({
    requestHandler: ('requestHandler' in way && cluster.clientConfig.requestHandler) || {},
  });

  /** Makes a call that gets no response, and resolves when it has arrived. */
  async function stuck(client: DynamoDB, options: object) {
    const fault = await cluster.addFault({ fault: 'latency', ms: 600_000, times: 1 });
    const outcome = client.getItem({ TableName, Key }, options).catch((error: unknown) => error);
    await vi.waitUntil(() => fault.hits > 0, 30_000);
    return { outcome, fault };
  }

  test.each([
    [new RangeError('why'), { message: 'Request aborted', cause: new RangeError('why') }],
    ['a text', { message: 'a text' }],
  ])('an abort passes on its reason: %s', async (reason, error) => {
    const aborting = new AbortController();
    const options = { abortSignal: aborting.signal };
    const { outcome } = await stuck(clientOf(way), options);
    aborting.abort(reason);
    const early = clientOf(way)
      .getItem({ TableName, Key }, options)
      .catch((one: unknown) => one);
    for (const one of [outcome, early])
      expect(await one).toMatchObject({ name: 'AbortError', ...error });
  });

  test('requestTimeout warns, and fails the call only with throwOnRequestTimeout', async () => {
    const logger = { debug() {}, info() {}, error() {}, warn: vi.fn() };
    const client = clientOf({ ...withOwnHandler(), logger });
    const { outcome, fault } = await stuck(client, { requestTimeout: 5 });
    await vi.waitUntil(() => logger.warn.mock.calls.length > 0, 30_000);
    expect(logger.warn).toHaveBeenCalledWith(expect.stringContaining('5 ms requestTimeout'));
    await fault.remove();
    expect(await outcome).toHaveProperty('$metadata.httpStatusCode', 200);

    const configure = (key: string, value: unknown) =>
      Object(client.config.requestHandler).updateHttpClientConfig(key, value);
    await cluster.addFault({ fault: 'latency', ms: 600_000 });
    configure('throwOnRequestTimeout', true);
    await expect(client.getItem({ TableName, Key }, { requestTimeout: 5 })).rejects.toMatchObject({
      name: 'TimeoutError',
      code: 'ETIMEDOUT',
      message: expect.stringMatching(
        /^@smithy\/node-http-handler - \[ERROR] a request has exceeded/,
      ),
    });
    configure('socketTimeout', 5);
    await expect(client.getItem({ TableName, Key })).rejects.toThrow(
      'the request socket timed out after 5 ms of inactivity (configured by client requestHandler).',
    );
  });

  test('connectionTimeout ends a request that waits for a socket, and none that has one', async () => {
    const client = clientOf(withOwnHandler());
    const fault = await cluster.addFault({ fault: 'latency', ms: 600_000 });
    const held = Array.from({ length: 50 }, () => client.getItem({ TableName, Key }));
    await vi.waitUntil(() => fault.hits === 50, 30_000);
    Object(client.config.requestHandler).updateHttpClientConfig('connectionTimeout', 5);
    await expect(client.getItem({ TableName, Key })).rejects.toMatchObject({
      name: 'TimeoutError',
      message: expect.stringContaining('did not establish a connection with the server within'),
    });
    await fault.remove();
    await Promise.all(held);
  });

  test("the SDK's variable brings a default socket timeout", async () => {
    vi.stubEnv('AWS_ENABLE_DEFAULT_SOCKET_TIMEOUT_2026', 'true');
    onTestFinished(() => void vi.unstubAllEnvs());
    const client = clientOf(withOwnHandler());
    await client.getItem({ TableName, Key });
    const config = Object(client.config.requestHandler).httpHandlerConfigs();
    expect(config.defaultSocketTimeout).toBe(300_000);
  });

  test('a middleware sees a response with its reason and a stream, and an invalid header is refused', async () => {
    const client = clientOf(way);
    const seen: unknown[] = [];
    client.middlewareStack.add(
      (next) => async (args) => {
        if (seen.length > 0) Object(args.request).headers['x-note'] = 'a\nb';
        const result = await next(args);
        seen.push(result.response);
        return result;
      },
      { step: 'deserialize', priority: 'low' },
    );
    await client.getItem({ TableName, Key });
    expect(seen).toMatchObject([{ statusCode: 200, reason: 'OK', body: expect.any(Readable) }]);
    expect(client.config.requestHandler.metadata).toEqual({ handlerProtocol: 'http/1.1' });
    await expect(client.getItem({ TableName, Key })).rejects.toMatchObject({
      code: 'ERR_INVALID_CHAR',
    });
  });

  test('a query and a user that a middleware adds arrive in the same form', async () => {
    const server = http.createServer(({ url, headers }, response) =>
      response.end(JSON.stringify({ TableNames: [url, headers.authorization] })),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    const client = clientOf({
      ...way,
      endpoint: `http://127.0.0.1:${Object(server.address()).port}`,
    });
    client.middlewareStack.add(
      (next) => (args) => {
        const query = { z: null, b: ["it's", ''], a: '*' };
        Object.assign(Object(args.request), { query, username: 'me', headers: {} });
        return next(args);
      },
      { step: 'deserialize', priority: 'low' },
    );
    expect((await client.listTables({})).TableNames).toEqual([
      '/?a=%2A&b=it%27s&b=&z',
      `Basic ${btoa('me:')}`,
    ]);
  });

  test('hundreds of calls at once all succeed', async () => {
    const client = clientOf(way);
    const items = Array.from({ length: 200 }, (_, i) => ({ id: { S: `${i}` } }));
    await Promise.all(items.map((Item) => client.putItem({ TableName, Item })));
    expect((await client.scan({ TableName })).Count).toBe(200);
  });

  test('a disconnect resets the connection, which the SDK retries', async () => {
    await cluster.addFault({ fault: 'disconnect', times: 2 });
    await expect(clientOf(way).getItem({ TableName, Key })).rejects.toMatchObject({
      name: 'TimeoutError',
      code: 'ECONNRESET',
    });
    const { $metadata } = await clientOf({ ...way, maxAttempts: 2 }).getItem({ TableName, Key });
    expect($metadata.attempts).toBe(2);
  });

  test('destroy() breaks the requests in flight, and later ones work', async () => {
    const client = clientOf(way);
    const fault = await cluster.addFault({ fault: 'latency', ms: 600_000, times: 1 });
    const get = client.getItem({ TableName, Key });
    await vi.waitUntil(() => fault.hits > 0, 30_000);
    client.destroy();
    await expect(get).rejects.toMatchObject({ name: 'TimeoutError', code: 'ECONNRESET' });
    await client.getItem({ TableName, Key });
  });

  test('a delayed write that its client has aborted takes effect late', async () => {
    const client = clientOf(way);
    const fault = await cluster.addFault({ fault: 'latency', ms: 60_000, times: 1 });
    const aborting = new AbortController();
    const put = client.putItem({ TableName, Item: Key }, { abortSignal: aborting.signal });
    await vi.waitUntil(() => fault.hits > 0, 30_000);
    aborting.abort();
    await expect(put).rejects.toMatchObject({ name: 'AbortError' });
    await fault.remove();
    await vi.waitUntil(async () => (await client.getItem({ TableName, Key })).Item, 30_000);
  });

  test('a node that stops answers the request in flight, refuses the next, and serves after its restart', async () => {
    const client = clientOf(way);
    const fault = await cluster.addFault({ fault: 'latency', ms: 50, times: 1 });
    const put = client.putItem({ TableName, Item: Key });
    await vi.waitUntil(() => fault.hits > 0, { timeout: 30_000, interval: 1 });
    await Promise.all([put, node.stop()]);
    await expect(clientOf(way).listTables({})).rejects.toMatchObject({ code: 'ECONNREFUSED' });
    await node.restart();
    expect((await client.getItem({ TableName, Key, ConsistentRead: true })).Item).toEqual(Key);
  });
});
