import { describe, expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import type { World } from '../../src/sim/index.ts';
import type { NodeName, Table } from '../../src/state/controller/index.ts';
import { createTable, formedWorld, get, nodeOf, put, routerOf } from '../support/world.ts';

const NODES = 12;
const KEYS = Array.from({ length: 120 }, (_, i) => `k${i}`);
/** The other nodes in the lane of n1. */
const LANE = ['n4', 'n7', 'n10'];

async function filledWorld(seed: number): Promise<{ world: World; table: Table }> {
  const world = await formedWorld(seed, { nodes: NODES });
  await world.until(() => world.machines.every(({ node }) => node?.map.level === NEWEST_LEVEL));
  const table = await createTable(world, 't');
  await writeAll(world, table, 'n2', 'first');
  return { world, table };
}

async function writeAll(world: World, table: Table, via: NodeName, value: string): Promise<void> {
  await world.settle(Promise.all(KEYS.map((key) => put(routerOf(world, via), table, key, value))));
}

/** Reads all keys at once through n1, and returns the values that it got. */
async function readAll(world: World, table: Table, consistent = true) {
  const reads = KEYS.map((key) => get(routerOf(world, 'n1'), table, key, consistent));
  return [...new Set(await world.settle(Promise.all(reads)))];
}

/** Collects the other nodes that n1 sends reads to. */
function watchReads(world: World): NodeName[] {
  const node = nodeOf(world, 'n1');
  const askGroup = node.askGroup.bind(node);
  const asked: NodeName[] = [];
  node.askGroup = (to, request, timeoutMs) => {
    if (request.kind === 'read' && to !== 'n1') asked.push(to);
    return askGroup(to, request, timeoutMs);
  };
  return asked;
}

describe('a cluster of twelve nodes', () => {
  test('spreads a new table over all of them, and a busy node reads from a third of them', async () => {
    const { world, table } = await filledWorld(1);
    expect(new Set(table.shards.map(({ group }) => group)).size).toBe(NODES);
    const asked = watchReads(world);
    for (const key of KEYS) await world.settle(get(routerOf(world, 'n1'), table, key));
    // A single client's reads go to the leaders of the nine groups without a replica on n1.
    expect(new Set(asked).size).toBe(9);

    expect(await readAll(world, table)).toEqual(['first']);
    expect(new Set(asked.slice(-40))).toEqual(new Set(LANE));
    expect(world.failures).toEqual([]);
  });

  test('[D2] [R6] returns no old value from a replica that is cut off from its leader, and then avoids it', async () => {
    const { world, table } = await filledWorld(2);
    await readAll(world, table, false);
    // n4 follows n2 and n3, and can still be reached by n1.
    world.partition(['n4'], ['n2', 'n3']);
    await writeAll(world, table, 'n1', 'second');
    expect(await readAll(world, table, false)).toEqual(['second']);
    await writeAll(world, table, 'n7', 'third');
    expect(await readAll(world, table)).toEqual(['third']);

    const asked = watchReads(world);
    expect(await readAll(world, table)).toEqual(['third']);
    expect(asked.slice(-40)).toEqual(expect.arrayContaining(['n2', 'n3']));
    expect(world.failures).toEqual([]);
  });

  test('sends no reads to a follower that is down', async () => {
    const { world, table } = await filledWorld(3);
    await world.stop('n7');
    await world.until(() => !nodeOf(world, 'n1').isFit('n7'));
    // The writes show n1 the new leader.
    await writeAll(world, table, 'n1', 'second');
    const asked = watchReads(world);
    expect(await readAll(world, table)).toEqual(['second']);
    expect(asked).not.toContain('n7');
    expect(world.failures).toEqual([]);
  });
});
