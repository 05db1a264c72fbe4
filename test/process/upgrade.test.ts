import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { itemsOf } from '../fixtures/kept.ts';
import { createWreck, limitBackground, SLOWLY, WRECK } from '../fixtures/midway.ts';
import { ask } from '../fixtures/writer.ts';
import { RELEASED, releasedTree } from '../support/released.ts';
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
  expect(refused.stderr).toMatch(/^.*has format \d+, which is not known here\n$/);
  cluster.startNode(first);
  await cluster.ready();
});

test('[V2] [K7] a cluster of 0.5.0 is upgraded node by node while it deletes a table', async () => {
  const old = [process.execPath, join(releasedTree(RELEASED[7]), 'dist/cli/main.js')];
  cluster = await ProcessCluster.create();
  const [first] = cluster.nodes as [ClusterNode];
  for (const node of cluster.nodes) cluster.startNode(node, undefined, old);
  await cluster.ready();
  await cluster.createTable(TABLE);
  await createWreck(cluster, 20_000);
  await limitBackground(first, SLOWLY);
  const clients = new SdkClients(cluster.nodes);
  onTestFinished(() => clients.stop());
  const described = async () =>
    JSON.stringify(await ask(first, 'DescribeTable', { TableName: WRECK }).catch(String));
  await ask(first, 'DeleteTable', { TableName: WRECK });
  for (const node of cluster.nodes) {
    expect(await described()).toContain('"DELETING"');
    await replace(cluster, node, [process.execPath, PROGRAM], clients);
  }
  await until('the level rises', async () => (await cluster.status()).level === NEWEST_LEVEL);
  await until('the name is free', async () => (await described()).includes('ResourceNotFound'));
  await cluster.createTable(WRECK);
  expect(await itemsOf(first, WRECK)).toEqual([]);
  await limitBackground(first, null);
  await until('the space is free', async () => {
    const { nodes } = await cluster.status();
    return nodes.every(({ vitals }) => vitals?.engine && vitals.engine.usedBytes < 5e6);
  });
  await clients.stop();
  expect(clients.errors).toEqual([]);
});
