import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Cluster, startCluster } from '../../../src/index.ts';
import type { ApiClient } from '../../../src/tools/client/index.ts';
import { until } from '../../process/processes.ts';
import { blockWith } from '../../support/manual.ts';
import { EVERY_TYPE } from '../formats/samples.ts';
import { clientOf, itemsIn, proxyTo, Shell, type Typed } from './support.ts';

let cluster: Cluster;
let client: ApiClient;
let endpoint: string;

/** The names of keys, each with the condition under which it may not scan. */
const DENIED_SCANS = {
  narrow: { StringEquals: { 'dynamodb:Select': 'ALL_ATTRIBUTES' } },
  partial: { Bool: { 'dynamodb:FullTableScan': 'true' } },
};

beforeAll(async () => {
  const keys = Object.entries(DENIED_SCANS).map(([name, Condition]) => {
    const Statement = [
      { Effect: 'Allow', Action: 'dynamodb:*', Resource: '*' },
      { Effect: 'Deny', Action: 'dynamodb:Scan', Resource: '*', Condition },
    ];
    return [name, { Version: '2012-10-17', Statement }];
  });
  cluster = await startCluster({ nodes: 1, keys: Object.fromEntries(keys) });
  ({ endpoint } = cluster.clientConfig);
  client = clientOf({ endpoint });
});
afterAll(async () => {
  client.close();
  await cluster.stop();
});

const shellOf = (at = endpoint) => new Shell({ FLOTILLA_ENDPOINT: at });
const item = (id: string, v: string, more: Typed = {}) => ({ id: { S: id }, v: { S: v }, ...more });
const remove = (TableName: string, id: string) =>
  client.call('DeleteItem', { TableName, Key: { id: { S: id } } });

async function put(TableName: string, ...items: readonly Typed[]): Promise<void> {
  await Promise.all(items.map((Item) => client.call('PutItem', { TableName, Item })));
}

/** A time after all writes so far, and before all later ones. */
async function now(): Promise<string> {
  const time = Date.now() + 2;
  await until('the time has passed', () => Date.now() > time + 1);
  return new Date(time).toISOString();
}

/** Creates a table with these items, and resolves with a time that its archive has. */
async function archived(TableName: string, ...items: readonly Typed[]): Promise<string> {
  await client.call('CreateTable', {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
  });
  await put(TableName, ...items);
  const on = { TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } };
  await until('the table can be restored', async () =>
    JSON.stringify(await client.call('UpdateContinuousBackups', on)).includes('LatestRestorable'),
  );
  return now();
}

test('[P23] export --from writes the changes of a period in pages, and refuses what it cannot', async () => {
  const shell = shellOf();
  const large = (v: string) =>
    Array.from({ length: 12 }, (_, i) => item(`${i}`, v.repeat(400_000)));
  const from = await archived('changing', item('gone', 'a'), item('same', 'a'), ...large('a'));
  await put('changing', EVERY_TYPE, item('same', 'b'), item('brief', 'b'), ...large('b'));
  await put('changing', item('same', 'a'));
  await Promise.all(['gone', 'brief'].map((id) => remove('changing', id)));
  const done = await shell.run(`flotilla export changing --from ${from} --output all.json --json`);
  const { to, ...result } = JSON.parse(done.stdout);
  expect(result).toMatchObject({ items: 14, from });
  const records = readFileSync(shell.path('all.json'), 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  const Metadata = { WriteTimestampMicros: { N: expect.stringMatching(/^\d{16}$/) } };
  const { Item: stored } = await client.call('GetItem', {
    TableName: 'changing',
    Key: { id: EVERY_TYPE.id },
  });
  expect(records).toEqual(
    expect.arrayContaining([
      { Metadata, Keys: { id: { S: 'gone' } }, OldImage: item('gone', 'a') },
      { Metadata, Keys: { id: EVERY_TYPE.id }, NewImage: stored },
      ...large('a').map((OldImage, i) => ({
        Metadata,
        Keys: { id: OldImage.id },
        OldImage,
        NewImage: large('b')[i],
      })),
    ]),
  );

  await put('changing', item('same', 'c'));
  await put('changing', item('other', 'c'));
  const next = await shell.run(
    `flotilla export changing --from ${to} --format ion --key 'id = :id' --values '{":id":{"S":"same"}}'`,
  );
  expect(next.stdout).toMatch(
    /^\$ion_1_0 {Record:{Metadata:{WriteTimestampMicros:\d+\.},Keys:{id:"same"},OldImage:{id:"same",v:"a"},NewImage:{id:"same",v:"c"}}}\n$/,
  );
  expect(next.stderr).toContain(`exported 1 change (--from ${to} --to `);
  for (const [options, reason] of [
    ['--from 1h', /lacks a part of that period. It has 20.* to 20/],
    [`--from ${from} --output lossy.jsonl`, /does not keep the type/],
    ['--to 1h', /lacks that time. It has 20.* to 20/],
    [`--from ${from} --filter 'v = :v'`, /attribute value used in expression is not defined/],
    ['--from 1m --output changes.csv', /cannot have the format csv/],
  ] as const)
    expect(await shell.run(`flotilla export changing ${options}`)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(reason),
    });
});

