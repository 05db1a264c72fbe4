import { beforeEach, describe, expect, test } from 'vitest';
import { type Json, N, S, TestApi, tableOf } from './helpers.ts';

const definition = (AttributeName: string, AttributeType = 'S') => ({
  AttributeName,
  AttributeType,
});
const hash = (AttributeName: string) => ({ AttributeName, KeyType: 'HASH' });
const range = (AttributeName: string) => ({ AttributeName, KeyType: 'RANGE' });

test('a table goes through its life', async () => {
  const api = new TestApi();
  api.database.slowTables = true;
  const created = await api.ok('CreateTable', {
    TableName: 'tab',
    AttributeDefinitions: [definition('pk'), definition('sk', 'N')],
    KeySchema: [hash('pk'), range('sk')],
    ProvisionedThroughput: { ReadCapacityUnits: 5, WriteCapacityUnits: 6 },
    TableClass: 'STANDARD_INFREQUENT_ACCESS',
    Tags: [{ Key: 'a', Value: 'b' }],
    SSESpecification: { Enabled: true },
    StreamSpecification: { StreamEnabled: false },
  });
  const description = {
    AttributeDefinitions: [definition('pk'), definition('sk', 'N')],
    KeySchema: [hash('pk'), range('sk')],
    CreationDateTime: 1_700_000_000.001,
    TableName: 'tab',
    TableStatus: 'CREATING',
    ProvisionedThroughput: {
      NumberOfDecreasesToday: 0,
      ReadCapacityUnits: 5,
      WriteCapacityUnits: 6,
    },
    TableSizeBytes: 0,
    ItemCount: 0,
    TableArn: 'arn:aws:dynamodb:local:000000000000:table/tab',
    TableId: '00000000-0000-4000-8000-000000000001',
    TableClassSummary: { TableClass: 'STANDARD_INFREQUENT_ACCESS' },
    DeletionProtectionEnabled: false,
    SSEDescription: {
      Status: 'ENABLED',
      SSEType: 'KMS',
      KMSMasterKeyArn: 'arn:aws:kms:local:000000000000:alias/aws/dynamodb',
    },
    WarmThroughput: { ReadUnitsPerSecond: 5, WriteUnitsPerSecond: 6, Status: 'UPDATING' },
  };
  expect(created).toEqual({ TableDescription: description });

  const key = { TableName: 'tab', Key: { pk: S('a'), sk: N(1) } };
  expect(await api.error('GetItem', key)).toBe(
    'ResourceNotFoundException: Requested resource not found',
  );
  expect(await api.ok('DescribeTable', { TableName: 'tab' })).toEqual({ Table: description });
  expect(await api.error('DeleteTable', { TableName: 'tab' })).toBe(
    'ResourceInUseException: Attempt to change a resource which is still in use: Table is being created: tab',
  );
  expect(await api.error('CreateTable', tableOf('tab', 'pk:S'))).toBe(
    'ResourceInUseException: Table already exists: tab',
  );

  api.database.settle();
  await api.put('tab', { pk: S('a'), sk: N(1), text: S('four') });
  expect(await api.ok('DescribeTable', { TableName: 'tab' })).toMatchObject({
    Table: { TableStatus: 'ACTIVE', ItemCount: 1, TableSizeBytes: 2 + 1 + 2 + 2 + 4 + 4 },
  });
  expect(await api.ok('ListTagsOfResource', { ResourceArn: description.TableArn })).toEqual({
    Tags: [{ Key: 'a', Value: 'b' }],
  });

  const deleted = await api.ok('DeleteTable', { TableName: description.TableArn });
  expect(deleted).toMatchObject({
    TableDescription: { TableName: 'tab', TableStatus: 'DELETING' },
  });
  for (const left of ['KeySchema', 'AttributeDefinitions', 'CreationDateTime']) {
    expect(deleted['TableDescription']).not.toHaveProperty(left);
  }
  expect(await api.error('DeleteTable', { TableName: 'tab' })).toBe(
    'ResourceInUseException: Attempt to change a resource which is still in use: Table is being deleted: tab',
  );
  api.database.settle();
  for (const operation of ['DescribeTable', 'DeleteTable']) {
    expect(await api.error(operation, { TableName: 'tab' })).toBe(
      'ResourceNotFoundException: Requested resource not found: Table: tab not found',
    );
  }
});

