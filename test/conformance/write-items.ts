import {
  BS,
  type Case,
  cases,
  equals,
  INVALID,
  invalid,
  type Json,
  L,
  M,
  manyInvalid,
  member,
  missing,
  N,
  NS,
  NULL,
  OWN,
  oneInvalid,
  type Row,
  refuses,
  S,
  SS,
  TRUE,
} from './case.ts';

/** PutItem and DeleteItem, and the parameters that UpdateItem has in common with them. */

const KEY = { pk: S(OWN) };
const ITEM = { ...KEY, n: N(1) };
const put = (more: Json = {}): Json => ({ TableName: 'tab', Item: ITEM, ...more });
const remove = (more: Json = {}): Json => ({ TableName: 'tab', Key: KEY, ...more });
const is = (Item: Json | undefined) =>
  ['GetItem', { TableName: 'tab', Key: KEY }, equals(Item ? { Item } : {})] as const;
const BEFORE = [['PutItem', put()]] as const;
const MISMATCH = 'The provided key element does not match the schema';
const FAILED = refuses('ConditionalCheckFailedException', 'The conditional request failed');
const NOT_FOUND = refuses('ResourceNotFoundException', 'Requested resource not found');

/** How values are written, and how they are returned. */
const values: readonly (readonly [string, Json, Json?])[] = [
  ['an empty string', S('')],
  ['an empty binary', { B: '' }],
  ['an empty list and map', L(M({}), L())],
  ['a set with an empty string', SS('')],
  ['a set with an empty binary', BS('')],
  ['null in a list', L(NULL, TRUE)],
  ['every character', S('"\\/\u0000\u0007\n\u2028é😀')],
  ['sorted strings', SS('b', 'a', 'B', 'é', 'ab'), SS('B', 'a', 'ab', 'b', 'é')],
  ['sorted numbers', NS(10, 9, '-1.5', '0.1'), NS('-1.5', '0.1', 9, 10)],
  ['sorted binaries', BS('gA==', 'fw=='), BS('fw==', 'gA==')],
  ['-0', N('-0'), N(0)],
  ['1e3', N('1e3'), N(1000)],
  ['1E-3', N('1E-3'), N('0.001')],
  ['-.50', N('-.50'), N('-0.5')],
  ['+1', N('+1'), N(1)],
  ['38 digits', N('12345678901234567890123456789012345678')],
  ['40 digits with zeros at the end', N(`${'1'.repeat(38)}00`)],
  ['the smallest number', N('1e-130'), N(`0.${'0'.repeat(129)}1`)],
  ['the largest number', N('9.9e125'), N(`99${'0'.repeat(124)}`)],
  ['zero with an exponent', N('0e125'), N(0)],
  ['names that JavaScript knows', M({ constructor: N(1), toString: N(2), hasOwnProperty: N(3) })],
];

const stored: readonly Row[] = values.map(([title, written, read = written]) => [
  title,
  put({ Item: { ...KEY, v: written } }),
  equals({}),
  { after: [is({ ...KEY, v: read })] },
]);

const NOT_A_NUMBER = 'The parameter cannot be converted to a numeric value: ';
const OVER =
  'Number overflow. Attempting to store a number with magnitude larger than supported range';
const UNDER =
  'Number underflow. Attempting to store a number with magnitude smaller than supported range';
const DIGITS = 'Attempting to store more than 38 significant digits in a Number';
const NEST =
  'Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit';

