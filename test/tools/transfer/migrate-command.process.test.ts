import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Cluster, startCluster } from '../../../src/index.ts';
import type { Credentials } from '../../../src/platform/sigv4/index.ts';
import { nodeRandom } from '../../../src/platform/system/index.ts';
import { MasterKeys, newMasterKey } from '../../../src/server/auth/index.ts';
import type { ApiClient } from '../../../src/tools/client/index.ts';
import type { TableStatus } from '../../../src/tools/transfer/index.ts';
import { FlotillaProcess, freePorts, until } from '../../process/processes.ts';
import { blockWith } from '../../support/manual.ts';
import { EVERY_TYPE } from '../formats/samples.ts';
import { definitionOf, POLL, Scene } from '../triggers/scene.ts';
import { clientOf, itemsIn, messagesIn, proxyTo, Shell, type Typed } from './support.ts';

const root = mkdtempSync(join(tmpdir(), 'flotilla-migrate-'));
const KEY_FILE = join(root, 'master.key');
/** The source has three nodes. The target has one, which takes only its own key and region. */
let cluster: Cluster;
let node: FlotillaProcess;
let [from, to] = ['', ''];
let source: ApiClient;
let target: ApiClient;
let credentials: Credentials;

beforeAll(async () => {
  writeFileSync(KEY_FILE, newMasterKey(nodeRandom), { mode: 0o600 });
  credentials = (MasterKeys.parse(readFileSync(KEY_FILE, 'utf8')) as MasterKeys).oldest.root;
  const [http, peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const flags = `--node a --http ${http} --peer ${peer} --initial-cluster a=${peer} --auth --auth-region north`;
  node = new FlotillaProcess([
    'start',
    ...flags.split(' '),
    '--data',
    join(root, 'data'),
    '--master-key',
    KEY_FILE,
  ]);
  cluster = await startCluster();
  [from, to] = [cluster.clientConfig.endpoint, `http://${http}`];
  [source, target] = [clientOf({ endpoint: from }), clientOf({ endpoint: to, credentials })];
  await until('the target', () => target.call('ListTables', {}).then(Boolean, () => false));
});
afterAll(async () => {
  for (const client of [source, target]) client.close();
  await Promise.all([cluster.stop(), node.end('SIGKILL')]);
  rmSync(root, { recursive: true });
});

function shellOf(): Shell {
  const { accessKeyId, secretAccessKey } = credentials;
  return new Shell({
    FLOTILLA_TO_ACCESS_KEY_ID: accessKeyId,
    FLOTILLA_TO_SECRET_ACCESS_KEY: secretAccessKey,
  });
}

const migrate = (table: string, at = from) =>
  `exec flotilla migrate --from ${at} --to ${to} --to-region north --tables ${table} --json`;

function statusIn({ stdout }: { readonly stdout: string }): TableStatus | undefined {
  return JSON.parse(stdout.split('\n').at(-2) ?? '{}').tables?.[0];
}

/** Waits until a command that runs prints such a status. */
function shows(command: FlotillaProcess, fits: (status: TableStatus) => boolean): Promise<void> {
  const hasShown = () => {
    if (!command.isRunning) throw new Error(`the command has ended: ${command.stderr}`);
    const status = statusIn(command);
    return status !== undefined && fits(status);
  };
  return until(`a status with ${fits}`, hasShown);
}

const put = (client: ApiClient, TableName: string, id: string, more: Typed = {}) =>
  client.call('PutItem', { TableName, Item: { id: { S: id }, ...more } });
const remove = (client: ApiClient, TableName: string, id: string) =>
  client.call('DeleteItem', { TableName, Key: { id: { S: id } } });

async function expectEqual(table: string): Promise<void> {
  const items = await itemsIn(source, table);
  expect(items.size).toBeGreaterThan(0);
  expect(await itemsIn(target, table)).toEqual(items);
}

test('[M6] a table arrives whole while it takes writes, its shards split and the command is killed; and it goes back', async () => {
  const scene = await Scene.on(cluster);
  const { table: TableName } = scene;
  const TimeToLiveSpecification = { AttributeName: 'ends', Enabled: true };
  await source.call('UpdateTimeToLive', { TableName, TimeToLiveSpecification });
  await Promise.all(Array.from({ length: 130 }, (_, i) => put(source, TableName, `item ${i}`)));
  let isWriting = true;
  const writer = async () => {
    for (let n = 0; isWriting; n++) {
      const id = `item ${(n * 37) % 120}`;
      await (n % 7 === 0
        ? remove(source, TableName, id)
        : put(source, TableName, id, { n: { N: `${n}` } }));
    }
  };
  const writing = writer();
  // The first run gets a page of each segment, and no more.
  let isHolding = true;
  const at = await proxyTo(from, (operation, input) => {
    if (operation !== 'Scan') return 'pass';
    return isHolding && input['ExclusiveStartKey'] ? 'hold' : { input: { ...input, Limit: 10 } };
  });
  const shell = shellOf();
  const split = async (i: number) =>
    scene.command({ kind: 'split-shard', shard: (await scene.shards()).at(i)?.id });
  const first = shell.start(migrate(TableName, at));
  await shows(first, ({ items, spoolBytes }) => items > 0 && spoolBytes > 0);
  expect((await shell.run(migrate(TableName))).stderr).toContain(
    'another migration uses flotilla-migration',
  );
  await first.end('SIGKILL');
  await split(0);
  isHolding = false;
  const second = shell.start(migrate(TableName, at));
  await split(-1);
  await shows(second, ({ changes }) => changes > 0);
  await second.end('SIGKILL');
  const third = shell.start(migrate(TableName));
  isWriting = false;
  await writing;
  const expected = await itemsIn(source, TableName);
  await expect.poll(() => itemsIn(target, TableName), POLL).toEqual(expected);
  await shows(third, ({ lagSeconds }) => lagSeconds !== null);
  expect((await third.end('SIGINT')).code).toBe(0);
  // The spool alone has done it, and no repair.
  expect(second.stderr + third.stderr).not.toContain('comparing');
  const timeToLive = async () =>
    (await target.call('DescribeTimeToLive', { TableName }))['TimeToLiveDescription'];
  expect(await timeToLive()).toEqual({ TimeToLiveStatus: 'DISABLED' });

  const finished = await shell.run(`${migrate(TableName)} --finish`);
  expect([finished.code, messagesIn(finished)]).toEqual([0, '']);
  expect(statusIn(finished)).toMatchObject({
    phase: 'switched',
    items: expected.size,
    differences: 0,
  });
  expect(await timeToLive()).toMatchObject({ AttributeName: 'ends' });

  // The target is the table that counts now.
  await put(target, TableName, 'new');
  await remove(target, TableName, 'item 129');
  expect(await shell.run(`${migrate(TableName)} --finish`)).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('an earlier run has switched it'),
  });
  await source.call('UpdateTimeToLive', {
    TableName,
    TimeToLiveSpecification: { ...TimeToLiveSpecification, Enabled: false },
  });
  const back =
    await new Shell().run(`flotilla migrate --from ${to} --from-master-key ${KEY_FILE} --to ${from} \
    --tables ${TableName} --overwrite --finish`);
  expect(back).toMatchObject({ code: 0 });
  expect([...(await itemsIn(source, TableName)).keys()]).toContain('new');
  await expectEqual(TableName);
});

