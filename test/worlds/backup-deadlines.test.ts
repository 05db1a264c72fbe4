import { expect, test } from 'vitest';
import { ControllerClient } from '../../src/cluster/router/index.ts';
import { Processors } from '../../src/sim/faults/processors.ts';
import { BackupWorld, findingsOf } from '../support/backups.ts';
import { mapOf } from '../support/nodes.ts';
import { nodeOf } from '../support/world.ts';

const MIB = 1024 * 1024;
const EVERY_MS = 20_000;
const TOO_SLOW = /^warning: a scheduled backup cannot finish before the next one is due: n\d needs/;

/** A cluster with this many MiB of items, of which a backup makes 128 files. */
async function started(mib = 8, nodes = 1) {
  const one = await BackupWorld.start(1, {
    nodes,
    diskLatencyMs: [10, 12],
    thresholds: { backupFileBytes: (mib * MIB) / 128 },
    limits: { logSegmentBytes: 8 * MIB },
  });
  const { world } = one;
  await one.create('large');
  await one.fill('large', 256, 'x'.repeat((mib * MIB) / 256));
  const controller = new ControllerClient(one.backups.client);
  const schedule = () => mapOf(world).backups?.schedule;
  const setSchedule = (everyMs: number) =>
    world.settle(
      controller.command({
        kind: 'schedule-backups',
        request: `every ${everyMs}`,
        schedule: { everyMs, keep: 2 },
        time: one.backups.now(),
      }),
    );
  return {
    one,
    world,
    setSchedule,
    limit: (bytesPerSecond: number | null) =>
      world.settle(controller.command({ kind: 'limit-background', bytesPerSecond })),
    /** Resolves with the time at which the second backup is due, once the first one has its cut. */
    async schedule(everyMs = EVERY_MS) {
      const time = one.backups.now();
      await setSchedule(everyMs);
      await world.until(() => (schedule()?.dueAt ?? 0) > time, 5_000);
      return time + everyMs;
    },
    untilComplete: () => world.until(() => mapOf(world).backups?.jobs.length === 0, 300_000),
  };
}

/** Lets work take time, and begins a client that writes without a pause. Returns the outcomes of its writes so far. */
async function keepBusy(one: BackupWorld, slowdown = 10): Promise<readonly unknown[]> {
  new Processors(one.world, slowdown).begin();
  const outcomes: unknown[] = [];
  const put = { TableName: 'large', Item: { pk: { S: 'busy' } } };
  void (async () => {
    for (;;) outcomes.push(await one.ask('PutItem', put));
  })();
  await one.world.run(2_000);
  return outcomes;
}

test('[Q2] beside a load that never pauses, a scheduled backup takes most of its time, and is done before the next one is due', async () => {
  // Other programs saturate the machine, and these items take over a minute at the usual minimum rate.
  const { one, world, schedule, untilComplete } = await started(64);
  const { background } = nodeOf(world, 'n1');
  background.tick = background.tick.bind(background, 100);
  const outcomes = await keepBusy(one, 1);
  const dueAt = await schedule();
  await world.run(EVERY_MS / 2);
  expect(await findingsOf(one)).toEqual([expect.stringMatching(/^ok/)]);
  await untilComplete();
  expect(dueAt - one.backups.now()).toBeGreaterThan(0);
  expect(dueAt - one.backups.now()).toBeLessThan(EVERY_MS / 2);
  expect(outcomes.filter((outcome) => typeof outcome === 'string')).toEqual([]);
  await world.run(2_500);
  expect(background.deadlineRate).toBe(0);
});

test('[Q2] the limit of an operator holds, and doctor says beforehand that a backup cannot finish', async () => {
  const { one, world, schedule, limit, untilComplete } = await started();
  const { background } = nodeOf(world, 'n1');
  await keepBusy(one);
  await limit(MIB / 4);
  const dueAt = await schedule();
  const [spent, since] = [background.spent.bulk, world.time.now];
  await world.run(EVERY_MS / 4);
  expect(await findingsOf(one)).toEqual([expect.stringMatching(TOO_SLOW)]);
  expect(background.spent.bulk - spent).toBeLessThan(
    (MIB / 4) * ((world.time.now - since) / 1000 + 2),
  );

  await limit(null);
  await untilComplete();
  expect(one.backups.now()).toBeLessThan(dueAt);
  await world.run(2_500);
  expect(await findingsOf(one)).toEqual([expect.stringMatching(/^ok/)]);
  // No backup is in progress now.
  await limit(MIB / 4);
  expect(mapOf(world).backups?.jobs).toEqual([]);
  expect(await findingsOf(one)).toEqual([expect.stringMatching(TOO_SLOW)]);
});

