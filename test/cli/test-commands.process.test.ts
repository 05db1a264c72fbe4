// The controls for tests from other processes, with nodes that are processes, too.
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { copyFile, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { FlotillaProcess, freePorts, until } from '../process/processes.ts';
import { clientOf, TABLES } from '../server/testing/scene.ts';

const PYTHON = '/usr/bin/python3';
const hasBoto = existsSync('/usr/lib/python3/dist-packages/boto3');
const credentials = { accessKeyId: 'any', secretAccessKey: 'any' };
const TableName = 'Ships';

const ports = await freePorts(2);
const [endpoint = '', second = ''] = ports.map((port) => `http://127.0.0.1:${port}`);
const [db, other] = [endpoint, second].map((one) =>
  clientOf({ endpoint: one, region: 'local', credentials }, 1),
);
let directory: string;
let dev: FlotillaProcess;

const command = (...args: string[]) =>
  new FlotillaProcess(['test', ...args, '--endpoint', endpoint]).finished;
const post = (body: object) =>
  fetch(`${second}/_flotilla/test`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-controls-'));
  const tables = join(directory, 'tables.json');
  await writeFile(tables, JSON.stringify([...TABLES, { ...TABLES[0], TableName: 'ships-test' }]));
  const flags = [
    '--nodes',
    '2',
    '--port',
    `${ports[0]}`,
    '--console-port',
    '0',
    '--data',
    join(directory, 'data'),
  ];
  dev = new FlotillaProcess(['dev', ...flags, '--tables', tables, '--log-requests']);
  await until('dev is ready', () => dev.stdout.includes('Ctrl-C'));
});
afterEach(() => post({ kind: 'clear' }));
afterAll(async () => {
  expect((await dev.end('SIGTERM')).code).toBe(0);
  await rm(directory, { recursive: true });
});

test('--key is refused while all keys share their tables', async () => {
  expect(await command('clear', '--key', 'mine')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('--separate-keys'),
  });
});

test('a rule counts over all processes, and its requests are shown and printed', async () => {
  const { stdout } = await command(
    'add-fault',
    '{"fault": "disconnect", "when": "after", "times": 2}',
  );
  const Item = { id: 'vasa' };
  for (const client of [db, other])
    await expect(client?.put({ TableName, Item })).rejects.toMatchObject({ code: 'ECONNRESET' });
  expect((await db?.get({ TableName, Key: Item, ConsistentRead: true }))?.Item).toEqual(Item);
  const lines = [
    ...Array(2).fill('PutItem Ships id="vasa": Disconnected, 1 units, faults: disconnect'),
    'GetItem Ships id="vasa": OK, 1 of 1 items, 1 units',
  ];
  expect((await command('show')).stdout.trimEnd().split('\n')).toEqual([
    expect.stringContaining(`fault ${stdout.trim()}, 2 hits`),
    ...lines,
  ]);
  await until('dev has printed them', () => lines.every((line) => dev.stdout.includes(line)));
});

test('the clock and the indexes of all processes follow', async () => {
  const count = async () => (await db?.scan({ TableName, IndexName: 'by-port' }))?.Count;
  const { id } = (await (
    await post({ kind: 'add-fault', rule: { fault: 'index-lag' } })
  ).json()) as { id: number };
  const expires = Math.floor(Date.now() / 1000) + 3_600;
  for (let i = 0; i < 10; i++)
    await db?.put({ TableName, Item: { id: `${i}`, port: 'a', until: expires } });
  expect(await count()).toBe(0);
  await post({ kind: 'remove-fault', id });
  expect(await count()).toBe(10);
  expect(await command('advance-time', '2h')).toMatchObject({ code: 0 });
  await until('the index is empty', async () => (await count()) === 0);
});

test('mistakes are refused in one line', async () => {
  expect(await command('add-fault', '{"fault": "latency"}')).toMatchObject({
    code: 1,
    stderr: 'flotilla: a rule for latency needs ms\n',
  });
  const refused = await post({ kind: 'advance-time', to: '1h' });
  expect([refused.status, await refused.json()]).toMatchObject([
    400,
    { reason: 'advance-time has no member to, only kind and by' },
  ]);
});

test.runIf(hasBoto)('the example for Python passes', async () => {
  const file = join(directory, 'test_failures.py');
  await copyFile('examples/python/test_failures.py', file);
  const env = {
    AWS_ENDPOINT_URL: endpoint,
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  const { stderr } = await promisify(execFile)(PYTHON, ['-m', 'unittest'], { cwd: directory, env });
  expect(stderr).toMatch(/^Ran 1 test.*^OK$/ms);
});
