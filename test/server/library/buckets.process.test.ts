import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import {
  type AttributeValue,
  DynamoDB,
  type ExportTableToPointInTimeInput,
  type ImportTableInput,
  paginateScan,
} from '@aws-sdk/client-dynamodb';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { startCluster } from '../../../src/index.ts';
import { ITEM_FORMATS } from '../../../src/server/startup/item-formats.ts';
import { until } from '../../process/processes.ts';

// Exports and imports with the real SDK, the real formats and directories as buckets.

type Item = Record<string, AttributeValue>;

const root = await mkdtemp(join(tmpdir(), 'flotilla-buckets-'));
const bucket = join(root, 'exchange');
const cluster = await startCluster({
  nodes: 1,
  buckets: { exchange: bucket, empty: join(root, 'empty') },
});
const client = new DynamoDB(cluster.clientConfig);
afterAll(async () => {
  client.destroy();
  await cluster.stop();
  await rm(root, { recursive: true });
});

const definitionOf = (TableName: string) => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST' as const,
  KeySchema: [
    { AttributeName: 'id', KeyType: 'HASH' as const },
    { AttributeName: 'n', KeyType: 'RANGE' as const },
  ],
  AttributeDefinitions: [
    { AttributeName: 'id', AttributeType: 'S' as const },
    { AttributeName: 'n', AttributeType: 'N' as const },
  ],
});

async function put(key: string, content: string | Uint8Array): Promise<void> {
  await mkdir(dirname(join(bucket, key)), { recursive: true });
  await writeFile(join(bucket, key), content);
}

async function itemsOf(TableName: string): Promise<Item[]> {
  const items: Item[] = [];
  for await (const page of paginateScan({ client }, { TableName, ConsistentRead: true }))
    items.push(...(page.Items ?? []));
  return items;
}

async function imported(name: string, S3KeyPrefix: string, more: Partial<ImportTableInput> = {}) {
  const { ImportTableDescription: begun } = await client.importTable({
    S3BucketSource: { S3Bucket: 'exchange', S3KeyPrefix },
    InputFormat: 'CSV',
    TableCreationParameters: definitionOf(name),
    ...more,
  });
  expect(begun?.ProcessedSizeBytes).toBeUndefined();
  const described = async () =>
    (await client.describeImport({ ImportArn: begun?.ImportArn })).ImportTableDescription;
  await until('the import ends', async () => (await described())?.ImportStatus !== 'IN_PROGRESS');
  return described();
}

async function exported(api: DynamoDB, name: string, more: Partial<ExportTableToPointInTimeInput>) {
  await until('the table can be restored', async () => {
    const { ContinuousBackupsDescription: recovery } = await api.updateContinuousBackups({
      TableName: name,
      PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
    });
    return recovery?.PointInTimeRecoveryDescription?.LatestRestorableDateTime !== undefined;
  });
  const { ExportDescription: begun } = await api.exportTableToPointInTime({
    TableArn: name,
    S3Bucket: 'exchange',
    ...more,
  });
  const described = async () =>
    (await api.describeExport({ ExportArn: begun?.ExportArn })).ExportDescription;
  await until('the export ends', async () => (await described())?.ExportStatus !== 'IN_PROGRESS');
  return described();
}

/** A frame of zstd with one block that is not compressed. */
function zstdOf(text: string): Buffer {
  const head = Buffer.from('28b52ffd0058000000', 'hex');
  head.writeUIntLE((Buffer.byteLength(text) << 3) | 1, 6, 3);
  return Buffer.concat([head, Buffer.from(text)]);
}

