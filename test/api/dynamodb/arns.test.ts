import { expect, test } from 'vitest';
import { type ArnScope, arnScopeForTests } from '../../../src/api/policy/index.ts';
import { type Json, S, TestApi, tableOf } from './helpers.ts';

const OWN = { region: 'eu-north-1', account: '111122223333' };
const arnIn = (region: string, account: string) =>
  `arn:aws:dynamodb:${region}:${account}:table/tab`;
const Key = { pk: S('a') };

/** Every way in which a request can name a table. */
function requestsFor(TableName: string): readonly (readonly [string, Json])[] {
  const item = { TableName, Key };
  return [
    ['PutItem', { TableName, Item: Key }],
    ['GetItem', item],
    ['UpdateItem', item],
    ['Scan', { TableName }],
    ['BatchGetItem', { RequestItems: { [TableName]: { Keys: [Key] } } }],
    ['BatchWriteItem', { RequestItems: { [TableName]: [{ PutRequest: { Item: Key } }] } }],
    ['TransactGetItems', { TransactItems: [{ Get: item }] }],
    ['TransactWriteItems', { TransactItems: [{ Put: { TableName, Item: Key } }] }],
    ['DeleteItem', item],
    ['DescribeTimeToLive', { TableName }],
    ['TagResource', { ResourceArn: TableName, Tags: [{ Key: 'a', Value: '' }] }],
    ['ListExports', { TableArn: TableName }],
    ['DeleteTable', { TableName }],
  ];
}

async function apiAt(arnScope: ArnScope | undefined): Promise<TestApi> {
  const api = Object.assign(new TestApi(), { arnScope });
  await api.table('tab', 'pk:S');
  return api;
}

test.each([
  [
    'another region',
    OWN,
    arnIn('us-east-1', OWN.account),
    /^ValidationException: .*(Invalid AWS region|Valid resource name)/,
  ],
  [
    'another account',
    OWN,
    arnIn(OWN.region, '000000000000'),
    /^AccessDeniedException: .*--account/,
  ],
  [
    'a short account',
    OWN,
    arnIn(OWN.region, '1'),
    /^ValidationException: .*(Invalid subscriber ID|Valid resource name)/,
  ],
  [
    'AWS, at the defaults',
    undefined,
    arnIn('us-east-1', OWN.account),
    /(--region and --account|Valid resource name)/,
  ],
  [
    'another account, in tests that name a region',
    arnScopeForTests({ region: OWN.region }),
    arnIn(OWN.region, OWN.account),
    /^AccessDenied/,
  ],
])('[DB2] an ARN of %s reaches no table', async (_, arnScope, arn, refusal) => {
  const api = await apiAt(arnScope);
  for (const [operation, body] of requestsFor(arn))
    expect(await api.error(operation, body), operation).toMatch(refusal);
  expect(await api.error('CreateTable', tableOf(`${arn}2`, 'pk:S'))).toMatch(refusal);
  const bulkPut = {
    TableName: arn,
    InputS3Configuration: { S3Bucket: 'exchange', InputFormat: 'ION' },
    OutputS3Configuration: { S3Bucket: 'exchange', OutputType: ['ERROR'] },
  };
  expect(await api.error('StartBulkPutItems', bulkPut)).toMatch(refusal);
  expect(await api.ok('Scan', { TableName: 'tab' })).toMatchObject({ Count: 0 });
});

test.each([
  ["the cluster's own ARN", OWN, arnIn(OWN.region, OWN.account)],
  ['the ARN from before it had a region', OWN, arnIn('local', '000000000000')],
  ['any ARN in tests that name no region', arnScopeForTests({}), arnIn('mars-1', '42')],
])('[DB2] %s names the table', async (_, arnScope, arn) => {
  const api = await apiAt(arnScope);
  for (const [operation, body] of requestsFor(arn)) await api.ok(operation, body);
});

test('[DB2] the account comes after the errors of a request for items, and before those of one for a table', async () => {
  const api = await apiAt(OWN);
  const TableName = arnIn(OWN.region, '999999999999');
  expect(await api.invalid('Scan', { TableName, FilterExpression: '(' })).toMatch(/Syntax error/);
  expect(await api.error('GetItem', { TableName, Key: {} })).toMatch(/^AccessDenied/);
  expect(await api.error('UpdateTable', { TableName, BillingMode: '?' })).toMatch(/^AccessDenied/);
  const RequestItems = { tab: { Keys: [Key] }, [TableName]: { Keys: [Key] } };
  expect(await api.invalid('BatchGetItem', { RequestItems })).toMatch(/from a single account/);
});
