import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { zstdDecompressSync } from 'node:zlib';
import { parquetReadObjects } from 'hyparquet';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Cluster, startCluster } from '../../../src/index.ts';
import type { ApiClient } from '../../../src/tools/client/index.ts';
import { until } from '../../process/processes.ts';
import { EVERY_TYPE } from '../formats/samples.ts';
import { clientOf, itemsIn, messagesIn, proxyTo, Shell, type Typed } from './support.ts';

let cluster: Cluster;
let client: ApiClient;
let endpoint: string;

beforeAll(async () => {
  const Statement = [
    { Effect: 'Allow', Action: ['dynamodb:Scan', 'dynamodb:Describe*'], Resource: '*' },
  ];
  cluster = await startCluster({
    nodes: 1,
    keys: { scanner: { Version: '2012-10-17', Statement } },
  });
  ({ endpoint } = cluster.clientConfig);
  client = clientOf({ endpoint });
});
afterAll(async () => {
  client.close();
  await cluster.stop();
});

const shellOf = (more = {}) => new Shell({ FLOTILLA_ENDPOINT: endpoint, ...more });
const item = (id: string, v: string) => ({ id: { S: id }, v: { S: v } });
const put = (TableName: string, ...items: readonly Typed[]) =>
  Promise.all(items.map((Item) => client.call('PutItem', { TableName, Item })));
const recover = (TableName: string, PointInTimeRecoveryEnabled: boolean) =>
  client.call('UpdateContinuousBackups', {
    TableName,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled },
  });

async function create(TableName: string, ...items: readonly Typed[]): Promise<void> {
  await client.call('CreateTable', {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  });
  await put(TableName, ...items);
}

/** The rows of each file of a feed, as `ID=V`, or as `ID` for a deleted item. */
async function filesIn(directory: string): Promise<string[][]> {
  const compressors = { ZSTD: (input: Uint8Array) => zstdDecompressSync(input) };
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.parquet'),
  );
  return Promise.all(
    names.sort().map(async (name) => {
      const file = new Uint8Array(readFileSync(`${directory}/${name}`)).buffer;
      const rows = await parquetReadObjects({ file, compressors });
      return rows.map(({ id, v, _deleted }) => (_deleted ? id : `${id}=${v}`)).sort();
    }),
  );
}

test('[M8] an export is of one instant, takes a time and a filter, and comes back from Parquet', async () => {
  const large = Array.from({ length: 12 }, (_, i) => item(`${i}`, `${i % 10}`.repeat(400_000)));
  await create('instant', EVERY_TYPE, item('a', 'old'), ...large);
  const before = await itemsIn(client, 'instant');
  await recover('instant', true);
  let requests = 0;
  const proxy = await proxyTo(endpoint, async (operation, input) => {
    if (operation !== 'FlotillaListChanges') return 'pass';
    if (requests++ === 0)
      return {
        error: 'PointInTimeRecoveryUnavailableException',
        message: 'Point in time recovery is still being prepared',
      };
    if (input['NextToken'])
      await put('instant', ...[...before.keys()].map((id) => item(id, 'new')));
    return 'pass';
  });
  const shell = shellOf();
  const done = await shell.run(
    `flotilla export instant --output all.parquet --json --endpoint ${proxy}`,
  );
  const { to, items } = JSON.parse(done.stdout);
  expect(items).toBe(14);
  expect((await itemsIn(client, 'instant')).get('a')).toEqual(item('a', 'new'));
  await shell.run('flotilla import - --table copy --create id < all.parquet');
  expect(await itemsIn(client, 'copy')).toEqual(before);

  const one = `--format jsonl --key 'id = :id' --values '{":id": "a"}'`;
  const [past, scanned] = await Promise.all(
    [`--to ${to}`, '--scan'].map((flag) => shell.run(`flotilla export instant ${one} ${flag}`)),
  );
  expect(past).toMatchObject({
    stdout: '{"id":"a","v":"old"}\n',
    stderr: expect.stringContaining(`1 item as of ${to}`),
  });
  expect(scanned).toMatchObject({
    stdout: '{"id":"a","v":"new"}\n',
    stderr: expect.not.stringContaining('as of'),
  });
});

