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
import { SHIPS } from './tables.ts';

/** Query and Scan of local secondary indexes. */

type Names = Readonly<Record<string, string>>;

const all = (...Items: readonly unknown[]) =>
  equals({ Items, Count: Items.length, ScannedCount: Items.length });
const START = 'The provided starting key is invalid';
const MISMATCH = `${INVALID}Condition parameter type does not match schema type`;

const ship = (
  IndexName: string,
  KeyConditionExpression: string,
  values: Json = {},
  more: Json = {},
  names?: Names,
): Json => ({
  TableName: 'ships',
  IndexName,
  KeyConditionExpression,
  ExpressionAttributeValues: { ':p': S('fleet'), ...values },
  ...(names && { ExpressionAttributeNames: names }),
  ...more,
});
const fleet = (...places: readonly number[]) => all(...places.map((place) => SHIPS[place]));
const pick = (place: number, ...names: readonly string[]) =>
  Object.fromEntries(Object.entries(SHIPS[place] ?? {}).filter(([one]) => names.includes(one)));
const NAME = { '#n': 'name' };
const byTons = (place: number) => pick(place, 'pk', 'sk', 'tons');

const indexes: readonly Row[] = [
  [
    'the order of the index',
    ship('by-tons', 'pk = :p', {}, { Select: 'ALL_ATTRIBUTES', Limit: 1 }),
    equals({ Items: [SHIPS[4]], Count: 1, ScannedCount: 1, LastEvaluatedKey: byTons(4) }),
  ],
  [
    'items without the attribute are not there',
    ship('by-name', 'pk = :p', {}, { Select: 'COUNT' }),
    equals({ Count: 4, ScannedCount: 4 }),
  ],
  [
    'a condition on the attribute',
    ship('by-name', 'pk = :p AND #n > :v', { ':v': S('Anna') }, {}, NAME),
    fleet(2, 0),
  ],
  [
    'the beginning of the attribute',
    ship('by-name', 'pk = :p AND begins_with(#n, :v)', { ':v': S('D') }, {}, NAME),
    fleet(0),
  ],
  ['KEYS_ONLY', ship('by-tons', 'pk = :p AND tons > :v', { ':v': N(100) }), all(byTons(0))],
  [
    'INCLUDE',
    ship('by-flag', 'pk = :p AND flag = :v', { ':v': S('NO') }),
    all(pick(0, 'pk', 'sk', 'flag', 'crew')),
  ],
  [
    'ALL_PROJECTED_ATTRIBUTES',
    ship(
      'by-flag',
      'pk = :p AND flag = :v',
      { ':v': S('SE') },
      { Select: 'ALL_PROJECTED_ATTRIBUTES' },
    ),
    all(pick(1, 'pk', 'sk', 'flag', 'crew')),
  ],
  [
    'ALL_ATTRIBUTES are fetched',
    ship('by-flag', 'pk = :p AND flag = :v', { ':v': S('NO') }, { Select: 'ALL_ATTRIBUTES' }),
    fleet(0),
  ],
  [
    'a projection of others is fetched',
    ship('by-tons', 'pk = :p AND tons = :v', { ':v': N(300) }, { ProjectionExpression: 'flag' }),
    all({ flag: S('NO') }),
  ],
  [
    'a consistent read',
    ship('by-name', 'pk = :p AND #n = :v', { ':v': S('Dora') }, { ConsistentRead: true }, NAME),
    fleet(0),
  ],
  [
    'a start key has the keys of both',
    ship('by-tons', 'pk = :p', {}, { ExclusiveStartKey: byTons(4), Limit: 3, Select: 'COUNT' }),
    equals({ Count: 3, ScannedCount: 3, LastEvaluatedKey: byTons(0) }),
  ],
  [
    'equal keys have an order',
    ship('by-tons', 'pk = :p', {}, { ProjectionExpression: 'sk' }),
    all(...[5, 2, 3, 1].map((sk) => ({ sk: N(sk) }))),
  ],
  [
    'and the reverse',
    ship('by-tons', 'pk = :p', {}, { ProjectionExpression: 'sk', ScanIndexForward: false }),
    all(...[1, 3, 2, 5].map((sk) => ({ sk: N(sk) }))),
  ],
  [
    'descending',
    ship('by-tons', 'pk = :p', {}, { ScanIndexForward: false, Limit: 1 }),
    equals({ Items: [byTons(0)], Count: 1, ScannedCount: 1, LastEvaluatedKey: byTons(0) }),
  ],
  [
    'capacity',
    ship('by-name', 'pk = :p', {}, { ReturnConsumedCapacity: 'INDEXES', Select: 'COUNT' }),
    equals({
      Count: 4,
      ScannedCount: 4,
      ConsumedCapacity: {
        TableName: 'ships',
        CapacityUnits: 0.5,
        Table: { CapacityUnits: 0 },
        LocalSecondaryIndexes: { 'by-name': { CapacityUnits: 0.5 } },
      },
    }),
  ],
  [
    'each item that is fetched costs a read',
    ship('by-tons', 'pk = :p', {}, { ReturnConsumedCapacity: 'INDEXES', Select: 'ALL_ATTRIBUTES' }),
    contains({
      Count: 4,
      ConsumedCapacity: {
        TableName: 'ships',
        CapacityUnits: 2.5,
        Table: { CapacityUnits: 2 },
        LocalSecondaryIndexes: { 'by-tons': { CapacityUnits: 0.5 } },
      },
    }),
    { source: 'observed' },
  ],
];

