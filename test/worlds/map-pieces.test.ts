import { describe, expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import type { BuggifySite } from '../../src/base/ports/index.ts';
import type { World, WorldOptions } from '../../src/sim/index.ts';
import type { ControllerCommand, Table } from '../../src/state/controller/index.ts';
import { isSettled, mapOf } from '../support/nodes.ts';
import { callApi, formedWorld, get, nodeOf, put, routerOf, specOf } from '../support/world.ts';

/** n4 and n5 have no replica of the controller, and watch its map. */
async function fiveNodes(sites: readonly BuggifySite[] = [], options: Partial<WorldOptions> = {}) {
  const buggify = (site: BuggifySite) => sites.includes(site);
  const world = await formedWorld(1, { nodes: 5, buggify, ...options });
  await world.until(() => world.machines.every(({ node }) => node?.map.level === NEWEST_LEVEL));
  return world;
}

async function command(world: World, sent: ControllerCommand): Promise<void> {
  const node = world.leader(0)?.node;
  const asked = node?.askController(node.self, { kind: 'command', command: sent }, 5_000);
  expect(asked && (await world.settle(asked))).toMatchObject({ kind: 'outcome' });
}

function create(world: World, name: string, shards: number): Promise<void> {
  return command(world, {
    kind: 'create-table',
    spec: specOf(name),
    uuid: name,
    createdAt: 1,
    shards,
  });
}

function tableOn(world: World, node: string, name: string): Table | undefined {
  return world.machine(node).node?.map.tables.find(({ spec }) => spec.name === name);
}

async function wideTable(world: World, shards: number): Promise<Table> {
  await create(world, 'wide', shards);
  await world.until(() => tableOn(world, 'n5', 'wide')?.status === 'ACTIVE');
  return tableOn(world, 'n5', 'wide') as Table;
}

test('[C17] the reports of 500 new shards make few maps, of which a watcher gets fewer still', async () => {
  const world = await fiveNodes();
  const before = mapOf(world).number;
  const watched = new Set<number>();
  const stop = world.time.observe(() => watched.add(nodeOf(world, 'n5').map.number));
  await wideTable(world, 500);
  stop();
  const maps = mapOf(world).number - before;
  expect(maps).toBeLessThan(100);
  expect(watched.size).toBeLessThan(maps / 2);
});

test('[C17] a change of a whole table reaches all 600 shards of a group in less than a round', async () => {
  const world = await fiveNodes([], { groups: 1 });
  const { id } = await wideTable(world, 600);
  const TimeToLiveSpecification = { AttributeName: 'until', Enabled: true };
  await callApi(world, 'UpdateTimeToLive', { TableName: 'wide', TimeToLiveSpecification });
  await world.run(1_000);
  const shards = [...(world.leader(1)?.node?.replicas.data(1)?.machine.shards(id) ?? [])];
  expect(shards.filter(({ settings }) => settings.expiry)).toHaveLength(600);
});

describe('while maps are gathered for half a second', () => {
  const SOON_MS = 50;
  const key = { name: 'k', policy: '{}', rate: undefined, secrets: [], rotatedAt: 1 };

  test('[C17] a lone change, a new table and a revoked key reach a watcher at once', async () => {
    const world = await fiveNodes(['controller: maps are gathered']);
    const { shards } = await wideTable(world, 4);
    const watched = () => nodeOf(world, 'n5').map;
    await command(world, { kind: 'put-key', request: 'r', key, replaces: undefined });
    await world.run(1_000);
    const split = (at: number) =>
      command(world, { kind: 'split-shard', shard: shards[at]?.id ?? 0 });

    const { number } = watched();
    await split(0);
    await world.until(() => watched().number > number, SOON_MS);
    await split(1);
    await world.run(SOON_MS);
    expect(watched().number).toBeLessThan(mapOf(world).number);

    await command(world, { kind: 'delete-key', id: watched().keys?.[0]?.id ?? 0 });
    await world.until(() => !watched().keys, SOON_MS);
    await create(world, 'new', 5);
    await world.until(() => tableOn(world, 'n5', 'new')?.status === 'ACTIVE', 2 * SOON_MS);

    await split(2);
    await world.until(() => tableOn(world, 'n5', 'wide')?.shards.length === 7, 1_200);
  });
});

test('[C17] a node fetches a map whose messages take longer than any request may, while the map changes', async () => {
  const world = await fiveNodes(['controller: small messages']);
  const table = await wideTable(world, 300);
  await world.settle(put(routerOf(world, 'n1'), table, 'k', 'v'));
  await world.stop('n5');
  for (const name of world.others('n5')) world.network.clog(name, 'n5', 150);
  const began = world.time.now;
  await world.start('n5');
  for (const { id: shard } of table.shards) {
    if (nodeOf(world, 'n5').map.number > 0) break;
    await command(world, { kind: 'split-shard', shard });
    await world.run(200);
  }
  expect(world.time.now - began).toBeGreaterThan(8_000);
  await world.until(() => nodeOf(world, 'n5').map.number === mapOf(world).number, 10_000);
  expect(nodeOf(world, 'n5').map).toEqual(nodeOf(world, 'n1').map);
  world.heal();
  expect(await world.settle(get(routerOf(world, 'n5'), table, 'k'))).toBe('v');
});

describe('a large roster', () => {
  async function withChanges(): Promise<World> {
    const world = await fiveNodes(['node: the roster counts as large']);
    for (const id of [6, 7, 8]) {
      await command(world, { kind: 'join', groups: [{ id, nodes: ['n5', 'n1', 'n2'] }] });
      await world.run(1_000);
    }
    return world;
  }

  test('[C6] [C17] is written as its changes, and opens the new replicas without the controller', async () => {
    const world = await withChanges();
    const { disk } = world.machine('n5');
    expect(Buffer.from(disk.content('replicas')).toString()).not.toContain('"id":8');
    const { roster } = nodeOf(world, 'n5').replicas;
    world.powerOff('n1', 'n2', 'n3', 'n5');
    await world.start('n5');
    expect(nodeOf(world, 'n5').replicas.roster).toEqual({ ...roster, number: expect.any(Number) });
    expect(nodeOf(world, 'n5').replicas.get(8)).toBeDefined();
  });

  test('[C6] [C17] is not written for a group on other nodes', async () => {
    const world = await withChanges();
    const stored = () =>
      ['replicas', 'replicas.changes'].map((file) => world.machine('n5').disk.content(file));
    await world.until(() => isSettled(world));
    const before = stored();
    await command(world, { kind: 'join', groups: [{ id: 9, nodes: ['n2', 'n3', 'n4'] }] });
    await world.run(100);
    expect(nodeOf(world, 'n5').replicas.roster.groups.at(-1)?.id).toBe(9);
    expect(stored()).toEqual(before);
  });

  test('[C6] counts as lost if the file of its changes is', async () => {
    const world = await withChanges();
    await world.stop('n5');
    const machine = world.machine('n5');
    machine.disk.restore('replicas.changes', new Uint8Array(0));
    await world.start('n5');
    await world.until(() => machine.node?.replicas.get(8)?.leader !== 0 && world.isReady);
    expect(machine.notices.join()).toContain('the file replicas is missing');
    expect(world.failures).toEqual([]);
  });
});
