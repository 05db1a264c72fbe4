// The requests of every-operation.process.test.ts that cost capacity units. The prices are worked out from DynamoDB's rules, and not taken
// from the product.
import { type Json, S } from '../../api/dynamodb/helpers.ts';
import { numbers, vectorIndex, vectorTable } from '../../support/vectors.ts';

export interface PricedCase {
  readonly name: string;
  readonly body: Json | ((scene: Scene) => Promise<Json>);
  readonly read?: number;
  readonly write?: number;
  /** The name of the error, if the request fails. */
  readonly error?: string;
  /** Set if the request takes nothing from the throughput of its table. */
  readonly sparesTable?: true;
}

export interface Scene {
  /** Sends a request as the caller that is being tested. */
  asCaller(operation: string, body: object): Promise<unknown>;
  /** An iterator before one record of 10 KB. */
  iterator(): Promise<string>;
  /** A period of the archive in which one item of 10 KB was put. */
  period(): Promise<Json>;
}

const TableName = 'tab';
const schema = (...names: string[]) =>
  names.map((AttributeName, i) => ({ AttributeName, KeyType: i === 0 ? 'HASH' : 'RANGE' }));
const keysOnly = (IndexName: string, ...names: string[]) => ({
  IndexName,
  KeySchema: schema(...names),
  Projection: { ProjectionType: 'KEYS_ONLY' },
});

export const TABLES = [
  {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: schema('pk', 'sk'),
    AttributeDefinitions: ['pk', 'sk', 'open'].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    GlobalSecondaryIndexes: [keysOnly('global', 'open')],
    LocalSecondaryIndexes: [keysOnly('local', 'pk', 'open')],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
  },
  vectorTable('vectors', [vectorIndex('near')]),
];

const keyOf = (sk: string, pk = 'p') => ({ pk: S(pk), sk: S(sk) });
/** An item that costs `kb` units to write. */
export const itemOf = (sk: string, kb: number, pk = 'p') => ({
  ...keyOf(sk, pk),
  text: S('x'.repeat(kb * 1024 - 100)),
});

/** The items that are put before each case: 10 write or 3 read units, 20 or 5 with an entry in each index, and 1 or 1. */
export const ITEMS = [
  { TableName, Item: itemOf('a', 10) },
  { TableName, Item: { ...itemOf('b', 20), open: S('o') } },
  { TableName, Item: itemOf('c', 1) },
  {
    TableName: 'vectors',
    Item: { id: S('a'), v: { L: numbers(1, 2) }, text: S('x'.repeat(10_000)) },
  },
];
/** More than a transaction may read. They are put once. */
export const LARGE_ITEMS = Array.from({ length: 16 }, (_, i) => itemOf(`${i}`, 390, 'large'));

const at = (sk: string, pk?: string) => ({ TableName, Key: keyOf(sk, pk) });
const put = (sk: string, kb: number) => ({ TableName, Item: itemOf(sk, kb) });
const NEVER = { ConditionExpression: 'attribute_exists(nothing)' };
const RETURNED = { ...NEVER, ReturnValuesOnConditionCheckFailure: 'ALL_OLD' };
const FAILED = { error: 'ConditionalCheckFailedException' };
const CANCELLED = { error: 'TransactionCanceledException' };
const INVALID = { error: 'ValidationException' };
const QUERY = {
  TableName,
  KeyConditionExpression: 'pk = :p',
  ExpressionAttributeValues: { ':p': S('p') },
  ConsistentRead: true,
};

const where = (sk: string) => `WHERE pk = 'p' AND sk = '${sk}'`;
const select = (sk: string) => ({ Statement: `SELECT * FROM tab ${where(sk)}` });
const update = (sk: string, more = '') => ({
  Statement: `UPDATE tab SET n = 1 ${where(sk)} ${more}`,
});
const transaction = (...TransactItems: object[]) => ({ TransactItems });
let tokens = 0;

/** Commits the first transaction, and gives the second one the same token. */
const after = (first: Json, second: Json) => async (scene: Scene) => {
  const token = { ClientRequestToken: `token-${tokens++}`, ReturnConsumedCapacity: 'TOTAL' };
  await scene.asCaller('TransactWriteItems', { ...first, ...token });
  return { ...second, ...token };
};

