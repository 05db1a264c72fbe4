import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type Cluster, startCluster } from '../../../src/index.ts';
import { FlotillaProcess } from '../../process/processes.ts';
import { ROLLING } from '../../support/streams.ts';
import { POLL, Scene } from './scene.ts';

let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1 });
});
afterAll(() => cluster.stop());

/** A table whose stream's shards end after four hours. */
async function rollingScene(): Promise<Scene> {
  const scene = await Scene.on(cluster);
  const { Table } = await scene.client.describeTable({ TableName: scene.table });
  await scene.client.tagResource({ ResourceArn: Table?.TableArn, Tags: ROLLING.Tags });
  return scene;
}

async function outliveOpenShard(): Promise<void> {
  await cluster.advanceTime('4h');
  await cluster.advanceTime('25h');
}

test('[X5] a shard waits for its grandparent, although the shard between them is empty', async () => {
  const scene = await rollingScene();
  const numbers = Array.from({ length: 31 }, (_, i) => i + 1);
  await scene.write(numbers.slice(0, -1));
  await cluster.advanceTime('4h');
  await cluster.advanceTime('4h');
  await scene.write(numbers.slice(-1));
  const { batches, caughtUp } = await scene.trigger({ batchSize: 1 });
  await caughtUp();
  expect(batches.flat()).toEqual(numbers);
});

test('[X5] a trigger that has stopped in the last batch of a shard is told that the next shard has expired', async () => {
  const scene = await rollingScene();
  await scene.write([1]);
  let stopped: Promise<void> | undefined;
  const first = await scene.trigger({
    name: 'late',
    // The end of the shard closes the batch.
    batchWindowMs: 300_000,
    handler() {
      stopped = first.stop();
    },
  });
  await cluster.advanceTime('4h');
  await expect.poll(() => first.batches, POLL).toEqual([[1]]);
  await stopped;
  await scene.write([2]);
  await outliveOpenShard();
  await scene.write([3]);
  const second = await scene.trigger({ name: 'late' });
  await second.caughtUp();
  expect(second.batches).toEqual([[3]]);
  expect(scene.notices).toEqual([expect.stringContaining('may be lost')]);
});

test('[X5] tail exits with 1 if shards have expired since its start time, and otherwise with 0', async () => {
  const scene = await rollingScene();
  const tailFrom = async (time: Date) => {
    const flags = ['--from', time.toISOString(), '--endpoint', cluster.clientConfig.endpoint];
    const tail = new FlotillaProcess(['streams', 'tail', scene.table, '--no-follow', ...flags]);
    onTestFinished(async () => void (await tail.end('SIGKILL')));
    const { code, stdout } = await tail.exited();
    return [code, stdout.trim().split('\n').length];
  };
  const before = new Date();
  await scene.write([1]);
  await outliveOpenShard();
  const after = new Date();
  await scene.write([2]);
  expect(await Promise.all([before, after].map(tailFrom))).toEqual([
    [1, 1],
    [0, 1],
  ]);
});
