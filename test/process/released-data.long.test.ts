import { writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/levels/index.ts';
import { checkAccess, masterKeyFileOf } from '../fixtures/access.ts';
import { ENDS, itemsOf, type Kept, levelOf, shardsOf, unpack } from '../fixtures/kept.ts';
import { checkLedger, locksOf, makeTransfers } from '../fixtures/ledger.ts';
import type { Item } from '../fixtures/writer.ts';
import { type ClusterNode, call, ProcessCluster, until } from './processes.ts';

/** Data directories that released builds wrote (test/fixtures/make.ts), opened by this one. */
const LEVELS = [1, 3];
const MORE = 50;

let cluster: ProcessCluster;
afterEach(() => cluster.stop());

async function start(): Promise<void> {
  for (const node of cluster.nodes) cluster.startNode(node);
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
    const [first, second] = cluster.nodes as [ClusterNode, ClusterNode];
    const { nodes, items, shards, transfers, access } = unpack(
      level,
      end,
      dirname(first.directory),
    );
    expect(cluster.nodes.map(({ name }) => name)).toEqual(nodes);
    await start();
    await expectAll(items);
    expect(await shardsOf(second)).toEqual(shards);
    if (transfers) {
      await until('no item is locked', async () => (await locksOf(cluster.nodes)) === 0);
      for (const node of cluster.nodes) await checkLedger(node, transfers);
    }

    const now = await write(first, items);
    await expectAll(now);
    await until('the level has risen', async () => (await levelOf(first)) === NEWEST_LEVEL);
    if (transfers) await makeTransfers(second, transfers.inFlight);
    await stop();
    await start();
    await expectAll(now);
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
