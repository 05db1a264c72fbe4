// A web server keeps its sessions with connect-dynamodb, which creates its table at the first request and uses it at once.
import assert from 'node:assert/strict';
import { promisify } from 'node:util';
import { DeleteTableCommand, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import connectDynamoDb from 'connect-dynamodb';
import session from 'express-session';
import { configuration } from './connection.mjs';

const table = 'connect-sessions';
const client = new DynamoDBClient({ ...configuration, maxAttempts: 1 });
const Store = connectDynamoDb(session);

// Each round begins without the table, like a test suite that resets it.
for (let round = 0; round < 3; round++) {
  const store = new Store({ client, table });
  const call = (method, ...values) => promisify(store[method]).call(store, ...values);
  const ada = { cookie: { maxAge: 60_000 }, user: 'ada', round };

  await call('set', 'first', ada);
  assert.deepEqual(await call('get', 'first'), ada);
  await call('touch', 'first', ada);
  assert.deepEqual(await call('get', 'first'), ada);
  await call('destroy', 'first');
  assert.equal(await call('get', 'first'), null);

  await client.send(new DeleteTableCommand({ TableName: table }));
}
