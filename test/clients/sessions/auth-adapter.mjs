// Auth.js keeps users, accounts and sessions in one table, and finds them through a global index right after it has written them.
import assert from 'node:assert/strict';
import { DynamoDBAdapter } from '@auth/dynamodb-adapter';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { configuration } from './connection.mjs';

const tableName = 'auth-js';
const client = new DynamoDB({ ...configuration, maxAttempts: 1 });
const keyOf = (hash, range) => [
  { AttributeName: hash, KeyType: 'HASH' },
  { AttributeName: range, KeyType: 'RANGE' },
];
await client.createTable({
  TableName: tableName,
  AttributeDefinitions: ['pk', 'sk', 'GSI1PK', 'GSI1SK'].map((AttributeName) => ({
    AttributeName,
    AttributeType: 'S',
  })),
  KeySchema: keyOf('pk', 'sk'),
  GlobalSecondaryIndexes: [
    {
      IndexName: 'GSI1',
      KeySchema: keyOf('GSI1PK', 'GSI1SK'),
      Projection: { ProjectionType: 'ALL' },
    },
  ],
  BillingMode: 'PAY_PER_REQUEST',
});
const marshallOptions = { removeUndefinedValues: true, convertClassInstanceToMap: true };
const adapter = DynamoDBAdapter(DynamoDBDocument.from(client, { marshallOptions }), { tableName });

const email = 'ada@example.com';
const user = await adapter.createUser({ name: 'Ada', email, emailVerified: null });
assert.deepEqual(await adapter.getUserByEmail(email), user);
const account = { provider: 'forge', providerAccountId: '1815' };
await adapter.linkAccount({ ...account, userId: user.id, type: 'oauth' });
assert.deepEqual(await adapter.getUserByAccount(account), user);

for (let i = 0; i < 20; i++) {
  const sessionToken = `token ${i}`;
  await adapter.createSession({ sessionToken, userId: user.id, expires: new Date(2e12) });
  assert.equal((await adapter.getSessionAndUser(sessionToken))?.user.id, user.id);
  await adapter.updateSession({ sessionToken, expires: new Date(3e12) });
  assert.equal((await adapter.getSessionAndUser(sessionToken))?.session.expires.getTime(), 3e12);
  await adapter.deleteSession(sessionToken);
  assert.equal(await adapter.getSessionAndUser(sessionToken), null, 'a session outlives its end');
}

await adapter.updateUser({ id: user.id, name: 'Ada Lovelace' });
assert.equal((await adapter.getUserByEmail(email)).name, 'Ada Lovelace');
await adapter.unlinkAccount(account);
assert.equal(await adapter.getUserByAccount(account), null);
await adapter.deleteUser(user.id);
assert.equal(await adapter.getUserByEmail(email), null);
await client.deleteTable({ TableName: tableName });
