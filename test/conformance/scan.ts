import {
  type Case,
  cases,
  contains,
  equals,
  INVALID,
  invalid,
  type Json,
  member,
  N,
  oneInvalid,
  type Row,
  refuses,
  S,
  TRUE,
  unseen,
} from './case.ts';

/** Scan: filters, pages, segments and counts. The table `trees` has five items. */

const scan = (more: Json = {}): Json => ({ TableName: 'trees', ...more });
const counts = (Count: number, ScannedCount = 5) => contains({ Count, ScannedCount });
const filtered = (FilterExpression: string, values?: Json, more: Json = {}) =>
  scan({ FilterExpression, ...(values && { ExpressionAttributeValues: values }), ...more });

const plain: readonly Row[] = [
  ['all items', scan(), counts(5)],
  ['an empty table', { TableName: 'void' }, equals({ Items: [], Count: 0, ScannedCount: 0 })],
  ['a consistent read', scan({ ConsistentRead: true }), counts(5)],
  ['COUNT', scan({ Select: 'COUNT' }), equals({ Count: 5, ScannedCount: 5 })],
  ['a filter', filtered('height > :v', { ':v': N(25) }), counts(3)],
  [
    'a filter on the key',
    filtered('pk = :v', { ':v': S('fir') }),
    equals({ Items: [{ pk: S('fir'), height: N(40) }], Count: 1, ScannedCount: 5 }),
  ],
  [
    'a filter that nothing passes',
    filtered('height > :v', { ':v': N(99) }),
    equals({ Items: [], Count: 0, ScannedCount: 5 }),
  ],
  [
    'a filter and COUNT',
    filtered('attribute_exists(leaf)', undefined, { Select: 'COUNT' }),
    equals({ Count: 3, ScannedCount: 5 }),
  ],
  [
    'a filter and a projection',
    filtered('pk = :v', { ':v': S('oak') }, { ProjectionExpression: 'leaf' }),
    equals({ Items: [{ leaf: S('OAK') }], Count: 1, ScannedCount: 5 }),
  ],
  [
    'a projection that the filter does not see',
    filtered('pk = :v', { ':v': S('fir') }, { ProjectionExpression: 'leaf' }),
    equals({ Items: [{}], Count: 1, ScannedCount: 5 }),
  ],
  [
    'AttributesToGet',
    scan({ AttributesToGet: ['lost'] }),
    equals({ Items: [{}, {}, {}, {}, {}], Count: 5, ScannedCount: 5 }),
  ],
  ['a Limit above the number of items', scan({ Limit: 6 }), counts(5)],
  ['one segment of one', scan({ Segment: 0, TotalSegments: 1 }), counts(5)],
  [
    'a segment of very many',
    { TableName: 'void', Segment: 999_999, TotalSegments: 1_000_000 },
    equals({ Items: [], Count: 0, ScannedCount: 0 }),
  ],
  [
    'capacity',
    scan({ Select: 'COUNT', ReturnConsumedCapacity: 'TOTAL' }),
    equals({
      Count: 5,
      ScannedCount: 5,
      ConsumedCapacity: { TableName: 'trees', CapacityUnits: 2 },
    }),
  ],
  [
    'capacity of a filtered, consistent read',
    filtered(
      'pk = :v',
      { ':v': S('x') },
      { Select: 'COUNT', ConsistentRead: true, ReturnConsumedCapacity: 'INDEXES' },
    ),
    equals({
      Count: 0,
      ScannedCount: 5,
      ConsumedCapacity: { TableName: 'trees', CapacityUnits: 4, Table: { CapacityUnits: 4 } },
    }),
  ],
  [
    'ScanFilter',
    scan({ ScanFilter: { height: { ComparisonOperator: 'GT', AttributeValueList: [N(25)] } } }),
    counts(3),
  ],
  [
    'ScanFilter with OR',
    scan({
      ScanFilter: {
        height: { ComparisonOperator: 'LT', AttributeValueList: [N(15)] },
        pk: { ComparisonOperator: 'EQ', AttributeValueList: [S('oak')] },
      },
      ConditionalOperator: 'OR',
    }),
    counts(2),
  ],
  ['an empty ScanFilter', scan({ ScanFilter: {} }), counts(5)],
  [
    'a Limit that has a key to go on',
    { TableName: 'trees', Limit: 2 },
    contains({ Count: 2, ScannedCount: 2, LastEvaluatedKey: {} }),
  ],
];

const START = 'The provided starting key is invalid';
const older = (message: string) =>
  invalid(`ExpressionAttributeValues contains invalid value: ${message} for key :v`);

