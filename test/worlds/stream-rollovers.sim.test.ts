import { expect, test } from 'vitest';
import { SEES_ALL } from '../../src/cluster/node/index.ts';
import { nodeHost } from '../../src/platform/system/index.ts';
import { checkShards } from '../../src/server/doctor/cluster-checks.ts';
import { differences } from '../../src/sim/check/contents.ts';
import { FAULTS, RebuiltTable, runWorld, SimRandom, type World } from '../../src/sim/index.ts';
import { ROLLOVER_TAG } from '../../src/state/controller/index.ts';
import { BackupWorld, ON } from '../support/backups.ts';
import { ask, mapOf } from '../support/nodes.ts';
import { pair, TableName as REPLICATED } from '../support/regions.ts';
import { seeds } from '../support/seeds.ts';
import { ROLLING, StreamApi, streamOn, tableNamed, untilAtRest } from '../support/streams.ts';
import { formedWorld, makeWorld, nodeOf } from '../support/world.ts';

const TableName = 'tab';
const HOUR = 60 * 60_000;

/** A consumer that reads each closed shard once, from its first sequence number, and never an open one. */
class ClosedShards {
  readonly rebuilt = new RebuiltTable(['pk']);
  readonly #done = new Set<string>();
  readonly #api: StreamApi;
  readonly #arn: string;

  constructor(api: StreamApi, arn: string) {
    this.#api = api;
    this.#arn = arn;
    this.rebuilt.addScan([]);
  }

  async sync(): Promise<void> {
    for (const { ShardId, SequenceNumberRange: range } of await this.#api.shards(this.#arn)) {
      if (range.EndingSequenceNumber === undefined || this.#done.has(ShardId)) continue;
      let { ShardIterator } = await this.#api.ok('GetShardIterator', {
        StreamArn: this.#arn,
        ShardId,
        ShardIteratorType: 'AT_SEQUENCE_NUMBER',
        SequenceNumber: range.StartingSequenceNumber,
      });
      while (ShardIterator) {
        const page = await this.#api.ok('GetRecords', { ShardIterator });
        for (const record of page.Records) this.rebuilt.take(record);
        ShardIterator = page.NextShardIterator;
      }
      this.#done.add(ShardId);
    }
  }
}

const segmentsOf = (world: World) => mapOf(world).streams?.[0]?.segments ?? [];
const epochs = (world: World, name = TableName) =>
  tableNamed(world, name).shards.map(({ epoch }) => epoch);

function jump(world: World, hours: number): void {
  for (const machine of world.machines) machine.wallErrorMs += hours * HOUR;
}

/** The nodes believe a jump after a minute. */
const BELIEVED_MS = 70_000;

test.each(seeds(1))(
  '[Y9] [Y1] a consumer of closed shards gets every change of three days once and in order, with seed %i',
  async (seed) => {
    const random = new SimRandom(seed, 'rollovers');
    const world = await formedWorld(seed);
    const api = new StreamApi(world);
    const consumer = new ClosedShards(api, await api.create(TableName));
    await api.create('untagged');
    await api.tag(TableName);
    const isRolling = () =>
      tableNamed(world, TableName).shards.some(({ becomes }) => becomes?.kind === 'rollover');
    let [writes, isWriting, segmentsMax, interrupted] = [0, true, 0, 0];
    const write = async () => {
      while (isWriting) {
        const Item = { pk: { S: `${writes % 23}` }, v: { N: `${writes}` } };
        if (typeof (await api.ask('PutItem', { TableName, Item })) === 'object') writes++;
        await new Promise<void>((resolve) => world.time.after(random.between(0, 2_000), resolve));
      }
    };
    const writer = write();
    const faults = [
      async (name: string) => {
        world.powerOff(name);
        await world.run(random.between(0, 5_000));
        await world.start(name);
      },
      async (name: string) => {
        world.isolate(name);
        await world.run(random.between(0, 5_000));
        world.heal();
      },
    ];
    for (let hour = 4; hour <= 72; hour += 4) {
      const { id: shard, group } = random.pick(tableNamed(world, TableName).shards);
      if (hour % 28 === 0) await ask(world, { kind: 'split-shard', shard });
      if (hour % 20 === 0) await ask(world, { kind: 'move-shard', shard, to: (group % 3) + 1 });
      jump(world, 4);
      const end = world.time.now + BELIEVED_MS;
      await world.until(() => isRolling() || world.time.now >= end, 2 * BELIEVED_MS);
      if (isRolling()) interrupted++;
      await world.run(random.between(0, 4));
      await random.pick(faults)(random.pick(['n2', 'n3']));
      await world.until(() => world.isReady);
      await world.run(Math.max(3_000, end - world.time.now));
      if (hour % 12 === 0) await consumer.sync();
      segmentsMax = Math.max(segmentsMax, segmentsOf(world).length);
    }
    isWriting = false;
    await world.settle(writer);
    jump(world, 4);
    await world.run(2 * BELIEVED_MS);
    await consumer.sync();
    const { Items } = await api.ok('Scan', { TableName, ConsistentRead: true });
    const { rebuilt } = consumer;
    expect([rebuilt.faults, rebuilt.records, rebuilt.differences(Items)]).toEqual([[], writes, []]);
    expect(interrupted).toBeGreaterThan(10);
    // A shard has eight segments until its oldest expires, and each move and split of the last day adds one.
    expect(segmentsMax).toBeLessThanOrEqual(8 * epochs(world).length + 3);
    expect(new Set(epochs(world, 'untagged'))).toEqual(new Set([1]));
    expect([differences(world), world.failures]).toEqual([[], []]);
  },
);

