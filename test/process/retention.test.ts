import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { holdersOfViews, WRITE_SNAPSHOT } from '../support/retainers.ts';

const TABLES = 12;
/** Variables of modules and commands in flight keep a few buffers. A holder that belongs to a table keeps one for each table, or more. */
const BUFFERS_MAX = TABLES / 2;
/** The log of Raft copies the entries that it keeps into buffers of its own, which they share. */
const OWNERS = /log\.#entries\.data$/;
/** Slabs, frames, the chunks of sockets and the pools from which Node.js cuts its small buffers are larger. */
const SHARED_BYTES_MIN = 8 * 1024;
const DIST = new URL('../../dist/', import.meta.url).href;

/** Other traffic uses up a slab in each millisecond, so that no two requests share one. */
const CLUSTER = `
  ${WRITE_SNAPSHOT}
  import { allocateBytes } from '${DIST}base/bytes/index.js';
  import { startCluster } from '${DIST}index.js';
  const [, directory, snapshot] = process.argv;
  const cluster = await startCluster({ nodes: 3, directory });
  setInterval(() => Array.from({ length: 33 }, () => allocateBytes(2048)), 1);
  process.stdin.on('data', () => writeSnapshot(snapshot).then(console.log));
  process.stdin.on('end', () => process.exit());
  console.log(JSON.stringify(cluster.endpoints));
`;

type Call = (operation: string, input: object) => Promise<Record<string, unknown>>;

/** Makes a table with every feature that keeps state, and sends it each kind of request. Names and keys are too long to lie in V8's heap. */
async function useTable(call: Call, TableName: string): Promise<void> {
  const long = (text: string) => `${TableName}_${text}_`.padEnd(80, 'x');
  const [kind, rank, shape, due] = ['kind', 'rank', 'shape', 'due'].map(long) as [
    string,
    string,
    string,
    string,
  ];
  const key = (AttributeName: string, KeyType = 'HASH') => ({ AttributeName, KeyType });
  const Projection = { ProjectionType: 'INCLUDE', NonKeyAttributes: [due] };
  await call('CreateTable', {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: ['pk', 'sk', kind, rank].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    KeySchema: [key('pk'), key('sk', 'RANGE')],
    GlobalSecondaryIndexes: [{ IndexName: 'by-kind', KeySchema: [key(kind)], Projection }],
    LocalSecondaryIndexes: [
      { IndexName: 'by-rank', KeySchema: [key('pk'), key(rank, 'RANGE')], Projection },
    ],
    VectorIndexes: [
      {
        IndexName: 'by-shape',
        VectorAttribute: { AttributeName: shape },
        Dimensions: 2,
        DistanceFunction: 'EUCLIDEAN',
        Projection,
      },
    ],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
  });
  // On a busy machine, CreateTable returns before the table is ready.
  await expect
    .poll(() => call('DescribeTable', { TableName }))
    .toMatchObject({ Table: { TableStatus: 'ACTIVE' } });
  await call('UpdateTimeToLive', {
    TableName,
    TimeToLiveSpecification: { Enabled: true, AttributeName: due },
  });
  const keyOf = (sort: string) => ({ pk: { S: long('p') }, sk: { S: long(sort) } });
  const vector = [{ N: '1' }, { N: '2' }];
  const itemOf = (sort: string) => ({
    ...keyOf(sort),
    [kind]: { S: long('k') },
    [rank]: { S: long(sort) },
    [shape]: { L: vector },
    [due]: { N: '9999999999' },
    [long(sort)]: { M: { [long('inner')]: { B: btoa(long('b')) } } },
  });
  const Key = keyOf('a');
  const padded = (expression: string) => expression.padEnd(4_000);
  const update = { TableName, Key, UpdateExpression: padded(`SET ${long('new')} = ${rank}`) };
  await call('PutItem', { TableName, Item: itemOf('a') });
  await call('UpdateItem', { ...update, ReturnValues: 'ALL_OLD' });
  await call('BatchWriteItem', {
    RequestItems: {
      [TableName]: ['b', 'c'].map((sort) => ({ PutRequest: { Item: itemOf(sort) } })),
    },
  });
  await call('TransactWriteItems', {
    ClientRequestToken: TableName,
    TransactItems: [
      { Update: update },
      { Put: { TableName, Item: { ...itemOf('d'), pk: { S: long('q') } } } },
    ],
  });
  await call('DeleteItem', { TableName, Key: keyOf('c'), ReturnValues: 'ALL_OLD' });
  await call('ExecuteStatement', {
    Statement:
      `INSERT INTO "${TableName}" VALUE {'pk': '${long('r')}', 'sk': 's', '${long('e')}': 1}`.padEnd(
        SHARED_BYTES_MIN,
      ),
  });
  await call('GetItem', {
    TableName,
    Key,
    ConsistentRead: true,
    ProjectionExpression: padded(kind),
  });
  await call('BatchGetItem', { RequestItems: { [TableName]: { Keys: [Key] } } });
  await call('TransactGetItems', { TransactItems: [{ Get: { TableName, Key } }] });
  for (const IndexName of [undefined, 'by-kind', 'by-rank'])
    await call('Scan', { TableName, IndexName, Limit: 1 });
  await call('SearchVectors', { TableName, IndexName: 'by-shape', SearchVector: vector, TopK: 1 });
  await call('PutItem', { TableName, Item: itemOf('last') });
}

test('[E8] nothing that lives as long as a table keeps a view into a larger buffer or string', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-retention-'));
  const snapshot = join(directory, 'heap.json');
  const child = spawn(
    process.execPath,
    ['--input-type=module', '-e', CLUSTER, join(directory, 'data'), snapshot],
    {
      stdio: ['pipe', 'pipe', 'inherit'],
    },
  );
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await exited;
    rmSync(directory, { recursive: true, force: true });
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const endpoints: string[] = JSON.parse((await lines.next()).value as string);
  let calls = 0;
  const call: Call = async (operation, input) => {
    const response = await fetch(endpoints[calls++ % endpoints.length] ?? '', {
      method: 'POST',
      headers: {
        'content-type': 'application/x-amz-json-1.0',
        'x-amz-target': `DynamoDB_20120810.${operation}`,
        'amz-sdk-invocation-id': crypto.randomUUID(),
        authorization:
          'AWS4-HMAC-SHA256 Credential=local/20270101/local/dynamodb/aws4_request, SignedHeaders=host, Signature=0',
      },
      body: JSON.stringify(input).padEnd(2 * SHARED_BYTES_MIN),
    });
    const output = (await response.json()) as Record<string, unknown>;
    expect(response.status, `${operation}: ${JSON.stringify(output)}`).toBe(200);
    return output;
  };
  for (let i = 0; i < TABLES; i++) await useTable(call, `table_number_${i}`);

  child.stdin.write('\n');
  await lines.next();
  const holders = holdersOfViews(JSON.parse(readFileSync(snapshot, 'utf8')), SHARED_BYTES_MIN);
  expect(
    [...holders].filter(([holder, buffers]) => buffers > BUFFERS_MAX && !OWNERS.test(holder)),
  ).toEqual([]);
});