it.each(['DYNAMODB_JSON', 'ION'] as const)(
  '[P11] every type and items of 400 KB come back from an export in %s, whose manifests are right',
  async (format) => {
    const name = `source-${format}`;
    await client.createTable(definitionOf(name));
    await until(
      'the table is active',
      async () => (await client.describeTable({ TableName: name })).Table?.TableStatus === 'ACTIVE',
    );
    const items: Item[] = [
      {
        id: { S: 'a "b"\\\n é 😀' },
        n: { N: '1234567890123456789012345678901234567.8' },
        b: { B: Uint8Array.of(0, 255) },
        sets: { L: [{ SS: ['x'] }, { NS: ['-1'] }, { BS: [Uint8Array.of(1)] }] },
        'a map': { M: { none: { NULL: true }, no: { BOOL: false } } },
      },
      { id: { S: 'large' }, n: { N: '1' }, text: { S: '\u0001'.repeat(409_000) } },
    ];
    for (const Item of items) await client.putItem({ TableName: name, Item });
    const done = await exported(client, name, {
      ExportFormat: format,
      S3Prefix: 'my exports/day=1/',
    });
    expect(done).toMatchObject({ ExportStatus: 'COMPLETED', ItemCount: 2 });
    const folder = dirname(done?.ExportManifest ?? '');
    expect(folder).toBe(`my exports/day=1/AWSDynamoDB/${done?.ExportArn?.slice(-23)}`);
    const read = (key: string) => readFile(join(bucket, key));
    const md5 = async (key: string) =>
      createHash('md5')
        .update(await read(key))
        .digest('base64');
    expect(await readdir(join(bucket, folder))).toHaveLength(6);
    for (const manifest of ['files', 'summary'])
      expect(String(await read(`${folder}/manifest-${manifest}.md5`))).toBe(
        await md5(`${folder}/manifest-${manifest}.json`),
      );
    const summary = JSON.parse(String(await read(`${folder}/manifest-summary.json`)));
    expect(summary).toMatchObject({
      version: '2020-06-30',
      exportArn: done?.ExportArn,
      exportTime: done?.ExportTime?.toISOString(),
      tableId: done?.TableId,
      s3Bucket: 'exchange',
      itemCount: 2,
      outputFormat: format,
    });
    const file = JSON.parse(String(await read(summary.manifestFilesS3Key)));
    expect(file).toMatchObject({ itemCount: 2, md5Checksum: await md5(file.dataFileS3Key) });
    expect(
      await imported(`copy-${format}`, `${folder}/data`, {
        InputFormat: format,
        InputCompressionType: 'GZIP',
      }),
    ).toMatchObject({
      ImportStatus: 'COMPLETED',
      ImportedItemCount: 2,
    });
    expect(await itemsOf(`copy-${format}`)).toEqual(await itemsOf(name));
  },
);

it('reads CSV in zstd with the given header and delimiter, in which only keys have types', async () => {
  await put('zstd/one', zstdOf('a;1;007\n"b;c";2;\n'));
  const done = await imported('zstd', 'zstd/', {
    InputCompressionType: 'ZSTD',
    InputFormatOptions: { Csv: { Delimiter: ';', HeaderList: ['id', 'n', 'code'] } },
  });
  expect(done).toMatchObject({ ImportStatus: 'COMPLETED', ProcessedItemCount: 2, ErrorCount: 0 });
  expect(new Set(await itemsOf('zstd'))).toEqual(
    new Set([
      { id: { S: 'a' }, n: { N: '1' }, code: { S: '007' } },
      { id: { S: 'b;c' }, n: { N: '2' } },
    ]),
  );
});

it('[P11] names bad rows, oversized rows, bombs and damaged objects, and keeps the good items', async () => {
  await put('bad/1', gzipSync(`id,n,v\na,1,\nb,x,\nc,1,${'x'.repeat(500_000)}\nd,1,\n`));
  await put('bad/2', gzipSync(`id,n\ne,1\n${'\n'.repeat(20_000_000)}`));
  await put('bad/3', 'id,n\nf,1\n');
  const done = await imported('bad', 'bad/', { InputCompressionType: 'GZIP' });
  expect(done).toMatchObject({
    FailureCode: 'ItemValidationError',
    ErrorCount: 4,
    ImportedItemCount: 3,
  });
  for (const part of [
    /"bad\/1", line 3: "n"/,
    /"bad\/1", line 4: the item has 500\d+ bytes/,
    /"bad\/2": the rest of the object is not read: .*longer than 4 MiB/,
    /"bad\/3": .*not gzip/,
  ])
    expect(done?.FailureMessage).toMatch(part);
  expect((await itemsOf('bad')).map(({ id }) => id?.S).sort()).toEqual(['a', 'd', 'e']);
});

// The next three have the results that the suites of moto and ScyllaDB have got from DynamoDB.

it('a prefix without objects gives an empty table', async () => {
  await put('elsewhere', 'id,n\n');
  expect(await imported('nothing', 'nothing/')).toMatchObject({
    ImportStatus: 'COMPLETED',
    ProcessedItemCount: 0,
    ImportedItemCount: 0,
    ErrorCount: 0,
    ProcessedSizeBytes: 0,
  });
  expect(await itemsOf('nothing')).toEqual([]);
});

const JSON_ITEM = (id: string) => `{"Item": {"id": {"S": "${id}"}, "n": {"N": "1"}}}`;

it('counts decompressed bytes and repeated keys, and needs no line breaks between items', async () => {
  const text = `${JSON_ITEM('é')}\n\n   \n${['b', 'c', 'c'].map(JSON_ITEM).join('')}`;
  await put('counted/data', gzipSync(text));
  await put('counted/empty', '');
  const more = { InputFormat: 'DYNAMODB_JSON', InputCompressionType: 'GZIP' } as const;
  expect(await imported('counted', 'counted/', more)).toMatchObject({
    ImportStatus: 'COMPLETED',
    ProcessedItemCount: 4,
    ImportedItemCount: 4,
    ProcessedSizeBytes: Buffer.byteLength(text),
  });
  expect(await itemsOf('counted')).toHaveLength(3);
});

