import { describe, expect, test } from 'vitest';
import { N, S } from './helpers.ts';
import { MALFORMED, statementsOfEachTest } from './partiql-helpers.ts';

const api = statementsOfEachTest();

const OVER =
  'Number overflow. Attempting to store a number with magnitude larger than supported range';
const UNDER =
  'Number underflow. Attempting to store a number with magnitude smaller than supported range';
const DIGITS = 'Attempting to store more than 38 significant digits in a Number';
const RIGHT_SIDE = 'Missing right-hand side expression of infix operator';
const LEFTOVER = 'Unexpected token after expression';

describe('[DB50] a text that is no statement', () => {
  test.each([
    ['FOO * FROM "tab"', 'Expected data manipulation'],
    ['SLECT * FROM "tab"', 'Expected data manipulation'],
    [';', 'Unexpected term'],
    [' ', 'Unexpected term'],
    ['SELECT * FROM', 'Unexpected term'],
    ['SELECT * FROM "tab" WHERE', 'Unexpected term'],
    ['SELECT * FROM "tab" WHERE;', 'Unexpected term'],
    ['SELECT * FROM "tab" WHERE NOT', 'Unexpected term'],
    ['SELECT * FROM "tab" WHERE (', 'Unexpected term'],
    ['SELECT * FROM "tab" WHERE *', 'Unexpected term'],
    ['SELECT * FROM "tab" WHERE at = 1', 'Unexpected term'],
    ["SELECT * FROM tab WHERE pk IN ['a',", 'Unexpected term'],
    ['SELECT * FROM "tab" WHERE ORDER BY pk', 'Unexpected keyword'],
    ["SELECT * FROM tab WHERE pk = 'a' AND value = 1", 'Unexpected keyword'],
    ['SELECT * FROM "tab" WHERE IS NULL', 'Unexpected operator'],
    ['SELECT * FROM "tab" WHERE = 1', 'Unexpected operator'],
    ['SELECT * FROM "tab" WHERE pk = LIKE', 'Unexpected operator'],
    ["SELECT * FROM tab WHERE pk = 'a' AND", RIGHT_SIDE],
    ['SELECT * FROM "tab" WHERE pk =', RIGHT_SIDE],
    ['SELECT * FROM "tab" WHERE pk IN', RIGHT_SIDE],
    ['UPDATE "tab" SET a = a +', RIGHT_SIDE],
    ['SELECT * FROM "tab" WHERE a BETWEEN 1', 'Expected AND keyword'],
    ['SELECT * FROM "tab" WHERE a BETWEEN 1 AND', 'Expected expression after AND'],
    ['SELECT * FROM "tab" WHERE x IS FOO', 'Expected type name'],
    ['SELECT * FROM "tab" WHERE x IS DOUBLE', 'Expected type name'],
    [
      'SELECT * FROM "tab" WHERE x IS NUMERIC(5.5)',
      'Type parameter must be an unsigned integer literal',
    ],
    ['SELECT * FROM "tab" WHERE x IS TIME WITH', 'Expected TIME keyword'],
    ["SELECT * FROM tab WHERE (pk = 'a'", 'Expected RIGHT_PAREN'],
    ['SELECT * FROM "tab" WHERE m[0 = 1', 'Expected RIGHT_BRACKET'],
    ['SELECT * FROM "tab" WHERE attribute_exists(m.inner)', 'Invalid path dot component'],
    ['SELECT * FROM "tab" WHERE pk = 1 foo', LEFTOVER],
    ['SELECT * FROM "tab" WHERE pk = 1 e5', LEFTOVER],
    ['SELECT * FROM "tab" WHERE pk = 1)', LEFTOVER],
    ["INSERT INTO tab VALUE {'pk': 'a'} foo", LEFTOVER],
    ["INSERT INTO tab t VALUE {'pk': 'a'}", LEFTOVER],
    ["UPDATE tab SET a = 9 WHERE pk = 'a' foo", LEFTOVER],
    ["DELETE FROM tab WHERE pk = 'a' ORDER BY pk", LEFTOVER],
    ["SELECT * FROM tab ORDER BY pk WHERE pk = 'a'", LEFTOVER],
    ["FROM tab SET a = 1 WHERE pk = 'a'", LEFTOVER],
    [
      "SELECT * FROM tab WHERE pk = 'a'; SELECT * FROM tab",
      'Unexpected token after semicolon. (Only one query is allowed.)',
    ],
    ['SELECT * WHERE pk = 1', 'Expected FROM after SELECT list'],
    [
      'SELECT pk, * FROM "tab"',
      "Other expressions may not be present in the select list when '*' is used without dot notation.",
    ],
    [
      'SELECT FROM "tab"',
      "Expected identifier or an expression but found unexpected keyword 'from' in a select list.",
    ],
    ["UPDATE tab WHERE pk = 'a'", 'Expected data manipulation'],
    ['DELETE "tab"', 'Expected FROM after DELETE'],
    ['DELETE FROM', 'Expected identifier for simple path'],
    ["UPDATE tab SET a = 1, WHERE pk = 'a'", 'Expected identifier for simple path'],
    [
      "DELETE FROM tab WHERE pk = 'a' RETURNING ALL",
      'Expected ( MODIFIED | ALL ) ( NEW | OLD ) in each returning element.',
    ],
    // What the lexer cannot read has no explanation, and comes before every error of the grammar.
    ['SELECT * FROM "tab" WHERE pk = 1 # note', ''],
    ['SELECT * FROM "tab" WHERE pk = 1 /* note', ''],
    ["SELECT * FROM tab WHERE pk = 'a", ''],
    ['FOO * FROM "tab" WHERE pk = 1e2147483648', ''],
    ['SELECT * FROM "tab" WHERE pk = 1.5e-2147483647', ''],
    ['SELECT * FROM "tab" WHERE pk = 1e', ''],
  ])('%s', async (statement, detail) => {
    expect(await api().refused(statement)).toBe(MALFORMED + detail);
  });
});

