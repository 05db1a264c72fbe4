import { expect, test } from 'vitest';
import { defaultArn } from '../../src/api/dynamodb/index.ts';
import type { World } from '../../src/sim/index.ts';
import { findingsOf } from '../support/backups.ts';
import { importOf, lines, started } from '../support/transfers.ts';
import { statusOf } from '../support/world.ts';

// `npm run soak -- --workers` has these faults at random, and beside all others.

test.each(['workers: a worker is late', 'workers: a worker dies'] as const)(
  '[Q4] an export, an import and a restore have all items although "%s"',
  async (site) => {
    const { one, world, begin, ended, exported, dataOf, archived } = await started(1, { nodes: 3 });
    let faults = 0;
    const withFault = <Result>(job: () => Promise<Result>) => {
      for (const { forced } of world.machines) forced.set(site, () => faults++);
      return job();
    };
    await archived(60, 'x'.repeat(2_000));
    const items = await one.scan('orders');
    const arn = await begin('Export', { TableArn: defaultArn('orders'), S3Bucket: 'exchange' });
    expect(await withFault(() => ended(arn))).toMatchObject({ ExportStatus: 'COMPLETED' });
    expect(exported(arn)).toEqual(items);
    await withFault(async () => ended(await begin('Import', importOf(dataOf(arn)))));
    expect(await one.scan('copy')).toEqual(items);
    const latest = { SourceTableName: 'orders', UseLatestRestorableTime: true };
    expect(await withFault(() => one.restored(latest))).toEqual(items);
    expect(faults).toBeGreaterThanOrEqual(3);
    expect(world.failures).toEqual([]);
  },
);

/** From now on, every worker dies with its first work. The seed must be one whose node has workers. */
function killWorkers(world: World, isDue = () => true): void {
  const site = 'workers: a worker dies';
  world.time.observe(() => {
    if (isDue()) for (const { forced } of world.machines) forced.set(site, () => {});
  });
}

test('[Q4] an import whose worker always dies fails with that reason, and the doctor warns meanwhile', async () => {
  const { one, world, begin, ended, put } = await started(2, { nodes: 1 });
  await put('in/a', lines(10, 'v'));
  killWorkers(world);
  const arn = await begin('Import', importOf('in/'));
  await world.run(10_000);
  expect((await findingsOf(one)).join()).toContain(
    'warning: the import of table copy waits on n1: a worker has died: it was killed',
  );
  expect(await ended(arn)).toMatchObject({
    FailureCode: 'WorkerFailed',
    FailureMessage: expect.stringContaining('6 times at the same place, since a worker has died'),
  });
});

test('[Q4] an import whose worker dies only while it loads does not blame the backup store', async () => {
  const { world, begin, ended, put } = await started(2, { nodes: 1 });
  await put('in/a', lines(10, 'v'));
  killWorkers(world, () =>
    world.machines.some(({ node }) => node?.map.tables.some(({ restore }) => restore?.source)),
  );
  const arn = await begin('Import', importOf('in/'));
  expect(await ended(arn)).toMatchObject({ FailureCode: 'WorkerFailed', ProcessedItemCount: 10 });
});

test('[Q4] a backup and a restore whose worker always dies fail with that reason', async () => {
  const { one, world, archived } = await started(2, { nodes: 1 });
  await archived(10);
  await world.run(5_000);
  killWorkers(world);
  await one.ok('CreateBackup', { TableName: 'orders', BackupName: 'nightly' });
  const restore = { SourceTableName: 'orders', TargetTableName: 'copy' };
  await one.ok('RestoreTableToPointInTime', { ...restore, UseLatestRestorableTime: true });
  await world.run(20_000);
  const findings = (await findingsOf(one)).join('\n');
  for (const work of ['backup of table orders', 'restore of table copy'])
    expect(findings).toContain(`warning: the ${work} waits on n1: a worker has died`);
  await world.run(300_000);
  const failures = (await statusOf(world, 'n1')).backups?.failures ?? [];
  const given = failures.filter(({ reason }) => reason.includes('6 times at the same place'));
  expect(given.map(({ kind }) => kind).sort()).toEqual(['backup', 'restore']);
});
