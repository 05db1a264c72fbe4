import { beforeAll, expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { type ClusterStatus, type Node, SEES_ALL } from '../../src/cluster/node/index.ts';
import type { World } from '../../src/sim/index.ts';
import { lookupOf } from '../../src/state/controller/index.ts';
import { encodeCommand } from '../../src/state/store/index.ts';
import { install } from '../state/store/machine.ts';
import { createTable, formedWorld, put, routerOf, specOf } from '../support/world.ts';

const NAMES = Array.from({ length: 1_000 }, (_, i) => `t${i}`);

let world: World;
let node: Node;

beforeAll(async () => {
  world = await formedWorld(1, { groups: 1 });
  // These tests count the tables that are read, and the checks read all of them.
  world.checks.end();
  await world.until(() => world.map?.level === NEWEST_LEVEL);
  const router = routerOf(world, 'n1');
  await world.settle(Promise.all(NAMES.map((name) => router.catalogue.createTable(specOf(name)))));
  await world.run(3_000);
  node = world.leader(1)?.node as Node;
  expect(lookupOf(node.map.tables).changing()).toEqual([]);
});

/** The number of tables whose records any node reads meanwhile, in its map or in its group. */
async function tablesSeen(act: () => Promise<unknown>): Promise<number> {
  const seen = new Set<number>();
  const watch = <T>(record: T, member: keyof T, table: number) => {
    const value = record[member];
    const get = () => {
      seen.add(table);
      return value;
    };
    Object.defineProperty(record, member, { get });
  };
  for (const { node: one } of world.machines) {
    for (const table of one?.map.tables ?? []) {
      for (const member of ['id', 'spec', 'shards', 'uuid'] as const)
        watch(table, member, table.id);
    }
    for (const shard of one?.replicas.data(1)?.machine.shards() ?? []) {
      for (const member of ['id', 'table'] as const) watch(shard, member, shard.table);
    }
  }
  seen.clear();
  await act();
  return seen.size;
}

test('[C9] idle nodes look at some tables at a time', async () => {
  await world.run(5_000);
  for (let i = 0; i < 8; i++) expect(await tablesSeen(() => world.run(1_500))).toBeLessThan(250);
});

test('[C9] a table is created, written, listed and deleted without a look at the others', async () => {
  const router = routerOf(world, 'n2');
  const live = async () => {
    const table = await createTable(world, 'new', 'n2');
    await world.settle(put(router, table, 'k', 'v'));
    expect(await world.settle(router.catalogue.listTables(undefined, 2))).toEqual(['new', 't0']);
    await world.settle(router.catalogue.tableStatistics(table));
    const { totals, tables } = await world.settle(node.status({ table: 'new' }, SEES_ALL));
    expect(totals).toEqual({ tables: 1_001, changing: 0, shards: 1_001, items: 1, bytes: 5 });
    expect(tables).toMatchObject([{ name: 'new', shards: [{ items: 1 }] }]);
    await world.settle(router.catalogue.deleteTable(table));
    await world.until(() =>
      world.machines.every((one) => one.node?.map.tables.length === NAMES.length),
    );
  };
  // The first entries make a digest of all that has changed before.
  await live();
  expect(await tablesSeen(live)).toBeLessThan(250);
});

test('[C9] the pages of the status have each table once, and the default has all', async () => {
  const asked = world.machine(world.others(node.self)[0] ?? '').node as Node;
  const names: string[] = [];
  for (let after: string | undefined = ''; after !== undefined; ) {
    const page: ClusterStatus = await world.settle(asked.status({ limit: 250, after }, SEES_ALL));
    expect(page.tables).toHaveLength(250);
    names.push(...page.tables.map(({ name }) => name));
    after = page.next;
  }
  expect(names).toEqual(NAMES.toSorted());
  expect((await world.settle(asked.status({}, SEES_ALL))).tables).toHaveLength(NAMES.length);
  expect(await tablesSeen(() => world.settle(asked.status({ limit: 5 }, SEES_ALL)))).toBeLessThan(
    250,
  );
});

test('[S6] a shard that is left over is found among all the others', async () => {
  const [group] = node.led();
  const command = encodeCommand(install(9_999, { table: 9_999, config: node.map.number }));
  expect(await world.settle(Promise.resolve(group?.propose(command)))).toBe(true);
  await world.run(30_000);
  expect(group?.shard(9_999)).toBeUndefined();
});
