import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ControllerClient } from '../../src/cluster/router/index.ts';
import type { World, WorldOptions } from '../../src/sim/index.ts';
import { type ShardRecord, withGroupBytes } from '../../src/state/controller/index.ts';
import { ask, mapOf } from '../support/nodes.ts';
import { StreamApi, tableNamed, untilAtRest } from '../support/streams.ts';
import { formedWorld } from '../support/world.ts';

const TableName = 'tab';
const TRIMMED = 'TrimmedDataAccessException';

/** A table with one item, whose values count its versions. */
async function versionedItem(options: Partial<WorldOptions> = {}) {
  const world = await formedWorld(1, options);
  const api = new StreamApi(world);
  const StreamArn = await api.create(TableName, 'NEW_IMAGE');
  let version = 0;
  const write = async (count: number) => {
    for (let i = 0; i < count; i++) await api.put(TableName, 'a', `${version++}`.padEnd(500));
  };
  await write(1);
  const [record] = await api.records(StreamArn);
  let id = Number(record?.dynamodb.SequenceNumber.slice(-10));
  const shard = () => tableNamed(world, TableName).shards.find((one) => one.id === id);
  const beginMove = () => {
    const to = ((shard() as ShardRecord).group % 3) + 1;
    return ask(world, { kind: 'move-shard', shard: id, to });
  };
  const first = (await api.shards(StreamArn)).find(({ ShardId }) =>
    ShardId.endsWith(id.toString(16).padStart(8, '0')),
  );
  return {
    world,
    api,
    StreamArn,
    write,
    beginMove,
    group: () => (shard() as ShardRecord).group,
    async move() {
      await beginMove();
      await untilAtRest(world, TableName);
    },
    async split() {
      await ask(world, { kind: 'split-shard', shard: id });
      await untilAtRest(world, TableName);
      await write(1);
      id = Number((await api.records(StreamArn)).at(-1)?.dynamodb.SequenceNumber.slice(-10));
    },
    /** The shard that had the item first, and its descendants, parents first. */
    async family() {
      const ids = [first?.ShardId];
      for (const { ShardId, ParentShardId } of await api.shards(StreamArn))
        if (ParentShardId && ids.includes(ParentShardId)) ids.push(ShardId);
      return ids;
    },
    iterator: async (ShardId: string | undefined, ShardIteratorType = 'TRIM_HORIZON') =>
      (await api.ok('GetShardIterator', { StreamArn, ShardId, ShardIteratorType })).ShardIterator,
  };
}

/** The versions up to the shard's end or the first empty page, and the error that comes instead. */
async function read(api: StreamApi, first: string, Limit?: number): Promise<(number | string)[]> {
  const seen: (number | string)[] = [];
  for (let ShardIterator = first; ShardIterator !== undefined; ) {
    const page = await api.call('GetRecords', { ShardIterator, Limit });
    if (typeof page === 'string') return [...seen, page];
    if (page.Records.length === 0) break;
    for (const { dynamodb } of page.Records)
      seen.push(Number((dynamodb.NewImage as { v: { S: string } }).v.S));
    ShardIterator = page.NextShardIterator;
  }
  return seen;
}

describe('a stream whose newest shard is trimmed by size', () => {
  const SMALL = {
    thresholds: { journalBytes: 12_000 },
    limits: { machine: { journalBlockBytes: 600 } },
  };

  test('[Y5] tells a reader that begins at a time whether records since then are gone', async () => {
    const { world, api, write, family, StreamArn } = await versionedItem(SMALL);
    const [ShardId] = await family();
    const early = world.time.wall;
    await write(40);
    await world.run(2_100);
    const late = world.time.wall;
    await write(1);
    const from = (time: number) =>
      api.ok('GetShardIterator', {
        StreamArn,
        ShardId,
        ShardIteratorType: 'AT_TIMESTAMP',
        Timestamp: time / 1000,
      });
    expect(await from(early - 1_000)).toHaveProperty('RecordsTrimmed', true);
    expect(await from(late - 1_000)).not.toHaveProperty('RecordsTrimmed');
  });

  test.each([
    ['a move', ['move']],
    ['two moves', ['move', 'move']],
    ['a split and a move', ['split', 'move']],
  ] as const)('[Y5] has no gap after %s, or tells its reader', async (_, changes) => {
    const item = await versionedItem(SMALL);
    const { world, api, write, family, iterator } = item;
    await write(5);
    for (const change of changes) await item[change]();
    const [parent] = await family();
    const begun = await api.ok('GetRecords', { ShardIterator: await iterator(parent), Limit: 2 });
    await write(40);
    await world.run(2_100);
    const versions: (number | string)[] = [];
    for (const id of await family()) versions.push(...(await read(api, await iterator(id))));
    expect(versions[0]).toBeGreaterThan(6);
    expect(versions).toEqual(versions.map((_, i) => Number(versions[0]) + i));
    expect(await read(api, begun.NextShardIterator)).toEqual([2, 3, 4, 5, TRIMMED]);
    // A reader that asks only for new records misses none.
    expect(await read(api, await iterator(parent, 'LATEST'))).toEqual([]);
  });
});

describe('an empty page', () => {
  function follower(world: World, group: number): string {
    const leaders = [world.leader(0)?.name, world.leader(group)?.name];
    return world.machines.find(({ name }) => name !== 'n1' && !leaders.includes(name))?.name ?? '';
  }

  test('[Y6] does not come from a replica that is behind', async () => {
    const { world, write, family, iterator, group } = await versionedItem({ groups: 1 });
    const slow = follower(world, group());
    const behind = new StreamApi(world, slow);
    const ShardIterator = await iterator((await family())[0]);
    await world.run(200);
    expect(await read(behind, ShardIterator)).toEqual([0]);
    world.isolate(slow);
    await write(3);
    expect(await read(behind, ShardIterator)).toEqual([0, 'InternalServerError']);
    world.heal();
    expect(await read(behind, ShardIterator)).toEqual([0, 1, 2, 3]);
  });

  test('[Y6] does not come from a shard whose successor already takes writes', async () => {
    const { world, api, write, beginMove, family, iterator } = await versionedItem();
    const [parent] = await family();
    const ShardIterator = await iterator(parent, 'LATEST');
    // The controller hears of the end of the move only when the test lets it.
    let isHeld = false;
    let isReleased = false;
    const { command } = ControllerClient.prototype;
    const spy = vi.spyOn(ControllerClient.prototype, 'command');
    onTestFinished(() => spy.mockRestore());
    spy.mockImplementation(async function (this: ControllerClient, ...given) {
      if (given[0].kind !== 'shard-moved' || isReleased) return command.apply(this, given);
      isHeld = true;
      return undefined;
    });
    await beginMove();
    await world.until(() => isHeld);
    await write(1);
    expect(await family()).toHaveLength(1);
    world.time.after(300, () => {
      isReleased = true;
    });
    expect(await api.ok('GetRecords', { ShardIterator })).toEqual({ Records: [] });
  });
});

test('[C13] the records of a stream add no groups, since they cannot move', async () => {
  const { world, api, write } = await versionedItem({ thresholds: withGroupBytes(8_000) });
  await api.create('other');
  await write(80);
  await world.run(25_000);
  expect(mapOf(world).groups.map(({ id }) => id)).toEqual([0, 1, 2, 3]);
});
