// Where the test kit and the API must behave as DynamoDB does.
import { deflateSync } from 'node:zlib';
import { afterAll, afterEach, describe, expect, test } from 'vitest';
import { startCluster } from '../../../src/index.ts';
import { type Body, clientOf, DAYS, indexOn, raw, TABLES } from './scene.ts';

const TableName = 'Logs';
const LOGS = {
  ...TABLES[1],
  TableName,
  AttributeDefinitions: Object.entries({ ship: 'S', day: 'N', wind: 'N' }).map(
    ([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }),
  ),
  LocalSecondaryIndexes: [
    {
      IndexName: 'by-wind',
      KeySchema: [
        { AttributeName: 'ship', KeyType: 'HASH' },
        { AttributeName: 'wind', KeyType: 'RANGE' },
      ],
      Projection: { ProjectionType: 'KEYS_ONLY' },
    },
  ],
};
const key = (day: number) => ({ ship: 'vasa', day });
const cluster = await startCluster({
  nodes: 1,
  tables: [LOGS],
  items: { Logs: DAYS.map((day) => ({ ...key(day), wind: 10 - day, note: 'calm' })) },
});
const db = clientOf(cluster.clientConfig, 1);
afterEach(() => cluster.reset());
afterAll(() => cluster.stop());

const select = (day: number) => ({
  Statement: `SELECT * FROM Logs WHERE ship = 'vasa' AND "day" = ?`,
  Parameters: [day],
});
const windOf = async (day: number) =>
  (await db.get({ TableName, Key: key(day), ConsistentRead: true })).Item?.['wind'];
const messageOf = async (operation: string, input: object) =>
  (await raw(cluster, operation, { TableName, ...input })).message;

describe('throttle on one key', () => {
  const puts = [1, 2].map((day) => ({ Item: { ...key(day), wind: 0 } }));

  test('leaves only that member of a batch undone', async () => {
    await cluster.addFault({ fault: 'throttle', key: key(1), times: 3 });
    const Logs = puts.map((PutRequest) => ({ PutRequest }));
    expect((await db.batchWrite({ RequestItems: { Logs } })).UnprocessedItems).toEqual({
      Logs: [Logs[0]],
    });
    expect(await db.batchGet({ RequestItems: { Logs: { Keys: [key(1), key(2)] } } })).toMatchObject(
      {
        Responses: { Logs: [key(2)] },
        UnprocessedKeys: { Logs: { Keys: [key(1)] } },
      },
    );
    expect(
      (await db.batchExecuteStatement({ Statements: [select(1), select(2)] })).Responses,
    ).toMatchObject([{ Error: { Code: 'ProvisionedThroughputExceeded' } }, { Item: key(2) }]);
    expect([await windOf(1), await windOf(2)]).toEqual([9, 0]);
  });

  test.each([
    ['provisioned', 'ProvisionedThroughputExceeded'],
    ['partition', 'ThrottlingError'],
  ] as const)('cancels a transaction at the %s limit', async (limit, Code) => {
    await cluster.addFault({ fault: 'throttle', key: key(2), limit });
    const TransactItems = puts.map((put) => ({ Put: { TableName, ...put } }));
    const cancelled = { CancellationReasons: [{ Code: 'None' }, { Code }] };
    await expect(db.transactWrite({ TransactItems })).rejects.toMatchObject(cancelled);
    await expect(
      db.executeTransaction({ TransactStatements: [select(1), select(2)] }),
    ).rejects.toMatchObject(cancelled);
    expect(await windOf(1)).toBe(9);
  });
});

