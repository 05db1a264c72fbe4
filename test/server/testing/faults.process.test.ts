import { afterAll, afterEach, describe, expect, test } from 'vitest';
import { type FaultRule, startCluster, startTrigger } from '../../../src/index.ts';
import { type Body, clientOf, DAYS, ITEMS, indexOn, iterators, raw, TABLES } from './scene.ts';

const notices: string[] = [];
const cluster = await startCluster({
  tables: TABLES,
  items: ITEMS,
  notice: (line) => notices.push(line),
});
const once = clientOf(cluster.clientConfig, 1);
const patient = clientOf(cluster.clientConfig, 3);
afterEach(() => cluster.reset());
afterAll(() => cluster.stop());

const TableName = 'Ships';
const Key = { id: 'vasa' };
const put = (id: string, more = {}) => once.put({ TableName, Item: { id, ...more } });
const read = async (id = 'vasa') =>
  (await once.get({ TableName, Key: { id }, ConsistentRead: true })).Item;
const outcomeOf = (sent: Promise<unknown>) =>
  sent.then(
    () => 'ok',
    ({ code, name }) => code ?? name,
  );
const ADD = {
  TableName,
  Key,
  UpdateExpression: 'ADD n :one',
  ExpressionAttributeValues: { ':one': 1 },
};
const LOGS = {
  TableName: 'Logs',
  KeyConditionExpression: 'ship = :ship',
  ExpressionAttributeValues: { ':ship': 'vasa' },
};
const inIndex = async (name: string) =>
  (await once.scan({ TableName, IndexName: `by-${name}` })).Count;

