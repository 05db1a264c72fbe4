import { expect, it } from 'vitest';
import { FLOOR_LEVEL } from '../../src/base/levels/index.ts';
import { allow, callerWith } from '../support/policies.ts';
import { line, lines, started } from '../support/transfers.ts';

// The simulator's files are not compressed. test/server/library/buckets.process.test.ts has the real formats.

const REQUEST = {
  TableName: 'orders',
  InputS3Configuration: { S3Bucket: 'exchange', S3KeyPrefix: 'in/', InputFormat: 'DYNAMODB_JSON' },
  OutputS3Configuration: {
    S3Bucket: 'exchange',
    S3KeyPrefix: 'out',
    OutputType: ['ERROR', 'CONDITION_CHECK_FAILURE'],
  },
};
const OUTPUT = 'buckets/exchange/out/AWSDynamoDB/BulkOperation/000000000000:';
const ONLY_NEW = { ConditionExpression: 'attribute_not_exists(pk)' };

const itemOf = (pk: string, v: string) => ({ pk: { S: pk }, v: { S: v } });
const row = (pk: string, v: string, more: object) =>
  `${JSON.stringify({ Item: itemOf(pk, v), ...more })}\n`;

async function withTable(...options: Parameters<typeof started>) {
  const steps = await started(...options);
  const { one, world, jobs, textUnder } = steps;
  await one.create('orders');
  const descriptionOf = async (operation: string, parameters: object) =>
    Object.values(await one.ok(operation, parameters))[0] as Record<string, string>;
  return {
    ...steps,
    start: async (more = {}) => ({
      BulkOperationArn:
        (await descriptionOf('StartBulkPutItems', { ...REQUEST, ...more }))['BulkOperationArn'] ??
        '',
    }),
    ended: async (arn: object) => {
      await world.settle(one.backups.map());
      await world.until(() => jobs().length === 0, 400_000);
      return descriptionOf('DescribeBulkOperation', arn);
    },
    output: ({ BulkOperationArn: arn }: { BulkOperationArn: string }, path: string) =>
      textUnder(OUTPUT + arn.slice(-23) + path)
        .split('\n')
        .flatMap((text) => (text ? (JSON.parse(text) as Record<string, unknown>) : [])),
    itemAt: async (pk: string) =>
      Object.values(
        await one.ok('GetItem', {
          TableName: 'orders',
          Key: { pk: { S: pk } },
          ConsistentRead: true,
        }),
      )[0],
  };
}

it('writes rows in their order, and reports the bad ones and failed conditions', async () => {
  const { one, put, start, ended, output, itemAt } = await withTable(1);
  await one.ok('PutItem', { TableName: 'orders', Item: itemOf('old', 'kept') });
  await put(
    'in/a',
    line('twice', 'first') +
      line('twice', 'second') +
      row('old', 'lost', ONLY_NEW) +
      row('new', 'made', ONLY_NEW) +
      row('bad', 'x', { ConditionExpression: 'v = :missing' }) +
      'no row\n',
  );
  const arn = await start({ ClientToken: 'once' });
  expect(await ended(arn)).toMatchObject({
    BulkOperationStatus: 'COMPLETED_WITH_ERRORS',
    ProcessedItemCount: 6,
    FailedItemCount: 2,
    TableDetails: [{ TableName: 'orders' }],
    BulkOperationUsage: [{ BulkPutBytes: 4 * 1024, Table: { BulkPutBytes: 4 * 1024 } }],
  });
  expect([
    await itemAt('twice'),
    await itemAt('old'),
    await itemAt('new'),
    await itemAt('bad'),
  ]).toEqual([itemOf('twice', 'second'), itemOf('old', 'kept'), itemOf('new', 'made'), undefined]);
  const inputSourceArn = 'arn:aws:s3:::exchange/in/a';
  expect(output(arn, '-0/output/condition-check-failures/')).toMatchObject([
    {
      itemLocation: { inputSourceArn, itemIndex: 2 },
      newImage: itemOf('old', 'lost'),
      oldImage: itemOf('old', 'kept'),
    },
  ]);
  expect(output(arn, '-0/output/errors/')).toMatchObject([
    { itemLocation: { itemIndex: 4 }, errorMessages: [expect.stringContaining(':missing')] },
    { itemLocation: { itemIndex: 5 } },
  ]);
  expect(output(arn, '/manifest')).toMatchObject([
    { inputSourceArn, fileProcessingStatus: 'FULLY_PROCESSED', processedRanges: [[0, 5]] },
  ]);
  expect(await start({ ClientToken: 'once' })).toEqual(arn);
  const other = { ...REQUEST, ClientToken: 'once', MaxWriteRequestUnits: 2_000 };
  expect(await one.call('StartBulkPutItems', other)).toBe('IdempotentParameterMismatchException');
  expect(await one.call('CancelBulkOperation', arn)).toBe('ValidationException');
  expect(await one.ok('ListBulkOperations', {})).toMatchObject({
    BulkOperationsSummaryList: [arn],
  });
});

