import { describe, expect, test } from 'vitest';
import { type Json, N, S } from './helpers.ts';
import { apiOfEachTest, at, INVALID, KEY, member, ONE, type Row, refused } from './refusals.ts';

const api = apiOfEachTest();

describe('[DB19] names that begin with an underscore need a placeholder', () => {
  const syntax = (kind: string, near: string) =>
    `Invalid ${kind}: Syntax error; token: "_", near: "${near}"`;
  const query = (KeyConditionExpression: string, more: Json = {}) => ({
    KeyConditionExpression,
    ExpressionAttributeValues: { ':p': S('a') },
    ...more,
  });
  refused([
    [
      'Query',
      query('pk = :p', { FilterExpression: 'attribute_exists(_x)' }),
      syntax('FilterExpression', '(_x'),
    ],
    [
      'Query',
      query('pk = :p', { ProjectionExpression: 'pk, _x' }),
      syntax('ProjectionExpression', ', _x'),
    ],
    [
      'Query',
      query('pk = :p AND begins_with(_sk, :p)', { TableName: 'missing', IndexName: 'none' }),
      syntax('KeyConditionExpression', '(_sk'),
    ],
    ['GetItem', at({ ProjectionExpression: 'a.__x' }), syntax('ProjectionExpression', '.__x')],
    [
      'DeleteItem',
      at({ ConditionExpression: 'attribute_exists(_x)' }),
      ONE + syntax('ConditionExpression', '(_x'),
    ],
    [
      'UpdateItem',
      at({ UpdateExpression: 'SET _x = :v', ExpressionAttributeValues: { ':v': N(1) } }),
      ONE + syntax('UpdateExpression', 'SET _x'),
    ],
  ]);

  test('through one they work', async () => {
    const update = {
      TableName: 'tab',
      Key: KEY,
      UpdateExpression: 'SET #_x = :_v',
      ExpressionAttributeNames: { '#_x': '_x' },
      ExpressionAttributeValues: { ':_v': N(1) },
      ReturnValues: 'UPDATED_NEW',
    };
    expect(await api().ok('UpdateItem', update)).toEqual({ Attributes: { _x: N(1) } });
  });
});

describe('[DB24] projections', () => {
  const overlap = (one: string, two: string) =>
    'Invalid ProjectionExpression: Two document paths overlap with each other; must remove or rewrite one of these paths; ' +
    `path one: ${one}, path two: ${two}`;
  const names = { '#a': 'a', '#b': 'b', '#x': 'a', '#y': 'b' };
  refused([
    ['GetItem', at({ ProjectionExpression: 'a, a' }), overlap('[a]', '[a]')],
    ['Scan', { ProjectionExpression: 'a, a.b' }, overlap('[a]', '[a, b]')],
    ['Scan', { ProjectionExpression: 'a.b, a' }, overlap('[a, b]', '[a]')],
    [
      'GetItem',
      at({ ProjectionExpression: '#a.#b, #x.#y', ExpressionAttributeNames: names }),
      overlap('[a, b]', '[a, b]'),
    ],
    [
      'BatchGetItem',
      {
        TableName: undefined,
        RequestItems: { tab: { Keys: [KEY], ProjectionExpression: 'a, a' } },
      },
      overlap('[a]', '[a]'),
    ],
    [
      'GetItem',
      at({ ProjectionExpression: '#undef' }),
      'Invalid ProjectionExpression: An expression attribute name used in the document path is not defined; attribute name: #undef',
    ],
  ]);
});

