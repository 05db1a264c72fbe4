import { writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { checkAccess, masterKeyFileOf } from '../fixtures/access.ts';
import { Era } from '../fixtures/era.ts';
import { type End, itemsOf, type Kept, levelOf, shardsOf, unpack } from '../fixtures/kept.ts';
import { checkLedger, locksOf, makeTransfers } from '../fixtures/ledger.ts';
import { checkOldVoyages, checkVoyages, storeArguments } from '../fixtures/voyages.ts';
import type { Item } from '../fixtures/writer.ts';
import { cases } from '../tiers.ts';
import { type ClusterNode, call, PROGRAM, ProcessCluster, until } from './processes.ts';

/** Data directories that released builds wrote (test/fixtures/make.ts), opened by this one. */
const LEVELS = [1, 3, 4];
const ENDS = cases<End>(['killed'], ['stopped']);
/** The time from the end of a fixture to the first start and to the second, in milliseconds. */
const [SOON_MS, LATER_MS] = [10_000, 400 * 86_400_000];
const MORE = 50;

let cluster: ProcessCluster;
/** The target of a migration. It keeps its files in the folder of `cluster`, and so ends first. */
let other: ProcessCluster;
afterEach(async () => {
  await other.stop();
  await cluster.stop();
});

async function start(era: Era): Promise<void> {
  for (const node of cluster.nodes) cluster.startNode(node, undefined, era.program);
  await cluster.ready();
}

async function stop(): Promise<void> {
  for (const node of cluster.nodes)
    expect(await cluster.process(node).end('SIGTERM')).toMatchObject({ code: 0 });
}

/** Through each node, everything is as it was written, and nothing else is there. */
async function expectAll(items: Kept['items']): Promise<void> {
  for (const node of cluster.nodes) {
    for (const [table, wanted] of Object.entries(items)) {
      expect(sorted(await itemsOf(node, table))).toEqual(sorted(wanted));
    }
  }
}

function sorted(items: readonly Item[]): Item[] {
  const place = ({ name, berth, mark }: Item) => JSON.stringify([name, berth, mark]);
  return items.toSorted((a, b) => (place(a) < place(b) ? -1 : 1));
}

/** Over one that is there, and beside it. */
async function write(node: ClusterNode, { Ships = [], ...others }: Kept['items']) {
  const [first, ...rest] = Ships as [Item, ...Item[]];
  const changed = { ...first, captain: { S: 'of this build' } };
  const added = Array.from({ length: MORE }, (_, i) => ({ name: { S: `new ship ${i}` } }));
  for (const Item of [changed, ...added]) {
    const { status } = await call(node.httpPort, 'PutItem', { TableName: 'Ships', Item });
    expect(status).toBe(200);
  }
  return { ...others, Ships: [changed, ...rest, ...added] };
}

test.each(LEVELS.flatMap((level) => ENDS.map((end) => [level, end] as const)))(
  '[V1] [F16] data of the released build of level %i, whose nodes were %s, is all there, and serves on',
  async (level, end) => {
    cluster = await ProcessCluster.create();
    other = await ProcessCluster.create(1);
    const [first, second] = cluster.nodes as [ClusterNode, ClusterNode];
    const { nodes, items, shards, transfers, access, endedAt, voyages } = unpack(
      level,
      end,
      dirname(first.directory),
    );
    expect(cluster.nodes.map(({ name }) => name)).toEqual(nodes);
    const eraAfter = (ms: number) => new Era(PROGRAM, endedAt ? endedAt + ms : Date.now());
    if (voyages) cluster.nodeArguments = storeArguments(first);
    const soon = eraAfter(SOON_MS);
    await start(soon);
    await expectAll(items);
    expect(await shardsOf(second)).toEqual(shards);
    if (transfers) {
      await until('no item is locked', async () => (await locksOf(cluster.nodes)) === 0);
      for (const node of cluster.nodes) await checkLedger(node, transfers);
    }
    if (voyages) await checkVoyages({ era: soon, source: second, other }, voyages);
    await other.stop();

    const now = await write(first, items);
    await expectAll(now);
    await until('the level has risen', async () => (await levelOf(first)) === NEWEST_LEVEL);
    if (transfers) await makeTransfers(second, transfers.inFlight);
    await stop();
    const later = eraAfter(LATER_MS);
    await start(later);
    await expectAll(now);
    if (voyages) await checkOldVoyages({ era: later, source: first, other }, voyages);
    if (transfers) {
      const acknowledged = [...transfers.acknowledged, ...transfers.inFlight];
      await checkLedger(first, { acknowledged, inFlight: [] });
    }

    if (!access) return;
    await stop();
    writeFileSync(masterKeyFileOf(first), access.masterKey, { mode: 0o600 });
    cluster.nodeArguments = ['--auth', '--master-key', masterKeyFileOf(first)];
    for (const node of cluster.nodes) cluster.startNode(node);
    for (const node of cluster.nodes) await checkAccess(node, access);
  },
);
