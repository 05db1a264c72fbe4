import { beforeEach, describe, expect, test } from 'vitest';
import type { GlobalIndexSpec } from '../../../src/state/controller/index.ts';
import { type Json, N, S, TestApi, tableOf } from './helpers.ts';

const INVALID = 'One or more parameter values were invalid: ';

/** `keys` as in `g:HASH h:RANGE`. */
function global(name: string, keys: string, projection: Json = { ProjectionType: 'ALL' }) {
  return {
    IndexName: name,
    KeySchema: keys.split(' ').map((key) => {
      const [AttributeName, KeyType] = key.split(':');
      return { AttributeName, KeyType };
    }),
    Projection: projection,
  };
}

const define = (text: string) =>
  text.split(' ').map((one) => {
    const [AttributeName, AttributeType] = one.split(':');
    return { AttributeName, AttributeType };
  });

const TABLE = {
  ...tableOf('tab', 'pk:S sk:N'),
  AttributeDefinitions: define('pk:S sk:N g:S h:N a:S b:N'),
  GlobalSecondaryIndexes: [
    global('all', 'g:HASH h:RANGE'),
    global('keys', 'g:HASH', { ProjectionType: 'KEYS_ONLY' }),
    global('some', 'h:HASH', { ProjectionType: 'INCLUDE', NonKeyAttributes: ['x'] }),
    global('many', 'g:HASH h:HASH a:RANGE b:RANGE'),
  ],
};

let api: TestApi;
beforeEach(() => {
  api = new TestApi();
});

const put = (pk: string, sk: number, attributes: Json) =>
  api.ok('PutItem', { TableName: 'tab', Item: { pk: S(pk), sk: N(sk), ...attributes } });

const query = (IndexName: string, condition: string, values: Json, more: Json = {}) => ({
  TableName: 'tab',
  IndexName,
  KeyConditionExpression: condition,
  ExpressionAttributeValues: values,
  ...more,
});

const sortKeys = (answer: Json) =>
  (answer['Items'] as { sk: { N: string } }[]).map(({ sk }) => Number(sk.N));

describe('[I2] CreateTable with global indexes', () => {
  test('describes them', async () => {
    await api.ok('CreateTable', TABLE);
    const { Table } = await api.ok('DescribeTable', { TableName: 'tab' });
    const { GlobalSecondaryIndexes: indexes } = Table as { GlobalSecondaryIndexes: Json[] };
    expect(indexes).toMatchObject(TABLE.GlobalSecondaryIndexes);
    expect(indexes[0]).toMatchObject({
      IndexStatus: 'ACTIVE',
      IndexArn: expect.stringMatching(/table\/tab\/index\/all$/),
      ProvisionedThroughput: { ReadCapacityUnits: 0, WriteCapacityUnits: 0 },
    });
    expect(indexes[0]).not.toHaveProperty('Backfilling');
  });

  test.each<[string, Json, string]>([
    [
      'one name twice',
      { GlobalSecondaryIndexes: [global('same', 'g:HASH'), global('same', 'h:HASH')] },
      `${INVALID}Duplicate index name: same`,
    ],
    [
      'range first',
      { GlobalSecondaryIndexes: [global('one', 'g:RANGE')] },
      'Invalid KeySchema: The first KeySchemaElement is not a HASH key type',
    ],
    [
      'hash after range',
      { GlobalSecondaryIndexes: [global('one', 'g:HASH a:RANGE h:HASH')] },
      `${INVALID}All HASH key attributes must precede RANGE key attributes in the KeySchema`,
    ],
    [
      'an attribute twice',
      { GlobalSecondaryIndexes: [global('one', 'g:HASH g:RANGE')] },
      'Both the Hash Key and the Range Key element in the KeySchema have the same name',
    ],
    [
      'five partition attributes',
      {
        AttributeDefinitions: define('pk:S sk:N v:S w:S x:S y:S z:S'),
        GlobalSecondaryIndexes: [global('one', 'v:HASH w:HASH x:HASH y:HASH z:HASH')],
      },
      `${INVALID}The KeySchema exceeds the maximum allowed number of HASH key attributes`,
    ],
    [
      'a key without a definition',
      { GlobalSecondaryIndexes: [global('one', 'none:HASH')] },
      `${INVALID}Some index key attributes are not defined in AttributeDefinitions. Keys: [none], AttributeDefinitions: [pk, sk, g, h, a, b]`,
    ],
    [
      'a definition that no key needs',
      { GlobalSecondaryIndexes: [global('one', 'g:HASH')] },
      `${INVALID}Some AttributeDefinitions are not used. AttributeDefinitions: [pk, sk, g, h, a, b], keys used: [pk, sk, g]`,
    ],
    [
      'throughput on demand',
      {
        GlobalSecondaryIndexes: [
          {
            ...global('one', 'g:HASH'),
            ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 },
          },
        ],
      },
      `${INVALID}ProvisionedThroughput should not be specified for index: one when BillingMode is PAY_PER_REQUEST`,
    ],
    [
      'no throughput in a provisioned table',
      {
        BillingMode: 'PROVISIONED',
        ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 },
      },
      `${INVALID}ProvisionedThroughput is not specified for index: all`,
    ],
    [
      '21 of them',
      { GlobalSecondaryIndexes: Array.from({ length: 21 }, (_, i) => global(`by-${i}`, 'g:HASH')) },
      `${INVALID}GlobalSecondaryIndex count exceeds the per-table limit of 20`,
    ],
  ])('refuses %s', async (_, change, message) => {
    expect(await api.invalid('CreateTable', { ...TABLE, ...change })).toBe(message);
  });
});

