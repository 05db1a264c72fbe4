import { expect, test } from 'vitest';
import { handle } from '../../../src/api/dynamodb/index.ts';
import { shownPolicy } from '../../../src/api/dynamodb/plan/resource-policy.ts';
import type { Caller } from '../../../src/api/policy/index.ts';
import { utf8, utf8Text } from '../../../src/base/bytes/index.ts';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import type { Credentials } from '../../../src/platform/sigv4/index.ts';
import { type Json, tableOf } from '../../api/dynamodb/helpers.ts';
import { allow, arn, callerWith, deny, EVERYTHING, policy } from '../../support/policies.ts';
import { makeWorld, routerOf } from '../../support/world.ts';
import { on } from './simulated-node.ts';

const ADMIN = callerWith('root', EVERYTHING);
const ResourceArn = arn('tab');
const TABLE = tableOf('tab', 'pk:S');
const user = (name: string) => ({ Principal: { AWS: `arn:aws:iam::000000000000:user/${name}` } });
const GRANT = policy(
  { ...allow('Scan', 'tab'), ...user('app') },
  { ...deny('DescribeTable'), ...user('app') },
);

async function cluster() {
  const world = makeWorld(1);
  await world.start();
  await world.until(() => world.isReady && world.map?.level === NEWEST_LEVEL, 20_000);
  const node = on(world, 'n1');
  /** Without a caller, the node runs without authentication. */
  const call = async (caller: Caller | undefined, operation: string, request: object) => {
    const sent = { target: `DynamoDB_20120810.${operation}`, body: utf8(JSON.stringify(request)) };
    const context = { database: routerOf(world, 'n2'), address: '' };
    const { body } = await world.settle(handle({ ...sent, caller }, context));
    return JSON.parse(utf8Text(body)) as Json;
  };
  return {
    world,
    node,
    call,
    put: (Policy: string) => call(ADMIN, 'PutResourcePolicy', { ResourceArn, Policy }),
    createTable: async (caller?: Caller, more = {}) => {
      const made = await call(caller, 'CreateTable', { ...TABLE, ...more });
      await world.run(2_000);
      return made;
    },
    createKey: async () =>
      (await node.run({ kind: 'create', name: 'app', policy: policy(allow('DescribeTable')) }))
        .credentials as Credentials,
    revoke: () => node.run({ kind: 'revoke', name: 'app' }),
    /** Those of Scan and DescribeTable that the key may do. */
    rights: async (key: Credentials) => {
      const caller = (await world.settle(node.verdictOn(key))) as Caller;
      const scan = await call(caller, 'Scan', { TableName: 'tab' });
      const described = await call(caller, 'DescribeTable', { TableName: 'tab' });
      return [...('Items' in scan ? ['Scan'] : []), ...('Table' in described ? ['Describe'] : [])];
    },
  };
}

test('[Z6] an Allow survives a rotation and ends with the key, and a Deny stays with the name', async () => {
  const { node, call, put, createTable, createKey, revoke, rights } = await cluster();
  const first = await createKey();
  await createTable();
  expect(await rights(first)).toEqual(['Describe']);
  const { RevisionId } = await put(GRANT);
  expect(await rights(first)).toEqual(['Scan']);
  expect(await rights(await node.rotate('app', 0))).toEqual(['Scan']);
  expect(await put(GRANT)).toEqual({ RevisionId });
  await revoke();
  expect(await put(GRANT)).toEqual({ RevisionId });
  const second = await createKey();
  expect(await rights(second)).toEqual([]);
  expect(await call(ADMIN, 'GetResourcePolicy', { ResourceArn })).toEqual({
    Policy: shownPolicy(GRANT),
    RevisionId,
  });
  expect(await put(GRANT)).not.toEqual({ RevisionId });
  expect(await rights(second)).toEqual(['Scan']);
});

test.each([GRANT, GRANT.replaceAll('user/app', 'user\\/\\u0061pp')])(
  '[Z6] a policy that was stored without authentication holds for the next key of the name, and no later one: %#',
  async (ResourcePolicy) => {
    const { createTable, createKey, revoke, rights } = await cluster();
    await createTable(undefined, { ResourcePolicy });
    expect(await rights(await createKey())).toEqual(['Scan']);
    for (const _ of [1, 2]) {
      await revoke();
      expect(await rights(await createKey())).toEqual([]);
    }
  },
);

test('[Z6] with authentication, a new policy names only keys that exist', async () => {
  const { call, put, createTable, createKey } = await cluster();
  const UNKNOWN = { message: expect.stringContaining('there is no key app') };
  const stranger = callerWith('ann', allow('Scan'));
  expect(await createTable(stranger, { ResourcePolicy: GRANT })).toMatchObject({
    __type: expect.stringContaining('AccessDenied'),
  });
  expect(await createTable(ADMIN, { ResourcePolicy: GRANT })).toMatchObject(UNKNOWN);
  await createTable();
  expect(await put(policy({ ...deny('Scan'), ...user('app') }))).toMatchObject(UNKNOWN);
  expect(await put(policy({ ...allow('Scan'), ...user('root') }))).toHaveProperty('RevisionId');
  await createKey();
  expect(await put(GRANT)).toHaveProperty('RevisionId');
  const Policy = GRANT.replaceAll('app', 'nobody');
  expect(await call(undefined, 'PutResourcePolicy', { ResourceArn, Policy })).toHaveProperty(
    'RevisionId',
  );
});
