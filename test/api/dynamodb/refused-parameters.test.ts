import { describe, expect, test } from 'vitest';
import { type Json, N, S } from './helpers.ts';
import {
  apiOfEachTest,
  at,
  CAPACITY,
  FAILURE,
  INVALID,
  KEY,
  LONG,
  METRICS,
  member,
  ONE,
  OPERATOR,
  PATTERN,
  put,
  RETURN_VALUES,
  type Row,
  refused,
  SHORT,
} from './refusals.ts';

const api = apiOfEachTest();

const MUSIC = '🎵🎵';

describe('[DB2] names', () => {
  const EMPTY = `${ONE}Value at 'TableName' failed to satisfy constraint: Member must have length greater than or equal to 1`;
  const both = (...rules: string[]) => `2 validation errors detected: ${rules.join('; ')}`;
  refused([
    ...['PutItem', 'UpdateItem'].map(
      (operation): Row => [
        operation,
        { ...put({}), ...at({}), TableName: '', ReturnValues: 'bad' },
        EMPTY,
      ],
    ),
    ['PutItem', put({ TableName: '' }), EMPTY],
    ['GetItem', at({ TableName: '' }), EMPTY],
    [
      'PutItem',
      put({ TableName: undefined }),
      `${ONE}Value null at 'tableName' failed to satisfy constraint: Member must not be null`,
    ],
    ...[MUSIC, 'éé', 'ab'].flatMap((name): Row[] =>
      (
        [
          ['PutItem', put({})],
          ['GetItem', at({})],
          ['DeleteItem', at({})],
          ['Query', {}],
          ['Scan', {}],
        ] as const
      ).map(([operation, body]) => [
        operation,
        { ...body, TableName: name },
        ONE + member(name, 'tableName', SHORT),
      ]),
    ),
    ...['🎵'.repeat(128), 'é'.repeat(200)].flatMap((name): Row[] =>
      ['PutItem', 'GetItem', 'Query'].map((operation) => [
        operation,
        { ...put({}), ...at({}), TableName: name },
        ONE + member(name, 'tableName', PATTERN),
      ]),
    ),
    [
      'GetItem',
      at({ TableName: 'a'.repeat(256) }),
      ONE + member('a'.repeat(256), 'tableName', LONG),
    ],
    [
      'UpdateItem',
      at({ TableName: MUSIC }),
      both(member(MUSIC, 'tableName', PATTERN), member(MUSIC, 'tableName', SHORT)),
    ],
    ['UpdateItem', at({ TableName: 'ab' }), ONE + member('ab', 'tableName', SHORT)],
    ...['DescribeTable', 'DeleteTable'].map(
      (operation): Row => [
        operation,
        { TableName: MUSIC },
        ONE + member(MUSIC, 'tableName', PATTERN),
      ],
    ),
    [
      'CreateTable',
      { TableName: '🎵'.repeat(128) },
      both(
        member('🎵'.repeat(128), 'tableName', LONG),
        member('🎵'.repeat(128), 'tableName', PATTERN),
      ),
    ],
    [
      'ListTables',
      { ExclusiveStartTableName: MUSIC },
      both(
        member(MUSIC, 'exclusiveStartTableName', SHORT),
        member(MUSIC, 'exclusiveStartTableName', PATTERN),
      ),
    ],
    [
      'ListTables',
      { ExclusiveStartTableName: '🎵'.repeat(128) },
      ONE + member('🎵'.repeat(128), 'exclusiveStartTableName', PATTERN),
    ],
    [
      'Scan',
      { IndexName: MUSIC },
      both(member(MUSIC, 'indexName', SHORT), member(MUSIC, 'indexName', PATTERN)),
    ],
  ]);
});

