import { dirname } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/levels/index.ts';
import { ENDS, itemsOf, type Kept, shardsOf, unpack } from '../fixtures/kept.ts';
import type { Item } from '../fixtures/writer.ts';
import { RELEASED } from '../support/released.ts';
import { type ClusterNode, call, ProcessCluster, until } from './processes.ts';

/** Data directories that released builds wrote (test/fixtures/make.ts), opened by this one. */
const LEVELS = Object.keys(RELEASED).map(Number);
const MORE = 50;

let cluster: ProcessCluster;
afterEach(() => cluster.stop());

async function start(): Promise<void> {
  for (const node of cluster.nodes) cluster.startNode(node);
  await cluster.ready();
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
    const { nodes, items, shards } = unpack(level, end, dirname(first.directory));
    expect(cluster.nodes.map(({ name }) => name)).toEqual(nodes);
    await start();
    await expectAll(items);
    expect(await shardsOf(second)).toEqual(shards);

    const now = await write(first, items);
    await expectAll(now);
    await until('the level of the cluster is that of this build', async () => {
      const answer = await fetch(`http://127.0.0.1:${first.httpPort}/_flotilla/status`);
      return ((await answer.json()) as { level: number }).level === NEWEST_LEVEL;
    });
    for (const node of cluster.nodes)
      expect(await cluster.process(node).end('SIGTERM')).toMatchObject({ code: 0 });
    await start();
    await expectAll(now);
  },
);
