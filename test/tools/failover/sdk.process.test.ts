import { execFile, spawnSync } from 'node:child_process';
import { getEventListeners, once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { type Cluster, startCluster } from '../../../src/index.ts';
import { clientOn, connect } from '../../../src/tools/client/index.ts';
import { withFailover } from '../../../src/tools/failover/index.ts';
import { freePorts } from '../../process/processes.ts';
import { blockWith } from '../../support/manual.ts';

const PYTHON = '/usr/bin/python3';
const hasBoto = spawnSync(PYTHON, ['-c', 'import boto3']).status === 0;
const ANY = { region: 'local', credentials: { accessKeyId: 'any', secretAccessKey: 'any' } };
const output = async (program: string, ...args: string[]) =>
  (await promisify(execFile)(program, args)).stdout;

/** Another implementation of the API. It responds to each request with `{}`, unless it is silent. */
async function otherService(isSilent = false) {
  const requests: string[] = [];
  const server = createServer(({ method = '' }, response) => {
    requests.push(method);
    if (!isSilent) response.end('{}');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { server, requests, endpoint };
}

test('another service is asked once for its nodes by the middleware, and never by the tools', async () => {
  const { endpoint, requests } = await otherService();
  const tool = clientOn(connect({ endpoint, failover: true }), { pauseMsFirst: 1, pauseMsMax: 1 });
  for (let i = 0; i < 2; i++) await tool.call('ListTables', {});
  expect(requests.splice(0)).toEqual(['POST', 'POST']);
  const sdk = withFailover(new DynamoDB({ ...ANY, endpoint }));
  for (let i = 0; i < 3; i++) await sdk.listTables({});
  expect(requests.sort()).toEqual(['GET', 'POST', 'POST', 'POST']);
});

test('requests for DynamoDB itself pass unchanged', async () => {
  const hosts: string[] = [];
  // This handler opens no connection.
  const handle = async ({ hostname }: { hostname: string }) => {
    hosts.push(hostname);
    return { response: { statusCode: 200, headers: {}, body: Buffer.from('{}') } };
  };
  const sdk = new DynamoDB({ ...ANY, region: 'eu-west-1', requestHandler: { handle } });
  await withFailover(sdk, { endpoints: ['http://127.0.0.1:1'] }).listTables({});
  expect(hosts).toEqual(['dynamodb.eu-west-1.amazonaws.com']);
});

test('calls over TLS wait for a connection, and are not sent once the client is destroyed', async () => {
  const responses: (() => void)[] = [];
  const response = { statusCode: 200, headers: {}, body: Buffer.from('{}') };
  // This handler opens no connection. The sixth call destroys the client when the others are waiting.
  const handle = async ({ method }: { method: string }, options: { abortSignal?: AbortSignal }) => {
    options.abortSignal?.throwIfAborted();
    if (method === 'POST' && responses.length === 5) setImmediate(() => sdk.destroy());
    if (method === 'POST') await new Promise<void>((resolve) => responses.push(resolve));
    return { response };
  };
  const destroy = () => responses.map((respond) => respond());
  const requestHandler = { handle, destroy };
  const sdk = withFailover(
    new DynamoDB({ ...ANY, endpoint: 'https://127.0.0.1:1', requestHandler }),
  );
  const calls = await Promise.allSettled(Array.from({ length: 20 }, () => sdk.listTables({})));
  const aborted = calls.filter(
    (call) => call.status === 'rejected' && call.reason.name === 'AbortError',
  );
  expect(aborted.length).toBe(20 - responses.length);
  expect(aborted.length).toBeGreaterThan(0);
});

test('the application can abort a call', async () => {
  const { endpoint, server } = await otherService(true);
  const abort = new AbortController();
  server.on('request', ({ method }) => method === 'POST' && abort.abort());
  const sdk = withFailover(new DynamoDB({ ...ANY, endpoint }));
  await expect(sdk.listTables({}, { abortSignal: abort.signal })).rejects.toMatchObject({
    name: 'AbortError',
  });
  expect(getEventListeners(abort.signal, 'abort')).toEqual([]);
});

test('probes do not wait for the connections of the SDK', async () => {
  const [first, second] = [await otherService(true), await otherService(true)];
  for (const { server } of [first, second])
    server.on('request', ({ method }, response) => method === 'GET' && response.end());
  const requestHandler = { httpAgent: { maxSockets: 1 } };
  const sdk = new DynamoDB({ ...ANY, endpoint: first.endpoint, requestHandler, maxAttempts: 1 });
  withFailover(sdk, { endpoints: [second.endpoint] })
    .deleteTable({ TableName: 'held' })
    .catch(() => {});
  await expect.poll(() => first.requests.join(), { timeout: 9_000 }).toContain('POST,GET');
});

test('wrong arguments are refused at once', () => {
  expect(() => withFailover({} as DynamoDB)).toThrow('needs a client of the AWS SDK');
  expect(() => withFailover(new DynamoDB(ANY), { endpoints: ['a:8000'] })).toThrow('not a:8000');
});

test('the bundle is small and loads no package', () => {
  const text = readFileSync('dist/client.cjs', 'utf8');
  expect(text.length).toBeLessThan(40_000);
  expect(text).not.toMatch(/(require|import)\("(?!node:)/);
});

describe('with a first node that is silent and a second that is dead, the recipe', () => {
  let cluster: Cluster;
  beforeAll(async () => {
    const table = {
      TableName: 'Ships',
      AttributeDefinitions: [{ AttributeName: 'ship', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'ship', KeyType: 'HASH' }],
      BillingMode: 'PAY_PER_REQUEST',
    };
    cluster = await startCluster({ nodes: 1, tables: [table] });
  });
  afterAll(() => cluster.stop());

  async function withNodes(program: string): Promise<string> {
    const [dead] = await freePorts(1);
    const nodes = [
      (await otherService(true)).endpoint,
      `http://127.0.0.1:${dead}`,
      ...cluster.endpoints,
    ];
    return program.replaceAll(
      /http:\/\/(?:10|127)\.0\.0\.(\d):8000/g,
      (_, n) => nodes[n - 1] as string,
    );
  }

  test('for JavaScript works, and its process ends', async () => {
    // Without the timeout, only the middleware can end the request to the silent node.
    const sample = blockWith('clients.md', 'DynamoDBDocument').replace(/.*requestTimeout.*/, '');
    const recipe = blockWith('clients.md', 'flotilla/client');
    const program = await withNodes(sample.replace('const database', `${recipe}$&`));
    expect(await output(process.execPath, '--input-type=module', '-e', program)).toBe('6\n');
  });

  test.skipIf(!hasBoto)('for boto3 works', async () => {
    const recipe = blockWith('clients.md', 'before-sign');
    const program = blockWith('clients.md', 'import boto3').replace('ships =', `${recipe}$&`);
    expect(await output(PYTHON, '-c', await withNodes(program))).toBe('6\n');
  });
});