describe('[DB4] single writes: parameters', () => {
  const names = { ExpressionAttributeNames: { '#a': 'a' } };
  const values = { ExpressionAttributeValues: { ':v': N(1) } };
  const set = (UpdateExpression: string, more: Json = {}) => at({ UpdateExpression, ...more });
  const NAMES = 'ExpressionAttributeNames can only be specified when using expressions';
  const VALUES = 'ExpressionAttributeValues can only be specified when using expressions';
  const MIXED = (older: string, newer: string) =>
    'Can not use both expression and non-expression parameters in the same request: ' +
    `Non-expression parameters: {${older}} Expression parameters: {${newer}}`;
  refused([
    ['PutItem', put(names), ONE + NAMES],
    ['PutItem', put({ ...names, Expected: { a: { Exists: false } } }), ONE + NAMES],
    ['DeleteItem', at(names), ONE + NAMES],
    ['DeleteItem', at(values), ONE + VALUES],
    [
      'PutItem',
      put({ ConditionExpression: 'attribute_exists(a)', ExpressionAttributeValues: {} }),
      `${ONE}ExpressionAttributeValues must not be empty`,
    ],
    ['UpdateItem', set(''), `${ONE}Invalid UpdateExpression: The expression can not be empty;`],
    [
      'UpdateItem',
      set('INVALID SYNTAX HERE'),
      `${ONE}Invalid UpdateExpression: Syntax error; token: "INVALID", near: "INVALID SYNTAX"`,
    ],
    [
      'UpdateItem',
      set('REMOVE a', { ExpressionAttributeValues: { ':unused': N(1) } }),
      `${ONE}Value provided in ExpressionAttributeValues unused in expressions: keys: {:unused}`,
    ],
    ...(
      [
        ['UpdateExpression', set('SET a = :v')],
        ['ConditionExpression', set('REMOVE a', { ConditionExpression: 'a = :v' })],
      ] as const
    ).map(
      ([kind, body]): Row => [
        'UpdateItem',
        body,
        `${ONE}Invalid ${kind}: An expression attribute value used in expression is not defined; attribute value: :v`,
      ],
    ),
    [
      'UpdateItem',
      set('REMOVE a', { AttributeUpdates: { b: { Action: 'DELETE' } } }),
      ONE + MIXED('AttributeUpdates', 'UpdateExpression'),
    ],
    [
      'DeleteItem',
      at({ ConditionExpression: 'attribute_exists(a)', Expected: { a: { Exists: false } } }),
      ONE + MIXED('Expected', 'ConditionExpression'),
    ],
    [
      'PutItem',
      put({ ConditionExpression: '((attribute_exists(a)))' }),
      `${ONE}Invalid ConditionExpression: The expression has redundant parentheses;`,
    ],
    ...['ALL_NEW', 'UPDATED_NEW'].map(
      (ReturnValues): Row => [
        'DeleteItem',
        at({ ReturnValues }),
        `${ONE}ReturnValues can only be ALL_OLD or NONE`,
      ],
    ),
    [
      'UpdateItem',
      set('SET pk = :v', { ExpressionAttributeValues: { ':v': S('b') } }),
      `${INVALID}Cannot update attribute pk. This attribute is part of the key`,
    ],
    ...(
      [
        [{ Exists: true }, 'Value must be provided when Exists is true for Attribute: a'],
        [
          { Exists: false, Value: N(1) },
          'Value cannot be used when Exists is false for Attribute: a',
        ],
        [
          { Value: N(1), AttributeValueList: [N(1)] },
          'Value and AttributeValueList cannot be used together for Attribute: a',
        ],
        [
          { ComparisonOperator: 'EQ' },
          'Value or AttributeValueList must be used with ComparisonOperator: EQ for Attribute: a',
        ],
        [
          { ComparisonOperator: 'EQ', AttributeValueList: [N(1), N(2)] },
          'Invalid number of argument(s) for the EQ ComparisonOperator',
        ],
      ] as const
    ).map(([a, message]): Row => ['PutItem', put({ Expected: { a } }), ONE + INVALID + message]),
    [
      'DeleteItem',
      { Key: { pk: S('') } },
      'One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain an empty string value. Key: pk',
    ],
  ]);
});

