import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { exchange } from '../../../src/platform/exchange/index.ts';
import { MISDIRECTED } from '../../../src/tools/client/index.ts';
import { apiHeaders } from '../../../src/tools/client/portable.ts';
import { withFailover } from '../../../src/tools/failover/index.ts';
import {
  call,
  FlotillaProcess,
  freePorts,
  isReadyAt,
  ProcessCluster,
  until,
} from '../../process/processes.ts';
import { IS_RELEASE } from '../../tiers.ts';
import { WAIT_MS_MAX } from '../../timeouts.ts';

/** By default, only the application's clock moves on by 200 s. With `SUSPENDED_SECONDS=200`, the cluster really forgets its responses. */
const SUSPENDED_MS = 1_000 * Number(process.env['SUSPENDED_SECONDS'] ?? 0.2);
const ANY = { region: 'local', credentials: { accessKeyId: 'any', secretAccessKey: 'any' } };
const TableName = 'Calls';
const WRITES = 12;

/** It stops itself when its writes have left, and prints how many requests it has sent after that. */
const APPLICATION = `
import { subscribe } from 'node:diagnostics_channel';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
const clock = Object.getPrototypeOf(performance);
const { now } = clock;
let skippedMs = 0;
clock.now = () => now.call(performance) + skippedMs;
const { withFailover } = await import('flotilla/client');
const client = withFailover(new DynamoDB({ ...${JSON.stringify(ANY)}, endpoint: process.argv[1] }));
const TableName = '${TableName}';
const each = (work) => Promise.all(Array.from({ length: ${WRITES} }, (_, i) => work({ S: 'k' + i }, i)));
// Each 100 calls pay for a hedge, and a refused call is the cheapest.
for (let i = 0; i < 25; i++) await each(() => client.getItem({}).catch(() => {}));
let [written, repeated] = [0, 0];
const isUnknown = ({ name }) => name === 'OutcomeUnknownError';
client.middlewareStack.add((next) => async (args) => {
  if (written < ${WRITES}) return next(args);
  // The client refuses to send a copy that it was still signing when it was stopped.
  repeated++;
  return next(args).catch((error) => {
    if (isUnknown(error)) repeated--;
    throw error;
  });
}, { step: 'deserialize' });
// A busy machine may have a write but no response to it yet, or an error. Its outcome is then unknown, which the client must say.
const orUnknown = (call) => call.catch((error) => {
  if (!isUnknown(error)) throw error;
  console.error('unknown');
});
subscribe('http.client.request.start', ({ request }) => {
  if (/^attempt=1(;|$)/.test(request.getHeader('amz-sdk-request'))) request.on('finish', () => {
    if (++written < ${WRITES}) return;
    console.log('stops');
    process.kill(process.pid, 'SIGSTOP');
    skippedMs = Math.max(0, 200000 - ${SUSPENDED_MS});
  });
});
const n = { N: '1' };
await each((pk, i) => orUnknown(i % 2
  ? client.putItem({ TableName, Item: { pk, n } })
  : client.updateItem({ TableName, Key: { pk }, UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': n } })));
process.on('exit', () => console.log('repeated', repeated));
`;

let cluster: ProcessCluster;
let port: number;

beforeAll(async () => {
  cluster = await ProcessCluster.start(3);
  port = cluster.nodes[0]?.httpPort as number;
  await cluster.createTable(TableName);
});
afterAll(() => cluster.stop());

async function valuesAt(at: number): Promise<Record<string, string>> {
  const { body } = await call(at, 'Scan', { TableName, ConsistentRead: true });
  const items = body['Items'] as { pk: { S: string }; n: { N: string } }[];
  return Object.fromEntries(items.map(({ pk, n }) => [pk.S, n.N]));
}