const linesOf = ({ stdout }: { readonly stdout: string }) => stdout.trimEnd().split('\n').sort();

test('[P24] undo puts back a bad deploy beside good writes, and leaves what has changed since', async () => {
  const shell = shellOf();
  const bad = { appVersion: { S: 'v42' } };
  const wide = Object.fromEntries(
    Array.from({ length: 2_000 }, (_, i) => [`a${i}`, { N: `${i}` }]),
  );
  const first = ['changed', 'deleted', 'extended', 'good', 'removed', 'repaired'].map((id) =>
    item(id, 'old', id === 'deleted' ? bad : {}),
  );
  const from = await archived(
    'orders',
    ...first,
    EVERY_TYPE,
    item('wide', 'x'.repeat(380_000), wide),
  );
  const before = await itemsIn(client, 'orders');
  const hit = ['changed', 'created', 'extended', 'removed', 'repaired'];
  await put('orders', item('good', 'new'), ...hit.map((id) => item(id, 'bad', bad)));
  await put(
    'orders',
    { ...EVERY_TYPE, ...bad },
    item('wide', 'y'.repeat(380_000), { ...wide, ...bad }),
  );
  await remove('orders', 'deleted');
  const to = await now();
  const extended = item('extended', 'bad', { ...bad, note: { S: 'since' } });
  await put('orders', extended, item('repaired', 'old'));
  await remove('orders', 'removed');
  const damaged = await itemsIn(client, 'orders');

  const command = blockWith('backup.md', 'flotilla undo')
    .trim()
    .replace('30m', from)
    .replace('now', to);
  const keyOf = (id: unknown) => JSON.stringify({ id: { S: id } });
  const steps = [
    `conflict   ${keyOf('extended')}  "note"`,
    `conflict   ${keyOf('removed')}  deleted since`,
    `delete     ${keyOf('created')}`,
    `recreate   ${keyOf('deleted')}`,
    `revert     ${keyOf('changed')}  "v", "appVersion"`,
    `revert     ${keyOf('wide')}  "v", "appVersion"`,
    `revert     ${keyOf(EVERY_TYPE.id.S)}  "appVersion"`,
    `unchanged  ${keyOf('repaired')}`,
  ];
  const rest = '1 as before already, 2 changed since and left alone';
  const preview = await shell.run(command);
  expect(linesOf(preview)).toEqual([`5 items to put back, ${rest}`, ...steps].sort());
  expect(preview).toMatchObject({ code: 0, stderr: expect.stringContaining(`--to ${to} --yes`) });
  expect(await itemsIn(client, 'orders')).toEqual(damaged);

  const streamed = await now();
  const done = await shell.run(`${command} --yes`);
  expect(linesOf(done)).toEqual([`5 items put back, ${rest}`, ...steps].sort());
  expect(done.code).toBe(1);
  before.set('good', item('good', 'new')).set('extended', extended).delete('removed');
  expect(await itemsIn(client, 'orders')).toEqual(before);
  const tail = await shell.run(`flotilla streams tail orders --no-follow --from ${streamed}`);
  expect(tail.stdout).toMatch(/"REMOVE".*"created"/);
  expect(tail.stdout).toMatch(/"INSERT".*"deleted"/);
});

