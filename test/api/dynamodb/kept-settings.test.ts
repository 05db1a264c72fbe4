import { expect, test } from 'vitest';
import { handle } from '../../../src/api/dynamodb/index.ts';
import { shownPolicy } from '../../../src/api/dynamodb/plan/resource-policy.ts';
import type { ArnScope, Caller } from '../../../src/api/policy/index.ts';
import { utf8, utf8Text } from '../../../src/base/bytes/index.ts';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import { on } from '../../server/auth/simulated-node.ts';
import { allow, arn, callerWith, deny, EVERYTHING, policy } from '../../support/policies.ts';
import { makeWorld, routerOf } from '../../support/world.ts';
import { TABLE } from './access-requests.ts';

// Policies of streams, contributor insights, and policies under --region and --account, on a simulated node with the real controller.

const PLACE = { region: 'eu-west-1', account: '123456789012' };
const ADMIN = callerWith('admin', EVERYTHING);
const TableName = 'tab';

async function scene() {
  const world = makeWorld(1, { nodes: 1 });
  await world.start();
  await world.until(() => world.isReady && world.map?.level === NEWEST_LEVEL);
  const database = routerOf(world, 'n1');
  const call = async (operation: string, input: object, caller?: Caller, arnScope?: ArnScope) => {
    const request = {
      target: `DynamoDB_20120810.${operation}`,
      body: utf8(JSON.stringify(input)),
      caller,
    };
    const { body, error } = await world.settle(
      handle(request, { database, address: 'n1', arnScope }),
    );
    return { error, ...JSON.parse(utf8Text(body)) };
  };
  const StreamSpecification = { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' };
  const { TableDescription } = await call('CreateTable', { ...TABLE, StreamSpecification });
  return { world, call, StreamArn: TableDescription.LatestStreamArn as string };
}

const forUser = (name: string, statement: object) =>
  policy({ ...statement, Principal: { AWS: `arn:aws:iam::${PLACE.account}:user/${name}` } });

test("[Z1] a stream keeps a policy of its own, which counts together with the table's", async () => {
  const { world, call, StreamArn } = await scene();
  const ResourceArn = StreamArn;
  const read = async (caller: Caller) =>
    (await call('DescribeStream', { StreamArn }, caller)).error;
  const ann = callerWith('ann', allow('ListTables'));
  expect(await read(ann)).toBe('AccessDeniedException');
  expect((await call('GetResourcePolicy', { ResourceArn })).error).toBe('PolicyNotFoundException');

  const Policy = forUser('ann', { ...allow('DescribeStream'), Resource: StreamArn });
  const first = { ResourceArn, Policy, ExpectedRevisionId: 'NO_POLICY' };
  const { RevisionId } = await call('PutResourcePolicy', first);
  expect(await call('GetResourcePolicy', { ResourceArn })).toEqual({
    Policy: shownPolicy(Policy),
    RevisionId,
  });
  expect((await call('PutResourcePolicy', first)).error).toBe('PolicyNotFoundException');
  expect((await call('GetResourcePolicy', { ResourceArn: arn('tab') })).Policy).toBeUndefined();
  expect(await read(ann)).toBeUndefined();

  await call('PutResourcePolicy', { ResourceArn: arn('tab'), Policy: forUser('ann', deny('*')) });
  expect(await read(ann)).toBe('AccessDeniedException');
  await call('DeleteResourcePolicy', { ResourceArn: arn('tab') });

  // [Z6] The Allow ends with the key.
  const node = on(world, 'n1');
  await node.create('ann');
  await node.run({ kind: 'revoke', name: 'ann' });
  expect(await read({ ...ann, identity: 1e6 })).toBe('AccessDeniedException');

  const closed = { ResourceArn, Policy: policy({ ...deny('*'), Principal: '*' }) };
  expect((await call('PutResourcePolicy', closed, ADMIN)).Message).toMatch(/in the future/);
  expect(await read(ADMIN)).toBeUndefined();
  await call('PutResourcePolicy', { ...closed, ConfirmRemoveSelfResourceAccess: true }, ADMIN);
  expect(await read(ADMIN)).toBe('AccessDeniedException');
  expect((await call('DeleteTable', { TableName }, ADMIN)).error).toBeUndefined();
  expect(await read(ADMIN)).toBe('AccessDeniedException');
  const removal = (caller: Caller) => call('DeleteResourcePolicy', { ResourceArn }, caller);
  expect((await removal(callerWith('bob', allow('*')))).error).toBe('AccessDeniedException');
  expect((await removal(ADMIN)).error).toBeUndefined();
  expect(await read(ADMIN)).toBeUndefined();
});

test('[Z1] a Deny holds whatever region and account the node shows', async () => {
  const { call } = await scene();
  const Resource = `arn:aws:dynamodb:${PLACE.region}:${PLACE.account}:table/tab`;
  const byArn = (account: string) => ({
    ArnEquals: { 'aws:PrincipalArn': `arn:aws:iam::${account}:user/ann` },
  });
  const put = (Policy: string, caller?: Caller) =>
    call('PutResourcePolicy', { ResourceArn: Resource, Policy }, caller, PLACE);
  const scan = (arnScope?: ArnScope) =>
    call('Scan', { TableName }, callerWith('ann', EVERYTHING), arnScope);
  for (const Policy of [
    forUser('ann', { ...deny('Scan'), Resource }),
    policy({ ...deny('Scan', 'tab', byArn('000000000000')), Principal: '*' }),
  ]) {
    await put(Policy);
    for (const arnScope of [undefined, PLACE, { region: 'other', account: '999999999999' }])
      expect((await scan(arnScope)).error).toBe('AccessDeniedException');
  }
  expect((await scan(PLACE)).Message).toContain(
    `User: arn:aws:iam::${PLACE.account}:user/ann is not authorized to perform: dynamodb:Scan on resource: ${Resource} `,
  );
  const idle = policy({ ...deny('Scan', 'tab', byArn(PLACE.account)), Principal: '*' });
  expect((await put(idle, ADMIN)).message).toMatch(/would match no key/);
});

test('contributor insights are kept for a table and for an index, and end with them', async () => {
  const { world, call } = await scene();
  const ofIndex = { TableName, IndexName: 'by-open' };
  const set = (input: object, ContributorInsightsAction = 'ENABLE') =>
    call('UpdateContributorInsights', { ...input, ContributorInsightsAction });
  await set({ ...ofIndex, ContributorInsightsMode: 'THROTTLED_KEYS' });
  const index = {
    ...ofIndex,
    ContributorInsightsStatus: 'ENABLED',
    ContributorInsightsMode: 'THROTTLED_KEYS',
  };
  expect(await call('DescribeContributorInsights', ofIndex)).toMatchObject(index);
  const disabled = { TableName, ContributorInsightsStatus: 'DISABLED' };
  expect(await call('DescribeContributorInsights', { TableName })).toEqual(disabled);

  await set({ TableName });
  const list = (input = {}) => call('ListContributorInsights', input);
  const { ContributorInsightsSummaries, NextToken } = await list({ MaxResults: 1 });
  expect(ContributorInsightsSummaries).toEqual([
    {
      TableName,
      ContributorInsightsStatus: 'ENABLED',
      ContributorInsightsMode: 'ACCESSED_AND_THROTTLED_KEYS',
    },
  ]);
  expect(await list({ NextToken, TableName })).toEqual({ ContributorInsightsSummaries: [index] });
  expect((await list({ TableName: 'other' })).error).toBe('ResourceNotFoundException');
  expect((await set({ TableName, IndexName: 'none' })).error).toBe('ResourceNotFoundException');

  await set({ TableName }, 'DISABLE');
  expect(await call('DescribeContributorInsights', { TableName })).toEqual(disabled);
  await call('UpdateTable', {
    TableName,
    GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: 'by-open' } }],
  });
  await world.until(() => world.map?.tables.length === 1);
  expect(await list()).toEqual({ ContributorInsightsSummaries: [] });
});
