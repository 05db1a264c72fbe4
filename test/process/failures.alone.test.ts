import { afterEach, expect, test } from 'vitest';
import { expectTimely } from '../support/timely.ts';
import { type ClusterNode, ProcessCluster, until } from './processes.ts';
import { Writers } from './writers.ts';

const CONNECTIONS = 64;
const GAP_MS_MAX = 3_000;

let cluster: ProcessCluster;
afterEach(() => cluster.stop());

async function writing(): Promise<Writers> {
  cluster = await ProcessCluster.start();
  await cluster.createTable('loads');
  const writers = new Writers(cluster.nodes, 'loads', CONNECTIONS, 'k', { isRelentless: true });
  await writers.goOn(2_000);
  return writers;
}

/** Every acknowledged write is there, read through every node. */
async function expectAll(acknowledged: ReadonlyMap<string, string>): Promise<void> {
  for (const node of cluster.nodes) {
    expect(await cluster.lost(node, 'loads', acknowledged)).toEqual([]);
  }
}

test('[F17] [D1] one process is killed while 64 connections write: no gap over 3 s, nothing acknowledged is lost', async () => {
  const writers = await writing();
  const [, victim] = cluster.nodes as [ClusterNode, ClusterNode];
  await cluster.process(victim).end('SIGKILL');
  await writers.goOn(2_000);
  const { acknowledged, longestGapMs } = await writers.stop(victim);
  expectTimely(longestGapMs, GAP_MS_MAX);
  cluster.startNode(victim);
  await cluster.ready();
  await expectAll(acknowledged);
});

test('[F18] [R10] one process is stopped for 5 s while 64 connections write: no gap over 3 s elsewhere, nothing is lost', async () => {
  const writers = await writing();
  const [, , victim] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  cluster.process(victim).child.kill('SIGSTOP');
  const resumeAt = performance.now() + 5_000;
  await until('five seconds are over', () => performance.now() > resumeAt);
  cluster.process(victim).child.kill('SIGCONT');
  await writers.goOn(2_000);
  const { acknowledged, longestGapMs } = await writers.stop(victim);
  expectTimely(longestGapMs, GAP_MS_MAX);
  await cluster.ready();
  await expectAll(acknowledged);
});

test('[F2] [F20] all processes are killed at once: they serve within 5 s of their start, nothing acknowledged is lost', async () => {
  const writers = await writing();
  for (const node of cluster.nodes) cluster.process(node).child.kill('SIGKILL');
  await Promise.all(cluster.nodes.map((node) => cluster.process(node).finished));
  const { acknowledged } = await writers.stop();
  const started = performance.now();
  for (const node of cluster.nodes) cluster.startNode(node);
  await cluster.ready();
  const again = new Writers(cluster.nodes, 'loads', 3, 'after', { isRelentless: true });
  await until('a write through each node', () => again.count > 30);
  expectTimely(performance.now() - started, 5_000, 'the time until they serve');
  await again.stop();
  await expectAll(acknowledged);
});
