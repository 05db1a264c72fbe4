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
  oneInvalid,
  type Row,
  refuses,
  S,
} from './case.ts';
import {
  ARN,
  description,
  hash,
  made,
  NAME,
  PATTERN,
  provisioned,
  range,
  units,
} from './own-table.ts';
import { definitions, include, index, KEYS_ONLY, table } from './tables.ts';

/** Global secondary indexes in CreateTable, and UpdateTable of them. */

const INDEXES = 'GlobalSecondaryIndexes';
const EMOJI = '🎵';
const GSI = index('by-a', undefined, KEYS_ONLY, 'a');

/** A table with the keys `keys`, and the attributes that indexes need. */
const create = (keys: string, attributes: string, ...indexes: readonly Json[]): Json =>
  table(NAME, keys, {
    AttributeDefinitions: definitions(`${keys} ${attributes}`.trim()),
    [INDEXES]: indexes,
  });
const schema = (hashes: string, ranges = '') => ({
  ...GSI,
  KeySchema: [...hashes.split(' ').map(hash), ...ranges.split(' ').filter(Boolean).map(range)],
});

const created: readonly Row[] = [
  [
    'a table with global indexes',
    create('pk:S', 'a:S b:N', index('all', 'b', undefined, 'a'), GSI),
    description({
      AttributeDefinitions: definitions('pk:S a:S b:N'),
      [INDEXES]: [
        {
          IndexName: 'all',
          IndexStatus: 'CREATING',
          KeySchema: [hash('a'), range('b')],
          Projection: { ProjectionType: 'ALL' },
          ItemCount: 0,
          IndexSizeBytes: 0,
          IndexArn: `${ARN}/index/all`,
        },
        { IndexName: 'by-a', KeySchema: [hash('a')], Projection: KEYS_ONLY },
      ],
    }),
  ],
  [
    'an index on the keys of the table',
    create('pk:S sk:N', '', schema('sk', 'pk')),
    description({ [INDEXES]: [{ KeySchema: [hash('sk'), range('pk')] }] }),
  ],
  [
    'a key of four and four attributes',
    create('pk:S', 'a:S b:S c:S d:S e:N f:N g:N h:N', schema('a b c d', 'e f g h')),
    description({
      [INDEXES]: [
        { KeySchema: [...['a', 'b', 'c', 'd'].map(hash), ...['e', 'f', 'g', 'h'].map(range)] },
      ],
    }),
  ],
  [
    'the units of an index',
    { ...create('pk:S', 'a:S', { ...GSI, ...units(3, 4) }), ...provisioned },
    description({ [INDEXES]: [units(3, 4)] }),
  ],
];