it('[S1] writes each row once although leaders are killed', async () => {
  const { one, world, store, jobs, put, start, ended, output, killLeader } = await withTable(2, {});
  for (const name of ['a', 'b'])
    await put(
      `in/${name}`,
      Array.from({ length: 60 }, (_, i) => row(name + i, 'x'.repeat(200), ONLY_NEW)).join(''),
    );
  const arn = await start();
  store.mood = 'slow';
  for (const items of [1, 70]) {
    await world.until(() => (jobs()[0]?.counts.items ?? 0) >= items, 200_000);
    // The leader must have written rows that its checkpoint lacks.
    while ((await one.scan('orders')).length <= (jobs()[0]?.counts.items ?? 0)) await world.run(20);
    await killLeader();
  }
  store.mood = 'well';
  expect(await ended(arn)).toMatchObject({
    BulkOperationStatus: 'COMPLETED',
    ProcessedItemCount: 120,
  });
  expect(output(arn, '-0/')).toEqual([]);
  expect(await one.scan('orders')).toHaveLength(120);
  expect(world.failures).toEqual([]);
});

it('keeps to its rate and to one operation for a table, and a cancellation says exactly what was written', async () => {
  const { one, world, put, start, ended, output } = await withTable(3);
  await put('in/a', lines(100, 'x'.repeat(50_000)));
  await put('in/b', line('late', 'x'));
  const arn = await start({ MaxWriteRequestUnits: 1_024 });
  expect(await one.call('StartBulkPutItems', REQUEST)).toBe('ResourceInUseException');
  await world.run(1_000);
  expect(await one.ok('CancelBulkOperation', arn)).toMatchObject({
    BulkOperationStatus: 'CANCELLING',
  });
  const description = await ended(arn);
  const written = (await one.scan('orders')).length;
  expect(description).toMatchObject({
    BulkOperationStatus: 'CANCELLED',
    FailureCode: 'RequestCancelled',
    ProcessedItemCount: written,
  });
  const seconds = Number(description['EndTime']) - Number(description['StartTime']);
  expect((written * 49) / seconds).toBeLessThanOrEqual(1_024);
  expect(output(arn, '/manifest')).toMatchObject([
    { fileProcessingStatus: 'PARTIALLY_PROCESSED', processedRanges: [[0, written - 1]] },
    { fileProcessingStatus: 'NOT_PROCESSED', processedRanges: [] },
  ]);
});

it('fails if its table is deleted, and leaves a new table of that name alone', async () => {
  const { one, world, put, start, ended, output, itemAt } = await withTable(4);
  await put('in/a', lines(100, 'x'.repeat(50_000)));
  const arn = await start({ MaxWriteRequestUnits: 1_024 });
  await world.run(500);
  await one.ok('DeleteTable', { TableName: 'orders' });
  await one.create('orders');
  expect(await ended(arn)).toMatchObject({
    BulkOperationStatus: 'FAILED',
    FailureCode: 'DynamoDBResourceNotFoundException',
  });
  expect(await itemAt('k99')).toBeUndefined();
  expect(output(arn, '/manifest')).toMatchObject([{ fileProcessingStatus: 'NOT_AVAILABLE' }]);
});

it('[SEC-I1] [Z1] refuses bad requests, and callers who lack any of the rights', async () => {
  const { one } = await withTable(5);
  const { InputS3Configuration: input, OutputS3Configuration: output } = REQUEST;
  for (const change of [
    { InputS3Configuration: { ...input, S3KeyPrefix: '../' } },
    { InputS3Configuration: { ...input, InputFormat: 'CSV' } },
    { OutputS3Configuration: { ...output, S3KeyPrefix: 'a/../..' } },
    { OutputS3Configuration: { ...output, S3Bucket: 'http://host' } },
    { OutputS3Configuration: { ...output, OutputType: [] } },
    { MaxWriteRequestUnits: 1_023 },
  ])
    expect(await one.call('StartBulkPutItems', { ...REQUEST, ...change })).toBe(
      'ValidationException',
    );
  expect(await one.call('StartBulkPutItems', { ...REQUEST, TableName: 'missing' })).toBe(
    'ResourceNotFoundException',
  );
  const rights = [
    allow('BulkPutItems', 'orders'),
    {
      ...allow('StartBulkOperation'),
      Resource: 'arn:aws:dynamodb:us-east-1:111122223333:bulk-operation/*',
    },
    { Effect: 'Allow', Action: 's3:GetObject', Resource: 'arn:aws:s3:::exchange/in/*' },
    { Effect: 'Allow', Action: 's3:PutObject', Resource: 'arn:aws:s3:::exchange/out/*' },
  ];
  const startWith = (statements: object[]) =>
    one.call('StartBulkPutItems', REQUEST, { caller: callerWith('app', ...statements) });
  for (const i of rights.keys())
    expect(await startWith(rights.toSpliced(i, 1))).toBe('AccessDeniedException');
  expect(await startWith(rights)).toHaveProperty('BulkOperationDescription');
});

it('[V2] waits for the level that has it', async () => {
  const { one } = await withTable(6, { nodes: 1, maxLevel: FLOOR_LEVEL });
  expect(await one.call('StartBulkPutItems', REQUEST)).toBe('ValidationException');
});