describe('[DB25] [DB29] [DB31] [DB33] Query and Scan', () => {
  const query = (KeyConditionExpression: string, values: Json = {}, more: Json = {}) => ({
    TableName: 'pairs',
    KeyConditionExpression,
    ExpressionAttributeValues: { ':p': S('a'), ...values },
    ...more,
  });
  const operand = (operator: string, type: string) =>
    `Incorrect operand type for operator or function; operator or function: ${operator}, operand type: ${type}`;
  const KEYS = 'Invalid KeyConditionExpression: ';
  const MISMATCH = `${INVALID}Condition parameter type does not match schema type`;
  const T = { BOOL: true };
  const both = { ':x': N(1), ':y': N(2) };
  const plain = (name: string, rule: string) =>
    `${ONE}Value at '${name}' failed to satisfy constraint: Member must have value ${rule}`;
  refused([
    [
      'Query',
      query('pk = :p AND begins_with(sk, :x)', { ':x': N(1) }),
      KEYS + operand('begins_with', 'N'),
    ],
    ['Query', query('pk = :p AND :x >= sk', { ':x': T }), KEYS + operand('>=', 'BOOL')],
    [
      'Query',
      query('pk = :p AND sk BETWEEN :x AND :y', { ':x': T, ':y': T }),
      KEYS + operand('BETWEEN', 'BOOL'),
    ],
    ['Query', query('pk = :p AND begins_with(sk, :x)', { ':x': S('1') }), MISMATCH],
    ['Query', query('pk = :p AND sk = :x', { ':x': T }), MISMATCH],
    [
      'Query',
      query('pk = :p AND sk > :x AND sk < :y', both),
      `${KEYS}KeyConditionExpressions must only contain one condition per key`,
    ],
    [
      'Query',
      query('pk = :p AND sk = :x AND c = :y', both),
      'The number of query conditions (3) exceeds the number of key attributes defined in the schema (2)',
    ],
    [
      'Query',
      query('pk = :p AND sk = :x', { ':x': N(1) }, { TableName: 'tab' }),
      'The number of query conditions (2) exceeds the number of key attributes defined in the schema (1)',
    ],
    // Clause by clause, and before the table.
    [
      'Query',
      query('begins_with(sk, :x) AND pk = :missing', { ':p': undefined, ':x': N(1) }),
      KEYS + operand('begins_with', 'N'),
    ],
    [
      'Query',
      query('pk = :missing AND begins_with(sk, :x)', { ':p': undefined, ':x': N(1) }),
      `${KEYS}An expression attribute value used in expression is not defined; attribute value: :missing`,
    ],
    [
      'Query',
      query('pk = :p AND sk > :x AND c = :y', { ':x': T, ':y': N(1) }, { TableName: 'missing' }),
      KEYS + operand('>', 'BOOL'),
    ],
    ['Query', query('pk = :p', {}, { Limit: 0 }), plain('Limit', 'greater than or equal to 1')],
    ['Query', query(''), `${KEYS}The expression can not be empty;`],
    ['Query', query('((pk = :p))'), `${KEYS}The expression has redundant parentheses;`],
    ...(['Query', 'Scan'] as const).flatMap((operation): Row[] => {
      const request = operation === 'Query' ? query('pk = :p') : {};
      return [
        [
          operation,
          { ...request, ExclusiveStartKey: { bad: S('a') } },
          'The provided starting key is invalid',
        ],
        [
          operation,
          { ...request, Select: 'SPECIFIC_ATTRIBUTES' },
          `${ONE}Must specify the AttributesToGet or ProjectionExpression when choosing to get SPECIFIC_ATTRIBUTES`,
        ],
        [
          operation,
          { ...request, ConditionalOperator: 'XOR', Select: 'bad', ReturnConsumedCapacity: 'bad' },
          member('XOR', 'conditionalOperator', 'satisfy enum value set: [AND, OR]'),
        ],
      ];
    }),
    [
      'Scan',
      { Segment: 5, TotalSegments: 5 },
      'The Segment parameter is zero-based and must be less than parameter TotalSegments',
    ],
    ['Scan', { Segment: -1, TotalSegments: 5 }, plain('Segment', 'greater than or equal to 0')],
    ['Scan', { Limit: 0 }, plain('Limit', 'greater than or equal to 1')],
    [
      'Scan',
      { Segment: 0 },
      'The TotalSegments parameter is required but was not present in the request when Segment parameter is present',
    ],
    [
      'Scan',
      {
        FilterExpression: 'begins_with(#a, :x)',
        ExpressionAttributeNames: { '#a': 'a' },
        ExpressionAttributeValues: { ':x': N(1) },
      },
      `Invalid FilterExpression: ${operand('begins_with', 'N')}`,
    ],
  ]);
});
