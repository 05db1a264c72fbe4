import { copyFileSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { type ClusterNode, ProcessCluster } from './processes.ts';
import { Writers } from './writers.ts';

const TABLE = 'loads';

let cluster: ProcessCluster;
afterEach(() => cluster.stop());

/** A file and its copy, as a careless hand or a file system check removes them. */
function lose({ directory }: ClusterNode, name: string): void {
  for (const file of [name, `${name}.copy`]) rmSync(join(directory, file), { force: true });
}

test('[F8] [C7] a node that lacks a small file deletes nothing: it asks the others, or says which one', async () => {
  cluster = await ProcessCluster.start();
  await cluster.createTable(TABLE);
  const writers = new Writers(cluster.nodes, TABLE, 12, 'before');
  await writers.goOn(300);
  const { acknowledged } = await writers.stop();
  const [first, , third] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];

  // All nodes at once: what each held is all that there is.
  for (const node of cluster.nodes) await cluster.process(node).end('SIGKILL');
  for (const node of cluster.nodes) {
    lose(node, 'replicas');
    cluster.startNode(node);
  }
  await cluster.ready();
  for (const node of cluster.nodes) {
    expect(await cluster.lost(node, TABLE, acknowledged)).toEqual([]);
  }

  await cluster.process(third).end('SIGTERM');
  lose(third, 'cluster');
  const kept = readdirSync(third.directory);
  const refused = await cluster.startNode(third).finished;
  expect(refused.code).toBe(1);
  expect(refused.stderr).toMatch(/cluster/);
  expect(readdirSync(third.directory)).toEqual(expect.arrayContaining(kept));
  // The record is the same on every node.
  copyFileSync(join(first.directory, 'cluster'), join(third.directory, 'cluster'));
  cluster.startNode(third);
  await cluster.ready();
  expect(await cluster.lost(third, TABLE, acknowledged)).toEqual([]);
});