const unfitKeys = `${INVALID}The KeySchema exceeds the maximum allowed number of`;
const refusedTables: readonly Row[] = [
  ['no indexes', create('pk:S', ''), invalid(`${INVALID}List of GlobalSecondaryIndexes is empty`)],
  [
    'INCLUDE without names',
    create('pk:S', 'a:S', { ...GSI, Projection: { ProjectionType: 'INCLUDE' } }),
    invalid(`${INVALID}ProjectionType is INCLUDE, but NonKeyAttributes is not specified`),
    { source: 'captured' },
  ],
  [
    'two indexes of one name',
    create('pk:S', 'a:S', GSI, GSI),
    invalid(`${INVALID}Duplicate index name: by-a`),
    { source: 'captured' },
  ],
  [
    'a local and a global index of one name',
    { ...create('pk:S sk:N', 'a:S', GSI), LocalSecondaryIndexes: [index('by-a', 'a')] },
    invalid(`${INVALID}Duplicate index name: by-a`),
  ],
  [
    '21 indexes',
    create(
      'pk:S',
      'a:S',
      ...Array.from({ length: 21 }, (_, i) => ({ ...GSI, IndexName: `by-${i}` })),
    ),
    invalid(`${INVALID}GlobalSecondaryIndex count exceeds the per-table limit of 20`),
  ],
  [
    'a key without definition',
    create('pk:S', '', GSI),
    invalid(
      `${INVALID}Some index key attributes are not defined in AttributeDefinitions. Keys: [a], AttributeDefinitions: [pk]`,
    ),
  ],
  [
    'a definition that no key uses',
    create('pk:S', 'a:S b:S', GSI),
    invalid(
      `${INVALID}Some AttributeDefinitions are not used. AttributeDefinitions: [pk, a, b], keys used: [pk, a]`,
    ),
  ],
  [
    'units on demand',
    create('pk:S', 'a:S', { ...GSI, ...units(1, 1) }),
    invalid(
      `${INVALID}ProvisionedThroughput should not be specified for index: by-a when BillingMode is PAY_PER_REQUEST`,
    ),
  ],
  [
    'no units in a provisioned table',
    { ...create('pk:S', 'a:S', GSI), ...provisioned },
    invalid(`${INVALID}ProvisionedThroughput is not specified for index: by-a`),
  ],
  [
    'five partition attributes',
    create('pk:S', 'a:S b:S c:S d:S e:S', schema('a b c d e')),
    invalid(`${unfitKeys} HASH key attributes`),
  ],
  [
    'five sort attributes',
    create('pk:S', 'a:S b:S c:S d:S e:S', schema('pk', 'a b c d e')),
    invalid(`${unfitKeys} RANGE key attributes`),
  ],
  [
    'a projected attribute twice',
    create('pk:S', 'a:S', { ...GSI, Projection: include('x', 'y', 'x') }),
    invalid(`${INVALID}Duplicate element in NonKeyAttributes: x`),
    { source: 'derived' },
  ],
  [
    '101 projected attributes in all indexes together',
    create(
      'pk:S',
      'a:S',
      ...[20, 20, 20, 20, 20, 1].map((count, i) => ({
        ...GSI,
        IndexName: `by-${i}`,
        Projection: include(...Array.from({ length: count }, (_, j) => `x${j}`)),
      })),
    ),
    invalid(/^One or more parameter values were invalid: .*100$/),
    { source: 'documented' },
  ],
  [
    'a key with a name of 256 bytes',
    create('pk:S', `${'a'.repeat(256)}:S`, schema('a'.repeat(256))),
    invalid(/Member must have length less than or equal to 255/),
    { source: 'documented' },
  ],
  [
    'a partition attribute after a sort attribute',
    create('pk:S', 'a:S b:S c:S', {
      ...GSI,
      KeySchema: [hash('a'), range('b'), hash('c')],
    }),
    invalid(`${INVALID}All HASH key attributes must precede RANGE key attributes in the KeySchema`),
    { source: 'documented' },
  ],
  [
    'a name of 128 emoji',
    create('pk:S', 'a:S', { ...GSI, IndexName: EMOJI.repeat(128) }),
    oneInvalid(member(EMOJI.repeat(128), 'globalSecondaryIndexes.1.member.indexName', PATTERN)),
    { source: 'captured' },
  ],
  [
    'short names of both kinds, the global one first',
    {
      TableName: NAME,
      LocalSecondaryIndexes: [index('l1', 'a')],
      ...create('pk:S sk:N', 'a:S', { ...GSI, IndexName: 'g1' }),
    },
    manyInvalid(
      member(
        'g1',
        'globalSecondaryIndexes.1.member.indexName',
        'have length greater than or equal to 3',
      ),
      member(
        'l1',
        'localSecondaryIndexes.1.member.indexName',
        'have length greater than or equal to 3',
      ),
    ),
    { source: 'captured' },
  ],
];

const change = (updates: readonly Json[], more: Json = {}): Json => ({
  TableName: NAME,
  GlobalSecondaryIndexUpdates: updates,
  ...more,
});
const add = (more: Json = {}, attributes = 'a:S') =>
  change([{ Create: { ...GSI, ...more } }], { AttributeDefinitions: definitions(attributes) });
const drop = (IndexName = 'by-a') => change([{ Delete: { IndexName } }]);

const plain = { before: [made()] };
const indexed = { before: [['CreateTable', create('pk:S', 'a:S', GSI)] as const] };
const shared = {
  before: [
    [
      'CreateTable',
      {
        ...create('pk:S sk:S', 'a:S b:S', index('by-a', 'a')),
        LocalSecondaryIndexes: [index('by-b', 'b')],
      },
    ] as const,
  ],
};
const units56 = { ...create('pk:S', 'a:S', { ...GSI, ...units(5, 6) }), ...provisioned };
const withUnits = { before: [['CreateTable', units56] as const] };

