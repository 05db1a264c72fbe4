import { tableNameOfArn } from '../../../src/api/dynamodb/index.ts';
import { encodeIterator } from '../../../src/api/dynamodb/stream-names.ts';
import { arn } from '../../support/policies.ts';
import { type Json, S, tableOf } from './helpers.ts';

export const TABLE = {
  ...tableOf('tab', 'pk:S sk:S'),
  AttributeDefinitions: ['pk', 'sk', 'open'].map((AttributeName) => ({
    AttributeName,
    AttributeType: 'S',
  })),
  GlobalSecondaryIndexes: [
    {
      IndexName: 'by-open',
      KeySchema: [{ AttributeName: 'open', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'KEYS_ONLY' },
    },
  ],
};

export const keyOf = (pk: string, sk = '1') => ({ pk: S(pk), sk: S(sk) });

export type Request = readonly [operation: string, body: Json];

const statements = (Statement: string, more: Json = {}): Request[] => [
  ['ExecuteStatement', { Statement, ...more }],
  ['BatchExecuteStatement', { Statements: [{ Statement, ...more }] }],
  ['ExecuteTransaction', { TransactStatements: [{ Statement, ...more }] }],
];
const transact = (member: Json): Request => ['TransactWriteItems', { TransactItems: [member] }];
const equal = (value: string) => ({ ComparisonOperator: 'EQ', AttributeValueList: [S(value)] });

/** Every way to use one attribute of one item, by the action that it needs. `more` is added to each write. */
export function usesOf(
  TableName: string,
  pk: string,
  attribute: string,
  more: Json = {},
): Record<string, Request[]> {
  const Key = keyOf(pk);
  const names = { ExpressionAttributeNames: { '#a': attribute } };
  const projected = { ProjectionExpression: '#a', ...names };
  const Item = { ...Key, [attribute]: S('new') };
  const keyed = { TableName, Key, ...more };
  const checked = { ...keyed, ConditionExpression: 'NOT size(#a) = size(sk)', ...names };
  const updated = (UpdateExpression: string) => ({ ...keyed, UpdateExpression, ...names });
  const query = {
    TableName,
    KeyConditionExpression: ':p = pk',
    ExpressionAttributeValues: { ':p': S(pk) },
  };
  const older = { TableName, KeyConditions: { pk: equal(pk) } };
  const where = `WHERE pk = '${pk}' AND sk = '1'`;
  return {
    GetItem: [
      ['GetItem', { TableName, Key, ...projected }],
      ['GetItem', { TableName, Key, AttributesToGet: [attribute] }],
      ['TransactGetItems', { TransactItems: [{ Get: { TableName, Key, ...projected } }] }],
    ],
    BatchGetItem: [
      [
        'BatchGetItem',
        { RequestItems: { [TableName]: { Keys: [keyOf('ann', '2'), Key], ...projected } } },
      ],
    ],
    Query: [
      ['Query', { ...query, ...projected }],
      ['Query', { ...query, Select: 'COUNT', FilterExpression: 'attribute_exists(#a)', ...names }],
      ['Query', { ...older, AttributesToGet: ['pk'], QueryFilter: { [attribute]: equal('x') } }],
    ],
    PutItem: [
      ['PutItem', { TableName, Item, ...more }],
      ['PutItem', { TableName, Item: Key, Expected: { [attribute]: { Exists: false } }, ...more }],
      transact({ Put: { TableName, Item, ...more } }),
    ],
    BatchWriteItem: [
      [
        'BatchWriteItem',
        {
          RequestItems: {
            [TableName]: [{ DeleteRequest: { Key: keyOf('ann', '2') } }, { PutRequest: { Item } }],
          },
        },
      ],
    ],
    UpdateItem: [
      ['UpdateItem', updated('REMOVE #a')],
      ['UpdateItem', updated('SET spare = if_not_exists(spare, if_not_exists(#a, pk))')],
      ['UpdateItem', { ...keyed, AttributeUpdates: { [attribute]: { Action: 'DELETE' } } }],
      transact({ Update: updated('REMOVE #a') }),
    ],
    DeleteItem: [['DeleteItem', checked], transact({ Delete: checked })],
    ConditionCheckItem: [transact({ ConditionCheck: checked })],
    PartiQLSelect: [
      ...statements(`SELECT "${attribute}" FROM "${tableNameOfArn(TableName)}" ${where}`),
      [
        'ExecuteStatement',
        {
          Statement: `SELECT pk FROM "${tableNameOfArn(TableName)}" WHERE pk IN ['ann#2', ?] AND "${attribute}" > 'a'`,
          Parameters: [S(pk)],
        },
      ],
      ...statements(
        `EXISTS(SELECT * FROM "${tableNameOfArn(TableName)}" ${where} AND "${attribute}" = 'x')`,
        more,
      ).slice(2),
    ],
    PartiQLInsert: statements(
      `INSERT INTO "${tableNameOfArn(TableName)}" VALUE {'pk': '${pk}', 'sk': '1', '${attribute}': 'x'}`,
    ),
    PartiQLUpdate: statements(
      `UPDATE "${tableNameOfArn(TableName)}" SET "${attribute}" = 'x' ${where}`,
      more,
    ),
    PartiQLDelete: statements(
      `DELETE FROM "${tableNameOfArn(TableName)}" ${where} AND "${attribute}" = 'x'`,
      more,
    ),
  };
}

/** A valid body for any operation that is not one on items. */
export function bodyFor(name: string): Json {
  return {
    ...tableOf(name, 'pk:S'),
    ResourceArn: arn(name),
    Tags: [{ Key: 'a', Value: 'b' }],
    TagKeys: ['a'],
    ContributorInsightsAction: 'ENABLE',
    Policy: '{}',
    TimeToLiveSpecification: { AttributeName: 'at', Enabled: true },
  };
}

/** A body with which the operation gets as far as to the rights on the table. */
export function anyBodyFor(operation: string, table: string): Json {
  const onItems = new Map(Object.values(usesOf(table, 'ann', 'open')).flat());
  onItems.set('FlotillaQueryIndex', onItems.get('Query') ?? {});
  const StreamArn = `${arn(table)}/stream/2026-01-01T00:00:00.000`;
  const iterator = { arn: StreamArn, stream: 1, shard: 1, epoch: 1, after: 0, issuedAt: 0 };
  const ofStream = {
    StreamArn,
    ShardId: 'shardId-'.padEnd(37, '0'),
    ShardIteratorType: 'LATEST',
    ShardIterator: encodeIterator(iterator),
  };
  const ofBackup = {
    BackupName: 'nightly',
    BackupArn: `${arn(table)}/backup/01767225600000-0123abcd`,
    SourceTableName: table,
    TargetTableName: 'other',
    UseLatestRestorableTime: true,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
  };
  const ofTransfer = {
    TableArn: arn(table),
    S3Bucket: 'exchange',
    S3BucketSource: { S3Bucket: 'exchange' },
    InputFormat: 'CSV',
    TableCreationParameters: bodyFor(table),
    ExportArn: `${arn(table)}/export/01767225600000-0123abcd`,
    InputS3Configuration: { S3Bucket: 'exchange', InputFormat: 'ION' },
    OutputS3Configuration: { S3Bucket: 'exchange', OutputType: ['ERROR'] },
    BulkOperationArn: 'arn:aws:dynamodb:local:000000000000:bulk-operation/01767225600000-0123abcd',
    ImportArn: `${arn(table)}/import/01767225600000-0123abcd`,
  };
  onItems.set('SearchVectors', {
    TableName: table,
    IndexName: 'near',
    SearchVector: [{ N: '1' }],
    TopK: 1,
  });
  const ofOwn = { Key: keyOf('ann'), ExportFromTime: 1, Calls: [] };
  return (
    onItems.get(operation) ?? {
      ...bodyFor(table),
      ...ofStream,
      ...ofBackup,
      ...ofTransfer,
      ...ofOwn,
    }
  );
}
