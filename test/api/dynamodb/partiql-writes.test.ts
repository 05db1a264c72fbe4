import { describe, expect, test } from 'vitest';
import { type Json, N, S } from './helpers.ts';
import { statementsOfEachTest } from './partiql-helpers.ts';

const api = statementsOfEachTest();

const FAILED = 'ConditionalCheckFailedException: The conditional request failed';

const stored = async (pk = 'a') =>
  (await api().ok('GetItem', { TableName: 'tab', Key: { pk: S(pk) } }))['Item'];

const error = (statement: string, more: Json = {}) =>
  api().error('ExecuteStatement', { Statement: statement, ...more });

describe('[DB50] INSERT', () => {
  test('creates an item, and never replaces one', async () => {
    const Parameters = [S('a'), { L: [{ B: 'AQI=' }, N(1)] }];
    const answer = await api().run("INSERT INTO tab VALUE {'pk': ?, 'l': ?}", { Parameters });
    expect(answer).toEqual({ Items: [] });
    expect(await stored()).toEqual({ pk: S('a'), l: { L: [{ B: 'AQI=' }, N(1)] } });
    expect(await error("INSERT INTO tab VALUE {'pk': 'a'}")).toBe(
      'DuplicateItemException: Duplicate primary key exists in table',
    );
    await api().run("DELETE FROM tab WHERE pk = 'a'");
    await api().run("INSERT INTO tab VALUE {'pk': 'a'}");
    expect(await stored()).toEqual({ pk: S('a') });
  });

  test.each([
    ["INSERT INTO pairs VALUE {'pk': 'a'}", 'Key attribute should be present in the item: Key sk'],
    [
      "INSERT INTO pairs VALUE {'pk': 'a', 'sk': 1}",
      "Key attribute's data type should match its data type in table's schema: Key sk",
    ],
    [
      "INSERT INTO tab VALUE {'pk': ''}",
      'One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain an empty string value. Key: pk',
    ],
    [
      'INSERT INTO "tab"."i" VALUE {\'pk\': \'a\'}',
      'FROM clause may only contain a single table name',
    ],
    ['INSERT INTO tab VALUE 1', expect.stringContaining('Unsupported format in item expression')],
    [
      "INSERT INTO tab VALUE {'pk': 'a', 'x': b}",
      'Unsupported data type: b under key root at 1:40:1',
    ],
    [
      "INSERT INTO tab VALUE {'pk': 'a', 's': set_add(<<1>>, <<2>>)}",
      'Unsupported data type: set_add under key root at 1:40:7',
    ],
  ])('%s is refused', async (statement, message) => {
    expect(await api().refused(statement)).toEqual(message);
  });

  test('[DB11] an item of 400 KB is stored, and a larger one is not', async () => {
    const insert = (length: number) => ({
      Statement: "INSERT INTO tab VALUE {'pk': 'a', 'v': ?}",
      Parameters: [S('x'.repeat(length))],
    });
    expect(await api().invalid('ExecuteStatement', insert(409_597))).toBe(
      'Item size has exceeded the maximum allowed size',
    );
    await api().ok('ExecuteStatement', insert(409_596));
    const grown = "UPDATE tab SET w = 1 WHERE pk = 'a'";
    expect(await api().refused(grown)).toBe(
      'Item size to update has exceeded the maximum allowed size',
    );
  });
});

