import { beforeEach, describe, expect, test } from 'vitest';
import { type Json, N, S } from './helpers.ts';
import { statementsOfEachTest } from './partiql-helpers.ts';

const api = statementsOfEachTest();

const item = {
  pk: S('a'),
  s: S('str'),
  n: N(5),
  ss: { SS: ['a', 'b'] },
  l: { L: [S('x'), N(1)] },
  m: { M: { sub: S('deep'), k: { L: [S('c')] } } },
  nul: { NULL: true },
  flag: { BOOL: true },
  b: { B: 'AQI=' },
};

describe('[DB50] [DB21] [DB22] a filter', () => {
  beforeEach(() => api().put('tab', item));

  test.each<[string, boolean, Json[]?]>([
    ['n = 5', true],
    ['n != 5', false],
    ['n <> 4', true],
    ['5 > n', false],
    ['n >= 5', true],
    ['s < 6', false],
    ["s < 'x' AND n > 1 OR n = 100", true],
    ["NOT (s = 'str' AND n = 5)", false],
    ['NOT NOT n = 5', true],
    ['NOT NOT NOT n = 5', false],
    ['NOT absent = 1', true],
    ['absent = 1', false],
    ['n BETWEEN 4 AND 5', true],
    ['n NOT BETWEEN 4 AND 5', false],
    ['n IN [1, 5]', true],
    ['n IN (5)', true],
    ['n IN (?, ?)', true, [N(4), N(5)]],
    ['n NOT IN (5)', false],
    ['attribute_exists(ss)', true],
    ['ATTRIBUTE_EXISTS("ss")', true],
    ['attribute_exists(ss) = true', true],
    ['attribute_exists(ss) = false', false],
    ['NOT attribute_exists(absent)', true],
    ['attribute_not_exists(m.absent)', true],
    ['attribute_exists(m.sub)', true],
    ["m['sub'] = 'deep'", true],
    ["l[0] = 'x'", true],
    ['size(s) = 3', true],
    ['size(n) = 1', false],
    ["attribute_type(ss, 'SS')", true],
    ["begins_with(s, 'st')", true],
    ["NOT begins_with(s, 'st')", false],
    ["contains(ss, 'b')", true],
    ["contains(s, 'z')", false],
    ['nul IS NULL', true],
    ['absent IS NULL', false],
    ['s IS NOT NULL', true],
    ['absent IS MISSING', true],
    ['s IS NOT MISSING', true],
    ['flag IS BOOL', true],
    ['s IS string', true],
    ['n IS NUMERIC(5, 2)', true],
    ['m IS STRUCT', true],
    ['l IS LIST', true],
    ['b IS BLOB', true],
    ["'x' IS STRING", true],
    ["ss = <<'b', 'a'>>", true],
    ["l = ['x', 1]", true],
    ["l = [1, 'x']", false],
    ["m = {'k': ['c'], 'sub': 'deep'}", true],
    ['b = ?', true, [{ B: 'AQI=' }]],
    ['ss = ?', true, [{ SS: ['b', 'a'] }]],
  ])('%s: %s', async (condition, isMet, Parameters) => {
    const more = Parameters ? { Parameters } : {};
    for (const where of [`pk = 'a' AND ${condition}`, condition]) {
      const expected = isMet ? [S('a')] : [];
      const found = await api().items(`SELECT pk FROM tab WHERE (${where})`, more);
      expect(found.map(({ pk }) => pk)).toEqual(expected);
    }
  });
});

test('[DB50] a column has the last name of its path', async () => {
  await api().put('tab', item);
  const columns = (list: string) => api().items(`SELECT ${list} FROM tab WHERE pk = 'a'`);
  expect(await columns('pk, n')).toEqual([{ pk: S('a'), n: N(5) }]);
  expect(await columns('m.sub, l[1], m.k[0]')).toEqual([
    { sub: S('deep'), 'l[1]': N(1), 'k[0]': S('c') },
  ]);
  expect(await columns('absent')).toEqual([{}]);
  expect(await columns('m.absent')).toEqual([{}]);
});

