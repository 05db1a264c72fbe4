import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { releasedTree } from '../support/released.ts';
import { type ClusterNode, PROGRAM, ProcessCluster, until } from './processes.ts';
import { replace, SdkClients, TABLE } from './rolling.ts';

let cluster: ProcessCluster;
afterEach(() => cluster.stop());

test('[V2] [V4] [F32] a cluster of the released build is upgraded node by node under load, and back, and for good', async () => {
  const old = [process.execPath, join(releasedTree(), 'dist/cli/main.js')];
  const kept = [process.execPath, PROGRAM];
  cluster = await ProcessCluster.create();
  for (const node of cluster.nodes) cluster.startNode(node, undefined, old);
  await cluster.ready();
  await cluster.createTable(TABLE);
  const clients = new SdkClients(cluster.nodes);
  onTestFinished(() => clients.stop());
  await clients.goOn(200);

  cluster.nodeArguments = ['--max-level', '1'];
  for (const node of cluster.nodes) await replace(cluster, node, kept, clients);
  expect((await cluster.status()).level).toBe(1);
  cluster.nodeArguments = [];
  for (const node of cluster.nodes) await replace(cluster, node, old, clients);
  for (const node of cluster.nodes) await replace(cluster, node, kept, clients);
  await until('the level rises', async () => {
    const said = await Promise.all(cluster.nodes.map((node) => cluster.status(node)));
    return said.every(({ level }) => level === NEWEST_LEVEL);
  });
  await clients.goOn(200);
  await clients.stop();
  expect(clients.errors).toEqual([]);

  // The way back has ended, with one line.
  const [first] = cluster.nodes as [ClusterNode];
  await cluster.process(first).end('SIGTERM');
  const refused = await cluster.startNode(first, undefined, old).finished;
  expect(refused.code).toBe(1);
  expect(refused.stderr.trim().split('\n')).toEqual([expect.stringContaining('has format 13')]);
  cluster.startNode(first);
  await cluster.ready();
});