describe('a stale read gives the response from before the writes, once', () => {
  // Each adds day 8, changes day 7 and deletes day 6.
  const items = [
    { ...key(8), wind: 1 },
    { ...key(7), wind: 20 },
  ];
  const WRITES = {
    batch: () =>
      db.batchWrite({
        RequestItems: {
          Logs: [
            ...items.map((Item) => ({ PutRequest: { Item } })),
            { DeleteRequest: { Key: key(6) } },
          ],
        },
      }),
    transaction: () =>
      db.transactWrite({
        TransactItems: [
          ...items.map((Item) => ({ Put: { TableName, Item } })),
          { Delete: { TableName, Key: key(6) } },
        ],
      }),
    statements: () =>
      db.batchExecuteStatement({
        Statements: [
          `INSERT INTO Logs VALUE {'ship': 'vasa', 'day': 8, 'wind': 1}`,
          `FROM Logs WHERE ship = 'vasa' AND "day" = 7 SET wind = 20`,
          `DELETE FROM Logs WHERE ship = 'vasa' AND "day" = 6 AND note = 'calm'`,
        ].map((Statement) => ({ Statement })),
      }),
  };
  const typed = (day: number) => ({ ship: { S: 'vasa' }, day: { N: `${day}` } });
  const query = {
    KeyConditionExpression: 'ship = :s',
    ExpressionAttributeValues: { ':s': { S: 'vasa' } },
  };

  test.each([
    ['GetItem', 'batch', { Key: typed(7), ProjectionExpression: 'wind' }],
    ['BatchGetItem', 'transaction', { RequestItems: { Logs: { Keys: [5, 6, 7, 8].map(typed) } } }],
    ['Query', 'statements', { ...query, ScanIndexForward: false, Limit: 2 }],
    ['Query', 'batch', { ...query, IndexName: 'by-wind', Limit: 3 }],
    ['Query', 'transaction', { ...query, IndexName: 'by-wind', Select: 'ALL_ATTRIBUTES' }],
    ['Scan', 'transaction', { FilterExpression: 'attribute_exists(note)', Select: 'COUNT' }],
    ['ExecuteStatement', 'batch', { Statement: 'SELECT wind FROM Logs' }],
  ] as const)('%s after %s', async (operation, write, input) => {
    const read = () =>
      raw(cluster, operation, { TableName, ...input, ReturnConsumedCapacity: 'INDEXES' });
    const before = await read();
    const fault = await cluster.addFault({ fault: 'stale-read' });
    const start = performance.now();
    await WRITES[write]();
    const first = await read();
    // On a stalled machine, the second in which reads are stale may be over.
    if (performance.now() - start < 1_000) expect([first, fault.hits]).toEqual([before, 1]);
    expect(await read()).not.toEqual(before);
  });

  test('but not to consistent reads and transactions', async () => {
    const fault = await cluster.addFault({ fault: 'stale-read' });
    await WRITES.batch();
    const { Responses } = await db.batchGet({
      RequestItems: { Logs: { Keys: [key(8)], ConsistentRead: true } },
    });
    const together = await db.executeTransaction({ TransactStatements: [select(8)] });
    expect([Responses, together.Responses, fault.hits]).toEqual([
      { Logs: [items[0]] },
      [{ Item: items[0] }],
      0,
    ]);
  });
});

test('rules and the request log read statements as the API does', async () => {
  const requests = await cluster.recordRequests();
  await cluster.addFault({ fault: 'server-error', table: 'date' });
  await db.executeStatement({ Statement: 'SELECT "valid from date" FROM "Logs" WHERE "day" = 3' });
  await db.executeStatement({
    Statement: `SELECT * FROM Logs."by-wind" WHERE ship IN ['vasa', 'mars'] AND wind = 3`,
  });
  expect(requests).toMatchObject([
    { table: TableName, keys: [], count: 1, scannedCount: 7 },
    {
      index: 'by-wind',
      keys: ['vasa', 'mars'].map((S) => ({ ship: { S }, wind: { N: '3' } })),
      scannedCount: 1,
    },
  ]);
});

test('the request log has the equalities of a key condition, and none of an invalid one', async () => {
  const requests = await cluster.recordRequests();
  const query = (KeyConditionExpression: string) =>
    db.query({
      TableName,
      KeyConditionExpression,
      ExpressionAttributeNames: { '#d': 'day' },
      ExpressionAttributeValues: { ':s': 'vasa', ':d': 3 },
    });
  await query('(ship) = (:s) AND :d = #d');
  await query('ship = :s AND #d >= :d');
  await expect(query('ship = :s AND #d = :d AND')).rejects.toThrow('Syntax error');
  expect(requests.map(({ keys }) => keys?.[0] ?? {})).toEqual([
    { ship: { S: 'vasa' }, day: { N: '3' } },
    { ship: { S: 'vasa' } },
    {},
  ]);
});