describe('[I2] a global index', () => {
  beforeEach(async () => {
    await api.ok('CreateTable', TABLE);
    await put('p', 1, { g: S('x'), h: N(3), a: S('m'), b: N(2), x: S('!') });
    await put('q', 2, { g: S('x'), h: N(1), a: S('m'), b: N(1) });
    await put('r', 3, { g: S('x'), h: N(2) });
    await put('s', 4, { g: S('y'), h: N(2), a: S('n') });
    await put('t', 5, { h: N(3), a: S('m'), b: N(9) });
  });

  test.each<[string, string, Json, number[]]>([
    ['all', 'g = :g', { ':g': S('x') }, [2, 3, 1]],
    ['all', 'g = :g AND h > :h', { ':g': S('x'), ':h': N(1) }, [3, 1]],
    ['all', 'g = :g AND h BETWEEN :h AND :i', { ':g': S('x'), ':h': N(1), ':i': N(2) }, [2, 3]],
    ['some', 'h = :h', { ':h': N(2) }, [3, 4]],
    ['many', 'g = :g AND h = :h', { ':g': S('x'), ':h': N(3) }, [1]],
    [
      'many',
      'g = :g AND h = :h AND a = :a AND b < :b',
      { ':g': S('x'), ':h': N(1), ':a': S('m'), ':b': N(9) },
      [2],
    ],
    [
      'many',
      'g = :g AND h = :h AND begins_with(a, :a)',
      { ':g': S('x'), ':h': N(1), ':a': S('m') },
      [2],
    ],
  ])('%s answers %s', async (index, condition, values, expected) => {
    const found = sortKeys(await api.ok('Query', query(index, condition, values)));
    const turned = sortKeys(
      await api.ok('Query', query(index, condition, values, { ScanIndexForward: false })),
    );
    expect(turned).toEqual(found.toReversed());
    expect(index === 'some' ? found.sort() : found).toEqual(expected);
  });

  test('has the attributes that it projects', async () => {
    const found = async (index: string, condition: string, values: Json) =>
      (await api.ok('Query', query(index, condition, values)))['Items'];
    expect(await found('keys', 'g = :g', { ':g': S('y') })).toEqual([
      { pk: S('s'), sk: N(4), g: S('y') },
    ]);
    expect(await found('some', 'h = :h', { ':h': N(1) })).toEqual([
      { pk: S('q'), sk: N(2), h: N(1) },
    ]);
  });

  test('[DB29] is read page by page, in both directions, by Query and by Scan', async () => {
    const pages = async (operation: string, request: Json) => {
      const found: number[] = [];
      for (let start: Json | undefined, pages = 0; pages < 9; pages++) {
        const page = { ...request, Limit: 1, ...(start && { ExclusiveStartKey: start }) };
        const answer = await api.ok(operation, page);
        found.push(...sortKeys(answer));
        start = answer['LastEvaluatedKey'] as Json | undefined;
        if (!start) return found;
        expect(Object.keys(start).sort()).toEqual(['g', 'h', 'pk', 'sk']);
      }
      throw new Error('the pages do not end');
    };
    const forward = query('all', 'g = :g', { ':g': S('x') });
    expect(await pages('Query', forward)).toEqual([2, 3, 1]);
    expect(await pages('Query', { ...forward, ScanIndexForward: false })).toEqual([1, 3, 2]);
    const all = await pages('Scan', { TableName: 'tab', IndexName: 'all' });
    expect(all.sort()).toEqual([1, 2, 3, 4]);
  });

  test.each<[string, Json, string]>([
    [
      'a consistent read',
      query('all', 'g = :g', { ':g': S('x') }, { ConsistentRead: true }),
      'Consistent reads are not supported on global secondary indexes',
    ],
    [
      'all attributes',
      query('keys', 'g = :g', { ':g': S('x') }, { Select: 'ALL_ATTRIBUTES' }),
      `${INVALID}Select type ALL_ATTRIBUTES is not supported for global secondary index keys because its projection type is not ALL`,
    ],
    [
      'an attribute that it lacks',
      query('keys', 'g = :g', { ':g': S('x') }, { ProjectionExpression: 'x, pk, y.z' }),
      `${INVALID}Global secondary index keys does not project [x, y]`,
    ],
    [
      'a filter on what it lacks',
      query('keys', 'g = :g', { ':g': S('x') }, { FilterExpression: 'y = :g OR x = :g' }),
      `${INVALID}Secondary index keys does not project one or more filter attributes: [x, y]`,
    ],
    [
      'a gap in the sort key',
      query('many', 'g = :g AND h = :h AND b = :h', { ':g': S('x'), ':h': N(1) }),
      'RANGE key attributes a must have equality conditions specified in the query because a condition is present on key attribute b',
    ],
    [
      'half of the partition key',
      query('many', 'g = :g', { ':g': S('x') }),
      'HASH key attributes h must have equality conditions specified in the query',
    ],
    [
      'a start key without those of the index',
      query('all', 'g = :g', { ':g': S('x') }, { ExclusiveStartKey: { pk: S('p'), sk: N(1) } }),
      'The provided starting key is invalid',
    ],
  ])('[DB31] refuses %s', async (_, request, message) => {
    expect(await api.invalid('Query', request)).toBe(message);
  });

  test('[DB35] costs what changes in it', async () => {
    const cost = async (operation: string, request: Json) => {
      const asked = { TableName: 'tab', ReturnConsumedCapacity: 'INDEXES', ...request };
      const { ConsumedCapacity: consumed } = await api.ok(operation, asked);
      const { CapacityUnits, GlobalSecondaryIndexes } = consumed as {
        CapacityUnits: number;
        GlobalSecondaryIndexes?: Record<string, Json>;
      };
      const indexes = Object.entries(GlobalSecondaryIndexes ?? {});
      return [CapacityUnits, ...indexes.map(([name, units]) => [name, units['CapacityUnits']])];
    };
    const Key = { pk: S('s'), sk: N(4) };
    const update = (UpdateExpression: string, value: Json) => ({
      Key,
      UpdateExpression,
      ExpressionAttributeValues: { ':v': value },
    });
    expect(await cost('UpdateItem', update('SET note = :v', S('?')))).toEqual([2, ['all', 1]]);
    expect(await cost('UpdateItem', update('SET g = :v', S('z')))).toEqual([
      5,
      ['all', 2],
      ['keys', 2],
    ]);
    expect(await cost('DeleteItem', { Key })).toEqual([4, ['all', 1], ['keys', 1], ['some', 1]]);
    const read = query('all', 'g = :g', { ':g': S('x') });
    expect(await cost('Query', read)).toEqual([0.5, ['all', 0.5]]);
  });

  test('[DB12] refuses a key of another type or without content, and leaves out an item without one', async () => {
    const Item = { pk: S('u'), sk: N(6), g: N(1) };
    expect(await api.invalid('PutItem', { TableName: 'tab', Item })).toBe(
      `${INVALID}Type mismatch for Index Key g Expected: S Actual: N IndexName: all`,
    );
    const empty = { ...Item, g: S('') };
    expect(await api.invalid('PutItem', { TableName: 'tab', Item: empty })).toMatch(
      /cannot contain an empty string value. IndexName: all, IndexKey: g$/,
    );
    await put('u', 6, {});
    const { Count } = await api.ok('Scan', { TableName: 'tab', IndexName: 'keys' });
    expect(Count).toBe(4);
  });
});

