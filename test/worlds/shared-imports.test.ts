import { describe, expect, it, vi } from 'vitest';
import { utf8Text } from '../../src/base/bytes/index.ts';
import { progressLines } from '../../src/cli/backups/backup-status.ts';
import { backupProgressOf } from '../../src/state/controller/index.ts';
import { mapOf } from '../support/nodes.ts';
import { olderCluster, upgradeAtOnce } from '../support/older-cluster.ts';
import { comparable, importOf, line, started } from '../support/transfers.ts';

const [OBJECTS, ROWS] = [9, 60];
const objects = Array.from({ length: OBJECTS }, (_, i) => `in/${i}`);
/** Each object repeats half of the keys of the one before, and has a bad row. Its last row repeats its first key. */
const rowsOf = (object: number) =>
  Array.from({ length: ROWS }, (_, row) => {
    const key = (object * ROWS) / 2 + (row % (ROWS - 1));
    return {
      key: `k${key}`,
      text: row === 1 + object ? 'bad\n' : line(`k${key}`, `${object} ${row}`),
    };
  });
const ALL_ROWS = objects.flatMap((_, i) => rowsOf(i));

/** Begins the import of these objects on three nodes. */
async function importing(seed: number, options: Parameters<typeof started>[1] = {}) {
  const steps = await started(seed, {
    thresholds: { backupFileBytes: 400, garbageMs: 10_000 },
    ...options,
  });
  const { one, world, jobs, put, textUnder } = steps;
  for (const [i, key] of objects.entries())
    await put(
      key,
      rowsOf(i)
        .map(({ text }) => text)
        .join(''),
    );
  const shares = () => jobs()[0]?.sharing?.shares ?? [];
  return {
    ...steps,
    shares,
    begin: () => steps.begin('Import', importOf('in/')),
    logged: () => world.machines.flatMap(({ notices }) => notices).join('\n'),
    /** Resolves with the index of a share that the node has begun and not finished. */
    async midway(name: string) {
      const find = () =>
        shares().findIndex(
          ({ node, counts }) => node === name && counts.items > 0 && counts.items < ROWS / 2,
        );
      await world.until(() => find() >= 0);
      return find();
    },
    async expectExact(arn: string) {
      expect(await steps.ended(arn)).toMatchObject({
        FailureCode: 'ItemValidationError',
        FailureMessage: expect.stringMatching(
          /"in\/0", line 2: .*"in\/1", line 3: .*"in\/8", line 10: /,
        ),
        ProcessedItemCount: OBJECTS * ROWS,
        ProcessedSizeBytes: textUnder('buckets/exchange/in/').length,
        ErrorCount: OBJECTS,
      });
      const last = new Map(
        ALL_ROWS.flatMap(({ key, text }) => (text === 'bad\n' ? [] : [[key, text]])),
      );
      expect(await one.scan('copy')).toEqual(comparable([...last.values()].join('')));
      expect(
        textUnder(`transfers/${mapOf(world).clusterId}/errors/`).match(/"in\/\d","line":\d+/g),
      ).toEqual(objects.map((key, i) => `"${key}","line":${i + 2}`));
      expect(world.failures).toEqual([]);
    },
    /** Resolves with whether the runs so far have any JSON of an item. The simulator does not compress them. */
    hasJsonRuns: () =>
      [...steps.store.plain.files].some(
        ([name, bytes]) =>
          name.includes('/run.') && utf8Text(bytes.filter((byte) => byte < 128)).includes('{"S":'),
      ),
  };
}

