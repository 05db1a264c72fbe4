import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { expect, onTestFinished, test } from 'vitest';
import { startCluster, startTrigger } from '../../../src/index.ts';
import { clientOn, connect } from '../../../src/tools/client/index.ts';
import { listStreamArns } from '../../../src/tools/triggers/streams.ts';
import { definitionOf, POLL } from '../../tools/triggers/scene.ts';

const TableName = 'orders';
const ONCE = { pauseMsFirst: 0, pauseMsMax: 0, attemptsMax: 1 };

test('[Y5] reset leaves no stream, record, backup or export of earlier tests', async () => {
  const bucket = mkdtempSync(join(tmpdir(), 'flotilla-reset-'));
  onTestFinished(() => rmSync(bucket, { recursive: true }));
  const tables = [definitionOf(TableName)];
  const cluster = await startCluster({ nodes: 1, tables, buckets: { bucket } });
  onTestFinished(cluster.stop);
  const client = new DynamoDB(cluster.clientConfig);
  const api = clientOn(connect(cluster.clientConfig), ONCE);
  onTestFinished(() => {
    client.destroy();
    api.close();
  });
  const journalBytes = async () => {
    const text = await (await fetch(`${cluster.endpoints[0]}/metrics`)).text();
    const sizes = [...text.matchAll(/^flotilla_stream_bytes\S* (\d+)$/gm)];
    return sizes.reduce((sum, [, bytes]) => sum + Number(bytes), 0);
  };
  const { Table } = await client.describeTable({ TableName });
  await client.putItem({ TableName, Item: { id: { S: 'a' } } });
  await client.createBackup({ TableName, BackupName: 'first' });
  await client.updateContinuousBackups({
    TableName,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
  });
  const exported = () =>
    client.exportTableToPointInTime({ TableArn: Table?.TableArn, S3Bucket: 'bucket' }).then(
      () => true,
      () => false,
    );
  await expect.poll(exported, POLL).toBe(true);
  expect(await journalBytes()).toBeGreaterThan(0);

  await cluster.reset();
  const { Table: next } = await client.describeTable({ TableName });
  expect(await listStreamArns(api, TableName)).toEqual([next?.LatestStreamArn]);
  expect((await client.listBackups({ BackupType: 'ALL' })).BackupSummaries).toEqual([]);
  expect((await client.listExports({})).ExportSummaries).toEqual([]);
  await expect.poll(journalBytes, POLL).toBe(0);
});

test('a record on which a handler throws does not outlast reset', async () => {
  const cluster = await startCluster({ nodes: 1, tables: [definitionOf(TableName)] });
  onTestFinished(cluster.stop);
  const client = new DynamoDB(cluster.clientConfig);
  onTestFinished(() => client.destroy());
  const seen: unknown[] = [];
  const trigger = await startTrigger({
    ...cluster.clientConfig,
    table: TableName,
    notice: () => {},
    async handler({ Records }) {
      seen.push(Records[0]?.dynamodb.Keys['id']?.S);
      if (seen.at(-1) === 'bad') throw new Error('no');
    },
  });
  onTestFinished(trigger.stop);
  await client.putItem({ TableName, Item: { id: { S: 'bad' } } });
  await expect.poll(() => seen, POLL).toContain('bad');
  await cluster.reset();
  await client.putItem({ TableName, Item: { id: { S: 'good' } } });
  await trigger.caughtUp();
  expect(seen.at(-1)).toBe('good');
});

test('reset frees the memory of large stream records', async () => {
  const program = ['--expose-gc', join(import.meta.dirname, 'reset-rounds.mjs'), '1', '150', '2'];
  const { stdout } = await promisify(execFile)(process.execPath, program);
  const mebibytes = stdout.trim().split('\n').map(Number);
  expect(mebibytes).toHaveLength(2);
  // The records of one round have 30 MB, and their memtables as much. The code and the log take 45 to 75.
  expect(Math.max(...mebibytes), stdout).toBeLessThan(80);
});

test('a declared table has its point-in-time recovery after the start and after a reset', async () => {
  const PointInTimeRecoverySpecification = {
    PointInTimeRecoveryEnabled: true,
    RecoveryPeriodInDays: 7,
  };
  const tables = [{ ...definitionOf(TableName), PointInTimeRecoverySpecification }];
  const cluster = await startCluster({ nodes: 1, tables });
  onTestFinished(cluster.stop);
  const client = new DynamoDB(cluster.clientConfig);
  onTestFinished(() => client.destroy());
  const recovery = async () =>
    (await client.describeContinuousBackups({ TableName })).ContinuousBackupsDescription
      ?.PointInTimeRecoveryDescription;
  const enabled = { PointInTimeRecoveryStatus: 'ENABLED', RecoveryPeriodInDays: 7 };
  expect(await recovery()).toMatchObject(enabled);
  for (let resets = 0; resets < 3; resets++) await cluster.reset();
  expect(await recovery()).toMatchObject(enabled);
  await expect.poll(recovery, POLL).toHaveProperty('LatestRestorableDateTime');
  expect((await client.listBackups({ BackupType: 'ALL' })).BackupSummaries).toEqual([]);
});