describe('[DB45] UpdateTable with global indexes', () => {
  const change = (...updates: Json[]) => ({
    TableName: 'tab',
    AttributeDefinitions: define('x:S pk:S unused:S'),
    GlobalSecondaryIndexUpdates: updates,
  });
  const add = { Create: global('by-x', 'x:HASH pk:RANGE') };

  beforeEach(async () => {
    await api.ok('CreateTable', TABLE);
  });

  test('adds one, which ignores an unused definition, and deletes it', async () => {
    await put('p', 1, { x: S('!') });
    api.database.slowTables = true;
    const { TableDescription: added } = await api.ok('UpdateTable', change(add));
    expect(added).toMatchObject({ TableStatus: 'UPDATING' });
    expect((added as Json)['AttributeDefinitions']).toEqual(
      define('pk:S sk:N g:S h:N a:S b:N x:S'),
    );
    const indexes = (added as { GlobalSecondaryIndexes: Json[] }).GlobalSecondaryIndexes;
    expect(indexes.at(-1)).toMatchObject({ IndexStatus: 'CREATING', Backfilling: false });
    const read = query('by-x', 'x = :x', { ':x': S('!') });
    expect(await api.invalid('Query', read)).toBe(
      'Cannot read from backfilling global secondary index: by-x',
    );
    expect(await api.error('DeleteTable', { TableName: 'tab' })).toMatch(
      /^ResourceInUseException: .* while indexes are being created, updated, or deleted.$/,
    );
    api.database.settle();
    expect(sortKeys(await api.ok('Query', read))).toEqual([1]);
    await api.ok('UpdateTable', change({ Delete: { IndexName: 'by-x' } }));
    expect(await api.invalid('Query', read)).toBe(
      'The table does not have the specified index: by-x',
    );
  });

  test.each<[string, Json, string, string]>([
    [
      'one that is there',
      change({ Create: global('all', 'x:HASH') }),
      'ValidationException',
      'Attempting to create an index which already exists',
    ],
    [
      'two changes',
      change(add, { Delete: { IndexName: 'all' } }),
      'LimitExceededException',
      'Subscriber limit exceeded: Only 1 online index can be created or deleted simultaneously per table',
    ],
    [
      'two changes of one',
      change({ Update: { IndexName: 'all' } }, { Delete: { IndexName: 'all' } }),
      'ValidationException',
      `${INVALID}Only one global secondary index update per index is allowed simultaneously. Index: all`,
    ],
    [
      'no definitions',
      { ...change(add), AttributeDefinitions: undefined },
      'ValidationException',
      `${INVALID}AttributeDefinitions is not specified for index: by-x`,
    ],
    [
      'the deletion of none',
      change({ Delete: { IndexName: 'none' } }),
      'ResourceNotFoundException',
      'Requested resource not found: Index none for table tab',
    ],
    [
      'protection with it',
      { ...change(add), DeletionProtectionEnabled: true },
      'ValidationException',
      `${INVALID}DeletionProtection modification must be the only operation in the request`,
    ],
    [
      'a switch without units for it',
      {
        TableName: 'tab',
        BillingMode: 'PROVISIONED',
        ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 },
      },
      'ValidationException',
      `${INVALID}ProvisionedThroughput must be specified for index: all`,
    ],
  ])('refuses %s', async (_, request, error, message) => {
    expect(await api.error('UpdateTable', request)).toBe(`${error}: ${message}`);
  });
});