describe('[DB50] a statement without meaning', () => {
  test.each([
    ["SELECT * FROM tab t WHERE pk = 'x'", 'Aliasing is not supported'],
    ["SELECT * FROM tab AS t WHERE pk = 'x'", 'Aliasing is not supported'],
    ["UPDATE tab t SET a = 3 WHERE pk = 'x'", 'Aliasing is not supported'],
    ["DELETE FROM tab t WHERE pk = 'x'", 'Aliasing is not supported'],
    ['SELECT pk AS k FROM tab', 'Aliasing is not supported'],
    ['SELECT * FROM ""', 'Path component cannot be an empty string'],
    ['SELECT * FROM "tab"."i"."x"', 'A path may contain at most 2 components in the FROM clause'],
    ["SELECT * FROM 'tab'", 'Unexpected from source'],
    ['SELECT COUNT(*) FROM tab', 'Unexpected path component at 1:8:5'],
    [
      'SELECT l[-1] FROM tab',
      'List index is not within the allowable range; index: [-1] at 1:11:1',
    ],
    ['SELECT a, a FROM tab', 'Duplicate identifiers in select clause: a'],
    [
      'SELECT m.k, m FROM tab',
      'Two document paths overlap with each other; must remove or rewrite one of these paths; path one: [m], path two: [m, k]',
    ],
    ["SELECT * FROM tab WHERE pk = 'a' LIMIT 2", 'Unsupported clause: LIMIT at 1:40:1'],
    ['SELECT * FROM tab WHERE pk = 1e126', `${OVER} under root`],
    ['SELECT * FROM tab WHERE pk = 1e-131', `${UNDER} under root`],
    ['SELECT * FROM tab WHERE pk = 1e2147483647', `${UNDER} under root`],
    [`SELECT * FROM tab WHERE pk = ${'1'.repeat(39)}`, `${DIGITS} under root`],
    ['SELECT * FROM tab WHERE pk IN [1, 1e126]', `${OVER} under root`],
    ["INSERT INTO tab VALUE {'pk': 'a', 'm': {'x': [1, 1e126]}}", `${OVER} under root.x[1]`],
    [
      `SELECT * FROM tab WHERE a = ${'['.repeat(40)}1${']'.repeat(40)}`,
      `Nesting Levels have exceeded supported limits under root${'[0]'.repeat(32)}`,
    ],
    ["INSERT INTO tab VALUE {'pk': 'a', 's': <<>>}", 'Empty bags are not supported'],
    [
      "INSERT INTO tab VALUE {'pk': 'a', 's': <<1, 'a'>>}",
      'Unsupported data type in Bag. DynamoDB only supports either numbers or strings in bags',
    ],
    [
      "INSERT INTO tab VALUE {'pk': 'a', 's': <<'x', 'x'>>}",
      'One or more parameter values were invalid: Input collection [x, x] contains duplicates.',
    ],
    [
      "INSERT INTO tab VALUE {'pk': 'a', sk: 's'}",
      'Tuple keys must be of type String. Actual type: Id under root at 1:35:2',
    ],
    [
      "INSERT INTO tab {'pk': 'a'}",
      'Unsupported operation: Inserting multiple items in a single statement is not supported, use "INSERT INTO tableName VALUE item" instead',
    ],
    [
      "EXISTS(SELECT * FROM tab WHERE pk = 'a')",
      'EXISTS can only be used in ExecuteTransaction write requests.',
    ],
    [
      'SELECT * FROM tab WHERE pk = ?',
      "Number of parameters in request and statement don't match.",
    ],
    [
      'SELECT * FROM tab WHERE a',
      'WHERE clause must contain an expression that resolves to a boolean',
    ],
    [
      'SELECT * FROM tab WHERE a = b + 1',
      'Unsupported operator in Condition Expression. Operator: +',
    ],
    [
      "SELECT * FROM tab WHERE a LIKE 'x%'",
      'Unsupported operator in Condition Expression. Operator: LIKE',
    ],
    ['SELECT * FROM tab WHERE EXISTS(ss)', 'Unrecognized function: exists at 1:25:6'],
    [
      "SELECT * FROM tab WHERE\n set_add(ss, <<'x'>>) = ss",
      'Unrecognized function: set_add at 2:2:7',
    ],
    [
      "SELECT * FROM tab WHERE attribute_exists('ss')",
      'Operator or function requires a document path; operator or function: attribute_exists',
    ],
    [
      'SELECT * FROM tab WHERE attribute_exists()',
      'Incorrect number of operands for operator or function; operator or function: attribute_exists, number of operands: 0',
    ],
    [
      'SELECT * FROM tab WHERE attribute_exists(a, b)',
      'Incorrect number of operands for operator or function; operator or function: attribute_exists, number of operands: 2',
    ],
    [
      'SELECT * FROM tab WHERE attribute_type(l, 1)',
      'Incorrect operand type for operator or function; operator or function: attribute_type, operand type: N',
    ],
    [
      'SELECT * FROM tab WHERE a < [1]',
      'Incorrect operand type for operator or function; operator or function: <, operand type: L',
    ],
    [
      'SELECT * FROM tab WHERE a BETWEEN true AND false',
      'Incorrect operand type for operator or function; operator or function: BETWEEN, operand type: BOOL',
    ],
    [
      'SELECT * FROM tab WHERE ab IS INT4',
      'Unsupported data type for IS operator: Integer4Type. Supported data types are [MISSING, NULL, BOOLEAN, BLOB, STRING, NUMERIC, STRUCT, TUPLE, LIST] at 1:25:2',
    ],
    [
      `SELECT * FROM tab WHERE a IN [${'1,'.repeat(100)}1]`,
      'The IN operator is provided with too many operands; number of operands: 101',
    ],
    [
      `SELECT * FROM tab WHERE ${'NOT '.repeat(2000)}a = 1`,
      'The expression contains too many operators; operator count: 301',
    ],
    [
      `SELECT * FROM tab WHERE ${'a = 1 AND '.repeat(150)}a = 1`,
      'The expression contains too many operators; operator count: 301',
    ],
  ])('%s', async (statement, message) => {
    expect(await api().refused(statement)).toBe(message);
  });

  test('is refused before its table is looked up', async () => {
    const missing = (where: string) => `SELECT * FROM "none" WHERE ${where}`;
    expect(await api().refused(missing("pk = 'x' AND a < true"))).toMatch(
      /^Incorrect operand type/,
    );
    expect(await api().error('ExecuteStatement', { Statement: missing("pk = 'x'") })).toBe(
      'ResourceNotFoundException: Requested resource not found',
    );
    expect(await api().error('ExecuteStatement', { Statement: missing('pk = true') })).toBe(
      'ResourceNotFoundException: Requested resource not found',
    );
  });
});

