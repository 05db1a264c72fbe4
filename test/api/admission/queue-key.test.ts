import { expect, test } from 'vitest';
import { queueKeyOf } from '../../../src/api/admission/queue-key.ts';
import { utf8 } from '../../../src/base/bytes/index.ts';

const keyOf = (input: object) => queueKeyOf(utf8(JSON.stringify(input)), false);
const arn = (table: string) => `arn:aws:dynamodb:ddblocal:000000000000:table/${table}`;
const stream = (table: string) => `${arn(table)}/stream/2026-12-25T12:00:00.000`;
const LONG = [{ S: 'x'.repeat(2_000) }];

test.each<[string, (table: string) => object]>([
  ['SELECT', (table) => ({ Statement: `SELECT * FROM ${table} WHERE pk = ?` })],
  ['an index', (table) => ({ Statement: `select a\nfrom\n\t"${table}"."by-port"` })],
  ['UPDATE', (table) => ({ Statement: `UPDATE "${table}" SET a = 'from x'`, Parameters: LONG })],
  ['INSERT', (table) => ({ Parameters: LONG, Statement: `INSERT INTO ${table} VALUE {'a': ?}` })],
  ['DELETE', (table) => ({ Parameters: [{ S: 'from x' }], Statement: `DELETE FROM ${table}` })],
  ['a batch', (table) => ({ Statements: [{ Statement: `SELECT * FROM "${table}"` }] })],
  ['GetRecords', (table) => ({ ShardIterator: `${stream(table)}|1|2|3|4||5||6` })],
  ['GetShardIterator', (table) => ({ StreamArn: stream(table) })],
  ['an ARN', (table) => ({ TableName: arn(table) })],
])('[Q1] %s waits in the queue of its table', (_, input) => {
  const tables = ['ships', 'my-ports'];
  expect(tables.map((table) => keyOf(input(table)))).toEqual(
    tables.map((TableName) => keyOf({ TableName })),
  );
  expect(keyOf(input('ships'))).not.toBe(keyOf(input('my-ports')));
});
