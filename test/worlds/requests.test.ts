import { describe, expect, test } from 'vitest';
import { type ApiResponse, mayScanKeys } from '../../src/api/dynamodb/index.ts';
import type { Caller } from '../../src/api/policy/index.ts';
import type { ClusterRequest } from '../../src/cluster/node/index.ts';
import { RoutingTable } from '../../src/cluster/router/routing-table.ts';
import type { World } from '../../src/sim/index.ts';
import { turnCold } from '../support/cold.ts';
import { allow, callerWith, deny, EVERYTHING } from '../support/policies.ts';
import {
  callApi,
  createTable,
  formedWorld,
  keyOf,
  nodeOf,
  sendApi,
  statusOf,
} from '../support/world.ts';

const key = (pk: string) => ({ pk: { S: pk } });
const putOf = (pk: string, TableName = 'tab') => ({ TableName, Item: key(pk) });
const getOf = (pk: string) => ({ TableName: 'tab', Key: key(pk), ConsistentRead: true });
const transactionOf = (...puts: object[]) => ({ TransactItems: puts.map((Put) => ({ Put })) });
const batchOf = (...puts: ReturnType<typeof putOf>[]) => ({
  RequestItems: Object.fromEntries(
    puts.map(({ TableName, Item }) => [TableName, [{ PutRequest: { Item } }]]),
  ),
});

/** A cluster with the tables `tab` and `other`. `via` does not lead the group of the key `acme` in `tab`. */
async function cluster() {
  const forced = new Set<string>();
  const world = await formedWorld(1, { buggify: (site) => forced.has(site) });
  const { id } = await createTable(world, 'tab');
  await createTable(world, 'other');
  await world.run(3_000);
  await callApi(world, 'PutItem', putOf('acme'));
  const { hash } = keyOf('acme');
  const route = new RoutingTable(nodeOf(world, 'n1').map).route(id, hash);
  const leader = world.leader(route?.shard.group ?? 0)?.name as string;
  const [via, third] = world.others(leader) as [string, string];
  return { world, forced, leader, via, third };
}

function listed(world: World, via: string, filter = {}, caller?: Caller) {
  return world.settle(
    nodeOf(world, via).diagnostics.requests({ limit: 1_000, ...filter }, (map, table) =>
      mayScanKeys({ caller, source: undefined }, map, table),
    ),
  );
}

/** Looks a request up by the id of its response. Its waits never add up to more than its duration. */
async function explained(world: World, via: string, sent: Promise<ApiResponse>) {
  const { requestId: id } = (await world.settle(sent)) as { requestId?: string };
  expect(id).toBeDefined();
  const { requests } = await listed(world, via, { id });
  const request = requests.find(({ node }) => node === via) as ClusterRequest;
  expect(msOf(request)).toBeLessThanOrEqual(request.ms + request.waits.length);
  return request;
}

function msOf({ waits }: ClusterRequest, wanted?: string): number {
  return waits.reduce((sum, { cause, ms }) => sum + (cause === (wanted ?? cause) ? ms : 0), 0);
}

function expectCause(request: ClusterRequest, cause: string, node = '') {
  expect(msOf(request, cause), JSON.stringify(request)).toBeGreaterThan(0.85 * request.ms);
  expect(request.waits[0]?.text).toContain(node);
}

async function createIndexed(world: World, ...names: string[]) {
  const schemaOf = (AttributeName: string) => ({ AttributeName, KeyType: 'HASH' });
  await callApi(world, 'CreateTable', {
    TableName: 'indexed',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: ['pk', ...names].map((AttributeName) => ({
      AttributeName,
      AttributeType: AttributeName === 'n' ? 'N' : 'S',
    })),
    KeySchema: [schemaOf('pk')],
    GlobalSecondaryIndexes: [
      {
        IndexName: 'byState',
        KeySchema: names.map(schemaOf),
        Projection: { ProjectionType: 'ALL' },
      },
    ],
  });
  await world.run(3_000);
}

