import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { type Cluster, startCluster } from '../../../src/index.ts';
import { until } from '../../process/processes.ts';

// Two clusters in one process: one with the defaults, and one with the options that other tools need.

const OURS = 'arn:aws:dynamodb:eu-west-1:123456789012:table';
const root = await mkdtemp(join(tmpdir(), 'flotilla-arns-'));
const tables = join(root, 'template.yaml');
await writeFile(
  tables,
  `Resources:
  Ships:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: ships
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{ AttributeName: id, AttributeType: S }]
      KeySchema: [{ AttributeName: id, KeyType: HASH }]
      GlobalSecondaryIndexes:
        - IndexName: again
          KeySchema: [{ AttributeName: id, KeyType: HASH }]
          Projection: { ProjectionType: ALL }
      StreamSpecification: { StreamViewType: KEYS_ONLY }
      Tags: [{ Key: home, Value: !Sub '\${AWS::Region} \${AWS::AccountId}' }]
`,
);
const [plain, placed] = await Promise.all([
  startCluster({ nodes: 1, tables }),
  startCluster({ tables, region: 'eu-west-1', account: '123456789012', rootStatus: 400 }),
]);
afterAll(async () => {
  await Promise.all([plain.stop(), placed.stop()]);
  await rm(root, { recursive: true });
});

const TableName = 'ships';

/** Returns a function that calls the API and resolves with the body, and the text of all bodies so far. */
function recorded({ clientConfig }: Cluster) {
  const texts: string[] = [];
  const call = async (operation: string, input: object) => {
    const response = await fetch(clientConfig.endpoint, {
      method: 'POST',
      headers: {
        'content-type': 'application/x-amz-json-1.0',
        'x-amz-target': `DynamoDB_20120810.${operation}`,
      },
      body: JSON.stringify(input),
    });
    const text = await response.text();
    texts.push(text);
    return JSON.parse(text);
  };
  return { call, all: () => texts.join('\n') };
}

it.each([
  [plain, 'local', 'ddblocal', '000000000000'],
  [placed, 'eu-west-1', 'eu-west-1', '123456789012'],
] as const)(
  'a new stream has one shard, and all ARNs have the place of their cluster: %#',
  async (cluster, region, streamRegion, account) => {
    const { call, all } = recorded(cluster);
    expect(cluster.clientConfig.region).toBe(region);
    // Only a cluster without a place of its own takes made-up ARNs.
    const madeUp = { TableName: 'arn:aws:dynamodb:eu-west-1:999999999999:table/ships' };
    expect('Table' in (await call('DescribeTable', madeUp))).toBe(cluster === plain);
    const TableArn = `${OURS}/ships`;
    expect(await call('ListTagsOfResource', { ResourceArn: TableArn })).toEqual({
      Tags: [{ Key: 'home', Value: `${region} ${account}` }],
    });
    await call('UpdateTable', { TableName, SSESpecification: { Enabled: true, SSEType: 'KMS' } });
    await call('PutItem', { TableName, Item: { id: { S: 'a' } } });
    const { Streams } = await call('ListStreams', { TableName });
    const StreamArn = Streams[0].StreamArn.replace(/^.*:table/, OURS);
    const { Shards } = (await call('DescribeStream', { StreamArn })).StreamDescription;
    expect(Shards).toHaveLength(1);
    const start = { StreamArn, ShardId: Shards[0].ShardId, ShardIteratorType: 'TRIM_HORIZON' };
    const { Records } = await call('GetRecords', await call('GetShardIterator', start));
    expect(Records).toMatchObject([{ awsRegion: streamRegion }]);

    const { BackupDetails } = await call('CreateBackup', { TableName, BackupName: 'first' });
    const { BackupArn } = BackupDetails;
    await until('the backup is complete', async () => {
      const { BackupDescription } = await call('DescribeBackup', { BackupArn });
      return BackupDescription.BackupDetails.BackupStatus === 'AVAILABLE';
    });
    await call('ListBackups', {});
    await call('RestoreTableFromBackup', { BackupArn, TargetTableName: 'restored' });
    const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true };
    await call('UpdateContinuousBackups', { TableName, PointInTimeRecoverySpecification });
    await until('the export begins', async () => {
      const input = { TableArn, S3Bucket: 'exchange' };
      return (await call('ExportTableToPointInTime', input)).ExportDescription !== undefined;
    });
    await call('ListExports', {});
    await call('ImportTable', {
      S3BucketSource: { S3Bucket: 'empty' },
      InputFormat: 'CSV',
      TableCreationParameters: {
        TableName: 'imported',
        BillingMode: 'PAY_PER_REQUEST',
        AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
        KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      },
    });
    await call('ListImports', {});
    await cluster.addFault({ fault: 'throttle', operation: 'Scan', times: 1 });
    expect((await call('Scan', { TableName })).ThrottlingReasons).toHaveLength(1);

    const kinds = new Set(all().match(/arn:[^"]*?:(alias|table)\/[\w.-]+(\/[a-z]+\/)?/g));
    const table = `arn:aws:dynamodb:${region}:${account}:table`;
    expect([...kinds].sort()).toEqual(
      [
        `arn:aws:dynamodb:${streamRegion}:${account}:table/ships/stream/`,
        `arn:aws:kms:${region}:${account}:alias/aws`,
        ...['ships', 'ships/index/', 'ships/backup/', 'ships/export/'].map(
          (end) => `${table}/${end}`,
        ),
        ...['restored', 'restored/index/', 'imported', 'imported/import/'].map(
          (end) => `${table}/${end}`,
        ),
      ].sort(),
    );
    const identity = await fetch(`${cluster.endpoints[0]}/?Action=GetCallerIdentity`);
    expect(await identity.text()).toContain(
      `<Arn>arn:aws:iam::${account}:root</Arn><UserId>${account}</UserId><Account>${account}<`,
    );
  },
);

it('GET / answers 400 on request, and the other checks of health stay as they are', async () => {
  const statusOf = async ({ endpoints }: Cluster, path: string, method = 'GET') => {
    const response = await fetch(endpoints[0] + path, { method });
    await response.arrayBuffer();
    return response.status;
  };
  expect(await statusOf(plain, '/')).toBe(200);
  // @shelf/jest-dynamodb does not read the response, so Jest exits only if the node ends the connection.
  const [response] = await once(get(`${placed.endpoints[0]}/`), 'response');
  expect([response.resume().statusCode, response.headers.connection]).toEqual([400, 'close']);
  expect(await statusOf(placed, '/', 'OPTIONS')).toBe(200);
  expect(await statusOf(placed, '/readyz')).toBe(200);
});

it.each([
  [{ region: 'eu:west' }, 'region must be a name such as us-east-1, not "eu:west"'],
  [{ account: '123' }, 'account must be a string of 12 digits, not "123"'],
  [{ account: 123456789012 }, 'account must be a string of 12 digits, not 123456789012'],
  [{ rootStatus: 404 }, 'rootStatus must be 200 or 400, not 404'],
])('refuses %j', async (options, message) => {
  await expect(startCluster(options as object)).rejects.toThrow(message);
});
