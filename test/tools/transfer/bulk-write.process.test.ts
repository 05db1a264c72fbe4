import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { adminFor } from '../../../src/cli/client/connection-flags.ts';
import { sql } from '../../../src/cli/tables/sql.ts';
import { type Cluster, startCluster } from '../../../src/index.ts';
import { type ApiClient, BatchWriter, putOf } from '../../../src/tools/client/index.ts';
import { outputOf } from '../../cli/commands.ts';
import {
  type ClusterNode,
  FlotillaProcess,
  isReadyAt,
  ProcessCluster,
  until,
} from '../../process/processes.ts';
import { blockWith } from '../../support/manual.ts';
import { clientOf, type Handling, proxyTo, Shell, type Typed } from './support.ts';

const S = (text: string) => ({ S: text });
const N = (n: number) => ({ N: String(n) });
const keyOf = (i: number) => ({ pk: S(`${i % 2 === 0 ? 'acme' : 'other'}#${i % 10}`), sk: N(i) });
const indexOn = (IndexName: string, ProjectionType: string, ...names: string[]) => ({
  IndexName,
  KeySchema: names.map((AttributeName, i) => ({ AttributeName, KeyType: i ? 'RANGE' : 'HASH' })),
  Projection: { ProjectionType },
});

async function fill(client: ApiClient, name: string, count: number, more = (_: number) => ({})) {
  await client.call('CreateTable', {
    TableName: name,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: indexOn('', '', 'pk', 'sk').KeySchema,
    AttributeDefinitions: ['pk', 'sk', 'state', 'team', 'day'].map((AttributeName) => ({
      AttributeName,
      AttributeType: AttributeName === 'sk' ? 'N' : 'S',
    })),
    GlobalSecondaryIndexes: [
      indexOn('by-state', 'KEYS_ONLY', 'state'),
      indexOn('by-team', 'ALL', 'team', 'day'),
    ],
  });
  await until('the table is active', async () =>
    JSON.stringify(await client.call('DescribeTable', { TableName: name })).includes(
      '"TableStatus":"ACTIVE"',
    ),
  );
  const items = Array.from({ length: count }, (_, i) => ({ ...keyOf(i), n: N(0), ...more(i) }));
  await new BatchWriter(client, name).write(items.map((item) => putOf(JSON.stringify(item))));
}

async function itemsOf(client: ApiClient, TableName: string): Promise<Typed[]> {
  const items: Typed[] = [];
  for await (const page of client.pages<{ Items: Typed[] }>('Scan', {
    TableName,
    ConsistentRead: true,
  }))
    items.push(...page.Items);
  return items.sort((a, b) => Object(a['sk']).N - Object(b['sk']).N);
}

