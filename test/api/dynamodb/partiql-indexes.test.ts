import { beforeEach, describe, expect, test } from 'vitest';
import { type Json, S, tableOf } from './helpers.ts';
import { Statements } from './partiql-helpers.ts';

let api: Statements;

const local = (IndexName: string, attribute: string, Projection: Json) => ({
  IndexName,
  KeySchema: [
    { AttributeName: 'pk', KeyType: 'HASH' },
    { AttributeName: attribute, KeyType: 'RANGE' },
  ],
  Projection,
});

beforeEach(async () => {
  api = new Statements();
  await api.ok('CreateTable', {
    ...tableOf('tab', 'pk:S sk:S'),
    AttributeDefinitions: ['pk', 'sk', 'a', 'b'].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    LocalSecondaryIndexes: [
      local('whole', 'a', { ProjectionType: 'ALL' }),
      local('keys', 'a', { ProjectionType: 'KEYS_ONLY' }),
      local('wide', 'b', { ProjectionType: 'INCLUDE', NonKeyAttributes: ['x'] }),
    ],
  });
  const rows = ['3', '1', '2'].map((a, i) => ({
    pk: S('p'),
    sk: S(String(i)),
    a: S(a),
    b: S('b'),
    x: S(`x${i}`),
    y: S(`y${i}`),
  }));
  await api.put('tab', ...rows, { pk: S('p'), sk: S('none'), y: S('y0') });
});

const keysOf = (items: readonly Json[]) => items.map(({ sk }) => (sk as { S: string }).S).join(' ');

describe('[DB50] [I1] a SELECT from "table"."index"', () => {
  test.each([
    ['"tab"."whole" WHERE pk = \'p\'', '1 2 0'],
    ["tab.keys WHERE pk = 'p' ORDER BY a DESC", '0 2 1'],
    ['"tab"."whole" WHERE pk = \'p\' AND a > \'1\'', '2 0'],
    ["tab.keys WHERE pk = 'p' AND a IN ['3', '1']", '1 0'],
    ['"tab"."whole"', '1 2 0'],
    ["tab.wide WHERE x = 'x2'", '2'],
    // The index does not have this attribute, so that it is missing.
    ["tab.wide WHERE y = 'y2'", ''],
    ["tab.keys WHERE NOT y = 'y2'", '1 2 0'],
    ["tab.wide WHERE (pk = 'q' AND y = 'y1') OR (pk = 'p' AND x = 'x1')", '1'],
  ])('%s', async (from, expected) => {
    expect(keysOf(await api.items(`SELECT * FROM ${from}`))).toBe(expected);
  });

  test('has the attributes of the index, and others when they are named', async () => {
    const only = "FROM tab.keys WHERE pk = 'p' AND a = '1'";
    expect(await api.items(`SELECT * ${only}`)).toEqual([{ pk: S('p'), sk: S('1'), a: S('1') }]);
    expect(await api.items(`SELECT y ${only}`)).toEqual([{ y: S('y1') }]);
  });

  test('finds the same as a Query, at the same price, page by page', async () => {
    const found: Json[] = [];
    let NextToken: unknown;
    let ExclusiveStartKey: unknown;
    do {
      const same = { Limit: 1, ConsistentRead: true, ReturnConsumedCapacity: 'INDEXES' };
      const answer = await api.run("SELECT * FROM tab.wide WHERE pk = 'p'", {
        ...same,
        ...(NextToken ? { NextToken } : {}),
      });
      const expected = await api.ok('Query', {
        ...same,
        TableName: 'tab',
        IndexName: 'wide',
        KeyConditionExpression: 'pk = :p',
        ExpressionAttributeValues: { ':p': S('p') },
        ...(ExclusiveStartKey ? { ExclusiveStartKey } : {}),
      });
      for (const part of ['Items', 'LastEvaluatedKey', 'ConsumedCapacity']) {
        expect(answer[part]).toEqual(expected[part]);
      }
      found.push(...(answer['Items'] as Json[]));
      NextToken = answer['NextToken'];
      ExclusiveStartKey = expected['LastEvaluatedKey'];
    } while (NextToken);
    expect(keysOf(found)).toBe('0 1 2');
  });

  test.each([
    [
      "tab.keys WHERE pk = 'p' AND y = 'y1'",
      'One or more parameter values were invalid: Secondary index keys does not project one or more filter attributes: [y]',
    ],
    [
      "tab.wide WHERE pk IN ['p', 'q'] AND (y IS MISSING OR z = 1)",
      'One or more parameter values were invalid: Secondary index wide does not project one or more filter attributes: [y, z]',
    ],
    ['tab."none" WHERE pk = \'p\'', 'The table does not have the specified index'],
    ["tab.tab WHERE pk = 'p'", 'The table does not have the specified index'],
    ['tab."" WHERE pk = \'p\'', 'Path component cannot be an empty string'],
    [
      "tab.keys WHERE pk = 'p' ORDER BY sk",
      'Attribute sk in ORDER BY clause must be part of the primary key',
    ],
  ])('%s is refused', async (from, message) => {
    expect(await api.refused(`SELECT * FROM ${from}`)).toBe(message);
  });

  test('a token is not for another index', async () => {
    const { NextToken } = await api.run("SELECT * FROM tab.keys WHERE pk = 'p'", { Limit: 1 });
    expect(await api.refused("SELECT * FROM tab.wide WHERE pk = 'p'", { NextToken })).toBe(
      'NextToken does not match request',
    );
  });
});