describe('rules', () => {
  test('choose by operation, table and key, count over all nodes, and end with a reset', async () => {
    const fault = await cluster.addFault({
      fault: 'throttle',
      operation: 'PutItem',
      table: TableName,
      key: Key,
      times: 2,
    });
    await put('mars');
    await read();
    await once.put({ TableName: 'Logs', Item: { ship: 'a', day: 1, ...Key } });
    const outcomes: string[] = [];
    for (const node of cluster.nodes)
      outcomes.push(await outcomeOf(clientOf(node.clientConfig, 1).put({ TableName, Item: Key })));
    expect(outcomes).toEqual([...Array(2).fill('ProvisionedThroughputExceededException'), 'ok']);
    expect([fault.hits, cluster.faults().length]).toEqual([2, 1]);
    await cluster.addFault({ fault: 'server-error' });
    await cluster.reset();
    expect([cluster.faults(), await read()]).toEqual([[], undefined]);
  });

  test('find the key of a Query, and the table of a statement', async () => {
    await cluster.addFault({ fault: 'server-error', key: { ship: { S: 'mars' } } });
    await cluster.addFault({ fault: 'throttle', table: TableName, index: 'by-port' });
    expect(await outcomeOf(once.query(LOGS))).toBe('ok');
    const ofMars = {
      KeyConditionExpression: '#s=:s AND #d > :d',
      ExpressionAttributeNames: { '#s': 'ship', '#d': 'day' },
      ExpressionAttributeValues: { ':s': 'mars', ':d': 1 },
    };
    expect(await outcomeOf(once.query({ ...LOGS, ...ofMars }))).toBe('InternalServerError');
    expect(await outcomeOf(once.executeStatement({ Statement: 'SELECT * FROM Ships' }))).toBe('ok');
    expect(
      await raw(cluster, 'ExecuteStatement', { Statement: 'select * from "Ships"."by-port"' }),
    ).toMatchObject({
      ThrottlingReasons: [
        {
          reason: 'IndexReadProvisionedThroughputExceeded',
          resource: expect.stringMatching(/:table\/Ships\/index\/by-port$/),
        },
      ],
    });
  });

  test('with a probability repeat their choices from the printed seed', async () => {
    const run = async (seed?: number) => {
      const fault = await cluster.addFault({ fault: 'server-error', probability: 0.5, seed });
      const outcomes: string[] = [];
      for (let i = 0; i < 40; i++) outcomes.push(await outcomeOf(read()));
      await fault.remove();
      return outcomes;
    };
    const first = await run();
    const seed = Number(/FLOTILLA_SEED=(\d+)/.exec(notices.at(-1) ?? '')?.[1]);
    expect(new Set(first).size).toBe(2);
    expect(await run(seed)).toEqual(first);
    expect(await run(seed + 1)).not.toEqual(first);
  });

  test.each([
    [{ fault: 'throtle' }, /^fault must be one of strict, throttle, .*, not "throtle"$/],
    [
      { fault: 'throttle', tabel: 'a' },
      /^a rule for throttle has no member tabel, only operation, table, /,
    ],
    [{ fault: 'throttle', operation: 'putItem' }, /^DynamoDB has no operation "putItem"/],
    [
      { fault: 'unprocessed', operation: 'GetItem' },
      /^unprocessed happens only to BatchGetItem, BatchWriteItem/,
    ],
    [{ fault: 'latency' }, /^a rule for latency needs ms$/],
    [{ fault: 'throttle', probability: 10 }, /^probability must be above 0 and at most 1, not 10$/],
    [{ fault: 'throttle', key: 'vasa' }, /^key must be an object/],
    [undefined, /^fault must be one of .*, not nothing$/],
  ])('are refused if they are misspelt: %j', async (rule, message) => {
    await expect(cluster.addFault(rule as FaultRule)).rejects.toThrow(message);
    expect(cluster.faults()).toEqual([]);
  });

  test('leave the errors of invalid requests as they are', async () => {
    const requests: [string, object | string][] = [
      ['PutItem', '{'],
      ['Nonsense', {}],
      ['Query', { TableName, KeyConditionExpression: 3 }],
      ['Scan', { TableName: 'Logs', Limit: 0 }],
      ['GetItem', { TableName, Key: { id: null } }],
      [
        'BatchGetItem',
        { RequestItems: { Ships: { Keys: [{ id: { S: 'a' } }, { id: { S: 'a' } }] } } },
      ],
      [
        'BatchWriteItem',
        {
          RequestItems: {
            Ships: Array.from({ length: 26 }, (_, i) => ({
              DeleteRequest: { Key: { id: { S: `${i}` } } },
            })),
          },
        },
      ],
      ['TransactWriteItems', { TransactItems: [null, 3] }],
      ['ExecuteStatement', { Statement: 'SELECT * FROM Ships WHERE id = ?', Parameters: [null] }],
      [
        'BatchExecuteStatement',
        {
          Statements: [{ Statement: 'SELECT' }, { Statement: 'DELETE FROM Ships WHERE id = [1]' }],
        },
      ],
      ['GetRecords', { ShardIterator: 'a' }],
    ];
    const all = () =>
      Promise.all(requests.map(([operation, input]) => raw(cluster, operation, input as object)));
    const before = await all();
    for (const fault of ['unprocessed', 'empty-page', 'short-page', 'stale-read'] as const)
      await cluster.addFault({ fault });
    await cluster.recordRequests();
    expect(await all()).toEqual(before);
  });
});

test.each([
  [
    'provisioned',
    'ProvisionedThroughputExceededException',
    'ThrottlingReasons',
    'ProvisionedThroughputExceeded',
  ],
  ['partition', 'ThrottlingException', 'throttlingReasons', 'KeyRangeThroughputExceeded'],
  ['on-demand', 'ThrottlingException', 'throttlingReasons', 'MaxOnDemandThroughputExceeded'],
  ['account', 'RequestLimitExceeded', 'ThrottlingReasons', 'AccountLimitExceeded'],
] as const)(
  'the SDK reads the error for the limit %s, and repeats the request',
  async (limit, name, member, reason) => {
    await cluster.addFault({ fault: 'throttle', limit, times: 3 });
    await expect(put('vasa')).rejects.toMatchObject({
      name,
      [member]: [{ reason: `TableWrite${reason}` }],
    });
    expect((await patient.put({ TableName, Item: Key })).$metadata.attempts).toBe(3);
  },
);

test.each([
  ['server-error', 'InternalServerError'],
  ['disconnect', 'ECONNRESET'],
] as const)(
  'after a %s the write has taken effect or not, and a retry applies it again',
  async (fault, error) => {
    await cluster.addFault({ fault, times: 1 });
    expect([await outcomeOf(once.update(ADD)), await read()]).toEqual([error, undefined]);
    await cluster.addFault({ fault, when: 'after', times: 1 });
    expect([await outcomeOf(once.update(ADD)), await read()]).toEqual([error, { ...Key, n: 1 }]);
    await cluster.addFault({ fault, when: 'after', times: 1 });
    await patient.update(ADD);
    expect(await read()).toEqual({ ...Key, n: 3 });
    // A token protects a transaction, as in DynamoDB.
    await cluster.addFault({ fault, when: 'after', times: 1 });
    await patient.transactWrite({ TransactItems: [{ Update: ADD }] });
    expect(await read()).toEqual({ ...Key, n: 4 });
  },
);

