import { expect, test } from 'vitest';
import { SAMPLE_MS, TableTraffic } from '../../../src/base/monitor/index.ts';

function traffic(publishedMax: number) {
  let now = 0;
  const tables = new TableTraffic({ monotonic: () => now, wall: () => now });
  tables.publishedMax = publishedMax;
  const gone = new Set<string>();
  const send = (table: string, count: number, error?: string) => {
    for (let i = 0; i < count; i++) tables.answered(table, 'GetItem', 'reads', error, 0.1);
  };
  /** Lets periods pass, in each of which the tables get these numbers of requests. */
  const pass = (periods: number, load: Readonly<Record<string, number>> = {}) => {
    for (let i = 0; i < periods; i++) {
      for (const [table, count] of Object.entries(load)) send(table, count);
      now += SAMPLE_MS;
      tables.record((name) => !gone.has(name));
    }
    return [...tables.published.keys()].sort();
  };
  return { tables, gone, send, pass };
}

test('[O7] the busiest tables are published, keep their places against similar ones, and count while they have none', () => {
  const { tables, gone, pass } = traffic(2);
  expect(pass(1, { a: 1, b: 10, c: 10 })).toEqual(['b', 'c']);
  expect(pass(200, { a: 15, b: 10, c: 11 })).toEqual(['b', 'c']);
  expect(pass(200, { a: 30, b: 10, c: 11 })).toEqual(['a', 'c']);
  expect(tables.published.get('a')?.operations.get('GetItem')?.succeeded).toBe(9_001);
  gone.add('a');
  expect(pass(1)).toEqual(['b', 'c']);
});

test("[O7] throttled tables get half of the places for ten minutes, and a client's own errors get none", () => {
  const { send, pass } = traffic(2);
  const load = { a: 100, b: 50 };
  pass(1, load);
  send('condition', 5, 'ConditionalCheckFailedException');
  send('throttled', 2, 'ThrottlingException');
  send('failed', 1, 'InternalServerError');
  expect(pass(1, load)).toEqual(['a', 'throttled']);
  expect(pass(115, load)).toEqual(['a', 'throttled']);
  expect(pass(10, load)).toEqual(['a', 'b']);
});

test('a period that was not kept for a table is a gap, and a table that is looked at gets samples', () => {
  const { tables, send, pass } = traffic(1);
  pass(1, { a: 9 });
  pass(1, { a: 9, b: 1 });
  const empty = (time: number) => ({ time, ms: SAMPLE_MS });
  expect(tables.last('b', 60_000)).toEqual([empty(5_000)]);
  send('b', 1, 'ValidationException');
  tables.used({ table: 'b', read: 0.5, write: 0, unprocessed: 0 });
  pass(1, { a: 9, b: 2 });
  pass(1, { a: 9, c: 1 });
  expect(tables.last('b', 9_000)).toEqual([
    { ...empty(15_000), reads: [3], errors: { ValidationException: 1 }, usage: { read: 0.5 } },
    empty(20_000),
  ]);
});

test('the samples of all tables together are bounded', () => {
  const { tables, pass } = traffic(100);
  pass(400, Object.fromEntries(Array.from({ length: 100 }, (_, i) => [`t${i}`, 1])));
  expect(tables.last('t0', 3_600_000)).toHaveLength(180);
});
