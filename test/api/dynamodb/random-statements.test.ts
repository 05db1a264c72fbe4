import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { handle } from '../../../src/api/dynamodb/index.ts';
import { expectFastestRunWithin } from '../../support/timely.ts';
import { type Json, N, S, tableOf } from './helpers.ts';
import { Statements } from './partiql-helpers.ts';
import { randomStatement, randomWhere } from './partiql-random.ts';

const MILLISECONDS_MAX = 50;

test.each([
  ['SELECT v FROM tab WHERE m', '[v]'],
  ['SELECT v FROM tab WHERE m', '.a'],
  ['SELECT v', ', size(v)'],
  ['SELECT v', ', v'],
  ["SELECT * FROM tab WHERE pk = 'a' ORDER BY pk", ', pk'],
  ["SELECT * FROM tab WHERE pk = 'a'", ' OR v = 1'],
  ["SELECT * FROM tab WHERE pk IN ['a'", ", 'a'"],
  ["INSERT INTO tab VALUE {'pk': 'a'", ", 'b': 1"],
  ["INSERT INTO tab VALUE {'pk': 'a', 'b': <<1", ', 1'],
  ['UPDATE tab', ' SET v = 1'],
  ['UPDATE tab', ' REMOVE v'],
  ['', '('],
  ['', '\n'],
  ['', "''"],
])('[DB50] [J2] the time of %s%s… grows with its length only', async (head, unit) => {
  const api = new Statements();
  await api.ok('CreateTable', tableOf('tab', 'pk:S'));
  for (const tail of ['', ' FROM tab', ']', '}', " WHERE pk = 'a'"]) {
    const times = Math.floor((8192 - head.length - tail.length) / unit.length);
    const Statement = head + unit.repeat(times) + tail;
    const execute = () => api.call('ExecuteStatement', { Statement });
    await expectFastestRunWithin(MILLISECONDS_MAX, execute, tail);
  }
});

test('[DB50] [DB5] [J1] [J2] any statement is answered, at once and without a failure', async () => {
  const api = new Statements();
  await api.ok('CreateTable', tableOf('tab', 'pk:S'));
  await api.ok('CreateTable', tableOf('pairs', 'pk:S sk:N'));
  await api.put('tab', { pk: S('a'), v: S('x') }, { pk: S('b') });
  const context = { database: api.database, address: '' };
  const answer = (operation: string, body: unknown) => {
    const bytes = new TextEncoder().encode(JSON.stringify(body));
    return handle({ target: `DynamoDB_20120810.${operation}`, body: bytes }, context);
  };
  const statuses = new Map<number, number>();
  await fc.assert(
    fc.property(randomStatement, async (body) => {
      const execute = () => answer('ExecuteStatement', body);
      const response = await execute();
      await expectFastestRunWithin(MILLISECONDS_MAX, execute, JSON.stringify(body));
      expect([200, 400], JSON.stringify(body)).toContain(response.status);
      JSON.parse(new TextDecoder().decode(response.body));
      statuses.set(response.status, (statuses.get(response.status) ?? 0) + 1);
      const { Statement, Parameters } = body;
      const batch = await answer('BatchExecuteStatement', {
        Statements: [{ Statement, Parameters }],
      });
      expect(batch.status).toBe(200);
    }),
    { numRuns: 1000 },
  );
  expect(statuses.get(200)).toBeGreaterThan(50);
  expect(statuses.get(400)).toBeGreaterThan(100);
});

test('[DB50] a read by key finds what a scan finds', async () => {
  const api = new Statements();
  await api.ok('CreateTable', tableOf('pairs', 'pk:S sk:N'));
  const rows = ['a', 'b', "it's"].flatMap((pk) =>
    ['1', '2', '-1500', '7'].map((sk) => ({ pk: S(pk), sk: N(sk), v: sk === '2' ? S('a') : N(1) })),
  );
  await api.put('pairs', ...rows);

  /** All rows in a fixed order; undefined if the statement is refused. */
  const found = async (where: string, Limit: number) => {
    const keys: string[] = [];
    let token: unknown;
    do {
      const body = { Statement: `SELECT pk, sk FROM pairs WHERE ${where}`, Limit };
      const { status, json } = await api.call('ExecuteStatement', {
        ...body,
        ...(token ? { NextToken: token } : {}),
      });
      if (status !== 200) return undefined;
      keys.push(...(json['Items'] as Json[]).map((item) => JSON.stringify(item)));
      token = json['NextToken'];
    } while (token);
    return keys.sort();
  };
  let compared = 0;
  await fc.assert(
    fc.property(randomWhere, fc.constantFrom(1, 3, 100), async (random, limit) => {
      const where = random.replaceAll('?', "'a'");
      const byKey = await found(where, limit);
      if (byKey === undefined) return;
      // No key is fixed on the right side of this OR.
      const scanned = await found(`(${where}) OR absent = 1`, 100);
      expect(byKey, where).toEqual(scanned);
      if (byKey.length > 0) compared++;
    }),
    { numRuns: 800 },
  );
  expect(compared).toBeGreaterThan(50);
});
