import {
  type Case,
  cases,
  FINE,
  INVALID,
  invalid,
  type Json,
  L,
  manyInvalid,
  member,
  missing,
  N,
  OWN,
  oneInvalid,
  type Row,
  refuses,
  S,
  SS,
} from './case.ts';
import { table } from './tables.ts';

/** Which of several errors is reported, and requests that look valid and are not. */

const lists = (levels: number): Json => (levels === 0 ? S('x') : L(lists(levels - 1)));
const KEY = { pk: S(OWN) };
const OWN_ITEM = { TableName: 'tab', Key: KEY };
const PATTERN = 'satisfy regular expression pattern: [a-zA-Z0-9_.-]+';

const outside = (at: string, words: string) =>
  member('?', at, `satisfy enum value set: [${words}]`);
const ERRORS = {
  capacity: outside('returnConsumedCapacity', 'INDEXES, TOTAL, NONE'),
  values: outside('returnValues', 'ALL_NEW, UPDATED_OLD, ALL_OLD, NONE, UPDATED_NEW'),
  operator: outside('conditionalOperator', 'OR, AND'),
  table: missing('tableName'),
};
const WRONG = { ReturnValues: '?', ReturnConsumedCapacity: '?', ConditionalOperator: '?' };

/** A very deep value leaves a write to the older validation. */
function older(operation: string, subject: Json, order: readonly (keyof typeof ERRORS)[]) {
  const deep = {
    ...subject,
    Expected: { a: { ComparisonOperator: 'EQ', AttributeValueList: [lists(70)] } },
  };
  return cases(operation, 'captured', [
    [
      'very deep: all members',
      { ...deep, ...WRONG },
      manyInvalid(...order.map((name) => ERRORS[name])),
    ],
    [
      'very deep: members before the name',
      { ...deep, TableName: '-', ReturnValues: '?' },
      oneInvalid(ERRORS.values),
    ],
    [
      'very deep: the length of the name before its pattern',
      { ...deep, TableName: '?' },
      manyInvalid(
        member('?', 'tableName', 'have length greater than or equal to 3'),
        member('?', 'tableName', PATTERN),
      ),
    ],
    [
      'very deep: an emoji has two units',
      { ...deep, TableName: '🎵a' },
      oneInvalid(member('🎵a', 'tableName', PATTERN)),
    ],
    [
      'very deep: the depth is not counted',
      { ...deep, TableName: 'tab' },
      invalid(/^Nesting Levels/),
    ],
  ]);
}

const LIMIT = 409_600;
const text = (bytes: number) => S('x'.repeat(bytes));
const TOO_LARGE = invalid('Item size to update has exceeded the maximum allowed size');

/** The update has the names `m`, `kept` and `n`, and a zero: seven bytes beside the text. */
const measured = (bytes: number) => ({
  ...OWN_ITEM,
  UpdateExpression: 'SET m.kept = if_not_exists(m.kept, :v) ADD n :zero',
  ExpressionAttributeValues: { ':v': text(bytes - 7), ':zero': N(0) },
});
const WITH_MAP = {
  before: [['PutItem', { TableName: 'tab', Item: { ...KEY, m: { M: { kept: N(1) } } } }]],
} as const;

/** The key has five bytes, the list with its name ten, and the name of the text one. */
const withZeros = (bytes: number) => ({
  TableName: 'tab',
  Item: { ...KEY, l: L(N(0), N('-0'), N('0.0')), t: text(bytes - 16) },
});

const transaction = (more: Json) => ({
  ClientRequestToken: `token-${OWN}`,
  TransactItems: [{ Delete: OWN_ITEM }],
  ...more,
});
const replay = (first: Json, second: Json, expected: Row[2]): Row => [
  `a token with ${JSON.stringify(first)}, and again with ${JSON.stringify(second)}`,
  transaction(second),
  expected,
  { before: [['TransactWriteItems', transaction(first)]], needsCluster: true },
];
const MISMATCH = refuses('IdempotentParameterMismatchException', /different request parameters/);

const insert = (value: string, message: RegExp, Parameters?: readonly Json[]): Row => [
  `the value ${value}`,
  { Statement: `INSERT INTO tab VALUE {'pk': '${OWN}', 'v': ${value}}`, Parameters },
  invalid(message),
];

const tags = (length: number) => Array.from({ length }, (_, i) => ({ Key: `k${i}`, Value: '' }));