describe('an import that all nodes read', () => {
  it('[P11] has compact runs, and survives the loss of a node that leads the controller', async () => {
    const { world, shares, begin, midway, hasJsonRuns, logged, expectExact } = await importing(1);
    const lost = world.leader(0)?.name ?? '';
    const arn = await begin();
    await world.until(() => shares().filter(({ node }) => node).length === 3);
    const index = await midway(lost);
    expect(hasJsonRuns()).toBe(false);
    world.kill(lost);
    await world.until(() => shares()[index]?.isRead === true);
    expect(logged()).toContain(`${lost} is silent`);
    await world.start(lost);
    await expectExact(arn);
  });

  it('[P11] is not disturbed by a node that wakes up after its share has gone to another', async () => {
    const { world, store, shares, begin, midway, expectExact } = await importing(2);
    const arn = await begin();
    const index = await midway('n2');
    world.pause('n2');
    const before = shares()[index]?.counts.items ?? 0;
    await world.until(() => (shares()[index]?.counts.items ?? 0) > before + 10);
    store.mood = 'slow';
    world.resume('n2');
    await world.run(5_000);
    store.mood = 'well';
    await expectExact(arn);
  });

  it('[P11] lists the bad rows so far when its table is deleted, and leaves no files of a node that wakes up afterwards', async () => {
    const { one, world, jobs, begin, midway, ended, textUnder } = await importing(3);
    const arn = await begin();
    const late = world.leader(0)?.name === 'n2' ? 'n3' : 'n2';
    await midway(late);
    world.pause(late);
    await world.until(() => (jobs()[0]?.counts.errors ?? 0) > 2);
    await one.ok('DeleteTable', { TableName: 'copy' });
    const { ImportStatus, ErrorCount } = await ended(arn);
    expect(ImportStatus).toBe('CANCELLED');
    world.resume(late);
    await world.run(1_000);
    const folder = `transfers/${mapOf(world).clusterId}`;
    await world.until(
      () => textUnder(`${folder}/work/`) === '' && mapOf(world).tables.length === 0,
    );
    expect(textUnder(`${folder}/errors/`).match(/"line"/g)?.length).toBe(ErrorCount);
    expect(world.failures).toEqual([]);
  });

  it.each(['rights', 'bucket', 'store'] as const)(
    "[P8] is read by the others if the controller's leader lacks the %s",
    async (lack) => {
      const { world, store, begin, logged, expectExact } = await importing(4);
      const arn = await begin();
      store.lacks.set(world.leader(0)?.name ?? '', lack);
      await world.until(() => mapOf(world).tables[0]?.restore?.source !== undefined);
      expect(logged().includes('leaves the import')).toBe(lack === 'rights');
      // The node has to load the shards that it leads.
      if (lack === 'store') store.lacks.clear();
      await expectExact(arn);
    },
  );

  it('[P8] keeps its leases while the store takes longer than they last', async () => {
    const { world, store, begin, midway, logged, expectExact } = await importing(5);
    const arn = await begin();
    await midway('n2');
    const put = store.plain.put.bind(store.plain);
    const slow = vi.spyOn(store.plain, 'put').mockImplementation(async (name, bytes) => {
      await new Promise<void>((resolve) => world.time.after(25_000, resolve));
      return put(name, bytes);
    });
    await world.run(25_000);
    slow.mockRestore();
    await expectExact(arn);
    expect(logged()).not.toContain('is silent');
  });

  it('[P8] fails when all nodes are refused, and waits only a minute for one that is away', async () => {
    const { world, store, jobs, begin, ended } = await importing(6);
    for (const { name } of world.machines) store.lacks.set(name, 'rights');
    expect(await ended(await begin())).toMatchObject({ FailureCode: 'S3AccessDenied' });
    await world.until(() => mapOf(world).tables.length === 0);
    world.kill('n3');
    const arn = await begin();
    await world.run(30_000);
    expect(jobs()[0]?.end).toBeUndefined();
    await world.until(() => jobs()[0]?.end !== undefined);
    expect(await ended(arn)).toMatchObject({ FailureCode: 'S3AccessDenied' });
  });
});

it('[P11] an import that has begun below level 7 keeps its one reader and its runs of JSON through an upgrade', async () => {
  const older = await olderCluster(6);
  const { world, store, jobs, begin, hasJsonRuns, expectExact } = await importing(7, older);
  const arn = await begin();
  const rowsRead = () => jobs()[0]?.counts.items ?? 0;
  await world.until(() => rowsRead() > ROWS);
  store.mood = 'full';
  await upgradeAtOnce(world);
  store.mood = 'well';
  await world.until(() => rowsRead() > 5 * ROWS);
  expect(jobs()[0]?.sharing).toBeUndefined();
  expect(hasJsonRuns()).toBe(true);
  await expectExact(arn);
});

it('shows the rate and the time left of an import, a backup and a restore', async () => {
  const { one, world, store, jobs, begin, midway, ended, status } = await importing(9);
  const untilShown = (text: RegExp) =>
    world.until(() =>
      text.test(progressLines(backupProgressOf(mapOf(world), one.backups.now())).join()),
    );
  const arn = await begin();
  await midway('n1');
  store.mood = 'full';
  await world.run(10_000);
  const [, rate, left] = (
    /reads its files: \d+ %, (\d+) rows\/s, about (\d+) s left/.exec(await status()) ?? []
  ).map(Number);
  expect(rate).toBe(Math.round((jobs()[0]?.counts.items ?? 0) / 10));
  expect(left).toBeCloseTo(10 / (jobs()[0]?.done ?? 0) - 10, -1);
  store.mood = 'well';
  await untilShown(/loads its items: \d+ %, \d+ rows\/s, about \d+ s left/);
  await ended(arn);
  const created = one.ask('CreateBackup', { TableName: 'copy', BackupName: 'paced' });
  await untilShown(/is being copied: \d+ %, [\d.]+ \w+\/s, about [\d.]+ \w+ left/);
  const { BackupArn } = (await world.settle(created)).BackupDetails;
  await world.until(() => mapOf(world).backups?.jobs.length === 0);
  const begun = one.ask('RestoreTableFromBackup', { BackupArn, TargetTableName: 'restored' });
  await untilShown(/is being restored: \d+ %, [\d.]+ \w+\/s, about [\d.]+ \w+ left/);
  expect(await world.settle(begun)).toBeTypeOf('object');
});

it('[P11] lists the first 100 000 bad rows of all shares together, and counts the rest', async () => {
  const { world, jobs, begin, ended, put, textUnder } = await started(8, {
    nodes: 1,
    thresholds: { backupFileBytes: 200_000 },
  });
  for (const key of ['in/a', 'in/b']) await put(key, '{"Item":{}}\n'.repeat(50_001));
  const arn = await begin('Import', importOf('in/'));
  await world.until(() => jobs()[0]?.sharing?.listing?.shares === 2);
  expect(await ended(arn)).toMatchObject({ ErrorCount: 100_002, ImportedItemCount: 0 });
  const listed = textUnder(`transfers/${mapOf(world).clusterId}/errors/`)
    .trimEnd()
    .split('\n');
  expect(listed.length).toBe(100_000);
  expect(JSON.parse(listed.at(-1) ?? '')).toMatchObject({ object: 'in/b', line: 49_999 });
});
