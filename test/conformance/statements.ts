import {
  type Case,
  cases,
  contains,
  type Expected,
  equals,
  INVALID,
  invalid,
  type Json,
  L,
  M,
  member,
  N,
  NS,
  NULL,
  oneInvalid,
  type Row,
  refuses,
  S,
  SS,
  TRUE,
} from './case.ts';
import { BOATS, LINE, SHIPS, WORDS, ZOO } from './tables.ts';

/** ExecuteStatement: SELECT in PartiQL. */

const items = (...Items: readonly unknown[]) => equals({ Items });
const pick = (item: Json | undefined, ...names: readonly string[]) =>
  Object.fromEntries(Object.entries(item ?? {}).filter(([one]) => names.includes(one)));

/** A statement, which is also the title, and what it answers. */
type Line = readonly [
  statement: string,
  expected: Expected | string,
  Parameters?: readonly Json[] | undefined,
];

const rows = (lines: readonly Line[], more: Json = {}): readonly Row[] =>
  lines.map(([Statement, expected, Parameters]) => [
    Statement,
    { Statement, ...(Parameters && { Parameters }), ...more },
    typeof expected === 'string' ? invalid(expected) : expected,
  ]);

/** Conditions on an item with every type of value, and whether they are met. */
const filters: readonly (readonly [string, boolean, Json?])[] = [
  ['n = 5', true],
  ['n <> 5', false],
  ['n != 4', true],
  ['n = 5e0', true],
  ['s < 5', false],
  ['lost = 1', false],
  ['NOT lost = 1', true],
  ['lost <> 1', true],
  ['n BETWEEN 5 AND 6', true],
  ['n IN [4, 5]', true],
  ['NOT n IN [4, 5]', false],
  ['attribute_exists(ss)', true],
  ['NOT attribute_exists(lost)', true],
  ['attribute_exists(ss) = true', true],
  ['n = 1 OR attribute_exists(m.x)', true],
  ['size(ss) = 3', true],
  ["attribute_type(ss, 'SS')", true],
  ["begins_with(t, 'hello')", true],
  ["NOT begins_with(t, 'hello')", false],
  ["contains(ss, 'b')", true],
  ["contains(t, 'o w')", true],
  ['yes IS BOOL', true],
  ['s IS string', true],
  ['nil IS NULL', true],
  ['nil IS NOT NULL', false],
  ['lost IS MISSING', true],
  ['s IS NOT MISSING', true],
  ["ss = <<'c', 'a', 'b'>>", true],
  ["ss <> <<'c', 'a', 'b'>>", false],
  ['ss = ?', true, SS('b', 'c', 'a')],
  ['l = ?', false, L(S('one'), N(0))],
  ['nil = ?', true, NULL],
  ['yes = ?', true, TRUE],
  ['"a.b" = 8', true],
  ["m['a.b'] = 7", true],
  ['l[2][1] = 21', true],
];

const IN_ZOO = "pk = 'zoo' AND sk = 1";
const reads: readonly Line[] = [
  ['SELECT * FROM zoo WHERE pk = true AND sk >= 1 AND sk <= 2', items()],
  ['SELECT * FROM zoo WHERE pk = 1 AND (sk >= 1 AND sk <= 2 OR sk >= 3 AND sk <= 4)', items()],
  [`SELECT * FROM zoo WHERE ${IN_ZOO}`, items(ZOO)],
  [`SELECT * FROM "zoo" WHERE "pk" = ? AND "sk" = ?`, items(ZOO), [S('zoo'), N(1)]],
  [`select * from zoo where ${IN_ZOO}`, items(ZOO)],
  [`SELECT s, n FROM zoo WHERE ${IN_ZOO}`, items(pick(ZOO, 's', 'n'))],
  [`SELECT m.x, l[1] FROM zoo WHERE ${IN_ZOO}`, items({ x: N(1), 'l[1]': S('one') })],
  [`SELECT lost FROM zoo WHERE ${IN_ZOO}`, items({})],
  [`SELECT pk FROM zoo -- a note\nWHERE ${IN_ZOO}`, items(pick(ZOO, 'pk'))],
  [`SELECT /* a note */ pk FROM zoo WHERE ${IN_ZOO}`, items(pick(ZOO, 'pk'))],
  ["SELECT * FROM zoo WHERE pk = 'lost'", items()],
  ["SELECT * FROM zoo WHERE pk = 'line'", items(...LINE)],
  ["SELECT * FROM zoo WHERE pk = 'line' AND sk > 30", items(LINE[3], LINE[4])],
  ["SELECT * FROM zoo WHERE pk = 'line' AND sk BETWEEN 1e1 AND 200e-1", items(LINE[0], LINE[1])],
  ["SELECT * FROM zoo WHERE pk = 'line' AND sk IN [50, 10]", items(LINE[0], LINE[4])],
  ["SELECT * FROM zoo WHERE pk = 'line' AND (sk < 20 OR sk > 40)", items(LINE[0], LINE[4])],
  ["SELECT * FROM zoo WHERE pk = 'line' AND NOT even = true AND sk < 40", items(LINE[0], LINE[2])],
  ["SELECT * FROM zoo WHERE pk = 'line' AND sk < 30 ORDER BY sk", items(LINE[0], LINE[1])],
  ["SELECT * FROM zoo WHERE pk = 'line' AND sk < 30 ORDER BY sk DESC", items(LINE[1], LINE[0])],
  ["SELECT * FROM words WHERE pk = 'words' AND begins_with(sk, 'al')", items(WORDS[1], WORDS[2])],
  [
    "SELECT * FROM words WHERE pk = 'words' AND NOT sk = 'beta' OR pk = 'words' AND sk = 'beta'",
    items(...WORDS),
  ],
  ['SELECT * FROM void', items()],
  [
    'SELECT * FROM "arn:aws:dynamodb:local:000000000000:table/trees" WHERE pk = \'fir\'',
    invalid(/^Table name should be within the length/),
  ],
  ['SELECT pk FROM trees WHERE height = 40', items({ pk: S('fir') })],
];