const badValues: readonly (readonly [string, Json, string, boolean?])[] = [
  ...[
    '',
    ' ',
    ' 1',
    '1 ',
    'NaN',
    'Infinity',
    '-Infinity',
    '0x1',
    '1,5',
    '1e',
    '--1',
    '1.2.3',
    '٣',
  ].map((text) => [`the number "${text}"`, N(text), NOT_A_NUMBER + text] as const),
  ['1e126', N('1e126'), OVER],
  ['-1e126', N('-1e126'), OVER],
  ['1e-131', N('1e-131'), UNDER],
  ['39 digits', N('1'.repeat(39)), DIGITS],
  ['39 digits after the point', N(`0.${'1'.repeat(39)}`), DIGITS],
  ['a wrong number in a list', L(M({ a: N('x') })), `${NOT_A_NUMBER}x`],
  ['a wrong number in a set', NS(1, 'x'), `${NOT_A_NUMBER}x`],
  ['an empty set of strings', SS(), `${INVALID}An string set  may not be empty`],
  ['an empty set of numbers', NS(), `${INVALID}An number set  may not be empty`],
  ['an empty set of binaries', BS(), `${INVALID}Binary sets should not be empty`],
  ['an empty set in a map', M({ a: SS() }), `${INVALID}An string set  may not be empty`],
  [
    'a string twice',
    SS('a', 'b', 'a'),
    `${INVALID}Input collection ["a", "b", "a"] contains duplicates.`,
  ],
  ['equal numbers', NS('1', '1.0'), `${INVALID}Input collection contains duplicates.`],
  [
    'a binary twice',
    BS('AA==', 'AA=='),
    `${INVALID}Input collection ["AA==","AA=="]of type BS contains duplicates.`,
  ],
  [
    'a false NULL',
    { NULL: false },
    `${INVALID}Null attribute value types must have the value of true`,
  ],
  [
    'a value without type',
    {},
    'Supplied AttributeValue is empty, must contain exactly one of the supported datatypes',
    true,
  ],
  [
    'a value without type in a list',
    L({}),
    'Supplied AttributeValue is empty, must contain exactly one of the supported datatypes',
    true,
  ],
  [
    'two types',
    { S: 'a', BOOL: true },
    'Supplied AttributeValue has more than one datatypes set, must contain exactly one of the supported datatypes',
    true,
  ],
];

const notStored: readonly Row[] = badValues.flatMap(([title, v, message, isRaw = false]): Row[] => [
  [title, put({ Item: { ...KEY, v } }), oneInvalid(message), { isRaw, after: [is(undefined)] }],
]);

const inConditions: readonly Row[] = badValues.map(([title, v, message, isRaw = false]) => [
  `${title} in a condition`,
  remove({ ConditionExpression: 'a = :v', ExpressionAttributeValues: { ':v': v } }),
  oneInvalid(message),
  { isRaw },
]);

const maps = (levels: number): Json => (levels === 0 ? S('x') : M({ m: maps(levels - 1) }));
const lists = (levels: number): Json => (levels === 0 ? S('x') : L(lists(levels - 1)));
const sized = (bytes: number) => ({ ...KEY, data: S('x'.repeat(bytes - 9)) });
const TOO_LARGE = invalid('Item size has exceeded the maximum allowed size');

const limits: readonly Row[] = [
  ['31 maps around a string', put({ Item: { ...KEY, v: maps(31) } }), equals({})],
  ['32 maps around a string', put({ Item: { ...KEY, v: maps(32) } }), oneInvalid(NEST)],
  ['31 lists around a string', put({ Item: { ...KEY, v: lists(31) } }), equals({})],
  ['32 lists around a string', put({ Item: { ...KEY, v: lists(32) } }), oneInvalid(NEST)],
  ['an item of 409 600 bytes', put({ Item: sized(409_600) }), equals({})],
  ['an item of 409 601 bytes', put({ Item: sized(409_601) }), TOO_LARGE],
  [
    'an item that is too large for its names',
    put({ Item: { ...KEY, ['n'.repeat(65_535)]: S('x'.repeat(409_600 - 65_535 - 4)) } }),
    TOO_LARGE,
  ],
  [
    'a size in bytes, not in characters',
    put({ Item: { ...KEY, data: S('é'.repeat(204_796)) } }),
    TOO_LARGE,
  ],
  ['a name of 65 535 bytes', put({ Item: { ...KEY, ['n'.repeat(65_535)]: N(1) } }), equals({})],
];