test('[M6] 20 indexes, tags and the largest items arrive by a stream of keys, and a difference prevents the switch', async () => {
  const TableName = 'widest';
  const names = Array.from({ length: 20 }, (_, i) => `index-${i}`);
  const keyOf = (...keys: string[]) =>
    keys.map((AttributeName, i) => ({ AttributeName, KeyType: i ? 'RANGE' : 'HASH' }));
  const indexOf = (IndexName: string, ...keys: string[]) => ({
    IndexName,
    KeySchema: keyOf(...keys),
    Projection: { ProjectionType: 'KEYS_ONLY' },
  });
  const schema = {
    KeySchema: keyOf('id', 'sort'),
    GlobalSecondaryIndexes: names.map((name) => indexOf(name, name)),
    LocalSecondaryIndexes: [indexOf('local', 'id', 'index-0')],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
    DeletionProtectionEnabled: true,
  };
  const AttributeDefinitions = ['id', 'sort', ...names].map((AttributeName) => ({
    AttributeName,
    AttributeType: AttributeName === 'sort' ? 'B' : 'S',
  }));
  const Tags = [{ Key: 'team', Value: 'deck' }];
  await source.call('CreateTable', {
    ...definitionOf(TableName),
    ...schema,
    AttributeDefinitions,
    Tags,
  });
  const sort = { B: Buffer.alloc(1_024, 7).toString('base64') };
  await put(source, TableName, 'k'.repeat(2_048), {
    sort,
    ...Object.fromEntries(names.map((name) => [name, { S: name }])),
  });
  const shell = shellOf();
  const following = shell.start(migrate(TableName));
  await shows(following, ({ phase }) => phase === 'following');
  await following.end('SIGTERM');
  await put(source, TableName, 'all', { ...EVERY_TYPE, sort });
  await put(source, TableName, 'large', { sort, t: { S: 'x'.repeat(408_560) } });
  await put(target, TableName, 'stray', { sort });
  const different = await shell.run(`${migrate(TableName)} --finish`);
  expect(different.code).toBe(1);
  expect(statusIn(different)).toMatchObject({
    phase: 'different',
    differences: 1,
    examples: [{ id: { S: 'stray' } }],
  });
  expect((await shell.run(`${migrate(TableName)} --finish`)).code).toBe(0);
  await expectEqual(TableName);
  const { Table } = await target.call<{ Table: Typed }>('DescribeTable', { TableName });
  expect(Table).toMatchObject(schema);
  expect(await target.call('ListTagsOfResource', { ResourceArn: Table['TableArn'] })).toEqual({
    Tags,
  });
});