describe('[O10] the time of a request is attributed to', () => {
  test.each([
    ['PutItem', putOf('acme')],
    ['GetItem', getOf('acme')],
    [
      'ExecuteStatement',
      { Statement: "SELECT * FROM tab WHERE pk = 'acme'", ConsistentRead: true },
    ],
    ['BatchWriteItem', batchOf(putOf('free', 'other'), putOf('acme'))],
    ['TransactWriteItems', transactionOf(putOf('free', 'other'), putOf('acme'))],
    ['TransactGetItems', { TransactItems: [{ Get: { TableName: 'tab', Key: key('acme') } }] }],
  ])('a lock, with the table and the key that were locked, in %s', async (operation, input) => {
    const { world, forced, via, third } = await cluster();
    forced.add('router: a commit comes late');
    const changed = { TableName: 'tab', Item: { ...key('acme'), v: { S: 'new' } } };
    const others = Array.from({ length: 9 }, (_, i) => putOf(`k${i}`, 'other'));
    await callApi(world, 'TransactWriteItems', transactionOf(changed, ...others), third);
    const request = await explained(world, via, sendApi(world, operation, input, via));
    expect(request).toMatchObject({ kind: 'slow', operation, table: 'tab', key: key('acme') });
    expectCause(request, 'lock');
  });

  test('the leader, if it is lost and the write is retried', async () => {
    const { world, leader, via } = await cluster();
    world.isolate(leader);
    const request = await explained(world, via, sendApi(world, 'PutItem', putOf('acme'), via));
    expect(request.outcome).toBe('success');
    expectCause(request, 'leader');
    expect((await listed(world, via)).nodes).toContainEqual({
      name: leader,
      state: expect.stringMatching(/down|slow/),
    });
  });

  test.each(['leader', 'via'] as const)(
    'the log, if the followers are slow (%s)',
    async (asked) => {
      const made = await cluster();
      const { world, leader } = made;
      for (const name of world.others(leader)) world.machine(name).stallDisk(700);
      const sent = sendApi(world, 'PutItem', putOf('acme'), made[asked]);
      expectCause(await explained(world, made[asked], sent), 'log', leader);
    },
  );

  test('the disk, if it is slow to write, and only once for the parts of a batch', async () => {
    const { world, via } = await cluster();
    for (const machine of world.machines) machine.stallDisk(700);
    const tab = Array.from({ length: 25 }, (_, i) => ({ PutRequest: { Item: key(`k${i}`) } }));
    const sent = sendApi(world, 'BatchWriteItem', { RequestItems: { tab } }, via);
    const request = await explained(world, via, sent);
    expectCause(request, 'disk');
    expect(request.key).toBeUndefined();
  });

  test.each([
    ['GetItem', getOf('acme')],
    ['PutItem', putOf('acme')],
  ])('the disk, if %s waits for it to read', async (operation, input) => {
    const { world, via, leader } = await cluster();
    await turnCold(world);
    const reader = operation === 'GetItem' ? via : leader;
    world.machine(reader).limitCache(10_000, 600);
    const request = await explained(world, via, sendApi(world, operation, input, via));
    expectCause(request, 'disk', reader);
  });

  test('an index, which a read waits for, or which throttles a write', async () => {
    const { world, forced, via } = await cluster();
    await createIndexed(world, 'v');
    const v = { S: 'open' };
    const put = (pk: string) => ({ TableName: 'indexed', Item: { ...key(pk), v } });
    await callApi(world, 'PutItem', put('acme'), via);
    for (const machine of world.machines) machine.stallDisk(700);
    const query = {
      TableName: 'indexed',
      IndexName: 'byState',
      KeyConditionExpression: 'v = :v',
      ExpressionAttributeValues: { ':v': v },
    };
    const read = sendApi(world, 'Query', query, via);
    forced.add('node: a global index is behind');
    expect(await explained(world, via, sendApi(world, 'PutItem', put('acme'), via))).toMatchObject({
      kind: 'throttled',
      key: key('acme'),
      reason: expect.stringContaining('index byState has not taken in'),
    });
    const request = await explained(world, via, read);
    expect(request).toMatchObject({ table: 'indexed', index: 'byState', key: { v } });
    expectCause(request, 'index');
    const { requests } = await listed(world, via, { table: 'indexed', index: 'byState' });
    expect(requests.map(({ id }) => id)).toEqual([request.id]);
  });

  test('admission, if it waits behind others', async () => {
    const { world, via } = await cluster();
    for (const machine of world.machines) machine.stallDisk(900);
    const large = { TableName: 'tab', Item: { ...key('acme'), text: { S: 'x'.repeat(300_000) } } };
    const sent = Array.from({ length: 60 }, () => sendApi(world, 'PutItem', large, via));
    const request = await explained(world, via, sent.at(-1) as Promise<ApiResponse>);
    expectCause(request, 'admission');
  });
});

