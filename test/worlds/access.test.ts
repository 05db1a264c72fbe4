import { beforeAll, expect, test } from 'vitest';
import type { ApiRequest } from '../../src/api/dynamodb/index.ts';
import { utf8Text } from '../../src/base/bytes/index.ts';
import { keyOf, TABLE } from '../api/dynamodb/access-requests.ts';
import { type Json, N, S } from '../api/dynamodb/helpers.ts';
import { allow, arn, callerWith, policy, variable } from '../support/policies.ts';
import { formedWorld, sendApi } from '../support/world.ts';

let world: Awaited<ReturnType<typeof formedWorld>>;

async function send(
  node: string,
  operation: string,
  request: object,
  more: Partial<ApiRequest> = {},
): Promise<Json> {
  const { error, body } = await sendApi(world, operation, request, node, more);
  return error ? { error } : JSON.parse(utf8Text(body));
}

const call: typeof send = (...args) => world.settle(send(...args));

const OWN = allow('*', 'tab', {
  StringEquals: { 'dynamodb:LeadingKeys': variable('aws:username') },
});
const ann = { caller: callerWith('ann', OWN) };
const rotated = { caller: { ...ann.caller, keyId: 'rotated' } };
const bob = { caller: callerWith('bob', OWN) };
const DENIED = { error: 'AccessDeniedException' };
const count = (pk: string, sk: string) => ({
  TableName: 'tab',
  Key: keyOf(pk, sk),
  UpdateExpression: 'ADD n :n',
  ExpressionAttributeValues: { ':n': N(1) },
  ReturnValues: 'ALL_NEW',
});

beforeAll(async () => {
  world = await formedWorld(1, {});
  await call('n1', 'CreateTable', TABLE);
  await world.run(2_000);
});

test('[Z3] a retry counts once on nodes with and without authentication, and its answer goes to no other caller', async () => {
  const again = { invocationId: 'a'.repeat(32), attempt: 'attempt=2' };
  const first = await call('n1', 'UpdateItem', count('ann', '1'), {
    ...again,
    attempt: 'attempt=1',
  });
  expect(first).toMatchObject({ Attributes: { n: N(1) } });
  expect(await call('n2', 'UpdateItem', count('ann', '1'), { ...again, ...ann })).toEqual(first);
  expect(await call('n3', 'UpdateItem', count('ann', '1'), { ...again, ...rotated })).toEqual(
    first,
  );
  expect(await call('n2', 'UpdateItem', count('ann', '1'), { ...again, ...bob })).toEqual(DENIED);
  expect(await call('n2', 'UpdateItem', count('bob', '1'), { ...again, ...bob })).toEqual({
    Attributes: { ...keyOf('bob'), n: N(1) },
  });
});

test('[Z3] a ClientRequestToken counts once likewise, and does not hinder another caller', async () => {
  const transact = (pk: string, who = {}, sk = '2') =>
    call(
      'n1',
      'TransactWriteItems',
      { ClientRequestToken: 'same', TransactItems: [{ Update: count(pk, sk) }] },
      who,
    );
  expect([
    await transact('ann'),
    await transact('ann', ann),
    await transact('ann', bob),
    await transact('bob', bob),
    await transact('ann', rotated),
    await transact('ann', rotated, 'other'),
  ]).toEqual([{}, {}, DENIED, {}, {}, { error: 'IdempotentParameterMismatchException' }]);
  expect(await call('n1', 'GetItem', { TableName: 'tab', Key: keyOf('bob', '2') })).toMatchObject({
    Item: { n: N(1) },
  });
  expect(await call('n1', 'GetItem', { TableName: 'tab', Key: keyOf('ann', '2') })).toMatchObject({
    Item: { n: N(1) },
  });
});

test('[Z2] the entries of an index cannot be reached as a table', async () => {
  await call('n1', 'PutItem', { TableName: 'tab', Item: { ...keyOf('ann', '3'), open: S('o') } });
  expect(
    await call('n1', 'ExecuteStatement', { Statement: 'SELECT * FROM "tab/by-open"' }),
  ).toEqual({ error: 'ValidationException' });
});

test('[Z1] of two changes of one revision one is made, and every node follows the policy', async () => {
  const ResourceArn = arn('tab');
  const Policy = policy({
    ...allow('Scan', 'tab'),
    Principal: { AWS: 'arn:aws:iam::000000000000:user/bob' },
  });
  const scan = (who: object) => call('n3', 'Scan', { TableName: 'tab' }, who);
  expect(await scan(bob)).toEqual(DENIED);
  const both = await world.settle(
    Promise.all(
      ['n1', 'n2'].map((node) =>
        send(node, 'PutResourcePolicy', { ResourceArn, Policy, ExpectedRevisionId: 'NO_POLICY' }),
      ),
    ),
  );
  await world.run(1_000);
  expect(await scan(bob)).toHaveProperty('Items');
  expect(await scan(ann)).toEqual(DENIED);
  const { RevisionId } = await call('n2', 'GetResourcePolicy', { ResourceArn });
  expect(both).toEqual(
    expect.arrayContaining([{ RevisionId }, { error: 'PolicyNotFoundException' }]),
  );
  expect(await call('n1', 'PutResourcePolicy', { ResourceArn, Policy })).toEqual({ RevisionId });
  expect(
    await call('n1', 'DeleteResourcePolicy', { ResourceArn, ExpectedRevisionId: RevisionId }),
  ).toEqual({ RevisionId });
  await world.run(1_000);
  expect(await scan(bob)).toEqual(DENIED);
});