describe('[DB45] UpdateTable', () => {
  let api: TestApi;
  const units = (read: number, write: number) => ({
    ProvisionedThroughput: { ReadCapacityUnits: read, WriteCapacityUnits: write },
  });
  const update = (change: object) => ({ TableName: 'tab', ...change });
  const described = async () =>
    (await api.ok('DescribeTable', { TableName: 'tab' }))['Table'] as Record<string, unknown>;

  beforeEach(async () => {
    api = new TestApi();
    await api.ok('CreateTable', tableOf('tab', 'pk:S'));
  });

  test('switches the billing mode in both directions', async () => {
    const { TableDescription } = await api.ok(
      'UpdateTable',
      update({ BillingMode: 'PROVISIONED', ...units(5, 6) }),
    );
    expect(TableDescription).toMatchObject({ TableStatus: 'UPDATING' });
    const provisioned = await described();
    expect(provisioned).toMatchObject({ TableStatus: 'ACTIVE', ...units(5, 6) });
    expect(provisioned).toMatchObject({ BillingModeSummary: { BillingMode: 'PROVISIONED' } });
    expect(await api.invalid('UpdateTable', update(units(5, 6)))).toMatch(
      /will not change.*Current ReadCapacityUnits provisioned for the table: 5/,
    );
    await api.ok('UpdateTable', update(units(7, 6)));
    expect(await described()).toMatchObject(units(7, 6));
    await api.ok('UpdateTable', update({ BillingMode: 'PAY_PER_REQUEST' }));
    expect(await described()).toMatchObject({
      ...units(0, 0),
      BillingModeSummary: { BillingMode: 'PAY_PER_REQUEST' },
    });
  });

  test('[DB51] merges the maximum of an on-demand table, and clears it with the switch', async () => {
    const maximum = (change: object) => update({ OnDemandThroughput: change });
    await api.ok('UpdateTable', maximum({ MaxReadRequestUnits: 10 }));
    await api.ok('UpdateTable', maximum({ MaxWriteRequestUnits: 20 }));
    expect(await described()).toMatchObject({
      OnDemandThroughput: { MaxReadRequestUnits: 10, MaxWriteRequestUnits: 20 },
    });
    await api.ok('UpdateTable', maximum({ MaxReadRequestUnits: -1 }));
    expect(await described()).toMatchObject({
      OnDemandThroughput: { MaxReadRequestUnits: -1, MaxWriteRequestUnits: 20 },
    });
    await api.ok('UpdateTable', update({ BillingMode: 'PROVISIONED', ...units(1, 1) }));
    expect(await described()).not.toHaveProperty('OnDemandThroughput');
    expect(await api.invalid('UpdateTable', maximum({ MaxReadRequestUnits: 1 }))).toMatch(
      /when BillingMode is PROVISIONED/,
    );
  });

  test('names only what the request changes, so that requests at one time do not undo each other', async () => {
    const altered: object[] = [];
    const { alterTable } = api.database;
    api.database.alterTable = (table, set, clear) => {
      altered.push(set);
      return alterTable.call(api.database, table, set, clear);
    };
    await api.ok('UpdateTable', update({ DeletionProtectionEnabled: true }));
    await api.ok('UpdateTable', update({ DeletionProtectionEnabled: false }));
    expect(altered).toEqual([{ deletionProtection: true }, { deletionProtection: false }]);
  });

  test('keeps and shows the specification of a stream', async () => {
    const stream = (change: object) => update({ StreamSpecification: change });
    const on = { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' };
    await api.ok('UpdateTable', stream(on));
    expect(await described()).toMatchObject({ StreamSpecification: on });
    expect(await api.invalid('UpdateTable', stream(on))).toBe(
      'Table already has an enabled stream: TableName: tab',
    );
    await api.ok('UpdateTable', stream({ StreamEnabled: false }));
    expect(await described()).not.toHaveProperty('StreamSpecification');

    await api.ok('CreateTable', { ...tableOf('other', 'pk:S'), StreamSpecification: on });
    expect((await api.ok('DescribeTable', { TableName: 'other' }))['Table']).toMatchObject({
      StreamSpecification: on,
    });
  });

  test('changes protection, class and encryption, and nothing else with them', async () => {
    await api.ok('UpdateTable', update({ DeletionProtectionEnabled: true }));
    await api.ok('UpdateTable', update({ TableClass: 'STANDARD_INFREQUENT_ACCESS' }));
    await api.ok('UpdateTable', update({ SSESpecification: { Enabled: true } }));
    expect(await described()).toMatchObject({
      DeletionProtectionEnabled: true,
      TableClassSummary: { TableClass: 'STANDARD_INFREQUENT_ACCESS' },
      SSEDescription: { Status: 'ENABLED' },
      BillingModeSummary: { BillingMode: 'PAY_PER_REQUEST' },
    });
    await api.ok('UpdateTable', update({ SSESpecification: { Enabled: false } }));
    expect(await described()).not.toHaveProperty('SSEDescription');
  });

  test.each<[string, object, RegExp]>([
    ['nothing', {}, /^At least one of ProvisionedThroughput, BillingMode, /],
    ['an empty list of indexes', { GlobalSecondaryIndexUpdates: [] }, /^At least one of /],
    [
      'a change of no index',
      { GlobalSecondaryIndexUpdates: [{}] },
      /GlobalSecondaryIndexUpdate.Delete must not be null$/,
    ],
    [
      'a stream without a view',
      { StreamSpecification: { StreamEnabled: true } },
      /If stream is being enabled then UpdateViewType is required$/,
    ],
    [
      'the end of a stream with a view',
      { StreamSpecification: { StreamEnabled: false, StreamViewType: 'KEYS_ONLY' } },
      /If stream is being disabled, then UpdateViewType must not be specified$/,
    ],
    [
      'the end of no stream',
      { StreamSpecification: { StreamEnabled: false } },
      /^Table has no stream to disable: TableName: tab$/,
    ],
    ['units on demand', units(1, 1), /when BillingMode is PAY_PER_REQUEST/],
    ['no units', { BillingMode: 'PROVISIONED' }, /ProvisionedThroughput must be specified/],
    [
      'a class with something else',
      { TableClass: 'STANDARD', DeletionProtectionEnabled: true },
      /TableClass modification must be the only operation/,
    ],
  ])('refuses %s', async (_, change, message) => {
    expect(await api.invalid('UpdateTable', update(change))).toMatch(message);
  });

  test('of a table that is not there says so', async () => {
    const other = { TableName: 'none', DeletionProtectionEnabled: true };
    expect(await api.error('UpdateTable', other)).toMatch(/^ResourceNotFoundException/);
  });
});

test('[DB48] tags are set and removed, and the answer has no body', async () => {
  const api = new TestApi();
  await api.ok('CreateTable', { ...tableOf('tab', 'pk:S'), Tags: [{ Key: 'a', Value: '1' }] });
  const ResourceArn = 'arn:aws:dynamodb:local:000000000000:table/tab';
  const Tags = [
    { Key: 'a', Value: '2' },
    { Key: 'b', Value: '' },
  ];
  expect(await api.ok('TagResource', { ResourceArn, Tags })).toEqual({});
  expect(await api.ok('ListTagsOfResource', { ResourceArn })).toEqual({ Tags });
  expect(await api.ok('UntagResource', { ResourceArn, TagKeys: ['a', 'none'] })).toEqual({});
  expect(await api.ok('ListTagsOfResource', { ResourceArn })).toEqual({ Tags: [Tags[1]] });

  const twice = [Tags[0], Tags[0]];
  expect(await api.invalid('TagResource', { ResourceArn, Tags: twice })).toMatch(
    /Duplicate Tag Key found a/,
  );
  const reserved = [{ Key: 'aws:x', Value: '' }];
  expect(await api.invalid('TagResource', { ResourceArn, Tags: reserved })).toMatch(/aws:/);
  expect(
    await api.error('UntagResource', { ResourceArn: `${ResourceArn}2`, TagKeys: ['a'] }),
  ).toMatch(/^ResourceNotFoundException/);
});

test('[DB48] a protected table is not deleted', async () => {
  const api = new TestApi();
  await api.ok('CreateTable', { ...tableOf('tab', 'pk:S'), DeletionProtectionEnabled: true });
  expect(await api.invalid('DeleteTable', { TableName: 'tab' })).toMatch(
    /protected against deletion/,
  );
  expect(await api.ok('DescribeTable', { TableName: 'tab' })).toMatchObject({
    Table: {
      DeletionProtectionEnabled: true,
      BillingModeSummary: { BillingMode: 'PAY_PER_REQUEST' },
    },
  });
});

test.each<[string, Json, Json]>([
  [
    'nothing said',
    {},
    {
      WarmThroughput: { ReadUnitsPerSecond: 12_000, WriteUnitsPerSecond: 4_000, Status: 'ACTIVE' },
    },
  ],
  [
    'warm throughput',
    { WarmThroughput: { ReadUnitsPerSecond: 15_000 } },
    {
      WarmThroughput: { ReadUnitsPerSecond: 15_000, WriteUnitsPerSecond: 4_000, Status: 'ACTIVE' },
    },
  ],
  [
    'a maximum',
    { OnDemandThroughput: { MaxReadRequestUnits: 10, MaxWriteRequestUnits: 20 } },
    { OnDemandThroughput: { MaxReadRequestUnits: 10, MaxWriteRequestUnits: 20 } },
  ],
  [
    'a maximum for writes',
    { OnDemandThroughput: { MaxWriteRequestUnits: 20 } },
    { OnDemandThroughput: { MaxReadRequestUnits: -1, MaxWriteRequestUnits: 20 } },
  ],
  [
    'no maximum',
    { OnDemandThroughput: { MaxReadRequestUnits: -1, MaxWriteRequestUnits: -1 } },
    { OnDemandThroughput: undefined },
  ],
  [
    'the usual class',
    { TableClass: 'STANDARD' },
    { TableClassSummary: { TableClass: 'STANDARD' } },
  ],
  ['no encryption', { SSESpecification: { Enabled: false } }, { SSEDescription: undefined }],
  [
    'a key by its id',
    { SSESpecification: { Enabled: true, KMSMasterKeyId: '1234-ab' } },
    {
      SSEDescription: {
        Status: 'ENABLED',
        SSEType: 'KMS',
        KMSMasterKeyArn: 'arn:aws:kms:local:000000000000:key/1234-ab',
      },
    },
  ],
  [
    'a key by its ARN',
    {
      SSESpecification: {
        Enabled: true,
        SSEType: 'KMS',
        KMSMasterKeyId: 'arn:aws:kms:eu-west-2:1:key/k',
      },
    },
    { SSEDescription: { KMSMasterKeyArn: 'arn:aws:kms:eu-west-2:1:key/k' } },
  ],
])('[DB53] what CreateTable accepts is shown: %s', async (_name, asked, shown) => {
  const api = new TestApi();
  await api.ok('CreateTable', { ...tableOf('tab', 'pk:S'), ...asked });
  const { Table: table } = await api.ok('DescribeTable', { TableName: 'tab' });
  expect({
    ...Object.fromEntries(Object.keys(shown).map((name) => [name, undefined])),
    ...(table as Json),
  }).toMatchObject(shown);
});

test('[DB53] a table of an earlier build, which kept less of it, is described', async () => {
  const api = new TestApi();
  const created = await api.database.createTable({
    name: 'old',
    partitionKey: { name: 'pk', type: 'S' },
    sortKey: undefined,
    billingMode: 'PROVISIONED',
    readCapacity: 3,
    writeCapacity: 4,
    deletionProtection: false,
    tableClass: 'STANDARD',
    tags: [],
  });
  expect(created.kind).toBe('created');
  const { Table: table } = await api.ok('DescribeTable', { TableName: 'old' });
  expect(table).toMatchObject({
    WarmThroughput: { ReadUnitsPerSecond: 3, WriteUnitsPerSecond: 4, Status: 'ACTIVE' },
  });
  for (const name of ['SSEDescription', 'OnDemandThroughput', 'TableClassSummary']) {
    expect(table).not.toHaveProperty(name);
  }
});

const INVALID = 'One or more parameter values were invalid: ';

test.each<[string, Json, string]>([
  [
    'no name',
    { TableName: undefined },
    "The parameter 'TableName' is required but was not present in the request",
  ],
  [
    'no units',
    { BillingMode: 'PROVISIONED' },
    `${INVALID}ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is PROVISIONED`,
  ],
  [
    'units on demand',
    { ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 } },
    `${INVALID}Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST`,
  ],
  [
    'a maximum on demand of provisioned units',
    {
      BillingMode: 'PROVISIONED',
      ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 },
      OnDemandThroughput: { MaxReadRequestUnits: 1 },
    },
    `${INVALID}Neither MaxReadRequestUnits nor MaxWriteRequestUnits can be specified when BillingMode is PROVISIONED`,
  ],
  [
    'a maximum of nothing',
    { OnDemandThroughput: { MaxReadRequestUnits: 1, MaxWriteRequestUnits: 0 } },
    `${INVALID}Requested MaxWriteRequestUnits for OnDemandThroughput for table is outside of valid range`,
  ],
  [
    'too many units',
    {
      BillingMode: 'PROVISIONED',
      ProvisionedThroughput: { ReadCapacityUnits: 1e13, WriteCapacityUnits: 1 },
    },
    'Given value 10000000000000 for ReadCapacityUnits is out of bounds',
  ],
  [
    'no units at all',
    {
      BillingMode: 'PROVISIONED',
      ProvisionedThroughput: { ReadCapacityUnits: 0, WriteCapacityUnits: 1 },
    },
    "1 validation error detected: Value '0' at 'provisionedThroughput.readCapacityUnits' failed to satisfy constraint: Member must have value greater than or equal to 1",
  ],
  [
    'a key without definition',
    { KeySchema: [hash('other')] },
    `${INVALID}Some index key attributes are not defined in AttributeDefinitions. Keys: [other], AttributeDefinitions: [pk]`,
  ],
  [
    'a range key without definition',
    { KeySchema: [hash('pk'), range('other')] },
    'Invalid KeySchema: Some index key attribute have no definition',
  ],
  [
    'one attribute twice',
    { KeySchema: [hash('pk'), range('pk')] },
    'Invalid KeySchema: Some index key attribute have no definition',
  ],
  [
    'one attribute twice beside another definition',
    {
      KeySchema: [hash('pk'), range('pk')],
      AttributeDefinitions: [definition('pk'), definition('x')],
    },
    'Both the Hash Key and the Range Key element in the KeySchema have the same name',
  ],
  [
    'range first',
    { KeySchema: [range('pk')] },
    'Invalid KeySchema: The first KeySchemaElement is not a HASH key type',
  ],
  [
    'hash twice',
    {
      KeySchema: [hash('pk'), hash('x')],
      AttributeDefinitions: [definition('pk'), definition('x')],
    },
    'Invalid KeySchema: The second KeySchemaElement is not a RANGE key type',
  ],
  [
    'an unused definition',
    { AttributeDefinitions: [definition('pk'), definition('x')] },
    `${INVALID}Number of attributes in KeySchema does not exactly match number of attributes defined in AttributeDefinitions`,
  ],
  [
    '[DB46] no local index',
    { LocalSecondaryIndexes: [] },
    `${INVALID}List of LocalSecondaryIndexes is empty`,
  ],
  [
    'no global index',
    { GlobalSecondaryIndexes: [] },
    `${INVALID}List of GlobalSecondaryIndexes is empty`,
  ],
  [
    'a global index without a name',
    { GlobalSecondaryIndexes: [{}] },
    "3 validation errors detected: Value null at 'globalSecondaryIndexes.1.member.indexName' failed to satisfy constraint: Member must not be null; " +
      "Value null at 'globalSecondaryIndexes.1.member.keySchema' failed to satisfy constraint: Member must not be null; " +
      "Value null at 'globalSecondaryIndexes.1.member.projection' failed to satisfy constraint: Member must not be null",
  ],
  [
    'a stream',
    { StreamSpecification: { StreamEnabled: true } },
    `${INVALID}Table is being created with a stream enabled, UpdateViewType is required`,
  ],
  [
    'a view of no stream',
    { StreamSpecification: { StreamEnabled: false, StreamViewType: 'NEW_IMAGE' } },
    `${INVALID}Table is being created with a stream disabled, UpdateViewType should not be specified`,
  ],
  [
    '[DB7] a key name of 256 letters',
    { AttributeDefinitions: [definition('a'.repeat(256))] },
    `1 validation error detected: Value '${'a'.repeat(256)}' at 'attributeDefinitions.1.member.attributeName' failed to satisfy constraint: Member must have length less than or equal to 255`,
  ],
  [
    'a wrong key type',
    { AttributeDefinitions: [definition('pk', 'BOOL')] },
    "1 validation error detected: Value 'BOOL' at 'attributeDefinitions.1.member.attributeType' failed to satisfy constraint: Member must satisfy enum value set: [B, N, S]",
  ],
])('CreateTable refuses %s', async (_name, change, message) => {
  const api = new TestApi();
  expect(await api.invalid('CreateTable', { ...tableOf('tab', 'pk:S'), ...change })).toBe(message);
  expect(await api.ok('ListTables', {})).toEqual({ TableNames: [] });
});

