import { describe, expect, it } from 'vitest';
import type { BackupRequest, RestorePlan } from '../../src/cluster/backups/index.ts';
import { Folder, headsFolder } from '../../src/cluster/backups/index.ts';
import { SimStore } from '../../src/sim/index.ts';
import { BackupWorld, ON } from '../support/backups.ts';
import { forget, mapOf } from '../support/nodes.ts';
import { arn, callerWith, EVERYTHING, policy } from '../support/policies.ts';
import { tableNamed } from '../support/streams.ts';

type Asked = Partial<Extract<BackupRequest, { kind: 'plan' }>>;

const single = (seed: number, store = new SimStore(seed)) =>
  BackupWorld.start(seed, { nodes: 1, store });

/** The plan of `flotilla restore`, or the reason why it is refused. */
function planOf({ world, administration }: BackupWorld, asked: Asked) {
  const plan = administration.run({ kind: 'plan', suffix: '', withKeys: false, ...asked });
  return world.settle(plan.catch(String)) as Promise<RestorePlan | string>;
}

async function restore(one: BackupWorld, asked: Asked): Promise<RestorePlan> {
  const plan = await planOf(one, asked);
  if (typeof plan === 'string') throw new Error(plan);
  const { source } = plan;
  const { suffix = '' } = asked;
  for (const table of plan.tables)
    await one.world.settle(
      one.administration.run({ kind: 'restore-table', source, table, suffix, withTtl: false }),
    );
  await one.untilIdle();
  return plan;
}

async function archived(one: BackupWorld, ...names: string[]): Promise<void> {
  for (const TableName of names) {
    await one.create(TableName, 2);
    await one.ok('UpdateContinuousBackups', { TableName, ...ON });
  }
}

/** The time that a restored table reports, as an SDK that knows only whole seconds sends it. */
async function reportedBy(one: BackupWorld, TableName: string): Promise<number> {
  const { Table } = await one.ok('DescribeTable', { TableName });
  return Math.floor(Number(/"RestoreDateTime":([\d.]+)/.exec(JSON.stringify(Table))?.[1]));
}

describe('reported times', () => {
  it('[P3, P13] a table that is restored to the time that another reports has the same transactions', async () => {
    const one = await single(21);
    await archived(one, 'left', 'right');
    let isWriting = true;
    const writer = (async () => {
      for (let n = 0; isWriting; n++) {
        const Item = { pk: { S: 'k0' }, n: { N: `${n}` } };
        const TransactItems = ['left', 'right'].map((TableName) => ({ Put: { TableName, Item } }));
        await one.ask('TransactWriteItems', { TransactItems });
        await new Promise<void>((resolve) => one.world.time.after(30, resolve));
      }
    })();
    await one.world.run(2_300);
    await one.ok('RestoreTableToPointInTime', {
      SourceTableName: 'left',
      TargetTableName: 'left-api',
      UseLatestRestorableTime: true,
    });
    await restore(one, { time: 'latest', tables: ['left'], suffix: '-command' });
    isWriting = false;
    await one.world.settle(writer);
    for (const copy of ['left-api', 'left-command']) {
      const RestoreDateTime = await reportedBy(one, copy);
      expect(await one.restored({ SourceTableName: 'right', RestoreDateTime })).toEqual(
        await one.scan(copy),
      );
    }
  });

  it('[P13] each can be sent back in whole seconds, also right after recovery was switched on', async () => {
    const one = await BackupWorld.start(22, { nodes: 1, thresholds: { archiveMs: 10_000 } });
    await archived(one, 'orders');
    const window = await one.window('orders');
    const items = await one.scan('orders');
    const exportOf = async (ExportTime?: number) => {
      const request = { TableArn: arn('orders'), S3Bucket: 'lake', ExportTime };
      const text = JSON.stringify(await one.ok('ExportTableToPointInTime', request));
      return Number(/"ExportTime":([\d.]+)/.exec(text)?.[1]);
    };
    const exported = await exportOf();
    expect(exported).toBeLessThanOrEqual(one.backups.now() / 1000);
    await one.fill('orders', 3, 'after the export');
    await one.world.run(11_000);
    const { EarliestRestorableDateTime: earliest, LatestRestorableDateTime: latest } = window;
    for (const time of [earliest, latest, exported]) {
      const RestoreDateTime = Math.floor(time);
      expect(await one.restored({ SourceTableName: 'orders', RestoreDateTime })).toEqual(items);
      expect(await exportOf(RestoreDateTime)).toBe(time);
    }
  });

  it("[P13] the time of a deleted table's backup has its last write", async () => {
    const one = await single(23);
    await archived(one, 'orders', 'other');
    await one.fill('orders', 3, 'last');
    const items = await one.scan('orders');
    await one.ok('DeleteTable', { TableName: 'orders' });
    await one.world.run(4_000);
    const [summary] = (await one.ok('ListBackups', { BackupType: 'SYSTEM' })).BackupSummaries;
    await one.ok('RestoreTableFromBackup', {
      BackupArn: summary?.BackupArn,
      TargetTableName: 'copy',
    });
    const RestoreDateTime = await reportedBy(one, 'copy');
    expect(summary).toMatchObject({ BackupCreationDateTime: RestoreDateTime });
    expect(await one.restored({ SourceTableName: 'orders', RestoreDateTime })).toEqual(items);
    expect(await planOf(one, { time: 1000 * RestoreDateTime, suffix: '-old' })).toMatchObject({
      tables: ['other'],
    });
  });
});