const refused: readonly Row[] = [
  [
    'a missing table',
    scan({ TableName: 'missing' }),
    refuses('ResourceNotFoundException', 'Requested resource not found'),
  ],
  [
    'a missing index',
    scan({ IndexName: 'missing' }),
    invalid('The table does not have the specified index: missing'),
  ],
  [
    'Segment alone',
    scan({ Segment: 1 }),
    invalid(
      'The TotalSegments parameter is required but was not present in the request when Segment parameter is present',
    ),
  ],
  [
    'TotalSegments alone',
    scan({ TotalSegments: 2 }),
    invalid(
      'The Segment parameter is required but was not present in the request when parameter TotalSegments is present',
    ),
  ],
  [
    'Segment 2 of 2',
    scan({ Segment: 2, TotalSegments: 2 }),
    invalid('The Segment parameter is zero-based and must be less than parameter TotalSegments'),
  ],
  [
    'Segment -1',
    scan({ Segment: -1, TotalSegments: 2 }),
    oneInvalid(unseen('Segment', 'have value greater than or equal to 0')),
  ],
  [
    'TotalSegments 0',
    scan({ Segment: 0, TotalSegments: 0 }),
    oneInvalid(unseen('TotalSegments', 'have value greater than or equal to 1')),
  ],
  [
    'too many segments',
    scan({ Segment: 0, TotalSegments: 1_000_001 }),
    oneInvalid(unseen('TotalSegments', 'have value less than or equal to 1000000')),
  ],
  [
    'Limit 0',
    scan({ Limit: 0 }),
    oneInvalid(unseen('Limit', 'have value greater than or equal to 1')),
  ],
  ['a start of another name', scan({ ExclusiveStartKey: { bad: S('x') } }), invalid(START)],
  ['an empty start', scan({ ExclusiveStartKey: {} }), invalid(START)],
  ['a start of a wrong type', scan({ ExclusiveStartKey: { pk: N(1) } }), invalid(START)],
  [
    'a start with something else',
    scan({ ExclusiveStartKey: { pk: S('x'), height: N(1) } }),
    invalid(START),
  ],
  [
    'a start that is no number',
    scan({ ExclusiveStartKey: { pk: N('x') } }),
    invalid(`${START}: The parameter cannot be converted to a numeric value: x`),
    { source: 'observed' },
  ],
  [
    'SPECIFIC_ATTRIBUTES without projection',
    scan({ Select: 'SPECIFIC_ATTRIBUTES' }),
    oneInvalid(
      'Must specify the AttributesToGet or ProjectionExpression when choosing to get SPECIFIC_ATTRIBUTES',
    ),
  ],
  [
    'an unknown Select',
    scan({ Select: 'x' }),
    oneInvalid(
      member(
        'x',
        'select',
        'satisfy enum value set: [SPECIFIC_ATTRIBUTES, COUNT, ALL_ATTRIBUTES, ALL_PROJECTED_ATTRIBUTES]',
      ),
    ),
  ],
  [
    'a wrong number in older words',
    filtered('a = :v', { ':v': N('x') }),
    older('The parameter cannot be converted to a numeric value: x'),
  ],
  [
    'an empty set in older words',
    filtered('a = :v', { ':v': { SS: [] } }),
    older(`${INVALID}An string set  may not be empty`),
  ],
  [
    'a string twice in older words',
    filtered('a = :v', { ':v': { SS: ['a', 'a'] } }),
    older(`${INVALID}Input collection [a, a] contains duplicates.`),
  ],
  [
    'ScanFilter beside an expression',
    scan({ ScanFilter: {}, FilterExpression: 'attribute_exists(a)' }),
    invalid(
      'Can not use both expression and non-expression parameters in the same request: Non-expression parameters: {ScanFilter} Expression parameters: {FilterExpression}',
    ),
  ],
  [
    'ConditionalOperator alone',
    scan({ ConditionalOperator: 'OR' }),
    invalid('ConditionalOperator cannot be used without Filter or Expected'),
    { source: 'observed' },
  ],
  [
    'ConditionalOperator for one condition',
    scan({ ConditionalOperator: 'OR', ScanFilter: { a: { ComparisonOperator: 'NULL' } } }),
    invalid(
      'ConditionalOperator can only be used when Filter or Expected has two or more elements',
    ),
    { source: 'observed' },
  ],
  [
    'an unused value',
    filtered('attribute_exists(a)', { ':v': TRUE }),
    invalid('Value provided in ExpressionAttributeValues unused in expressions: keys: {:v}'),
  ],
];

export const scans: readonly Case[] = [
  ...cases('Scan', 'documented', plain),
  ...cases('Scan', 'captured', refused),
];
