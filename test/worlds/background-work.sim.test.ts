import { expect, test } from 'vitest';
import { Processors } from '../../src/sim/faults/processors.ts';
import { BackupWorld } from '../support/backups.ts';
import { nodeOf } from '../support/world.ts';

const MIB = 1024 * 1024;

/** One node with a slow processor and 32 MiB of items. */
async function started() {
  const one = await BackupWorld.start(1, {
    nodes: 1,
    thresholds: { backupFileBytes: MIB },
    limits: { logSegmentBytes: 8 * MIB },
  });
  const { world } = one;
  await one.create('large');
  await one.fill('large', 2_048, 'x'.repeat(16 * 1024));
  await one.create('used');
  const processors = new Processors(world, 2);
  processors.begin();
  const put = { TableName: 'used', Item: { pk: { S: 'busy' } } };

  /** Takes a backup beside writes that each need a millisecond of the processor. */
  async function backUpBeside(perSecond: number) {
    const { time } = world;
    const { process } = world.machine('n1');
    const latencies: number[] = [];
    let isDone = perSecond === 0;
    const write = () => {
      if (isDone || !process) return;
      const beganAt = time.now;
      time.after(1000 / perSecond, write);
      process.runNow('io', () => {
        processors.spend(process, 1);
        void one.ask('PutItem', put).then(() => latencies.push(time.now - beganAt));
      });
    };
    write();
    await world.run(2_000);
    latencies.length = 0;
    const beganAt = time.now;
    await one.backUp('large');
    isDone = true;
    latencies.sort((a, b) => a - b);
    return { ms: time.now - beganAt, p50: latencies[latencies.length >> 1] ?? 0 };
  }
  return { world, backUpBeside };
}

test('[Q2] a backup takes the time that clients leave, and delays them less than at full speed', async () => {
  const { world, backUpBeside } = await started();
  const idle = await backUpBeside(0);
  const light = await backUpBeside(20);
  const half = await backUpBeside(500);
  // A budget that knows of no clients allows full slices at full speed.
  nodeOf(world, 'n1').background.served = () => {};
  await world.run(5_000);
  const unpaced = await backUpBeside(500);
  expect(idle.ms / light.ms).toBeGreaterThan(0.6);
  expect(idle.ms / half.ms).toBeGreaterThan(0.2);
  expect(half.p50).toBeLessThan(unpaced.p50 / 2);
  expect(world.failures).toEqual([]);
});