it('counts each kind of invalid item as one error', async () => {
  const invalid = [
    '{"id": {"S": "bare"}, "n": {"N": "1"}}',
    JSON_ITEM('x').replace('Item', 'NotAnItem'),
    '{"Item": {"n": {"N": "1"}}}',
    '{"Item": {"id": {"S": "x"}}}',
    JSON_ITEM('x').replace('"N"', '"S"'),
    '{"Item": ',
    JSON_ITEM('x').replace('"n"', '"": {"S": "v"}, "n"'),
  ];
  for (const [i, text] of [JSON_ITEM('good'), ...invalid].entries())
    await put(`invalid/${i}`, `${text}\n`);
  expect(await imported('invalid', 'invalid/', { InputFormat: 'DYNAMODB_JSON' })).toMatchObject({
    FailureCode: 'ItemValidationError',
    ProcessedItemCount: 8,
    ImportedItemCount: 1,
    ErrorCount: 7,
  });
});

it('[P10] [SEC-I1] follows no symbolic link, knows no other bucket, and tells no path', async () => {
  const outside = join(root, 'outside');
  await mkdir(outside);
  await writeFile(join(outside, 'rows'), 'id,n\nprivate,1\n');
  await put('links/good', 'id,n\na,1\n');
  await symlink(join(outside, 'rows'), join(bucket, 'links/file'));
  await symlink(outside, join(bucket, 'folder'));
  await imported('good', 'links/good');
  const ends = [
    await imported('by-file', 'links/'),
    await imported('by-folder', 'folder/'),
    await imported('by-start', 'fold'),
    await imported('by-root', `${outside}/`),
    await exported(client, 'good', { S3Prefix: 'folder' }),
    await imported('by-bucket', '', { S3BucketSource: { S3Bucket: 'outside' } }),
  ];
  expect(ends.map((end) => end?.FailureCode)).toEqual([
    ...Array(5).fill('S3AccessDenied'),
    'S3NoSuchBucket',
  ]);
  // The fourth names the path itself.
  expect(JSON.stringify(ends.toSpliced(3, 1))).not.toContain(root);
  expect(await readdir(outside)).toEqual(['rows']);
});

it('imports from no directory that is missing or has no file, and ages tokens and records with the clock', async () => {
  const source = { S3BucketSource: { S3Bucket: 'empty' } };
  expect((await imported('from-missing', '', source))?.FailureCode).toBe('S3NoSuchBucket');
  await mkdir(join(root, 'empty'));
  expect((await imported('unmounted', '', source))?.FailureCode).toBe('S3NoSuchBucket');
  await writeFile(join(root, 'empty', 'README'), 'mounted');
  const withToken = (name: string) => imported(name, 'in/', { ...source, ClientToken: 'once' });
  expect(await withToken('from-empty')).toMatchObject({
    ImportStatus: 'COMPLETED',
    ImportedItemCount: 0,
  });
  await cluster.advanceTime('7h');
  await expect(withToken('later')).rejects.toMatchObject({ name: 'ImportConflictException' });
  await cluster.advanceTime('1h');
  const { ImportArn } = (await withToken('later')) ?? {};
  await cluster.advanceTime('90d');
  expect((await client.listImports({})).ImportSummaryList).toEqual([]);
  await expect(client.describeImport({ ImportArn })).rejects.toMatchObject({
    name: 'ImportNotFoundException',
  });
  await cluster.reset();
});

it('[P10] has its buckets beside its backups by default, and refuses one that overlaps them', async () => {
  const directory = join(root, 'cluster');
  await mkdir(directory);
  await symlink(directory, join(root, 'alias'));
  for (const exchange of [directory, join(root, 'alias/backups/catalogue')])
    await expect(startCluster({ nodes: 1, directory, buckets: { exchange } })).rejects.toThrow(
      'overlaps the backup store',
    );
  const other = await startCluster({ nodes: 1, directory, tables: [definitionOf('empty')] });
  const api = new DynamoDB(other.clientConfig);
  onTestFinished(async () => {
    api.destroy();
    await other.stop();
  });
  const done = await exported(api, 'empty', { S3Bucket: 'archives' });
  expect(done).toMatchObject({ ExportStatus: 'COMPLETED', ItemCount: 0 });
  expect(
    String(await readFile(join(directory, 'backups/buckets/archives', done?.ExportManifest ?? ''))),
  ).toContain('"itemCount":0');
});

