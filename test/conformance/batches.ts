import {
  type Case,
  cases,
  contains,
  equals,
  INVALID,
  invalid,
  type Json,
  manyInvalid,
  member,
  missing,
  N,
  OWN,
  oneInvalid,
  type Row,
  refuses,
  S,
  unseen,
} from './case.ts';
import { LINE, TREES, ZOO } from './tables.ts';

/** BatchGetItem and BatchWriteItem. */

const read = (RequestItems: Json, more: Json = {}): Json => ({ RequestItems, ...more });
const key = (pk: string) => ({ pk: S(pk) });
const keys = (...names: readonly string[]) => ({ Keys: names.map(key) });
const lineKey = (place: number) => ({ pk: S('line'), sk: N(10 * (place + 1)) });
const found = (Responses: Json, more: Json = {}) =>
  equals({ Responses, UnprocessedKeys: {}, ...more });
const MISMATCH = 'The provided key element does not match the schema';
const DUPLICATES = 'Provided list of item keys contains duplicates';
const NOT_FOUND = refuses('ResourceNotFoundException', 'Requested resource not found');
const CAPACITY = member(
  'x',
  'returnConsumedCapacity',
  'satisfy enum value set: [INDEXES, TOTAL, NONE]',
);
const METRICS = member('x', 'returnItemCollectionMetrics', 'satisfy enum value set: [SIZE, NONE]');

const reads: readonly Row[] = [
  ['one item', read({ trees: keys('ash') }), found({ trees: [TREES[0]] })],
  [
    'items of two tables',
    read({ trees: keys('fir'), zoo: { Keys: [lineKey(1)] } }),
    found({ trees: [TREES[3]], zoo: [LINE[1]] }),
  ],
  ['no item', read({ trees: keys('lost') }), found({ trees: [] })],
  ['one of two', read({ trees: keys('lost', 'ash') }), found({ trees: [TREES[0]] })],
  [
    'a projection',
    read({
      zoo: {
        Keys: [{ pk: S('zoo'), sk: N(1) }],
        ProjectionExpression: 'n, #s',
        ExpressionAttributeNames: { '#s': 's' },
      },
    }),
    found({ zoo: [{ s: S('hello'), n: N(5) }] }),
  ],
  [
    'AttributesToGet',
    read({ trees: { ...keys('ash'), AttributesToGet: ['leaf'] } }),
    found({ trees: [{ leaf: S('ASH') }] }),
  ],
  [
    'a consistent read',
    read({ trees: { ...keys('ash'), ConsistentRead: true } }),
    found({ trees: [TREES[0]] }),
  ],
  [
    'a number in another spelling',
    read({ zoo: { Keys: [{ pk: S('zoo'), sk: N('1.0') }] } }),
    found({ zoo: [ZOO] }),
  ],
  [
    'capacity for each table, each item by itself',
    read(
      { trees: keys('ash', 'lost', 'fir'), zoo: { Keys: [lineKey(0)], ConsistentRead: true } },
      { ReturnConsumedCapacity: 'TOTAL' },
    ),
    contains({
      ConsumedCapacity: [
        { TableName: 'trees', CapacityUnits: 1.5 },
        { TableName: 'zoo', CapacityUnits: 1 },
      ],
    }),
  ],
  [
    'capacity in its parts',
    read({ trees: keys('ash') }, { ReturnConsumedCapacity: 'INDEXES' }),
    contains({
      ConsumedCapacity: [{ TableName: 'trees', CapacityUnits: 0.5, Table: { CapacityUnits: 0.5 } }],
    }),
  ],
];

const LENGTH = (count: number) => `have length less than or equal to ${count}`;
const AT_LEAST = 'have length greater than or equal to 1';
const NAMES =
  '[Member must have length less than or equal to 255, Member must have length greater than or equal to 3, Member must satisfy regular expression pattern: [a-zA-Z0-9_.-]+]';
const many = (count: number) => Array.from({ length: count }, (_, i) => `k${i}`);

