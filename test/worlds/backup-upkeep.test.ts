import { describe, expect, it } from 'vitest';
import { StoreError } from '../../src/base/ports/index.ts';
import type { ArchiveIndex, RestorePlan } from '../../src/cluster/backups/index.ts';
import {
  archiveFolder,
  BackupAdministration,
  Backups,
  Folder,
  verifyArchive,
} from '../../src/cluster/backups/index.ts';
import { SEES_ALL } from '../../src/cluster/node/index.ts';
import { SimStore } from '../../src/sim/index.ts';
import type { ArchivePointer, KeySettings } from '../../src/state/controller/index.ts';
import { encodeCommand } from '../../src/state/store/index.ts';
import { BackupWorld, ON } from '../support/backups.ts';
import { forget, mapOf } from '../support/nodes.ts';
import { tableNamed } from '../support/streams.ts';
import { nodeOf, specOf } from '../support/world.ts';

// What happens around backups, archives and restores: merges, garbage, cancellations and the loss of nodes.

const INDEXED = {
  AttributeDefinitions: ['pk', 'v'].map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
  GlobalSecondaryIndexes: [
    {
      IndexName: 'by-v',
      KeySchema: [{ AttributeName: 'v', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'ALL' },
    },
  ],
};

/** A world whose store fails the reads and writes that `hooks.fails` chooses, and lets writes wait for `hooks.beforePut`. */
async function started(seed: number, options: Parameters<typeof BackupWorld.start>[1]) {
  const store = new SimStore(seed);
  const hooks = { fails: (_: string) => false, beforePut: async (_: string) => {} };
  const on = store.on.bind(store);
  store.on = (clock) => {
    const plain = on(clock);
    const check = (name: string) => {
      if (hooks.fails(name)) throw new StoreError('the file is out of reach');
    };
    return {
      ...plain,
      async get(name, bytesMax) {
        check(name);
        return plain.get(name, bytesMax);
      },
      async put(name, bytes) {
        await hooks.beforePut(name);
        check(name);
        return plain.put(name, bytes);
      },
    };
  };
  const one = await BackupWorld.start(seed, { ...options, store });
  const { world } = one;
  return {
    one,
    world,
    store,
    hooks,
    files: (part: string) => [...store.plain.files.keys()].filter((name) => name.includes(part)),
    head: () => world.settle(one.catalogue.head(mapOf(world).backups?.archive as ArchivePointer)),
  };
}

describe('archives', () => {
  it('merges the runs of many tables that change in every round', async () => {
    const { one, world, head } = await started(1, { nodes: 1 });
    const names = Array.from({ length: 12 }, (_, i) => `table-${i}`);
    for (const TableName of names) {
      await one.create(TableName);
      await one.ok('UpdateContinuousBackups', { TableName, ...ON });
    }
    for (let round = 0; round < 20; round++) {
      for (const name of names) await one.fill(name, 1, `round ${round}`);
      await world.run(1_000);
    }
    const { archive, tables } = await head();
    const folder = new Folder(one.catalogue.access, archiveFolder(archive));
    for (const { index } of tables) {
      const { runs } = await world.settle(folder.getDocument<ArchiveIndex>(index));
      expect(runs.length).toBeLessThanOrEqual(10);
    }
    expect(
      await one.restored({ SourceTableName: 'table-11', UseLatestRestorableTime: true }),
    ).toEqual(await one.scan('table-11'));
  });

  it('[P6] names the table whose lost changes keep a restore of all tables from the latest time', async () => {
    const { one, world, hooks } = await started(8, {
      nodes: 1,
      thresholds: { journalBytes: 20_000, archiveMs: 5_000 },
      limits: { machine: { journalBlockBytes: 1_000 } },
    });
    for (const TableName of ['busy', 'quiet']) {
      await one.create(TableName, 1);
      await one.ok('UpdateContinuousBackups', { TableName, ...ON });
    }
    hooks.fails = () => true;
    await one.fill('busy', 40, 'x'.repeat(1_000));
    await world.run(5_000);
    hooks.fails = (name) => name.includes('/base-');
    await world.run(80_000);
    expect(
      await world.settle(
        one.administration.run({ kind: 'plan', time: 'latest', suffix: '-old', withKeys: false }),
      ),
    ).toMatchObject({
      tables: ['busy', 'quiet'],
      omissions: [expect.stringMatching(/^the archive of table busy ends \d+ s before/)],
    });
  });

  it('[P4, P5] deletes garbage during a long restore but none of its files, and verify goes on with the newest head', async () => {
    const { one, world, store, hooks, files, head } = await started(2, {
      nodes: 1,
      thresholds: { garbageMs: 2_000 },
    });
    await one.create('orders', 10);
    await one.ok('UpdateContinuousBackups', { TableName: 'orders', ...ON });
    await one.fill('orders', 5, 'second');
    await world.run(2_500);
    const [items, old] = [await one.scan('orders'), await head()];
    hooks.fails = (name) => name.includes('/base-');
    await one.ok('RestoreTableToPointInTime', {
      SourceTableName: 'orders',
      TargetTableName: 'copy',
      UseLatestRestorableTime: true,
    });
    for (let round = 0; round < 24; round++) {
      await one.fill('orders', 2, `round ${round}`);
      await world.run(1_000);
    }
    expect(tableNamed(world, 'copy').status).toBe('CREATING');
    expect(files('/index-').length).toBeLessThan(12);
    hooks.fails = () => false;
    await one.untilIdle();
    expect(await one.scan('copy')).toEqual(items);

    await world.until(() => files(old.tables[0]?.index.name ?? '').length === 0);
    const problems = async () =>
      (await world.settle(verifyArchive(one.catalogue.access, old))).problems;
    expect(await problems()).toEqual([]);
    const [lost = ''] = files('/base-');
    store.plain.files.delete(lost);
    expect(await problems()).toEqual([`${lost} is missing`]);
  });
});

describe('backups', () => {
  it('[P4] takes no older backup of a name in the place of one whose manifest is damaged', async () => {
    const { one, world, store } = await started(3, { nodes: 1 });
    await one.create('orders', 1);
    const ids = [await one.backUp('orders'), await one.backUp('orders')].map((arn) =>
      arn.slice(-23),
    );
    const damage = (id = '') => store.plain.put(`catalogue/${id}`, Uint8Array.of(1));
    await damage(ids[0]);
    expect(await world.settle(one.catalogue.named('nightly'))).toMatchObject({ id: ids[1] });
    const newest = (await one.backUp('orders')).slice(-23);
    await damage(newest);
    expect(await world.settle(one.catalogue.named('nightly').catch(String))).toContain(
      `catalogue/${newest} is truncated or altered`,
    );
  });

  it.each(['its parts cannot be written', 'its manifest is being written'])(
    '[P8] deletes all files of a backup that is cancelled while %s',
    async (when) => {
      const { one, world, hooks, files } = await started(4, { nodes: 1 });
      await one.create('orders', 30);
      const waiting: (() => void)[] = [];
      if (when.includes('parts')) hooks.fails = (name) => name.includes('/parts.');
      else
        hooks.beforePut = async (name) => {
          if (name.startsWith('catalogue/')) await new Promise<void>((go) => waiting.push(go));
        };
      const { BackupDetails } = await one.ok('CreateBackup', {
        TableName: 'orders',
        BackupName: 'large',
      });
      const id = BackupDetails.BackupArn.slice(-23);
      expect(files(id).length).toBeGreaterThan(1);
      await world.settle(one.administration.run({ kind: 'delete', id }));
      for (const go of waiting) go();
      await world.run(10_000);
      expect(files(id)).toEqual([]);
    },
  );
});

it('[Q2] a backup of shards that each take one step keeps to the limit for background work', async () => {
  const one = await BackupWorld.start(5, { nodes: 1, thresholds: { backupFileBytes: 100_000 } });
  const { world } = one;
  const table = { spec: specOf('wide'), uuid: 'wide', createdAt: 1, shards: 32 };
  await world.settle(one.backups.command({ kind: 'create-table', ...table }));
  await one.untilIdle();
  await one.fill('wide', 200, 'x'.repeat(1_000));
  await world.settle(one.backups.command({ kind: 'limit-background', bytesPerSecond: 20_000 }));
  const began = world.time.now;
  await one.backUp('wide');
  expect(world.time.now - began).toBeGreaterThan(8_000);
});

describe('restores', () => {
  const isIndexing = (one: BackupWorld) =>
    mapOf(one.world).tables.some(({ spec }) => spec.name === 'copy/by-v');

  it('[C1] is no load for the balancer, and later writes are', async () => {
    const { one, world } = await started(5, {});
    await one.create('orders', 60);
    const BackupArn = await one.backUp('orders');
    await world.settle(one.backups.command({ kind: 'limit-background', bytesPerSecond: 50_000 }));
    void one.ask('RestoreTableFromBackup', { BackupArn, TargetTableName: 'copy' });
    const loadOfCopy = async () => {
      await world.run(6_000);
      const status = await world.settle(
        world.machine('n1').node?.status({}, SEES_ALL) ?? Promise.reject(),
      );
      const shards = status.tables.find(({ name }) => name === 'copy')?.shards ?? [];
      return shards.reduce((sum, { perSecond }) => sum + perSecond, 0);
    };
    expect(await loadOfCopy()).toBe(0);
    await one.untilIdle();
    expect(await loadOfCopy()).toBe(0);
    await one.fill('copy', 60, 'x');
    expect(await loadOfCopy()).toBeGreaterThan(0);
  });

  it.each(['items', 'indexes'])(
    '[P7] loads a table again if a majority is lost while it gets its %s',
    async (phase) => {
      const { one, world, hooks, files } = await started(5, {});
      await one.create('orders', 60, INDEXED);
      const [items, BackupArn] = [await one.scan('orders'), await one.backUp('orders')];
      const [held] = files('/items.');
      hooks.fails = (name) => phase === 'items' && name === held;
      void one.ask('RestoreTableFromBackup', { BackupArn, TargetTableName: 'copy' });
      await (phase === 'items' ? world.run(1_000) : world.until(() => isIndexing(one)));
      for (const name of ['n2', 'n3']) world.takeAway(name);
      await world.run(12_000);
      expect(await forget(world, 'n1', ['n2', 'n3'], true)).toMatchObject({
        findings: expect.arrayContaining(['table copy is loaded again from the backup store']),
      });
      hooks.fails = () => false;
      await one.untilIdle();
      expect(await one.scan('copy')).toEqual(items);
      expect(await one.scan('copy', 'by-v')).toEqual(items);
      expect(world.failures).toEqual([]);
    },
  );

  it.each(['CREATING', 'ACTIVE'])(
    'is cancelled by DeleteTable before its index is filled, whose shards are %s',
    async (status) => {
      const { one, world } = await started(6, { nodes: 1 });
      await one.create('orders', 60, INDEXED);
      await one.fill('orders', 60, 'x'.repeat(2_000));
      const BackupArn = await one.backUp('orders');
      await world.settle(
        one.backups.command({ kind: 'limit-background', bytesPerSecond: 100_000 }),
      );
      void one.ask('RestoreTableFromBackup', { BackupArn, TargetTableName: 'copy' });
      await world.until(
        () => isIndexing(one) && tableNamed(world, 'copy/by-v').status === status,
        200_000,
      );
      const deleting = one.ask('DeleteTable', { TableName: 'copy' });
      await world.until(() => {
        const left = mapOf(world).tables.filter(({ spec }) => spec.name.startsWith('copy'));
        if (left[0]?.status === 'ACTIVE') throw new Error('the restore was not cancelled');
        return left.length === 0;
      }, 200_000);
      expect(await world.settle(deleting)).toHaveProperty('TableDescription');
      expect(world.failures).toEqual([]);
    },
  );

  it('[Z6] keeps the meaning of a policy with another name of the table and with rotated keys, and names a key that was replaced', async () => {
    const { one, world } = await started(7, { nodes: 1 });
    const { administration, backups } = one;
    const keyNamed = (name: string) => mapOf(world).keys?.find((key) => key.name === name);
    const putKey = async (name: string, keyId: string) => {
      const secrets = [{ keyId, master: 'master', sealed: '' }];
      const key: KeySettings = { name, policy: '{}', rate: undefined, secrets, rotatedAt: 0 };
      const replaces = keyNamed(name)?.revision;
      await world.settle(backups.command({ kind: 'put-key', request: keyId, key, replaces }));
      await world.settle(backups.map());
      return { name, id: keyNamed(name)?.id ?? 0 };
    };
    const [rotated, replaced] = [await putKey('rotated', 'A'), await putKey('replaced', 'B')];
    await one.create('orders');
    const textFor = (name: string) => {
      const [own, other] = [name, 'orders2'].map((one) => `arn:aws:dynamodb:*:*:table/${one}`);
      const Statement = [{ Resource: [own, `${own}/index/orders`, other] }, { NotResource: own }];
      return JSON.stringify({ Statement });
    };
    const policy = { text: textFor('orders'), keys: [rotated, replaced] };
    const table = tableNamed(world, 'orders').id;
    await world.settle(
      backups.command({
        kind: 'set-table-policy',
        request: 'policy',
        table,
        policy,
        expected: undefined,
      }),
    );
    await one.backUp('orders');
    await putKey('rotated', 'C');
    await world.settle(backups.command({ kind: 'delete-key', id: replaced.id }));
    await world.settle(backups.map());
    await putKey('replaced', 'D');
    const asked = { suffix: '-old', withKeys: false, withTtl: false };
    const { source } = (await world.settle(
      administration.run({ kind: 'plan', backup: 'nightly', ...asked }),
    )) as RestorePlan;
    expect(
      await world.settle(
        administration.run({ kind: 'restore-table', source, table: 'orders', ...asked }),
      ),
    ).toMatchObject({ notes: [expect.stringContaining('allows replaced nothing')] });
    await world.settle(backups.map());
    expect(tableNamed(world, 'orders-old').spec.policy?.text).toBe(textFor('orders-old'));
    expect(tableNamed(world, 'orders-old').spec.policy?.keys).toEqual([
      rotated,
      { ...replaced, id: 0 },
    ]);
  });
});

it('[P9] deletes an archive only when no cluster has written to it for ten minutes', async () => {
  const { one, world } = await started(31, { nodes: 1 });
  await one.create('orders', 5);
  await one.ok('UpdateContinuousBackups', { TableName: 'orders', ...ON });
  await world.run(3_000);
  const id = mapOf(world).backups?.archive?.name ?? '';
  const remove = ({ world, administration }: BackupWorld) =>
    world.settle(administration.run({ kind: 'delete', id }));
  await expect(remove(one)).rejects.toThrow('this cluster uses the archive');

  const other = await BackupWorld.start(32, { nodes: 1 });
  const { files } = other.store.plain;
  for (const [name, bytes] of one.store.plain.files) files.set(name, bytes);
  await other.create('ours', 1);
  const BackupArn = await other.backUp('ours');
  await expect(remove(other)).rejects.toThrow('within the last ten minutes');
  other.world.kill('n1');
  await other.world.run(11 * 60_000);
  await other.world.start('n1');
  await other.world.until(() => other.world.isReady);
  const ofArchive = () => [...files.keys()].filter((name) => name.includes(id));
  expect(ofArchive().length).toBeGreaterThan(2);
  expect(await remove(other)).toEqual({ deleted: 'archive' });
  expect(ofArchive()).toEqual([]);
  expect(await other.restored({ BackupArn })).toHaveLength(1);
});

it('[P2] completes no backup from a shard that has lost its cut', async () => {
  const { one, world, hooks } = await started(33, { nodes: 1 });
  await one.create('orders', 20);
  hooks.fails = (name) => name.includes('items');
  await one.ok('CreateBackup', { TableName: 'orders', BackupName: 'nightly' });
  await world.run(500);
  const { cut = 0, id } = mapOf(world).backups?.jobs[0] ?? {};
  const progress = await world.settle(one.administration.progress());
  expect(progress.backups).toMatchObject([{ name: 'nightly' }]);
  const tables = mapOf(world).tables.map((table) => ({ table: table.id, space: 0, shards: [] }));
  for (const group of nodeOf(world, 'n1').led())
    await world.settle(
      group.propose(encodeCommand({ kind: 'cut-shards', step: 'drop', cut, tables })),
    );
  await one.fill('orders', 20, 'second');
  hooks.fails = () => false;
  await one.untilIdle();
  expect(mapOf(world).backups?.failures).toMatchObject([
    { name: id, reason: expect.stringContaining('of table orders has lost its cut') },
  ]);
  expect((await one.ok('ListBackups', {})).BackupSummaries).toEqual([]);
});

it('lists no backups on a node without a store, and refuses what needs one', async () => {
  const one = await BackupWorld.start(34, { nodes: 1 });
  const backups = new Backups(one.backups.client, undefined);
  expect(await backups.list()).toEqual([]);
  const schedule = { everyMs: 60_000, keep: 1 };
  const asked = new BackupAdministration(backups, () => []).run({ kind: 'schedule', schedule });
  await expect(one.world.settle(asked)).rejects.toThrow('This node runs without --backup-store');
  expect(mapOf(one.world).backups?.schedule).toBeUndefined();
});