test('latency holds its requests up until the rule is removed, and no others', async () => {
  const fault = await cluster.addFault({ fault: 'latency', operation: 'PutItem', ms: 600_000 });
  const puts = Array.from({ length: 40 }, (_, i) => put(`${i}`));
  await expect.poll(() => fault.hits).toBe(40);
  expect(await read('0')).toBeUndefined();
  await fault.remove();
  await Promise.all(puts);
  expect(await read('0')).toEqual({ id: '0' });
});

test('a conflict names the chosen item, and nothing is written', async () => {
  await cluster.addFault({ fault: 'conflict', key: Key });
  const TransactItems = ['mars', 'vasa'].map((id) => ({ Put: { TableName, Item: { id } } }));
  await expect(once.transactWrite({ TransactItems })).rejects.toMatchObject({
    name: 'TransactionCanceledException',
    CancellationReasons: [{ Code: 'None' }, { Code: 'TransactionConflict' }],
  });
  expect([await outcomeOf(put('vasa')), await read('mars')]).toEqual([
    'TransactionConflictException',
    undefined,
  ]);
});

describe('batches', () => {
  const puts = (...ids: string[]) => ({
    Ships: ids.map((id) => ({ PutRequest: { Item: { id } } })),
  });

  test('leave the chosen item unprocessed, and are throttled if that is all', async () => {
    await cluster.addFault({ fault: 'unprocessed', key: Key });
    const { UnprocessedItems } = await once.batchWrite({ RequestItems: puts('mars', 'vasa') });
    expect([UnprocessedItems, await read(), await read('mars')]).toEqual([
      puts('vasa'),
      undefined,
      { id: 'mars' },
    ]);
    expect(await outcomeOf(once.batchWrite({ RequestItems: UnprocessedItems }))).toBe(
      'ProvisionedThroughputExceededException',
    );
  });

  test('get everything once if the client goes on, with the parameters of each table', async () => {
    await cluster.addFault({ fault: 'unprocessed' });
    await cluster.addFault({ fault: 'shuffle', seed: 1 });
    const projection = { ProjectionExpression: '#d', ExpressionAttributeNames: { '#d': 'day' } };
    let RequestItems: Body = { Logs: { Keys: ITEMS.Logs, ...projection } };
    const pages: Body[][] = [];
    while (RequestItems.Logs) {
      const { Responses, UnprocessedKeys = {} } = await once.batchGet({ RequestItems });
      pages.push(Responses?.['Logs'] ?? []);
      RequestItems = UnprocessedKeys;
    }
    const sorted = DAYS.map((day) => ({ day }));
    expect(pages.length).toBeGreaterThan(1);
    expect(pages.flat().toSorted((a, b) => a.day - b.day)).toEqual(sorted);
    expect(pages[0]).not.toEqual(pages[0]?.toSorted((a, b) => a.day - b.day));
  });
});

