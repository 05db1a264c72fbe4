import { beforeEach, describe, expect, test } from 'vitest';
import { type Json, N, S, TestApi, tableOf } from './helpers.ts';

let api: TestApi;

const local = (name: string, attribute: string, projection: Json = { ProjectionType: 'ALL' }) => ({
  IndexName: name,
  KeySchema: [
    { AttributeName: 'pk', KeyType: 'HASH' },
    { AttributeName: attribute, KeyType: 'RANGE' },
  ],
  Projection: projection,
});
const definition = (AttributeName: string, AttributeType = 'S') => ({
  AttributeName,
  AttributeType,
});

const TABLE = {
  ...tableOf('tab', 'pk:S sk:N'),
  AttributeDefinitions: [
    definition('pk'),
    definition('sk', 'N'),
    definition('by'),
    definition('n', 'N'),
  ],
  LocalSecondaryIndexes: [
    local('all', 'by'),
    local('keys', 'n', { ProjectionType: 'KEYS_ONLY' }),
    local('some', 'by', { ProjectionType: 'INCLUDE', NonKeyAttributes: ['x'] }),
  ],
};

beforeEach(() => {
  api = new TestApi();
});

const query = (IndexName: string, condition: string, values: Json, more: Json = {}) => ({
  TableName: 'tab',
  IndexName,
  KeyConditionExpression: condition,
  ExpressionAttributeValues: { ':p': S('a'), ...values },
  ...more,
});

const item = (sk: number, by: string | undefined, more: Json = {}) => ({
  pk: S('a'),
  sk: N(sk),
  ...(by !== undefined && { by: S(by) }),
  ...more,
});

const sortKeys = (answer: Json) =>
  (answer['Items'] as { sk: { N: string } }[]).map(({ sk }) => Number(sk.N));

describe('[I1] [DB46] CreateTable with local indexes', () => {
  test('describes them', async () => {
    await api.ok('CreateTable', TABLE);
    const { Table } = await api.ok('DescribeTable', { TableName: 'tab' });
    expect(Table).toMatchObject({
      AttributeDefinitions: TABLE.AttributeDefinitions,
      LocalSecondaryIndexes: TABLE.LocalSecondaryIndexes.map((index) => ({
        ...index,
        IndexArn: `arn:aws:dynamodb:local:000000000000:table/tab/index/${index.IndexName}`,
        ItemCount: 0,
        IndexSizeBytes: 0,
      })),
    });
  });

  const INVALID = 'One or more parameter values were invalid: ';
  test.each<[string, Json, string]>([
    [
      'an empty list',
      { LocalSecondaryIndexes: [] },
      `${INVALID}List of LocalSecondaryIndexes is empty`,
    ],
    [
      'six indexes',
      { LocalSecondaryIndexes: [1, 2, 3, 4, 5, 6].map((i) => local(`by-${i}`, 'by')) },
      `${INVALID}Number of LocalSecondaryIndexes exceeds per-table limit of 5`,
    ],
    [
      'one name twice',
      { LocalSecondaryIndexes: [local('same', 'by'), local('same', 'n')] },
      `${INVALID}Duplicate index name: same`,
    ],
    [
      'a table without sort key',
      { KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }] },
      `${INVALID}Table KeySchema does not have a range key, which is required when specifying a LocalSecondaryIndex`,
    ],
    [
      'another partition key',
      {
        LocalSecondaryIndexes: [
          {
            ...local('odd', 'n'),
            KeySchema: [
              { AttributeName: 'by', KeyType: 'HASH' },
              { AttributeName: 'n', KeyType: 'RANGE' },
            ],
          },
        ],
      },
      `${INVALID}Index KeySchema does not have the same leading hash key as table KeySchema for index: odd. index hash key: by, table hash key: pk`,
    ],
    [
      'no sort key',
      {
        LocalSecondaryIndexes: [
          { ...local('short', 'n'), KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }] },
        ],
      },
      `${INVALID}Index KeySchema does not have a range key for index: short`,
    ],
    [
      'a projection without names',
      { LocalSecondaryIndexes: [local('some', 'by', { ProjectionType: 'INCLUDE' })] },
      `${INVALID}ProjectionType is INCLUDE, but NonKeyAttributes is not specified`,
    ],
    [
      'names for a projection of everything',
      {
        LocalSecondaryIndexes: [
          local('some', 'by', { ProjectionType: 'ALL', NonKeyAttributes: ['x'] }),
        ],
      },
      `${INVALID}ProjectionType is ALL, but NonKeyAttributes is specified`,
    ],
    [
      'a definition that no key needs',
      { LocalSecondaryIndexes: [local('all', 'by')] },
      `${INVALID}Some AttributeDefinitions are not used. AttributeDefinitions: [pk, sk, by, n], keys used: [pk, sk, by]`,
    ],
  ])('refuses %s', async (_, change, message) => {
    expect(await api.invalid('CreateTable', { ...TABLE, ...change })).toBe(message);
  });
});

