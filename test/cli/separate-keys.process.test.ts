import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { withFailover } from '../../src/tools/failover/index.ts';
import { FlotillaProcess, freePorts, PROGRAM, until } from '../process/processes.ts';
import { expectTimely } from '../support/timely.ts';

const PYTHON = '/usr/bin/python3';
const hasPython = spawnSync(PYTHON, ['-c', 'import boto3, pytest']).status === 0;
const ENV = { AWS_EC2_METADATA_DISABLED: 'true', PYTHONDONTWRITEBYTECODE: '1' };
const FLAGS = ['dev', '--memory', '--nodes', '1', '--console-port', '0'];
const TableName = 'seeded';
const TABLE = {
  TableName,
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' as const }],
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' as const }],
  BillingMode: 'PAY_PER_REQUEST' as const,
};

const directory = mkdtempSync(join(tmpdir(), 'flotilla-keys-'));
const running: FlotillaProcess[] = [];
afterAll(async () => {
  await Promise.all(running.map((dev) => dev.end('SIGTERM')));
  rmSync(directory, { recursive: true });
});

async function startDev(...flags: string[]) {
  const [port = 0] = await freePorts(1);
  const dev = new FlotillaProcess([...FLAGS, '--port', `${port}`, ...flags]);
  running.push(dev);
  await until('dev is ready', () => dev.stdout.includes('Ctrl-C'));
  const endpoint = `http://127.0.0.1:${port}`;
  const as = (accessKeyId: string, region = 'us-east-1') => {
    const credentials = { accessKeyId, secretAccessKey: 'any' };
    const client = new DynamoDB({ endpoint, region, credentials, maxAttempts: 1 });
    onTestFinished(() => client.destroy());
    return client;
  };
  const control = async (query: string, command: object) => {
    const headers = { 'content-type': 'application/json' };
    const options = { method: 'POST', headers, body: JSON.stringify(command) };
    const response = await fetch(`${endpoint}/_flotilla/test?${query}`, options);
    return (await response.json()) as { reason: string; aheadMs: number };
  };
  return { port, endpoint, as, control };
}

const put = (client: DynamoDB, id: string) =>
  client.putItem({ TableName, Item: { id: { S: id } } });
const ids = async (client: DynamoDB) =>
  (await client.scan({ TableName })).Items?.map((item) => item['id']?.S).sort();

describe('with seeds', async () => {
  const [tables, items] = [join(directory, 'tables.json'), join(directory, 'items.json')];
  writeFileSync(tables, JSON.stringify([TABLE]));
  writeFileSync(items, JSON.stringify({ [TableName]: [{ id: 'seed' }] }));
  const { port, endpoint, as, control } = await startDev(
    '--separate-keys',
    '--tables',
    tables,
    '--items',
    items,
  );

  test.runIf(hasPython)(
    'eight processes of boto3 use the same names at once, and see only their own items',
    async () => {
      const workers = Array.from({ length: 8 }, (_, i) => {
        const child = spawn(
          PYTHON,
          [join(import.meta.dirname, 'separate-keys.py'), `worker${i}`, endpoint],
          { env: ENV },
        );
        const worker = { child, output: '', closed: once(child, 'close') };
        for (const stream of [child.stdout, child.stderr])
          stream.on('data', (text) => (worker.output += text));
        return worker;
      });
      await until('all have loaded boto3', () => workers.every(({ output }) => output !== ''));
      for (const { child } of workers) child.stdin.end('\n');
      for (const worker of workers) {
        await worker.closed;
        expect(worker.output).toMatch(/^ready\n[\d.]+\n$/);
        expectTimely(1000 * Number(worker.output.split('\n')[1]), 300, 'the first call of a key');
      }
    },
  );

  test('each key and region has the seeds, and its own items, faults, clock and reset', async () => {
    const clients = [as('a/b'), as('a/b', 'eu-west-1'), as('c'), as('any')];
    const [a, elsewhere, c] = clients as [DynamoDB, DynamoDB, DynamoDB];
    await Promise.all(
      clients.flatMap((client, i) => [put(client, `${i}`), put(client, `${i}${i}`)]),
    );
    expect(await Promise.all(clients.map(ids))).toEqual(
      clients.map((_, i) => [`${i}`, `${i}${i}`, 'seed']),
    );
    expect(await ids(as('local', 'eu-west-1'))).toEqual(['3', '33', 'seed']);

    await control('key=c', { kind: 'add-fault', rule: { fault: 'disconnect' } });
    await expect(put(c, 'lost')).rejects.toThrow(/socket hang up|ECONNRESET/);
    expect((await control('key=c', { kind: 'advance-time', by: '1h' })).aheadMs).toBe(3_600_000);
    expect((await control('key=a%2Fb', { kind: 'reset' })).reason).toContain('name the region');
    const reset = [
      'test',
      'reset',
      '--endpoint',
      endpoint,
      '--key',
      'a/b',
      '--region',
      'eu-west-1',
    ];
    expect((await new FlotillaProcess(reset).finished).code).toBe(0);
    expect([await ids(a), await ids(elsewhere)]).toEqual([['0', '00', 'seed'], ['seed']]);
    expect((await control('', { kind: 'record-requests' })).aheadMs).toBe(0);
  });

  test('responses name the region, a key of twelve digits as the account, and the one port', async () => {
    const client = as('123456789012', 'eu-west-1');
    withFailover(client);
    for (const id of 'abc') await put(client, id);
    const { Table } = await client.describeTable({ TableName });
    expect(Table?.TableArn).toBe('arn:aws:dynamodb:eu-west-1:123456789012:table/seeded');
    expect((await client.describeEndpoints({})).Endpoints?.[0]?.Address).toBe(`127.0.0.1:${port}`);
  });

  test('a command without a region gets the tables of its key, or an error if it has them in several', async () => {
    await put(as('tool'), 'own');
    const env = { ...ENV, AWS_ACCESS_KEY_ID: 'tool', AWS_SECRET_ACCESS_KEY: 'any' };
    const args = [PROGRAM, 'export', TableName, '--endpoint', endpoint];
    const exported = () => promisify(execFile)(process.execPath, args, { env });
    expect((await exported()).stdout).toContain('own');
    expect(await ids(as('tool', 'eu-west-1'))).toEqual(['seed']);
    await expect(exported()).rejects.toThrow('name the region');
    expect(await ids(as('tool', 'local'))).toEqual(['seed']);
  });

  test('a request that is not from a tool means the region of its signature, whatever its user agent', async () => {
    await put(as('bare'), 'own');
    const headers = {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': 'DynamoDB_20120810.Scan',
      'user-agent': 'flotilla-trigger',
      authorization: 'AWS4-HMAC-SHA256 Credential=bare/20260101/local/dynamodb/aws4_request',
    };
    const body = JSON.stringify({ TableName });
    const response = await fetch(endpoint, { method: 'POST', headers, body });
    expect(await response.json()).toMatchObject({ Count: 1 });
  });

  test.runIf(hasPython)('the example for pytest passes', async () => {
    const args = [
      '-m',
      'pytest',
      '-q',
      '-p',
      'no:cacheprovider',
      'examples/python/test_separate_keys.py',
    ];
    const env = { ...ENV, AWS_ENDPOINT_URL: endpoint };
    expect((await promisify(execFile)(PYTHON, args, { env })).stdout).toContain('2 passed');
  });
});