const wrongReads: readonly Row[] = [
  ['no tables', read({}), oneInvalid(unseen('RequestItems', AT_LEAST))],
  ['nothing', {}, oneInvalid(missing('requestItems')), { source: 'derived' }],
  [
    'no keys',
    read({ trees: { Keys: [] } }),
    oneInvalid(unseen('RequestItems.trees.member.Keys', AT_LEAST)),
  ],
  [
    '101 keys',
    read({ trees: keys(...many(101)) }),
    oneInvalid(unseen('RequestItems.trees.member.Keys', LENGTH(100))),
  ],
  [
    '101 keys of two tables',
    read({ trees: keys(...many(100)), void: keys('a') }),
    invalid('Too many items requested for the BatchGetItem call'),
    { source: 'observed' },
  ],
  ['a key twice', read({ trees: keys('ash', 'fir', 'ash') }), invalid(DUPLICATES)],
  [
    'equal numbers are one key',
    read({
      zoo: {
        Keys: [
          { pk: S('zoo'), sk: N(1) },
          { pk: S('zoo'), sk: N('1.00') },
        ],
      },
    }),
    invalid(DUPLICATES),
  ],
  [
    'one table under its name and its ARN',
    read({
      trees: keys('ash'),
      'arn:aws:dynamodb:local:000000000000:table/trees': keys('ash'),
    }),
    invalid(DUPLICATES),
    { source: 'derived' },
  ],
  ['a missing table', read({ trees: keys('ash'), missing: keys('ash') }), NOT_FOUND],
  ['a key of a wrong type', read({ trees: { Keys: [{ pk: N(1) }] } }), invalid(MISMATCH)],
  ['a key without its sort key', read({ zoo: keys('zoo') }), invalid(MISMATCH)],
  [
    'a key that is no number',
    read({ missing: { Keys: [{ pk: N('x') }] } }),
    invalid('The parameter cannot be converted to a numeric value: x'),
  ],
  [
    'an empty key',
    read({ trees: keys('') }),
    invalid(
      'One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain an empty string value. Key: pk',
    ),
  ],
  [
    'paths that overlap',
    read({ missing: { ...keys('a'), ProjectionExpression: 'a, a.b' } }),
    invalid(
      'Invalid ProjectionExpression: Two document paths overlap with each other; must remove or rewrite one of these paths; path one: [a], path two: [a, b]',
    ),
  ],
  [
    'an unused name',
    read({
      missing: { ...keys('a'), ProjectionExpression: 'a', ExpressionAttributeNames: { '#a': 'a' } },
    }),
    invalid('Value provided in ExpressionAttributeNames unused in expressions: keys: {#a}'),
  ],
  [
    'names without expression',
    read({ missing: { ...keys('a'), ExpressionAttributeNames: { '#a': 'a' } } }),
    invalid('ExpressionAttributeNames can only be specified when using expressions'),
  ],
  [
    'an unknown ReturnConsumedCapacity',
    read({ missing: keys('a') }, { ReturnConsumedCapacity: 'x' }),
    oneInvalid(CAPACITY),
  ],
  [
    'a short table name',
    read({ ab: keys('a') }),
    oneInvalid(
      `Value '{"ab":{"Keys":[{"pk":{"S":"a"}}]}}' at 'requestItems' failed to satisfy constraint: Map keys must satisfy constraint: ${NAMES}`,
    ),
  ],
];

const own = (more: Json = {}) => ({ pk: S(OWN), ...more });
const put = (Item: Json) => ({ PutRequest: { Item } });
const remove = (Key: Json) => ({ DeleteRequest: { Key } });
const write = (RequestItems: Json, more: Json = {}): Json => ({ RequestItems, ...more });
const DONE = equals({ UnprocessedItems: {} });
const is = (Item: Json | undefined) =>
  ['GetItem', { TableName: 'tab', Key: own() }, equals(Item ? { Item } : {})] as const;
const pair = (sk: number) => ({ pk: S(OWN), sk: N(sk) });

const writes: readonly Row[] = [
  ['a put', write({ tab: [put(own({ n: N(1) }))] }), DONE, { after: [is(own({ n: N(1) }))] }],
  [
    'a delete',
    write({ tab: [remove(own())] }),
    DONE,
    { before: [['PutItem', { TableName: 'tab', Item: own() }]], after: [is(undefined)] },
  ],
  ['a delete of no item', write({ tab: [remove(own())] }), DONE],
  [
    'writes to two tables',
    write({ tab: [put(own())], pairs: [put(pair(1)), put(pair(2)), remove(pair(3))] }),
    DONE,
    { after: [is(own())] },
  ],
  ['25 writes', write({ pairs: Array.from({ length: 25 }, (_, i) => put(pair(i))) }), DONE],
  [
    'capacity, each item by itself',
    write(
      { pairs: [put(pair(1)), put({ ...pair(2), data: S('x'.repeat(1500)) }), remove(pair(3))] },
      { ReturnConsumedCapacity: 'TOTAL' },
    ),
    contains({ ConsumedCapacity: [{ TableName: 'pairs', CapacityUnits: 4 }] }),
  ],
  [
    'capacity in its parts',
    write({ tab: [put(own())] }, { ReturnConsumedCapacity: 'INDEXES' }),
    contains({
      ConsumedCapacity: [{ TableName: 'tab', CapacityUnits: 1, Table: { CapacityUnits: 1 } }],
    }),
  ],
];

