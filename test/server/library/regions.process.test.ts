import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { afterAll, expect, test } from 'vitest';
import { startCluster } from '../../../src/index.ts';
import { clientOn, connect, type Send } from '../../../src/tools/client/index.ts';
import { compareReplicas } from '../../../src/tools/transfer/index.ts';
import { freePorts, PROGRAM, until } from '../../process/processes.ts';

const root = await mkdtemp(join(tmpdir(), 'flotilla-regions-'));
const tables = join(root, 'template.yaml');
await writeFile(
  tables,
  `Resources:
  Orders:
    Type: AWS::DynamoDB::GlobalTable
    Properties:
      TableName: orders
      AttributeDefinitions: [{ AttributeName: id, AttributeType: S }]
      KeySchema: [{ AttributeName: id, KeyType: HASH }]
      GlobalSecondaryIndexes:
        - { IndexName: by-id, KeySchema: [{ AttributeName: id, KeyType: HASH }], Projection: { ProjectionType: ALL } }
      Replicas:
        - Region: !Ref AWS::Region
          Tags: [{ Key: site, Value: us }]
          ReadOnDemandThroughputSettings: { MaxReadRequestUnits: 700 }
        - Region: eu-west-1
          DeletionProtectionEnabled: true
          TableClass: STANDARD_INFREQUENT_ACCESS
          Tags: [{ Key: site, Value: eu }]
          GlobalSecondaryIndexes: [{ IndexName: by-id, ReadOnDemandThroughputSettings: { MaxReadRequestUnits: 900 } }]
          SSESpecification: { KMSMasterKeyId: !GetAtt Key.Arn }
        - Region: ap-south-1
`,
);
const notices: string[] = [];
const cluster = await startCluster({
  nodes: 1,
  regions: ['us-east-1', 'eu-west-1'],
  tables,
  items: { orders: [{ id: 'seed', by: 'us' }] },
  notice: (message) => notices.push(message),
});
const america = new DynamoDB(cluster.clientConfig);
const europe = new DynamoDB(cluster.regions['eu-west-1']?.clientConfig ?? cluster.clientConfig);
afterAll(async () => {
  await cluster.stop();
  await rm(root, { recursive: true });
});

const TableName = 'orders';
const put = (client: DynamoDB, id: string, by: string) =>
  client.putItem({ TableName, Item: { id: { S: id }, by: { S: by } } });

async function authors(client: DynamoDB): Promise<Record<string, string | undefined>> {
  const { Items = [] } = await client.scan({ TableName, ConsistentRead: true });
  return Object.fromEntries(Items.map(({ id, by }) => [id?.S, by?.S]));
}

async function compare(patienceMs: number, wrap = (send: Send) => send) {
  const apis = Object.entries(cluster.regions).map(([region, { clientConfig }]) => {
    const transport = connect(clientConfig);
    const retries = { pauseMsFirst: 10, pauseMsMax: 100, attemptsMax: 3 };
    return [region, clientOn({ ...transport, send: wrap(transport.send) }, retries)] as const;
  });
  return compareReplicas(TableName, new Map(apis), patienceMs).finally(() => {
    for (const [, api] of apis) api.close();
  });
}

test('the replicas of a template are there with their items and settings, and what has no effect is named', async () => {
  expect(await authors(europe)).toEqual({ seed: 'us' });
  expect((await europe.describeTable({ TableName })).Table).toMatchObject({
    TableArn: 'arn:aws:dynamodb:eu-west-1:000000000000:table/orders',
    DeletionProtectionEnabled: true,
    Replicas: [{ RegionName: 'us-east-1', ReplicaStatus: 'ACTIVE' }],
  });
  expect((await america.describeTable({ TableName })).Table).toMatchObject({
    DeletionProtectionEnabled: false,
    Replicas: [
      {
        ReplicaTableClassSummary: { TableClass: 'STANDARD_INFREQUENT_ACCESS' },
        GlobalSecondaryIndexes: [{ OnDemandThroughputOverride: { MaxReadRequestUnits: 900 } }],
      },
    ],
  });
  const maximum = async () =>
    (await america.describeTable({ TableName })).Table?.OnDemandThroughput?.MaxReadRequestUnits;
  await until('the first region has its override', async () => (await maximum()) === 700);
  for (const [client, Value] of [
    [america, 'us'],
    [europe, 'eu'],
  ] as const) {
    const ResourceArn = (await client.describeTable({ TableName })).Table?.TableArn;
    expect((await client.listTagsOfResource({ ResourceArn })).Tags).toEqual([
      { Key: 'site', Value },
    ]);
  }
  expect(notices).toContain(
    'these settings are ignored: SSESpecification of a replica (Orders); the replica in ap-south-1 (orders)',
  );
});