it('[P11] a source that fails in the middle of a compressed file is never taken for its end', async () => {
  const error = new Error('the store is away');
  async function* failing<T>(first: T) {
    yield first;
    throw error;
  }
  await expect(ITEM_FORMATS.dataFile(failing(new Map()), 'ion')).rejects.toBe(error);
  const format = { format: 'csv', compression: 'gzip', keys: [] } as const;
  const rows = ITEM_FORMATS.rows(
    failing(gzipSync('id\na\n').subarray(0, 12)),
    format,
    async () => {},
  );
  await expect(rows[Symbol.asyncIterator]().next()).rejects.toBe(error);
});

it('[P23] an incremental export has the layout, the manifests and the records of DynamoDB', async () => {
  const TableName = 'changing';
  await client.createTable(definitionOf(TableName));
  const Key = { id: { S: 'a' }, n: { N: '1' } };
  await client.putItem({ TableName, Item: { ...Key, v: { S: 'old' } } });
  const ExportFromTime = (await exported(client, TableName, {}))?.ExportTime;
  await client.putItem({ TableName, Item: { ...Key, v: { S: 'new' } } });
  const done = await exported(client, TableName, {
    S3Prefix: 'feed',
    ExportType: 'INCREMENTAL_EXPORT',
    IncrementalExportSpecification: { ExportFromTime },
    FilterSpecification: { ProjectionExpression: 'v' },
  });
  const read = async (key = '') => JSON.parse(String(await readFile(join(bucket, key))));
  const summary = await read(done?.ExportManifest);
  expect(summary).not.toHaveProperty('exportTime');
  expect(summary).toMatchObject({
    version: '2023-08-01',
    exportType: 'INCREMENTAL_EXPORT',
    exportFromTime: ExportFromTime?.toISOString(),
    exportToTime: done?.IncrementalExportSpecification?.ExportToTime?.toISOString(),
    outputView: 'NEW_AND_OLD_IMAGES',
    itemCount: 1,
  });
  const { dataFileS3Key } = await read(summary.manifestFilesS3Key);
  expect(dirname(dataFileS3Key)).toBe('feed/AWSDynamoDB/data');
  expect(JSON.parse(String(gunzipSync(await readFile(join(bucket, dataFileS3Key)))))).toEqual({
    Metadata: { WriteTimestampMicros: { N: expect.stringMatching(/^\d{16}$/) } },
    Keys: Key,
    OldImage: { v: { S: 'old' } },
    NewImage: { v: { S: 'new' } },
  });
});

it('takes a bulk put of compressed Ion with conditions, and fails it for an object that is cut off', async () => {
  const TableName = 'bulk';
  await client.createTable(definitionOf(TableName));
  const old = { id: { S: 'a' }, n: { N: '1' }, version: { N: '5' } };
  await client.putItem({ TableName, Item: old });
  const ion = (n: number, version: number) =>
    `$ion_1_0 {Item:{id:"a",n:${n},version:${version}},ConditionExpression:"attribute_not_exists(#v) OR #v < :v",` +
    `ExpressionAttributeNames:{"#v":"version"},ExpressionAttributeValues:{":v":${version}}}\n`;
  await put('bulk/1', gzipSync(`${ion(1, 4) + ion(2, 4)}{Item:{id:"a",n:3},Expected:{}}\n`));
  await put('bulk/2', gzipSync(ion(4, 1)).subarray(0, 20));
  const { BulkOperationDescription: begun } = await client.startBulkPutItems({
    TableName,
    InputS3Configuration: {
      S3Bucket: 'exchange',
      S3KeyPrefix: 'bulk/',
      InputFormat: 'ION',
      InputCompressionType: 'GZIP',
    },
    OutputS3Configuration: {
      S3Bucket: 'exchange',
      OutputType: ['ERROR', 'CONDITION_CHECK_FAILURE'],
    },
  });
  const { BulkOperationArn = '' } = begun ?? {};
  const described = async () =>
    (await client.describeBulkOperation({ BulkOperationArn })).BulkOperationDescription;
  await expect.poll(described, { timeout: 30_000 }).toHaveProperty('EndTime');
  expect(await described()).toMatchObject({
    BulkOperationStatus: 'FAILED',
    FailureCode: 'ValidationException',
    FailedItemCount: 2,
  });
  expect(await itemsOf(TableName)).toEqual([old, { ...old, n: { N: '2' }, version: { N: '4' } }]);
  const folder = join(
    bucket,
    `AWSDynamoDB/BulkOperation/000000000000:${BulkOperationArn.slice(-23)}`,
  );
  const report = async (name: string) =>
    String(gunzipSync(await readFile(`${folder}-0/output/${name}/output-00000.json.gz`)));
  expect(JSON.parse(await report('condition-check-failures'))).toMatchObject({ oldImage: old });
  expect(await report('errors')).toContain('Expected');
  expect(await readFile(`${folder}/manifest-files.json`, 'utf8')).toMatch(/FULLY_.*\n.*PARTIALLY_/);
});
