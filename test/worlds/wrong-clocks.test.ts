import { assert, describe, expect, it } from 'vitest';
import { utf8Text } from '../../src/base/bytes/index.ts';
import type { RestorePlan } from '../../src/cluster/backups/index.ts';
import { archiveFolder, DAY_MS, itemsFrom } from '../../src/cluster/backups/index.ts';
import { ALL_HASHES } from '../../src/state/item/index.ts';
import { BackupWorld, findingsOf } from '../support/backups.ts';
import { mapOf } from '../support/nodes.ts';

const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * DAY_MS;
const item = (v: string) => [`[["pk",{"S":"k0"}],["v",{"S":"${v}"}]]`];

async function archived(seed: number, options: Parameters<typeof BackupWorld.start>[1]) {
  const one = await BackupWorld.archived(seed, 1, options);
  const trueTime = async () => {
    await one.world.run(1_100);
    const time = one.world.time.wall;
    await one.world.run(100);
    return time;
  };
  const restoredTo = (time: number) =>
    one.restored({ SourceTableName: 'orders', RestoreDateTime: time / 1000 });
  const refusalOf = (time: number) =>
    one.call('RestoreTableToPointInTime', {
      SourceTableName: 'orders',
      TargetTableName: 'never',
      RestoreDateTime: time / 1000,
    });
  const plan = (time: number, archive?: string) =>
    one.world.settle(
      one.administration.run({ kind: 'plan', time, archive, suffix: '-x', withKeys: false }),
    ) as Promise<RestorePlan>;
  return { one, world: one.world, trueTime, restoredTo, refusalOf, plan };
}

/** Restarts all nodes with this error of their clocks, and lets the archive have some rounds. */
async function restartWith(one: BackupWorld, errorMs: number, stopMs?: number): Promise<void> {
  const { world } = one;
  await one.restartWith(errorMs, stopMs);
  await world.until(() => world.isReady);
  await world.run(3_000);
}