test('the token of a transaction lasts ten minutes of the moved clock', async () => {
  const Update = {
    TableName,
    Key: key(9),
    UpdateExpression: 'ADD wind :one',
    ExpressionAttributeValues: { ':one': 1 },
  };
  const winds: number[] = [];
  for (const by of ['10m', '6m', '4m', '0s']) {
    await db.transactWrite({ ClientRequestToken: 'gust', TransactItems: [{ Update }] });
    winds.push(await windOf(9));
    await cluster.advanceTime(by);
  }
  expect(winds).toEqual([1, 2, 2, 3]);
});

const units = (ReadCapacityUnits: number) => ({
  ProvisionedThroughput: { ReadCapacityUnits, WriteCapacityUnits: 5 },
});

test('decreases of throughput are counted until the day ends', async () => {
  const DAY_MS = 86_400_000;
  await cluster.advanceTime(DAY_MS - (Date.now() % DAY_MS));
  const ofNew = { TableName: 'Provisioned' };
  await raw(cluster, 'CreateTable', {
    ...LOGS,
    ...ofNew,
    ...units(9),
    GlobalSecondaryIndexes: [{ ...indexOn('day'), ...units(9) }],
  });
  const described = async () => (await raw(cluster, 'DescribeTable', ofNew)).Table;
  await expect.poll(described).toMatchObject({ TableStatus: 'ACTIVE' });
  const update = async (input: object) =>
    (await raw(cluster, 'UpdateTable', { ...ofNew, ...input })).TableDescription;
  const counts = (table: Body) =>
    [table, ...table.GlobalSecondaryIndexes].map(
      (one) => one.ProvisionedThroughput.NumberOfDecreasesToday,
    );
  for (const read of [8, 10, 7]) await update(units(read));
  await update({ GlobalSecondaryIndexUpdates: [{ Update: { IndexName: 'by-day', ...units(1) } }] });
  expect(counts(await described())).toEqual([2, 1]);
  await cluster.advanceTime('1d');
  const now = expect.closeTo(Date.now() / 1000, -3);
  expect((await described()).ProvisionedThroughput).toMatchObject({
    NumberOfDecreasesToday: 0,
    LastDecreaseDateTime: now,
    LastIncreaseDateTime: now,
  });
  expect(counts(await update(units(6)))).toEqual([1, 0]);
});

describe('as in DynamoDB', () => {
  const warm = { WarmThroughput: { ReadUnitsPerSecond: 8 } };
  const onDemand = { ...LOGS, TableName: 'New', BillingMode: 'PAY_PER_REQUEST' };

  test.each([
    ['UpdateTable', 'for table is lower than current WarmThroughput', warm],
    ['CreateTable', 'for table is lower than initial throughput', { ...onDemand, ...warm }],
    [
      'CreateTable',
      'for index by-day is lower than initial',
      { ...onDemand, GlobalSecondaryIndexes: [{ ...indexOn('day'), ...warm }] },
    ],
    [
      'CreateTable',
      'lower than ReadCapacityUnits',
      { ...LOGS, TableName: 'New', ...units(9), ...warm },
    ],
    [
      'UpdateTable',
      'must be the only operation',
      {
        DeletionProtectionEnabled: false,
        StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
      },
    ],
    ['ListStreams', 'less than or equal to 100', { Limit: 101 }],
  ])('refuses a %s: %s', async (operation, message, input) => {
    expect(await messageOf(operation, input)).toContain(message);
  });

  test('lets warm throughput rise, one member at a time', async () => {
    const [read, write] = [{ ReadUnitsPerSecond: 13_000 }, { WriteUnitsPerSecond: 4_000 }];
    await raw(cluster, 'UpdateTable', { TableName, WarmThroughput: read });
    const { TableDescription } = await raw(cluster, 'UpdateTable', {
      TableName,
      WarmThroughput: write,
    });
    expect(TableDescription).toMatchObject({
      TableStatus: 'ACTIVE',
      WarmThroughput: { ...read, ...write },
    });
  });

  test('aws-validation allows one change of time to live in an hour', async () => {
    await cluster.addFault({ fault: 'aws-validation' });
    const set = (Enabled: boolean) =>
      messageOf('UpdateTimeToLive', {
        TimeToLiveSpecification: { AttributeName: 'until', Enabled },
      });
    expect([await set(true), await set(false)]).toEqual([
      undefined,
      expect.stringContaining('multiple times'),
    ]);
    await cluster.advanceTime('1h');
    expect(await set(false)).toBeUndefined();
  });
});

