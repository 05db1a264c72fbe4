import { beforeEach, expect, test } from 'vitest';
import { handle } from '../../../src/api/dynamodb/index.ts';
import { utf8, utf8Text } from '../../../src/base/bytes/index.ts';
import { type Json, N, S, TestApi, tableOf } from './helpers.ts';

const TableName = 'tab';
const ResourceArn = 'arn:aws:dynamodb:local:000000000000:table/tab';
const Key = { pk: S('p') };
const keyOf = (KeyType: string) => (AttributeName: string) => ({ AttributeName, KeyType });
const INDEX = {
  IndexName: 'by-a',
  KeySchema: [keyOf('HASH')('a'), ...['b', 'c'].map(keyOf('RANGE'))],
  Projection: { ProjectionType: 'ALL' },
};

let api: TestApi;

beforeEach(async () => {
  api = new TestApi();
  await api.ok('CreateTable', {
    ...tableOf(TableName, 'pk:S'),
    AttributeDefinitions: ['pk', 'a', 'b', 'c'].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    GlobalSecondaryIndexes: [INDEX],
  });
});

test('a table that was on demand keeps its BillingModeSummary', async () => {
  await api.ok('CreateTable', tableOf('plain', 'pk:S'));
  const summary = async () =>
    ((await api.ok('DescribeTable', { TableName: 'plain' }))['Table'] as Json)[
      'BillingModeSummary'
    ];
  const before = await summary();
  const ProvisionedThroughput = { ReadCapacityUnits: 1, WriteCapacityUnits: 1 };
  await api.ok('UpdateTable', {
    TableName: 'plain',
    BillingMode: 'PROVISIONED',
    ProvisionedThroughput,
  });
  expect(await summary()).toEqual({ ...(before as Json), BillingMode: 'PROVISIONED' });
});

test.each([
  ['0.0.0.0:8000', 'db.example:9000', 'db.example:9000'],
  ['[::]:8000', '[::1]:8000', '[::1]:8000'],
  ['0.0.0.0:8000', undefined, '0.0.0.0:8000'],
  ['127.0.0.1:8000', 'database.test:4566', 'database.test:4566'],
  ['10.0.0.1:8000', 'balancer.example', '10.0.0.1:8000'],
])('DescribeEndpoints of a node on %s, asked as %s, names %s', async (address, host, named) => {
  const request = { target: 'DynamoDB_20120810.DescribeEndpoints', body: utf8('{}'), host };
  const { body } = await handle(request, { database: api.database, address });
  expect(JSON.parse(utf8Text(body)).Endpoints[0].Address).toBe(named);
});

test('legacy KeyConditions may name every attribute of an index', async () => {
  for (const c of ['1', '2']) await api.put(TableName, { pk: S(c), a: S('a'), b: S('b'), c: S(c) });
  const equal = (text: string) => ({ ComparisonOperator: 'EQ', AttributeValueList: [S(text)] });
  const KeyConditions = { a: equal('a'), b: equal('b'), c: equal('2') };
  const page = await api.ok('Query', { TableName, IndexName: 'by-a', KeyConditions });
  expect(page['Items']).toMatchObject([{ pk: S('2') }]);
});

test('a transaction that sets an index key to an empty string is refused before it begins', async () => {
  const Update = {
    TableName,
    Key,
    UpdateExpression: 'SET a = :e',
    ExpressionAttributeValues: { ':e': S('') },
  };
  const message = await api.invalid('TransactWriteItems', { TransactItems: [{ Update }] });
  expect(message).toContain('cannot contain an empty string value');
  expect(message).toBe(await api.invalid('UpdateItem', Update));
});

test('a value with one level too many cancels a transaction, and a deeper one is refused', async () => {
  const maps = (count: number): Json => (count === 0 ? S('x') : { M: { m: maps(count - 1) } });
  const setting = (count: number) => ({
    TransactItems: [
      { Put: { TableName, Item: { pk: S('other') } } },
      {
        Update: {
          TableName,
          Key,
          UpdateExpression: 'SET v = :v',
          ExpressionAttributeValues: { ':v': maps(count) },
        },
      },
    ],
  });
  expect((await api.call('TransactWriteItems', setting(32))).json).toMatchObject({
    CancellationReasons: [
      { Code: 'None' },
      { Code: 'ValidationError', Message: 'Nesting Levels have exceeded supported limits' },
    ],
  });
  expect(await api.invalid('TransactWriteItems', setting(33))).toMatch(
    /: Nesting Levels .* for key :/,
  );
  expect(await api.ok('Scan', { TableName })).toMatchObject({ Count: 0 });
  await api.ok('TransactWriteItems', setting(31));
});

test('of two actions with keys of the wrong type, only the first has a reason', async () => {
  const TransactItems = [1, 2].map((n) => ({ Delete: { TableName, Key: { pk: N(n) } } }));
  expect(await api.error('TransactWriteItems', { TransactItems })).toContain(
    '[ValidationError, None]',
  );
});

test('legacy NOT_CONTAINS does not hold for an attribute that is missing', async () => {
  await api.put(TableName, Key);
  const lacks = { text: { ComparisonOperator: 'NOT_CONTAINS', AttributeValueList: [S('x')] } };
  expect(await api.error('PutItem', { TableName, Item: Key, Expected: lacks })).toContain(
    'ConditionalCheckFailedException',
  );
  await api.put(TableName, { ...Key, text: S('y') });
  await api.ok('PutItem', { TableName, Item: Key, Expected: lacks });
});

test('CreateTable takes 50 tags and no more', async () => {
  const tags = (length: number) => Array.from({ length }, (_, i) => ({ Key: `k${i}`, Value: '' }));
  await api.ok('CreateTable', { ...tableOf('fifty', 'pk:S'), Tags: tags(50) });
  expect(
    await api.invalid('CreateTable', { ...tableOf('more', 'pk:S'), Tags: tags(51) }),
  ).toContain('Number of Tags exceed');
});

test.each(['!', '%', '"'])(
  'a new tag cannot have %s, and a stored one can be read and removed',
  async (character) => {
    const text = `a${character}`;
    for (const tag of [
      { Key: text, Value: 'v' },
      { Key: 'k', Value: text },
    ]) {
      expect(await api.invalid('TagResource', { ResourceArn, Tags: [tag] })).toContain(
        'invalid characters',
      );
    }
    const table = await api.database.describeTable(TableName);
    if (!('spec' in table)) throw new Error(table.message);
    await api.database.tagTable(table, [{ key: text, value: text }], []);
    expect(await api.ok('ListTagsOfResource', { ResourceArn })).toEqual({
      Tags: [{ Key: text, Value: text }],
    });
    expect((await api.call('UntagResource', { ResourceArn, TagKeys: [text] })).status).toBe(200);
    expect(await api.ok('ListTagsOfResource', { ResourceArn })).toEqual({ Tags: [] });
  },
);
