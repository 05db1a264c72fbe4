import { afterAll, expect, test } from 'vitest';
import type { ClusterRequest, ClusterRequests } from '../../../src/cluster/node/index.ts';
import { startCluster } from '../../../src/index.ts';
import { causeOf } from '../../../src/server/doctor/portable.ts';
import { call } from '../../process/processes.ts';

const TableName = 'ships';
const SECRET = 'hunter2';
const pk = { S: 'a' };
const cluster = await startCluster({
  nodes: 1,
  tables: [
    {
      TableName,
      KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    },
  ],
});
afterAll(cluster.stop);
const { endpoint } = cluster.clientConfig;

/** Sends a request, and resolves with the newest failure that the cluster lists. */
async function failure(operation: string, input: object, filter = ''): Promise<ClusterRequest> {
  await call(Number(new URL(endpoint).port), operation, { TableName, ...input });
  const response = await fetch(`${endpoint}/_flotilla/requests?kind=failed&limit=1000${filter}`);
  const { requests } = (await response.json()) as ClusterRequests;
  return requests.toSorted((a, b) => a.at - b.at).at(-1) as ClusterRequest;
}

const put = (more: object) => ['PutItem', { Item: { pk, ...more } }] as const;
const values = { ':v': { S: SECRET } };
const update = (UpdateExpression: string, ExpressionAttributeValues: object = values) =>
  ['UpdateItem', { Key: { pk }, UpdateExpression, ExpressionAttributeValues }] as const;
const twice = [{ pk }, { pk }];

test.each([
  ['an expression has a reserved word', ...update('SET name = :v')],
  ['a name or value is in no expression', ...update(`REMOVE ${SECRET}`)],
  ['an expression has an undefined name or value', ...update(`SET a = :v, b = :${SECRET}`)],
  ['an expression or statement has a syntax error', ...update(`SET ${SECRET} :v`)],
  ['two paths of an expression overlap', ...update(`SET ${SECRET} = :v, ${SECRET}.a = :v`)],
  ['an update changes the key', ...update('SET pk = :v')],
  ['an operand has the wrong type', ...update('ADD a :v')],
  ['an update needs an attribute that is missing', ...update(`SET ${SECRET}.a = :v`)],
  ['the key does not match the schema', 'GetItem', { Key: { id: { S: SECRET } } }],
  ['the key does not match the schema', ...put({ pk: { N: '1' } })],
  ['a key is empty', ...put({ pk: { S: '' } })],
  ['a key is too large', ...put({ pk: { S: SECRET.repeat(400) } })],
  ['an item is too large', ...put({ a: { S: SECRET.repeat(60_000) } })],
  ['a set is empty or has duplicates', ...put({ a: { SS: [SECRET, SECRET] } })],
  ['a set is empty or has duplicates', ...put({ a: { SS: [] } })],
  ['a number is invalid or out of range', ...put({ a: { N: SECRET } })],
  ['a value does not have exactly one type', ...put({ a: {} })],
  ['an item is named twice', 'BatchGetItem', { RequestItems: { ships: { Keys: twice } } }],
  ['the index is missing or not ready', 'Scan', { IndexName: SECRET }],
  ['the position of a page is invalid', 'Scan', { ExclusiveStartKey: { id: pk } }],
  [
    'the key condition does not fit the key',
    'Query',
    { KeyConditionExpression: 'a = :v', ExpressionAttributeValues: values },
  ],
  ['a parameter is outside its limits', 'Scan', { Select: SECRET }],
  ['a parameter is missing', 'GetItem', {}],
] as const)(
  '[O10] an invalid request is listed with "%s", and without its values',
  async (rule, operation, input) => {
    const request = await failure(operation, input);
    expect(causeOf(request)).toBe(rule);
    expect(JSON.stringify(request)).not.toContain(SECRET);
  },
);

test.each([
  ['GetItem', { TableName: 'boats', Key: { pk } }],
  ['DescribeTable', { TableName: 'boats' }],
  ['BatchGetItem', { RequestItems: { ships: { Keys: [{ pk }] }, boats: { Keys: [{ pk }] } } }],
])('[O10] %s names its missing table, and is found by that name', async (operation, input) => {
  expect(await failure(operation, input, '&table=boats')).toMatchObject({
    operation,
    missingTable: 'boats',
  });
});

test('[O10] a text that cannot be the name of a table is not kept', async () => {
  const request = await failure('ExecuteStatement', {
    Statement: `SELECT * FROM "${SECRET}@example.org"`,
  });
  expect(request.operation).toBe('ExecuteStatement');
  expect(JSON.stringify(request)).not.toContain(SECRET);
});