const refusedWrites: readonly Row[] = [
  ['no tables', write({}), oneInvalid(unseen('RequestItems', AT_LEAST))],
  [
    '26 writes',
    write({ pairs: Array.from({ length: 26 }, (_, i) => put(pair(i))) }),
    oneInvalid(unseen('RequestItems.pairs.member', 'have length less than or equal to 25')),
  ],
  [
    'no writes',
    write({ tab: [] }),
    oneInvalid(unseen('RequestItems.tab.member', 'have length greater than or equal to 1')),
  ],
  [
    '26 writes to two tables',
    write({ pairs: Array.from({ length: 25 }, (_, i) => put(pair(i))), tab: [put(own())] }),
    invalid('Too many items requested for the BatchWriteItem call'),
    { source: 'observed' },
  ],
  [
    'an item twice',
    write({ tab: [put(own({ n: N(1) })), put(own({ n: N(2) }))] }),
    invalid(DUPLICATES),
    { after: [is(undefined)] },
  ],
  [
    'a put and a delete of one item',
    write({ tab: [put(own()), remove(own())] }),
    invalid(DUPLICATES),
  ],
  [
    'a request without write',
    write({ tab: [{}] }),
    invalid('Supplied WriteRequest must contain exactly one of PutRequest and DeleteRequest'),
    { source: 'observed' },
  ],
  [
    'a request with two writes',
    write({ tab: [{ ...put(own()), ...remove(own()) }] }),
    invalid('Supplied WriteRequest must contain exactly one of PutRequest and DeleteRequest'),
    { source: 'observed' },
  ],
  [
    'a missing table refuses all',
    write({ tab: [put(own())], missing: [put(own())] }),
    NOT_FOUND,
    { after: [is(undefined)] },
  ],
  [
    'a wrong key refuses all',
    write({ tab: [put(own())], pairs: [put(own())] }),
    invalid(MISMATCH),
    { after: [is(undefined)] },
  ],
  ['a key of a wrong type', write({ tab: [put({ pk: N(1) })] }), invalid(MISMATCH)],
  ['a list as key', write({ tab: [put({ pk: { L: [] } })] }), invalid(MISMATCH)],
  [
    'an empty key',
    write({ tab: [put({ pk: S('') })] }),
    invalid(
      'One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain an empty string value. Key: pk',
    ),
  ],
  ['a Key with something else', write({ tab: [remove(own({ n: N(1) }))] }), invalid(MISMATCH)],
  [
    'a wrong number',
    write({ missing: [put({ pk: N('abc') })] }),
    invalid('The parameter cannot be converted to a numeric value: abc'),
  ],
  [
    'no number',
    write({ missing: [put({ pk: N('') })] }),
    invalid('The parameter cannot be converted to a numeric value'),
  ],
  [
    'a string twice in a set',
    write({ missing: [put({ pk: { SS: ['b', 'a', 'b'] } })] }),
    invalid(`${INVALID}Input collection [b, a, b] contains duplicates.`),
  ],
  [
    'an empty set',
    write({ missing: [put({ pk: { SS: [] } })] }),
    invalid(`${INVALID}An string set  may not be empty`),
  ],
  [
    'an item of 409 601 bytes',
    write({ tab: [put(own({ data: S('x'.repeat(409_592)) }))] }),
    invalid('Item size has exceeded the maximum allowed size'),
  ],
  [
    'both enums',
    write(
      { 'bad!name': [put(own())] },
      { ReturnConsumedCapacity: 'x', ReturnItemCollectionMetrics: 'x' },
    ),
    manyInvalid(CAPACITY, METRICS),
  ],
];

export const batchGetItem: readonly Case[] = [
  ...cases('BatchGetItem', 'documented', reads),
  ...cases('BatchGetItem', 'captured', wrongReads),
];

export const batchWriteItem: readonly Case[] = [
  ...cases('BatchWriteItem', 'documented', writes),
  ...cases('BatchWriteItem', 'captured', refusedWrites),
];