/** What DescribeTable says in the end. */
const then = (members: Json) => ({
  isEventual: true,
  after: [['DescribeTable', { TableName: NAME }, contains({ Table: members })] as const],
});
const active = (...indexes: readonly Json[]) =>
  then({
    TableStatus: 'ACTIVE',
    [INDEXES]: indexes.map((one) => ({ IndexStatus: 'ACTIVE', ...one })),
  });
const ITEM = { pk: S('x'), a: S('y'), n: N(1) };
const found = (Items: readonly Json[]) => ({
  isEventual: true,
  after: [
    [
      'Query',
      {
        TableName: NAME,
        IndexName: 'by-a',
        KeyConditionExpression: 'a = :a',
        ExpressionAttributeValues: { ':a': S('y') },
      },
      equals({ Items, Count: Items.length, ScannedCount: Items.length }),
    ] as const,
  ],
});

const changed: readonly Row[] = [
  [
    'a new index is CREATING',
    add(),
    description({
      TableStatus: 'UPDATING',
      [INDEXES]: [{ IndexName: 'by-a', IndexStatus: 'CREATING' }],
    }),
    { ...plain, ...active({ IndexName: 'by-a', KeySchema: [hash('a')], Projection: KEYS_ONLY }) },
  ],
  [
    'a new index with two keys and INCLUDE',
    add({ KeySchema: [hash('a'), range('b')], Projection: include('x', 'y') }, 'a:S b:N'),
    description({ AttributeDefinitions: definitions('pk:S a:S b:N') }),
    { ...plain, ...active({ KeySchema: [hash('a'), range('b')], Projection: include('x', 'y') }) },
  ],
  [
    'a new index has the items that were there',
    add({ Projection: { ProjectionType: 'ALL' } }),
    description({ TableName: NAME }),
    { before: [made(), ['PutItem', { TableName: NAME, Item: ITEM }]], ...found([ITEM]) },
  ],
  [
    'a new index leaves out items with a wrong type',
    add({}, 'a:N'),
    description({ TableName: NAME }),
    { before: [made(), ['PutItem', { TableName: NAME, Item: ITEM }]], ...active({ ItemCount: 0 }) },
  ],
  [
    'a second index merges the definitions',
    add({ IndexName: 'by-b', KeySchema: [hash('b')] }, 'b:N'),
    description({ AttributeDefinitions: definitions('pk:S a:S b:N') }),
    { ...indexed, ...active({ IndexName: 'by-a' }, { IndexName: 'by-b' }) },
  ],
  [
    'a known key keeps its type',
    add({}, 'pk:N a:S'),
    description({ AttributeDefinitions: definitions('pk:S a:S') }),
    plain,
  ],
  [
    'an attribute defined twice',
    add({}, 'a:S a:N'),
    invalid('Attribute Name is duplicated: a'),
    plain,
  ],
  [
    'a known key cannot have another type in an index',
    add({ KeySchema: [hash('a'), range('pk')] }, 'pk:N a:S'),
    invalid(
      'One or more parameter values were invalid: Attributes cannot be redefined. Attribute: pk, existing type: S, new type: N',
    ),
    plain,
  ],
  [
    'a definition that no key uses is dropped',
    add({}, 'a:S unused:S'),
    description({ AttributeDefinitions: definitions('pk:S a:S') }),
    plain,
  ],
  [
    'a deleted index is DELETING, and its definition goes',
    drop(),
    description({ TableStatus: 'UPDATING', [INDEXES]: [{ IndexStatus: 'DELETING' }] }),
    { ...indexed, ...then({ TableStatus: 'ACTIVE', AttributeDefinitions: definitions('pk:S') }) },
  ],
  [
    'definitions that something else uses stay',
    drop(),
    description({ TableName: NAME }),
    { ...shared, ...then({ AttributeDefinitions: definitions('pk:S sk:S b:S') }) },
  ],
  [
    'new units of an index',
    change([{ Update: { IndexName: 'by-a', ...units(7, 8) } }]),
    description({ TableStatus: 'UPDATING' }),
    { ...withUnits, ...active(units(7, 8)) },
  ],
  [
    'a maximum of an index',
    change([{ Update: { IndexName: 'by-a', OnDemandThroughput: { MaxReadRequestUnits: 9 } } }]),
    description({ TableName: NAME }),
    {
      ...indexed,
      ...active({ OnDemandThroughput: { MaxReadRequestUnits: 9, MaxWriteRequestUnits: -1 } }),
    },
  ],
  [
    'a switch to provisioned has units for each index',
    change([{ Update: { IndexName: 'by-a', ...units(7, 8) } }], provisioned),
    description({ TableName: NAME }),
    { ...indexed, ...active(units(7, 8)) },
  ],
  [
    'a switch to on demand clears them',
    { TableName: NAME, BillingMode: 'PAY_PER_REQUEST' },
    description({ TableName: NAME }),
    { ...withUnits, ...active(units(0, 0)) },
  ],
];