describe('flotilla restore', () => {
  it('[P14] names each table that it leaves out, with the way to get it', async () => {
    const old = await single(24);
    await archived(old, 'early');
    await old.create('plain', 1);
    const backup = (await old.backUp('plain')).slice(-23);
    await old.world.run(2_000);
    const archive = mapOf(old.world).backups?.archive?.name ?? '';
    // The archive of `early` ends here, as after a loss of changes, and `orders` is younger.
    const [early] = (await old.world.settle(old.catalogue.newestHead(archive)))?.tables ?? [];
    await archived(old, 'orders');
    await old.create('nowhere');
    await old.world.run(2_000);
    const head = await old.world.settle(old.catalogue.newestHead(archive));
    const tables = head?.tables.map((table) => (table.name === 'early' ? early : table));
    const heads = new Folder(old.catalogue.access, headsFolder(archive));
    await old.world.settle(heads.putRoot('000000001000-00000000', { ...head, tables }));

    const one = await single(25, old.store);
    const { omissions, ...plan } = (await planOf(one, { time: 'latest' })) as RestorePlan;
    expect(plan.tables).toEqual(['early']);
    expect(omissions).toEqual([
      expect.stringMatching(`^table orders is left out: .* --archive ${archive} --tables orders$`),
      expect.stringMatching(`^table plain is left out: .*restore ${backup} --tables plain$`),
      expect.stringMatching(/^table nowhere is left out: .*no backup of its cluster has it$/),
    ]);
    const time = Date.parse(/--time (\S+)/.exec(omissions[0] ?? '')?.[1] ?? '');
    await restore(one, { time, archive, tables: ['orders'] });
    expect(await one.scan('orders')).toHaveLength(2);
  });

  it('[P14] names the tables without an archive that the cluster had at the time', async () => {
    const one = await single(31);
    await archived(one, 'orders');
    await one.create('then');
    await one.world.run(3_000);
    const time = 1000 * (await one.now());
    await one.world.run(3_000);
    await one.ok('DeleteTable', { TableName: 'then' });
    await one.create('later');
    await one.world.run(3_000);
    expect(await planOf(one, { time, suffix: '-old' })).toMatchObject({
      omissions: [expect.stringMatching(/^table then is left out/)],
    });
  });

  it("[P14] takes the cluster's own backup or archive, and another's only if there is no doubt", async () => {
    const ours = await single(26);
    await ours.create('orders', 1);
    const own = await ours.backUp('orders', 'before-release');
    const theirs = await single(27, ours.store);
    await theirs.world.run(5_000);
    await archived(theirs, 'orders');
    const other = await theirs.backUp('orders', 'before-release');
    await theirs.backUp('orders', 'only-theirs');
    await theirs.world.run(2_000);

    const suffix = '-old';
    expect(await planOf(ours, { backup: 'before-release', suffix })).toMatchObject({
      source: { backup: own.slice(-23) },
    });
    for (const asked of [{ backup: 'only-theirs' }, { time: 'latest' } as const])
      expect(await planOf(ours, { ...asked, suffix })).toContain('another cluster');
    expect(await planOf(ours, { backup: other.slice(-23), suffix })).toHaveProperty('source');
    expect((await ours.ok('ListBackups', {})).BackupSummaries).toMatchObject([{ BackupArn: own }]);

    await ours.ok('DeleteTable', { TableName: 'orders' });
    await ours.world.run(3_000);
    for (const asked of [{ backup: 'only-theirs' }, { time: 'latest' } as const])
      expect(await planOf(ours, asked)).toContain('another cluster');

    const fresh = await single(28, ours.store);
    expect(await planOf(fresh, { backup: 'before-release' })).toMatch(
      new RegExp(`${own.slice(-23)}.*${other.slice(-23)}`),
    );
    for (const asked of [{ backup: 'only-theirs' }, { time: 'latest' } as const])
      expect(await planOf(fresh, asked)).toMatchObject({ tables: ['orders'] });
    expect((await fresh.ok('ListBackups', {})).BackupSummaries).toHaveLength(3);
  });

  it('[P4] takes the head before a damaged one, and warns', async () => {
    const old = await single(29);
    await archived(old, 'orders');
    await old.world.run(3_000);
    const { name = '', head } = mapOf(old.world).backups?.archive ?? {};
    const newest = [...old.store.plain.files.keys()].findLast((file) => file.includes('/heads/'));
    for (const file of [`${headsFolder(name)}/${head}`, newest ?? ''])
      await old.store.plain.put(file, Uint8Array.of(1));
    const one = await single(30, old.store);
    const { warnings } = await restore(one, { time: 'latest' });
    expect(warnings).toContainEqual(expect.stringContaining(`${head} is truncated or altered`));
    expect(await one.scan('orders')).toHaveLength(2);
    const { damaged, archives } = await one.world.settle(one.administration.list());
    expect(damaged).toContainEqual(expect.stringContaining(`${head}`));
    expect(archives.find(({ id }) => id === name)?.tables).toHaveLength(1);
  });

  it("[Z1] a Deny in a table's policy holds for its backups before and after the cluster is restored", async () => {
    const denying = (name: string) => ({
      ResourceArn: arn('orders'),
      Policy: policy({
        Effect: 'Deny',
        Principal: { AWS: `arn:aws:iam::000000000000:user/${name}` },
        Action: 'dynamodb:*',
        Resource: [arn('orders'), arn('orders/*')],
      }),
    });
    const old = await single(31);
    await old.create('orders', 1);
    await old.ok('PutResourcePolicy', denying('intern'));
    const BackupArn = await old.backUp('orders');
    const one = await single(32, old.store);
    const answersTo = async (name: string) => {
      const as = { caller: callerWith(name, EVERYTHING) };
      return [
        await one.call('DescribeBackup', { BackupArn }, as),
        await one.call('RestoreTableFromBackup', { BackupArn, TargetTableName: 'copy' }, as),
        await one.call('DeleteBackup', { BackupArn }, as),
      ];
    };
    const denied = Array(3).fill('AccessDeniedException');
    expect(await answersTo('intern')).toEqual(denied);
    await restore(one, { backup: 'nightly' });
    expect(tableNamed(one.world, 'orders').spec.policy).toBeDefined();
    expect(await answersTo('intern')).toEqual(denied);
    await one.ok('PutResourcePolicy', denying('guest'));
    expect(await answersTo('guest')).toEqual(denied);
    expect(await answersTo('owner')).not.toContain('AccessDeniedException');
  });
});

