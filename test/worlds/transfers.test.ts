import { describe, expect, it, vi } from 'vitest';
import { type ApiRequest, defaultArn } from '../../src/api/dynamodb/index.ts';
import { StoreError } from '../../src/base/ports/index.ts';
import { transfersOf } from '../../src/state/controller/index.ts';
import { forget, mapOf } from '../support/nodes.ts';
import { allow, callerWith } from '../support/policies.ts';
import { comparable, importOf, line, lines, started } from '../support/transfers.ts';
import { vectorIndex } from '../support/vectors.ts';
import { statusOf } from '../support/world.ts';

// The simulator's files are lines of DynamoDB's JSON. test/server/library/buckets.process.test.ts has the real formats.

const EXPORT = { TableArn: defaultArn('orders'), S3Bucket: 'exchange' };
const INDEXED = {
  AttributeDefinitions: ['pk', 'v'].map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
  GlobalSecondaryIndexes: [
    {
      IndexName: 'by-v',
      KeySchema: [{ AttributeName: 'v', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'ALL' },
    },
  ],
};

describe('exports', () => {
  it('[P11] has exactly the items of its time although leaders are killed and the table is deleted, and an import brings them back', async () => {
    const {
      one,
      world,
      store,
      jobs,
      begin,
      ended,
      exported,
      dataOf,
      archived,
      killLeader,
      textUnder,
    } = await started(1, {});
    await archived(60, 'x'.repeat(2_000));
    await one.fill('orders', 5, 'just before');
    const before = await one.scan('orders');
    const arn = await begin('Export', EXPORT);
    await one.fill('orders', 8, 'too late');
    store.mood = 'slow';
    for (const items of [1, 25]) {
      await world.until(() => (jobs()[0]?.counts.items ?? 0) >= items, 200_000);
      await killLeader();
    }
    await one.ok('DeleteTable', { TableName: 'orders' });
    store.mood = 'well';
    expect(await ended(arn)).toMatchObject({ ExportStatus: 'COMPLETED', ItemCount: 60 });
    expect(exported(arn)).toEqual(before);
    const listed = textUnder(
      `buckets/exchange/AWSDynamoDB/${arn.slice(-23)}/manifest-files.json`,
    ).match(/AWSDynamoDB[^"]+/g);
    expect(listed?.map((key) => `buckets/exchange/${key}`)).toEqual(
      [...store.plain.files.keys()].filter((name) => name.includes(dataOf(arn))).sort(),
    );
    expect(await ended(await begin('Import', importOf(dataOf(arn))))).toMatchObject({
      ImportStatus: 'COMPLETED',
      ImportedItemCount: 60,
    });
    expect(await one.scan('copy')).toEqual(before);
    expect(world.failures).toEqual([]);
  });

  it('[P12] takes a repeated request once, pages its list, and checks the time', async () => {
    const { one, world, begin, ended, exported, archived } = await started(2);
    const early = await one.now();
    await archived(3);
    const [ExportTime, before] = [await one.now(), await one.scan('orders')];
    await one.fill('orders', 4, 'later');
    await world.run(2_000);
    const request = { ...EXPORT, ExportTime, ClientToken: 'once' };
    const twins = await world.settle(
      Promise.all([1, 2, 3].map(() => one.ask('ExportTableToPointInTime', request))),
    );
    const arn = await begin('Export', request);
    expect(twins).toMatchObject([1, 2, 3].map(() => ({ ExportDescription: { ExportArn: arn } })));
    expect(await ended(arn)).toMatchObject({
      ExportTime,
      ClientToken: 'once',
      ExportFormat: 'DYNAMODB_JSON',
    });
    expect(exported(arn)).toEqual(before);
    expect(await begin('Export', request)).toBe(arn);
    expect(await one.call('ExportTableToPointInTime', { ...request, S3Prefix: 'other' })).toBe(
      'ExportConflictException',
    );
    for (const time of [early, ExportTime + 3_600])
      expect(await one.call('ExportTableToPointInTime', { ...EXPORT, ExportTime: time })).toBe(
        'InvalidExportTimeException',
      );

    const newer = await begin('Export', EXPORT);
    const page = (await one.ok('ListExports', { MaxResults: 1, TableArn: EXPORT.TableArn })) as {
      NextToken?: string;
    };
    expect(page).toMatchObject({ ExportSummaries: [{ ExportArn: newer }] });
    expect(await one.ok('ListExports', { NextToken: page.NextToken })).toEqual({
      ExportSummaries: [{ ExportArn: arn, ExportStatus: 'COMPLETED', ExportType: 'FULL_EXPORT' }],
    });
    expect(await one.ok('ListExports', { TableArn: defaultArn('other') })).toEqual({
      ExportSummaries: [],
    });
    await ended(newer);
    world.machine('n1').wallErrorMs = 9 * 3_600_000;
    // The cluster follows a jump of its clocks after a minute.
    await world.run(70_000);
    expect(await begin('Export', { ...request, S3Prefix: 'other' })).not.toBe(arn);
  });

  it('[P8] waits while the store is full, can be cancelled, and only 50 are in progress', async () => {
    const { one, world, store, begin, ended, archived, status } = await started(3, {
      nodes: 1,
      thresholds: { archiveMs: 20_000 },
    });
    await archived(3);
    await world.run(1_000);
    // The response to an export of the present would wait for the next second, and the archive would move on meanwhile.
    const request = { ...EXPORT, ExportTime: await one.now() };
    const arns: string[] = [];
    for (let i = 0; i < 50; i++) arns.push(await begin('Export', request));
    const [first = '', last = ''] = [arns[0], arns.at(-1)];
    expect(await one.call('ExportTableToPointInTime', EXPORT)).toBe('LimitExceededException');
    store.mood = 'full';
    await world.run(25_000);
    expect(await status()).toContain(
      `the export ${first.slice(-23)} of table orders waits for the archive`,
    );
    await one.fill('orders', 1, 'meanwhile');
    await world.settle(one.administration.run({ kind: 'delete', id: last.slice(-23) }));
    store.mood = 'well';
    expect(await ended(first)).toMatchObject({ ExportStatus: 'COMPLETED', ItemCount: 3 });
    expect(await ended(last)).toMatchObject({ ExportStatus: 'FAILED', FailureCode: 'Cancelled' });
  });

  it('[P11] has all writes that its node has acknowledged, also after the time was set back', async () => {
    const { one, world, begin, ended, exported, archived } = await started(11);
    await archived(1);
    // The cluster follows a jump of its clocks after a minute.
    for (const errorMs of [600_000, 0]) {
      world.machine('n1').wallErrorMs = errorMs;
      await world.run(70_000);
    }
    await one.fill('orders', 3, 'acknowledged');
    const arn = await begin('Export', EXPORT);
    await ended(arn);
    expect(exported(arn)).toEqual(await one.scan('orders'));
  });

  it('[P17] does not wait for the time of a clock that was ahead', async () => {
    const { one, world, store, begin, ended, exported, archived } = await started(12);
    const setClocks = async (errorMs: number) => {
      for (const machine of world.machines) machine.wallErrorMs = errorMs;
      await world.run(70_000);
    };
    await archived(1);
    await setClocks(86_400_000);
    await one.fill('orders', 3, 'ahead');
    const early = await begin('Export', { ...EXPORT, ExportTime: (await one.now()) + 1 });
    store.mood = 'full';
    await setClocks(0);
    store.mood = 'well';
    expect(await ended(early)).toMatchObject({ FailureCode: 'InvalidExportTime' });
    await world.run(20_000);
    const arn = await begin('Export', EXPORT);
    expect(await ended(arn)).toMatchObject({ ExportStatus: 'COMPLETED' });
    expect(exported(arn)).toEqual(await one.scan('orders'));
  });

  it('fails if recovery is switched off before the archive has reached its time', async () => {
    const { one, world, begin, ended, archived } = await started(4, {
      nodes: 1,
      thresholds: { archiveMs: 20_000 },
    });
    await archived(1);
    await world.run(1_000);
    const arn = await begin('Export', EXPORT);
    await one.ok('UpdateContinuousBackups', {
      TableName: 'orders',
      PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: false },
    });
    expect(await ended(arn)).toMatchObject({ FailureCode: 'PointInTimeRecoveryUnavailable' });
  });
});

describe('imports', () => {
  it('[P7, P11] counts and names each bad row once although leaders are killed, and the last row of a key wins', async () => {
    const { one, world, store, jobs, begin, ended, put, killLeader, textUnder } = await started(5, {
      thresholds: { backupFileBytes: 500, garbageMs: 10_000 },
    });
    await put('in/a', `${lines(300, 'old')}no item\n`);
    await put('in/b/c', `{"Item":{"v":{"S":"no key"}}}\n${lines(200, 'new')}`);
    await put('in/empty', '');
    await put('other', 'not read');
    const arn = await begin('Import', importOf('in/', 'copy', INDEXED));
    store.mood = 'flaky';
    for (const items of [50, 310]) {
      // The flaky store lets one item a second through on the average, with pauses of minutes.
      await world.until(() => (jobs()[0]?.counts.items ?? 0) >= items, 2_000_000);
      expect(mapOf(world).tables[0]?.status).toBe('CREATING');
      await killLeader();
    }
    store.mood = 'well';
    expect(await ended(arn)).toMatchObject({
      ImportStatus: 'FAILED',
      FailureCode: 'ItemValidationError',
      FailureMessage: expect.stringMatching(
        /^Some of the items failed validation checks and were not imported\. 2 of 502 rows .*"in\/a", line 301: .*"in\/b\/c", line 1: /,
      ),
      ProcessedItemCount: 502,
      ProcessedSizeBytes: textUnder('buckets/exchange/in/').length,
      ImportedItemCount: 500,
      ErrorCount: 2,
    });
    const expected = comparable(
      lines(200, 'new') + lines(300, 'old').slice(lines(200, 'old').length),
    );
    expect(await one.scan('copy')).toEqual(expected);
    expect(await one.scan('copy', 'by-v')).toEqual(expected);
    const logged = () => world.machines.flatMap(({ notices }) => notices).join('\n');
    await world.until(() => logged().includes('of table copy has failed: 2 of 502 rows'));
    const folder = `transfers/${mapOf(world).clusterId}`;
    expect(textUnder(`${folder}/errors/`).match(/"line":\d+/g)).toEqual(['"line":301', '"line":1']);
    await world.until(() => textUnder(`${folder}/work/`) === '', 200_000);
    expect(world.failures).toEqual([]);
  });

  it('[P12] takes a repeated request once, is cancelled by DeleteTable, and leaves no table if it fails', async () => {
    const { one, world, store, jobs, begin, ended, put, status } = await started(6);
    await put('rows', lines(400, 'v'));
    const request = { ...importOf('rows'), ClientToken: 'once' };
    const arn = await begin('Import', request);
    store.mood = 'full';
    expect(await begin('Import', request)).toBe(arn);
    expect(await begin('Import', { ...importOf('other'), ClientToken: 'once' })).toBe(arn);
    expect(
      await one.call('ImportTable', { ...importOf('rows', 'other'), ClientToken: 'once' }),
    ).toBe('ImportConflictException');
    expect(await status()).toContain('of table copy reads its files');
    expect((await one.ok('DescribeTable', { TableName: 'copy' })).Table.TableStatus).toBe(
      'CREATING',
    );
    await one.ok('DeleteTable', { TableName: 'copy' });
    store.mood = 'well';
    expect(await ended(arn)).toMatchObject({ ImportStatus: 'CANCELLED', ImportedItemCount: 0 });

    await put('two/a', lines(400, 'v'));
    await put('two/b', lines(1, 'v'));
    const changing = await begin('Import', importOf('two/', 'changing'));
    await world.until(() => jobs()[0]?.sharing?.listing !== undefined);
    await put('two/b', lines(2, 'v'));
    expect(await ended(changing)).toMatchObject({
      ImportStatus: 'FAILED',
      FailureCode: 'S3ObjectChanged',
    });
    expect(transfersOf(mapOf(world)).failures.map(({ table }) => table)).toEqual(['changing']);
    await world.until(() => mapOf(world).tables.length === 0);
    await one.create('taken');
    expect(await one.call('ImportTable', importOf('rows', 'taken'))).toBe('ResourceInUseException');
    expect(await one.ok('ListImports', { TableArn: defaultArn('copy') })).toMatchObject({
      ImportSummaryList: [
        { ImportArn: arn, ImportStatus: 'CANCELLED', InputFormat: 'DYNAMODB_JSON' },
      ],
    });
  });

  it('[P8] gives back the room of its runs although the store is too full for its record', async () => {
    const { one, world, store, jobs, begin, put } = await started(12);
    await put('rows', lines(400, 'v'));
    await begin('Import', importOf('rows'));
    await world.until(() => (jobs()[0]?.counts.items ?? 0) > 0);
    store.mood = 'full';
    const hasRuns = () => [...store.plain.files.keys()].some((name) => name.includes('/run.'));
    expect(hasRuns()).toBe(true);
    await one.ok('DeleteTable', { TableName: 'copy' });
    await world.until(() => !hasRuns());
  });

  it('[P8] is given up after half an hour without its store', async () => {
    const { world, store, jobs, begin, ended, put } = await started(7);
    await put('rows', lines(400, 'v'));
    const arn = await begin('Import', importOf('rows'));
    store.mood = 'away';
    await world.until(() => jobs()[0]?.end !== undefined, 40 * 60_000);
    store.mood = 'well';
    expect(await ended(arn)).toMatchObject({ FailureCode: 'S3Unavailable' });
  });

  it.each(['buckets/', 'transfers/'])(
    'fails at once with the cause if S3 refuses the files in %s',
    async (folder) => {
      const { world, store, jobs, begin, ended, put } = await started(13);
      await put('rows', lines(400, 'v'));
      const arn = await begin('Import', importOf('rows'));
      const refusing = vi
        .spyOn(store.plain, folder === 'buckets/' ? 'read' : 'put')
        .mockRejectedValue(new StoreError('403', 'denied', 'SignatureDoesNotMatch'));
      await world.until(() => jobs()[0]?.end !== undefined, 20_000);
      refusing.mockRestore();
      expect(await ended(arn)).toMatchObject({
        FailureCode: 'S3AccessDenied',
        FailureMessage: expect.stringContaining('SignatureDoesNotMatch'),
      });
    },
  );

  it('fails if the name of the bucket is mistyped', async () => {
    const { begin, ended, put } = await started(15);
    await put('rows', lines(1, 'v'));
    const S3BucketSource = { S3Bucket: 'exchnage', S3KeyPrefix: 'rows' };
    expect(
      await ended(await begin('Import', { ...importOf('rows'), S3BucketSource })),
    ).toMatchObject({
      ImportStatus: 'FAILED',
      FailureCode: 'S3NoSuchBucket',
    });
  });

  it('reads the keys of S3 that no directory can have', async () => {
    const { begin, ended, put } = await started(14);
    for (const key of ['in//part-0', 'in/./a', 'in/../b', 'in/a\\b'])
      await put(key, line(key, 'v'));
    for (const [prefix, ImportedItemCount] of [
      ['in/', 4],
      ['in//', 1],
    ] as const)
      expect(
        await ended(await begin('Import', importOf(prefix, `copy-${ImportedItemCount}`))),
      ).toMatchObject({ ImportStatus: 'COMPLETED', ImportedItemCount });
  });

  it('[P4] never yields an ACTIVE table if the store loses one of its runs', async () => {
    const { world, store, jobs, begin, ended, put } = await started(8);
    await put('rows', lines(400, 'v'));
    const arn = await begin('Import', importOf('rows'));
    await world.until(() => (jobs()[0]?.counts.items ?? 0) > 0);
    store.plain.files.delete(
      [...store.plain.files.keys()].find((name) => name.includes('/run.')) ?? '',
    );
    expect(await ended(arn)).toMatchObject({ FailureCode: 'BackupStoreDamaged' });
    await world.until(() => mapOf(world).tables.length === 0);
  });
});

it('[P9] after the loss of a majority an export goes on, and an import is complete or says that it is not', async () => {
  const { one, world, store, jobs, begin, ended, put, archived, exported } = await started(9, {});
  await archived(20, 'x'.repeat(2_000));
  const before = await one.scan('orders');
  await put('rows', lines(400, 'v'));
  const exporting = await begin('Export', EXPORT);
  await world.until(() => jobs()[0]?.source !== undefined);
  const importing = await begin('Import', importOf('rows'));
  store.mood = 'away';
  await world.run(1_000);
  for (const name of ['n2', 'n3']) world.takeAway(name);
  await world.run(12_000);
  await forget(world, 'n1', ['n2', 'n3'], true);
  store.mood = 'well';
  expect(await ended(exporting)).toMatchObject({ ExportStatus: 'COMPLETED' });
  expect(exported(exporting)).toEqual(before);
  const { ImportStatus, FailureCode } = await ended(importing);
  if (ImportStatus === 'COMPLETED')
    expect(await one.scan('copy')).toEqual(comparable(lines(400, 'v')));
  else expect(FailureCode).toBe('NodesLost');
});

it('[P10] needs the rights to the table and to all keys of the prefix', async () => {
  const { one, archived, begin } = await started(10);
  await archived(1);
  const statement = (Effect: string, Action: string, Resource: string, Condition?: object) => ({
    Effect,
    Action,
    Resource,
    Condition,
  });
  const tables = statement('Allow', 'dynamodb:*', '*');
  const bucket = (Effect: string, keys: string, Condition?: object) =>
    statement(Effect, 's3:*Object', `arn:aws:s3:::${keys}`, Condition);
  const as = (...statements: object[]): Partial<ApiRequest> => ({
    caller: callerWith('app', ...statements),
  });
  const limited = statement('Allow', 'dynamodb:*', '*', {
    'ForAllValues:StringEquals': { 'dynamodb:LeadingKeys': ['k0'] },
  });
  const unknown = { StringEquals: { 's3:x-amz-acl': 'private' } };
  const requests = [
    ['ExportTableToPointInTime', { ...EXPORT, S3Prefix: 'team' }],
    ['ImportTable', importOf('team/')],
  ] as const;
  for (const [operation, request] of requests) {
    for (const denied of [
      as(tables),
      as(bucket('Allow', '*')),
      as(limited, bucket('Allow', '*')),
      as(tables, bucket('Allow', 'exchange/other/*')),
      as(tables, bucket('Allow', 'exchange/team/')),
      as(tables, bucket('Allow', '*', unknown)),
      as(tables, bucket('Allow', '*'), bucket('Deny', 'exchange/team/AWSDynamoDB/secret')),
      as(tables, bucket('Allow', '*'), bucket('Deny', 'other/*', unknown)),
    ])
      expect(await one.call(operation, request, denied)).toBe('AccessDeniedException');
    const allowed = as(
      tables,
      bucket('Allow', 'exchange/team/*'),
      bucket('Deny', 'exchange/other/*'),
      statement('Deny', '*', 'arn:*:dynamodb:*:*:table/secret'),
    );
    expect(await one.call(operation, request, allowed)).toBeTypeOf('object');
  }
  const ExportArn = await begin('Export', EXPORT);
  const describing = (resource: string) =>
    one.call(
      'DescribeExport',
      { ExportArn },
      as(statement('Allow', 'dynamodb:*', defaultArn(resource))),
    );
  expect(await describing('orders')).toBe('AccessDeniedException');
  expect(await describing('orders/export/*')).toBeTypeOf('object');
});

it('gives an import the rules of a vector index, so that a row with a key of another type is bad', async () => {
  const { one, put, begin, ended } = await started(41);
  const row = (pk: string, tenant: object) =>
    `${JSON.stringify({ Item: { pk: { S: pk }, tenant } })}\n`;
  await put('in/0', row('good', { S: 'a' }) + row('bad', { N: '1' }));
  const more = {
    AttributeDefinitions: ['pk', 'tenant'].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    VectorIndexes: [vectorIndex('own', {}, { tenant: 'HASH' })],
  };
  expect(await ended(await begin('Import', importOf('in/', 'copy', more)))).toMatchObject({
    FailureCode: 'ItemValidationError',
    ErrorCount: 1,
  });
  expect(await one.scan('copy')).toEqual(comparable(row('good', { S: 'a' })));
});

it('[O10] shows the bad rows of an import only to callers who may read them', async () => {
  const { one, world, begin, ended, put } = await started(1);
  await put('in/ada@example.com', 'no item\n');
  const ImportArn = await begin('Import', importOf('in/'));
  expect((await ended(ImportArn))['FailureMessage']).toContain('ada@example.com');
  expect((await statusOf(world, 'n1')).backups?.transferFailures).toMatchObject([
    { reason: '1 of 1 rows failed validation and were not imported' },
  ]);
  const describing = { Effect: 'Allow', Action: 'dynamodb:DescribeImport', Resource: '*' };
  const isShown = async (...statements: object[]) => {
    const caller = callerWith('app', describing, ...statements);
    const response = await one.call('DescribeImport', { ImportArn }, { caller });
    expect(response).toMatchObject({ ImportTableDescription: { ErrorCount: 1 } });
    return JSON.stringify(response).includes('ada@');
  };
  const tenant = { 'ForAllValues:StringEquals': { 'dynamodb:LeadingKeys': ['a'] } };
  expect([await isShown(), await isShown(allow('Scan', 'copy', tenant))]).toEqual([false, false]);
  expect(await isShown(allow('Scan', 'copy'))).toBe(true);
  const reading = { Effect: 'Allow', Action: 's3:GetObject', Resource: 'arn:aws:s3:::exchange/*' };
  expect(await isShown(reading)).toBe(true);
});
