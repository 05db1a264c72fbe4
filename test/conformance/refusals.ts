import {
  BS,
  type Case,
  cases,
  type Expected,
  INVALID,
  invalid,
  type Json,
  M,
  manyInvalid,
  member,
  missing,
  N,
  NS,
  ONE,
  S,
  SS,
  TRUE,
  unseen,
} from './case.ts';
import { hash, PATTERN, range } from './own-table.ts';
import { definitions, index } from './tables.ts';

/**
 * Requests that are refused in the same or almost the same words by several operations, and requests with more than one
 * mistake.
 */

type Refused = readonly [
  operation: string,
  request: Json,
  expected: Expected | string,
  isRaw?: boolean,
];

const titleOf = (request: Json) => JSON.stringify(request).slice(0, 150);
const refused = (rows: readonly Refused[]): readonly Case[] =>
  rows.flatMap(([operation, request, expected, isRaw = false]) =>
    cases(operation, 'captured', [
      [
        titleOf(request),
        request,
        typeof expected === 'string' ? invalid(expected) : expected,
        { isRaw },
      ],
    ]),
  );

const SHORT = 'have length greater than or equal to 3';
const LONG = 'have length less than or equal to 255';
const MUSIC = '🎵🎵';
const LONG_MUSIC = '🎵'.repeat(128);
const KEY = { pk: S('a') };
const both = { Key: KEY, Item: KEY };
const named = (name: string, request: Json = {}) => ({ TableName: name, ...request });
const query = (more: Json = {}): Json => ({
  KeyConditionExpression: 'pk = :p',
  ExpressionAttributeValues: { ':p': S('a') },
  ...more,
});
const OF_ITEMS: readonly (readonly [string, Json])[] = [
  ['PutItem', { Item: KEY }],
  ['GetItem', { Key: KEY }],
  ['DeleteItem', { Key: KEY }],
  ['Query', query()],
  ['Scan', {}],
];
const local = (name: string): Json => ({
  TableName: 'any',
  AttributeDefinitions: definitions('pk:S sk:S a:S'),
  KeySchema: [hash('pk'), range('sk')],
  LocalSecondaryIndexes: [index(name, 'a')],
});
const AT_INDEX = 'localSecondaryIndexes.1.member.indexName';

/** Operations on items count characters, and those on tables count UTF-16 units. */
const names: readonly Refused[] = [
  ...['PutItem', 'UpdateItem'].map(
    (operation): Refused => [
      operation,
      named('', { ...both, ReturnValues: 'x' }),
      ONE + unseen('TableName', 'have length greater than or equal to 1'),
    ],
  ),
  ...[MUSIC, 'éé'].flatMap((name) =>
    OF_ITEMS.map(
      ([operation, request]): Refused => [
        operation,
        named(name, request),
        ONE + member(name, 'tableName', SHORT),
      ],
    ),
  ),
  ...[LONG_MUSIC, 'é'.repeat(200)].flatMap((name) =>
    OF_ITEMS.map(
      ([operation, request]): Refused => [
        operation,
        named(name, request),
        ONE + member(name, 'tableName', PATTERN),
      ],
    ),
  ),
  [
    'UpdateItem',
    named(MUSIC, { Key: KEY }),
    manyInvalid(member(MUSIC, 'tableName', PATTERN), member(MUSIC, 'tableName', SHORT)),
  ],
  ...['DescribeTable', 'DeleteTable'].map(
    (operation): Refused => [operation, named(MUSIC), ONE + member(MUSIC, 'tableName', PATTERN)],
  ),
  ...(
    [
      ['CreateTable', { KeySchema: [hash('pk')], AttributeDefinitions: definitions('pk:S') }],
      ['UpdateTable', { DeletionProtectionEnabled: true }],
    ] as const
  ).map(
    ([operation, request]): Refused => [
      operation,
      named(LONG_MUSIC, request),
      manyInvalid(member(LONG_MUSIC, 'tableName', LONG), member(LONG_MUSIC, 'tableName', PATTERN)),
    ],
  ),
  [
    'CreateTable',
    local(MUSIC),
    manyInvalid(member(MUSIC, AT_INDEX, SHORT), member(MUSIC, AT_INDEX, PATTERN)),
  ],
  ['CreateTable', local(LONG_MUSIC), ONE + member(LONG_MUSIC, AT_INDEX, PATTERN)],
  [
    'ListTables',
    { ExclusiveStartTableName: MUSIC },
    manyInvalid(
      member(MUSIC, 'exclusiveStartTableName', SHORT),
      member(MUSIC, 'exclusiveStartTableName', PATTERN),
    ),
  ],
];

