import {
  type Case,
  cases,
  contains,
  equals,
  INVALID,
  invalid,
  type Json,
  N,
  type Row,
  S,
} from './case.ts';
import { BOATS, ROUTES } from './tables.ts';

/**
 * Query and Scan of global secondary indexes. An index follows its table after a moment, so that every read may take one
 * to be right.
 */

const LATER = { isEventual: true };
const eventual = (rows: readonly Row[]): readonly Row[] =>
  rows.map(([title, request, expected, options]) => [
    title,
    request,
    expected,
    { ...options, ...LATER },
  ]);

const all = (...Items: readonly unknown[]) =>
  equals({ Items, Count: Items.length, ScannedCount: Items.length });
const boats = (...places: readonly number[]) => all(...places.map((place) => BOATS[place]));
const pick = (place: number, ...names: readonly string[]) =>
  Object.fromEntries(Object.entries(BOATS[place] ?? {}).filter(([one]) => names.includes(one)));
const last = (place: number) => pick(place, 'pk', 'flag', 'tons');

const query = (
  IndexName: string,
  KeyConditionExpression: string,
  values: Json,
  more: Json = {},
) => ({
  TableName: 'boats',
  IndexName,
  KeyConditionExpression,
  ExpressionAttributeValues: values,
  ...more,
});
const NO = { ':f': S('NO') };
/** The boats of Norway, which the index orders by weight: 2, 0, 3. */
const norway = (more: Json = {}, values: Json = {}, and = '') =>
  query('by-flag', `flag = :f${and}`, { ...NO, ...values }, more);
const crew = (size: number, more: Json = {}) =>
  query('by-crew', 'crew = :c', { ':c': N(size) }, more);
const tons = (weight: number, more: Json = {}) =>
  query('by-tons', 'tons = :t', { ':t': N(weight) }, more);

const reads: readonly Row[] = [
  ['the order of the index', norway(), boats(2, 0, 3)],
  ['descending', norway({ ScanIndexForward: false }), boats(3, 0, 2)],
  ['a range', norway({}, { ':t': N(10) }, ' AND tons > :t'), boats(0, 3)],
  [
    'BETWEEN',
    norway({}, { ':t': N(10), ':u': N(100) }, ' AND tons BETWEEN :t AND :u'),
    boats(2, 0),
  ],
  ['nothing', query('by-flag', 'flag = :f', { ':f': S('FI') }), all()],
  [
    'a page',
    norway({ Limit: 1 }),
    equals({ Items: [BOATS[2]], Count: 1, ScannedCount: 1, LastEvaluatedKey: last(2) }),
  ],
  ['the next page', norway({ ExclusiveStartKey: last(2) }), boats(0, 3)],
  [
    'the next page, descending',
    norway({ ExclusiveStartKey: last(0), ScanIndexForward: false }),
    boats(2),
  ],
  [
    'a start between two items',
    norway({ ExclusiveStartKey: { ...last(2), tons: N(50) } }),
    boats(0, 3),
  ],
  [
    'a filter',
    norway({ FilterExpression: 'crew = :c' }, { ':c': N(3) }),
    equals({ Items: [BOATS[3]], Count: 1, ScannedCount: 3 }),
  ],
  ['COUNT', norway({ Select: 'COUNT' }), equals({ Count: 3, ScannedCount: 3 })],
  ['ALL_ATTRIBUTES of an index with all', norway({ Select: 'ALL_ATTRIBUTES' }), boats(2, 0, 3)],
  [
    'ALL_PROJECTED_ATTRIBUTES',
    tons(100, { Select: 'ALL_PROJECTED_ATTRIBUTES' }),
    all(pick(0, 'pk', 'tons', 'crew')),
  ],
  [
    'SPECIFIC_ATTRIBUTES',
    tons(100, { Select: 'SPECIFIC_ATTRIBUTES', ProjectionExpression: 'crew' }),
    all({ crew: N(12) }),
  ],
  ['KEYS_ONLY', crew(12), all(pick(0, 'pk', 'crew'))],
  ['INCLUDE', tons(100), all(pick(0, 'pk', 'tons', 'crew'))],
  ['INCLUDE of an attribute that the item lacks', tons(20), all(pick(1, 'pk', 'tons'))],
  [
    'a projection',
    norway({ ProjectionExpression: 'pk' }),
    all(pick(2, 'pk'), pick(0, 'pk'), pick(3, 'pk')),
  ],
  [
    'legacy conditions',
    {
      TableName: 'boats',
      IndexName: 'by-crew',
      KeyConditions: { crew: { ComparisonOperator: 'EQ', AttributeValueList: [N(3)] } },
    },
    all(pick(3, 'pk', 'crew')),
  ],
  [
    'the sum of the capacity',
    norway({ Select: 'COUNT', ReturnConsumedCapacity: 'TOTAL' }),
    contains({ ConsumedCapacity: { TableName: 'boats', CapacityUnits: 0.5 } }),
  ],
  [
    'the capacity of the index',
    norway({ Select: 'COUNT', ReturnConsumedCapacity: 'INDEXES' }),
    equals({
      Count: 3,
      ScannedCount: 3,
      ConsumedCapacity: {
        TableName: 'boats',
        CapacityUnits: 0.5,
        Table: { CapacityUnits: 0 },
        GlobalSecondaryIndexes: { 'by-flag': { CapacityUnits: 0.5 } },
      },
    }),
  ],
];