/** What pages cost. Sort keys in OR and IN are read one by one. */
const cost = (CapacityUnits: number, ...Items: readonly unknown[]) =>
  contains({ Items, ConsumedCapacity: { CapacityUnits } });
const prices: readonly Line[] = [
  ["SELECT * FROM zoo WHERE pk = 'line' AND sk < 30", cost(0.5, LINE[0], LINE[1])],
  ["SELECT * FROM zoo WHERE pk = 'line' AND (sk = 10 OR sk = 20)", cost(1, LINE[0], LINE[1])],
  ["SELECT * FROM zoo WHERE pk = 'line' AND sk IN [10, 11]", cost(1, LINE[0])],
  ["SELECT * FROM zoo WHERE pk = 'line' AND (sk = 11 OR sk = 12)", cost(1)],
  ["SELECT * FROM zoo WHERE pk = 'line' AND (sk < 5 OR sk > 45)", cost(1, LINE[4])],
];
const consistentPrices: readonly Line[] = [
  ["SELECT * FROM zoo WHERE pk = 'line' AND (sk = 10 OR sk = 30)", cost(2, LINE[0], LINE[2])],
  ["SELECT * FROM zoo WHERE pk = 'line' AND sk IN [10, 12]", cost(2, LINE[0])],
];

const operand = (name: string, type: string) =>
  `Incorrect operand type for operator or function; operator or function: ${name}, operand type: ${type}`;
const NOT_FOUND = refuses('ResourceNotFoundException', 'Requested resource not found');
const MALFORMED = "Statement wasn't well formed, can't be processed: ";
const OVER =
  'Number overflow. Attempting to store a number with magnitude larger than supported range';
const DIGITS = 'Attempting to store more than 38 significant digits in a Number';
const NEST =
  'Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit';
const lists = (levels: number): Json => (levels === 0 ? S('x') : L(lists(levels - 1)));
const UNDER =
  'Number underflow. Attempting to store a number with magnitude smaller than supported range';