test('[FO1] an application that wakes from SIGSTOP repeats none of its writes', {
  timeout: SUSPENDED_MS + 4 * WAIT_MS_MAX,
}, async () => {
  await until('writes may be copied', async () => {
    const response = await fetch(`http://127.0.0.1:${port}/_flotilla/nodes`);
    return Object(await response.json()).hedgeWrites;
  });
  const program = [process.execPath, '--input-type=module', '-e', APPLICATION];
  const application = new FlotillaProcess([`http://127.0.0.1:${port}`], program);
  onTestFinished(() => void application.child.kill('SIGKILL'));
  await until('it stops', () => application.stdout !== '' || !application.isRunning);
  expect(application.isRunning, application.stderr).toBe(true);
  await until(
    'its writes are there',
    async () => Object.keys(await valuesAt(port)).length === WRITES,
  );
  const expected: Record<string, string> = {};
  for (let i = 0; i < WRITES; i++) {
    expected[`k${i}`] = i % 2 ? '7' : '1';
    if (i % 2)
      await call(port, 'PutItem', { TableName, Item: { pk: { S: `k${i}` }, n: { N: '7' } } });
  }
  await sleep(SUSPENDED_MS);
  application.child.kill('SIGCONT');
  const { stdout, stderr, code } = await application.finished;
  if (IS_RELEASE) expect(stderr).not.toContain('unknown');
  expect({ stdout, code, values: await valuesAt(port) }, stderr).toEqual({
    stdout: 'stops\nrepeated 0\n',
    code: 0,
    values: expected,
  });
});

test('[FO2] a node executes no request that names another cluster', async () => {
  const url = `http://127.0.0.1:${port}`;
  const own: string = Object(await (await fetch(`${url}/_flotilla/nodes`)).json()).cluster;
  const body = JSON.stringify({ TableName, Key: { pk: { S: 'none' } } });
  const statusOf = async (cluster: string, attempt: number) => {
    const headers = apiHeaders('DynamoDB_20120810.DeleteItem', randomUUID(), attempt, cluster);
    return (await fetch(url, { method: 'POST', headers, body })).status;
  };
  for (const attempt of [1, 2])
    expect([await statusOf('other', attempt), await statusOf(own, attempt)]).toEqual([
      MISDIRECTED,
      200,
    ]);
});

test('[FO2] a copy of a volume that is published on another port gets all writes', async () => {
  const original = await ProcessCluster.start(1);
  onTestFinished(() => original.stop());
  const [node] = original.nodes;
  if (!node) throw new Error('there is no node');
  await original.createTable(TableName);
  await original.process(node).end('SIGTERM');
  const directory = `${node.directory}-copy`;
  cpSync(node.directory, directory, { recursive: true });
  original.startNode(node);

  // A container has the same ports inside as the original. Here the copy has others, and a proxy puts the original's into its list.
  const [httpPort = 0, peerPort = 0] = await freePorts(2);
  const copy = new FlotillaProcess(
    original.argumentsOf({ ...node, directory, httpPort, peerPort }, ''),
  );
  onTestFinished(async () => void (await copy.end('SIGKILL')));
  for (const at of [node.httpPort, httpPort])
    await until('both are ready', () => isReadyAt(`http://127.0.0.1:${at}`));
  const forward = async (request: IncomingMessage, response: ServerResponse) => {
    const { method, url: path, headers } = request;
    const answer = await exchange({
      method: method ?? '',
      url: new URL(`http://127.0.0.1:${httpPort}${path}`),
      headers,
      body: await buffer(request),
    });
    response
      .writeHead(answer.status)
      .end(answer.body.toString().replaceAll(`:${httpPort}"`, `:${node.httpPort}"`));
  };
  const published = createServer((request, response) => {
    forward(request, response).catch(() => response.destroy());
  }).listen(0, '127.0.0.1');
  await once(published, 'listening');
  onTestFinished(() => published.close().closeAllConnections());

  const endpoint = `http://127.0.0.1:${(published.address() as AddressInfo).port}`;
  const client = withFailover(new DynamoDB({ ...ANY, endpoint }));
  for (let i = 0; i < 50; i++)
    await client.putItem({ TableName, Item: { pk: { S: `k${i}` }, n: { N: '1' } } });
  const countAt = async (at: number) => Object.keys(await valuesAt(at)).length;
  expect([await countAt(httpPort), await countAt(node.httpPort)]).toEqual([50, 0]);
});