test('[Q2] a longer interval gives the backup that is running more time', async () => {
  const { one, world, schedule, limit, setSchedule } = await started();
  await limit(MIB / 4);
  await schedule();
  await world.run(EVERY_MS / 4);
  expect(await findingsOf(one)).toEqual([expect.stringMatching(TOO_SLOW)]);
  await setSchedule(100 * EVERY_MS);
  await world.run(2_500);
  expect(await findingsOf(one)).toEqual([expect.stringMatching(/^ok/)]);
  expect(nodeOf(world, 'n1').background.deadlineRate).toBeLessThan(MIB / 16);
});

test('[Q2] a slightly longer interval gives the running backup more time, not less', async () => {
  const { world, schedule, setSchedule, limit } = await started(1);
  const withinMs = () => nodeOf(world, 'n1').monitor.backups.scheduled?.withinMs ?? Number.NaN;
  await limit(MIB / 64);
  await schedule();
  await world.run(0.6 * EVERY_MS);
  const before = withinMs();
  await setSchedule(1.25 * EVERY_MS);
  await world.run(2_500);
  expect(withinMs()).toBeGreaterThan(before);
});

test('[Q2] the running backup keeps the whole new interval after a restart', async () => {
  const { world, schedule, setSchedule, limit } = await started(1);
  await limit(MIB / 64);
  await schedule();
  await setSchedule(10 * EVERY_MS);
  world.kill('n1');
  world.launch('n1');
  await world.run(EVERY_MS / 2);
  expect(nodeOf(world, 'n1').monitor.backups.scheduled?.withinMs).toBeGreaterThan(9 * EVERY_MS);
});

test('[Q2] nodes that have restarted still know what their items cost, beside larger shards of cheaper items', async () => {
  const { one, world, schedule, untilComplete } = await started(1 / 2, 3);
  await one.create('flags', 0, {
    AttributeDefinitions: ['pk', 'g'].map((AttributeName) => ({
      AttributeName,
      AttributeType: 'S',
    })),
    GlobalSecondaryIndexes: [
      {
        IndexName: 'texts',
        KeySchema: [{ AttributeName: 'g', KeyType: 'HASH' }],
        Projection: { ProjectionType: 'INCLUDE', NonKeyAttributes: ['text'] },
      },
    ],
  });
  const values = {
    g: { S: 'all' },
    text: { S: 'x'.repeat(3_000) },
    flags: { L: Array.from({ length: 1_000 }, () => ({ BOOL: true })) },
  };
  for (let i = 0; i < 90; i++)
    await one.ok('PutItem', { TableName: 'flags', Item: { pk: { S: `k${i}` }, ...values } });
  const names = world.machines.map(({ name }) => name);
  const bytesLeft = () =>
    names.map((name) => nodeOf(world, name).monitor.backups.scheduled?.bytesLeft ?? 0);
  await schedule(100 * EVERY_MS);
  await untilComplete();
  await world.run(5_000);
  const before = bytesLeft();
  expect(Math.min(...before)).toBeGreaterThan(MIB / 4);
  for (const name of names) world.kill(name);
  for (const name of names) world.launch(name);
  await world.run(10_000);
  for (const [i, bytes] of bytesLeft().entries())
    expect(bytes).toBeGreaterThan(0.7 * (before[i] ?? Number.NaN));
});

test('[Q2] doctor says beforehand that the store is too slow for the schedule', async () => {
  const { one, world, schedule } = await started();
  await keepBusy(one);
  const dueAt = await schedule();
  one.store.mood = 'slow';
  // The node must first have copied for ten seconds.
  await world.run((3 * EVERY_MS) / 4);
  expect(await findingsOf(one)).toEqual([expect.stringMatching(TOO_SLOW)]);
  expect(one.backups.now()).toBeLessThan(dueAt);
  await world.run(EVERY_MS / 2);
  expect(mapOf(world).backups?.schedule?.dueAt).toBe(dueAt);
  expect(await findingsOf(one)).toEqual([expect.stringMatching(/has been due for \d s/)]);
});
