import { beforeEach, describe, expect, test } from 'vitest';
import { type Json, N, S } from './helpers.ts';
import { MALFORMED, statementsOfEachTest } from './partiql-helpers.ts';

const api = statementsOfEachTest();

const row = (pk: string, more: Json = {}) => ({ pk: S(pk), sk: S('s'), ...more });
const request = (statements: readonly (string | Json)[], more: Json = {}) => ({
  Statements: statements.map((one) => (typeof one === 'string' ? { Statement: one } : one)),
  ...more,
});
const batch = (...statements: (string | Json)[]) =>
  api().ok('BatchExecuteStatement', request(statements));
const refused = (...statements: (string | Json)[]) =>
  api().invalid('BatchExecuteStatement', request(statements));
const failure = (Code: string, Message: string, more: Json = {}) => ({
  Error: { Code, Message },
  ...more,
});

const SELECT = "SELECT * FROM pairs WHERE sk = 's' AND pk = ";
const NEEDS_KEY =
  'Select statements within BatchExecuteStatement must specify the primary key in the where clause.';

beforeEach(() => api().put('pairs', row('a', { n: N(1) }), row('b', { m: { M: { k: N(2) } } })));

describe('[DB50] a batch of reads', () => {
  test('has each item at the position of its statement', async () => {
    const columns = "SELECT m.k FROM pairs WHERE pk = ? AND sk = 's'";
    expect(
      await batch(`${SELECT}'a'`, { Statement: columns, Parameters: [S('b')] }, `${SELECT}'none'`),
    ).toEqual({
      Responses: [
        { TableName: 'pairs', Item: row('a', { n: N(1) }) },
        { TableName: 'pairs', Item: { k: N(2) } },
        { TableName: 'pairs' },
      ],
    });
  });

  test('has each error at the position of its statement', async () => {
    const statements = [
      `${SELECT}'a'`,
      'SLECT *',
      "SELECT * FROM none WHERE pk = 'a'",
      "SELECT * FROM pairs WHERE pk = 'a'",
      "SELECT * FROM pairs WHERE pk = 'a' AND sk = 's' AND n = 1",
      "SELECT * FROM pairs WHERE pk = 'a' AND sk > 's'",
      'SELECT * FROM "pairs"."none" WHERE pk = 1',
      `${SELECT}1`,
      `${SELECT}?`,
      { Statement: `${SELECT}?`, Parameters: [{ N: 'x' }] },
    ];
    const { Responses } = await batch(...statements);
    expect(Responses).toEqual([
      { TableName: 'pairs', Item: row('a', { n: N(1) }) },
      failure('ValidationError', `${MALFORMED}Expected data manipulation`),
      failure('ResourceNotFound', 'Requested resource not found'),
      failure('ValidationError', NEEDS_KEY),
      failure('ValidationError', NEEDS_KEY),
      failure('ValidationError', NEEDS_KEY),
      failure('ValidationError', 'The table does not have the specified index'),
      failure(
        'ValidationError',
        "Key attribute's data type should match its data type in table's schema: Key pk",
      ),
      failure('ValidationError', "Number of parameters in request and statement don't match."),
      failure('ValidationError', 'The parameter cannot be converted to a numeric value: x'),
    ]);
  });

  test('[DB35] costs the sum of its reads, each with its own ConsistentRead', async () => {
    const consistent = { Statement: `${SELECT}'a'`, ConsistentRead: true };
    const { ConsumedCapacity } = await api().ok(
      'BatchExecuteStatement',
      request([consistent, `${SELECT}'b'`], { ReturnConsumedCapacity: 'INDEXES' }),
    );
    expect(ConsumedCapacity).toEqual([
      { TableName: 'pairs', CapacityUnits: 1.5, Table: { CapacityUnits: 1.5 } },
    ]);
  });
});