test('[O10] the rate of an access key names that key and its table, and no other request is kept', async () => {
  const { world, via, third } = await cluster();
  const caller = { ...callerWith('tenant', EVERYTHING), rate: 1 };
  const sent = Array.from({ length: 20 }, () =>
    sendApi(world, 'PutItem', putOf('acme'), via, { caller }),
  );
  await world.settle(Promise.all(sent));
  const { requests, more } = await listed(world, third, { limit: 5 });
  expect(more).toBe(14);
  expect(requests[0]).toMatchObject({
    kind: 'throttled',
    node: via,
    accessKey: 'tenant',
    table: 'tab',
    reason: expect.stringContaining('of the access key'),
  });
});

test('[O10] a batch that succeeds in part is listed with the table and the key that were throttled', async () => {
  const { world, forced, via } = await cluster();
  await createIndexed(world, 'v');
  const indexed = { TableName: 'indexed', Item: { ...key('acme'), v: { S: 'open' } } };
  await callApi(world, 'PutItem', indexed, via);
  forced.add('node: a global index is behind');
  const sent = sendApi(world, 'BatchWriteItem', batchOf(putOf('free'), indexed), via);
  expect(await explained(world, via, sent)).toMatchObject({
    kind: 'throttled',
    outcome: 'success',
    table: 'indexed',
    key: key('acme'),
  });
});

test('[O10] only a caller who could scan for a key sees it', async () => {
  const { world, via, third } = await cluster();
  await createIndexed(world, 'v', 'n');
  const failing = { ...putOf('SECRET'), ConditionExpression: 'attribute_exists(pk)' };
  await world.settle(sendApi(world, 'PutItem', failing, via));
  await world.settle(
    sendApi(world, 'PutItem', { TableName: 'tab', Item: { pk: { N: 'SECRET' } } }, via),
  );
  const ofIndex = { v: { S: 'SECRET\0' }, n: { N: '-1.5' } };
  const query = {
    TableName: 'indexed',
    IndexName: 'byState',
    KeyConditionExpression: 'v = :v and n = :n',
    ExpressionAttributeValues: { ':v': ofIndex.v, ':n': ofIndex.n },
  };
  for (let round = 0; round < 20; round++)
    await world.settle(
      Promise.all(Array.from({ length: 100 }, () => sendApi(world, 'Query', query, via))),
    );

  const only = (name: string, ...values: string[]) => ({
    'ForAllValues:StringEquals': { [`dynamodb:${name}`]: values },
  });
  const cases: [statements: object[], seesTable: boolean, seesIndex: boolean][] = [
    [[allow('Scan')], true, true],
    [[allow('Scan', 'tab')], true, false],
    [[allow('Scan', 'indexed')], false, false],
    [[allow('Scan', 'indexed/index/byState')], false, true],
    [[{ Effect: 'Allow', Action: 'flotilla:*', Resource: '*' }], false, false],
    [[allow('GetItem Query PutItem')], false, false],
    [[EVERYTHING, deny('Scan', 'tab')], false, true],
    [[allow('Scan', undefined, only('LeadingKeys', 'mine'))], false, false],
    [
      [
        EVERYTHING,
        deny('Scan', undefined, {
          'ForAnyValue:StringEquals': { 'dynamodb:LeadingKeys': ['SECRET'] },
        }),
      ],
      false,
      false,
    ],
    [[allow('Scan', undefined, only('Attributes', 'text'))], false, false],
    [[allow('Scan', undefined, only('Attributes', 'pk', 'v'))], true, false],
  ];
  for (const [statements, seesTable, seesIndex] of cases) {
    const found = await listed(world, third, {}, callerWith('viewer', ...statements));
    const keys = [found.requests[0]?.key, found.hotKeys[0]?.key];
    expect([found.requests.length, found.hotKeys.length]).toEqual([2, 1]);
    expect(keys, JSON.stringify(statements)).toEqual([
      seesTable ? key('SECRET') : undefined,
      seesIndex ? ofIndex : undefined,
    ]);
    if (!seesTable && !seesIndex) expect(JSON.stringify(found)).not.toMatch(/SECRET|534543524554/);
  }
  expect(JSON.stringify(await statusOf(world, third))).not.toMatch(/SECRET|534543524554/);
});

