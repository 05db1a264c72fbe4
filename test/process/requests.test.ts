import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { DynamoDB, type DynamoDBServiceException } from '@aws-sdk/client-dynamodb';
import { expect, onTestFinished, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { policy } from '../support/policies.ts';
import {
  type ClusterNode,
  call,
  FlotillaProcess,
  freePorts,
  PROGRAM,
  ProcessCluster,
  until,
} from './processes.ts';

const TENANT = 'tenant-4711';
const Key = { pk: { S: TENANT } };
const FAILING = {
  TableName: 'tickets',
  Item: Key,
  ConditionExpression: 'attribute_exists(nothing)',
};

const endpointOf = ({ httpPort }: ClusterNode) => `http://127.0.0.1:${httpPort}`;
const run = (node: ClusterNode, args: readonly string[], program?: readonly string[]) =>
  new FlotillaProcess([...args, '--endpoint', endpointOf(node)], program).finished;

test("[O10] the id of an SDK's error is explained on any node, and only who may scan sees keys", async () => {
  const cluster = await ProcessCluster.create();
  onTestFinished(() => cluster.stop());
  const [first, second, third] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const inDirectory = (name: string) => join(dirname(first.directory), name);
  const master = inDirectory('master.key');
  await new FlotillaProcess(['keys', 'master', master]).finished;
  cluster.nodeArguments = ['--auth', '--master-key', master, '--enforce-throughput'];
  for (const node of cluster.nodes) cluster.startNode(node);
  const asRoot = (...args: string[]) => run(first, [...args, '--master-key', master]);
  await until('the level has risen', async () =>
    (await asRoot('status')).stdout.includes(`, level ${NEWEST_LEVEL}`),
  );
  const keyWith = async (name: string, ...args: string[]) =>
    JSON.parse((await asRoot('keys', 'create', name, '--json', '--policy', ...args)).stdout);
  const watching = {
    Effect: 'Allow',
    Action: ['flotilla:GetStatus', 'flotilla:GetMetrics'],
    Resource: '*',
  };
  await writeFile(inDirectory('watch.json'), policy(watching));
  const watcher = await keyWith('watcher', inDirectory('watch.json'));
  const environment = [
    `AWS_ACCESS_KEY_ID=${watcher.accessKeyId}`,
    `AWS_SECRET_ACCESS_KEY=${watcher.secretAccessKey}`,
  ];
  const asWatcher = (...args: string[]) =>
    run(first, args, ['env', ...environment, process.execPath, PROGRAM]);
  const credentials = await keyWith('shop', 'admin');
  const sdk = new DynamoDB({
    endpoint: endpointOf(second),
    region: 'local',
    credentials,
    maxAttempts: 1,
  });
  onTestFinished(() => sdk.destroy());
  await sdk.createTable({
    TableName: 'tickets',
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    ProvisionedThroughput: { ReadCapacityUnits: 10_000, WriteCapacityUnits: 1 },
  });
  let id = '';
  await until('a write is throttled', () =>
    sdk.putItem({ TableName: 'tickets', Item: { ...Key, text: { S: 'x'.repeat(300_000) } } }).then(
      () => false,
      ({ name, $metadata }: DynamoDBServiceException) => {
        id = $metadata.requestId ?? '';
        return name === 'ProvisionedThroughputExceededException';
      },
    ),
  );

  const { stdout, code } = await asRoot('requests', id);
  expect(code).toBe(0);
  expect(stdout).toMatch(/^PutItem was answered by node n2 .*\nTable: tickets\nAccess key: shop\n/);
  expect(stdout).toContain(`Partition key: pk=${TENANT}\nIt was throttled after`);
  expect(stdout).toContain('provisioned throughput for the table was exceeded');
  const row = new RegExp(`PutItem +tickets +shop +pk=${TENANT} +Provisioned.* ${id}\n`);
  expect((await asRoot('requests', '--kind', 'throttled', '--access-key', 'shop')).stdout).toMatch(
    row,
  );
  expect((await asRoot('requests', '--table', 'other')).stdout).toMatch(/^no such request/);
  expect(await asRoot('requests', 'UNKNOWN')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('no node that answered has this request'),
  });

  // The time is computed from the request's age, so that it varies with the delay between the nodes.
  const withoutTime = (text: string) => text.replace(/ at \S+Z\./, '');
  const filtered = await asRoot('requests', id, '--kind', 'slow');
  expect(withoutTime(filtered.stdout)).toBe(withoutTime(stdout));
  expect(await asRoot('requests', '')).toMatchObject({ code: 1, stdout: '' });
  const Item = { ...Key, text: { S: 'x'.repeat(17_500_000) } };
  const tooLarge = await sdk.putItem({ TableName: 'tickets', Item }).catch((error) => error);
  expect((await asRoot('requests', tooLarge.$metadata.requestId)).stdout).toContain(
    'with RequestEntityTooLargeException',
  );

  const Keys = [{ pk: { S: `${TENANT}-absent` } }];
  const read = () => sdk.batchGetItem({ RequestItems: { tickets: { Keys } } });
  await until('a key without items is hot', async () => {
    for (let i = 0; i < 20; i++) await Promise.all(Array.from({ length: 20 }, read));
    return (await asRoot('status')).stdout.includes(`pk=${TENANT}-absent`);
  });
  expect((await asWatcher('status')).stdout).toContain('hidden, since you may not scan');
  expect((await asRoot('status', '--json')).stdout).toContain('"segment"');
  expect((await asWatcher('requests', id)).stdout).toContain('Access key: shop\nIt was throttled');
  const texts = cluster.nodes.map((node) => cluster.process(node).stderr);
  for (const command of ['requests', 'status', 'events']) {
    const answer = await asWatcher(command, '--json');
    expect(answer.code).toBe(0);
    expect(answer.stdout).not.toContain('"segment"');
    texts.push(answer.stdout);
  }
  await asRoot('doctor', '--bundle', inDirectory('bundle.json'));
  texts.push(await readFile(inDirectory('bundle.json'), 'utf8'));
  expect(texts.at(-1)).toContain('flotilla_api_requests_total');
  for (const text of texts)
    expect(text).not.toMatch(new RegExp(`${TENANT}|${Buffer.from(TENANT).toString('hex')}`));

  await cluster.process(third).end('SIGKILL');
  expect(await asRoot('requests')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining(id),
    stderr: expect.stringContaining('the requests of n3 are missing'),
  });

  // Only the controller could say that a key is unknown, and it now lacks a majority.
  await cluster.process(first).end('SIGKILL');
  const stranger = new DynamoDB({
    endpoint: endpointOf(second),
    region: 'local',
    credentials: { accessKeyId: 'unknown', secretAccessKey: 'unknown' },
    maxAttempts: 1,
  });
  onTestFinished(() => stranger.destroy());
  const undecided = await stranger.getItem({ TableName: 'tickets', Key }).catch((error) => error);
  const asked = ['requests', undecided.$metadata.requestId, '--master-key', master];
  expect((await run(second, asked)).stdout).toMatch(/leader +waiting for the controller's leader/);
});