describe('[DB50] UPDATE', () => {
  const item = {
    pk: S('a'),
    n: N(1),
    s: S('x'),
    l: { L: [S('a'), S('b'), S('c')] },
    m: { M: { sub: S('old'), other: N(1) } },
    ss: { SS: ['a', 'b'] },
  };

  test.each<[string, Json]>([
    ['SET n = 2', { n: N(2) }],
    ['SET n = n + 1, s = ?', { n: N(2), s: S('p') }],
    ['SET n=n-1 SET fresh = (n + 2) - 1', { n: N(0), fresh: N(2) }],
    ['REMOVE s REMOVE l[1]', { s: undefined, l: { L: [S('a'), S('c')] } }],
    ["SET m.sub = 'new' REMOVE m['other']", { m: { M: { sub: S('new') } } }],
    ["SET l = list_append(l, ['d'])", { l: { L: [...item.l.L, S('d')] } }],
    ['SET l = LIST_APPEND([0], l)', { l: { L: [N(0), ...item.l.L] } }],
    ['SET x = if_not_exists(x, 7), n = if_not_exists(n, 7)', { x: N(7) }],
    ["SET ss = set_add(ss, <<'b', 'c'>>)", { ss: { SS: ['a', 'b', 'c'] } }],
    ['SET fresh = SET_ADD(fresh, <<1>>)', { fresh: { NS: ['1'] } }],
    ["SET ss = set_delete(ss, <<'a', 'z'>>)", { ss: { SS: ['b'] } }],
    ["SET ss = set_delete(ss, <<'a', 'b'>>)", { ss: undefined }],
    ["SET fresh = set_delete(fresh, <<'a'>>)", {}],
    ['SET "value" = null, "a.b" = true', { value: { NULL: true }, 'a.b': { BOOL: true } }],
  ])('%s, in both orders', async (changes, expected) => {
    const more = changes.includes('?') ? { Parameters: [S('p')] } : {};
    for (const statement of [
      `UPDATE tab ${changes} WHERE pk = 'a'`,
      `FROM tab WHERE pk = 'a' ${changes}`,
    ]) {
      await api().put('tab', item);
      expect(await api().run(statement, more)).toEqual({ Items: [] });
      expect(await stored()).toEqual(JSON.parse(JSON.stringify({ ...item, ...expected })));
    }
  });

  test('changes only an item that is there and meets the other conditions', async () => {
    await api().put('tab', item);
    for (const where of [
      "pk = 'a' AND n = 2",
      "pk = 'a' AND NOT attribute_exists(s)",
      "pk = 'none'",
      "pk = 'none' AND attribute_not_exists(pk)",
      "(pk = 'none' AND n IS MISSING)",
    ]) {
      expect(await error(`UPDATE tab SET n = 9 WHERE ${where}`), where).toBe(FAILED);
    }
    expect(await stored()).toEqual(item);
    expect(await stored('none')).toBeUndefined();
    await api().run("UPDATE tab SET n = 9 WHERE (n = 1 AND (pk = 'a' AND s = 'x'))");
    expect(await stored()).toEqual({ ...item, n: N(9) });
  });

  test('returns the item of a failed condition on request', async () => {
    await api().put('tab', item);
    const { json } = await api().call('ExecuteStatement', {
      Statement: "UPDATE tab SET n = 9 WHERE pk = 'a' AND n = 2",
      ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
    });
    expect(json['Item']).toEqual(item);
  });

  test.each<[string, string, Json[]]>([
    ['SET n = 2', 'ALL OLD', [item]],
    ['SET n = 2', 'ALL NEW', [{ ...item, n: N(2) }]],
    ['SET n = 2', 'MODIFIED OLD', [{ n: N(1) }]],
    ['SET n = 2', 'MODIFIED NEW', [{ n: N(2) }]],
    ["SET m.sub = 'new'", 'MODIFIED NEW', [{ m: { M: { sub: S('new') } } }]],
    ["SET l[2] = 'y', l[0] = 'x'", 'MODIFIED NEW', [{ l: { L: [S('x'), S('y')] } }]],
    ["SET l[2] = 'y', l[0] = 'x'", 'MODIFIED OLD', [{ l: { L: [S('a'), S('c')] } }]],
    ["SET l[5] = 'd'", 'MODIFIED NEW', []],
    ["SET l[3] = 'd'", 'MODIFIED NEW', [{ l: { L: [S('d')] } }]],
    ['REMOVE l[1]', 'MODIFIED OLD', [{ l: { L: [S('b')] } }]],
    ['REMOVE l[1]', 'MODIFIED NEW', [{ l: { L: [S('c')] } }]],
    ['REMOVE l[2]', 'MODIFIED NEW', []],
    ['REMOVE s', 'MODIFIED OLD', [{ s: S('x') }]],
    ['REMOVE s', 'MODIFIED NEW', []],
    ['SET fresh = 1', 'MODIFIED OLD', []],
  ])('[DB20] %s RETURNING %s *', async (changes, returning, expected) => {
    await api().put('tab', item);
    const statement = `UPDATE tab ${changes} WHERE pk = 'a' RETURNING ${returning} *`;
    expect(await api().items(statement)).toEqual(expected);
  });

  test.each([
    ['n = 1', 'n = 1', 'Where clause does not contain a mandatory equality on all key attributes'],
    [
      'n = 1',
      "pk = 'a' OR n = 1",
      'Where clause does not contain a mandatory equality on all key attributes',
    ],
    [
      'n = 1',
      'pk = 1',
      "Key attribute's data type should match its data type in table's schema: Key pk",
    ],
    [
      'n = 1',
      "pk = 'a' AND pk = 'b'",
      'Multiple conditions on same key pk. Only single item Update/Insert/Delete are supported',
    ],
    [
      "pk = 'b'",
      "pk = 'a'",
      'One or more parameter values were invalid: Cannot update attribute pk. This attribute is part of the key',
    ],
    [
      'n = 1, n = 2',
      "pk = 'a'",
      'Two document paths overlap with each other; must remove or rewrite one of these paths; path one: [n], path two: [n]',
    ],
    [
      'm = {}, m.sub = 1',
      "pk = 'a'",
      'Two document paths overlap with each other; must remove or rewrite one of these paths; path one: [m, sub], path two: [m]',
    ],
    [
      "none[0] = 'x'",
      "pk = 'a'",
      'The document path provided in the update expression is invalid for update',
    ],
    [
      'none = list_append(none, [1])',
      "pk = 'a'",
      'The provided expression refers to an attribute that does not exist in the item',
    ],
    ['n = s + 1', "pk = 'a'", 'An operand in the update expression has an incorrect data type'],
    [
      'ss = set_add(ss, <<1>>)',
      "pk = 'a'",
      'An operand in the update expression has an incorrect data type',
    ],
    [
      "t = set_add(ss, <<'x'>>)",
      "pk = 'a'",
      'The first argument to SET_ADD must equal the assignment value at 1:20:7',
    ],
    [
      "ss = set_add(ss, 'x')",
      "pk = 'a'",
      'The second argument to SET_ADD must be a value with type SET at 1:29:2',
    ],
    [
      "ss = set_delete(ss, ['x'])",
      "pk = 'a'",
      'The second argument to SET_DELETE must be a value with type SET at 1:32:2',
    ],
    ['ss = set_add(ss)', "pk = 'a'", 'SET_ADD must have exactly two arguments at 1:21:7'],
    ['ss = set_add(ss, <<>>)', "pk = 'a'", 'Empty bags are not supported'],
    [
      'a = size(m)',
      "pk = 'a'",
      'The function is not allowed in an update expression; function: size',
    ],
    ['a = upper(m)', "pk = 'a'", 'Unrecognized function: upper at 1:20:5'],
    [
      'a = if_not_exists(m)',
      "pk = 'a'",
      'Incorrect number of operands for operator or function; operator or function: if_not_exists, number of operands: 1',
    ],
    [
      'a = -b',
      "pk = 'a'",
      'Incorrect number of operands for operator or function; operator or function: -, number of operands: 1',
    ],
    ['a = b IS NULL', "pk = 'a'", 'IS operator is not supported in update expressions'],
  ])('SET %s WHERE %s is refused', async (changes, where, message) => {
    await api().put('tab', item);
    expect(await api().refused(`UPDATE tab SET ${changes} WHERE ${where}`)).toBe(message);
    expect(await stored()).toEqual(item);
  });

  test('of an index is refused, and so is one without WHERE', async () => {
    expect(await api().refused('UPDATE "tab"."i" SET a = 1 WHERE pk = 1')).toBe(
      'This operation is not supported on an index',
    );
    expect(await api().refused('UPDATE tab SET a = 1')).toBe(
      'Where clause does not contain a mandatory equality on all key attributes',
    );
  });
});

