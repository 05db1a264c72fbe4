import { describe, expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes/index.ts';
import { NO_ROUTE, parseHint } from '../../src/base/hints/index.ts';
import { SEES_ALL } from '../../src/cluster/node/index.ts';
import { firstPiece } from '../../src/cluster/router/page-parts.ts';
import { RoutingTable } from '../../src/cluster/router/routing-table.ts';
import { nodeHost } from '../../src/platform/system/index.ts';
import { areAtHome } from '../../src/sim/check/contents.ts';
import { checkShown, strayEntries, undivided } from '../../src/sim/check/divided-keys.ts';
import { indexDifferences } from '../../src/sim/check/global-indexes.ts';
import { indexDefinition, tableDefinition } from '../../src/sim/definitions.ts';
import { runWorld, type World, type WorldOptions } from '../../src/sim/index.ts';
import { lookupOf, type Table } from '../../src/state/controller/index.ts';
import {
  isLongBound,
  makeItemKey,
  partitionPrefix,
  successor,
} from '../../src/state/item/index.ts';
import { TableRoutes } from '../../src/tools/client/routes/route-cache.ts';
import { WORLDS } from '../mutants/worlds.ts';
import { ask, mapOf } from '../support/nodes.ts';
import { callApi, formedWorld, nodeOf, routerOf } from '../support/world.ts';

const [TableName, IndexName] = ['orders', 'by-phase'];
const thresholds = {
  groupBytes: 16_000,
  splitBytes: 4_000,
  splitPerSecond: 1e12,
  mergeAfterMs: 1e12,
};

function tableIn(world: World, name = `${TableName}/${IndexName}`): Table {
  return lookupOf(mapOf(world).tables).named(name) as Table;
}

async function ordersWorld(
  options: Partial<WorldOptions> = {},
  projection = 'ALL',
): Promise<World> {
  const world = await formedWorld(1, { thresholds, ...options });
  const indexes = {
    GlobalSecondaryIndexes: [indexDefinition(IndexName, ['phase', 'since'], projection)],
  };
  const types = { id: 'S', phase: 'S', since: 'S' } as const;
  await callApi(world, 'CreateTable', tableDefinition(TableName, types, ['id'], indexes));
  await world.run(3_000);
  return world;
}

const numbers = (count: number, first = 0) =>
  Array.from({ length: count }, (_, i) => `${first + i}`.padStart(3, '0'));

async function write(world: World, phase: string, times: readonly string[], prefix = '') {
  for (const time of times) {
    const item = { id: `${phase} ${time}`, phase, since: prefix + time, v: 'x'.repeat(400) };
    const Item = Object.fromEntries(Object.entries(item).map(([name, S]) => [name, { S }]));
    await callApi(world, 'PutItem', { TableName, Item });
  }
}

async function settle(world: World): Promise<void> {
  await world.run(3_000);
  await world.until(() => undivided(world).length === 0 && areAtHome(world), 120_000);
}

async function read(world: World, phase: string, more: object = {}): Promise<string[]> {
  const times: string[] = [];
  let ExclusiveStartKey: object | undefined;
  do {
    const page = await callApi(world, 'Query', {
      TableName,
      IndexName,
      KeyConditionExpression: 'phase = :p',
      ExpressionAttributeValues: { ':p': { S: phase } },
      ExclusiveStartKey,
      ...more,
    });
    times.push(...page.Items.map(({ since }: { since: { S: string } }) => since.S));
    ExclusiveStartKey = page.LastEvaluatedKey;
  } while (ExclusiveStartKey);
  return times;
}

const longBoundsIn = (world: World) =>
  tableIn(world).shards.filter(({ hashStart }) => isLongBound(hashStart));

describe('a large key of a global index', () => {
  test('[I12] [C13] spreads over groups, is read in order, and is hidden from clients and operators', async () => {
    const world = await ordersWorld();
    await write(world, 'open', numbers(100));
    await write(world, 'rare', numbers(2));
    await settle(world);
    await world.run(30_000);
    await settle(world);
    const index = tableIn(world);
    const parts = longBoundsIn(world);
    expect(new Set(parts.map(({ group }) => group)).size).toBeGreaterThan(2);
    expect([...indexDifferences(world), ...strayEntries(world)]).toEqual([]);
    for (const Limit of [1, 7, undefined]) {
      expect(await read(world, 'open', { Limit })).toEqual(numbers(100));
      expect(await read(world, 'open', { Limit, ScanIndexForward: false })).toEqual(
        numbers(100).reverse(),
      );
    }
    expect((await callApi(world, 'Scan', { TableName, IndexName })).Count).toBe(102);
    expect(await read(world, 'rare')).toEqual(numbers(2));
    // A small key still takes one request to one shard.
    const from = partitionPrefix(index.id, makeItemKey(utf8('rare')));
    const routes = new RoutingTable(mapOf(world)).routes(index.id);
    for (const reverse of [false, true]) {
      const range = { from, to: successor(from) };
      expect(firstPiece(routes, index.id, { ...range, reverse })).toMatchObject(range);
    }

    const status = await world.settle(nodeOf(world, 'n2').status({ holes: true }, SEES_ALL));
    checkShown(status);
    expect(status.largePartitions).toBeUndefined();
    const shown = status.tables.flatMap(({ shards }) => shards);
    expect(shown.filter(({ startsInKey }) => startsInKey)).toHaveLength(parts.length);
    expect(await ask(world, { kind: 'split-shard', shard: parts[0]?.id ?? 0 })).toMatchObject({
      reason: expect.stringMatching(/covers \w{16} to \w{16}: it lies within one partition key/),
    });
    const [first] = tableIn(world, TableName).shards;
    const at = `${'0'.repeat(15)}1000161`;
    expect(await ask(world, { kind: 'split-shard', shard: first?.id ?? 0, at })).toMatchObject({
      reason: 'the partition keys of orders cannot span shards',
    });

    const { hash } = makeItemKey(utf8('open'));
    const attributes = [{ name: 'phase', type: 'S' }] as const;
    const key = { table: index.id, hash, attributes, isWrite: false };
    const { hints } = routerOf(world, 'n1');
    const hint = parseHint(hints.hintFor(key, NO_ROUTE, () => true) ?? '');
    if (!hint) throw new Error('a client drops the hint');
    const cached = new TableRoutes(hint);
    cached.add(hint);
    const route = cached.routeOf(parts[0]?.hashStart.slice(0, 16) ?? '');
    expect(route?.nodes[0]).toBe(world.leader(parts.at(-1)?.group ?? 0)?.name);
    expect(hints.hintFor(key, route?.version ?? '', () => true)).toBeUndefined();
  });

  test('[C13] adds one group at most, if its sort keys are too much alike for a bound', async () => {
    const world = await ordersWorld();
    await write(world, 'open', numbers(120), 'p'.repeat(300));
    await world.run(60_000);
    const status = await world.settle(nodeOf(world, 'n1').status({ holes: true }, SEES_ALL));
    expect(status.largePartitions).toMatchObject([{ index: IndexName, items: 120 }]);
    const tableBytes = status.totals.bytes - (status.largePartitions?.[0]?.bytes ?? 0);
    const groups = status.groups.filter(({ joined }) => joined);
    expect(groups).toHaveLength(Math.ceil(tableBytes / (0.8 * thresholds.groupBytes)) + 1);
  });

  test('[I12] [I7] is read and repaired in a world with faults', async () => {
    const drawn = { ...WORLDS.dividedKeys, splitBytes: 2_000 };
    const report = await runWorld({ seed: 1, nodes: 3, minutes: 0.2, host: nodeHost(), drawn });
    expect(report.wrong).toEqual([]);
    expect(report.occurred.get('a key that spans shards was read in full')).toBeGreaterThan(0);
  });
});