test('[O10] a long key of an index, which has only its hash, is left out', async () => {
  const { world, via, third } = await cluster();
  await createIndexed(world, 'v', 'n');
  // The short key is encoded in as many bytes as a hash has.
  const [long, short] = ['x'.repeat(600), 'x'.repeat(11)];
  const n = { N: '0' };
  const queries = [long, short].map((S) => ({
    TableName: 'indexed',
    IndexName: 'byState',
    KeyConditionExpression: 'v = :v and n = :n',
    ExpressionAttributeValues: { ':v': { S }, ':n': n },
  }));
  for (let round = 0; round < 30; round++)
    await world.settle(
      Promise.all(
        Array.from({ length: 100 }, (_, i) =>
          sendApi(world, 'Query', queries[i % 2] as object, via),
        ),
      ),
    );
  const { hotKeys } = await listed(world, third, {}, callerWith('viewer', allow('Scan')));
  expect(hotKeys.map((hot) => hot.key).sort()).toEqual([{ v: { S: short }, n }, undefined]);
  const segmentsOf = (found: typeof hotKeys) => found.map(({ segment }) => typeof segment);
  expect(segmentsOf(hotKeys)).toEqual(['number', 'number']);
  const watched = await listed(world, third, {}, callerWith('watcher', allow('ListTables')));
  expect(segmentsOf(watched.hotKeys)).toEqual(['undefined', 'undefined']);
});

test('[O10] the hashes of a vector index without a partition key need the right to scan its table', async () => {
  const { world } = await cluster();
  await callApi(world, 'UpdateTable', {
    TableName: 'tab',
    VectorIndexUpdates: [
      {
        Create: {
          IndexName: 'byShape',
          VectorAttribute: { AttributeName: 'shape' },
          Dimensions: 2,
          DistanceFunction: 'COSINE',
          Projection: { ProjectionType: 'KEYS_ONLY' },
        },
      },
    ],
  });
  await world.run(3_000);
  const { map } = nodeOf(world, 'n1');
  const id = map.tables.find(({ spec }) => spec.name === 'tab/byShape')?.id ?? 0;
  const mayScan = (table: string) =>
    mayScanKeys({ caller: callerWith(table, allow('Scan', table)), source: undefined }, map, id);
  expect([mayScan('tab'), mayScan('other')]).toEqual([true, false]);
});