test('[O10] a listener for administration that serves no items shows no keys either', async () => {
  const [port] = await freePorts(1);
  const cluster = await ProcessCluster.start(1, ['--admin', `0.0.0.0:${port}`, '--insecure']);
  onTestFinished(() => cluster.stop());
  const [node] = cluster.nodes as [ClusterNode];
  await cluster.createTable('tickets');
  await call(node.httpPort, 'PutItem', FAILING);
  const { stdout } = await run({ ...node, httpPort: port as number }, ['requests']);
  expect(stdout).toContain('ConditionalCheckFailedException');
  expect(stdout).not.toContain(TENANT);
});

test('[O10] a key can neither command the terminal nor reverse a line', async () => {
  const cluster = await ProcessCluster.start(1);
  onTestFinished(() => cluster.stop());
  const [node] = cluster.nodes as [ClusterNode];
  await cluster.createTable('tickets');
  const Item = { pk: { S: 'a\u001b\u009b\u202e\u2028z' } };
  await call(node.httpPort, 'PutItem', { ...FAILING, Item });
  const escaped = String.raw`a\u001b\u009b\u202e\u2028z`;
  expect((await run(node, ['requests'])).stdout).toContain(escaped);
  const { stdout } = await run(node, ['requests', '--json', '--kind', 'failed']);
  // JSON is exact in a pipe, and escaped only in a terminal.
  expect(stdout).toContain(JSON.stringify(Item));
  expect(JSON.parse(stdout).requests.at(-1).key).toEqual(Item);
});
