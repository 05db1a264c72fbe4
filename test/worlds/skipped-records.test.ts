import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ClusterClient } from '../../src/cluster/router/index.ts';
import type { GroupId } from '../../src/state/controller/index.ts';
import { decodeCommand } from '../../src/state/store/index.ts';
import { BackupWorld, findingsOf, ON } from '../support/backups.ts';
import { ask, mapOf } from '../support/nodes.ts';
import { tableNamed, untilAtRest } from '../support/streams.ts';

type Request = Parameters<ClusterClient['askLeader']>[0];
type Reply = Awaited<ReturnType<ClusterClient['askLeader']>>;

const LATEST = { SourceTableName: 'orders', UseLatestRestorableTime: true };
const UNSETTLED = 'router: a transaction is left unsettled';

function loseBases({ store }: BackupWorld): void {
  const { files } = store.plain;
  for (const name of [...files.keys()]) if (name.includes('/base-')) files.delete(name);
}

const isCopying = ({ world }: BackupWorld) => Boolean(tableNamed(world, 'orders').copies?.length);

/** Returns as soon as a base begins. One that rightly waits for locks does not. */
const giveTimeForBase = (one: BackupWorld) => one.world.time.runUntil(() => isCopying(one), 10_000);

/** Passes each request to a group through `around`, which may delay or lose it. */
function intercept(around: (request: Request, send: () => Promise<Reply>) => Promise<Reply>): void {
  const { askLeader } = ClusterClient.prototype;
  const spy = vi.spyOn(ClusterClient.prototype, 'askLeader');
  spy.mockImplementation(function (this: ClusterClient, request) {
    return around(request, () => askLeader.call(this, request));
  });
  onTestFinished(() => spy.mockRestore());
}

const isClosing = (request: Request) =>
  request.kind === 'propose' && decodeCommand(request.command).command.kind === 'close-timestamp';

/** The groups in the returned set do not hear from the rounds of the archive. */
function silentGroups(): Set<GroupId> {
  const silent = new Set<GroupId>();
  intercept(async (request, send) =>
    isClosing(request) && silent.has(request.group) ? undefined : send(),
  );
  return silent;
}

/** The shard that has the table's only item. */
function shardOfItem({ world }: BackupWorld) {
  const replicas = [...(world.machine('n1').node?.replicas.allData() ?? [])];
  const held = replicas.flatMap(({ machine }) => [...machine.shards()]);
  const { shards } = tableNamed(world, 'orders');
  return (
    shards.find(({ id }) => held.some((one) => one.id === id && one.items > 0)) ??
    expect.unreachable()
  );
}

