import { beforeEach, expect, test } from 'vitest';
import { expectFastestRunWithin } from '../../support/timely.ts';
import { S, TestApi } from './helpers.ts';

let api: TestApi;
beforeEach(async () => {
  api = new TestApi();
  await api.table('tab', 'pk:S');
});

/** Has the placeholder so many hundred times. */
const using = (placeholder: string, hundreds: number) =>
  Array(hundreds)
    .fill(`NOT a IN (${Array(100).fill(placeholder)})`)
    .join(' OR ');
const values = (bytes: number) => ({ ExpressionAttributeValues: { ':v': S('x'.repeat(bytes)) } });

test.each([
  ['a value', { ConditionExpression: using(':v', 8), ...values(30_000) }],
  [
    'a name',
    { ConditionExpression: using('#n', 8), ExpressionAttributeNames: { '#n': 'x'.repeat(30_000) } },
  ],
])('[S4] a transaction that multiplies %s to gigabytes is refused', async (_, condition) => {
  const TransactItems = Array.from({ length: 100 }, (_, i) => ({
    Delete: { TableName: 'tab', Key: { pk: S(`k${i}`) }, ...condition },
  }));
  expect(
    await api.invalid('TransactWriteItems', { TransactItems, ClientRequestToken: 't' }),
  ).toMatch(/more than once/);
});

test.each([
  ['DeleteItem', { Key: { pk: S('k') }, ConditionExpression: using(':v', 12) }],
  ['PutItem', { Item: { pk: S('k') }, ConditionExpression: using(':v', 12) }],
])('[S4] so is a %s, while small values may be used as often', async (operation, more) => {
  const request = (bytes: number) => ({ TableName: 'tab', ...more, ...values(bytes) });
  await api.ok(operation, request(1_000));
  expect(await api.invalid(operation, request(400_000))).toMatch(/more than once/);
});

test('[S7] the bounds of a BETWEEN are compared once, however often they are used', async () => {
  const bound = (last: string) => ({ B: btoa('a'.repeat(1_000_000) + last) });
  const ExpressionAttributeValues = { ':low': bound('a'), ':high': bound('b') };
  const scan = (times: number) => {
    const FilterExpression = Array(times).fill('a BETWEEN :low AND :high').join(' OR ');
    return api.ok('Scan', { TableName: 'tab', FilterExpression, ExpressionAttributeValues });
  };
  const started = performance.now();
  await scan(1);
  await expectFastestRunWithin(performance.now() - started + 150, () => scan(140));
});