export const order: readonly Case[] = [
  ...older('PutItem', { Item: KEY }, ['values', 'operator', 'capacity', 'table']),
  ...older('UpdateItem', { Key: KEY }, ['capacity', 'table', 'values', 'operator']),
  ...older('DeleteItem', { Key: KEY }, ['values', 'operator', 'capacity', 'table']),
  ...cases('PutItem', 'captured', [
    ['zeros at the limit', withZeros(LIMIT), FINE],
    [
      'zeros beyond the limit',
      withZeros(LIMIT + 1),
      invalid('Item size has exceeded the maximum allowed size'),
    ],
  ]),
  ...cases('UpdateItem', 'captured', [
    ['names and values at the limit', measured(LIMIT), FINE, WITH_MAP],
    ['names and values beyond the limit', measured(LIMIT + 1), TOO_LARGE, WITH_MAP],
    [
      'a DELETE through a number',
      {
        ...OWN_ITEM,
        UpdateExpression: 'DELETE m.kept.s :v',
        ExpressionAttributeValues: { ':v': SS('a') },
      },
      invalid('The document path provided in the update expression is invalid for update'),
      WITH_MAP,
    ],
    [
      'a position with a leading zero',
      { ...OWN_ITEM, UpdateExpression: 'REMOVE l[07]' },
      oneInvalid('Invalid UpdateExpression: Syntax error; token: "7", near: "07]"'),
    ],
    [
      'list_append within if_not_exists',
      { ...OWN_ITEM, UpdateExpression: 'SET a = if_not_exists(a, list_append(b, c))' },
      invalid(/not allowed to be used this way in an expression; function: list_append$/),
      { source: 'observed' },
    ],
  ]),
  ...cases('TransactWriteItems', 'captured', [
    ['an update beyond the limit', { TransactItems: [{ Update: measured(LIMIT + 1) }] }, TOO_LARGE],
    replay({ ReturnConsumedCapacity: 'TOTAL' }, {}, MISMATCH),
    replay({}, { ReturnItemCollectionMetrics: 'SIZE' }, MISMATCH),
    replay({ ReturnConsumedCapacity: 'NONE' }, {}, FINE),
    replay({ ReturnConsumedCapacity: 'INDEXES' }, { ReturnConsumedCapacity: 'INDEXES' }, FINE),
  ]),
  ...cases('BatchGetItem', 'captured', [
    [
      'equal keys before the missing table',
      {
        RequestItems: {
          missing: {
            Keys: [
              { a: N(1), b: N(2) },
              { b: N(2), a: N('1.0') },
            ],
          },
        },
      },
      invalid('Provided list of item keys contains duplicates'),
    ],
  ]),
  ...cases('ExecuteStatement', 'captured', [
    insert('[1, ?]', /^Unsupported data type: Parameter under key root\[1\]/, [N(2)]),
    insert("{'k': ?}", /^Unsupported data type: Parameter under key root\.k/, [N(2)]),
    insert('[a.b]', /^Unsupported data type: Path under key root\[0\]/),
    insert('<<a>>', /^Unsupported data type in Bag/),
    insert('{7: 1}', /Actual type: INT under root/),
    insert('{delete: 1}', /Expected FROM after DELETE$/),
    [
      'a deep member before a wrong number',
      { Statement: 'SELECT * FROM tab WHERE a = ?', Parameters: [L(lists(35), N('x'))] },
      invalid(/^Nesting Levels/),
    ],
    [
      'ORDER BY where another attribute can stand in for the sort key',
      {
        Statement:
          "SELECT * FROM pairs WHERE pk = 'a' AND (sk = 1 OR a = 1) AND (sk = 2 OR b = 1) ORDER BY sk",
      },
      invalid(/^Must have at least one non-optional hash key condition/),
    ],
  ]),
  ...cases('CreateTable', 'captured', [
    [
      'tags before the missing throughput',
      table(`${OWN}-table`, 'pk:S', { BillingMode: 'PROVISIONED', Tags: tags(51) }),
      invalid('Number of Tags exceed the current limit for the provided ResourceArn'),
    ],
    [
      'encryption by AES256',
      table(`${OWN}-table`, 'pk:S', { SSESpecification: { Enabled: true, SSEType: 'AES256' } }),
      invalid(`${INVALID}SSEType AES256 is not supported`),
    ],
    [
      'an unknown class',
      table(`${OWN}-table`, 'pk:S', { TableClass: 'COLD' }),
      invalid(/^Invalid table-class parameter/),
    ],
  ]),
];
