import { beforeEach, describe, expect, test } from 'vitest';
import { type Json, N, S, tableOf } from './helpers.ts';
import { statementsOfEachTest } from './partiql-helpers.ts';

const api = statementsOfEachTest();

interface Page {
  readonly rows: readonly string[];
  readonly units: number;
}

/** Reads all pages of a statement on `pairs`: the sort keys and the price of each. */
async function pagesOf(tail: string, more: Json = {}): Promise<Page[]> {
  const pages: Page[] = [];
  let token: unknown;
  do {
    const answer = await api().run(`SELECT * FROM pairs WHERE ${tail}`, {
      ...more,
      ReturnConsumedCapacity: 'TOTAL',
      ...(token ? { NextToken: token } : {}),
    });
    const items = answer['Items'] as { sk: { S: string } }[];
    const { CapacityUnits } = answer['ConsumedCapacity'] as { CapacityUnits: number };
    pages.push({ rows: items.map(({ sk }) => sk.S), units: CapacityUnits });
    token = answer['NextToken'];
    expect(answer['LastEvaluatedKey'] !== undefined && token === undefined).toBe(false);
    expect(pages.length).toBeLessThan(100);
  } while (token);
  return pages;
}

/** `[row, price], …` */
const shown = (pages: readonly Page[]) => pages.map(({ rows, units }) => [rows.join(' '), units]);

describe('[DB50] [DB27] [DB35] a set of sort keys is read key by key', () => {
  beforeEach(() =>
    api().put('pairs', ...['1', '2', '3', '4'].map((sk) => ({ pk: S('a'), sk: S(sk), x: N(sk) }))),
  );

  test.each<[string, number, (string | number)[][]]>([
    [
      "sk = '1' OR sk = '2'",
      1,
      [
        ['1', 0.5],
        ['2', 0.5],
      ],
    ],
    ["sk = '1' OR sk = '2'", 2, [['1 2', 1]]],
    [
      "sk = '1' OR sk = '2' OR sk = '3'",
      2,
      [
        ['1 2', 1],
        ['3', 0.5],
      ],
    ],
    [
      "sk IN ['1', '3']",
      1,
      [
        ['1', 0.5],
        ['3', 0.5],
      ],
    ],
    // A key that is not there costs as much, on the page that reaches it.
    [
      "sk = '1' OR sk = '9'",
      1,
      [
        ['1', 0.5],
        ['', 0.5],
      ],
    ],
    ["sk = '0' OR sk = '2'", 1, [['2', 1]]],
    [
      "sk = '1' OR sk = '15' OR sk = '2'",
      1,
      [
        ['1', 0.5],
        ['2', 1],
      ],
    ],
    ["sk = '0' OR sk = '00' OR sk = '000' OR sk = '2'", 9, [['2', 2]]],
    ["sk = '1'", 1, [['1', 0.5]]],
    ["sk = '9'", 1, [['', 0.5]]],
    // A page that ends with the last key of its range is the last one.
    [
      "sk BETWEEN '1' AND '2'",
      1,
      [
        ['1', 0.5],
        ['2', 0.5],
      ],
    ],
    ["sk <= '2'", 2, [['1 2', 0.5]]],
    [
      "sk BETWEEN '0' AND '1' OR sk BETWEEN '3' AND '3'",
      1,
      [
        ['1', 0.5],
        ['3', 0.5],
      ],
    ],
    [
      "sk BETWEEN '0' AND '1' OR sk BETWEEN 'x' AND 'y'",
      1,
      [
        ['1', 0.5],
        ['', 0.5],
      ],
    ],
  ])('%s, %d at a time', async (condition, Limit, expected) => {
    expect(shown(await pagesOf(`pk = 'a' AND (${condition})`, { Limit }))).toEqual(expected);
  });

  test.each<[string, (string | number)[][]]>([
    [
      "(sk = '1' OR sk = '3') ORDER BY sk DESC",
      [
        ['3', 0.5],
        ['1', 0.5],
      ],
    ],
    [
      "(sk = '0' OR sk = '2') ORDER BY sk DESC",
      [
        ['2', 0.5],
        ['', 0.5],
      ],
    ],
    ["(sk = '1' OR sk = '9') ORDER BY sk DESC", [['1', 1]]],
    [
      "sk >= '3' ORDER BY sk DESC",
      [
        ['4', 0.5],
        ['3', 0.5],
      ],
    ],
  ])('%s, one at a time', async (condition, expected) => {
    expect(shown(await pagesOf(`pk = 'a' AND ${condition}`, { Limit: 1 }))).toEqual(expected);
  });

  test('ConsistentRead costs twice as much', async () => {
    const consistent = (condition: string) =>
      pagesOf(`pk = 'a' AND ${condition}`, { ConsistentRead: true });
    expect(shown(await consistent("(sk = '1' OR sk = '9')"))).toEqual([['1', 2]]);
    expect(shown(await consistent("sk > '0'"))).toEqual([['1 2 3 4', 1]]);
  });

  test('a Limit may be as high as a number can be, and a fraction is cut', async () => {
    const statement = JSON.stringify("SELECT sk FROM pairs WHERE pk = 'a'");
    for (const [limit, count] of [
      ['1e+20', 4],
      ['18446744073709551617', 4],
      ['1.5', 1],
    ] as const) {
      const answer = await api().ok(
        'ExecuteStatement',
        `{"Statement":${statement},"Limit":${limit}}`,
      );
      expect(answer['Items'], limit).toHaveLength(count);
    }
    expect(await api().error('ExecuteStatement', `{"Statement":${statement},"Limit":"2"}`)).toMatch(
      /^SerializationException/,
    );
  });
});