test('streams tail finds the only region with tables, and takes --region if there are several', async () => {
  const { endpoint, as } = await startDev('--separate-keys', '4');
  const fill = async (region: string) => {
    const StreamSpecification = { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } as const;
    await as('tool', region).createTable({ ...TABLE, StreamSpecification });
    await put(as('tool', region), `from ${region}`);
  };
  const env = { ...ENV, AWS_ACCESS_KEY_ID: 'tool', AWS_SECRET_ACCESS_KEY: 'any' };
  const args = [PROGRAM, 'streams', 'tail', TableName, '--from', 'oldest', '--no-follow'];
  const tail = (...flags: string[]) =>
    promisify(execFile)(process.execPath, [...args, '--endpoint', endpoint, ...flags], { env });
  await fill('us-east-1');
  await as('tool', 'eu-west-1').listTables({});
  expect((await tail()).stdout).toContain('from us-east-1');
  await fill('eu-west-1');
  await expect(tail()).rejects.toThrow('name the region');
  expect((await tail('--region', 'eu-west-1')).stdout).toContain('from eu-west-1');
});

test('the longest unused key loses its tables and is told so, unless a key without tables can go', async () => {
  const { endpoint, as, control } = await startDev('--separate-keys', '2');
  const [a, b, c] = [as('a'), as('b'), as('c')];
  await a.createTable(TABLE);
  for (const key of ['b', 'empty', 'b'])
    expect((await as(key).listTables({})).TableNames).toEqual([]);
  await b.createTable(TABLE);
  await put(a, 'kept');
  await c.createTable(TABLE);
  await expect(b.listTables({})).rejects.toThrow(
    'The tables of the access key b in us-east-1 were dropped',
  );
  expect((await control('key=b&region=us-east-1', { kind: 'clear' })).reason).toContain('dropped');
  // Neither a reset that is refused nor the requests of another site's page change which keys have tables.
  const path = `${endpoint}/_flotilla/test?region=us-east-1&key=`;
  expect((await fetch(`${path}b`, { method: 'POST', body: '{"kind":"reset"}' })).ok).toBe(false);
  await expect(b.listTables({})).rejects.toThrow('were dropped');
  for (const headers of [{ origin: 'http://other.example' }, { 'sec-fetch-site': 'cross-site' }])
    for (const key of 'xy') expect((await fetch(`${path}${key}`, { headers })).status).toBe(403);
  expect(await ids(a)).toEqual(['kept']);
  await control('key=b', { kind: 'reset' });
  expect((await b.listTables({})).TableNames).toEqual([]);
});

test('the flag needs one node in memory', async () => {
  const { code, stderr } = await new FlotillaProcess(['dev', '--memory', '--separate-keys'])
    .finished;
  expect([code, stderr]).toEqual([1, 'flotilla: --separate-keys needs --memory and --nodes 1\n']);
});
