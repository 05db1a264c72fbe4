import { expect, test } from 'vitest';
import { READ_COST, STEP } from '../../src/cluster/jobs/indexes/backfill-round.ts';
import { backfillsOf } from '../../src/cluster/node/report/backfills.ts';
import { indexDifferences, unsettledIndexes } from '../../src/sim/check/global-indexes.ts';
import { SimRandom, type World, type WorldOptions } from '../../src/sim/index.ts';
import type { ShardRecord, Table } from '../../src/state/controller/index.ts';
import { markDeleted } from '../../src/state/controller/tables/indexes.ts';
import { hashFraction } from '../../src/state/item/index.ts';
import { ENTRY_LIFE_MS } from '../../src/state/store/index.ts';
import { ask, mapOf } from '../support/nodes.ts';
import { seeds } from '../support/seeds.ts';
import { callApi, formedWorld, nodeOf, statusOf, tryApi } from '../support/world.ts';

const HOUR_MS = 3_600_000;
/** No tombstone is left after this time either, and it takes far less to simulate. */
const LATE_MS = 3 * ENTRY_LIFE_MS;
const [TableName, IndexName] = ['orders', 'by-state'];
/** Rounds are so small that they spill. */
const TINY: Partial<WorldOptions> = { buggify: (site) => site === 'jobs: a small step' };

/** Writes the items with these numbers, or deletes those for which `stateOf` has no state. */
async function write(
  world: World,
  numbers: readonly number[],
  stateOf: (i: number) => string | undefined,
  { partitions = Number.POSITIVE_INFINITY, padding = 0 } = {},
): Promise<void> {
  for (let at = 0; at < numbers.length; at += 25) {
    const requests = numbers.slice(at, at + 25).map((i) => {
      const [Key, state] = [{ id: { S: `order ${i % partitions}` }, n: { N: `${i}` } }, stateOf(i)];
      const Item = { ...Key, state: { S: state }, text: { S: 'x'.repeat(padding) } };
      return state === undefined ? { DeleteRequest: { Key } } : { PutRequest: { Item } };
    });
    await callApi(world, 'BatchWriteItem', { RequestItems: { [TableName]: requests } });
  }
}

const upTo = (count: number) => Array.from({ length: count }, (_, i) => i);

async function worldWithItems(
  seed: number,
  count: number,
  options: Partial<WorldOptions> = {},
  shape: Parameters<typeof write>[3] = {},
): Promise<World> {
  const world = await formedWorld(seed, options);
  await callApi(world, 'CreateTable', {
    TableName,
    AttributeDefinitions: [
      { AttributeName: 'id', AttributeType: 'S' },
      { AttributeName: 'n', AttributeType: 'N' },
    ],
    KeySchema: [
      { AttributeName: 'id', KeyType: 'HASH' },
      { AttributeName: 'n', KeyType: 'RANGE' },
    ],
    BillingMode: 'PAY_PER_REQUEST',
  });
  await write(world, upTo(count), (i) => `state ${i}`, shape);
  return world;
}

async function addIndex(world: World): Promise<void> {
  const KeySchema = [{ AttributeName: 'state', KeyType: 'HASH' }];
  const Create = { IndexName, KeySchema, Projection: { ProjectionType: 'ALL' } };
  const added = await tryApi(world, 'UpdateTable', {
    TableName,
    AttributeDefinitions: [{ AttributeName: 'state', AttributeType: 'S' }],
    GlobalSecondaryIndexUpdates: [{ Create }],
  });
  expect(added).toContain(IndexName);
}

async function expectComplete(world: World, entries?: number): Promise<void> {
  await world.until(() => world.isReady && unsettledIndexes(world).length === 0, 120_000);
  await world.run(1_000);
  expect(indexDifferences(world)).toEqual([]);
  expect(world.failures).toEqual([]);
  if (entries === undefined) return;
  const page = await callApi(world, 'Scan', { TableName, IndexName, Select: 'COUNT' });
  expect(page.Count).toBe(entries);
}

/** Stops the backfill of these nodes when it has read its first items, and before it sends their entries. */
function holdRounds(world: World, names: readonly string[]) {
  const held: (() => void)[] = [];
  let isHolding = true;
  for (const name of names) {
    const { background } = nodeOf(world, name);
    const spend = background.spend.bind(background);
    background.spend = async (priority, bytes, isUrgent) => {
      if (isHolding && priority === 'bulk' && bytes <= READ_COST * background.sliceOf(STEP).bytes)
        await new Promise<void>((go) => held.push(go));
      return spend(priority, bytes, isUrgent);
    };
  }
  return {
    untilHeld: () => world.until(() => held.length === names.length),
    release() {
      isHolding = false;
      for (const go of held) go();
    },
  };
}

const shardsOf = (world: World, table: 'items' | 'entries') =>
  (mapOf(world).tables[table === 'items' ? 0 : 1] as Table).shards;