export const PRICED: Readonly<Record<string, readonly PricedCase[]>> = {
  GetItem: [
    { name: 'an item', body: at('a'), read: 1.5 },
    { name: 'no item', body: { ...at('none'), ConsistentRead: true }, read: 1 },
  ],
  BatchGetItem: [
    {
      name: 'each item by itself',
      body: { RequestItems: { tab: { Keys: ['a', 'b', 'none'].map((sk) => keyOf(sk)) } } },
      read: 4.5,
    },
  ],
  Query: [
    {
      name: 'a filter that leaves nothing',
      body: { ...QUERY, FilterExpression: 'attribute_exists(nothing)' },
      read: 8,
    },
    {
      name: 'a local index that fetches',
      body: { ...QUERY, IndexName: 'local', Select: 'ALL_ATTRIBUTES' },
      read: 6,
    },
  ],
  FlotillaQueryIndex: [{ name: 'a local index', body: { ...QUERY, IndexName: 'local' }, read: 1 }],
  Scan: [
    {
      name: 'a global index, of four partitions',
      body: { TableName, IndexName: 'global' },
      read: 2,
    },
  ],
  SearchVectors: [
    {
      name: 'one hit',
      body: { TableName: 'vectors', IndexName: 'near', SearchVector: numbers(1, 2), TopK: 1 },
      read: 1.5,
      sparesTable: true,
    },
  ],
  GetRecords: [
    {
      name: 'one record',
      body: async (scene) => ({ ShardIterator: await scene.iterator() }),
      read: 1.5,
      sparesTable: true,
    },
  ],
  FlotillaListChanges: [
    { name: 'one change', body: (scene) => scene.period(), read: 1.5, sparesTable: true },
  ],
  PutItem: [
    {
      name: 'an item that leaves both indexes',
      body: { ...put('b', 1), ReturnItemCollectionMetrics: 'SIZE' },
      write: 22,
    },
    { name: 'a failed condition', body: { ...put('a', 1), ...NEVER }, write: 10, ...FAILED },
    {
      name: 'a failed condition that returns the item',
      body: { ...put('b', 1), ...RETURNED },
      write: 20,
      ...FAILED,
    },
    {
      name: 'a failed condition with a large item',
      body: { ...put('none', 390), ...NEVER },
      write: 390,
      ...FAILED,
    },
  ],
  UpdateItem: [
    { name: 'an item', body: { ...at('a'), UpdateExpression: 'SET n = pk' }, write: 10 },
    {
      name: 'a failed condition',
      body: { ...at('a'), UpdateExpression: 'SET n = pk', ...NEVER },
      write: 10,
      ...FAILED,
    },
    {
      name: 'an update that is impossible',
      body: { ...at('a'), UpdateExpression: 'SET n = nothing' },
      write: 10,
      ...INVALID,
    },
  ],
  DeleteItem: [
    { name: 'an item', body: at('a'), write: 10 },
    { name: 'a failed condition', body: { ...at('b'), ...NEVER }, write: 20, ...FAILED },
  ],
  FlotillaReplaceItem: [
    { name: 'the expected item', body: { ...at('a'), ExpectedItem: itemOf('a', 10) }, write: 10 },
    { name: 'another item', body: at('b'), write: 20, ...FAILED },
  ],
  BatchWriteItem: [
    {
      name: 'a put and a delete',
      body: {
        RequestItems: {
          tab: [{ PutRequest: { Item: itemOf('c', 3) } }, { DeleteRequest: { Key: keyOf('b') } }],
        },
      },
      write: 25,
    },
    {
      name: 'a body that is read in turns',
      body: {
        RequestItems: { tab: ['a', 'c'].map((sk) => ({ PutRequest: { Item: itemOf(sk, 300) } })) },
      },
      write: 600,
    },
  ],
  TransactGetItems: [
    { name: 'two items', body: transaction({ Get: at('a') }, { Get: at('none') }), read: 8 },
    {
      name: 'more than 4 MB',
      body: transaction(...LARGE_ITEMS.map(({ sk }) => ({ Get: at(sk.S, 'large') }))),
      read: 2048,
      ...INVALID,
    },
  ],
  TransactWriteItems: [
    { name: 'two items', body: transaction({ Put: put('c', 2) }, { Delete: at('b') }), write: 46 },
    {
      name: 'a cancellation',
      body: transaction(
        { Put: put('c', 2) },
        { Delete: at('b') },
        { ConditionCheck: { ...at('a'), ...NEVER } },
      ),
      write: 64,
      ...CANCELLED,
    },
    {
      name: 'a large cancellation',
      body: transaction({ Put: put('c', 300) }, { Put: { ...put('a', 300), ...NEVER } }),
      write: 1200,
      ...CANCELLED,
    },
    {
      name: 'a replay',
      body: after(transaction({ Put: put('a', 10) }), transaction({ Put: put('a', 10) })),
      read: 6,
    },
    {
      name: 'a token with other parameters',
      body: after(transaction({ Put: put('c', 1) }), transaction({ Put: put('c', 7) })),
      write: 14,
      error: 'IdempotentParameterMismatchException',
    },
  ],
  ExecuteStatement: [
    {
      name: 'several ranges',
      body: { Statement: "SELECT * FROM tab WHERE pk IN ['p', 'q', 'r', 's']" },
      read: 5.5,
    },
    { name: 'an update', body: update('a'), write: 10 },
    { name: 'a failed condition', body: update('b', 'AND n = 2'), write: 20, ...FAILED },
    {
      name: 'a duplicate',
      body: { Statement: "INSERT INTO tab VALUE {'pk': 'p', 'sk': 'a'}" },
      write: 10,
      error: 'DuplicateItemException',
    },
  ],
  BatchExecuteStatement: [
    { name: 'reads', body: { Statements: [select('a'), select('b')] }, read: 4 },
    {
      name: 'writes of which one fails',
      body: { Statements: [update('a'), update('b', 'AND n = 2')] },
      write: 30,
    },
  ],
  ExecuteTransaction: [
    { name: 'reads', body: { TransactStatements: [select('a'), select('b')] }, read: 16 },
    { name: 'writes', body: { TransactStatements: [update('a'), update('c')] }, write: 22 },
    {
      name: 'a cancellation',
      body: { TransactStatements: [update('a'), update('b', 'AND n = 2')] },
      write: 60,
      ...CANCELLED,
    },
  ],
};