describe('a single host whose clock was wrong', () => {
  it.each([HOUR_MS, YEAR_MS, -HOUR_MS])(
    '[P17] by %i ms restores the times after its correction at once, and refuses those that are ambiguous',
    async (errorMs) => {
      const { one, world, trueTime, restoredTo, refusalOf, plan } = await archived(1, { nodes: 1 });
      const before = await trueTime();
      const first = mapOf(world).backups?.archive?.name;
      await world.run(2_000);
      await restartWith(one, errorMs);
      const during = await trueTime();
      await one.fill('orders', 1, 'misdated');
      await world.run(2_000);
      await restartWith(one, 0);

      await one.fill('orders', 1, 'good');
      const after = await trueTime();
      await one.fill('orders', 1, 'bad');
      await world.run(2_000);
      expect(await restoredTo(after)).toEqual(item('good'));
      expect(await refusalOf(during)).toBe('InvalidRestoreTimeException');
      await expect(plan(during)).rejects.toThrow(/ambiguous|no archive has/);
      // The first archive has lost nothing, not even to a clock that was a year ahead.
      const { source } = await plan(before, errorMs < 0 ? first : undefined);
      expect(source).toMatchObject({ archive: first, stamp: 1000 * before });
      expect(await findingsOf(one)).toContainEqual(
        expect.stringMatching(/^warning: .* begins anew .*: the clock has gone back from/),
      );
    },
  );

  it.each([
    [40_000, 0],
    [100_000, 62_000],
  ])(
    '[P17] by %i ms, with a stop of %i ms meanwhile, does not restore the times in which it was',
    async (errorMs, stopMs) => {
      const { one, world, trueTime, refusalOf, plan } = await archived(1, { nodes: 1 });
      const before = await trueTime();
      await world.run(2_000);
      await restartWith(one, errorMs);
      await one.fill('orders', 1, 'misdated');
      const during = await trueTime();
      await world.run(10_000);
      if (stopMs > 0) await restartWith(one, errorMs, stopMs);
      await restartWith(one, 0);
      await world.run(45_000);
      expect(await refusalOf(during)).toBe('InvalidRestoreTimeException');
      await expect(plan(during)).rejects.toThrow(/ambiguous|no archive has/);
      expect((await plan(before)).source).toMatchObject({ stamp: 1000 * before });
    },
  );

  it('[P17] and was corrected keeps its new archive through a long stop', async () => {
    const { one, world } = await archived(1, { nodes: 1 });
    await restartWith(one, HOUR_MS);
    await restartWith(one, 0);
    const second = mapOf(world).backups?.archive?.name;
    await restartWith(one, 0, 14 * HOUR_MS);
    expect(mapOf(world).backups?.archive?.name).toBe(second);
  });

  it('[P17] by being behind is not excused by an earlier stop of a similar length', async () => {
    const { one } = await archived(1, { nodes: 1 });
    await restartWith(one, 0, 2 * HOUR_MS + 300_000);
    await restartWith(one, -2 * HOUR_MS);
    const misdated = mapOf(one.world).backups?.archive?.name;
    await restartWith(one, 0);
    expect(mapOf(one.world).backups?.archive?.name).not.toBe(misdated);
  });

  it('[Y5] keeps the records that it has dated two days back', async () => {
    const one = await BackupWorld.start(4, { nodes: 1 });
    const StreamSpecification = { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' };
    await one.create('orders', 0, { StreamSpecification });
    await restartWith(one, -2 * DAY_MS);
    await one.fill('orders', 5, 'misdated');
    await restartWith(one, 0);
    await one.world.run(10_000);
    const segments = [...(one.world.machine('n1').node?.replicas.allData() ?? [])].flatMap(
      ({ machine }) => [...machine.journal.segments()],
    );
    expect(segments.reduce((sum, { last, trimmed }) => sum + last - trimmed, 0)).toBe(5);
  });

  it('[P17] leaves out the times that a setback of half a minute shows twice, and keeps its archive', async () => {
    const { one, world, trueTime, restoredTo, refusalOf } = await archived(2, { nodes: 1 });
    const first = mapOf(world).backups?.archive?.name;
    world.machine('n1').wallErrorMs = 30_000;
    await world.run(70_000);
    world.machine('n1').wallErrorMs = 0;
    const during = await trueTime();
    await one.fill('orders', 1, 'later');
    expect(await refusalOf(during)).toBe('PointInTimeRecoveryUnavailableException');
    await world.run(10_000);
    expect(await findingsOf(one)).toContainEqual(
      "problem: table orders cannot be restored to the present: the cluster's time has jumped",
    );
    await world.run(25_000);
    expect(await refusalOf(during)).toBe('InvalidRestoreTimeException');
    const after = await trueTime();
    await world.run(2_000);
    expect(await restoredTo(after)).toEqual(item('later'));
    expect(mapOf(world).backups?.archive?.name).toBe(first);
  });

  it.each([
    ['while it runs', false],
    ['by a restart', true],
  ])(
    '[P17] and is set back by 20 s %s offers no time before the clock has caught up with its timestamps',
    async (_, restarts) => {
      const { one, world } = await archived(2, { nodes: 1, thresholds: { archiveMs: 1_000 } });
      await restartWith(one, 20_000);
      if (restarts) await restartWith(one, 0);
      else world.machine('n1').wallErrorMs = 0;
      const writes: number[] = [];
      while (writes.length < 100) {
        await one.fill('orders', 1, `${writes.length}`);
        writes.push(world.time.wall);
        await world.run(250);
      }
      const { access } = one.catalogue;
      const name = mapOf(world).backups?.archive?.name as string;
      const [table] = (await world.settle(one.catalogue.newestHead(name)))?.tables ?? [];
      const [stamp] = table?.windows.at(-1) ?? [];
      assert(table && stamp);
      const source = { folder: archiveFolder(name), index: table.index, stamp };
      const items: unknown[] = [];
      const read = async () => {
        for await (const records of itemsFrom(access, source, ALL_HASHES))
          items.push(...records.map(({ item }) => JSON.parse(utf8Text(item))));
      };
      await world.settle(read());
      const last = writes.findLastIndex((time) => time <= stamp / 1000);
      expect(items).toEqual([{ pk: { S: 'k0' }, v: { S: `${last}` } }]);
    },
  );

  it('[P17] goes on with its schedule, and keeps the backups that are truly the newest', async () => {
    const one = await BackupWorld.start(3, { nodes: 1 });
    const { world } = one;
    await one.create('orders', 1);
    await restartWith(one, YEAR_MS);
    await world.settle(
      one.administration.run({ kind: 'schedule', schedule: { everyMs: HOUR_MS, keep: 1 } }),
    );
    await world.run(5_000);
    await one.fill('orders', 1, 'second');
    await restartWith(one, 0);
    await world.run(5_000);
    const { BackupSummaries } = await one.ok('ListBackups', {});
    expect(BackupSummaries).toHaveLength(1);
    expect(await one.restored({ BackupArn: BackupSummaries[0]?.BackupArn })).toEqual(
      item('second'),
    );
    expect(mapOf(world).backups?.schedule?.dueAt).toBeLessThan(world.time.wall + HOUR_MS);
  });

  it('[Y1, Y5] dates new records rightly, and lets the misdated ones and their shards expire', async () => {
    const one = await BackupWorld.start(4, { nodes: 1, thresholds: { journalMs: 20_000 } });
    const { world } = one;
    await restartWith(one, YEAR_MS);
    const StreamSpecification = { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' };
    for (const name of ['orders', 'gone']) await one.create(name, 1, { StreamSpecification });
    await one.ok('DeleteTable', { TableName: 'gone' });
    await world.run(3_000);
    await restartWith(one, 0);
    await one.fill('orders', 1, 'second');
    const segments = () =>
      [...(world.machine('n1').node?.replicas.allData() ?? [])].flatMap(({ machine }) =>
        [...machine.journal.segments()].filter(({ bytes }) => bytes > 0),
      );
    expect(
      segments().map(({ lastTime }) => Math.abs(lastTime - world.time.wall) < 1_000),
    ).toContain(true);
    await world.run(10_000);
    expect(segments()).toHaveLength(2);
    await world.run(20_000);
    expect(segments()).toEqual([]);
    expect(mapOf(world).streams?.map(({ tableName }) => tableName)).toEqual(['orders']);
  });
});

describe('one wrong clock of three', () => {
  it('[X1] never dates the archive, whichever node starts first', async () => {
    const { one, world, trueTime, restoredTo } = await archived(5, {});
    const first = mapOf(world).backups?.archive?.name;
    world.machine('n2').wallErrorMs = HOUR_MS;
    for (let round = 0; round < 9; round++) {
      for (const machine of world.machines) machine.kill();
      await world.run(100 * round);
      await world.start();
      await one.fill('orders', 1, `round ${round}`);
      await world.run(1_500);
    }
    const time = await trueTime();
    await one.fill('orders', 1, 'bad');
    await world.run(2_000);
    expect(await restoredTo(time)).toEqual(item('round 8'));
    expect(mapOf(world).backups).toMatchObject({ archive: { name: first }, failures: [] });
  });

  it('[P17] takes writes while only the wrong one and another have started, and does not offer those times', async () => {
    const { one, world, trueTime, restoredTo, refusalOf } = await archived(6, {});
    const before = await trueTime();
    await world.run(2_000);
    for (const machine of world.machines) machine.kill();
    world.machine('n2').wallErrorMs = -2 * DAY_MS;
    await world.start('n1', 'n2');
    await world.run(5_000);
    const during = await trueTime();
    await one.fill('orders', 1, 'undated');
    await world.run(65_000);
    expect(await findingsOf(one)).toContainEqual(
      expect.stringMatching(/^problem: .* behind: the clocks of the hosts disagree/),
    );
    await world.start('n3');
    await world.run(6_000);
    const after = await trueTime();
    await world.run(2_000);
    expect(await refusalOf(during)).toBe('InvalidRestoreTimeException');
    expect(await restoredTo(before)).toEqual(item('first'));
    expect(await restoredTo(after)).toEqual(item('undated'));
  });

  it('[X1, Y5] does not date records while another host is down', async () => {
    const one = await BackupWorld.start(7, {});
    const { world } = one;
    await world.run(2_000);
    world.machine('n3').wallErrorMs = -2 * DAY_MS;
    world.kill('n2');
    await world.run(7_000);
    await one.create('orders', 10, {
      StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
    });
    await world.start('n2');
    await world.run(90_000);
    const segments = [...(world.machine('n1').node?.replicas.allData() ?? [])].flatMap(
      ({ machine }) => [...machine.journal.segments()],
    );
    expect(segments.reduce((sum, { last, trimmed }) => sum + last - trimmed, 0)).toBe(10);
  });
});