test('[DB50] pages of every SELECT have all rows once, in order', async () => {
  const rows = ['a', 'b', 'c'].flatMap((pk) =>
    ['1', '2', '3', '4', '5'].map((sk) => ({ pk: S(pk), sk: S(pk + sk), x: N(sk) })),
  );
  await api().put('pairs', ...rows);
  for (const tail of [
    "pk = 'a'",
    "pk IN ['a', 'c']",
    "pk IN ['a', 'b', 'c'] ORDER BY pk DESC, sk DESC",
    "pk IN ['b', 'c'] AND sk <> 'b2'",
    "pk = 'a' AND (sk < 'a2' OR sk > 'a3')",
    "pk = 'a' AND x > 2 ORDER BY sk DESC",
    'x > 1',
    'x > 7',
  ]) {
    const whole = (await pagesOf(tail)).flatMap((page) => page.rows);
    for (const Limit of [1, 2, 3, 7]) {
      const parts = await pagesOf(tail, { Limit });
      expect(
        parts.flatMap((page) => page.rows),
        `${tail}, ${Limit}`,
      ).toEqual(whole);
      for (const { rows: some } of parts) expect(some.length).toBeLessThanOrEqual(Limit);
    }
  }
});

test('[DB50] [DB28] [B5] a page reads 1 MB and ten ranges', async () => {
  const big = (pk: string, sk: string) => ({ pk: S(pk), sk: S(sk), big: S('x'.repeat(380_000)) });
  await api().put('pairs', big('a', '1'), big('a', '2'), big('b', '1'), big('b', '2'));
  const rows = (await pagesOf("pk IN ['a', 'b']")).map((page) => page.rows.join(' '));
  expect(rows).toEqual(['1 2 1', '2']);

  const keys = Array.from({ length: 25 }, (_, i) => `k${String(i).padStart(2, '0')}`);
  await api().put('tab', ...keys.map((pk) => ({ pk: S(pk) })));
  const statement = `SELECT * FROM tab WHERE pk IN [${keys.map((key) => `'${key}'`)}]`;
  const counts: number[] = [];
  let token: unknown;
  do {
    const answer = await api().run(statement, token ? { NextToken: token } : {});
    counts.push((answer['Items'] as Json[]).length);
    token = answer['NextToken'];
  } while (token);
  expect(counts).toEqual([10, 10, 5]);
});