test('[M6] a full disk under the spool and a gap in the stream lose nothing', async () => {
  const { table } = await Scene.on(cluster);
  for (const id of ['kept', 'gone']) await put(source, table, id);
  const shell = shellOf();
  // The limit on the size of files stands for a full disk.
  const limited = shell.start(`ulimit -f 100; ${migrate(table)}`);
  await shows(limited, ({ phase }) => phase === 'following');
  await put(source, table, 'large', { t: { S: 'x'.repeat(300_000) } });
  expect(await limited.finished).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('cannot write the spool'),
  });
  await source.call('UpdateTable', {
    TableName: table,
    StreamSpecification: { StreamEnabled: false },
  });
  await remove(source, table, 'gone');
  const finished = await shell.run(`${migrate(table)} --enable-stream --finish`);
  expect(finished).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('comparing all items'),
  });
  await expectEqual(table);
});

test('[M6] changes that were trimmed before they were read are found by a comparison', async () => {
  const { table } = await Scene.on(cluster);
  for (const id of ['kept', 'gone']) await put(source, table, id);
  let isTrimmed = false;
  // No record ever arrives.
  const at = await proxyTo(from, (operation, input) => {
    if (operation !== 'GetRecords') return 'pass';
    if (!isTrimmed) return { input, adding: { Records: [] } };
    isTrimmed = false;
    return { error: 'TrimmedDataAccessException' };
  });
  await shows(shellOf().start(migrate(table, at)), ({ phase }) => phase === 'following');
  await put(source, table, 'new');
  await remove(source, table, 'gone');
  isTrimmed = true;
  await expect.poll(() => itemsIn(target, table), POLL).toEqual(await itemsIn(source, table));
});

test('[M6] a source that takes a write during the comparison is not switched', async () => {
  const { table } = await Scene.on(cluster);
  await put(source, table, 'a');
  let scans = 0;
  const at = await proxyTo(from, async (operation) => {
    if (operation === 'Scan') await put(source, table, `late ${scans++}`);
    return 'pass' as const;
  });
  const finished = await shellOf().run(`${migrate(table, at)} --segments 1 --finish`);
  expect(finished).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('the source still takes writes'),
  });
  const again = await shellOf().run(`${migrate(table)} --finish`);
  expect(again).toMatchObject({ code: 1, stderr: expect.stringContaining('add --overwrite') });
  const itself = await shellOf().run(
    `flotilla migrate --from ${from} --to ${at} --tables ${table} --overwrite`,
  );
  expect(itself).toMatchObject({ code: 1, stderr: expect.stringContaining('are the same table') });
});

test('[M6] a write after the comparison of its table is noticed before the switch', async () => {
  const { table } = await Scene.on(cluster);
  let looks: number | undefined;
  // Each scan ends with a look at the table's description, and the comparison with a second one.
  const at = await proxyTo(from, async (operation) => {
    if (operation === 'Scan') looks = 0;
    if (operation === 'DescribeTable' && looks !== undefined && ++looks > 1)
      await put(source, table, randomUUID());
    return 'pass' as const;
  });
  const finished = await shellOf().run(`${migrate(table, at)} --finish`);
  expect([finished.code, statusIn(finished)?.phase]).toEqual([1, 'changing']);
});

