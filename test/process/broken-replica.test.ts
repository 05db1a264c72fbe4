import { afterEach, expect, test } from 'vitest';
import { FaultyCluster } from './faulty-cluster.ts';
import { call, until } from './processes.ts';

let faulty: FaultyCluster;
afterEach(() => faulty.cluster.stop());

test('[V7] a replica that meets a broken invariant stops alone, is reported, and begins anew', async () => {
  faulty = await FaultyCluster.start();
  const { cluster, victim } = faulty;
  const stoppedBy = async (): Promise<string[]> => {
    const { groups } = await cluster.status(victim);
    return groups.flatMap(({ stopped }) => Object.values(stopped));
  };
  const writers = await faulty.load('before');
  faulty.inject({ kind: 'break-replica', at: 'the entry' });
  const Item = { pk: { S: 'the entry' }, v: { S: 'x' } };
  const put = () => call(victim.httpPort, 'PutItem', { TableName: 'loads', Item });
  // A replica that lags may get the item in a snapshot and never apply the entry, so the write is repeated.
  await until('the others have the item, and it says that it has stopped', async () => {
    const { status } = await put();
    return status === 200 && (await stoppedBy()).join().includes('below zero');
  });
  await writers.goOn(200);
  faulty.inject({ kind: 'allow-replacement' });
  await until('another replica is in its place', async () => (await stoppedBy()).length === 0);
  await writers.goOn(200);
  const { acknowledged } = await writers.stop();
  expect(cluster.process(victim).isRunning).toBe(true);
  await faulty.expectAll(acknowledged);
});