describe('pages', () => {
  test.each([true, false])(
    'that are always empty or short still give each item once, forwards: %s',
    async (ScanIndexForward) => {
      await cluster.addFault({ fault: 'empty-page' });
      await cluster.addFault({ fault: 'short-page' });
      const pages: number[][] = [];
      let ExclusiveStartKey: Body | undefined;
      do {
        const page = await once.query({ ...LOGS, ScanIndexForward, ExclusiveStartKey });
        pages.push(page.Items?.map(({ day }) => day) ?? []);
        ExclusiveStartKey = page.LastEvaluatedKey;
      } while (ExclusiveStartKey);
      expect(pages.slice(0, 5)).toEqual(Array(5).fill([]));
      expect(Math.max(...pages.map(({ length }) => length))).toBeLessThan(4);
      expect(pages.flat()).toEqual(ScanIndexForward ? DAYS : DAYS.toReversed());
    },
  );

  test('go on from an empty first one after the rule has gone', async () => {
    const fault = await cluster.addFault({ fault: 'empty-page' });
    const { Count, LastEvaluatedKey } = await once.scan({ TableName: 'Logs' });
    await fault.remove();
    const next = await once.scan({ TableName: 'Logs', ExclusiveStartKey: LastEvaluatedKey });
    expect([Count, next.Count]).toEqual([0, DAYS.length]);
  });

  test('of a stream are empty although a record follows, and iterators expire', async () => {
    await put('vasa');
    const all = await iterators(cluster);
    const pages = () =>
      Promise.all(all.map((ShardIterator) => raw(cluster, 'GetRecords', { ShardIterator })));
    const fault = await cluster.addFault({ fault: 'empty-page', table: TableName });
    expect(await pages()).toEqual(
      all.map((NextShardIterator) => ({ Records: [], NextShardIterator })),
    );
    await fault.remove();
    expect((await pages()).flatMap(({ Records }) => Records)).toHaveLength(1);
    await cluster.addFault({ fault: 'expired-iterator', table: TableName });
    expect((await pages())[0]?.__type).toMatch(/#ExpiredIteratorException$/);
  });
});

test('an index lags until it is released, while the table and its other index go on', async () => {
  await put('mars', { port: 'Kalmar' });
  const fault = await cluster.addFault({ fault: 'index-lag', table: TableName, index: 'by-port' });
  await put('vasa', { port: 'Stockholm', flag: 'se' });
  await expect.poll(() => inIndex('flag')).toBe(1);
  expect([await inIndex('port'), fault.hits]).toEqual([1, 1]);
  await fault.remove();
  expect(await inIndex('port')).toBe(2);
  await cluster.addFault({ fault: 'index-lag' });
  await put('kronan', { port: 'Karlskrona' });
  expect(await inIndex('port')).toBe(2);
});

test('an eventually consistent read misses the last write once', async () => {
  await cluster.addFault({ fault: 'stale-read' });
  const get = async () => (await once.get({ TableName, Key })).Item;
  await put('vasa', { n: 1 });
  expect([await read(), await get(), await get()]).toEqual([
    { ...Key, n: 1 },
    undefined,
    { ...Key, n: 1 },
  ]);
  await once.update(ADD);
  await cluster.advanceTime('2s');
  expect(await get()).toEqual({ ...Key, n: 2 });
});

test('a table and an index stay in each phase of their creation', async () => {
  await cluster.addFault({ fault: 'slow-creation', ms: 3_600_000 });
  const ofNew = { TableName: 'New' };
  const state = async (input: object = {}) => {
    const { TableStatus, GlobalSecondaryIndexes: [index] = [] } = (
      await raw(cluster, 'DescribeTable', ofNew)
    ).Table;
    const { message = 'ok' } = await raw(cluster, 'Scan', { ...ofNew, ...input });
    return [TableStatus, index?.IndexStatus, index?.Backfilling, message];
  };
  await raw(cluster, 'CreateTable', { ...TABLES[1], ...ofNew, BillingMode: 'PAY_PER_REQUEST' });
  expect(await state()).toEqual(['CREATING', undefined, undefined, 'Requested resource not found']);
  expect((await raw(cluster, 'DeleteTable', ofNew)).__type).toMatch(/#ResourceInUseException$/);
  await cluster.advanceTime('1h');
  await expect.poll(state).toEqual(['ACTIVE', undefined, undefined, 'ok']);

  await raw(cluster, 'UpdateTable', {
    ...ofNew,
    AttributeDefinitions: [{ AttributeName: 'port', AttributeType: 'S' }],
    GlobalSecondaryIndexUpdates: [{ Create: indexOn('port') }],
  });
  const ofIndex = () => state({ IndexName: 'by-port' });
  expect(await ofIndex()).toEqual([
    'UPDATING',
    'CREATING',
    false,
    expect.stringContaining('does not have'),
  ]);
  await cluster.advanceTime('1h');
  expect(await ofIndex()).toEqual([
    'ACTIVE',
    'CREATING',
    true,
    expect.stringContaining('backfilling'),
  ]);
  expect((await state())[3]).toBe('ok');
  expect((await raw(cluster, 'DeleteTable', ofNew)).message).toContain('while indexes are being');
  await cluster.advanceTime('1h');
  await expect.poll(ofIndex).toEqual(['ACTIVE', 'ACTIVE', undefined, 'ok']);

  await raw(cluster, 'UpdateTable', { ...ofNew, TableClass: 'STANDARD_INFREQUENT_ACCESS' });
  expect(await ofIndex()).toEqual(['UPDATING', 'ACTIVE', undefined, 'ok']);
  expect((await raw(cluster, 'DeleteTable', ofNew)).message).toContain('process of being updated');
  await cluster.advanceTime('1h');
  expect(await ofIndex()).toEqual(['ACTIVE', 'ACTIVE', undefined, 'ok']);
});

test('requests are recorded with keys, errors, counts and capacity, and their responses stay as they are', async () => {
  await put('mars');
  const requests = await cluster.recordRequests();
  await cluster.addFault({ fault: 'throttle', limit: 'account', times: 1 });
  expect(
    (await patient.put({ TableName, Item: { ...Key, text: 'x'.repeat(2_000) } })).ConsumedCapacity,
  ).toBeUndefined();
  const scan = {
    FilterExpression: '#d > :d',
    ExpressionAttributeNames: { '#d': 'day' },
    ExpressionAttributeValues: { ':d': 5 },
  };
  expect(
    (await once.scan({ TableName: 'Logs', ...scan, ReturnConsumedCapacity: 'TOTAL' }))
      .ConsumedCapacity,
  ).toBeDefined();
  await once.batchGet({
    RequestItems: { Ships: { Keys: [Key] }, Logs: { Keys: [{ ship: 'none', day: 1 }] } },
  });
  const keys = [{ id: { S: 'vasa' } }];
  expect(requests).toMatchObject([
    {
      operation: 'PutItem',
      table: TableName,
      keys,
      error: 'RequestLimitExceeded',
      capacityUnits: 0,
      faults: ['throttle'],
    },
    { operation: 'PutItem', keys, error: undefined, capacityUnits: 2, faults: [] },
    { operation: 'Scan', table: 'Logs', keys: [], count: 2, scannedCount: 7, capacityUnits: 2 },
    {
      operation: 'BatchGetItem',
      tables: [TableName, 'Logs'],
      keys: [...keys, { day: { N: '1' } }],
      count: 1,
    },
  ]);
  await cluster.reset();
  await read();
  expect(requests).toHaveLength(4);
});

test("a trigger's own requests meet no fault, and are not recorded", async () => {
  const requests = await cluster.recordRequests();
  const fault = await cluster.addFault({ fault: 'empty-page' });
  const seen: unknown[] = [];
  await using trigger = await startTrigger({
    ...cluster.clientConfig,
    table: TableName,
    handler: async ({ Records }) => seen.push(...Records),
  });
  await put('vasa');
  await trigger.caughtUp();
  expect([seen.length, fault.hits, requests.map(({ operation }) => operation)]).toEqual([
    1,
    0,
    ['PutItem'],
  ]);
});

test('a rule with skip and times fails only the third call', async () => {
  const fault = await cluster.addFault({
    fault: 'server-error',
    operation: 'PutItem',
    skip: 2,
    times: 1,
  });
  const outcomes: string[] = [];
  for (const id of ['a', 'b', 'c', 'd'])
    outcomes.push(await outcomeOf(read(id).then(() => put(id))));
  expect([outcomes, fault.hits]).toEqual([['ok', 'ok', 'InternalServerError', 'ok'], 1]);
});

test('a recorded request has the capacity of a condition that has failed', async () => {
  await put('vasa', { log: 'x'.repeat(2_500) });
  const requests = await cluster.recordRequests();
  const ConditionExpression = 'attribute_exists(sunk)';
  await outcomeOf(once.delete({ TableName, Key, ConditionExpression }));
  await outcomeOf(once.put({ TableName, Item: { id: 'mars' }, ConditionExpression }));
  await outcomeOf(once.executeStatement({ Statement: `INSERT INTO Ships VALUE {'id': 'vasa'}` }));
  const TransactItems = [
    { Delete: { TableName, Key, ConditionExpression } },
    { Put: { TableName, Item: { id: 'mars' } } },
  ];
  await outcomeOf(once.transactWrite({ TransactItems }));
  expect(requests.map(({ error, capacityUnits }) => [error, capacityUnits])).toEqual([
    ['ConditionalCheckFailedException', 3],
    ['ConditionalCheckFailedException', 1],
    ['DuplicateItemException', 3],
    ['TransactionCanceledException', 8],
  ]);
});