describe('in one process', () => {
  let cluster: Cluster;
  let client: ApiClient;
  let endpoint: string;
  let tables = 0;
  const ONCE = 'SET n = n + 1 SET done = true WHERE done IS MISSING';

  beforeAll(async () => {
    const Condition = { 'ForAllValues:StringLike': { 'dynamodb:LeadingKeys': 'acme#*' } };
    const Action = ['Query', 'BatchGetItem', 'PartiQLDelete'].map((name) => `dynamodb:${name}`);
    const Statement = [
      { Effect: 'Allow', Action, Resource: '*', Condition },
      { Effect: 'Allow', Action: 'dynamodb:DescribeTable', Resource: '*' },
    ];
    cluster = await startCluster({
      nodes: 1,
      keys: { acme: { Version: '2012-10-17', Statement } },
    });
    ({ endpoint } = cluster.clientConfig);
    client = clientOf({ endpoint });
  });
  afterAll(async () => {
    client.close();
    await cluster.stop();
  });

  /** A new table, which statements call `$T`. */
  async function scene(count: number, more?: (i: number) => object) {
    const name = `table${tables++}`;
    await fill(client, name, count, more);
    const shell = new Shell({ FLOTILLA_ENDPOINT: endpoint });
    const state = shell.path('state.json');
    const run = (text: string, flags: object = {}, at = endpoint) => {
      const common = { endpoint: at, admin: adminFor({ endpoint: at }), patience: 10_000, state };
      return outputOf(() => sql(text.replace('$T', name), { ...common, format: 'grid', ...flags }));
    };
    const write = async (text: string, flags: object = {}, at = endpoint) => {
      const { stdout, stderr, code } = await run(text, { yes: true, json: true, ...flags }, at);
      return { ...JSON.parse(stdout || '{}'), stderr, code };
    };
    const put = (Item: object) => client.call('PutItem', { TableName: name, Item });
    return { name, shell, state, run, write, put, items: () => itemsOf(client, name) };
  }

  /** A proxy that treats the batches of statements by their numbers, from 1 on. */
  function batchesThrough(handle: (count: number, input: Typed) => Handling | Promise<Handling>) {
    let count = 0;
    return proxyTo(endpoint, (operation, input) =>
      operation === 'BatchExecuteStatement' ? handle(++count, input) : 'pass',
    );
  }

  test('[M7] a preview counts by the key, an index or a Scan, and writes nothing', async () => {
    const { run, items } = await scene(40, (i) => ({
      state: S(i < 10 ? 'old' : 'new'),
      team: S('a'),
      'a "b".c': { L: [{ M: { d: N(i) } }] },
      ...(i < 30 && { day: S(`2026-${i + 10}`) }),
    }));
    const before = await items();
    for (const [statement, count, way] of [
      ['DELETE FROM $T', 40, 'a Scan'],
      ["DELETE FROM $T WHERE begins_with(pk, 'acme#') AND 1 = 1", 20, 'a Scan'],
      ['DELETE FROM $T WHERE "a ""b"".c"[0].d IN [1, 2] OR 1 = 2', 2, 'a Scan'],
      ["DELETE FROM $T WHERE pk = 'acme#0' AND 10 < sk AND sk <> 20 AND n = 0", 1, 'the key'],
      ["DELETE FROM $T WHERE pk IN ['acme#0', 'acme#2', 'acme#0', '', 7]", 8, 'the key'],
      ["DELETE FROM $T WHERE pk = 'acme#0' AND n = 1 OR pk = 'acme#2' AND n = 0", 4, 'the key'],
      ["DELETE FROM $T WHERE pk = 'acme#0' AND sk > 'text'", 0, 'the key'],
      ["DELETE FROM $T WHERE state = 'old' AND sk > 4", 5, 'the index by-state'],
      ["DELETE FROM $T WHERE state = 'old' AND n = 0", 10, 'a Scan'],
      ["DELETE FROM $T WHERE team = 'a'", 40, 'a Scan'],
      ["DELETE FROM $T WHERE team = 'a' AND day < '2026-20'", 10, 'a Scan'],
      ["DELETE FROM $T WHERE team = 'a' AND day > '2026-20' AND n = 0", 19, 'the index by-team'],
      ["UPDATE $T SET day = '3' WHERE team = 'a' AND day > '2026-20'", 19, 'a Scan'],
      ["UPDATE $T SET state = 'new' WHERE state IN ['old', 'new']", 40, 'a Scan'],
      ["UPDATE $T SET state = 'new' WHERE state = 'old'", 10, 'the index by-state'],
    ] as const) {
      const { stdout, stderr, code } = await run(statement);
      const lines = stdout.trim().split('\n');
      expect(lines.at(-1), statement + stderr).toMatch(
        new RegExp(`^${count} items? to be .* by ${way}$`),
      );
      expect([lines.length, code]).toEqual(count > 0 ? [2 + Math.min(count, 5), 1] : [1, 0]);
    }
    expect(await items()).toEqual(before);
  });

  test('a whole key needs no --yes, and what cannot be done is refused before any write', async () => {
    const { run, write, items } = await scene(4);
    const one = await run(
      "UPDATE $T SET n = n + 1 WHERE pk = 'acme#0' AND sk = 0 RETURNING MODIFIED NEW *",
    );
    expect([one.stdout, one.code]).toEqual(['n\n1\n', 0]);
    const before = await items();
    for (const [statement, flags, message] of [
      ['UPDATE $T SET n = n + 1', {}, 'SET done = true WHERE done IS MISSING'],
      ['UPDATE $T SET sk = 1', {}, 'sk is a part of the key'],
      ['DELETE FROM $T RETURNING ALL OLD *', {}, 'RETURNING needs the whole key'],
      ['DELETE FROM $T', { limit: 1 }, '--limit'],
      ['DELETE FROM $T', { state: '/dev/null/state' }, '/dev/null/state'],
    ] as const)
      expect(await write(statement, flags)).toEqual({
        code: 1,
        stderr: expect.stringContaining(message),
      });
    expect(await items()).toEqual(before);
  });

  test('[M7] an index that lags hides no item', async () => {
    const { name, write, put, items } = await scene(10, () => ({ state: S('old') }));
    const fault = await cluster.addFault({ fault: 'index-lag', table: name });
    await put({ ...keyOf(10), state: S('old') });
    const waiting = await proxyTo(endpoint, (operation) => {
      // The index stays behind for a while after the first read has arrived.
      if (operation === 'FlotillaQueryIndex') void put(keyOf(11)).then(() => fault.remove());
      return 'pass';
    });
    expect(await write("DELETE FROM $T WHERE state = 'old'", {}, waiting)).toMatchObject({
      deleted: 11,
      code: 0,
    });

    await cluster.addFault({ fault: 'index-lag', table: name });
    await put({ ...keyOf(12), state: S('old') });
    const likeAws = await proxyTo(endpoint, (operation) =>
      operation.startsWith('Flotilla') ? { error: 'UnknownOperationException' } : 'pass',
    );
    expect(await write("DELETE FROM $T WHERE state = 'old'", {}, likeAws)).toMatchObject({
      deleted: 1,
      code: 0,
    });
    expect(await items()).toEqual([keyOf(11)]);
  });

  test('[M7] an item that has stopped matching is left alone, a deleted one stays away, and one that fails is named', async () => {
    const large = { text: S('x'.repeat(400 * 1024 - 40)) };
    const { name, write, put, items } = await scene(8, (i) => (i >= 6 ? large : {}));
    let changing: Promise<unknown> | undefined;
    const proxy = await batchesThrough(async () => {
      changing ??= Promise.all([
        put({ ...keyOf(0), region: S('us') }),
        client.call('DeleteItem', { TableName: name, Key: keyOf(1) }),
      ]);
      return changing.then(() => 'pass');
    });
    const values = [S('eu'.repeat(50))];
    const result = await write(
      'UPDATE $T SET region = ? WHERE region IS MISSING',
      { values },
      proxy,
    );
    expect(result).toMatchObject({ updated: 4, skipped: 2, failed: 2, code: 1 });
    expect(result.stderr).toContain(`not updated: ${JSON.stringify(keyOf(6))}: Item size`);
    const regions = [S('us'), ...Array(4).fill(values[0]), undefined, undefined];
    expect((await items()).map((item) => item['region'])).toEqual(regions);
  });

  test.each(['disconnect', 'server-error', 'throttle'] as const)(
    '[M7] the counts are exact with the fault %s, where a retry runs again as in DynamoDB',
    async (fault) => {
      const { name, write, items } = await scene(100);
      const when = fault === 'throttle' ? {} : { when: 'after' as const };
      const rule = { fault, table: name, operation: 'BatchExecuteStatement', times: 3, ...when };
      const added = await cluster.addFault(rule);
      expect(await write(`UPDATE $T ${ONCE}`)).toMatchObject({ updated: 100, skipped: 0, code: 0 });
      expect(added.hits).toBe(3);
      expect((await items()).map(({ n }) => n)).toEqual(Array(100).fill(N(1)));
    },
  );

  test.each([
    [`UPDATE $T ${ONCE}`, { updated: 300 }, 300],
    ['UPDATE $T SET n = 1', { updated: 300 }, 300],
    ['DELETE FROM $T WHERE n = 0', { deleted: 300 }, 0],
  ])('[M7] %s resumes after Ctrl-C with exact counts', async (statement, counts, left) => {
    const { name, write, state, items } = await scene(300);
    await cluster.addFault({ fault: 'short-page', table: name, operation: 'Scan', times: 20 });
    const before = process.listeners('SIGINT');
    const interrupt = async () =>
      process.listeners('SIGINT').find((one) => !before.includes(one))?.('SIGINT');
    const proxy = await batchesThrough((count, input) =>
      count === 10 ? { input, beforeLoss: interrupt } : 'pass',
    );
    expect(await write(statement, {}, proxy)).toEqual({
      code: 1,
      stderr: expect.stringContaining('interrupted; the same command resumes'),
    });
    expect((await write('DELETE FROM $T')).stderr).toContain('belongs to another statement');
    const stderr = expect.stringContaining('resuming');
    expect(await write(statement, {}, proxy)).toMatchObject({
      ...counts,
      skipped: 0,
      stderr,
      code: 0,
    });
    expect((await items()).map(({ n }) => n)).toEqual(Array(left).fill(N(1)));
    expect(existsSync(state)).toBe(false);
  });

  test('[M7] a typing mistake that matches all items or none is refused', async () => {
    const { write, items } = await scene(10, (i) => (i === 9 ? { region: S('eu') } : {}));
    for (const [where, message] of [
      ['region <> "eu"', 'an attribute "eu"'],
      ['begins_with(pk, "acme#")', 'an attribute "acme#"'],
      ["regoin <> 'eu'", 'an attribute "regoin"'],
      ["pk = 'other#9' AND NOT (n = 1 OR regoin IN ['eu'])", 'an attribute "regoin"'],
      ['constructor IS MISSING', 'an attribute "constructor"'],
      ["'region' <> 'eu'", 'names no attribute'],
      ["n = 1 OR 'region' IS NOT MISSING", 'names no attribute'],
    ])
      expect(await write(`DELETE FROM $T WHERE ${where}`), where).toEqual({
        code: 1,
        stderr: expect.stringContaining(String(message)),
      });
    expect(await items()).toHaveLength(10);
    expect(await write("DELETE FROM $T WHERE region <> 'eu'")).toMatchObject({ deleted: 9 });
    const meant = await write('DELETE FROM $T WHERE keep IS MISSING', { allowAbsent: true });
    expect(meant).toMatchObject({ deleted: 1, code: 0 });
    expect(await write("DELETE FROM $T WHERE region <> 'eu'")).toMatchObject({ code: 0 });
  });

  test.each([
    ['an old file', { time: 0 }],
    ['the file of another endpoint', { endpoint: 'http://127.0.0.1:1' }],
  ])('[M7] %s hides no item', async (_, change) => {
    const { write, state, items } = await scene(4);
    const statement = 'UPDATE $T SET n = 1';
    await write(statement, {}, await batchesThrough(() => ({ error: 'AccessDeniedException' })));
    const saved = JSON.parse(readFileSync(state, 'utf8'));
    const atEnd = { cursors: saved.cursors.map(() => 'end'), open: [] };
    writeFileSync(state, JSON.stringify({ ...saved, ...atEnd, endpoint, ...change }));
    expect(await write(statement)).toMatchObject({ updated: 4, code: 0 });
    expect((await items()).map(({ n }) => n)).toEqual(Array(4).fill(N(1)));
  });

  test('[M7] an item that has stopped matching during an interruption is not counted as deleted', async () => {
    const { write, put, items } = await scene(1);
    const statement = 'DELETE FROM $T WHERE n = 0';
    await write(statement, {}, await batchesThrough(() => ({ error: 'AccessDeniedException' })));
    await put({ ...keyOf(0), n: N(1) });
    expect(await write(statement)).toMatchObject({ deleted: 0, skipped: 1, code: 0 });
    expect(await items()).toHaveLength(1);
  });

  test('a table that is deleted meanwhile ends the command', async () => {
    const { name, write } = await scene(1);
    const proxy = await batchesThrough(async () => {
      await client.call('DeleteTable', { TableName: name });
      return 'pass' as const;
    });
    const result = await write('DELETE FROM $T', {}, proxy);
    expect(result).toEqual({ code: 1, stderr: expect.stringContaining('deleted meanwhile') });
  });

  test('--max-units makes pages and batches small', async () => {
    const { write } = await scene(6);
    const sizes: unknown[] = [];
    const proxy = await proxyTo(endpoint, (_, { Limit, Statements }) => {
      sizes.push(Limit ?? Object(Statements).length ?? 0);
      return 'pass';
    });
    const statement = "DELETE FROM $T WHERE pk IN ['acme#0', 'acme#2']";
    expect(await write(statement, { maxUnits: 100 }, proxy)).toMatchObject({ deleted: 2 });
    expect(sizes.filter(Boolean).slice(0, 3)).toEqual([1, 1, 1]);
  });

  test('a key that is limited to its partitions erases them, and cannot scan', async () => {
    const { write, items } = await scene(20);
    vi.stubEnv('AWS_ACCESS_KEY_ID', 'acme');
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'acme');
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(await write("DELETE FROM $T WHERE pk IN ['acme#0', 'acme#2']")).toMatchObject({
      deleted: 4,
      code: 0,
    });
    for (const where of ["begins_with(pk, 'acme#')", "pk = 'other#1'"])
      expect(await write(`DELETE FROM $T WHERE ${where}`)).toEqual({
        code: 1,
        stderr: expect.stringContaining('AccessDenied'),
      });
    expect(await items()).toHaveLength(16);
  });

  test('[M7] the printed undo reverses the statement, and no write of a client', async () => {
    const { name, shell, write, put, items } = await scene(6, (i) =>
      i === 0 ? { region: S("it's") } : {},
    );
    const on = {
      TableName: name,
      PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
    };
    await until('the table can be restored', async () =>
      JSON.stringify(await client.call('UpdateContinuousBackups', on)).includes('LatestRestorable'),
    );
    const before = await items();
    const ofClient = [0, 1, 6].map((i) => ({ ...keyOf(i), n: N(7), region: S("it's") }));
    const proxy = await batchesThrough(async () =>
      Promise.all(ofClient.map(put)).then(() => 'pass'),
    );
    const statement = 'UPDATE $T\nSET region = ? WHERE "region" IS MISSING';
    const { undo } = await write(statement, { values: [S("it's")] }, proxy);
    const { stdout, code } = await shell.run(`${undo} --yes`);
    expect([stdout, code]).toEqual([expect.stringContaining('4 items put back, 1 changed'), 1]);
    expect(await items()).toEqual([...ofClient.slice(0, 2), ...before.slice(2), ofClient[2]]);
  });
});

