import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import {
  type Cluster,
  type StreamEvent,
  type StreamRecord,
  startCluster,
  startTrigger,
  type TriggerFailure,
} from '../../../src/index.ts';
import { FlotillaProcess } from '../../process/processes.ts';
import { makeSecrets } from '../../support/secrets.ts';
import { numberIn, POLL, Scene } from './scene.ts';

const root = mkdtempSync(join(tmpdir(), 'flotilla-triggers-'));
const NAMED = ['--name', 'own'];
let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster();
});
afterAll(async () => {
  await cluster.stop();
  rmSync(root, { recursive: true });
});

function fileWith(name: string, content: string | Buffer): string {
  writeFileSync(join(root, name), content);
  return join(root, name);
}

function streams(...args: readonly string[]): FlotillaProcess {
  const started = new FlotillaProcess([
    'streams',
    ...args,
    '--endpoint',
    cluster.clientConfig.endpoint,
  ]);
  onTestFinished(async () => void (await started.end('SIGKILL')));
  return started;
}

/** Resolves with the URL of a server that lasts for the test. */
async function serve(
  answer: (request: IncomingMessage, response: ServerResponse) => Promise<void>,
): Promise<string> {
  const server = createServer((...exchange) => void answer(...exchange)).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const linesOf = (text: string) => text.split('\n').filter((line) => line !== '');

test('[X5] the records of each item come in order, also from shards that were split and moved', async () => {
  const scene = await Scene.on(cluster);
  const ids = Array.from({ length: 30 }, (_, i) => `item ${i}`);
  const writeAll = (numbers: number[]) => Promise.all(ids.map((id) => scene.write(numbers, id)));
  await writeAll([1, 2, 3]);
  const [first, second] = await scene.shards();
  await scene.command({ kind: 'split-shard', shard: first?.id });
  await writeAll([4]);
  await scene.command({ kind: 'move-shard', shard: second?.id, to: first?.group });
  await writeAll([5]);
  const seen = new Map<unknown, number[]>(ids.map((id) => [id, []]));
  const trigger = await scene.trigger({
    name: 'ordered',
    batchSize: 2,
    handler({ Records }) {
      for (const record of Records) seen.get(record.dynamodb.Keys['id']?.S)?.push(numberIn(record));
    },
  });
  await scene.command({ kind: 'split-shard', shard: second?.id });
  await writeAll([6]);
  await trigger.caughtUp();
  expect([...seen.values()]).toEqual(ids.map(() => [1, 2, 3, 4, 5, 6]));
  expect(scene.notices).toEqual([]);
});

test('[X5] of two triggers with one name, one stands by until the other stops', async () => {
  const scene = await Scene.on(cluster);
  const [first, second] = [
    await scene.trigger({ name: 'mail' }),
    await scene.trigger({ name: 'mail' }),
  ];
  await scene.write([1]);
  await first.caughtUp();
  await first.stop();
  await scene.write([2]);
  await second.caughtUp();
  expect([first.batches, second.batches]).toEqual([[[1]], [[2]]]);
  expect(scene.notices).toEqual([
    expect.stringContaining('stands by'),
    'the trigger mail takes over',
  ]);
});

test('a filter finds the items that expire, whose records name the service as Lambda does', async () => {
  const scene = await Scene.on(cluster);
  const { table: TableName, client } = scene;
  await client.updateTimeToLive({
    TableName,
    TimeToLiveSpecification: { AttributeName: 'n', Enabled: true },
  });
  const now = Math.floor(Date.now() / 1000);
  await scene.write([now + 3_600], 'deleted');
  await client.deleteItem({ TableName, Key: { id: { S: 'deleted' } } });
  await scene.write([now - 10], 'expired');
  const records: StreamRecord[] = [];
  const userIdentity = { type: 'Service', principalId: 'dynamodb.amazonaws.com' };
  const trigger = await startTrigger({
    ...cluster.clientConfig,
    table: TableName,
    filters: [{ userIdentity: { type: ['Service'] } }],
    handler: (event, _context, callback) => callback(null, records.push(...event.Records)),
  });
  onTestFinished(trigger.stop);
  await expect.poll(() => records.length, POLL).toBe(1);
  await trigger.caughtUp();
  expect(records).toMatchObject([
    { eventName: 'REMOVE', userIdentity, dynamodb: { OldImage: { id: { S: 'expired' } } } },
  ]);
});

test('tail prints the changes from now on, or earlier ones that match a file of filters', async () => {
  const scene = await Scene.on(cluster);
  await scene.write([1, 2]);
  const following = streams('tail', scene.table);
  await expect.poll(() => following.stderr, POLL).toContain('following');
  await scene.write([3]);
  await expect.poll(() => following.stdout, POLL).toContain('\n');
  const { code, stdout } = await following.end('SIGINT');
  expect([code, linesOf(stdout).map((line) => numberIn(JSON.parse(line)))]).toEqual([0, [3]]);

  const criteria = JSON.stringify({ Filters: [{ Pattern: '{"eventName": ["MODIFY"]}' }] });
  const file = fileWith('filters.json', Buffer.from(`\ufeff${criteria}\r\n`, 'utf16le'));
  const all = await streams('tail', scene.table, '--no-follow', '--filter-file', file).finished;
  expect(linesOf(all.stdout).map((line) => numberIn(JSON.parse(line)))).toEqual([2, 3]);
});

test('[X6] a handler that exits, spins or throws fails only its own records', async () => {
  const scene = await Scene.on(cluster);
  await scene.write([1, 2, 3, 4, 5]);
  const handler = fileWith(
    'moody.cjs',
    `module.exports = Object.assign({}, { handler(event, context, callback) {
      const n = event.Records[0].dynamodb.NewImage.n.N;
      if (n === '2') process.exit(3);
      while (n === '3');
      if (n === '4') return callback(new Error('not four'));
      console.log(n, context.getRemainingTimeInMillis() > 0, process.env.AWS_ENDPOINT_URL_DYNAMODB);
      callback();
    } });`,
  );
  const failures = join(root, 'failures.jsonl');
  const limits = [
    '--batch-size',
    '1',
    '--timeout',
    '2s',
    '--max-retries',
    '0',
    '--on-failure',
    failures,
  ];
  const trigger = streams('trigger', scene.table, '--handler', handler, ...NAMED, ...limits);
  await expect.poll(() => trigger.stdout, POLL).toContain('5 true');
  const { code, stdout } = await trigger.end('SIGTERM');
  const { endpoint } = cluster.clientConfig;
  expect([code, linesOf(stdout)]).toEqual([0, [`1 true ${endpoint}`, `5 true ${endpoint}`]]);
  const reasons = linesOf(readFileSync(failures, 'utf8')).map(
    (line) => (JSON.parse(line) as TriggerFailure).responseContext?.functionError,
  );
  expect(reasons).toEqual([
    'its process exited with 3',
    expect.stringContaining('timed out'),
    'not four',
  ]);
});

test('[X6] a slow start of a handler is no failure, and a message to a process manager is no success', async () => {
  const scene = await Scene.on(cluster);
  await scene.write([1, 2, 3]);
  const handler = fileWith(
    'managed.mjs',
    `import { existsSync, writeFileSync } from 'node:fs';
    import { setTimeout } from 'node:timers/promises';
    const mark = new URL('crashed', import.meta.url);
    if (existsSync(mark)) await setTimeout(2_100);
    export async function handler({ Records: [{ dynamodb }] }) {
      const n = dynamodb.NewImage.n.N;
      if (n === '1') {
        writeFileSync(mark, '');
        process.exit(3);
      }
      process.send?.('online');
      throw new Error('not ' + n);
    }`,
  );
  const reasons: unknown[] = [];
  const url = await serve(async (request, response) => {
    reasons.push(((await json(request)) as TriggerFailure).responseContext?.functionError);
    response.writeHead(reasons.length === 1 ? 503 : 204).end();
  });
  const limits = ['--batch-size', '1', '--timeout', '2s', '--max-retries', '0'];
  streams('trigger', scene.table, '--handler', handler, ...NAMED, ...limits, '--on-failure', url);
  const crash = 'its process exited with 3';
  await expect.poll(() => reasons, POLL).toEqual([crash, crash, 'not 2', 'not 3']);
});

test('[X5] a signal that comes twice, as under timeout or npx, lets the call in flight end', async () => {
  const scene = await Scene.on(cluster);
  await scene.write([1]);
  const handler = fileWith(
    'signals.mjs',
    `import { setTimeout } from 'node:timers/promises';
    export async function handler() {
      for (const signal of ['SIGINT', 'SIGTERM']) {
        process.kill(process.ppid, signal);
        await setTimeout(20);
      }
    }`,
  );
  const trigger = streams('trigger', scene.table, '--handler', handler, '--name', 'twice');
  expect(await trigger.finished).toMatchObject({ code: 0 });
  const next = await scene.trigger({ name: 'twice' });
  await next.caughtUp();
  expect([next.batches, scene.notices]).toEqual([[], []]);
});

test('[X5] when a trigger is killed, the one that stands by delivers what was in flight', async () => {
  const scene = await Scene.on(cluster);
  const batches: number[][] = [];
  const answer = async (request: IncomingMessage, response: ServerResponse) => {
    batches.push(((await json(request)) as StreamEvent).Records.map(numberIn));
    if (batches.length === 1) response.writeHead(503).end();
    else if (batches.length === 2)
      response.end('{"errorType": "Error", "errorMessage": "not yet"}');
    else if (batches.length !== 4) response.end();
  };
  const url = `${await serve(answer)}/events?token=secret`;
  await scene.write([1, 2, 3]);
  const first = streams('trigger', scene.table, '--url', url, ...NAMED, '--batch-size', '1');
  await expect.poll(() => batches.length, POLL).toBe(4);
  const second = streams('trigger', scene.table, '--url', url, ...NAMED);
  await expect.poll(() => second.stderr, POLL).toContain('stands by');
  expect((await first.end('SIGKILL')).stderr).not.toContain('secret');
  await expect.poll(() => batches, POLL).toEqual([[1], [1], [1], [2], [2, 3]]);
});

test('[X5] a trigger outlasts the loss of its node, and a restart of all nodes', async () => {
  const scene = await Scene.on(cluster);
  const trigger = await scene.trigger({ name: 'mail' });
  await scene.write([1]);
  await trigger.caughtUp();
  await cluster.nodes[0]?.stop();
  const other = new DynamoDB({ ...cluster.clientConfig, endpoint: cluster.endpoints[1] as string });
  await other.putItem({ TableName: scene.table, Item: { id: { S: 'a' }, n: { N: '2' } } });
  other.destroy();
  await trigger.caughtUp();
  expect(trigger.batches).toEqual([[1], [2]]);

  await Promise.all(cluster.nodes.slice(1).map((node) => node.stop()));
  await expect
    .poll(() => scene.notices.join('\n'), POLL)
    .toMatch(/^no node answers at .*; trying again$/m);
  await Promise.all(cluster.nodes.map((node) => node.restart()));
  await scene.write([3]);
  await trigger.caughtUp();
  expect(trigger.batches).toEqual([[1], [2], [3]]);
});

test('a window collects records until it ends or the batch is full, and an event stays below 6 MB', async () => {
  const scene = await Scene.on(cluster);
  const sizes: number[] = [];
  const handler = (event: StreamEvent) => sizes.push(Buffer.byteLength(JSON.stringify(event)));
  // This window outlasts the test, so that only full batches come.
  const trigger = await scene.trigger({ batchWindowMs: 300_000, batchSize: 9, handler });
  for (let n = 0; n < 10; n++) {
    const Item = { id: { S: 'a' }, n: { N: `${n}` }, text: { S: 'x'.repeat(400_000) } };
    await scene.client.putItem({ TableName: scene.table, Item });
  }
  await scene.write([10, 11, 12, 13, 14, 15, 16]);
  await trigger.caughtUp();
  expect(trigger.batches).toEqual([
    [0, 1, 2, 3, 4, 5, 6, 7],
    [8, 9, 10, 11, 12, 13, 14, 15, 16],
  ]);
  expect(Math.max(...sizes)).toBeLessThan(6 * 1024 * 1024);

  const brief = await scene.trigger({ from: 'latest', batchWindowMs: 200 });
  await scene.write([17]);
  await brief.caughtUp();
  expect(brief.batches).toEqual([[17]]);
});

test.each([
  [[], 'name the handler with --handler FILE or --url URL'],
  [['--handler', join(root, 'none.mjs')], 'there is no file'],
  [
    ['--handler', fileWith('other.mjs', 'export const main = () => {};')],
    'exports no function handler',
  ],
  [['--handler', fileWith('broken.mjs', 'export const = ;')], 'cannot be loaded: Unexpected token'],
  [
    ['--handler', join(root, 'other.mjs'), '--export', 'main'],
    'there is no stream of a table missing',
  ],
  [['--url', 'http://127.0.0.1:1', '--on-failure', 'x'], '--on-failure needs --max-retries'],
  [['--url', 'http://127.0.0.1:1', '--export', 'main'], 'cannot be used with'],
  [
    ['--url', 'http://127.0.0.1:1', '--filter-file', fileWith('empty.json', '{"Filters": []}')],
    'has no pattern',
  ],
])('trigger %j is refused in one line', async (flags, reason) => {
  const { code, stderr } = await streams('trigger', 'missing', ...NAMED, ...flags).finished;
  expect([code, linesOf(stderr)]).toEqual([1, [expect.stringContaining(reason)]]);
});

test.each([
  [['trigger', '--handler', './jobs/handler.mjs'], 'add --name'],
  [['trigger', '--url', 'http://127.0.0.1:1/a?token=secret'], 'add --name'],
  [['tail', '--no-follow', '--from', 'latest'], 'would print nothing'],
])('%j is refused with its remedy', async (words, reason) => {
  const { code, stderr } = await streams(...words, 'missing').finished;
  expect([code, linesOf(stderr)]).toEqual([1, [expect.stringContaining(reason)]]);
});

test('a handler trusts the CA of --tls-ca', async () => {
  const { caFile } = await makeSecrets(root);
  const identity = {
    cert: readFileSync(join(root, 'node.crt')),
    key: readFileSync(join(root, 'node.key')),
  };
  const server = createSecureServer(identity, (_, response) => response.end('trusted')).listen(
    0,
    '127.0.0.1',
  );
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const endpoint = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  // The module ends its process while it loads, so that the trigger never starts.
  const handler = fileWith(
    'trusting.mjs',
    `console.log(await (await fetch(process.env.AWS_ENDPOINT_URL_DYNAMODB)).text());
    process.exit(0);`,
  );
  vi.stubEnv('NODE_EXTRA_CA_CERTS', undefined);
  onTestFinished(() => void vi.unstubAllEnvs());
  const flags = ['--handler', handler, '--endpoint', endpoint, '--tls-ca', caFile];
  const { stdout } = await new FlotillaProcess(['streams', 'trigger', 'any', ...NAMED, ...flags])
    .finished;
  expect(stdout).toBe('trusted\n');
});