test('[Y9] shards that a wrong clock has dated in the future end once in each period', async () => {
  const world = await formedWorld(1, { groups: 1, thresholds: { rolloverMs: 100_000 } });
  const api = new StreamApi(world);
  jump(world, 1_000);
  await world.run(BELIEVED_MS);
  await api.create(TableName);
  jump(world, -1_000);
  await world.run(BELIEVED_MS);
  await api.tag(TableName);
  await world.run(350_000);
  expect(epochs(world)).toEqual([4]);
});

test('[Y9] a shard that rolls over keeps its measured load', async () => {
  const world = makeWorld(1, { groups: 1, thresholds: { rolloverMs: 1_000 } });
  await world.start();
  await world.until(() => world.isReady);
  const api = new StreamApi(world);
  await api.create(TableName);
  await world.run(10_000);
  for (let i = 0; i < 300; i++) await api.put(TableName, 'a', `${i}`);
  await api.tag(TableName);
  await world.until(() => epochs(world)[0] === 4);
  const ResourceArn = `arn:aws:dynamodb:local:000000000000:table/${TableName}`;
  await api.ok('UntagResource', { ResourceArn, TagKeys: [ROLLOVER_TAG] });
  await world.run(6_000);
  const status = await world.settle(nodeOf(world, 'n1').status({}, SEES_ALL));
  expect(status.tables[0]?.shards[0]?.perSecond).toBeGreaterThan(1);
  const findings = checkShards({ ...status, holes: [], rolloversDelayed: true });
  expect([status.rolloversDelayed, findings[0]?.state]).toEqual([undefined, 'warning']);
});

test('[Y9] [P5] backups and the archive have every change across rollovers', async () => {
  const scene = await BackupWorld.start(1, { thresholds: { rolloverMs: 1_000 } });
  await scene.create(TableName, 20, { ...streamOn(), ...ROLLING });
  await scene.ok('UpdateContinuousBackups', { TableName, ...ON });
  await scene.world.run(5_000);
  const states: [time: number, items: string[]][] = [];
  for (const v of ['second', 'third', 'fourth']) {
    await scene.world.until(() =>
      tableNamed(scene.world, TableName).shards.some((one) => one.becomes),
    );
    await scene.fill(TableName, 20, v);
    states.push([await scene.now(), await scene.scan(TableName)]);
  }
  expect(await scene.restored({ BackupArn: await scene.backUp(TableName) })).toEqual(
    states[2]?.[1],
  );
  await scene.world.run(5_000);
  for (const [RestoreDateTime, items] of states)
    expect(await scene.restored({ SourceTableName: TableName, RestoreDateTime })).toEqual(items);
  expect(Math.min(...epochs(scene.world))).toBeGreaterThan(5);
});

test('[Y9] another region gets every change across rollovers, without a new copy', async () => {
  const options = { thresholds: { rolloverMs: 1_000 } };
  const regions = await pair({ east: options, west: options }, { ...streamOn(), ...ROLLING });
  const [east, west] = [regions.worlds.world('east'), regions.worlds.world('west')];
  await new StreamApi(west).tag(REPLICATED);
  for (let i = 0; i < 40; i++) {
    if (i === 10) regions.worlds.isolate('west');
    if (i === 30) regions.worlds.heal();
    await regions.put(i % 2 === 0 ? 'east' : 'west', `${i}`, 'v');
    await regions.pass(300);
  }
  await regions.agree('east', 'west');
  for (const world of [east, west]) {
    await untilAtRest(world, REPLICATED);
    expect(Math.min(...epochs(world, REPLICATED))).toBeGreaterThan(4);
    const api = new StreamApi(world);
    const { Table } = await api.ok('DescribeTable', { TableName: REPLICATED });
    expect(await api.records(Table.LatestStreamArn)).toHaveLength(40);
    expect(world.machine('n1').notices.join()).not.toContain('has lost changes');
  }
});

test.each(seeds(1))(
  '[Y9] all rules hold under all faults while shards roll over, with seed %i',
  async (seed) => {
    const drawn = {
      streams: 'switched',
      rolloverMs: 3_000,
      operationsPerSecond: 30,
      beginsOld: false,
      hasLargeItems: false,
    } as const;
    const report = await runWorld({
      seed,
      host: nodeHost(),
      nodes: 3,
      minutes: 0.5,
      faults: FAULTS,
      drawn,
    });
    expect(report.wrong).toEqual([]);
    expect(report.occurred.get('a shard rolled over')).toBeGreaterThan(0);
  },
);