describe('[I1] a Query on a local index', () => {
  beforeEach(async () => {
    await api.ok('CreateTable', TABLE);
    await api.put(
      'tab',
      item(1, 'b', { n: N(5), x: S('x1'), y: S('y1') }),
      item(2, 'a', { n: N(-2), x: S('x2') }),
      item(3, undefined, { n: N(10) }),
      item(4, 'a\u0000', {}),
      item(5, 'ab', { n: N(0) }),
      { pk: S('other'), sk: N(6), by: S('a') },
    );
  });

  test.each<[string, Json, number[]]>([
    ['pk = :p', {}, [2, 4, 5, 1]],
    ['pk = :p AND #by = :x', { ':x': S('a') }, [2]],
    ['pk = :p AND #by > :x', { ':x': S('a') }, [4, 5, 1]],
    ['pk = :p AND #by >= :x', { ':x': S('a') }, [2, 4, 5, 1]],
    ['pk = :p AND #by < :x', { ':x': S('ab') }, [2, 4]],
    ['pk = :p AND #by <= :x', { ':x': S('ab') }, [2, 4, 5]],
    ['pk = :p AND begins_with(#by, :x)', { ':x': S('a') }, [2, 4, 5]],
    ['pk = :p AND #by BETWEEN :x AND :y', { ':x': S('a'), ':y': S('ab') }, [2, 4, 5]],
  ])('%s', async (condition, values, expected) => {
    const names = condition.includes('#by') ? { ExpressionAttributeNames: { '#by': 'by' } } : {};
    const request = query('all', condition, values, names);
    expect(sortKeys(await api.ok('Query', request))).toEqual(expected);
    const reversed = { ...request, ScanIndexForward: false };
    expect(sortKeys(await api.ok('Query', reversed))).toEqual(expected.toReversed());
    // Page by page, in both directions.
    for (const ScanIndexForward of [true, false]) {
      const found: number[] = [];
      let start: unknown;
      do {
        const page = {
          ...request,
          ScanIndexForward,
          Limit: 1,
          ...(start ? { ExclusiveStartKey: start } : {}),
        };
        const answer = await api.ok('Query', page);
        found.push(...sortKeys(answer));
        start = answer['LastEvaluatedKey'];
      } while (start);
      expect(found).toEqual(ScanIndexForward ? expected : expected.toReversed());
    }
  });

  test('[DB31] has the attributes that the index projects, and others when they are asked for', async () => {
    const one = (name: string, more: Json = {}) =>
      query(name, 'pk = :p AND n = :n', { ':n': N(5) }, more);
    expect((await api.ok('Query', one('keys')))['Items']).toEqual([
      { pk: S('a'), sk: N(1), n: N(5) },
    ]);
    const all = await api.ok('Query', one('keys', { Select: 'ALL_ATTRIBUTES' }));
    expect(all['Items']).toEqual([item(1, 'b', { n: N(5), x: S('x1'), y: S('y1') })]);
    const y = await api.ok('Query', one('keys', { ProjectionExpression: 'y' }));
    expect(y['Items']).toEqual([{ y: S('y1') }]);
    const some = await api.ok('Query', {
      ...query('some', 'pk = :p AND #by = :b', { ':b': S('b') }),
      ExpressionAttributeNames: { '#by': 'by' },
    });
    expect(some['Items']).toEqual([item(1, 'b', { x: S('x1') })]);
  });

  test('the filter of a Scan sees only what the index projects, unless the items are fetched', async () => {
    const scan = (FilterExpression: string, more: Json = {}) =>
      api.ok('Scan', { TableName: 'tab', IndexName: 'keys', FilterExpression, ...more });
    const all = await scan('attribute_not_exists(x)');
    expect([all['Count'], all['ScannedCount']]).toEqual([all['ScannedCount'], all['Count']]);
    expect(all['Count']).toBeGreaterThan(0);
    expect(await scan('attribute_exists(x)', { Select: 'ALL_ATTRIBUTES' })).toMatchObject({
      Count: 2,
    });
  });

  test('names the index in the consumed capacity', async () => {
    const answer = await api.ok(
      'Query',
      query('all', 'pk = :p', {}, { ReturnConsumedCapacity: 'INDEXES' }),
    );
    expect(answer['ConsumedCapacity']).toEqual({
      TableName: 'tab',
      CapacityUnits: 0.5,
      Table: { CapacityUnits: 0 },
      LocalSecondaryIndexes: { all: { CapacityUnits: 0.5 } },
    });
  });

  test('[DB35] a write costs what changes in each index', async () => {
    const cost = async (operation: string, body: object) => {
      const asked = { TableName: 'tab', ReturnConsumedCapacity: 'INDEXES', ...body };
      const { ConsumedCapacity } = await api.ok(operation, asked);
      const { CapacityUnits, LocalSecondaryIndexes = {} } = ConsumedCapacity as {
        CapacityUnits: number;
        LocalSecondaryIndexes?: Record<string, { CapacityUnits: number }>;
      };
      const parts = Object.entries(LocalSecondaryIndexes);
      return [
        CapacityUnits,
        Object.fromEntries(parts.map(([name, one]) => [name, one.CapacityUnits])),
      ];
    };
    const put = (more: Json) => cost('PutItem', { Item: item(20, 'a', more) });
    expect(await put({ n: N(1) })).toEqual([4, { all: 1, keys: 1, some: 1 }]);
    expect(await put({ n: N(1), y: S('y') })).toEqual([2, { all: 1 }]);
    expect(await put({ n: N(1), y: S('y') })).toEqual([1, {}]);
    expect(await put({ n: N(2), y: S('y') })).toEqual([4, { all: 1, keys: 2 }]);
    expect(await cost('DeleteItem', { Key: { pk: S('a'), sk: N(20) } })).toEqual([
      4,
      { all: 1, keys: 1, some: 1 },
    ]);
  });

  test('[DB13] a batch with a wrong index key is refused as a whole', async () => {
    const Item = item(21, undefined, { by: N(1) });
    const request = { RequestItems: { tab: [{ PutRequest: { Item } }] } };
    expect(await api.invalid('BatchWriteItem', request)).toMatch(/Type mismatch for Index Key by/);
  });

  test('gives keys of the table and of the index to go on with, and takes no others', async () => {
    const first = await api.ok('Query', query('all', 'pk = :p', {}, { Limit: 1 }));
    expect(first['LastEvaluatedKey']).toEqual(item(2, 'a'));
    const without = query('all', 'pk = :p', {}, { ExclusiveStartKey: { pk: S('a'), sk: N(2) } });
    expect(await api.invalid('Query', without)).toBe('The provided starting key is invalid');
  });

  test('refuses a filter on a key of the index, and an index that is not there', async () => {
    const filtered = query('keys', 'pk = :p', { ':n': N(1) }, { FilterExpression: 'n = :n' });
    expect(await api.invalid('Query', filtered)).toBe(
      'Filter Expression can only contain non-primary key attributes: Primary key attribute: n',
    );
    expect(await api.invalid('Query', query('none', 'pk = :p', {}))).toBe(
      'The table does not have the specified index: none',
    );
  });

  test('a Scan of the index has the items of all partitions that are in it', async () => {
    const answer = await api.ok('Scan', { TableName: 'tab', IndexName: 'all' });
    expect(sortKeys(answer).sort()).toEqual([1, 2, 4, 5, 6]);
    const found: number[] = [];
    for (const Segment of [0, 1, 2]) {
      const part = { TableName: 'tab', IndexName: 'all', Segment, TotalSegments: 3 };
      found.push(...sortKeys(await api.ok('Scan', part)));
    }
    expect(found.sort()).toEqual([1, 2, 4, 5, 6]);
  });

  test('[DB17] a path may not reach into a key attribute of an index', async () => {
    const Key = { pk: S('a'), sk: N(1) };
    const refused =
      "Key attributes must be scalars; list random access '[]' and map lookup '.' are not allowed: IndexKey: by";
    for (const [operation, request] of [
      ['GetItem', { ProjectionExpression: '#by[0]' }],
      ['DeleteItem', { ConditionExpression: 'attribute_exists(#by.x)' }],
      ['UpdateItem', { UpdateExpression: 'REMOVE #by.x' }],
    ] as const) {
      const names = { ExpressionAttributeNames: { '#by': 'by' } };
      expect(await api.invalid(operation, { TableName: 'tab', Key, ...names, ...request })).toBe(
        refused,
      );
    }
  });

  test('[DB13] a wrong type, an empty value or a long one in an index key is refused', async () => {
    const wrong = { TableName: 'tab', Item: item(9, undefined, { by: N(1) }) };
    expect(await api.invalid('PutItem', wrong)).toBe(
      'One or more parameter values were invalid: Type mismatch for Index Key by Expected: S Actual: N IndexName: all',
    );
    const update = {
      TableName: 'tab',
      Key: { pk: S('a'), sk: N(1) },
      UpdateExpression: 'SET #by = :v',
      ExpressionAttributeNames: { '#by': 'by' },
      ExpressionAttributeValues: { ':v': S('') },
    };
    expect(await api.invalid('UpdateItem', update)).toMatch(
      /^One or more parameter values are not valid\. The update expression attempted to update/,
    );
    const long = { ...update, ExpressionAttributeValues: { ':v': S('x'.repeat(1025)) } };
    expect(await api.invalid('UpdateItem', long)).toContain('size limit of 1024 bytes');
  });
});