async function move(world: World, shard: ShardRecord, to: number): Promise<void> {
  expect(await ask(world, { kind: 'move-shard', shard: shard.id, to })).toEqual({ kind: 'done' });
  const all = () => mapOf(world).tables.flatMap(({ shards }) => shards);
  await world.until(() => all().some(({ id, group }) => id === shard.id && group === to));
}

async function splitAll(world: World, table: 'items' | 'entries'): Promise<void> {
  const before = shardsOf(world, table);
  for (const { id } of before) await ask(world, { kind: 'split-shard', shard: id });
  await world.until(() => shardsOf(world, table).length === 2 * before.length);
}

const nextGroup = ({ group }: ShardRecord) => (group % 3) + 1;

function handOver(world: World, group: number, to: string): void {
  const id = nodeOf(world, to).replicas.get(group)?.id;
  if (id !== undefined) world.leader(group)?.node?.replicas.get(group)?.transferLeader(id);
}

/** Of 60 items, 20 are deleted and 20 get another entry. */
const changeItems = (world: World) =>
  write(
    world,
    upTo(60).filter((i) => i % 3 > 0),
    (i) => (i % 3 === 1 ? undefined : `new ${i}`),
  );

const MEANWHILE: Record<string, (world: World) => Promise<unknown>> = {
  'and nothing else': changeItems,
  async 'and the shards of the index move and split, and an hour passes'(world) {
    await changeItems(world);
    for (const shard of shardsOf(world, 'entries')) await move(world, shard, nextGroup(shard));
    await splitAll(world, 'entries');
    await world.run(HOUR_MS);
  },
  async 'after their shards have split'(world) {
    await splitAll(world, 'items');
    await changeItems(world);
  },
  async 'after their shards have moved'(world) {
    for (const shard of shardsOf(world, 'items')) await move(world, shard, nextGroup(shard));
    await changeItems(world);
  },
  async 'while their shards are in other groups'(world) {
    const shards = shardsOf(world, 'items');
    for (const shard of shards) await move(world, shard, nextGroup(shard));
    await changeItems(world);
    for (const shard of shards) await move(world, shard, shard.group);
  },
};

test.each(Object.entries(MEANWHILE))(
  '[I10] an entry that was read long ago revives nothing if items change %s',
  async (_, happen) => {
    const world = await worldWithItems(1, 60);
    const rounds = holdRounds(world, ['n1', 'n2', 'n3']);
    await addIndex(world);
    await rounds.untilHeld();
    await happen(world);
    await world.run(LATE_MS);
    rounds.release();
    await expectComplete(world, 40);
  },
);

test('[I10] an entry that was read long ago revives nothing after another leader has completed the index', async () => {
  const world = await worldWithItems(2, 60);
  const leader = world.leader(1)?.name as string;
  const rounds = holdRounds(world, [leader]);
  await addIndex(world);
  await rounds.untilHeld();
  handOver(world, 1, world.others(leader)[0] as string);
  await expectComplete(world, 60);
  await changeItems(world);
  await world.run(LATE_MS);
  handOver(world, 1, leader);
  await world.until(() => world.leader(1)?.name === leader);
  rounds.release();
  await expectComplete(world, 40);
});

test('[I5] [I10] a round keeps its work while another node leads for a moment, and sees what changes meanwhile', async () => {
  const secondsOf = async (isDisturbed: boolean) => {
    const world = await worldWithItems(3, 600, {}, { padding: 10_000 });
    await ask(world, { kind: 'limit-background', bytesPerSecond: 50_000 });
    await addIndex(world);
    const beganAt = world.time.now;
    await world.run(35_000);
    const leader = world.leader(1)?.name as string;
    const other = world.others(leader)[0] as string;
    for (let i = 0; isDisturbed && i < 80; i++) {
      handOver(world, 1, other);
      await world.run(100);
    }
    await changeItems(world);
    handOver(world, 1, leader);
    await expectComplete(world);
    return (world.time.now - beganAt) / 1000;
  };
  expect((await secondsOf(true)) - (await secondsOf(false))).toBeLessThan(15);
});

test('[I5] a backfill ends although leaders change far more often than a whole shard is sorted', async () => {
  const world = await worldWithItems(3, 600, {}, { padding: 10_000 });
  // A node needs ten seconds for its 2 MB.
  await ask(world, { kind: 'limit-background', bytesPerSecond: 200_000 });
  await addIndex(world);
  let changes = 0;
  for (; unsettledIndexes(world).length > 0 && changes < 40; changes++) {
    await world.run(2_500);
    for (const group of [1, 2, 3]) handOver(world, group, `n${((group + changes) % 3) + 1}`);
  }
  expect(changes).toBeGreaterThan(3);
  expect(unsettledIndexes(world)).toEqual([]);
  await expectComplete(world);
});

test('[I5] a backfill continues within a partition key that is larger than a round', async () => {
  const world = await worldWithItems(4, 100, TINY, { partitions: 1 });
  await addIndex(world);
  await expectComplete(world, 100);
});