const enums = (...members: readonly string[]) => `satisfy enum value set: [${members.join(', ')}]`;
const RETURN_VALUES = `Failed to satisfy constraint: Member must ${enums('ALL_OLD', 'UPDATED_OLD', 'ALL_NEW', 'UPDATED_NEW', 'NONE')}`;
const BAD = { ReturnValues: 'x', ReturnConsumedCapacity: 'x', ReturnItemCollectionMetrics: 'x' };
const ALL_BAD = { ...BAD, ConditionalOperator: 'x', ReturnValuesOnConditionCheckFailure: 'x' };
const capacity = member('x', 'returnConsumedCapacity', enums('INDEXES', 'TOTAL', 'NONE'));
const metrics = member('x', 'returnItemCollectionMetrics', enums('SIZE', 'NONE'));
const values = member(
  'x',
  'returnValues',
  enums('ALL_NEW', 'UPDATED_OLD', 'ALL_OLD', 'NONE', 'UPDATED_NEW'),
);
const operator = member('x', 'conditionalOperator', enums('OR', 'AND'));
const failure = member('x', 'returnValuesOnConditionCheckFailure', enums('ALL_OLD', 'NONE'));
const maps = (levels: number): Json => (levels === 0 ? S('x') : M({ m: maps(levels - 1) }));
const T = 'nowhere';

/** Requests without item or key, and those with a very deep value, are read in an older way. */
const members: readonly Refused[] = [
  ['PutItem', { TableName: T, Item: KEY, ...BAD }, manyInvalid(capacity, RETURN_VALUES, metrics)],
  ['DeleteItem', { TableName: T, Key: KEY, ...BAD }, manyInvalid(capacity, RETURN_VALUES, metrics)],
  ['UpdateItem', { TableName: T, Key: KEY, ...BAD }, ONE + RETURN_VALUES],
  [
    'PutItem',
    { TableName: T, ...ALL_BAD },
    manyInvalid(values, operator, missing('item'), failure, capacity, metrics),
  ],
  [
    'UpdateItem',
    { TableName: T, ...ALL_BAD },
    manyInvalid(capacity, values, operator, failure, metrics, missing('key')),
  ],
  [
    'DeleteItem',
    { TableName: T, ...ALL_BAD },
    manyInvalid(values, operator, failure, capacity, metrics, missing('key')),
  ],
  [
    'UpdateItem',
    { TableName: '' },
    manyInvalid(member('', 'tableName', 'have length greater than or equal to 1'), missing('key')),
  ],
  ['PutItem', { TableName: T, Item: null }, ONE + missing('item'), true],
  ['DeleteItem', { TableName: T, Key: null, ReturnValues: 'ALL_NEW' }, ONE + missing('key'), true],
  [
    'PutItem',
    { TableName: T, Item: { ...KEY, v: maps(63) }, ...ALL_BAD },
    manyInvalid(values, operator, failure, capacity, metrics),
  ],
];

const NOT_A_NUMBER = 'The parameter cannot be converted to a numeric value: ';
const OVER =
  'Number overflow. Attempting to store a number with magnitude larger than supported range';
const UNDER =
  'Number underflow. Attempting to store a number with magnitude smaller than supported range';
const WRONG = N('abc');
const given = (value: Json) => ({ ExpressionAttributeValues: { ':v': value } });
const put = (value: Json) => ({ TableName: T, Item: { ...KEY, v: value } });
const write = (v: Json) => ({ RequestItems: { [T]: [{ PutRequest: { Item: { ...KEY, v } } }] } });

/** The same mistakes in every place where a value can stand. */
const wrongValues: readonly Refused[] = [
  ['PutItem', put(N('0e126')), ONE + OVER],
  ['PutItem', put(N('1e99999999999')), ONE + OVER],
  ['PutItem', put(N('1e-99999999999')), ONE + UNDER],
  ['PutItem', put(N('0e-131')), ONE + UNDER],
  ['PutItem', put(N('1e9223372036854775808')), `${ONE}${NOT_A_NUMBER}1e9223372036854775808`],
  ['PutItem', { TableName: T, Item: { pk: WRONG } }, `${ONE}${NOT_A_NUMBER}abc`],
  ['DeleteItem', { TableName: T, Key: { pk: WRONG } }, `${ONE}${NOT_A_NUMBER}abc`],
  [
    'UpdateItem',
    { TableName: T, Key: KEY, AttributeUpdates: { a: { Value: WRONG } } },
    `${ONE}${NOT_A_NUMBER}abc`,
  ],
  [
    'UpdateItem',
    { TableName: T, Key: KEY, UpdateExpression: 'SET a = :v', ...given(M({ x: NS(1, 'abc') })) },
    `${ONE}${NOT_A_NUMBER}abc`,
  ],
  [
    'Query',
    {
      ...query({ FilterExpression: 'a = :v' }),
      TableName: T,
      ExpressionAttributeValues: { ':p': S('a'), ':v': WRONG },
    },
    `${NOT_A_NUMBER}abc`,
  ],
  [
    'GetItem',
    { TableName: T, Key: { pk: SS('b', 'a', 'b') } },
    `${INVALID}Input collection ["a", "b", "b"] contains duplicates.`,
  ],
  [
    'UpdateItem',
    { TableName: T, Key: KEY, AttributeUpdates: { a: { Value: BS('/w==', 'AA==', 'AA==') } } },
    `${ONE}${INVALID}Input collection ["AA==","/w==","AA=="]of type BS contains duplicates.`,
  ],
  ['PutItem', put(SS('', '')), `${ONE}${INVALID}Input collection ["", ""] contains duplicates.`],
  [
    'BatchWriteItem',
    write(BS('/w==', 'AA==', 'AA==')),
    `${INVALID}Input collection [/w==, AA==, AA==]of type BS contains duplicates.`,
  ],
  ['BatchWriteItem', write(NS(2, 1, 2)), 'Input collection contains duplicates'],
  ['BatchWriteItem', write(N('1e2147483646')), OVER],
  ['BatchWriteItem', write(N('1e2147483647')), UNDER],
  ['BatchWriteItem', write(N('1e2147483648')), `${NOT_A_NUMBER}1e2147483648`],
];