test('[O10] a cancelled transaction names the item whose condition has failed', async () => {
  const { world, via } = await cluster();
  const failing = { ...putOf('absent', 'other'), ConditionExpression: 'attribute_exists(pk)' };
  const transaction = transactionOf(putOf('acme'), failing, putOf('last'));
  expect(
    await explained(world, via, sendApi(world, 'TransactWriteItems', transaction, via)),
  ).toMatchObject({ kind: 'failed', table: 'other', key: key('absent') });
});

test('[O10] a refused Query is listed under its global index, or its table if that lacks it', async () => {
  const { world, via } = await cluster();
  await createIndexed(world, 'v');
  const placeOf = async (IndexName: string) => {
    const wrongKey = {
      KeyConditionExpression: 'w = :w',
      ExpressionAttributeValues: { ':w': { S: 'w' } },
    };
    const sent = sendApi(world, 'Query', { TableName: 'indexed', IndexName, ...wrongKey }, via);
    const { table, index } = await explained(world, via, sent);
    return [table, index];
  };
  expect(await placeOf('byState')).toEqual(['indexed', 'byState']);
  expect(await placeOf('missing')).toEqual(['indexed', undefined]);
});

describe('[O10] a batch or a transaction is listed under the table of its refused member', () => {
  const good = [putOf('first'), putOf('last', 'third')] as const;
  const bad = { TableName: 'other', Item: { pk: { N: '1' } } as never };
  const malformed = { TableName: 'other', Item: { pk: { N: 'x' } } as never };
  const around = (put: ReturnType<typeof putOf>) => [good[0], put, good[1]];
  const gets = around(bad).map(({ TableName, Item: Key }) => ({ TableName, Key }));
  const getsOf = (Keys: object[]) => ({
    RequestItems: { tab: { Keys: [key('a')] }, other: { Keys }, third: { Keys: [key('a')] } },
  });
  const statementsOf = (table: string) => ({
    TransactStatements: ['tab', table, 'third'].map((name) => ({
      Statement: `INSERT INTO ${name} VALUE {'pk': 'a'}`,
    })),
  });
  const denied = around(putOf('denied', 'other'));
  const caller = callerWith('shop', EVERYTHING, deny('*', 'other'));

  test.each([
    ['a key of a batch of writes', 'BatchWriteItem', batchOf(...around(bad)), 'other'],
    ['a key of a batch of reads', 'BatchGetItem', getsOf([bad.Item]), 'other'],
    ['a duplicate', 'BatchGetItem', getsOf([key('a'), key('a')]), 'other'],
    ['a key of a transaction', 'TransactWriteItems', transactionOf(...around(bad)), 'other'],
    [
      'a key of a read',
      'TransactGetItems',
      { TransactItems: gets.map((Get) => ({ Get })) },
      'other',
    ],
    ['an item of a batch', 'BatchWriteItem', batchOf(...around(malformed)), 'other'],
    [
      'an item of a transaction',
      'TransactWriteItems',
      transactionOf(...around(malformed)),
      'other',
    ],
    ['a value of a batch of reads', 'BatchGetItem', getsOf([malformed.Item]), 'other'],
    ['a denied batch', 'BatchWriteItem', batchOf(...denied), 'other'],
    ['a denied transaction', 'TransactWriteItems', transactionOf(...denied), 'other'],
    ['a denied statement', 'ExecuteTransaction', statementsOf('other'), 'other'],
    ['a missing table', 'BatchWriteItem', batchOf(...around(putOf('a', 'missing'))), undefined],
    ['the missing table of a statement', 'ExecuteTransaction', statementsOf('missing'), undefined],
  ])('%s', async (name, operation, body, table) => {
    const { world, via } = await cluster();
    await createTable(world, 'third');
    await world.run(3_000);
    const sent = sendApi(world, operation, body, via, name.includes('denied') ? { caller } : {});
    const request = await explained(world, via, sent);
    expect([request.kind, request.table]).toEqual(['failed', table]);
  });
});