describe('[DB50] DELETE', () => {
  test('removes an item that meets its conditions, and a missing one is no error', async () => {
    await api().put('tab', { pk: S('a'), n: N(1) });
    expect(await error("DELETE FROM tab WHERE pk = 'a' AND n = 2")).toBe(FAILED);
    expect(await error("DELETE FROM tab WHERE pk = 'a' AND NOT n = 1")).toBe(FAILED);
    expect(await stored()).toBeDefined();
    expect(await api().run("DELETE FROM tab WHERE pk = 'none' AND n = 2")).toEqual({ Items: [] });
    expect(await api().run("DELETE FROM tab WHERE pk = 'a' AND n = 1")).toEqual({ Items: [] });
    expect(await stored()).toBeUndefined();
  });

  test('returns the old item, and nothing else', async () => {
    await api().put('tab', { pk: S('a'), n: N(1) });
    for (const wrong of ['ALL NEW', 'MODIFIED OLD', 'MODIFIED NEW']) {
      expect(await api().refused(`DELETE FROM tab WHERE pk = 'a' RETURNING ${wrong} *`)).toBe(
        `Invalid returning clause: RETURNING ${wrong} *. Only RETURNING ALL OLD * is allowed in DELETE statements.`,
      );
    }
    const statement = "DELETE FROM tab WHERE pk = 'a' RETURNING ALL OLD *";
    expect(await api().items(statement)).toEqual([{ pk: S('a'), n: N(1) }]);
    expect(await api().items(statement)).toEqual([]);
  });
});