describe('[DB50] a SELECT that fixes the partition key', () => {
  const rows = ['1', '2', '3'].flatMap((sk) =>
    ['a', 'b', 'c'].map((pk) => ({ pk: S(pk), sk: S(sk), x: N(sk) })),
  );
  beforeEach(() => api().put('pairs', ...rows));

  const found = async (tail: string, more: Json = {}) => {
    const items = await api().items(`SELECT pk, sk FROM pairs ${tail}`, more);
    return items.map(({ pk, sk }) => `${(pk as { S: string }).S}${(sk as { S: string }).S}`);
  };

  test.each([
    ["pk = 'a'", 'a1 a2 a3'],
    ["'a' = pk AND sk > '1'", 'a2 a3'],
    ["pk = 'a' AND '2' >= sk", 'a1 a2'],
    ["pk = 'a' AND sk BETWEEN '2' AND '3'", 'a2 a3'],
    ["pk = 'a' AND begins_with(sk, '2')", 'a2'],
    ["pk = 'a' AND sk >= '1' AND sk < '3'", 'a1 a2'],
    ["pk IN ['c', 'a'] AND sk = '1'", 'a1 c1'],
    ["pk = 'c' OR pk = 'a'", 'a1 a2 a3 c1 c2 c3'],
    ["pk = 'a' AND (sk = '3' OR sk = '1')", 'a1 a3'],
    ["(pk = 'b' AND sk = '2') OR (pk = 'a' AND sk > '2')", 'a3 b2'],
    ["pk = 'a' AND (x = 1 OR x = 3)", 'a1 a3'],
    ["pk = 'a' AND sk <> '2'", 'a1 a3'],
    ["pk = 'a' AND NOT sk IN ['1', '3']", 'a2'],
    ["pk = 'a' AND NOT begins_with(sk, 'x') OR pk = 'a' AND sk = '2'", 'a1 a2 a3'],
    ["pk = 'a' AND NOT sk = '1' OR pk = 'a' AND sk = '2'", 'a2 a3'],
    ["pk = 'a' AND (sk = '1' OR x = 5) AND (sk = '2' OR x = 6)", ''],
    ["pk = 'a' AND pk = 'b'", ''],
    ["pk = 'a' AND contains(sk, '3')", 'a3'],
    ["pk = true AND sk >= 'a' AND sk <= 'b'", ''],
    ["pk = 1 AND (sk >= '1' AND sk <= '3' OR sk >= '4' AND sk <= '5')", ''],
  ])('%s reads its partitions and nothing else', async (where, expected) => {
    // A Scan would read this, too.
    await api().put('pairs', { pk: S('z'), sk: S('1'), big: S('x'.repeat(300_000)) });
    expect(await found(`WHERE ${where}`)).toEqual(expected === '' ? [] : expected.split(' '));
    const { ConsumedCapacity } = await api().run(`SELECT * FROM pairs WHERE ${where}`, {
      ReturnConsumedCapacity: 'TOTAL',
    });
    expect((ConsumedCapacity as Json)['CapacityUnits']).toBeLessThanOrEqual(2);
  });

  test.each([
    ["pk = 'a' ORDER BY sk DESC", 'a3 a2 a1'],
    ["pk = 'a' ORDER BY sk", 'a1 a2 a3'],
    ["pk = 'a' ORDER BY sk ASC", 'a1 a2 a3'],
    // DynamoDB does so, too.
    ["pk = 'a' ORDER BY pk", 'a3 a2 a1'],
    ["pk IN ['a', 'b'] ORDER BY pk DESC, sk ASC", 'b1 b2 b3 a1 a2 a3'],
    ["pk IN ['a', 'b'] AND sk IN ['1', '3'] ORDER BY pk, sk DESC", 'a3 a1 b3 b1'],
  ])('%s', async (where, expected) => {
    expect(await found(`WHERE ${where}`)).toEqual(expected.split(' '));
  });

  test.each([
    ['ORDER BY sk', 'Must have WHERE clause in the statement when using ORDER BY clause.'],
    ["WHERE pk = 'a' ORDER BY x", 'Attribute x in ORDER BY clause must be part of the primary key'],
    [
      "WHERE pk = 'a' ORDER BY m.x",
      'Argument to ORDER BY must be of type VariableReference. Type: PATH at 1:45:1',
    ],
    [
      "WHERE pk > 'a' ORDER BY sk",
      'Must have at least one non-optional hash key condition in WHERE clause when using ORDER BY clause.',
    ],
    [
      "WHERE pk IN ['a', 'b'] ORDER BY sk",
      'Must have hash key in ORDER BY clause when more than one hash key condition specified in WHERE clause.',
    ],
    [
      "WHERE pk = 'a' AND x <> 1 OR pk = 'a' AND sk = '2'",
      'Overlapping conditions with range keys are not supported in where clause',
    ],
    [
      "WHERE pk = 'a' OR pk = 'a'",
      'Overlapping conditions with range keys are not supported in where clause',
    ],
    [
      "WHERE pk = 'a' AND (sk <= '2' OR sk >= '2')",
      'Overlapping conditions with range keys are not supported in where clause',
    ],
    [
      'WHERE pk = 1',
      "Key attribute's data type should match its data type in table's schema: Key pk",
    ],
    [
      "WHERE pk = 'a' AND sk = 1",
      "Key attribute's data type should match its data type in table's schema: Key sk",
    ],
    ['WHERE pk = true', 'Key value must be of type S, N, or B. Key name: pk, Key type: BOOL'],
    [
      "WHERE pk = 'a' AND sk.x = 1",
      "Key attributes must be scalars; list random access '[]' and map lookup '.' are not allowed: Key sk",
    ],
    [
      "WHERE pk = 'a' AND (NOT sk = '1' OR x = 0)",
      'Filter Expression can only contain non-primary key attributes: Primary key attribute: sk',
    ],
    [
      `WHERE pk IN [${Array.from({ length: 51 }, (_, i) => `'${i}'`)}]`,
      'Too many decomposed read operations for a given query.',
    ],
    ['."none" WHERE pk = 1', 'The table does not have the specified index'],
  ])('%s is refused', async (tail, message) => {
    expect(await api().refused(`SELECT * FROM pairs ${tail}`)).toBe(message);
  });

  test('with many values for other attributes or a scan beside them, it is no longer a read by key', async () => {
    const values = Array.from({ length: 60 }, (_, i) => `'${i}'`);
    expect(await found(`WHERE pk IN [${values}] OR x = 3`)).toHaveLength(3);
    expect(await found(`WHERE pk = 'a' AND x IN [1, ${values}]`)).toEqual(['a1']);
  });
});