test('tables are listed page by page, in the order of their names', async () => {
  const api = new TestApi();
  for (const name of ['ccc', 'aaa', 'bbb', 'AAA']) await api.table(name, 'pk:S');
  expect(await api.ok('ListTables', {})).toEqual({ TableNames: ['AAA', 'aaa', 'bbb', 'ccc'] });
  expect(await api.ok('ListTables', { Limit: 2 })).toEqual({
    TableNames: ['AAA', 'aaa'],
    LastEvaluatedTableName: 'aaa',
  });
  expect(await api.ok('ListTables', { Limit: 2, ExclusiveStartTableName: 'aaa' })).toEqual({
    TableNames: ['bbb', 'ccc'],
  });
  expect(await api.ok('ListTables', { ExclusiveStartTableName: 'bba' })).toEqual({
    TableNames: ['bbb', 'ccc'],
  });
  for (const Limit of [0, 101])
    expect(await api.invalid('ListTables', { Limit })).toMatch(/'limit'/);
});

test('calls that only look at features Flotilla lacks are answered as for a table without them', async () => {
  const api = new TestApi();
  await api.table('tab', 'pk:S');
  const ofTable = { TableName: 'tab' };
  for (const [operation, body, answer] of [
    [
      'DescribeContinuousBackups',
      ofTable,
      {
        ContinuousBackupsDescription: {
          PointInTimeRecoveryDescription: { PointInTimeRecoveryStatus: 'DISABLED' },
        },
      },
    ],
    ['DescribeTimeToLive', ofTable, { TimeToLiveDescription: { TimeToLiveStatus: 'DISABLED' } }],
    [
      'DescribeContributorInsights',
      ofTable,
      { TableName: 'tab', ContributorInsightsStatus: 'DISABLED' },
    ],
    ['ListBackups', {}, { BackupSummaries: [] }],
    ['ListStreams', ofTable, { Streams: [] }],
    ['ListGlobalTables', {}, { GlobalTables: [] }],
    ['ListExports', {}, { ExportSummaries: [] }],
    ['ListImports', {}, { ImportSummaryList: [] }],
    ['DescribeLimits', {}, { TableMaxReadCapacityUnits: 40_000 }],
    [
      'DescribeEndpoints',
      {},
      { Endpoints: [{ Address: 'node-1:8000', CachePeriodInMinutes: 1440 }] },
    ],
  ] as const) {
    expect(await api.ok(operation, body)).toMatchObject(answer);
  }
  expect(await api.error('DescribeTimeToLive', { TableName: 'nope' })).toMatch(/^ResourceNotFound/);
  expect(await api.error('DescribeBackup', { BackupArn: 'arn' })).toBe(
    'BackupNotFoundException: Backup not found: arn',
  );
  expect(await api.error('DescribeStream', { StreamArn: 'arn' })).toMatch(
    /^ValidationException: Invalid StreamArn$/,
  );
  expect(await api.invalid('ListTagsOfResource', { ResourceArn: 'tab' })).toMatch(
    /^Invalid TableArn/,
  );
  expect(
    await api.error('ListTagsOfResource', {
      ResourceArn: 'arn:aws:dynamodb:local:000000000000:table/none',
    }),
  ).toMatch(/^ResourceNotFoundException: .*ResourceArn/);
});