const plain: readonly Row[] = [
  ['a new item', put(), equals({}), { after: [is(ITEM)] }],
  [
    'an item in place of another',
    put({ Item: { ...KEY, x: N(2) } }),
    equals({}),
    { before: BEFORE, after: [is({ ...KEY, x: N(2) })] },
  ],
  [
    'equal numbers are one key, which has one spelling',
    { TableName: 'numbers', Item: { pk: N('7.0'), v: N(1) } },
    equals({}),
    {
      after: [
        [
          'GetItem',
          { TableName: 'numbers', Key: { pk: N('0.07e2') }, ConsistentRead: true },
          equals({ Item: { pk: N(7), v: N(1) } }),
        ],
      ],
    },
  ],
  ['ALL_OLD of a new item', put({ ReturnValues: 'ALL_OLD' }), equals({})],
  [
    'ALL_OLD',
    put({ Item: { ...KEY, x: N(2) }, ReturnValues: 'ALL_OLD' }),
    equals({ Attributes: ITEM }),
    { before: BEFORE },
  ],
  ['NONE', put({ ReturnValues: 'NONE' }), equals({}), { before: BEFORE }],
  [
    'a condition that holds',
    put({ ConditionExpression: 'attribute_not_exists(pk)' }),
    equals({}),
    { after: [is(ITEM)] },
  ],
  [
    'a condition that fails',
    put({ Item: { ...KEY, x: N(2) }, ConditionExpression: 'attribute_not_exists(pk)' }),
    FAILED,
    { before: BEFORE, after: [is(ITEM)] },
  ],
  [
    'capacity of an item of 1 KB',
    put({ Item: sized(1024), ReturnConsumedCapacity: 'TOTAL' }),
    equals({ ConsumedCapacity: { TableName: 'tab', CapacityUnits: 1 } }),
  ],
  [
    'capacity of an item of 1 KB and a byte',
    put({ Item: sized(1025), ReturnConsumedCapacity: 'INDEXES' }),
    equals({
      ConsumedCapacity: { TableName: 'tab', CapacityUnits: 2, Table: { CapacityUnits: 2 } },
    }),
  ],
  [
    'capacity by the larger one of both items',
    put({ ReturnConsumedCapacity: 'TOTAL' }),
    equals({ ConsumedCapacity: { TableName: 'tab', CapacityUnits: 3 } }),
    { before: [['PutItem', put({ Item: sized(3000) })]] },
  ],
  [
    'item collections of a table without local indexes',
    put({ ReturnItemCollectionMetrics: 'SIZE' }),
    equals({}),
  ],
];

const removed: readonly Row[] = [
  ['an item', remove(), equals({}), { before: BEFORE, after: [is(undefined)] }],
  ['no item', remove(), equals({})],
  [
    'ALL_OLD',
    remove({ ReturnValues: 'ALL_OLD' }),
    equals({ Attributes: ITEM }),
    { before: BEFORE },
  ],
  ['ALL_OLD of no item', remove({ ReturnValues: 'ALL_OLD' }), equals({})],
  [
    'a condition that holds',
    remove({ ConditionExpression: 'n = :v', ExpressionAttributeValues: { ':v': N(1) } }),
    equals({}),
    { before: BEFORE, after: [is(undefined)] },
  ],
  [
    'a condition that fails',
    remove({ ConditionExpression: 'n > :v', ExpressionAttributeValues: { ':v': N(1) } }),
    FAILED,
    { before: BEFORE, after: [is(ITEM)] },
  ],
  ['a condition on no item', remove({ ConditionExpression: 'attribute_exists(pk)' }), FAILED],
  [
    'capacity of no item',
    remove({ ReturnConsumedCapacity: 'TOTAL' }),
    equals({ ConsumedCapacity: { TableName: 'tab', CapacityUnits: 1 } }),
  ],
  [
    'capacity of the item that was there',
    remove({ ReturnConsumedCapacity: 'TOTAL' }),
    equals({ ConsumedCapacity: { TableName: 'tab', CapacityUnits: 3 } }),
    { before: [['PutItem', put({ Item: sized(3000) })]] },
  ],
];

const EMPTY_KEY =
  'One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain an empty string value. Key: pk';

