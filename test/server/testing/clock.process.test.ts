import { afterAll, afterEach, expect, test } from 'vitest';
import { NO_TEST, olderThan } from '../../../src/base/ports/index.ts';
import { startCluster } from '../../../src/index.ts';
import { clientOf, iterators, raw, records, TABLES } from './scene.ts';

const cluster = await startCluster({ tables: TABLES });
const db = clientOf(cluster.clientConfig, 1);
afterEach(() => cluster.reset());
afterAll(() => cluster.stop());

const TableName = 'Ships';
const put = (id: string, days?: number) =>
  db.put({
    TableName,
    Item: { id, port: 'a', ...(days && { until: Math.floor(Date.now() / 1000) + days * 86_400 }) },
  });
const ids = async (input: object = { ConsistentRead: true }) =>
  (await db.scan({ TableName, ...input })).Items?.map(({ id }) => id).sort();

test('only what existed before an advance gets older by it', () => {
  const advances = [
    { at: 1_000, ms: 50 },
    { at: 1_010, ms: 20 },
  ];
  const times = [5, 10, 30, 35, 90, 100].map((age) =>
    olderThan(age, 1_020, { ...NO_TEST, advances }),
  );
  expect(times).toEqual([1_015, 1_010, 1_010, 1_005, 1_000, 990]);
  expect(olderThan(100, 1_005, { ...NO_TEST, advances })).toBe(955);
});

test('what is due has gone from the table and its index, and the stream has only the records of that', async () => {
  await Promise.all([put('soon', 30), put('later', 40), put('never')]);
  await cluster.advanceTime('23h');
  expect(await records(cluster)).toEqual(['INSERT later', 'INSERT never', 'INSERT soon']);
  await cluster.advanceTime('30d');
  expect(await records(cluster)).toEqual(['REMOVE soon']);
  expect([await ids(), await ids({ IndexName: 'by-port' })]).toEqual(
    Array(2).fill(['later', 'never']),
  );
  // DynamoDB leaves an item alone that has been due for five years, but this one would have gone long before.
  await cluster.advanceTime('4000d');
  expect(await ids()).toEqual(['never']);

  await cluster.reset();
  await put('soon', 1);
  await cluster.advanceTime(0);
  expect([await ids(), await records(cluster)]).toEqual([['soon'], ['INSERT soon']]);
});

test('iterators expire, and new ones work', async () => {
  const [ShardIterator] = await iterators(cluster);
  await cluster.advanceTime('14m');
  expect(await raw(cluster, 'GetRecords', { ShardIterator })).toHaveProperty('Records');
  await cluster.advanceTime('2m');
  expect((await raw(cluster, 'GetRecords', { ShardIterator })).__type).toMatch(
    /#ExpiredIteratorException$/,
  );
  expect(await records(cluster)).toEqual([]);
});

test('the period of recovery moves on, and the backup and the stream of a deleted table expire', async () => {
  const PointInTimeRecoverySpecification = {
    PointInTimeRecoveryEnabled: true,
    RecoveryPeriodInDays: 7,
  };
  await raw(cluster, 'UpdateContinuousBackups', { TableName, PointInTimeRecoverySpecification });
  const period = async () =>
    (await raw(cluster, 'DescribeContinuousBackups', { TableName })).ContinuousBackupsDescription
      .PointInTimeRecoveryDescription;
  await expect
    .poll(async () =>
      period().then((one) => one.LatestRestorableDateTime > one.EarliestRestorableDateTime),
    )
    .toBe(true);
  const { EarliestRestorableDateTime: RestoreDateTime } = await period();
  await cluster.advanceTime('6d');
  expect(await period()).toMatchObject({ EarliestRestorableDateTime: RestoreDateTime });
  await cluster.advanceTime('8d');
  const restore = { SourceTableName: TableName, TargetTableName: 'Old', RestoreDateTime };
  expect((await raw(cluster, 'RestoreTableToPointInTime', restore)).__type).toMatch(
    /#InvalidRestoreTimeException$/,
  );

  await raw(cluster, 'DeleteTable', { TableName });
  const left = async () => [
    (await raw(cluster, 'ListBackups', { BackupType: 'SYSTEM' })).BackupSummaries.length,
    (await raw(cluster, 'ListStreams', {})).Streams.length,
  ];
  await expect.poll(left).toEqual([1, 1]);
  await cluster.advanceTime('34d');
  expect(await left()).toEqual([1, 0]);
  await cluster.advanceTime('2d');
  expect(await left()).toEqual([0, 0]);
});

test('it works while a node is away, and refuses what is no duration', async () => {
  await put('soon', 1);
  await cluster.nodes[2]?.stop();
  await cluster.advanceTime('2d');
  expect(await ids()).toEqual([]);
  for (const duration of ['31 days', '-1h', -1, Number.NaN])
    await expect(cluster.advanceTime(duration)).rejects.toThrow('like 90s, 15m, 24h or 31d');
});
