import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { FLOOR_LEVEL, NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { itemsOf, levelOf } from '../fixtures/kept.ts';
import { ask } from '../fixtures/writer.ts';
import { RELEASED, type ReleasedLevel, releasedTree } from '../support/released.ts';
import { makeSecrets } from '../support/secrets.ts';
import { cases } from '../tiers.ts';
import { type ClusterNode, ProcessCluster, until } from './processes.ts';

const TableName = 'kept';
const Item = { pk: { S: 'a' } };

test.each(cases<[string, ReleasedLevel]>([['0.7.0', 9]], [['0.6.0', 8]]))(
  '[V5] a node that meets %s exits with one line and leaves it its directory, and the cluster is upgraded at once',
  async (_, level) => {
    const old = [process.execPath, join(releasedTree(RELEASED[level]), 'dist/cli/main.js')];
    const cluster = await ProcessCluster.create();
    onTestFinished(() => cluster.stop());
    const [first, second, third] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
    const startOld = async (...nodes: readonly ClusterNode[]) => {
      cluster.nodeArguments = [];
      for (const node of nodes) cluster.startNode(node, undefined, old);
      await cluster.ready();
    };
    await startOld(...cluster.nodes);
    await until('the level has risen', async () => (await levelOf(third)) === level);
    await cluster.createTable(TableName);
    await ask(first, 'PutItem', { TableName, Item });

    await cluster.process(third).end('SIGTERM');
    const { code, stderr } = await cluster.startNode(third).finished;
    expect(code).toBe(1);
    expect(stderr).toMatch(/^flotilla: node n\d runs an older build .*stop all nodes .*\n$/m);
    cluster.nodeArguments = (await makeSecrets(dirname(third.directory))).tlsFlags;
    const withTls = await cluster.startNode(third).finished;
    expect(withTls.code).toBe(1);
    expect(withTls.stderr).toMatch(/^flotilla: node n\d runs, but the handshake with it fails/m);
    await startOld(third);
    expect(await itemsOf(third, TableName)).toEqual([Item]);

    await Promise.all(cluster.nodes.map((node) => cluster.process(node).end('SIGTERM')));
    for (const node of [first, second]) cluster.startNode(node);
    await cluster.ready([first, second]);
    expect([await levelOf(first), await itemsOf(second, TableName)]).toEqual([FLOOR_LEVEL, [Item]]);
    cluster.startNode(third);
    await cluster.ready();
    await until('the level has risen', async () => (await levelOf(third)) === NEWEST_LEVEL);
  },
);