const CONSISTENT = invalid('Consistent reads are not supported on global secondary indexes');
const START = invalid('The provided starting key is invalid');
const MISSING = invalid('The table does not have the specified index: none');
const lacksAll = (index: string) =>
  invalid(
    `${INVALID}Select type ALL_ATTRIBUTES is not supported for global secondary index ${index} because its projection type is not ALL`,
  );

const refusedReads: readonly Row[] = [
  ['a missing index', { ...norway(), IndexName: 'none' }, MISSING],
  ['a consistent read', norway({ ConsistentRead: true }), CONSISTENT, { source: 'captured' }],
  ['ALL_ATTRIBUTES of keys', crew(1, { Select: 'ALL_ATTRIBUTES' }), lacksAll('by-crew')],
  ['ALL_ATTRIBUTES of INCLUDE', tons(1, { Select: 'ALL_ATTRIBUTES' }), lacksAll('by-tons')],
  [
    'the key of the table',
    query('by-crew', 'pk = :p', { ':p': S('a') }),
    invalid('Query condition missed key schema element: crew'),
  ],
  [
    'a wrong type',
    query('by-crew', 'crew = :c', { ':c': S('a') }),
    invalid(`${INVALID}Condition parameter type does not match schema type`),
  ],
  [
    'a filter on the key of the index',
    norway({ FilterExpression: 'attribute_exists(tons)' }),
    invalid(
      'Filter Expression can only contain non-primary key attributes: Primary key attribute: tons',
    ),
  ],
  [
    'a projection of what the index lacks',
    crew(1, { ProjectionExpression: 'pk, tons' }),
    invalid(`${INVALID}Global secondary index by-crew does not project [tons]`),
  ],
  [
    'a filter on what the index lacks',
    crew(1, { FilterExpression: 'attribute_exists(tons)' }),
    invalid(
      `${INVALID}Secondary index by-crew does not project one or more filter attributes: [tons]`,
    ),
  ],
  [
    'a start without the key of the table',
    norway({ ExclusiveStartKey: pick(2, 'flag', 'tons') }),
    START,
  ],
  ['a start without the key of the index', norway({ ExclusiveStartKey: pick(2, 'pk') }), START],
  ['a start with something else', norway({ ExclusiveStartKey: BOATS[2] }), START],
  ['a start of a wrong type', norway({ ExclusiveStartKey: { ...last(2), tons: S('') } }), START],
];

const scan = (IndexName: string, more: Json = {}): Json => ({
  TableName: 'boats',
  IndexName,
  ...more,
});
const counts = (Count: number, ScannedCount = Count) => contains({ Count, ScannedCount });