test('[M7] the recipes of the manual are exact on three nodes with keys, beside a client, although a node and the command are killed', async () => {
  const cluster = await ProcessCluster.create(3);
  onTestFinished(() => cluster.stop());
  const [first, , third] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const endpoint = `http://127.0.0.1:${first.httpPort}`;
  const master = `${dirname(first.directory)}/master.key`;
  await new FlotillaProcess(['keys', 'master', master]).finished;
  cluster.nodeArguments = ['--auth', '--master-key', master];
  for (const node of cluster.nodes) cluster.startNode(node);
  await until('the cluster is ready', () => isReadyAt(endpoint));
  const create = ['keys', 'create', 'app', '--policy', 'read-write', '--json'];
  let created = '';
  await until('there is a key', async () => {
    const asRoot = new FlotillaProcess([...create, '--endpoint', endpoint, '--master-key', master]);
    created = (await asRoot.finished).stdout;
    return created !== '';
  });
  const credentials = JSON.parse(created);
  const client = clientOf({ endpoint, credentials });
  onTestFinished(() => client.close());
  await Promise.all(['orders', 'readings'].map((name) => fill(client, name, 1_000)));
  const shell = new Shell({
    FLOTILLA_ENDPOINT: endpoint,
    AWS_ACCESS_KEY_ID: credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
  });
  let [writes, isWriting] = [0, true];
  const writing = (async () => {
    for (; isWriting; writes++) {
      const add = { UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': N(1) } };
      await client.call('UpdateItem', { TableName: 'orders', Key: keyOf(writes % 1_000), ...add });
    }
  })();
  const filled = async () => (await itemsOf(client, 'orders')).filter(({ region }) => region);

  const recipe = blockWith('many-items.md', 'flotilla sql "UPDATE').trim();
  const slow = shell.start(`exec ${recipe} --max-units 50`);
  await until('the update has begun', async () => (await filled()).length > 0);
  await Promise.all([slow.end('SIGKILL'), cluster.process(third).end('SIGKILL')]);
  const resumed = await shell.run(`${recipe}\n${blockWith('many-items.md', '--values')}`);
  isWriting = false;
  await writing;
  expect(resumed).toMatchObject({
    code: 0,
    stdout: '1000 items updated\n500 items deleted\n0 items to be deleted, found by a Scan\n',
    stderr: expect.stringContaining('resuming'),
  });
  const orders = await filled();
  expect(orders).toHaveLength(1_000);
  expect(orders.reduce((sum, { n }) => sum + Number(Object(n).N), 0)).toBe(writes);
  expect(await itemsOf(client, 'readings')).toHaveLength(500);
  expect(readdirSync(shell.directory)).toEqual([]);
});