const keysOfItems: readonly Row[] = [
  ['no key', put({ Item: { n: N(1) } }), invalid(`${INVALID}Missing the key pk in the item`)],
  ['nothing', put({ Item: {} }), invalid(`${INVALID}Missing the key pk in the item`)],
  ['no sort key', put({ TableName: 'pairs' }), invalid(`${INVALID}Missing the key sk in the item`)],
  [
    'a key of a wrong type',
    put({ Item: { pk: N(1) } }),
    invalid(`${INVALID}Type mismatch for key pk expected: S actual: N`),
  ],
  [
    'a sort key of a wrong type',
    put({ TableName: 'pairs', Item: { ...KEY, sk: NULL } }),
    invalid(`${INVALID}Type mismatch for key sk expected: N actual: NULL`),
  ],
  ['an empty key', put({ Item: { pk: S('') } }), invalid(EMPTY_KEY)],
  [
    'an empty binary key',
    put({ TableName: 'binary', Item: { pk: { B: '' }, sk: S('a') } }),
    invalid(EMPTY_KEY.replace('string', 'binary')),
  ],
  [
    'an empty sort key',
    put({ TableName: 'binary', Item: { pk: { B: 'AA==' }, sk: S('') } }),
    invalid(EMPTY_KEY.replace('pk', 'sk')),
  ],
  [
    'a key of 2 049 bytes',
    put({ Item: { pk: S('x'.repeat(2049)) } }),
    invalid(`${INVALID}Size of hashkey has exceeded the maximum size limit of2048 bytes`),
  ],
  [
    'a sort key of 1 025 bytes',
    put({ TableName: 'binary', Item: { pk: { B: 'AA==' }, sk: S('x'.repeat(1025)) } }),
    invalid(
      `${INVALID}Aggregated size of all range keys has exceeded the size limit of 1024 bytes`,
    ),
  ],
  ['a missing table', put({ TableName: 'missing' }), NOT_FOUND],
];

const keysAlone = (operation: string): readonly Case[] =>
  cases(operation, 'observed', [
    ['an empty Key', remove({ Key: {} }), invalid(MISMATCH)],
    ['a key of a wrong type', remove({ Key: { pk: N(1) } }), invalid(MISMATCH)],
    ['a key with something else', remove({ Key: ITEM }), invalid(MISMATCH)],
    ['a key without its sort key', remove({ TableName: 'pairs' }), invalid(MISMATCH)],
    ['an empty string in the key', remove({ Key: { pk: S('') } }), invalid(EMPTY_KEY)],
    ['a missing table', remove({ TableName: 'missing' }), NOT_FOUND],
  ]);

const VALUES_UNUSED = 'Value provided in ExpressionAttributeValues unused in expressions: keys: ';
const RETURN_VALUES =
  'Failed to satisfy constraint: Member must satisfy enum value set: [ALL_OLD, UPDATED_OLD, ALL_NEW, UPDATED_NEW, NONE]';
const CAPACITY = member(
  'x',
  'returnConsumedCapacity',
  'satisfy enum value set: [INDEXES, TOTAL, NONE]',
);
const METRICS = member('x', 'returnItemCollectionMetrics', 'satisfy enum value set: [SIZE, NONE]');