test('[DB50] [S1] a repeated request takes effect once', async () => {
  const id = '00000000-0000-4000-8000-000000000001';
  await api().put('tab', { pk: S('a'), n: N(1) });
  const body = { Statement: "UPDATE tab SET n = n + 1 WHERE pk = 'a' RETURNING ALL NEW *" };
  const first = await api().call('ExecuteStatement', body, id, 'attempt=1; max=3');
  expect(await api().call('ExecuteStatement', body, id, 'attempt=2; max=3')).toEqual(first);
  expect(await stored()).toEqual({ pk: S('a'), n: N(2) });
  const insert = { Statement: "INSERT INTO tab VALUE {'pk': 'new'}" };
  for (const attempt of [1, 2]) {
    const answer = await api().call('ExecuteStatement', insert, id, `attempt=${attempt}; max=3`);
    expect(answer).toEqual({ status: 200, json: { Items: [] } });
  }
});

test('[DB50] [DB35] a write costs as much as the same item operation', async () => {
  const units = async (statement: string) => {
    const more = { ReturnConsumedCapacity: 'INDEXES', Parameters: [S('x'.repeat(3000))] };
    return (await api().run(statement, more))['ConsumedCapacity'];
  };
  const cost = (count: number) => ({
    TableName: 'tab',
    CapacityUnits: count,
    Table: { CapacityUnits: count },
  });
  expect(await units("INSERT INTO tab VALUE {'pk': 'a', 'v': ?}")).toEqual(cost(3));
  expect(await units("UPDATE tab SET v = 1 WHERE pk = 'a' AND v = ?")).toEqual(cost(3));
  expect(await units("DELETE FROM tab WHERE pk = 'a' AND v <> ?")).toEqual(cost(1));
});
