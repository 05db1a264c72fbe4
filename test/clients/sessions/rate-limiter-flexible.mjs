// A login is limited to three attempts in two seconds. The limiter creates its table, and leaves old counters to time to live.
import assert from 'node:assert/strict';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { RateLimiterDynamo } from 'rate-limiter-flexible';
import { configuration, eventually } from './connection.mjs';

const TableName = 'login-attempts';
const storeClient = new DynamoDB(configuration);
const limiter = await new Promise((resolve, reject) => {
  const options = { storeClient, tableName: TableName, points: 3, duration: 2 };
  const made = new RateLimiterDynamo(options, (error) => (error ? reject(error) : resolve(made)));
});
const { TimeToLiveDescription } = await storeClient.describeTimeToLive({ TableName });
assert.deepEqual(TimeToLiveDescription, { AttributeName: 'expire', TimeToLiveStatus: 'ENABLED' });

for (const left of [2, 1, 0]) assert.equal((await limiter.consume('ada')).remainingPoints, left);
await assert.rejects(limiter.consume('ada'), { consumedPoints: 4 });
await limiter.block('mallory', 3_600);

const keys = async () => {
  const { Items } = await storeClient.scan({ TableName, ConsistentRead: true });
  return Items.map(({ key }) => key.S);
};
assert.deepEqual(await eventually(keys, ({ length }) => length === 1), ['rlflx:mallory']);
assert.equal((await limiter.consume('ada')).remainingPoints, 2);
await assert.rejects(limiter.consume('mallory'), { remainingPoints: 0 });
await storeClient.deleteTable({ TableName });