test('a pause makes a conflict repeatable, and a comparison shows it until it is resolved', async () => {
  cluster.replication.pause('eu-west-1');
  await put(europe, 'both', 'eu');
  // The first port serves the region for which a request is signed.
  const viaAmerica = new DynamoDB({ ...cluster.clientConfig, region: 'eu-west-1' });
  await put(viaAmerica, 'only', 'eu');
  await put(america, 'both', 'us');
  expect(await authors(europe)).toEqual({ seed: 'us', both: 'eu', only: 'eu' });
  await expect(cluster.replication.caughtUp()).rejects.toThrow(
    'replication is paused for eu-west-1',
  );
  const { keys, ...counts } = await compare(0);
  expect(counts).toEqual({ items: { 'us-east-1': 2, 'eu-west-1': 3 }, different: 2 });
  expect(keys).toEqual(expect.arrayContaining([{ id: { S: 'both' } }, { id: { S: 'only' } }]));

  cluster.replication.setDelay(20);
  cluster.replication.resume();
  await cluster.replication.caughtUp();
  for (const client of [america, europe])
    expect(await authors(client)).toEqual({ seed: 'us', both: 'us', only: 'eu' });
  expect(await compare(0)).toMatchObject({ different: 0 });
});

test('flotilla regions compare passes over an endpoint that is down, and never compares a table with itself', async () => {
  const [own = '', other = ''] = Object.values(cluster.regions).map(
    ({ clientConfig }) => clientConfig.endpoint,
  );
  const file = join(root, 'peers.toml');
  const compareWith = async (...endpoints: readonly string[]) => {
    await writeFile(file, `[eu-west-1]\nendpoints = ${JSON.stringify(endpoints)}`);
    const args = ['regions', 'compare', TableName, '--endpoint', own, '--peers', file];
    return (await promisify(execFile)(process.execPath, [PROGRAM, ...args])).stdout;
  };
  const [unused] = await freePorts(1);
  expect(await compareWith(`http://127.0.0.1:${unused}`, other)).toContain('the replicas agree');
  await expect(compareWith(own)).rejects.toThrow(
    'the endpoint of eu-west-1 leads to the region us-east-1',
  );
});

test('a comparison fails if a replica is another table at its end', async () => {
  let hasScanned = false;
  const replacing =
    (send: Send): Send =>
    async (target, ...rest) => {
      const response = await send(target, ...rest);
      hasScanned ||= target.endsWith('.Scan');
      const text = response.text.replace('"TableId":"', '$&new');
      return hasScanned ? { ...response, text } : response;
    };
  await expect(compare(0, replacing)).rejects.toThrow('replaced by another one of its name');
});

test('a reset ends a pause, and brings the first state back in all regions', async () => {
  cluster.replication.pause();
  await put(europe, 'unsent', 'eu');
  await cluster.reset();
  await put(europe, 'new', 'eu');
  await cluster.replication.caughtUp();
  for (const client of [america, europe])
    expect(await authors(client)).toEqual({ seed: 'us', new: 'eu' });
});

test('flotilla test pauses, delays and awaits replication, through any region', async () => {
  const { endpoint } = cluster.regions['eu-west-1']?.clientConfig ?? cluster.clientConfig;
  const flotilla = (...args: readonly string[]) =>
    promisify(execFile)(process.execPath, [PROGRAM, 'test', ...args, '--endpoint', endpoint]);
  const reasonFor = async (command: object) => {
    const request = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(command),
    };
    return (
      (await (await fetch(`${endpoint}/_flotilla/test`, request)).json()) as { reason: string }
    ).reason;
  };
  await flotilla('pause-replication', 'us-east-1');
  await put(america, 'paused', 'us');
  expect(await reasonFor({ kind: 'await-replication' })).toBe(
    'replication is paused for us-east-1',
  );
  expect(await authors(europe)).not.toHaveProperty('paused');
  expect(await reasonFor({ kind: 'delay-replication', ms: '5' })).toContain('must be 0 to');
  expect(await reasonFor({ kind: 'resume-replication', region: 'mars' })).toContain(
    'there is no region mars',
  );
  await flotilla('delay-replication', '30');
  await flotilla('resume-replication');
  await flotilla('await-replication');
  expect(await authors(europe)).toHaveProperty('paused');
  for (const kind of ['pause-replication', 'clear', 'await-replication'])
    expect(await reasonFor({ kind })).toBe('');
});

test('wrong options are refused', async () => {
  for (const regions of [['a'], ['a', 'a'], ['a', 'local']])
    await expect(startCluster({ regions })).rejects.toThrow(
      'regions must be 2 to 9 different names',
    );
  await expect(startCluster({ regions: ['a', '../b'] })).rejects.toThrow(
    'region must be a name such as',
  );
  await expect(startCluster({ replicationDelay: 5 })).rejects.toThrow('needs regions');
  expect(() => cluster.replication.pause('mars')).toThrow('there is no region mars');
  expect(() => cluster.replication.setDelay(-1)).toThrow(RangeError);
});

test('the later of two awaited writes always wins, and a reset abandons a backlog', async () => {
  await cluster.reset();
  cluster.replication.pause();
  for (let i = 0; i < 100; i++) {
    // A tie would go to the greater value.
    await put(i % 2 ? america : europe, `${i}`, 'z');
    await put(i % 2 ? europe : america, `${i}`, 'later');
  }
  cluster.replication.resume();
  await cluster.replication.caughtUp();
  expect(Object.values(await authors(america))).not.toContain('z');
  cluster.replication.pause();
  await put(america, 'unsent', 'us');
  await america.deleteTable({ TableName });
  await cluster.reset();
  expect(await authors(europe)).toEqual({ seed: 'us' });
});