const scans: readonly Row[] = [
  [
    'an item that lacks one attribute is not there',
    { TableName: 'routes', IndexName: 'by-stops' },
    counts(4),
  ],
  ['items without the key are not there', scan('by-flag'), counts(4)],
  [
    'an index with one key',
    scan('by-crew', { Select: 'COUNT' }),
    equals({ Count: 3, ScannedCount: 3 }),
  ],
  [
    'a filter on the key',
    scan('by-flag', {
      FilterExpression: 'flag = :f',
      ExpressionAttributeValues: { ':f': S('SE') },
    }),
    equals({ Items: [BOATS[1]], Count: 1, ScannedCount: 4 }),
  ],
  [
    'INCLUDE',
    scan('by-tons', { FilterExpression: 'crew = :c', ExpressionAttributeValues: { ':c': N(3) } }),
    equals({ Items: [pick(3, 'pk', 'tons', 'crew')], Count: 1, ScannedCount: 4 }),
  ],
  ['a segment of one', scan('by-flag', { Segment: 0, TotalSegments: 1 }), counts(4)],
  ['a page', scan('by-crew', { Limit: 2 }), contains({ Count: 2, LastEvaluatedKey: {} })],
  [
    'the capacity of the index',
    scan('by-crew', { Select: 'COUNT', ReturnConsumedCapacity: 'INDEXES' }),
    contains({
      Count: 3,
      ConsumedCapacity: {
        CapacityUnits: 2,
        GlobalSecondaryIndexes: { 'by-crew': { CapacityUnits: 2 } },
      },
    }),
  ],
];
const refusedScans: readonly Row[] = [
  ['a missing index', scan('none'), MISSING],
  ['a consistent Scan', scan('by-flag', { ConsistentRead: true }), CONSISTENT],
  ['ALL_ATTRIBUTES of keys', scan('by-crew', { Select: 'ALL_ATTRIBUTES' }), lacksAll('by-crew')],
  [
    'a start with the key of the table alone',
    scan('by-crew', { ExclusiveStartKey: pick(2, 'pk') }),
    START,
  ],
];

/** Indexes whose keys have several attributes. */
const route = (expression: string, values: Json = {}, more: Json = {}): Json => ({
  TableName: 'routes',
  IndexName: 'by-stops',
  KeyConditionExpression: `h = :h${expression}`,
  ExpressionAttributeValues: { ':h': S('line'), ...values },
  ...more,
});
const PK = { ProjectionExpression: 'pk' };
const found = (...numbers: readonly number[]) => all(...numbers.map((i) => ({ pk: S(`r${i}`) })));
const A = { ':a': N(1) };
const AB = { ...A, ':b': N(1) };
const two = (and: string, values: Json) => route(and, values, { IndexName: 'by-two', ...PK });

const routes: readonly Row[] = [
  ['sorted by each attribute in turn', route('', {}, PK), found(1, 2, 3, 4)],
  ['the reverse', route('', {}, { ...PK, ScanIndexForward: false }), found(4, 3, 2, 1)],
  ['one equal attribute', route(' AND a = :a', A, PK), found(1, 2, 3)],
  ['two equal attributes', route(' AND a = :a AND b = :b', AB, PK), found(1, 2)],
  ['a range on the first one', route(' AND a > :a', A, PK), found(4)],
  ['a range on the last one named', route(' AND a = :a AND b > :b', AB, PK), found(3)],
  [
    'the beginning of the last one named',
    route(' AND a = :a AND b = :b AND begins_with(c, :c)', { ...AB, ':c': S('y') }, PK),
    found(2),
  ],
  [
    'BETWEEN on the last attribute of all',
    route(
      ' AND a = :a AND b = :b AND c = :c AND d BETWEEN :a AND :d',
      { ...AB, ':c': S('x'), ':d': N(9) },
      PK,
    ),
    found(1),
  ],
  [
    'a last key has all attributes',
    route('', {}, { Limit: 2 }),
    contains({ Count: 2, LastEvaluatedKey: ROUTES[1] as Json }),
  ],
  ['the next page', route('', {}, { ...PK, ExclusiveStartKey: ROUTES[1] }), found(3, 4)],
  ['a partition key of two attributes', two(' AND a = :a', A), found(1, 2, 3)],
  ['… and a range', two(' AND a = :a AND b > :b', AB), found(3)],
];

const mustBeEqual = (missing: string, named: string) =>
  invalid(
    `RANGE key attributes ${missing} must have equality conditions specified in the query because a condition is present on key attribute ${named}`,
  );
const refusedRoutes: readonly Row[] = [
  ['a gap', route(' AND b = :b', { ':b': N(1) }), mustBeEqual('a', 'b')],
  [
    'a range before an equal attribute',
    route(' AND a = :a AND b > :b AND c = :c', { ...AB, ':c': S('x') }),
    mustBeEqual('b', 'c'),
  ],
  [
    'half of the partition key',
    two('', {}),
    invalid('HASH key attributes a must have equality conditions specified in the query'),
  ],
  [
    'a range on the partition key',
    two(' AND a > :a', A),
    invalid('HASH key attributes a must have equality conditions specified in the query'),
  ],
];

export const globalIndexes: readonly Case[] = [
  ...cases('Query', 'documented', eventual(reads)),
  ...cases('Query', 'observed', refusedReads),
  ...cases('Query', 'captured', eventual(routes)),
  ...cases('Query', 'captured', refusedRoutes),
  ...cases('Scan', 'documented', eventual(scans)),
  ...cases('Scan', 'captured', refusedScans),
];