test('[P24] a killed undo resumes, and overwrites no write that races with it', async () => {
  const version = (v: string) =>
    Array.from({ length: 40 }, (_, i) => item(`${i}`, v.repeat(100_000)));
  const from = await archived('resumed', ...version('a'));
  await put('resumed', ...version('b'));
  let [pages, isHeld] = [0, false];
  let raced: Typed | undefined;
  const proxy = await proxyTo(endpoint, async (operation, input) => {
    if (operation === 'FlotillaListChanges' && input['NextToken']) pages++;
    if (operation !== 'FlotillaReplaceItem') return 'pass';
    if (!raced) {
      raced = { ...Object(input['ExpectedItem']), late: { BOOL: true } };
      await put('resumed', raced as Typed);
    }
    isHeld ||= pages > 0;
    return isHeld ? 'hold' : 'pass';
  });
  const shell = shellOf();
  const to = await now();
  const command = `flotilla undo resumed --from ${from} --to ${to} --yes --json`;
  const killed = shell.start(`exec ${command} --endpoint ${proxy}`);
  await until('the second page is being written', () => isHeld);
  await killed.end('SIGKILL');
  await put('resumed', item('after', 'kept'));

  expect(await shell.run(command.replace(to, await now()))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`belongs to another undo, with --from ${from} --to ${to}`),
  });
  const resumed = await shell.run(command);
  expect(resumed).toMatchObject({ code: 1, stderr: expect.stringContaining('resuming the undo') });
  const lines = resumed.stdout.trimEnd().split('\n');
  expect(lines.length).toBeLessThan(40);
  expect(JSON.parse(lines.at(-1) ?? '')).toMatchObject({
    isDone: true,
    counts: { revert: 39, conflict: 1, unchanged: 0, delete: 0 },
  });
  const expected = [...version('a'), item('after', 'kept'), raced];
  expect(await itemsIn(client, 'resumed')).toEqual(
    new Map(expected.map((one) => [Object(one).id.S, one])),
  );
  expect(existsSync(shell.path('flotilla-undo-resumed.json'))).toBe(false);
});

test('[P23] a key that may not scan all attributes of a table gets none of its changes', async () => {
  const from = await archived('guarded', item('a', 'secret'));
  await put('guarded', item('a', 'changed'));
  for (const name of Object.keys(DENIED_SCANS)) {
    const key = { AWS_ACCESS_KEY_ID: name, AWS_SECRET_ACCESS_KEY: name };
    const shell = new Shell({ FLOTILLA_ENDPOINT: endpoint, ...key });
    expect(await shell.run(`flotilla export guarded --from ${from}`)).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining('dynamodb:Scan'),
    });
  }
});

test('[P24] --yes needs exact times, with which a repetition in a fresh directory keeps later writes', async () => {
  const from = await archived('twice', item('a', 'old'));
  await put('twice', item('a', 'bad'));
  const command = `flotilla undo twice --from ${from} --to now`;
  const refusal = { code: 1, stdout: '', stderr: expect.stringContaining('needs exact times') };
  for (const moving of [command, `flotilla undo twice --from 1s --to ${await now()}`])
    expect(await shellOf().run(`${moving} --yes`)).toMatchObject(refusal);
  const advised = /repeat the command with (.*)/.exec((await shellOf().run(command)).stderr)?.[1];
  expect(await shellOf().run(`flotilla undo twice ${advised}`)).toMatchObject({ code: 0 });
  await put('twice', item('later', 'good'));
  expect(await shellOf().run(`flotilla undo twice ${advised}`)).toMatchObject({ code: 0 });
  expect(await itemsIn(client, 'twice')).toEqual(
    new Map([
      ['a', item('a', 'old')],
      ['later', item('later', 'good')],
    ]),
  );
});

/** Deletes a table, and makes an empty one of its name. */
async function replace(TableName: string): Promise<void> {
  const off = { PointInTimeRecoveryEnabled: false };
  await client.call('UpdateContinuousBackups', {
    TableName,
    PointInTimeRecoverySpecification: off,
  });
  await client.call('DeleteTable', { TableName });
  await until('the table is gone', async () => !(await client.tableNames()).includes(TableName));
  await archived(TableName);
}