test('errors of resource policies name the table and the revisions', async () => {
  const ResourceArn = 'arn:aws:dynamodb:local:000000000000:table/Logs';
  const start = 'Resource-based policy not found for the provided ResourceArn:';
  expect(await messageOf('GetResourcePolicy', { ResourceArn })).toBe(`${start} ${ResourceArn}`);
  expect(await messageOf('GetResourcePolicy', { ResourceArn: `${ResourceArn}2` })).toBe(
    'Requested resource not found: Table: Logs2 not found',
  );
  const Statement = [
    { Effect: 'Allow', Principal: { AWS: '000000000000' }, Action: 'dynamodb:*', Resource: '*' },
  ];
  const put = { ResourceArn, Policy: JSON.stringify({ Version: '2012-10-17', Statement }) };
  const { RevisionId } = await raw(cluster, 'PutResourcePolicy', put);
  expect(await messageOf('PutResourcePolicy', { ...put, ExpectedRevisionId: 'NO_POLICY' })).toBe(
    `${start} Requested policy update expecting none to be present for table Logs, but a policy exists with revision id ${RevisionId}.`,
  );
  expect(await messageOf('DeleteResourcePolicy', { ResourceArn, ExpectedRevisionId: '1' })).toBe(
    `${start} Requested update for policy with revision id 1, but the policy associated to target table Logs has revision id ${RevisionId}.`,
  );
});

test('a name that is too long has one message in a write and another in a transaction', async () => {
  const Delete = {
    TableName,
    Key: key(1),
    ConditionExpression: 'attribute_exists(#n)',
    ExpressionAttributeNames: { '#n': 'n'.repeat(65_536) },
  };
  const end = 'Attribute name is too large, must be less than 65536 bytes for key #n';
  await expect(db.delete(Delete)).rejects.toMatchObject({
    message: `1 validation error detected: ${end}`,
  });
  await expect(db.transactWrite({ TransactItems: [{ Delete }] })).rejects.toMatchObject({
    message: `ExpressionAttributeNames contains invalid value: ${end}`,
  });
  await expect(db.get({ ...Delete, ProjectionExpression: '#n' })).rejects.toMatchObject({
    message: end,
  });
  const Update = {
    TableName,
    Key: key(1),
    UpdateExpression: 'SET wind = :v',
    ExpressionAttributeValues: { ':v': { ['n'.repeat(65_536)]: 1 } },
  };
  await expect(db.transactWrite({ TransactItems: [{ Update }] })).rejects.toMatchObject({
    message: `ExpressionAttributeValues contains invalid value: ${end.replace('#n', ':v')}`,
  });
});

test('strict for one table throttles a transaction as a whole, which SDKs retry', async () => {
  await raw(cluster, 'CreateTable', {
    ...LOGS,
    TableName: 'Other',
    BillingMode: 'PAY_PER_REQUEST',
  });
  await cluster.addFault({ fault: 'strict', table: TableName, seed: 1 });
  const TransactItems = [TableName, 'Other'].map((name) => ({
    Get: { TableName: name, Key: key(1) },
  }));
  let outcome = '';
  for (let i = 0; i < 1_000 && !outcome.includes('Throttling'); i++)
    outcome = await db.transactGet({ TransactItems }).then(() => '', String);
  expect(outcome).toMatch(/^ThrottlingException/);
});

test.each(['deflate', undefined])(
  'a response is deflated on request, with Content-Encoding %s',
  async (encoding) => {
    await db.put({ TableName, Item: { ...key(1), note: 'x'.repeat(5_000) } });
    const text = JSON.stringify({ TableName });
    const response = await fetch(`${cluster.endpoints[0]}`, {
      method: 'POST',
      headers: {
        'Content-Type': 'application/x-amz-json-1.0',
        'X-Amz-Target': 'DynamoDB_20120810.Scan',
        'Accept-Encoding': 'deflate',
        ...(encoding && { 'Content-Encoding': encoding }),
      },
      body: encoding ? deflateSync(text) : text,
    });
    expect([response.headers.get('content-encoding'), await response.json()]).toMatchObject([
      'deflate',
      { Count: 7 },
    ]);
  },
);