it('[P14] a table with a hole is left out by name, and its last backup outlasts the retention', async () => {
  const one = await BackupWorld.start(33, { nodes: 5 });
  const { world } = one;
  const manifests = async () => (await world.settle(one.catalogue.backups())).manifests;
  await one.create('holed', 5);
  const schedule = { everyMs: 30_000, keep: 1 };
  await world.settle(one.administration.run({ kind: 'schedule', schedule }));
  await world.run(3_000);
  const [whole] = await manifests();
  const lost = tableNamed(world, 'holed')
    .shards.map(({ group }) => mapOf(world).groups.find(({ id }) => id === group)?.replicas ?? [])
    .map((replicas) => replicas.map(({ node }) => node))
    .find((nodes) => !nodes.includes('n1'));
  for (const name of lost ?? []) world.takeAway(name);
  await world.run(12_000);
  expect(await forget(world, 'n1', lost ?? [], true, true)).toMatchObject({ kind: 'done' });
  await world.run(10_000);
  await one.create('intact', 2);
  // This ends halfway between two backups, when the retention has done its work.
  await world.run(80_000);

  const [kept, partial, ...more] = await manifests();
  expect([kept, more]).toEqual([whole, []]);
  expect(partial).toMatchObject({ tables: [{ name: 'intact' }], leftOut: [{ name: 'holed' }] });
  expect(await planOf(one, { backup: 'scheduled', suffix: '-old' })).toMatchObject({
    tables: ['intact'],
    omissions: [expect.stringMatching(`^table holed is left out: .*${whole?.id} --tables holed$`)],
  });
  expect(await world.settle(one.administration.run({ kind: 'create', name: 'all' }))).toMatchObject(
    {
      leftOut: [{ name: 'holed' }],
    },
  );
  const named = one.administration.run({ kind: 'create', name: 'one', tables: ['holed'] });
  expect(await world.settle(named.catch(String))).toContain('has a hole');
});

it('[P2] a backup of the whole cluster omits a table that is deleted as it begins', async () => {
  const store = new SimStore(31);
  const one = await single(31, store);
  for (const name of ['kept', 'brief']) await one.create(name, 2);
  store.mood = 'slow';
  const begun = one.administration.run({ kind: 'create', name: 'all' }).catch(String);
  await one.world.run(20);
  await one.ok('DeleteTable', { TableName: 'brief' });
  expect(await one.world.settle(begun)).toHaveProperty('id');
  store.mood = 'well';
  await one.untilIdle();
  expect(await planOf(one, { backup: 'all', suffix: '-old' })).toMatchObject({ tables: ['kept'] });
});