const refused: readonly Line[] = [
  [
    "SELECT * FROM words WHERE pk = 'words' AND (NOT sk = 'beta' OR n = 1)",
    'Filter Expression can only contain non-primary key attributes: Primary key attribute: sk',
  ],
  ['SELECT * FROM nowhere WHERE n >= ?', operand('>=', 'BOOL'), [TRUE]],
  ['SELECT * FROM nowhere WHERE n < ?', operand('<', 'SS'), [SS('a')]],
  ['SELECT * FROM nowhere WHERE n BETWEEN ? AND ?', operand('BETWEEN', 'BOOL'), [TRUE, TRUE]],
  ["SELECT * FROM nowhere WHERE pk = 'a'", NOT_FOUND],
  ['SELECT * FROM nowhere WHERE pk = true', NOT_FOUND],
  ['SELECT * FROM ""', 'Path component cannot be an empty string'],
  ['SELECT * FROM "zoo"."a"."b"', 'A path may contain at most 2 components in the FROM clause'],
  ["SELECT * FROM zoo z WHERE pk = 'a'", 'Aliasing is not supported'],
  ['SLECT * FROM zoo', `${MALFORMED}Expected data manipulation`],
  ['SELECT * FROM', `${MALFORMED}Unexpected term`],
  ['SELECT * FROM zoo WHERE', `${MALFORMED}Unexpected term`],
  ['SELECT * FROM zoo WHERE NOT', `${MALFORMED}Unexpected term`],
  ['SELECT * FROM zoo WHERE (', `${MALFORMED}Unexpected term`],
  [
    "SELECT * FROM zoo WHERE pk = 'a' AND",
    `${MALFORMED}Missing right-hand side expression of infix operator`,
  ],
  ['SELECT * FROM zoo WHERE ORDER BY pk', `${MALFORMED}Unexpected keyword`],
  ['SELECT * FROM zoo WHERE IS NULL', `${MALFORMED}Unexpected operator`],
  ['SELECT * FROM zoo WHERE n IS FOO', `${MALFORMED}Expected type name`],
  ['SELECT * FROM zoo WHERE pk = 1)', `${MALFORMED}Unexpected token after expression`],
  ["SELECT * FROM zoo ORDER BY pk WHERE pk = 'a'", `${MALFORMED}Unexpected token after expression`],
  ['SELECT * FROM zoo WHERE n = 1e2147483648', MALFORMED],
  ['SELECT * FROM zoo WHERE n = 1e126', `${OVER} under root`],
  [`SELECT * FROM zoo WHERE n = ${'1'.repeat(39)}`, `${DIGITS} under root`],
  ['SELECT * FROM zoo WHERE l = [1, 1e126]', `${OVER} under root[1]`],
  ['SELECT * FROM zoo WHERE pk = 1 /* no end', MALFORMED],
  [
    'SELECT * FROM zoo WHERE n = ?',
    'The parameter cannot be converted to a numeric value: 1e2147483648',
    [M({ x: NS('1e2147483648') })],
  ],
  // Whichever stands first.
  ['SELECT * FROM zoo WHERE n = ? OR n = ?', NEST, [lists(33), N('x')]],
  [
    'SELECT * FROM zoo WHERE n = ? OR n = ?',
    'The parameter cannot be converted to a numeric value: x',
    [N('x'), lists(33)],
  ],
  ['SELECT * FROM zoo WHERE n = 1e-131', `${UNDER} under root`],
  [
    "SELECT * FROM zoo WHERE pk = 'a' AND n <> 1 OR pk = 'a' AND sk = 2",
    'Overlapping conditions with range keys are not supported in where clause',
  ],
  [
    "SELECT * FROM zoo WHERE attribute_exists('ss')",
    'Operator or function requires a document path; operator or function: attribute_exists',
  ],
  [
    'SELECT * FROM zoo WHERE attribute_exists(ss, s)',
    'Incorrect number of operands for operator or function; operator or function: attribute_exists, number of operands: 2',
  ],
  ['SELECT * FROM zoo WHERE EXISTS(ss)', 'Unrecognized function: exists at 1:25:6'],
  [
    'SELECT * FROM zoo WHERE n = ?',
    'The parameter cannot be converted to a numeric value: 1e2147483648',
    [N('1e2147483648')],
  ],
  ['SELECT * FROM zoo WHERE n = ?', `${UNDER}`, [N('1e2147483647')]],
  ['SELECT * FROM zoo WHERE pk = ?', "Number of parameters in request and statement don't match."],
];

const parameters: readonly Row[] = [
  [
    'Limit 0, before the table',
    { Statement: 'SELECT * FROM nowhere', Limit: 0 },
    oneInvalid(member('0', 'limit', 'have value greater than or equal to 1')),
  ],
  [
    'a Limit that is a text',
    { Statement: 'SELECT * FROM void', Limit: '2' },
    refuses('SerializationException', /./),
    { isRaw: true },
  ],
  ...['2147483649', '18446744073709551617', '1e+20'].map(
    (limit): Row => [
      `Limit ${limit}`,
      `{"Statement":"SELECT * FROM zoo WHERE pk = 'line'","Limit":${limit}}`,
      items(...LINE),
    ],
  ),
  [
    'a Limit with a fraction',
    `{"Statement":"SELECT * FROM zoo WHERE pk = 'line'","Limit":1.5}`,
    contains({ Items: [LINE[0]] }),
  ],
  [
    'what a local index lacks is read from the table, and costs as much',
    {
      Statement: `SELECT crew FROM "ships"."by-tons" WHERE pk = 'fleet' AND tons > 100`,
      ReturnConsumedCapacity: 'INDEXES',
    },
    contains({
      Items: [{ crew: N(12) }],
      ConsumedCapacity: {
        CapacityUnits: 1,
        Table: { CapacityUnits: 0.5 },
        LocalSecondaryIndexes: { 'by-tons': { CapacityUnits: 0.5 } },
      },
    }),
  ],
  [
    'a page',
    { Statement: "SELECT * FROM zoo WHERE pk = 'line'", Limit: 1 },
    contains({ Items: [LINE[0]], LastEvaluatedKey: pick(LINE[0], 'pk', 'sk') }),
  ],
  [
    'an unknown NextToken',
    { Statement: 'SELECT * FROM void', NextToken: 'x' },
    invalid('Invalid NextToken'),
    { source: 'derived' },
  ],
  [
    'no statement',
    {},
    oneInvalid("Value null at 'statement' failed to satisfy constraint: Member must not be null"),
    { source: 'documented' },
  ],
];