describe('[DB50] a batch of writes', () => {
  const INSERT = "INSERT INTO pairs VALUE {'sk': 's', 'pk': ";
  const update = (changes: string, pk: string, more = '') =>
    `UPDATE pairs SET ${changes} WHERE pk = '${pk}' AND sk = 's'${more}`;

  test('does what it can, and says of each what became of it', async () => {
    const condition = update('n = 9', 'b', ' AND n = 2');
    const { Responses } = await batch(
      `${INSERT}'new'}`,
      `${INSERT}'a'}`,
      { Statement: condition, ReturnValuesOnConditionCheckFailure: 'ALL_OLD' },
      update('n = 9', 'none'),
      "DELETE FROM pairs WHERE pk = 'none2' AND sk = 's' RETURNING ALL OLD *",
      update("pk = 'z'", 'c'),
      update('n = 1, n = 2', 'c'),
    );
    const TableName = 'pairs';
    const failed = 'The conditional request failed';
    expect(Responses).toEqual([
      { TableName },
      failure('DuplicateItem', 'Duplicate primary key exists in table', { TableName }),
      {
        Error: {
          Code: 'ConditionalCheckFailed',
          Message: failed,
          Item: row('b', { m: { M: { k: N(2) } } }),
        },
        TableName,
      },
      failure('ConditionalCheckFailed', failed, { TableName }),
      { TableName },
      failure(
        'ValidationError',
        'One or more parameter values were invalid: Cannot update attribute pk. This attribute is part of the key',
        { TableName },
      ),
      failure('ValidationError', expect.stringContaining('overlap') as unknown as string),
    ]);
    expect(await api().items("SELECT pk FROM pairs WHERE pk = 'new'")).toHaveLength(1);
  });

  test('honours RETURNING', async () => {
    const { Responses } = await batch(
      `${update('n = 2', 'a')} RETURNING MODIFIED NEW *`,
      "UPDATE pairs REMOVE m WHERE pk = 'b' AND sk = 's' RETURNING MODIFIED NEW *",
    );
    expect(Responses).toEqual([{ TableName: 'pairs', Item: { n: N(2) } }, { TableName: 'pairs' }]);
  });

  test('[S1] a repeated request takes effect once', async () => {
    const id = '00000000-0000-4000-8000-000000000002';
    const body = request([update('n = n + 1', 'a'), `${INSERT}'new'}`]);
    for (const attempt of [1, 2]) {
      const { json } = await api().call('BatchExecuteStatement', body, id, `attempt=${attempt}`);
      expect(json).toEqual({ Responses: [{ TableName: 'pairs' }, { TableName: 'pairs' }] });
    }
    expect(await api().items(`${SELECT}'a'`)).toEqual([row('a', { n: N(2) })]);
  });
});

describe('[DB50] a batch that is refused as a whole', () => {
  const DELETE = "DELETE FROM pairs WHERE sk = 's' AND pk = 'a'";

  test('has reads and writes', async () => {
    const mixed = 'Read and write requests together in the same batch is not supported.';
    expect(await refused(`${SELECT}'b'`, DELETE)).toBe(mixed);
    expect(await refused("SELECT * FROM pairs WHERE pk = 'a'", DELETE)).toBe(mixed);
    expect(await api().items(`${SELECT}'a'`)).toHaveLength(1);
    // A statement that cannot be understood is neither.
    const { Responses } = await batch('SELECT * FROM none', DELETE);
    expect(Responses).toEqual([
      failure('ResourceNotFound', 'Requested resource not found'),
      { TableName: 'pairs' },
    ]);
  });

  test('has two statements for one item', async () => {
    const twice = 'Provided list of item keys contains duplicates';
    expect(await refused(`${SELECT}'a'`, `${SELECT}'a'`)).toBe(twice);
    expect(await refused("INSERT INTO pairs VALUE {'pk': 'a', 'sk': 's'}", DELETE)).toBe(twice);
    // A statement that is refused before it reaches the item does not count.
    const { Responses } = await batch(
      "UPDATE pairs SET pk = 'z' WHERE pk = 'a' AND sk = 's'",
      DELETE,
    );
    expect((Responses as Json[])[1]).toEqual({ TableName: 'pairs' });
  });

  test('has no statement, or too many', async () => {
    const E = '1 validation error detected: ';
    expect(await refused()).toBe(
      `${E}Value '[]' at 'statements' failed to satisfy constraint: Member must have length greater than or equal to 1`,
    );
    const many = Array.from({ length: 26 }, (_, i) => `${SELECT}'${i}'`);
    expect(await refused(...many)).toMatch(/Member must have length less than or equal to 25$/);
    expect((await batch(...many.slice(1)))['Responses']).toHaveLength(25);
    expect(await refused({ Statement: '' })).toBe(
      `${E}Value '' at 'statements.1.member.statement' failed to satisfy constraint: Member must have length greater than or equal to 1`,
    );
  });
});

test('[DB50] a member without answer says so, and SDKs repeat a batch that has none at all', async () => {
  const { database } = api();
  const overloaded = { kind: 'overloaded', message: 'busy' } as const;
  let calls = 0;
  database.fail = () => (calls++ % 2 === 0 ? overloaded : undefined);
  const { Responses } = await batch(`${SELECT}'a'`, `${SELECT}'b'`);
  expect(Responses).toMatchObject([{ Error: { Code: 'ThrottlingError' } }, { Item: row('b') }]);
  database.fail = () => overloaded;
  const whole = await api().error(
    'BatchExecuteStatement',
    request([`${SELECT}'a'`, `${SELECT}'b'`]),
  );
  expect(whole).toMatch(/^ThrottlingException/);
});
