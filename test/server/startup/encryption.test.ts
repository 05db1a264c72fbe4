import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import { type StartOptions, settingsOf } from '../../../src/cli/start/start-options.ts';
import { MemoryStorage, type Server, startServer } from '../../../src/server/startup/index.ts';
import { call, freePorts, until } from '../../process/processes.ts';
import { ON } from '../../support/backups.ts';
import { S3_CREDENTIALS } from '../../support/s3-services.ts';
import { tableWithKey } from '../../support/streams.ts';

// What a node of `flotilla start` does with requests that ask for encryption.

const SSE = { Enabled: true, SSEType: 'KMS' };
const OWNER = '123456789012';

const directory = mkdtempSync(join(tmpdir(), 'flotilla-encryption-'));
const memory = new MemoryStorage();
const objects = new Map<string, Buffer>();
/** The requests for the objects of users, without those for the cluster's own files. */
const requests: { method: string | undefined; headers: IncomingHttpHeaders }[] = [];
const ownHeaders = new Set<string>();
let ports: number[];
let server: Server | undefined;

/** A bucket that records its requests, since the services that run locally ignore the owner and have no KMS. */
const s3 = createServer((request, response) => void answerAsS3(request, response));

async function answerAsS3(request: IncomingMessage, response: ServerResponse) {
  const { method, headers } = request;
  const { pathname, searchParams } = new URL(request.url ?? '', 'http://s3');
  const key = decodeURIComponent(pathname).replace(/^\/bucket\/?/, '');
  const prefix = searchParams.get('prefix');
  if ((prefix ?? key).startsWith('buckets/')) requests.push({ method, headers });
  else for (const name of Object.keys(headers)) ownHeaders.add(name);
  const body = await buffer(request);
  if (method === 'PUT') objects.set(key, body);
  if (method === 'DELETE') objects.delete(key);
  if (method !== 'GET') return response.end();
  if (prefix === null) {
    response.statusCode = objects.has(key) ? 200 : 404;
    return response.end(objects.get(key) ?? '<Error><Code>NoSuchKey</Code></Error>');
  }
  const entries = [...objects].flatMap(([name, { length }]) => {
    if (!name.startsWith(prefix)) return [];
    const end = searchParams.has('delimiter') ? name.indexOf('/', prefix.length) : -1;
    return end < 0
      ? `<Contents><Key>${name}</Key><Size>${length}</Size><ETag>1</ETag></Contents>`
      : `<CommonPrefixes><Prefix>${name.slice(0, end + 1)}</Prefix></CommonPrefixes>`;
  });
  return response.end(`<ListBucketResult>${[...new Set(entries)].join('')}</ListBucketResult>`);
}

async function restart(flags: Partial<StartOptions>): Promise<void> {
  await server?.stop();
  const [http, peer = ''] = ports.map((port) => `127.0.0.1:${port}`);
  const fail = (error: unknown) => {
    throw error;
  };
  const settings = settingsOf({
    ...{ node: 'n1', http, peer, zone: '', initialCluster: [{ name: 'n1', address: peer }] },
    backupStore: 's3://bucket',
    s3Endpoint: `http://127.0.0.1:${(s3.address() as AddressInfo).port}`,
    s3Credentials: join(directory, 'credentials'),
    ...flags,
  } as StartOptions);
  const started = await startServer({
    ...settings,
    ...{ directory: undefined, memory, thresholds: { archiveMs: 200 }, closeIdleMs: 0 },
    ...{ notice: () => {}, warn: () => {}, refuse: fail, fatal: fail },
  });
  server = started;
  await until('the level rises', () => started.node.map.level === NEWEST_LEVEL);
}

async function ask(operation: string, parameters: object): Promise<string> {
  return JSON.stringify((await call(ports[0] as number, operation, parameters)).body);
}

const untilSays = (operation: string, parameters: object, text: string) =>
  until(`${operation} says ${text}`, async () => (await ask(operation, parameters)).includes(text));

const importOf = (TableName: string, source: object, table: object = {}) => ({
  S3BucketSource: { S3Bucket: 'exchange', ...source },
  InputFormat: 'DYNAMODB_JSON',
  TableCreationParameters: { ...tableWithKey(TableName), ...table },
});

beforeAll(async () => {
  writeFileSync(join(directory, 'credentials'), S3_CREDENTIALS);
  await new Promise<void>((resolve) => s3.listen(0, '127.0.0.1', resolve));
  ports = await freePorts(2);
  await restart({ encryptedVolumes: true });
  const TableName = 'secret';
  await ask('CreateTable', { ...tableWithKey(TableName), SSESpecification: SSE });
  await untilSays('DescribeTable', { TableName }, '"TableStatus":"ACTIVE"');
  await ask('PutItem', { TableName, Item: { pk: { S: 'a' } } });
  await ask('UpdateContinuousBackups', { TableName, ...ON });
  await untilSays('DescribeContinuousBackups', { TableName }, 'LatestRestorableDateTime');
  await restart({});
});

afterAll(async () => {
  await server?.stop();
  s3.closeAllConnections();
  s3.close();
  rmSync(directory, { recursive: true });
});