const lacks = (kind: string, names: string) => `${INVALID}${kind} does not project ${names}`;
const indexes: readonly Line[] = [
  [
    'SELECT * FROM "ships"."by-tons" WHERE pk = \'fleet\' AND tons > 100',
    items(pick(SHIPS[0], 'pk', 'sk', 'tons')),
  ],
  [
    'SELECT crew FROM "ships"."by-tons" WHERE pk = \'fleet\' AND tons > 100',
    items({ crew: N(12) }),
  ],
  [
    'SELECT * FROM "ships"."by-flag" WHERE pk = \'fleet\' AND flag = \'NO\'',
    items(pick(SHIPS[0], 'pk', 'sk', 'flag', 'crew')),
  ],
  ['SELECT * FROM "ships"."by-tons" WHERE crew = 12', items()],
  [
    'SELECT * FROM "ships"."by-tons" WHERE pk = \'fleet\' AND crew = 12',
    lacks('Secondary index by-tons', 'one or more filter attributes: [crew]'),
  ],
  ['SELECT * FROM "boats"."by-flag" WHERE flag = \'NO\'', items(BOATS[2], BOATS[0], BOATS[3])],
  [
    'SELECT * FROM "boats"."by-flag" WHERE flag = \'NO\' ORDER BY tons DESC',
    items(BOATS[3], BOATS[0], BOATS[2]),
  ],
  ['SELECT * FROM "boats"."by-crew" WHERE crew = 12', items(pick(BOATS[0], 'pk', 'crew'))],
  [
    'SELECT tons FROM "boats"."by-crew" WHERE crew = 12',
    lacks('Global secondary index by-crew', '[tons]'),
  ],
  [
    'SELECT * FROM "boats"."by-crew" WHERE crew = 12 AND tons = 1',
    lacks('Secondary index by-crew', 'one or more filter attributes: [tons]'),
  ],
  ['SELECT * FROM "ships"."none"', 'The table does not have the specified index'],
  ['SELECT * FROM "ships".""', 'Path component cannot be an empty string'],
  [
    'SELECT * FROM "routes"."by-stops" WHERE h = \'line\'',
    'PartiQL statements cannot be executed on tables with multi-attribute HASH keys or multi-attribute RANGE keys.',
  ],
];
const consistentIndexes: readonly Line[] = [
  [
    'SELECT * FROM "boats"."by-crew"',
    'Strongly consistent read is not supported on Global Secondary Indexes',
  ],
  ['SELECT * FROM "boats"."none"', 'The table does not have the specified index'],
];

const CONSISTENT = { ConsistentRead: true };
const PRICED = { ReturnConsumedCapacity: 'TOTAL' };

export const statements: readonly Case[] = [
  ...cases('ExecuteStatement', 'documented', rows(reads)),
  ...cases(
    'ExecuteStatement',
    'captured',
    rows([
      ...filters.map(
        ([condition, isMet, value]): Line => [
          `SELECT pk FROM zoo WHERE ${IN_ZOO} AND (${condition})`,
          isMet ? items({ pk: S('zoo') }) : items(),
          value && [value],
        ],
      ),
      ...refused,
    ]),
  ),
  ...cases('ExecuteStatement', 'captured', [
    ...rows(prices, PRICED),
    ...rows(consistentPrices, { ...PRICED, ...CONSISTENT }),
    ...rows(consistentIndexes, CONSISTENT),
    ...parameters,
    ...rows(indexes).map(
      ([title, request, expected]): Row => [title, request, expected, { isEventual: true }],
    ),
  ]),
];