test('[DB50] [DB13] a batch reads no index, and a wrong index key is refused with its table', async () => {
  const { Responses } = await api.ok('BatchExecuteStatement', {
    Statements: [{ Statement: "SELECT * FROM tab.keys WHERE pk = 'p' AND sk = '1'" }],
  });
  expect(Responses).toEqual([
    {
      Error: {
        Code: 'ValidationError',
        Message:
          'Select statements within BatchExecuteStatement must specify the primary key in the where clause.',
      },
    },
  ]);
  const writes = await api.ok('BatchExecuteStatement', {
    Statements: [
      { Statement: "INSERT INTO tab VALUE {'pk': 'p', 'sk': '9', 'a': 1}" },
      { Statement: "UPDATE tab SET a = 1 WHERE pk = 'p' AND sk = '1'" },
    ],
  });
  const Message =
    'One or more parameter values were invalid: Type mismatch for Index Key a Expected: S Actual: N IndexName: keys';
  const refused = { Error: { Code: 'ValidationError', Message }, TableName: 'tab' };
  expect(writes['Responses']).toEqual([refused, refused]);
});

describe('[DB50] [I2] a SELECT from a global index', () => {
  const global = (IndexName: string, keys: string[][], Projection: Json) => ({
    IndexName,
    KeySchema: keys.map(([AttributeName, KeyType]) => ({ AttributeName, KeyType })),
    Projection,
  });

  beforeEach(async () => {
    await api.ok('CreateTable', {
      ...tableOf('glob', 'pk:S sk:S'),
      AttributeDefinitions: ['pk', 'sk', 'g', 'h'].map((AttributeName) => ({
        AttributeName,
        AttributeType: 'S',
      })),
      GlobalSecondaryIndexes: [
        global(
          'ordered',
          [
            ['g', 'HASH'],
            ['h', 'RANGE'],
          ],
          { ProjectionType: 'ALL' },
        ),
        global('keyed', [['g', 'HASH']], { ProjectionType: 'KEYS_ONLY' }),
        global(
          'wide',
          [
            ['g', 'HASH'],
            ['h', 'HASH'],
          ],
          { ProjectionType: 'ALL' },
        ),
      ],
    });
    const row = (sk: string, more: Json) => ({ pk: S('p'), sk: S(sk), x: S(`x${sk}`), ...more });
    await api.put(
      'glob',
      row('0', { g: S('b'), h: S('2') }),
      row('1', { g: S('a'), h: S('3') }),
      row('2', { g: S('a'), h: S('1') }),
      row('3', {}),
    );
  });

  test('a branch that needs an attribute which the index lacks is refused after the others', async () => {
    const Statement = "SELECT * FROM glob.keyed WHERE (g = 'a' AND x = 'x1') OR g = 'b'";
    const { Items, NextToken } = await api.run(Statement);
    expect(keysOf(Items as Json[])).toBe('0');
    const refusal = /does not project one or more filter attributes: \[x\]$/;
    expect(await api.invalid('ExecuteStatement', { Statement, NextToken })).toMatch(refusal);
    const both = { Statement: `${Statement} AND x = 'x0'` };
    expect(await api.invalid('ExecuteStatement', both)).toMatch(refusal);
  });

  test.each([
    ["ordered WHERE g = 'a'", '2 1'],
    ["ordered WHERE g = 'a' ORDER BY h DESC", '1 2'],
    ["ordered WHERE g IN ['b', 'a'] AND h > '1'", '1 0'],
    ["ordered WHERE g IN ['a', 'b'] ORDER BY g DESC, h", '0 2 1'],
    ["ordered WHERE sk = '1'", '1'],
    ["keyed WHERE x = 'x1' OR g = 'b'", '0'],
  ])('%s', async (from, expected) => {
    const items = async (more: Json) => {
      const found: Json[] = [];
      let NextToken: unknown;
      do {
        const page = { ...more, ...(NextToken ? { NextToken } : {}) };
        const answer = await api.run(`SELECT * FROM glob.${from}`, page);
        found.push(...(answer['Items'] as Json[]));
        NextToken = answer['NextToken'];
      } while (NextToken);
      return keysOf(found);
    };
    expect(await items({})).toBe(expected);
    expect(await items({ Limit: 1 })).toBe(expected);
  });

  test('has its own attributes and price', async () => {
    const more = { ReturnConsumedCapacity: 'INDEXES' };
    const { Items, ConsumedCapacity } = await api.run(
      "SELECT * FROM glob.keyed WHERE g = 'b'",
      more,
    );
    expect(Items).toEqual([{ pk: S('p'), sk: S('0'), g: S('b') }]);
    expect(ConsumedCapacity).toEqual({
      TableName: 'glob',
      CapacityUnits: 0.5,
      Table: { CapacityUnits: 0 },
      GlobalSecondaryIndexes: { keyed: { CapacityUnits: 0.5 } },
    });
  });

  const INVALID = 'One or more parameter values were invalid: ';
  test.each<[string, Json, string]>([
    [
      "x, y FROM glob.keyed WHERE g = 'a'",
      {},
      `${INVALID}Global secondary index keyed does not project [x, y]`,
    ],
    ['x FROM glob.keyed', {}, `${INVALID}Global secondary index keyed does not project [x]`],
    [
      "* FROM glob.keyed WHERE g = 'a' AND NOT x = 1",
      {},
      `${INVALID}Secondary index keyed does not project one or more filter attributes: [x]`,
    ],
    [
      "* FROM glob.ordered WHERE g = 'a'",
      { ConsistentRead: true },
      'Strongly consistent read is not supported on Global Secondary Indexes',
    ],
    [
      "* FROM glob.wide WHERE g = 'a'",
      { ConsistentRead: true },
      'PartiQL statements cannot be executed on tables with multi-attribute HASH keys or multi-attribute RANGE keys.',
    ],
  ])('%s %j is refused', async (statement, more, message) => {
    expect(await api.refused(`SELECT ${statement}`, more)).toBe(message);
  });
});