describe('[DB50] parameters of the request', () => {
  const E = '1 validation error detected: ';
  const statement = 'SELECT * FROM tab';
  test.each<[object, string]>([
    [
      { Statement: '' },
      `${E}Value '' at 'statement' failed to satisfy constraint: Member must have length greater than or equal to 1`,
    ],
    [
      { Statement: statement, Limit: 0 },
      `${E}Value '0' at 'limit' failed to satisfy constraint: Member must have value greater than or equal to 1`,
    ],
    [
      { Statement: statement, Parameters: [] },
      `${E}Value '[]' at 'parameters' failed to satisfy constraint: Member must have length greater than or equal to 1`,
    ],
    [{}, `${E}Value null at 'statement' failed to satisfy constraint: Member must not be null`],
    [
      { Statement: statement, Parameters: [{ N: '1e2147483648' }] },
      'The parameter cannot be converted to a numeric value: 1e2147483648',
    ],
    [
      { Statement: statement, Parameters: [{ N: '' }] },
      'The parameter cannot be converted to a numeric value',
    ],
    [
      { Statement: statement, Parameters: [S('a')] },
      "Number of parameters in request and statement don't match.",
    ],
  ])('%j', async (body, message) => {
    expect(await api().invalid('ExecuteStatement', body)).toBe(message);
  });

  test('a statement has at most 8192 characters', async () => {
    const longest = statement + ' '.repeat(8192 - statement.length - 1);
    await api().run(`${longest}${''} `);
    expect(await api().refused(`${longest}  `)).toMatch(/less than or equal to 8192$/);
    const emoji = "SELECT * FROM tab WHERE a = ''";
    await api().run(emoji.replace("''", `'${'😀'.repeat(8192 - emoji.length)}'`));
  });
});

test('[DB50] reads numbers, texts, comments and names as PartiQL writes them', async () => {
  await api().run(`insert into "tab" value {'pk': 'it''s', 'n': -.731e1, 'e': 7.31E+6, 'z': - - 5.,
    'l': [1, 'two', null, true], 'm': {'a b': {}}, 's': <<3, 1>>, 't': <<'b', 'a'>>} -- a note`);
  expect(await api().items(`SELECT * /* all */ FROM tab WHERE "pk" = 'it''s';`)).toEqual([
    {
      pk: S("it's"),
      n: N('-7.31'),
      e: N('7310000'),
      z: N(5),
      l: { L: [N(1), S('two'), { NULL: true }, { BOOL: true }] },
      m: { M: { 'a b': { M: {} } } },
      s: { NS: ['1', '3'] },
      t: { SS: ['a', 'b'] },
    },
  ]);
});
