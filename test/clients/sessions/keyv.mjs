// A cache with Keyv. Its adapter creates the table and calls the SDK's waiter, which sleeps for 20 s if its first look is in vain.
import assert from 'node:assert/strict';
import { DeleteTableCommand, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { KeyvDynamo } from '@keyv/dynamo';
import Keyv from 'keyv';
import { configuration } from './connection.mjs';

const tableName = 'keyv-cache';
const began = performance.now();
const cache = new Keyv(new KeyvDynamo({ ...configuration, tableName, maxAttempts: 1 }));
const errors = [];
cache.on('error', ({ message }) => errors.push(message));

assert.equal(await cache.set('ship', { name: 'Vasa', guns: 64 }), true);
assert.ok(performance.now() - began < 15_000, 'the waiter has slept');
assert.deepEqual(await cache.get('ship'), { name: 'Vasa', guns: 64 });
await cache.set('boat', 'Kon-Tiki', 60_000);
await cache.set('raft', 'Medusa');
assert.deepEqual(await cache.getMany(['boat', 'none']), ['Kon-Tiki', undefined]);
assert.equal(await cache.delete('boat'), true);
assert.equal(await cache.get('boat'), undefined);
await cache.clear();
assert.deepEqual(await cache.getMany(['ship', 'raft']), [undefined, undefined]);

// The adapter would report it if TTL could not be switched on.
assert.deepEqual(errors, []);
await new DynamoDBClient(configuration).send(new DeleteTableCommand({ TableName: tableName }));