test('UpdateTable shows an index as CREATING or DELETING, also if its work is over before the response', async () => {
  const api = new TestApi();
  await api.table('quick', 'pk:S');
  const { database } = api;
  const withIndexes = async (
    pending: ReturnType<typeof database.createIndex>,
    finish: (indexes: readonly GlobalIndexSpec[]) => GlobalIndexSpec[] | undefined,
  ) => {
    const outcome = await pending;
    if (outcome.kind !== 'altered') return outcome;
    const { table } = outcome;
    const globalIndexes = finish(table.spec.globalIndexes ?? []);
    return { ...outcome, table: { ...table, spec: { ...table.spec, globalIndexes } } };
  };
  const [create, remove] = [database.createIndex, database.deleteIndex];
  database.createIndex = (...all) =>
    withIndexes(create.apply(database, all), (indexes) =>
      indexes.map((index) => ({ ...index, filled: undefined })),
    );
  database.deleteIndex = (...all) => withIndexes(remove.apply(database, all), () => undefined);
  const shownAfter = async (update: object, rest = {}) => {
    const request = { TableName: 'quick', GlobalSecondaryIndexUpdates: [update], ...rest };
    return (await api.ok('UpdateTable', request))['TableDescription'];
  };

  const Create = {
    IndexName: 'by-a',
    KeySchema: [{ AttributeName: 'a', KeyType: 'HASH' }],
    Projection: { ProjectionType: 'KEYS_ONLY' },
  };
  const AttributeDefinitions = [{ AttributeName: 'a', AttributeType: 'S' }];
  expect(await shownAfter({ Create }, { AttributeDefinitions })).toMatchObject({
    GlobalSecondaryIndexes: [{ IndexStatus: 'CREATING', Backfilling: false }],
  });
  expect(await shownAfter({ Delete: { IndexName: 'by-a' } })).toMatchObject({
    GlobalSecondaryIndexes: [{ IndexStatus: 'DELETING' }],
  });
});