test('[M6] a stream that cannot be read ends the command, and the spool of an older stream is not replayed', async () => {
  const { table } = await Scene.on(cluster);
  const shell = shellOf();
  const spool = shell.path(`flotilla-migration/table-${table}/0000000000000000.spool`);
  const isSpooled = () => Boolean(statSync(spool, { throwIfNoEntry: false })?.size);
  let denied = 'Scan';
  const at = await proxyTo(from, async (operation) => {
    if (operation !== denied) return 'pass';
    if (operation === 'Scan') {
      await put(source, table, 'a', { version: { N: '1' } });
      await until('a change in the spool', isSpooled);
    }
    return { error: 'AccessDeniedException' };
  });
  const finish = `${migrate(table, at)} --segments 1 --enable-stream --finish`;
  const refused = { code: 1, stderr: expect.stringContaining('AccessDenied') };
  expect(await shell.run(finish)).toMatchObject(refused);
  const StreamSpecification = { StreamEnabled: false };
  await source.call('UpdateTable', { TableName: table, StreamSpecification });
  await put(source, table, 'a', { version: { N: '2' } });
  denied = 'GetRecords';
  expect(await shell.run(finish)).toMatchObject(refused);
  denied = 'nothing';
  expect(await shell.run(finish)).toMatchObject({ code: 0 });
  await expectEqual(table);
});

test('the commands of the manual work as pasted', async () => {
  await source.call('CreateTable', { ...definitionOf('orders'), StreamSpecification: undefined });
  await put(source, 'orders', 'a');
  const pasted = (text: string) =>
    `exec ${blockWith('migrate.md', text).replace('http://127.0.0.1:8000', from).replace('http://127.0.0.1:9000', to)}`;
  const shell = shellOf();
  const following = shell.start(pasted('--tables orders --enable-stream\n'));
  await until('the copy', () =>
    itemsIn(target, 'orders').then(
      ({ size }) => size > 0,
      () => false,
    ),
  );
  await put(source, 'orders', 'b');
  expect((await following.end('SIGINT')).code).toBe(0);
  expect(await shell.run(pasted('--tables orders --finish\n'))).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('orders: switched, 2 items'),
  });
  await expectEqual('orders');
});

test('a source whose streams have another endpoint is told which flag names it', async () => {
  const { table } = await Scene.on(cluster);
  const at = await proxyTo(from, (operation) =>
    operation === 'ListStreams' ? { error: 'UnknownOperationException' } : 'pass',
  );
  const { code, stderr } = await shellOf().run(migrate(table, at));
  expect(stderr).toContain('name the endpoint of its streams with --from-streams');
  expect(code).toBe(1);
});

test('a capacity that is not enforced sets no limit, and --max-read-units takes only a rate', async () => {
  const ProvisionedThroughput = { ReadCapacityUnits: 1, WriteCapacityUnits: 1 };
  const definition = { ...definitionOf('small'), BillingMode: 'PROVISIONED' };
  await source.call('CreateTable', { ...definition, ProvisionedThroughput });
  const finish = (units: string) =>
    shellOf().run(`${migrate('small')} --finish --max-read-units ${units}`);
  expect(await finish('0')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('--max-read-units'),
  });
  const shell = shellOf();
  for (const more of ['', ' --max-read-units unlimited']) {
    const finished = await shell.run(`${migrate('small')} --finish${more}`);
    expect([finished.code, messagesIn(finished).includes('read units')]).toEqual([0, false]);
  }
});

test.each([
  [['migrate', '--without', 'policy'], '--without has no effect without --finish'],
  [['migrate', '--finish', '--without', 'polcy'], 'It must be a list of policy, recovery'],
  [['migrate', '--to-tls-ca', 'ca.crt'], '--to-tls-ca has no effect'],
])('%j is refused', async (words, reason) => {
  const sides = '--from http://127.0.0.1:1 --to http://127.0.0.1:1';
  expect(await new Shell().run(`flotilla ${words.join(' ')} ${sides}`)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(reason),
  });
});