describe('without --encrypted-volumes', () => {
  const restore = {
    SourceTableName: 'secret',
    TargetTableName: 'copy',
    UseLatestRestorableTime: true,
  };

  test.each([
    ['CreateTable', { ...tableWithKey('other'), SSESpecification: { Enabled: true } }],
    ['UpdateTable', { TableName: 'secret', SSESpecification: { ...SSE, KMSMasterKeyId: 'key' } }],
    ['ImportTable', importOf('other', {}, { SSESpecification: SSE })],
    ['RestoreTableToPointInTime', restore],
    ['RestoreTableToPointInTime', { ...restore, SSESpecificationOverride: SSE }],
  ])('%s gives no table an SSESpecification', async (operation, parameters) => {
    expect(await ask(operation, parameters)).toMatch(/ValidationException.*--encrypted-volumes/);
  });

  test('a table that has one keeps working, and can be restored without it', async () => {
    const TableName = 'secret';
    expect(await ask('GetItem', { TableName, Key: { pk: { S: 'a' } } })).toContain('"Item"');
    expect(await ask('UpdateTable', { TableName, DeletionProtectionEnabled: true })).toContain(
      '"SSEType":"KMS"',
    );
    const copy = await ask('RestoreTableToPointInTime', {
      ...restore,
      SSESpecificationOverride: { Enabled: false },
    });
    expect(copy).toContain('"TableName":"copy"');
    expect(copy).not.toContain('SSEDescription');
  });
});

test('flotilla restore leaves the SSESpecification off without --encrypted-volumes, and says so', async () => {
  const run = async (request: object) => {
    const response = await fetch(`http://127.0.0.1:${ports[0]}/_flotilla/backups`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ ...request, suffix: '-old' }),
    });
    return (await response.json()) as { source?: object; notes?: string[] };
  };
  const { source } = await run({ kind: 'plan', time: 'latest', withKeys: false });
  const { notes } = await run({ kind: 'restore-table', source, table: 'secret', withTtl: false });
  expect(notes).toEqual([expect.stringContaining('had an SSESpecification, which stays off')]);
  await untilSays('DescribeTable', { TableName: 'secret-old' }, '"TableStatus":"ACTIVE"');
  expect(await ask('DescribeTable', { TableName: 'secret-old' })).not.toContain('SSEDescription');
});

describe('the terms of a bucket', () => {
  const EXPORT = { TableArn: 'secret', S3Bucket: 'exchange' };

  /** The distinct methods and terms of the requests that a job sends for its objects. */
  async function sentBy(noun: 'Export' | 'Import', operation: string, parameters: object) {
    requests.length = 0;
    const begun = await ask(operation, parameters);
    const arn = new RegExp(`"${noun}Arn":"([^"]+)"`).exec(begun)?.[1];
    expect(arn, begun).toBeDefined();
    await untilSays(`Describe${noun}`, { [`${noun}Arn`]: arn }, '"COMPLETED"');
    const names = [
      'expected-bucket-owner',
      'server-side-encryption',
      'server-side-encryption-aws-kms-key-id',
    ];
    const lines = requests.map(({ method, headers }) => {
      const sent = names.map((name) => `x-amz-${name}`).filter((name) => name in headers);
      for (const name of sent) expect(headers.authorization).toContain(name);
      return [method, ...sent.map((name) => headers[name])].join(' ');
    });
    return [...new Set(lines)];
  }

  test.each([
    [{}, 'PUT'],
    [{ S3SseAlgorithm: 'AES256' }, 'PUT AES256'],
    [
      { S3BucketOwner: OWNER, S3SseAlgorithm: 'KMS', S3SseKmsKeyId: 'alias/a' },
      `PUT ${OWNER} aws:kms alias/a`,
    ],
  ])('%j reach S3 with every file of an export', async (terms, line) => {
    const sent = await sentBy('Export', 'ExportTableToPointInTime', { ...EXPORT, ...terms });
    expect(sent.filter((one) => !/^GET( \d+)?$/.test(one))).toEqual([line]);
    expect([...ownHeaders].join()).not.toMatch(/owner|encryption/);
  });

  test.each([undefined, 'AES256'])(
    'an export claims only the encryption %s that it demands',
    async (S3SseAlgorithm) => {
      const begun = await ask('ExportTableToPointInTime', { ...EXPORT, S3SseAlgorithm });
      const { ExportArn } = JSON.parse(begun).ExportDescription;
      await untilSays('DescribeExport', { ExportArn }, '"COMPLETED"');
      const { ExportDescription } = JSON.parse(await ask('DescribeExport', { ExportArn }));
      expect(ExportDescription.S3SseAlgorithm).toBe(S3SseAlgorithm);
      const manifest = objects.get(`buckets/exchange/${ExportDescription.ExportManifest}`);
      expect(JSON.parse(String(manifest)).s3SseAlgorithm).toBe(S3SseAlgorithm ?? null);
    },
  );

  test('the owner reaches S3 with every listing and read of an import', async () => {
    objects.set('buckets/exchange/in/items.json', Buffer.from('{"Item":{"pk":{"S":"a"}}}\n'));
    const parameters = importOf('imported', { S3KeyPrefix: 'in/', S3BucketOwner: OWNER });
    expect(await sentBy('Import', 'ImportTable', parameters)).toEqual([`GET ${OWNER}`]);
    expect(requests.some(({ headers }) => headers.range)).toBe(true);
  });

  test('are refused if they contradict each other, or the bucket is a directory', async () => {
    const exported = (terms: object) => ask('ExportTableToPointInTime', { ...EXPORT, ...terms });
    expect(await exported({ S3SseAlgorithm: 'AES256', S3SseKmsKeyId: 'a' })).toContain(
      'needs the S3SseAlgorithm KMS',
    );
    expect(await exported({ S3SseKmsKeyId: 'a\r\nb' })).toContain('ValidationException');
    await restart({ buckets: new Map([['exchange', directory]]) });
    const refusal = /ValidationException.*is a directory/;
    for (const terms of [
      { S3BucketOwner: OWNER },
      { S3SseAlgorithm: 'AES256' },
      { S3SseKmsKeyId: 'a' },
    ])
      expect(await exported(terms)).toMatch(refusal);
    expect(await ask('ImportTable', importOf('other', { S3BucketOwner: OWNER }))).toMatch(refusal);
  });
});