test('[DB50] [D5] a page ends at its place, although a small first range has let the others be read ahead', async () => {
  const rows = (pk: string, length: number, ...sks: string[]) =>
    sks.map((sk) => ({ pk: S(pk), sk: S(pk + sk), v: S('x'.repeat(length)) }));
  await api().put(
    'pairs',
    ...rows('a', 1, '1'),
    ...rows('b', 380_000, '1', '2'),
    ...rows('c', 380_000, '1', '2'),
    ...rows('d', 1, '1', '2', '3'),
    ...rows('e', 1, '1', '2', '3'),
  );
  const rowsOf = async (...asked: Parameters<typeof pagesOf>) =>
    (await pagesOf(...asked)).map((page) => page.rows.join(' '));
  expect(await rowsOf("pk IN ['a', 'b', 'c', 'd']")).toEqual(['a1 b1 b2 c1', 'c2 d1 d2 d3']);
  expect(await rowsOf("pk IN ['a', 'd', 'e']", { Limit: 5 })).toEqual(['a1 d1 d2 d3 e1', 'e2 e3']);
});

describe('[DB50] a NextToken', () => {
  const statement = 'SELECT * FROM pairs WHERE pk = ?';
  const first = { Parameters: [S('a')], Limit: 1 };
  beforeEach(() => api().put('pairs', ...['1', '2'].map((sk) => ({ pk: S('a'), sk: S(sk) }))));

  test('is for the statement and the parameters that it came from', async () => {
    const { NextToken, LastEvaluatedKey } = await api().run(statement, first);
    expect(LastEvaluatedKey).toEqual({ pk: S('a'), sk: S('1') });
    expect(await api().items(statement, { ...first, Limit: 9, NextToken })).toEqual([
      { pk: S('a'), sk: S('2') },
    ]);
    const message = 'NextToken does not match request';
    const other = { Parameters: [S('b')], NextToken };
    expect(await api().refused(statement, other)).toBe(message);
    expect(await api().refused(`${statement} `, { ...first, NextToken })).toBe(message);
  });

  test('is not for a new table with the same name', async () => {
    const { NextToken } = await api().run(statement, first);
    await api().ok('DeleteTable', { TableName: 'pairs' });
    await api().ok('CreateTable', tableOf('pairs', 'pk:S sk:S'));
    expect(await api().refused(statement, { ...first, NextToken })).toBe(
      'NextToken does not match request',
    );
  });

  test('of any other form is refused', async () => {
    const { NextToken } = await api().run(statement, first);
    const decoded = Buffer.from(String(NextToken), 'base64').toString();
    const forged = (text: string) => Buffer.from(text).toString('base64');
    for (const token of [
      'x',
      'x'.repeat(32_768),
      String(NextToken).slice(4),
      forged('null'),
      forged('[1,2,3,4]'),
      forged(decoded.replace(/^\[1/, '[2')),
      forged(decoded.replace(',0,', ',-1,')),
      forged(decoded.replace('"S"', '"N"')),
    ]) {
      expect(await api().refused(statement, { ...first, NextToken: token })).toBe(
        'Invalid NextToken',
      );
    }
    // One with a key that the statement does not read is refused like an ExclusiveStartKey.
    for (const [from, to] of [
      ['"a"', '"b"'],
      ['"sk"', '"x"'],
    ] as const) {
      const token = forged(decoded.replace(from, to));
      expect(await api().refused(statement, { ...first, NextToken: token })).toMatch(
        /starting key/,
      );
    }
    const beyond = forged(decoded.replace(',0,', ',99,'));
    expect(await api().items(statement, { ...first, NextToken: beyond })).toEqual([]);
  });
});