const LIMIT = refuses(
  'LimitExceededException',
  'Subscriber limit exceeded: Only 1 online index can be created or deleted simultaneously per table',
);
const ONE_OF = `${INVALID}One of GlobalSecondaryIndexUpdate.Update, GlobalSecondaryIndexUpdate.Create, GlobalSecondaryIndexUpdate.Delete must not be null`;
const AT = 'globalSecondaryIndexUpdates.1.member';

const refused: readonly Row[] = [
  [
    'an index without definition of its key',
    add({}, 'b:S'),
    invalid(/^One or more parameter values were invalid: .*Keys: \[a\]/),
    plain,
  ],
  [
    'no definitions at all',
    change([{ Create: GSI }]),
    invalid(`${INVALID}AttributeDefinitions is not specified for index: by-a`),
    plain,
  ],
  [
    'a key that only the table defines',
    add({ KeySchema: [hash('pk'), range('a')] }),
    invalid(/Keys: \[pk, a\], AttributeDefinitions: \[a\]/),
    { ...plain, source: 'captured' },
  ],
  [
    'a second index of one name',
    add(),
    invalid('Attempting to create an index which already exists'),
    indexed,
  ],
  [
    'the end of a missing index',
    drop('none'),
    refuses(
      'ResourceNotFoundException',
      `Requested resource not found: Index none for table ${NAME}`,
    ),
    plain,
  ],
  ['the end of a local index', drop('by-b'), invalid(/by-b$/), { ...shared, source: 'derived' }],
  ['an empty change', change([{}]), invalid(ONE_OF), plain],
  [
    'an empty list of changes',
    change([]),
    invalid(/^At least one of ProvisionedThroughput, BillingMode/),
    plain,
  ],
  [
    'one index twice',
    change([{ Delete: { IndexName: 'by-a' } }, { Delete: { IndexName: 'by-a' } }]),
    invalid(
      `${INVALID}Only one global secondary index update per index is allowed simultaneously. Index: by-a`,
    ),
    indexed,
  ],
  [
    'two indexes at once',
    change([{ Delete: { IndexName: 'by-a' } }, { Delete: { IndexName: 'by-b' } }]),
    LIMIT,
    { ...indexed, isRaw: true },
  ],
  [
    'a new index and protection',
    { ...add(), DeletionProtectionEnabled: true },
    invalid(`${INVALID}DeletionProtection modification must be the only operation in the request`),
    plain,
  ],
  [
    'an Update without a name',
    change([{ Update: units(1, 1) }]),
    oneInvalid(missing(`${AT}.update.indexName`)),
    { source: 'documented' },
  ],
  [
    'a short name',
    drop('ab'),
    oneInvalid(member('ab', `${AT}.delete.indexName`, 'have length greater than or equal to 3')),
  ],
  [
    'a name of 128 emoji',
    add({ IndexName: EMOJI.repeat(128) }),
    oneInvalid(member(EMOJI.repeat(128), `${AT}.create.indexName`, PATTERN)),
    { source: 'captured' },
  ],
  [
    'a missing table',
    { ...drop(), TableName: 'missing' },
    refuses('ResourceNotFoundException', 'Requested resource not found: Table: missing not found'),
  ],
  [
    'units of an index on demand',
    change([{ Update: { IndexName: 'by-a', ...units(1, 1) } }]),
    invalid(/^One or more parameter values were invalid: /),
    { ...indexed, source: 'documented' },
  ],
  [
    'a switch to provisioned without units for an index',
    { TableName: NAME, ...provisioned },
    invalid(`${INVALID}ProvisionedThroughput must be specified for index: by-a`),
    { ...indexed, source: 'documented' },
  ],
];

export const indexChanges: readonly Case[] = [
  ...cases('CreateTable', 'documented', created),
  ...cases('CreateTable', 'observed', refusedTables),
  ...cases('UpdateTable', 'captured', changed),
  ...cases('UpdateTable', 'observed', refused),
];
