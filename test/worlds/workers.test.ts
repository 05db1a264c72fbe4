import { expect, test } from 'vitest';
import { defaultArn } from '../../src/api/dynamodb/index.ts';
import { importOf, started } from '../support/transfers.ts';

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