describe('the records that were skipped before a base', () => {
  it('[P5] [P17] stay out of the archive after a crash, if a clock that was ahead has dated them', async () => {
    const one = await BackupWorld.archived(1, 1, { nodes: 1 });
    const { world } = one;
    await one.restartWith(100_000);
    await world.run(5_000);
    const first = mapOf(world).backups?.archive?.name;
    await one.restartWith(0);
    await world.until(() => world.isReady && mapOf(world).backups?.archive?.name !== first);
    await one.fill('orders', 1, 'misdated');
    await world.until(() => isCopying(one));
    await one.restartWith(0);
    await world.run(5_000);
    await one.fill('orders', 1, 'last');
    await world.run(110_000);
    expect(await one.restored(LATEST)).toEqual(await one.scan('orders'));
  });

  it('[P5] [P20] stay out of the archive after a crash, if only the next group of their shard knows of it', async () => {
    let isLocking = true;
    const silent = silentGroups();
    const one = await BackupWorld.archived(1, 1, {
      buggify: (site) => site === UNSETTLED && isLocking,
    });
    const { world } = one;
    const { id, group } = shardOfItem(one);
    silent.add(group);
    loseBases(one);
    await world.until(() => one.notices.includes('has lost the times'));
    // The locks keep the beginning of the next base before both writes.
    const TransactItems = [...'abcdef'].map((S) => ({
      Put: { TableName: 'orders', Item: { pk: { S } } },
    }));
    await one.ok('TransactWriteItems', { TransactItems });
    await one.fill('orders', 1, 'older');
    await ask(world, { kind: 'move-shard', shard: id, to: (group % 3) + 1 });
    await untilAtRest(world, 'orders');
    await one.fill('orders', 1, 'last');
    await world.run(3_000);
    silent.clear();
    await giveTimeForBase(one);
    silent.add(group);
    await world.run(3_000);
    await one.restartWith(0);
    await world.run(5_000);
    silent.clear();
    isLocking = false;
    await world.run(30_000);
    expect(await one.restored(LATEST)).toEqual(await one.scan('orders'));
  });

  it('[P6] delay the next base only while a group is silent, which the doctor names', async () => {
    const silent = silentGroups();
    const one = await BackupWorld.archived(1, 1, {});
    const { world } = one;
    const writeFor = async (turns: number) => {
      for (let turn = 0; turn < turns; turn++) {
        await one.fill('orders', 3, `${turn}`);
        await world.run(100);
      }
    };
    silent.add(1);
    await writeFor(20);
    loseBases(one);
    await writeFor(80);
    expect(await findingsOf(one)).toContainEqual(
      'problem: table orders cannot be restored to the present: group 1 does not answer',
    );
    silent.clear();
    await writeFor(50);
    expect(await findingsOf(one)).not.toContainEqual(expect.stringContaining('to the present'));
  });

  it.each(['before', 'during'])(
    '[P5] [P20] have no older record left over, if their shard moves %s the survey that skips them',
    async (when) => {
      let isLocking = true;
      let silent: GroupId | undefined;
      let slow: GroupId | undefined;
      let release: (() => void) | undefined;
      intercept(async (request, send) => {
        if (!isClosing(request)) return send();
        if (request.group === silent) return undefined;
        if (request.group === slow) {
          slow = undefined;
          await new Promise<void>((resolve) => {
            release = resolve;
          });
        }
        return send();
      });
      const one = await BackupWorld.archived(1, 1, {
        buggify: (site) => site === UNSETTLED && isLocking,
      });
      const { world } = one;
      const { id, group } = shardOfItem(one);
      const to = (group % 3) + 1;
      // The silent group only keeps the next base from beginning before the locks are taken.
      silent = to;
      loseBases(one);
      await world.until(() => one.notices.includes('has lost the times'));
      const TransactItems = [...'abcdef'].map((S) => ({
        Put: { TableName: 'orders', Item: { pk: { S } } },
      }));
      await one.ok('TransactWriteItems', { TransactItems });
      const writeAndMove = async () => {
        await one.fill('orders', 1, 'older');
        await ask(world, { kind: 'move-shard', shard: id, to });
        await untilAtRest(world, 'orders');
        await one.fill('orders', 1, 'last');
      };
      if (when === 'before') await writeAndMove();
      [silent, slow] = [undefined, to];
      await world.until(() => release !== undefined);
      await world.run(100);
      if (when === 'during') await writeAndMove();
      release?.();
      await giveTimeForBase(one);
      isLocking = false;
      await world.run(30_000);
      expect(await one.restored(LATEST)).toEqual(await one.scan('orders'));
    },
  );

  it('[P6] let the next base begin under load, if a group misses every second round', async () => {
    let [isFlaky, rounds] = [false, 0];
    intercept(async (request, send) => {
      if (!isFlaky || !isClosing(request) || request.group !== 1) return send();
      return rounds++ % 2 === 0 ? undefined : send();
    });
    const one = await BackupWorld.archived(1, 1, {});
    const { world } = one;
    let isWriting = true;
    const writing = (async () => {
      for (let i = 0; isWriting; i++)
        await one.ask('PutItem', { TableName: 'orders', Item: { pk: { S: `k${i}` } } });
    })();
    isFlaky = true;
    loseBases(one);
    await world.until(() => one.notices.includes('has lost the times'));
    const before = rounds;
    await world.until(() => isCopying(one) || rounds > before + 30);
    const hasBegun = isCopying(one);
    isWriting = false;
    await world.settle(writing);
    expect(hasBegun).toBe(true);
  });

  it('[P6] let the first base begin under leaders that each last for half an interval', async () => {
    const archiveMs = 60_000;
    const one = await BackupWorld.start(1, { thresholds: { archiveMs } });
    const { world } = one;
    const isRestorable = () => tableNamed(world, 'orders').archive?.isRestorable;
    await one.create('orders', 1);
    let isSilent = true;
    intercept(async (request, send) => (isSilent && isClosing(request) ? undefined : send()));
    await one.ok('UpdateContinuousBackups', { TableName: 'orders', ...ON });
    await world.run(5_000);
    await one.fill('orders', 3, 'unread');
    isSilent = false;
    expect(isRestorable()).toBe(false);
    for (let turn = 0; turn < 10 && !isRestorable(); turn++) {
      await one.restartWith(0);
      await world.run(archiveMs / 2);
    }
    expect(isRestorable()).toBe(true);
  });
});