describe('[DB1] single writes: several members that are wrong', () => {
  const bad = {
    ReturnValues: 'rv',
    ReturnConsumedCapacity: 'rcc',
    ReturnItemCollectionMetrics: 'ricm',
  };
  const allBad = { ...bad, ConditionalOperator: 'co', ReturnValuesOnConditionCheckFailure: 'rvf' };
  const values =
    'Failed to satisfy constraint: Member must satisfy enum value set: [ALL_OLD, UPDATED_OLD, ALL_NEW, UPDATED_NEW, NONE]';
  const capacity = member('rcc', 'returnConsumedCapacity', CAPACITY);
  const metrics = member('ricm', 'returnItemCollectionMetrics', METRICS);
  const older = {
    rv: member('rv', 'returnValues', RETURN_VALUES),
    co: member('co', 'conditionalOperator', OPERATOR),
    rvf: member('rvf', 'returnValuesOnConditionCheckFailure', FAILURE),
  };
  const missing = (name: string) =>
    `Value null at '${name}' failed to satisfy constraint: Member must not be null`;
  const counted = (...errors: string[]) =>
    `${errors.length} validation errors detected: ${errors.join('; ')}`;
  refused([
    ['PutItem', put(bad), counted(capacity, values, metrics)],
    ['DeleteItem', at(bad), counted(capacity, values, metrics)],
    ['UpdateItem', at(bad), ONE + values],
    ['UpdateItem', at({ ...bad, ReturnValues: 'NONE' }), counted(capacity, metrics)],
    // Without the item or the key.
    ['PutItem', allBad, counted(older.rv, older.co, missing('item'), older.rvf, capacity, metrics)],
    [
      'UpdateItem',
      allBad,
      counted(capacity, older.rv, older.co, older.rvf, metrics, missing('key')),
    ],
    [
      'DeleteItem',
      allBad,
      counted(older.rv, older.co, older.rvf, capacity, metrics, missing('key')),
    ],
    [
      'UpdateItem',
      { TableName: '' },
      counted(member('', 'tableName', 'have length greater than or equal to 1'), missing('key')),
    ],
    ['PutItem', { Item: null }, ONE + missing('item')],
    ['DeleteItem', { Key: null, ReturnValues: 'ALL_NEW' }, ONE + missing('key')],
  ]);
});

describe('[DB1] [DB34] batches', () => {
  const batch = (RequestItems: Json, more: Json = {}) => ({
    TableName: undefined,
    RequestItems,
    ...more,
  });
  const writes = [{ PutRequest: { Item: KEY } }];
  const unseen = (name: string, rule: string) =>
    `${ONE}Value at '${name}' failed to satisfy constraint: Member must ${rule}`;
  const keys = (shown: string) =>
    `Value '${shown}' at 'requestItems' failed to satisfy constraint: Map keys must satisfy constraint: ` +
    `[Member must ${LONG}, Member must ${SHORT}, Member must ${PATTERN}]`;
  const capacity = member('bad', 'returnConsumedCapacity', CAPACITY);
  const metrics = member('bad', 'returnItemCollectionMetrics', METRICS);
  const badName = keys('{"bad!name":{"Keys":[{"pk":{"S":"a"}}]}}');
  refused([
    ...['BatchGetItem', 'BatchWriteItem'].map(
      (operation): Row => [
        operation,
        batch({}),
        unseen('RequestItems', 'have length greater than or equal to 1'),
      ],
    ),
    [
      'BatchGetItem',
      batch({ 'a.tab': { Keys: Array(101).fill(KEY) } }),
      unseen('RequestItems.a.tab.member.Keys', 'have length less than or equal to 100'),
    ],
    ['BatchGetItem', batch({ 'bad!name': { Keys: [KEY] } }), ONE + badName],
    [
      'BatchGetItem',
      batch({ 'bad!name': { Keys: [KEY] } }, { ReturnConsumedCapacity: 'bad' }),
      `2 validation errors detected: ${badName}; ${capacity}`,
    ],
    [
      'BatchWriteItem',
      batch({ 'bad!name': writes }, { ReturnConsumedCapacity: 'bad' }),
      ONE + capacity,
    ],
    [
      'BatchWriteItem',
      batch(
        { 'bad!name': writes },
        { ReturnItemCollectionMetrics: 'bad', ReturnConsumedCapacity: 'bad' },
      ),
      `2 validation errors detected: ${capacity}; ${metrics}`,
    ],
    [
      'BatchGetItem',
      batch({ none: { Keys: [KEY] } }, { ReturnConsumedCapacity: 'bad' }),
      ONE + capacity,
    ],
    ...[
      { tab: { Keys: [KEY], AttributesToGet: ['a'], ProjectionExpression: 'a' } },
      {
        tab: { Keys: [KEY], AttributesToGet: ['a'] },
        pairs: { Keys: [{ ...KEY, sk: N(1) }], ProjectionExpression: 'a' },
      },
    ].map(
      (requests): Row => [
        'BatchGetItem',
        batch(requests),
        'Can not use both expression and non-expression parameters in the same request: ' +
          'Non-expression parameters: {AttributesToGet} Expression parameters: {ProjectionExpression}',
      ],
    ),
  ]);

  test('[DB3] BatchWriteItem prints as Java does', async () => {
    expect(await api().invalid('BatchWriteItem', { RequestItems: { 'bad!name': writes } })).toMatch(
      /^1 validation error detected: Value '\{bad!name=\[WriteRequest\(putRequest=PutRequest\(item=\{pk=AttributeValue\(s=a, /,
    );
  });
});
