import { describe, expect, test } from 'vitest';
import { FLOOR_LEVEL, NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { SEES_ALL } from '../../src/cluster/node/index.ts';
import { checkShards } from '../../src/server/doctor/cluster-checks.ts';
import { areAtHome, areCaughtUp, differences, miscounted } from '../../src/sim/check/contents.ts';
import { undeleted } from '../../src/sim/check/dropped.ts';
import { indexDifferences, unsettledIndexes } from '../../src/sim/check/global-indexes.ts';
import type { World } from '../../src/sim/index.ts';
import {
  findShard,
  lookupOf,
  type ShardRecord,
  type Table,
} from '../../src/state/controller/index.ts';
import { hashToHex } from '../../src/state/item/index.ts';
import { BackupWorld, ON } from '../support/backups.ts';
import { administrationOf, ask, forget, isSettled, mapOf } from '../support/nodes.ts';
import { SMALL } from '../support/scenario.ts';
import {
  createTable,
  get,
  keyOf,
  makeWorld,
  nodeOf,
  put,
  routerOf,
  specOf,
} from '../support/world.ts';

// Five nodes, of which n2 and n3 are lost. The controller and group 1 are on n1, n2 and n3, and group 2 is on n2, n3 and n4: they lose
// their majorities. Groups 3, 4 and 5 keep theirs.

const LOST = ['n2', 'n3'];
const KEYS = Array.from({ length: 60 }, (_, i) => `k${i}`);
const INDEX = {
  name: 'by-v',
  table: 0,
  partitionKey: [{ name: 'v', type: 'S' }],
  sortKey: [],
  projection: { kind: 'ALL' },
  throughput: { readCapacity: 0, writeCapacity: 0 },
} as const;

function tableOf(world: World, name = 't'): Table {
  const table = lookupOf(mapOf(world).tables).named(name);
  if (!table) throw new Error(`there is no table ${name}`);
  return table;
}

function shardOn(world: World, group: number, name = 't'): ShardRecord {
  const shard = tableOf(world, name).shards.find((one) => one.group === group);
  if (!shard) throw new Error(`group ${group} has no shard of ${name}`);
  return shard;
}

function keysIn({ hashStart, hashEnd }: Pick<ShardRecord, 'hashStart' | 'hashEnd'>): string[] {
  return KEYS.filter((key) => {
    const hash = hashToHex(keyOf(key).hash);
    return hash >= hashStart && (hashEnd === '' || hash < hashEnd);
  });
}

async function fill(world: World, table: Table, keys = KEYS, prefix = ''): Promise<void> {
  for (const key of keys) {
    const outcome = await world.settle(put(routerOf(world, 'n5'), table, key, prefix + key));
    expect(outcome).toMatchObject({ kind: 'written' });
  }
}

async function expectValues(world: World, table: Table, keys = KEYS, prefix = ''): Promise<void> {
  for (const key of keys) {
    expect(await world.settle(get(routerOf(world, 'n5'), table, key))).toBe(prefix + key);
  }
}

/** A cluster with the table `t`, in which one node is down from now on. */
async function without(away: string, maxLevel?: number): Promise<World> {
  const world = makeWorld(1, { nodes: 6, firstNodes: 5, limits: SMALL });
  for (const machine of world.machines) machine.maxLevel = maxLevel;
  await world.start();
  await world.until(() => world.isReady && mapOf(world).level === (maxLevel ?? NEWEST_LEVEL));
  await fill(world, await createTable(world, 't'));
  await world.until(() => areCaughtUp(world));
  await world.stop(away);
  await world.until(() => world.isReady);
  return world;
}

/** Waits until the moves, splits and merges that were asked for are done. */
async function reshard(world: World, command: Parameters<typeof ask>[1]): Promise<void> {
  const { number } = mapOf(world);
  expect(await ask(world, command)).toEqual({ kind: 'done' });
  await world.until(() => mapOf(world).number > number && areAtHome(world));
}

/** n2 and n3 are lost, and the node that was down returns. After a restart of all nodes, only replicas of the controller have a map. */
async function strike(world: World, restartsAll = false): Promise<void> {
  for (const name of LOST) world.takeAway(name);
  if (restartsAll)
    for (const { name, isRunning } of world.machines) if (isRunning) world.kill(name);
  await world.start('n1', 'n4', 'n5');
  await world.run(6_000);
}

/** Forgets the lost nodes, waits until the cluster has settled, and returns what the command has found. */
async function recover(world: World, lost = LOST): Promise<readonly string[]> {
  const outcome = await forget(world, 'n1', lost, true);
  expect(outcome).toMatchObject({ kind: 'done' });
  await world.until(() => mapOf(world).nodes.every(({ name }) => !lost.includes(name)));
  // This is long enough for every purge.
  await world.run(15_000);
  await world.until(() => world.isReady && isSettled(world) && areCaughtUp(world));
  expect([...differences(world), ...miscounted(world), ...world.failures]).toEqual([]);
  return (outcome?.kind === 'done' && outcome.findings) || [];
}

function statusOf(world: World) {
  return world.settle(nodeOf(world, 'n5').status({ holes: true }, SEES_ALL));
}

async function problems(world: World): Promise<string[]> {
  const findings = checkShards(await statusOf(world));
  return findings.filter(({ state }) => state === 'problem').map(({ message }) => message);
}

async function reopenAll(world: World): Promise<void> {
  for (const { shard } of (await statusOf(world)).holes ?? []) {
    const asked = administrationOf(world, 'n5').request({ kind: 'reopen-shard', shard });
    expect(await world.settle(asked)).toEqual({ kind: 'done' });
  }
  await world.until(() => areAtHome(world));
  expect(await problems(world)).toEqual([]);
}

describe.each([
  ['other nodes have the newer map', false],
  ['no node has the newer map', true],
])('the controller that is left has missed changes, and %s', (_, restartsAll) => {
  test('[C10] [C11] a split in a group that keeps its majority', async () => {
    const world = await without('n1');
    await reshard(world, { kind: 'split-shard', shard: shardOn(world, 3).id });
    await strike(world, restartsAll);
    expect(await recover(world)).toEqual([]);
    await expectValues(world, tableOf(world));
    expect(await problems(world)).toEqual([]);
  });

  test('[C10] [C11] a move and a merge', async () => {
    const world = await without('n1');
    const [lower, upper] = [shardOn(world, 3), shardOn(world, 4)];
    await reshard(world, { kind: 'move-shard', shard: upper.id, to: 3 });
    await reshard(world, { kind: 'merge-shards', shard: lower.id, next: upper.id });
    await fill(world, tableOf(world), keysIn(upper), 'new ');
    await strike(world, restartsAll);
    expect(await recover(world)).toEqual([]);
    await expectValues(world, tableOf(world), keysIn(upper), 'new ');
    await expectValues(world, tableOf(world), keysIn(lower));
  });

  test.each(['receiving', 'listing', 'fenced', 'arrived'])(
    '[C10] [C11] a move that has come as far as %s',
    async (phase) => {
      const world = await without('n1');
      const { id } = shardOn(world, 3);
      const held = (group: number) => nodeOf(world, 'n5').replicas.data(group)?.machine.shard(id);
      const reached: Record<string, () => boolean> = {
        receiving: () => held(4)?.state === 'receiving',
        listing: () => held(3)?.readers.move !== undefined,
        fenced: () => held(3)?.state === 'fenced',
        arrived: () => held(4)?.state === 'serving',
      };
      void administrationOf(world, 'n5').request({ kind: 'move-shard', shard: id, to: 4 });
      await world.until(reached[phase] as () => boolean);
      await strike(world, restartsAll);
      expect(await recover(world)).toEqual([]);
      await expectValues(world, tableOf(world));
      expect(areAtHome(world)).toBe(true);
    },
  );

  test('[C10] [S6] a new table, which keeps its items and its ids', async () => {
    const world = await without('n1');
    const table = await createTable(world, 'later', 'n5');
    await fill(world, table);
    const hole = shardOn(world, 1, 'later');
    await strike(world, restartsAll);
    const name = restartsAll ? `recovered-${table.id}` : 'later';
    const named = `table ${name} has a hole: the hashes ${hole.hashStart} to ${hole.hashEnd} are lost`;
    expect(await forget(world, 'n1', LOST, false)).toMatchObject({
      reason: expect.stringContaining(named),
    });
    expect(await recover(world)).toContain(named);
    expect(tableOf(world, name)).toMatchObject({
      id: table.id,
      spec: { partitionKey: { name: 'pk', type: 'S' } },
    });
    const kept = KEYS.filter((key) => !keysIn(hole).includes(key));
    await expectValues(world, table, kept);
    expect(await problems(world)).toEqual([
      expect.stringContaining(`${name} has a hole: the hashes ${hole.hashStart}`),
    ]);

    const next = await createTable(world, 'next');
    expect(next.id).toBeGreaterThan(table.id);
    expect(next.shards[0]?.id).toBeGreaterThan(Math.max(...table.shards.map(({ id }) => id)));
    await reopenAll(world);
    expect(
      await world.settle(get(routerOf(world, 'n5'), table, keysIn(hole)[0] as string)),
    ).toBeUndefined();
    await fill(world, table, keysIn(hole));
    await expectValues(world, table);
  });

  test('[C10] a new table without items in the shards that are left, which is named', async () => {
    const world = await without('n1');
    const table = await createTable(world, 'later', 'n5');
    await strike(world, restartsAll);
    const named = restartsAll ? `table ${table.id}, whose name is lost` : 'table later has a hole';
    expect(await recover(world)).toContainEqual(expect.stringContaining(named));
  });

  test('[C10] [S6] [K7] a table that was created again under its name, while the old one stays deleted', async () => {
    const world = await without('n1');
    await world.settle(routerOf(world, 'n5').catalogue.deleteTable(tableOf(world)));
    await world.until(() => mapOf(world).tables.length === 0 && areAtHome(world));
    const table = await createTable(world, 't', 'n5');
    await fill(world, table, KEYS, 'new ');
    const hole = keysIn(shardOn(world, 1));
    await strike(world, restartsAll);
    const findings = await recover(world);
    expect(findings.some((text) => text.includes('table t stays deleted'))).toBe(restartsAll);
    expect(undeleted(world)).toEqual([]);
    const names = restartsAll ? [`recovered-${table.id}`] : ['t'];
    expect(mapOf(world).tables.map(({ spec }) => spec.name)).toEqual(names);
    await expectValues(
      world,
      table,
      KEYS.filter((key) => !hole.includes(key)),
      'new ',
    );
    await reopenAll(world);
  });

  test('[C10] [I7] a new global index, which is built again', async () => {
    const world = await without('n1');
    await world.settle(routerOf(world, 'n5').catalogue.createIndex(tableOf(world), INDEX));
    await world.until(
      () => tableOf(world).spec.globalIndexes?.every(({ filled }) => !filled) ?? false,
    );
    // Group 1 loses these writes, and the index must lose their entries.
    await fill(world, tableOf(world), KEYS, 'new ');
    await strike(world, restartsAll);
    expect(await recover(world)).toEqual(['index by-v of table t is built again']);
    expect(tableOf(world).spec.globalIndexes).toMatchObject([
      { ...INDEX, table: expect.any(Number) },
    ]);
    expect([...unsettledIndexes(world), ...indexDifferences(world)]).toEqual([]);
    expect(areAtHome(world)).toBe(true);
  });

  test('[C10] [C6] a new node and a new group, with a shard', async () => {
    const world = await without('n1');
    await world.join('n6');
    await world.until(() => mapOf(world).groups.some(({ id }) => id === 6));
    await ask(world, { kind: 'join', groups: [{ id: 9, nodes: ['n4', 'n5', 'n6'] }] });
    await reshard(world, { kind: 'move-shard', shard: shardOn(world, 3).id, to: 9 });
    const replicas = mapOf(world).groups.flatMap((group) => group.replicas);
    await strike(world, restartsAll);
    await world.start('n6');
    await world.run(6_000);
    expect(await recover(world)).toEqual([]);
    await expectValues(world, tableOf(world));
    expect(mapOf(world).nodes.map(({ name }) => name)).toEqual(['n1', 'n4', 'n5', 'n6']);
    for (const record of mapOf(world).groups.flatMap((group) => group.replicas)) {
      expect(replicas.find(({ replica }) => replica === record.replica) ?? record).toEqual(record);
    }
  });

  test('[C10] [A7] a key that was revoked', async () => {
    const world = await without('n4');
    const key = { name: 'shop', policy: '{}', rate: undefined, secrets: [], rotatedAt: 0 };
    await ask(world, { kind: 'put-key', request: 'first', key, replaces: undefined });
    await world.until(() => nodeOf(world, 'n1').map.keys !== undefined);
    await world.stop('n1');
    await ask(world, { kind: 'delete-key', id: mapOf(world).keys?.[0]?.id ?? 0 });
    const n5 = nodeOf(world, 'n5');
    await world.until(() => n5.map.keys === undefined);
    await world.settle(n5.askController('n5', { kind: 'watch', after: 0, durable: true }, 1_000));
    await strike(world, restartsAll);
    const findings = await recover(world);
    if (restartsAll)
      expect(findings).toEqual([expect.stringContaining('repeat them, revocations first')]);
    else expect([findings, mapOf(world).keys]).toEqual([[], undefined]);
  });
});

describe('the replica that is left of a data group has missed changes', () => {
  test('[C10] [C11] a split', async () => {
    const world = await without('n4');
    const shard = shardOn(world, 2);
    await reshard(world, { kind: 'split-shard', shard: shard.id });
    await strike(world);
    expect(await recover(world)).toEqual([
      `table t goes back to an older copy of the hashes ${shard.hashStart} to ${shard.hashEnd}`,
    ]);
    await expectValues(world, tableOf(world));
  });

  test('[C10] [C11] a split, after which one half has moved to a group that keeps its newer items', async () => {
    const world = await without('n4');
    await reshard(world, { kind: 'split-shard', shard: shardOn(world, 2).id });
    const half = shardOn(world, 2);
    await reshard(world, { kind: 'move-shard', shard: half.id, to: 5 });
    await fill(world, tableOf(world), keysIn(half), 'new ');
    await strike(world);
    await recover(world);
    await expectValues(world, tableOf(world), keysIn(half), 'new ');
    await expectValues(
      world,
      tableOf(world),
      KEYS.filter((key) => !keysIn(half).includes(key)),
    );
    expect(areAtHome(world)).toBe(true);
  });

  test('[C10] the arrival of a shard that its old group has purged, which leaves a hole', async () => {
    const world = await without('n4');
    const shard = shardOn(world, 5);
    await reshard(world, { kind: 'move-shard', shard: shard.id, to: 2 });
    await strike(world);
    expect(await recover(world)).toEqual([
      `table t has a hole: the hashes ${shard.hashStart} to the end are lost`,
    ]);
    expect(await problems(world)).toHaveLength(1);
    await reopenAll(world);
    await fill(world, tableOf(world), keysIn(shard));
    await expectValues(world, tableOf(world));
  });
});

test.each([
  ['and so does its archive', ['n4', 'n5'], [3, 4]],
  ['but not its archive if the controller may have', LOST, [1, 2]],
])(
  '[C10] [I7] [P9] the index of a table that has lost nothing goes on, %s',
  async (_, lost, groups) => {
    const one = await BackupWorld.start(1, { nodes: 5, limits: SMALL });
    const { world } = one;
    // These groups lose their majorities, and get no shards.
    await ask(world, { kind: 'leave', groups });
    await one.create('orders', 10);
    await world.settle(
      routerOf(world, 'n1').catalogue.createIndex(tableOf(world, 'orders'), INDEX),
    );
    await one.ok('UpdateContinuousBackups', { TableName: 'orders', ...ON });
    await world.run(3_000);
    await world.until(() => unsettledIndexes(world).length === 0 && areCaughtUp(world));
    const before = tableOf(world, 'orders');
    const [items, RestoreDateTime] = [await one.scan('orders'), await one.now()];
    for (const name of lost) world.takeAway(name);
    await world.run(6_000);
    const isRenewed = lost === LOST;
    expect(await recover(world, lost)).toEqual(
      isRenewed ? [expect.stringContaining('point-in-time recovery begins anew')] : [],
    );
    const { spec, archive } = tableOf(world, 'orders');
    expect(spec.globalIndexes).toEqual(before.spec.globalIndexes);
    expect(archive?.id !== before.archive?.id).toBe(isRenewed);
    expect(indexDifferences(world)).toEqual([]);
    if (isRenewed) return;
    await one.fill('orders', 10, 'second');
    expect(await one.restored({ SourceTableName: 'orders', RestoreDateTime })).toEqual(items);
  },
);

test.each(['table', 'index'])(
  '[C10] [K7] the deletion of a %s that has begun ends',
  async (what) => {
    const world = await without('n4');
    const router = routerOf(world, 'n1');
    await world.settle(router.catalogue.createIndex(tableOf(world), INDEX));
    await world.until(() => unsettledIndexes(world).length === 0);
    void (what === 'table'
      ? router.catalogue.deleteTable(tableOf(world))
      : router.catalogue.deleteIndex(tableOf(world), INDEX.name));
    const isDeleting = () =>
      nodeOf(world, 'n1').map.tables.some(({ status }) => status === 'DELETING');
    await world.until(isDeleting);
    await strike(world);
    expect(isDeleting()).toBe(true);
    await recover(world);
    expect(undeleted(world)).toEqual([]);
    expect(mapOf(world).tables.map(({ spec }) => [spec.name, spec.globalIndexes])).toEqual(
      what === 'table' ? [] : [['t', undefined]],
    );
    if (what === 'index') await expectValues(world, tableOf(world));
  },
);

test('[C10] a group of which nothing is left is given up only if the operator says so', async () => {
  const world = await without('n4');
  const shard = shardOn(world, 2);
  const lost = [...LOST, 'n4'];
  for (const name of lost) world.takeAway(name);
  await world.run(6_000);
  expect(await forget(world, 'n1', lost, true)).toMatchObject({
    reason: expect.stringMatching(/^of group 2 nothing is left.*--lose-groups/),
  });
  expect(await forget(world, 'n1', lost, true, true)).toEqual({
    kind: 'done',
    findings: [`table t has a hole: the hashes ${shard.hashStart} to ${shard.hashEnd} are lost`],
  });
  await world.run(5_000);
  await reopenAll(world);
  await expectValues(
    world,
    tableOf(world),
    KEYS.filter((key) => !keysIn(shard).includes(key)),
  );
  await fill(world, tableOf(world), keysIn(shard));
});

test('[C4] a node that has missed a new member of the controller learns of it, so that the two are a majority', async () => {
  const world = await without('n1');
  await world.join('n6');
  await world.until(() => mapOf(world).nodes.length === 6);
  await ask(world, { kind: 'move-replica', group: 0, from: 'n2', to: 'n6' });
  await world.until(
    () => nodeOf(world, 'n6').replicas.controller !== undefined && isSettled(world),
  );
  world.powerOff('n2', 'n3', 'n4', 'n5');
  await world.start('n1');
  await world.until(() => ['n1', 'n6'].some((name) => nodeOf(world, name).leadsController));
});

test('[C10] a recovery that was interrupted changes no map, is reported, and can be repeated', async () => {
  const world = await without('n1');
  await reshard(world, { kind: 'split-shard', shard: shardOn(world, 3).id });
  await strike(world, true);
  world.checks.end();
  void administrationOf(world, 'n5').forgetNodes(LOST, { loseData: true });
  await world.until(() => nodeOf(world, 'n1').leadsController);
  world.powerOff('n1', 'n5');
  await world.start('n1', 'n5');
  await world.until(() => nodeOf(world, 'n1').leadsController);
  expect(
    await world.settle(routerOf(world, 'n1').catalogue.createTable(specOf('early'))),
  ).toMatchObject({
    kind: 'unavailable',
  });
  expect(await problems(world)).toContainEqual(expect.stringContaining('has not ended'));
  await recover(world);
  await expectValues(world, tableOf(world));
});

describe('during an upgrade', () => {
  async function lift(world: World): Promise<void> {
    for (const name of ['n1', 'n4', 'n5']) {
      await world.stop(name);
      world.machine(name).maxLevel = undefined;
      await world.start(name);
    }
    await world.run(6_000);
  }

  test('[C11] a group keeps the only copy that an outdated map does not name, and the hole is found and repaired', async () => {
    const world = await without('n1', FLOOR_LEVEL);
    const shard = shardOn(world, 3);
    await reshard(world, { kind: 'split-shard', shard: shard.id });
    await strike(world);
    world.checks.end();
    // These were the steps of a build before level 4.
    const host = nodeOf(world, 'n1').rescueHost('');
    for (const [node, group] of [
      ['n1', 0],
      ['n1', 1],
      ['n4', 2],
    ] as const)
      await world.settle(host.rescue(node, group));
    await world.settle(host.command('n1', { kind: 'forget-nodes', nodes: LOST }));
    await world.run(20_000);
    expect(findShard(mapOf(world), shard.id)).toBeDefined();
    expect(await problems(world)).toEqual([
      `table t has a hole: group 3 does not have the hashes ${shard.hashStart} to ${shard.hashEnd} (shard ${shard.id})`,
    ]);
    await lift(world);
    await recover(world);
    await expectValues(world, tableOf(world));
    expect(await problems(world)).toEqual([]);
  });

  test('[C10] [V4] a controller that has missed the rise of the level does not lower it', async () => {
    const world = await without('n4', FLOOR_LEVEL);
    for (const name of ['n1', 'n2', 'n3', 'n5']) {
      await world.stop(name);
      world.machine(name).maxLevel = undefined;
      await world.start(name);
    }
    await world.until(() => world.isReady && areCaughtUp(world));
    world.machine('n4').maxLevel = undefined;
    // n1 records the level, and is cut off before its replica learns of the rise.
    const levelOnN1 = () => world.machine('n1').node?.replicas.controller?.machine.map.level;
    await world.start('n4');
    await world.until(
      () => world.leader(0)?.node?.replicas.controller?.machine.map.level === NEWEST_LEVEL,
    );
    world.powerOff('n1');
    await world.until(() => nodeOf(world, 'n5').map.level === NEWEST_LEVEL);
    await strike(world);
    expect(levelOnN1()).toBe(FLOOR_LEVEL);
    await recover(world);
    expect(mapOf(world).level).toBe(NEWEST_LEVEL);
    await expectValues(world, tableOf(world));
  });
});

/** n1 is down, and does not know n4, which has joined since. The other two are lost. */
async function withUnknownNode(): Promise<World> {
  const world = makeWorld(1, { nodes: 4, firstNodes: 3, limits: SMALL });
  await world.start();
  await world.until(() => world.isReady && mapOf(world).level === NEWEST_LEVEL);
  await world.stop('n1');
  await world.join('n4');
  await world.until(() => (world.machine('n4').node?.replicas.roster.nodes.length ?? 0) === 4);
  for (const name of LOST) world.takeAway(name);
  await world.run(6_000);
  return world;
}

test('[C10] a node that has just started waits for one that joined while it was down', async () => {
  const world = await withUnknownNode();
  await world.start('n1');
  expect(await forget(world, 'n1', LOST, true)).toMatchObject({ kind: 'done' });
  await world.until(() => mapOf(world).nodes.every(({ name }) => !LOST.includes(name)));
  expect(mapOf(world).nodes.map(({ name }) => name)).toEqual(['n1', 'n4']);
});

test('[C10] a node that nobody knew, and that was down during nodes forget, joins again', async () => {
  const world = await withUnknownNode();
  const names = () => mapOf(world).nodes.map(({ name }) => name);
  world.kill('n4');
  await world.start('n1');
  expect(await forget(world, 'n1', LOST, true)).toMatchObject({ kind: 'done' });
  await world.until(() => names().join() === 'n1');
  await world.start('n4');
  const isOnBoth = () => mapOf(world).groups.every(({ replicas }) => replicas.length === 2);
  await world.until(() => isOnBoth() && isSettled(world) && areCaughtUp(world));
  expect(names()).toEqual(['n1', 'n4']);
  expect([...differences(world), ...world.failures]).toEqual([]);
});

test('[C10] a lost node that no roster has may be named, and a misspelt name is noticed', async () => {
  const world = await without('n1');
  await strike(world);
  expect(await forget(world, 'n1', ['n2', 'm3'], true)).toMatchObject({
    reason: expect.stringContaining('node n3 does not answer'),
  });
  expect(await forget(world, 'n1', ['n9', ...LOST], true)).toMatchObject({ kind: 'done' });
});
