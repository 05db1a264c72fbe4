import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { quiet, sleep } from '../harness/proc.ts';
import { ask, scanAll } from './client.ts';
import { summaryOf } from './load/summary.ts';
import type { Options } from './options.ts';
import { printPhase, printPhaseHeader, type Stage, secondsOf } from './stage.ts';
import { anonymousMib, vitalsOf } from './vitals.ts';

const MIB = 1024 * 1024;
const WARM_UP_SECONDS = 2;
const RESTORE_FACTOR_MIN = 2;
const P99_FACTOR_MAX = 1.5;

/** The backup store of the scenario, beside the data directories. */
export function storeOf({ parent, port }: Options): string {
  return join(parent, `flotilla-soak-backups-${port}`);
}

/**
 * Loads a table by BatchWriteItem, backs it up, restores it, and backs it up again and again beside a load at a share of the capacity. Then it
 * exports the restored table and imports the files.
 */
export async function backup(stage: Stage): Promise<void> {
  try {
    await measureBackups(stage);
  } finally {
    rmSync(storeOf(stage.options), { recursive: true, force: true, maxRetries: 3 });
  }
}

async function measureBackups(stage: Stage): Promise<void> {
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

  const keys = { order: 'random', first: 0, count: fill.result } as const;
  const perSecond =
    options.share * (await stage.capacityOf(stage.load('mix', keys, { kind: 'full' })));
  const load = await stage.play(
    'load',
    stage.load('mix', keys, { kind: 'paced', perSecond }),
    WARM_UP_SECONDS + options.seconds,
  );
  const from = load.seconds.length;
  while (load.seconds.length < from + options.seconds)
    await call('DeleteBackup', { BackupArn: await backUp() });
  const end = load.seconds.length;
  await secondsOf(load, end + 1);
  await load.stop();
  const between = (first: number, last: number) =>
    summaryOf(load.seconds.slice(first, last), load.seconds[first - 1]?.atMs);
  const [calm, during] = [between(WARM_UP_SECONDS, from), between(from, end)];
  printPhaseHeader();
  printPhase('before', calm);
  printPhase('beside backups', during);
  verdicts.atMost('p99 beside backups', during.p99, P99_FACTOR_MAX * calm.p99, 'ms', 1);
  verdicts.atMost('kinds of failures', Object.keys(during.failures).length, 0, '');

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
