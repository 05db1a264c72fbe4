import { expect, test } from 'vitest';
import { until } from '../../process/processes.ts';
import { ROLLING } from '../../support/streams.ts';
import { useScenes } from './migrate-scene.ts';

const sceneOf = useScenes();

test('[M6] [Y9] a migration follows shards that end by age, also those that end while it is stopped', async () => {
  const scene = await sceneOf('rolling', { isAwkward: false, definition: ROLLING });
  const rollOver = async (n: number) => {
    await scene.put('a', { n: { N: `${n}` } });
    await scene.put(`${n}`);
    await sceneOf.source().advanceTime('4h');
  };
  const run = scene.start();
  await until('the end of the copy', () => run.migration.status[0]?.phase === 'following');
  for (const n of [1, 2]) await rollOver(n);
  run.kill();
  await run.ended;
  for (const n of [3, 4]) await rollOver(n);
  await scene.remove('1');
  const shards = new Set<unknown>();
  const ended = await scene.finish((_, operation, input) => {
    if (operation === 'GetShardIterator') shards.add(input['ShardId']);
  });
  const [target, source] = await scene.items();
  expect([ended, target, source.size]).toEqual([{ code: 0 }, source, 4]);
  expect(shards.size).toBeGreaterThanOrEqual(3);
});