test('[DB50] a SELECT finds what the same Query or Scan finds, at the same price', async () => {
  for (const pk of ['a', 'b']) {
    for (const sk of ['1', '2', '3', '4']) {
      await api().put('pairs', { pk: S(pk), sk: S(sk), x: N(sk), big: S('x'.repeat(3000)) });
    }
  }
  const values = { ':p': S('a'), ':s': S('2'), ':x': N(3) };
  const used = (text: string) =>
    Object.fromEntries(Object.entries(values).filter(([name]) => text.includes(name)));
  for (const [key, filter] of [
    ['pk = :p', undefined],
    ['pk = :p AND sk > :s', undefined],
    ['pk = :p AND sk >= :s', 'x < :x'],
    ['pk = :p AND begins_with(sk, :s)', 'attribute_exists(big)'],
    [undefined, 'x = :x OR x > :x'],
    [undefined, undefined],
  ]) {
    for (const ConsistentRead of [false, true]) {
      const where = [key, filter && `(${filter})`].filter(Boolean).join(' AND ');
      const literals = where.replaceAll(':p', "'a'").replaceAll(':s', "'2'").replaceAll(':x', '3');
      const answer = await api().run(`SELECT * FROM pairs ${where && `WHERE ${literals}`}`, {
        ConsistentRead,
        ReturnConsumedCapacity: 'INDEXES',
      });
      const given = used(`${key} ${filter}`);
      const expected = await api().ok(key ? 'Query' : 'Scan', {
        TableName: 'pairs',
        ConsistentRead,
        ReturnConsumedCapacity: 'INDEXES',
        ...(key && { KeyConditionExpression: key }),
        ...(filter && { FilterExpression: filter }),
        ...(Object.keys(given).length > 0 && { ExpressionAttributeValues: given }),
      });
      const { Items, ConsumedCapacity } = expected;
      expect(answer, literals).toEqual({ Items, ConsumedCapacity });
    }
  }
});