const NAMES = 'ExpressionAttributeNames can only be specified when using expressions';
const MIXED = (older: string, newer: string) =>
  `Can not use both expression and non-expression parameters in the same request: Non-expression parameters: {${older}} Expression parameters: {${newer}}`;
const A = { ExpressionAttributeNames: { '#a': 'a' } };
const underscore = (kind: string, near: string) =>
  `Invalid ${kind}: Syntax error; token: "_", near: "${near}"`;
const overlap = (one: string, two: string) =>
  `Invalid ProjectionExpression: Two document paths overlap with each other; must remove or rewrite one of these paths; path one: ${one}, path two: ${two}`;
const operand = (name: string, type: string) =>
  `Incorrect operand type for operator or function; operator or function: ${name}, operand type: ${type}`;
const SIZE = 'Expression size has exceeded the maximum allowed size;';
const NEST =
  'Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit';
const update = (UpdateExpression: string, more: Json = {}) => ({
  TableName: T,
  Key: KEY,
  UpdateExpression,
  ...more,
});
const UNDEFINED =
  'An expression attribute value used in expression is not defined; attribute value: :v';

const expressions: readonly Refused[] = [
  ['PutItem', { TableName: T, Item: KEY, ...A }, ONE + NAMES],
  // Legacy parameters are no expressions.
  ['PutItem', { TableName: T, Item: KEY, ...A, Expected: { a: { Exists: false } } }, ONE + NAMES],
  ['DeleteItem', { TableName: T, Key: KEY, ...A }, ONE + NAMES],
  [
    'DeleteItem',
    { TableName: T, Key: KEY, ...given(N(1)) },
    `${ONE}ExpressionAttributeValues can only be specified when using expressions`,
  ],
  ['UpdateItem', update('SET a = :v'), `${ONE}Invalid UpdateExpression: ${UNDEFINED}`],
  [
    'UpdateItem',
    update('REMOVE a', { ConditionExpression: 'a = :v' }),
    `${ONE}Invalid ConditionExpression: ${UNDEFINED}`,
  ],
  [
    'UpdateItem',
    update('REMOVE a', { AttributeUpdates: { a: { Action: 'DELETE' } } }),
    ONE + MIXED('AttributeUpdates', 'UpdateExpression'),
  ],
  [
    'Query',
    { TableName: T, ...query({ ProjectionExpression: 'pk, _x' }) },
    underscore('ProjectionExpression', ', _x'),
  ],
  [
    'Query',
    { TableName: T, ...query({ KeyConditionExpression: 'pk = :p AND begins_with(_sk, :p)' }) },
    underscore('KeyConditionExpression', '(_sk'),
  ],
  [
    'UpdateItem',
    update('SET _x = :v', given(N(1))),
    ONE + underscore('UpdateExpression', 'SET _x'),
  ],
  ['Query', { TableName: T, ...query({ ProjectionExpression: 'a, a' }) }, overlap('[a]', '[a]')],
  ['Scan', { TableName: T, ProjectionExpression: 'a, a.b' }, overlap('[a]', '[a, b]')],
  [
    'GetItem',
    {
      TableName: T,
      Key: KEY,
      ProjectionExpression: '#a.#b, #x.#y',
      ExpressionAttributeNames: { '#a': 'a', '#b': 'b', '#x': 'a', '#y': 'b' },
    },
    overlap('[a, b]', '[a, b]'),
  ],
  [
    'Scan',
    { TableName: T, FilterExpression: 'begins_with(#a, :v)', ...A, ...given(N(1)) },
    `Invalid FilterExpression: ${operand('begins_with', 'N')}`,
  ],
  ...(
    [
      [':t >= sk', '>='],
      ['sk BETWEEN :t AND :t', 'BETWEEN'],
    ] as const
  ).map(
    ([condition, name]): Refused => [
      'Query',
      {
        TableName: T,
        KeyConditionExpression: `pk = :p AND ${condition}`,
        ExpressionAttributeValues: { ':p': S('a'), ':t': TRUE },
      },
      `Invalid KeyConditionExpression: ${operand(name, 'BOOL')}`,
    ],
  ),
  [
    'Scan',
    { TableName: T, FilterExpression: `attribute_exists(${'a'.repeat(4079)})` },
    `Invalid FilterExpression: ${SIZE}`,
  ],
  [
    'GetItem',
    { TableName: T, Key: KEY, ProjectionExpression: 'a'.repeat(4097) },
    `Invalid ProjectionExpression: ${SIZE}`,
  ],
  ['UpdateItem', update(`REMOVE ${'a'.repeat(4090)}`), `${ONE}Invalid UpdateExpression: ${SIZE}`],
  ['UpdateItem', update('SET a = :v', given(maps(32))), ONE + NEST],
  ['BatchWriteItem', write(maps(32)), NEST],
  // Clause by clause, before the table.
  [
    'Query',
    {
      TableName: T,
      KeyConditionExpression: 'begins_with(sk, :v) AND pk = :missing',
      ...given(N(1)),
    },
    `Invalid KeyConditionExpression: ${operand('begins_with', 'N')}`,
  ],
  [
    'Query',
    { TableName: 'zoo', ...query({ KeyConditionExpression: '((pk = :p))' }) },
    'Invalid KeyConditionExpression: The expression has redundant parentheses;',
  ],
  [
    'Query',
    { TableName: 'zoo', ...query({ KeyConditionExpression: '' }) },
    'Invalid KeyConditionExpression: The expression can not be empty;',
  ],
  [
    'Query',
    {
      TableName: 'zoo',
      KeyConditionExpression: 'pk = :p AND begins_with(sk, :v)',
      ExpressionAttributeValues: { ':p': S('a'), ':v': S('1') },
    },
    `${INVALID}Condition parameter type does not match schema type`,
  ],
  [
    'BatchGetItem',
    {
      RequestItems: { [T]: { Keys: [KEY], AttributesToGet: ['a'], ProjectionExpression: 'a' } },
    },
    MIXED('AttributesToGet', 'ProjectionExpression'),
  ],
  [
    'BatchGetItem',
    {
      RequestItems: {
        [T]: { Keys: [KEY], AttributesToGet: ['a'] },
        other: { Keys: [KEY], ProjectionExpression: 'a' },
      },
    },
    MIXED('AttributesToGet', 'ProjectionExpression'),
  ],
  [
    'BatchGetItem',
    { RequestItems: { 'bad!name': { Keys: [KEY] } }, ReturnConsumedCapacity: 'x' },
    invalid(
      /^2 validation errors detected: Value '\{"bad!name":.* at 'requestItems' .*; Value 'x' at/,
    ),
  ],
  [
    'BatchWriteItem',
    { RequestItems: { 'bad!name': [{ PutRequest: { Item: KEY } }] } },
    invalid(
      /^1 validation error detected: Value '\{bad!name=\[WriteRequest\(putRequest=PutRequest\(item=\{pk=AttributeValue\(s=a, /,
    ),
  ],
];

/** Each request has the mistakes of all those after it, too: they are reported in this order. */
const order: readonly Refused[] = [
  [
    'Query',
    {
      TableName: T,
      Limit: 0,
      AttributesToGet: ['a'],
      KeyConditionExpression: 'pk = = :p',
      ...A,
    },
    ONE + unseen('Limit', 'have value greater than or equal to 1'),
  ],
  [
    'Query',
    { TableName: T, AttributesToGet: ['a'], KeyConditionExpression: 'pk = = :p', ...A },
    MIXED('AttributesToGet', 'KeyConditionExpression'),
  ],
  [
    'Query',
    { TableName: T, KeyConditionExpression: 'pk = = :p', ...A },
    'Invalid KeyConditionExpression: Syntax error; token: "=", near: "= = :p"',
  ],
  [
    'Query',
    {
      TableName: T,
      KeyConditionExpression: 'pk = :p',
      ...A,
      ...{ ExpressionAttributeValues: { ':p': TRUE } },
    },
    'Value provided in ExpressionAttributeNames unused in expressions: keys: {#a}',
  ],
];

export const refusals: readonly Case[] = refused([
  ...names,
  ...members,
  ...wrongValues,
  ...expressions,
  ...order,
]);
