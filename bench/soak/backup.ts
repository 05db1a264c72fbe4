import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { quiet, sleep } from '../harness/proc.ts';
import { atEnd } from '../harness/processes.ts';
import { ask, scanAll } from './client.ts';
import type { Options } from './options.ts';
import type { Stage } from './stage.ts';
import { anonymousMib, vitalsOf } from './vitals.ts';

const MIB = 1024 * 1024;
const RESTORE_FACTOR_MIN = 2;

/** The backup store of a scenario, beside the data directories. It is removed at the end of the run. */
export function storeOf({ parent, port }: Options): string {
  const store = join(parent, `flotilla-soak-backups-${port}`);
  atEnd(() => rmSync(store, { recursive: true, force: true, maxRetries: 3 }));
  return store;
}

/** Loads a table by BatchWriteItem, backs it up and restores it. Then it exports the restored table and imports the files. */
export async function backup(stage: Stage): Promise<void> {
  const { cluster, options, settings, verdicts } = stage;
  const [port = 0] = cluster.ports;
  const pids = cluster.nodes.map((node) => cluster.pidOf(node));
  const call = async (operation: string, parameters: object) => {
    const { status, body } = await ask(port, operation, parameters);
    if (status !== 200)
      throw new Error(`${operation} was answered ${status}: ${JSON.stringify(body)}`);
    return JSON.stringify(body);
  };
  const until = async (operation: string, parameters: object, text: string) => {
    for (let said = ''; !said.includes(text); await sleep(100)) {
      said = await call(operation, parameters);
      if (said.includes('"FailureCode"')) throw new Error(`${operation} was answered ${said}`);
    }
  };
  const backUp = async () => {
    const BackupArn = /"BackupArn":"(.*?)"/.exec(
      await call('CreateBackup', { TableName: settings.table, BackupName: 'soak' }),
    )?.[1];
    await until('DescribeBackup', { BackupArn }, '"BackupStatus":"AVAILABLE"');
    return BackupArn;
  };
  const timed = async <T>(what: string, work: () => Promise<T>) => {
    await quiet(pids);
    let peakMib = 0;
    const look = () => {
      peakMib = Math.max(peakMib, ...pids.map(anonymousMib));
    };
    const looks = setInterval(look, 100);
    const cpuSeconds = () =>
      cluster.nodes.reduce((sum, node) => sum + vitalsOf(cluster, node).cpuSeconds, 0);
    const cpuBefore = cpuSeconds();
    const began = performance.now();
    const result = await work().finally(() => clearInterval(looks));
    const seconds = (performance.now() - began) / 1000;
    look();
    const rate = (options.items * options.valueBytes) / MIB / seconds;
    console.log(
      `${what}: ${seconds.toFixed(1)} s, ${(options.items / seconds).toFixed(0)} items/s, ${rate.toFixed(1)} MiB/s; the nodes took ${(cpuSeconds() - cpuBefore).toFixed(1)} s of processor time, and the largest one had ${peakMib.toFixed(0)} MiB`,
    );
    return { result, seconds };
  };

  const fill = await timed('BatchWriteItem', () => stage.fill(0, options.items));
  const { result: BackupArn } = await timed('backup', backUp);
  const restore = await timed('restore', async () => {
    await call('RestoreTableFromBackup', { BackupArn, TargetTableName: 'restored' });
    await until('DescribeTable', { TableName: 'restored' }, '"TableStatus":"ACTIVE"');
  });
  verdicts.equal('items restored', await scanAll(port, 'restored'), fill.result);
  verdicts.atMost(
    'time of the restore',
    restore.seconds,
    fill.seconds / RESTORE_FACTOR_MIN,
    's',
    1,
  );

  const restored = { TableName: 'restored' };
  const { TableArn, KeySchema, AttributeDefinitions } = JSON.parse(
    await call('DescribeTable', restored),
  ).Table;
  const recover = (PointInTimeRecoveryEnabled: boolean) =>
    call('UpdateContinuousBackups', {
      ...restored,
      PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled },
    });
  await timed('first copy for the archive', async () => {
    await recover(true);
    await until('DescribeContinuousBackups', restored, 'LatestRestorableDateTime');
  });
  const { result: exportId } = await timed('export', async () => {
    const { ExportArn } = JSON.parse(
      await call('ExportTableToPointInTime', { TableArn, S3Bucket: 'soak' }),
    ).ExportDescription;
    await until('DescribeExport', { ExportArn }, '"ExportStatus":"COMPLETED"');
    return ExportArn.split('/').at(-1);
  });
  await recover(false);
  await timed('import', async () => {
    const { ImportArn } = JSON.parse(
      await call('ImportTable', {
        S3BucketSource: { S3Bucket: 'soak', S3KeyPrefix: `AWSDynamoDB/${exportId}/data/` },
        InputFormat: 'DYNAMODB_JSON',
        InputCompressionType: 'GZIP',
        TableCreationParameters: {
          TableName: 'imported',
          BillingMode: 'PAY_PER_REQUEST',
          KeySchema,
          AttributeDefinitions,
        },
      }),
    ).ImportTableDescription;
    await until('DescribeImport', { ImportArn }, '"ImportStatus":"COMPLETED"');
  });
  verdicts.equal('items imported', await scanAll(port, 'imported'), fill.result);
}