/** Parameters that are wrong in the same way for all three, before the table is looked up. */
const parameters = (operation: string, subject: Json): readonly Case[] => {
  const asked = (more: Json) => ({ TableName: 'missing', ...subject, ...more });
  const condition = (ConditionExpression: string, more: Json = {}) =>
    asked({ ConditionExpression, ...more });
  return cases(operation, 'captured', [
    [
      'an unused value',
      condition('a = :v', { ExpressionAttributeValues: { ':v': N(1), ':w': N(1), ':x': N(1) } }),
      oneInvalid(`${VALUES_UNUSED}{:w, :x}`),
    ],
    [
      'an unused name',
      condition('attribute_exists(a)', { ExpressionAttributeNames: { '#a': 'a' } }),
      oneInvalid('Value provided in ExpressionAttributeNames unused in expressions: keys: {#a}'),
    ],
    [
      'an unused name and an unused value',
      condition('attribute_exists(a)', {
        ExpressionAttributeNames: { '#a': 'a' },
        ExpressionAttributeValues: { ':v': N(1) },
      }),
      oneInvalid('Value provided in ExpressionAttributeNames unused in expressions: keys: {#a}'),
      { source: 'observed' },
    ],
    [
      'a value that is not given',
      condition('a = :v'),
      oneInvalid(
        'Invalid ConditionExpression: An expression attribute value used in expression is not defined; attribute value: :v',
      ),
    ],
    [
      'no values',
      condition('attribute_exists(a)', { ExpressionAttributeValues: {} }),
      oneInvalid('ExpressionAttributeValues must not be empty'),
    ],
    [
      'a value without its mark',
      condition('a = :v', { ExpressionAttributeValues: { v: N(1) } }),
      oneInvalid('ExpressionAttributeValues contains invalid key: Syntax error; key: "v"'),
    ],
    [
      'an empty name',
      condition('#a = :v', {
        ExpressionAttributeNames: { '#a': '' },
        ExpressionAttributeValues: { ':v': N(1) },
      }),
      oneInvalid(
        'ExpressionAttributeNames contains invalid value: Empty attribute name for key #a',
      ),
      { source: 'derived' },
    ],
    [
      'an expression beside Expected',
      condition('a = :v', { Expected: { a: { Exists: false } }, ConditionalOperator: 'AND' }),
      oneInvalid(
        'Can not use both expression and non-expression parameters in the same request: Non-expression parameters: {Expected, ConditionalOperator} Expression parameters: {ConditionExpression}',
      ),
      { source: 'derived' },
    ],
    [
      'an unknown ReturnConsumedCapacity and ReturnItemCollectionMetrics',
      asked({ ReturnConsumedCapacity: 'x', ReturnItemCollectionMetrics: 'x' }),
      manyInvalid(CAPACITY, METRICS),
    ],
    ['an unknown ReturnValues', asked({ ReturnValues: 'x' }), oneInvalid(RETURN_VALUES)],
    [
      'an unknown ReturnValuesOnConditionCheckFailure',
      asked({ ReturnValuesOnConditionCheckFailure: 'ALL_NEW' }),
      oneInvalid(
        member(
          'ALL_NEW',
          'returnValuesOnConditionCheckFailure',
          'satisfy enum value set: [ALL_OLD, NONE]',
        ),
      ),
      { source: 'derived' },
    ],
    [
      'an unknown ConditionalOperator',
      asked({ ConditionalOperator: 'XOR', ReturnValues: 'x' }),
      oneInvalid(member('XOR', 'conditionalOperator', 'satisfy enum value set: [OR, AND]')),
    ],
    [
      'no TableName',
      asked({ TableName: undefined }),
      oneInvalid(missing('tableName')),
      { isRaw: true },
    ],
  ]);
};

const onlyOld = (operation: string, subject: Json): readonly Case[] =>
  cases(
    operation,
    'captured',
    ['ALL_NEW', 'UPDATED_NEW', 'UPDATED_OLD'].map(
      (ReturnValues): Row => [
        `ReturnValues ${ReturnValues}`,
        { TableName: 'missing', ...subject, ReturnValues },
        oneInvalid('ReturnValues can only be ALL_OLD or NONE'),
      ],
    ),
  );

const wrongJson: readonly Row[] = [
  [
    'a number that is no text',
    put({ Item: { ...KEY, n: { N: 1 } } }),
    'NUMBER_VALUE cannot be converted to String',
  ],
  [
    'a string that is a number',
    put({ Item: { pk: { S: 1 } } }),
    'NUMBER_VALUE cannot be converted to String',
  ],
  [
    'a string that is true',
    put({ Item: { pk: { S: true } } }),
    'TRUE_VALUE cannot be converted to String',
  ],
  [
    'a TableName that is a number',
    put({ TableName: 5 }),
    'NUMBER_VALUE cannot be converted to String',
  ],
].map(([title, request, message]) => [
  title as string,
  request as Json,
  refuses('SerializationException', message as string),
  { isRaw: true },
]);

export const putItem: readonly Case[] = [
  ...cases('PutItem', 'documented', plain),
  ...cases('PutItem', 'documented', stored),
  ...cases('PutItem', 'captured', notStored),
  ...cases('PutItem', 'captured', limits),
  ...cases('PutItem', 'observed', keysOfItems),
  ...parameters('PutItem', { Item: KEY }),
  ...onlyOld('PutItem', { Item: KEY }),
  ...cases('PutItem', 'observed', wrongJson),
];

export const deleteItem: readonly Case[] = [
  ...cases('DeleteItem', 'documented', removed),
  ...cases('DeleteItem', 'captured', inConditions),
  ...keysAlone('DeleteItem'),
  ...parameters('DeleteItem', { Key: KEY }),
  ...onlyOld('DeleteItem', { Key: KEY }),
];

export const updateItemParameters: readonly Case[] = [
  ...keysAlone('UpdateItem'),
  ...parameters('UpdateItem', { Key: KEY }),
];