const wrongIndexes: readonly Row[] = [
  [
    'a filter on what the index lacks',
    ship(
      'by-tons',
      'pk = :p',
      { ':v': N(5) },
      { FilterExpression: 'crew > :v OR flag = :v', Select: 'ALL_ATTRIBUTES' },
    ),
    invalid(
      `${INVALID}Secondary index by-tons does not project one or more filter attributes: [crew, flag]`,
    ),
  ],
  [
    'the sort key of the table',
    ship('by-name', 'pk = :p AND sk = :v', { ':v': N(1) }),
    invalid('Query condition missed key schema element: name'),
  ],
  [
    'a filter on the key of the index',
    ship('by-tons', 'pk = :p', { ':v': N(1) }, { FilterExpression: 'tons > :v' }),
    invalid(
      'Filter Expression can only contain non-primary key attributes: Primary key attribute: tons',
    ),
  ],
  [
    'a start with the key of the table alone',
    ship('by-tons', 'pk = :p', {}, { ExclusiveStartKey: pick(0, 'pk', 'sk') }),
    invalid(START),
  ],
  [
    'a start of a wrong type',
    ship('by-tons', 'pk = :p', {}, { ExclusiveStartKey: { ...byTons(0), tons: S('x') } }),
    invalid(START),
  ],
  ['a wrong type', ship('by-tons', 'pk = :p AND tons = :v', { ':v': S('x') }), invalid(MISMATCH)],
];

const scan = (IndexName: string, more: Json = {}): Json => ({
  TableName: 'ships',
  IndexName,
  ...more,
});

const scans: readonly Row[] = [
  [
    'a Scan has the items of the index',
    scan('by-tons'),
    all(byTons(4), byTons(1), byTons(2), byTons(0)),
  ],
  [
    'a Scan of an index with INCLUDE',
    scan('by-flag', { FilterExpression: 'attribute_exists(crew)' }),
    equals({ Items: [pick(0, 'pk', 'sk', 'flag', 'crew')], Count: 1, ScannedCount: 3 }),
  ],
  [
    'a Scan fetches other attributes',
    scan('by-tons', { Select: 'ALL_ATTRIBUTES' }),
    fleet(4, 1, 2, 0),
  ],
  ['a Scan counts', scan('by-name', { Select: 'COUNT' }), equals({ Count: 4, ScannedCount: 4 })],
  [
    'a page of a Scan',
    scan('by-tons', { Limit: 2 }),
    equals({
      Items: [byTons(4), byTons(1)],
      Count: 2,
      ScannedCount: 2,
      LastEvaluatedKey: byTons(1),
    }),
  ],
  [
    'the next page of a Scan',
    scan('by-tons', { ExclusiveStartKey: byTons(1) }),
    all(byTons(2), byTons(0)),
  ],
];

const observedScans: readonly Row[] = [
  [
    'what the index lacks is missing for the filter of a Scan',
    scan('by-tons', { FilterExpression: 'attribute_exists(flag)' }),
    equals({ Items: [], Count: 0, ScannedCount: 4 }),
  ],
  [
    'but not if the item is fetched',
    scan('by-tons', {
      FilterExpression: 'flag = :f',
      ExpressionAttributeValues: { ':f': S('NO') },
      ProjectionExpression: 'crew',
    }),
    equals({ Items: [{ crew: N(12) }], Count: 1, ScannedCount: 4 }),
    { source: 'captured' },
  ],
  [
    'a start without the key of the index',
    scan('by-tons', { ExclusiveStartKey: pick(0, 'pk', 'sk') }),
    invalid(START),
  ],
  [
    'a missing index',
    scan('missing'),
    invalid('The table does not have the specified index: missing'),
  ],
];

export const localIndexes: readonly Case[] = [
  ...cases('Query', 'documented', indexes),
  ...cases('Query', 'observed', wrongIndexes),
  ...cases('Scan', 'documented', scans),
  ...cases('Scan', 'observed', observedScans),
];