test.each([
  ['import', 'import rows.jsonl --table T --overwrite', 'BatchWriteItem'],
  ['export', 'export T --segments 1 --output out.json --scan', 'Scan'],
  ['instant', 'export T --output out.json', 'FlotillaListChanges'],
  ['eventual', 'export T --segments 1 --output out.json --eventual', 'Scan'],
  ['undo', 'undo T --from FROM --to UNTIL --yes', 'FlotillaReplaceItem'],
  ['sql', `sql 'SELECT * FROM "T"'`, 'ExecuteStatement'],
])('%s fails if its table is replaced meanwhile', async (name, command, step) => {
  const table = `replaced-${name}`;
  const from = await archived(table);
  await put(table, ...['a', 'b', 'c', 'd'].map((id) => item(id, 'x'.repeat(390_000))));
  let replaced: Promise<void> | undefined;
  const proxy = await proxyTo(endpoint, async (operation, input) => {
    const isFirstPage =
      /Scan|Statement/.test(step) && !(input['ExclusiveStartKey'] ?? input['NextToken']);
    if (operation === step && !isFirstPage) replaced ??= replace(table);
    await replaced;
    return 'pass' as const;
  });
  const shell = shellOf(proxy);
  const words = command
    .replace(/\bT\b/, table)
    .replace('FROM --to UNTIL', `${from} --to ${await now()}`);
  const result = await shell.run(`echo '{"id":"a"}' > rows.jsonl; flotilla ${words}`);
  expect(result).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/been (deleted or )?replaced/),
  });
  expect(existsSync(shell.path('out.json'))).toBe(false);
});

test('streams tail says when its table is deleted, and does not end as if nothing were missing', async () => {
  await archived('tailed');
  const tail = shellOf().start('exec flotilla streams tail tailed');
  await until('it follows', () => tail.stderr.includes('following'));
  await replace('tailed');
  await until('it has noticed', () => tail.stderr.includes('or its table was deleted'));
  expect(await tail.end('SIGINT')).toMatchObject({ code: 1 });
});

test('a migration fails if its target is replaced meanwhile', async () => {
  await archived('migrated', item('a', 'a'));
  await using target = await startCluster({ nodes: 1 });
  const to = clientOf(target.clientConfig);
  const command = `exec flotilla migrate --from ${endpoint} --to ${target.endpoints[0]} --tables migrated`;
  const migration = new Shell().start(command);
  await until(
    'the item is copied',
    async () => (await itemsIn(to, 'migrated').catch(() => new Map())).size > 0,
  );
  await target.reset();
  to.close();
  expect(await migration.finished).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/migrated has been (deleted|replaced)/),
  });
});

test('sql refuses text in Windows-1252, and takes typed values', async () => {
  await archived('encoded');
  const insert = `INSERT INTO encoded VALUE {\\047id\\047: \\047caf\\351\\047}`;
  for (const command of [
    `printf '${insert}' | flotilla sql -`,
    `flotilla sql "$(printf '${insert}')"`,
  ])
    expect(await shellOf().run(command)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('is not in UTF-8'),
    });
  await shellOf().run(
    `flotilla sql "INSERT INTO encoded VALUE {'id': ?, 'v': ?}" --values '["a", {"S":"paid"}]'`,
  );
  expect([...(await itemsIn(client, 'encoded')).values()]).toEqual([item('a', 'paid')]);
});

test('sql reads a statement in the UTF-16 that Windows PowerShell writes', async () => {
  await archived('wide');
  const shell = shellOf();
  const text = "\ufeffINSERT INTO wide\r\nVALUE {'id': 'a', 'v': 'café'}\r\n";
  writeFileSync(shell.path('insert.sql'), text, 'utf16le');
  expect(await shell.run('flotilla sql - < insert.sql')).toMatchObject({ code: 0 });
  expect([...(await itemsIn(client, 'wide')).values()]).toEqual([item('a', 'café')]);
});

test('sql names a character that was pasted from a web page', async () => {
  const { stderr } = await shellOf().run(`flotilla sql "SELECT * FROM t WHERE a='é' AND b=‘x’"`);
  expect(stderr).toContain('it has the character "‘" (U+2018) outside straight quotes');
});