test('[M8] without the right or the operation, an export says that it is a Scan, and a feed fails', async () => {
  await create('scanned', item('a', 'x'), item('b', 'y'));
  await recover('scanned', true);
  const refusing = (error: string, message: string) =>
    proxyTo(endpoint, (operation) =>
      operation.startsWith('Flotilla') ? { error, message } : 'pass',
    );
  const ofOldNode = "Value null at 'exportFromTime' failed to satisfy constraint";
  const cases = [
    [
      { AWS_ACCESS_KEY_ID: 'scanner', AWS_SECRET_ACCESS_KEY: 'scanner' },
      'dynamodb:ExportTableToPointInTime',
    ],
    [
      { FLOTILLA_ENDPOINT: await refusing('UnknownOperationException', '') },
      'a cluster of Flotilla',
    ],
    [{ FLOTILLA_ENDPOINT: await refusing('ValidationException', ofOldNode) }, 'level 12'],
  ] as const;
  for (const [variables, reason] of cases) {
    const shell = shellOf(variables);
    const [scan, feed] = await Promise.all([
      shell.run(`flotilla export scanned --format jsonl --filter 'v = :v' --values '{":v": "y"}'`),
      shell.run('flotilla export scanned --feed feed'),
    ]);
    expect(scan).toMatchObject({ code: 0, stdout: '{"id":"b","v":"y"}\n' });
    expect(messagesIn(scan)).toMatch(new RegExp(`is a Scan, and not of one instant: .*${reason}`));
    expect(feed).toMatchObject({ code: 1, stderr: expect.stringContaining(reason) });
    expect(await filesIn(shell.path('feed'))).toEqual([]);
  }
});

test('[M9] a feed follows its filter through kills and overlapping runs, and refuses a gap', async () => {
  await create(
    'fed',
    item('leaves', 'in'),
    item('enters', 'out'),
    item('deleted', 'in'),
    item('outside', 'out'),
  );
  await recover('fed', true);
  const shell = shellOf();
  const feed = shell.path('feed');
  const command = `flotilla export fed --feed feed --filter 'begins_with(v, :v)' --values '{":v": "in"}'`;
  expect(await shell.run(command)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^exported 2 items as of .* to feed.00000001.parquet/),
  });
  // This is what a kill between the commit and the move of the file leaves.
  renameSync(`${feed}/00000001.parquet`, `${feed}/_runs/00000001/data`);
  await put('fed', item('leaves', 'out'), item('enters', 'in'), item('outside', 'out2'));
  await client.call('DeleteItem', { TableName: 'fed', Key: { id: { S: 'deleted' } } });

  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  let held = 0;
  const slow = await proxyTo(endpoint, async (operation) => {
    if (operation === 'FlotillaListChanges' && ++held <= 2) await released;
    return 'pass' as const;
  });
  const start = () => shell.start(`exec ${command} --endpoint ${slow}`);
  const [killed, late] = [start(), start()];
  await until('both runs have begun', () => held >= 2);
  await killed.end('SIGKILL');
  const first = ['deleted=in', 'leaves=in'];
  expect(await filesIn(feed)).toEqual([first]);
  expect(await shell.run(command)).toMatchObject({ code: 0 });
  await put('fed', item('enters', 'in2'));
  release();
  expect(await late.finished).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('another run'),
  });
  expect(await shell.run(command)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('exported 0 changes'),
  });
  const files = [first, ['deleted', 'enters=in', 'leaves'], ['enters=in2']];
  expect(await filesIn(feed)).toEqual(files);
  expect(readdirSync(`${feed}/_runs`)).toEqual(['00000001', '00000002', '00000003', '00000004']);

  const refuses = async (words: string, reason: RegExp) =>
    expect(await shell.run(words)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(reason),
    });
  mkdirSync(shell.path('bare'));
  cpSync(`${feed}/00000001.parquet`, shell.path('bare/00000001.parquet'));
  cpSync(feed, shell.path('torn'), {
    recursive: true,
    filter: (path) => !/_runs.0+[34]/.test(path),
  });
  await refuses(
    command.replace('feed feed', 'feed torn'),
    /00000003.parquet, which none of its runs/,
  );
  await recover('fed', false);
  await Promise.all([
    refuses('flotilla export fed --feed feed', /has the settings .*begins_with/),
    refuses('flotilla export fed --feed bare', /none of its runs/),
    refuses('flotilla import bare --table fed --overwrite', /only full exports/),
    refuses(command, /cannot continue from .*begin a new feed.*not enabled/),
  ]);
  await until('there is a new archive', async () =>
    JSON.stringify(await recover('fed', true)).includes('LatestRestorable'),
  );
  await refuses(command, /cannot continue from .*begin a new feed.*lacks a part/);
  await client.call('DeleteTable', { TableName: 'fed' });
  await until('the table is gone', async () => !(await client.tableNames()).includes('fed'));
  await create('fed');
  await refuses(command, /another table, or of a deleted one: begin a new feed/);
  expect(await filesIn(feed)).toEqual(files);
});