test.each(['open', 'write', 'read'] as const)(
  '[I5] a backfill ends, and no node stops, if the disk refuses to %s temporary files',
  async (kind) => {
    const world = await worldWithItems(5, 60, TINY);
    for (const { disk } of world.machines)
      disk.fault = (call) => (call.path === 'spill' && call.kind === kind ? 'failed' : undefined);
    await addIndex(world);
    await expectComplete(world, 60);
    expect(world.machines.flatMap(({ notices }) => notices).join()).toContain('temporary file');
  },
);

test('the status shows how far an index is within a round, and counts its entries as no load', async () => {
  const world = await worldWithItems(9, 1_500, {}, { padding: 3_000 });
  await ask(world, { kind: 'limit-background', bytesPerSecond: 100_000 });
  await addIndex(world);
  let perSecond = 0;
  const seen: { at: number; done: number; isKnown: boolean; secondsLeft?: number | undefined }[] =
    [];
  for (;;) {
    await world.run(500);
    const { backfills: [backfill, other] = [], tables } = await statusOf(world, 'n2');
    if (!backfill) break;
    perSecond = Math.max(perSecond, ...(tables[1]?.shards ?? []).map((one) => one.perSecond));
    expect([backfill.table, backfill.index, other]).toEqual([TableName, IndexName, undefined]);
    const { filled = [] } = mapOf(world).tables[0]?.spec.globalIndexes?.[0] ?? {};
    const { done, pace } = backfill;
    seen.push({ at: world.time.now, done, isKnown: done <= hashFraction(filled), ...pace });
  }
  // Otherwise shards would split and move for the entries.
  expect(perSecond).toBe(0);
  const steps = seen.slice(1).map(({ done }, i) => done - (seen[i]?.done ?? 0));
  expect(Math.min(...steps)).toBeGreaterThan(-0.05);
  expect(Math.max(...steps)).toBeLessThan(0.35);
  expect(seen.filter(({ isKnown }) => !isKnown).length).toBeGreaterThan(seen.length / 2);
  const { at = 0, secondsLeft = 0 } = seen[seen.length >> 1] ?? {};
  const ratio = (1000 * secondsLeft) / (world.time.now - at);
  expect(ratio).toBeGreaterThan(1 / 3);
  expect(ratio).toBeLessThan(3);
  await expectComplete(world);
});

test.each([100_000, null])(
  'the last entries of a backfill count as no load when its index is active, at %s bytes a second',
  async (bytesPerSecond) => {
    const world = await worldWithItems(9, 1_500);
    await ask(world, { kind: 'limit-background', bytesPerSecond });
    await addIndex(world);
    await expectComplete(world);
    await world.run(10_000);
    const { shards = [] } = (await statusOf(world, 'n2')).tables[1] ?? {};
    expect(shards.map(({ perSecond }) => perSecond)).toEqual([0, 0, 0]);
  },
);

test('the status has no backfill for a table that is being deleted, as after a cancelled restore', async () => {
  const world = await worldWithItems(9, 100, TINY);
  await ask(world, { kind: 'limit-background', bytesPerSecond: 1_000 });
  await addIndex(world);
  const map = mapOf(world);
  expect(backfillsOf(map, [])).toHaveLength(1);
  const tables = map.tables.map((table) => markDeleted(table, 'cancelled'));
  expect(backfillsOf({ ...map, tables }, [])).toEqual([]);
});

test.each(seeds(3))(
  '[I5] [I10] runs that spill give the right index under writes, moves, splits and crashes, seed %i',
  async (seed) => {
    const world = await worldWithItems(100 + seed, 150, TINY);
    const random = new SimRandom(seed, 'test');
    let spills = 0;
    for (const { disk } of world.machines) {
      disk.fault = ({ path, kind }) => {
        if (path === 'spill' && kind === 'write') spills++;
        return undefined;
      };
    }
    await addIndex(world);
    const anyShard = () => random.pick(mapOf(world).tables.flatMap(({ shards }) => shards));
    const anyNode = () => random.pick(world.machines).name;
    const faults: (() => Promise<unknown>)[] = [
      () => ask(world, { kind: 'move-shard', shard: anyShard().id, to: random.pick([1, 2, 3]) }),
      () => ask(world, { kind: 'split-shard', shard: anyShard().id }),
      async () => handOver(world, random.pick([1, 2, 3]), anyNode()),
      async () => {
        const name = anyNode();
        world.powerOff(name);
        await world.start(name);
      },
    ];
    // Rounds stand still for longer than the index keeps its tombstones.
    for (let i = 0; i < 5; i++) {
      const rounds = holdRounds(world, ['n1', 'n2', 'n3']);
      await world.run(100);
      await random.pick(faults)();
      const some = upTo(150).filter(() => random.once(8));
      await write(world, some, () => (random.once(3) ? undefined : random.pick(['a', `b ${i}`])));
      await world.run(random.pick([10, 1_000, 45_000]));
      rounds.release();
      await world.run(random.between(1, 60));
    }
    await expectComplete(world);
    expect(spills).toBeGreaterThan(0);
  },
);
