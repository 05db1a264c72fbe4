import { cp, rm } from 'node:fs/promises';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { isWhole } from '../support/status.ts';
import {
  type ClusterNode,
  call,
  FlotillaProcess,
  freePorts,
  ProcessCluster,
  until,
} from './processes.ts';
import { Writers } from './writers.ts';

const TABLE = 'loads';

let cluster: ProcessCluster;
let nodes: [ClusterNode, ClusterNode, ClusterNode];
let backup: string;

/** A node is stopped in good order and copied, as people make backups, and starts again. */
beforeEach(async () => {
  cluster = await ProcessCluster.start();
  nodes = cluster.nodes as typeof nodes;
  await cluster.createTable(TABLE);
  const third = nodes[2];
  await write(300);
  await cluster.process(third).end('SIGTERM');
  backup = `${third.directory}.backup`;
  await cp(third.directory, backup, { recursive: true });
  cluster.startNode(third);
  await cluster.ready();
});
afterEach(() => cluster.stop());

async function write(count: number): Promise<Map<string, string>> {
  const writers = new Writers(cluster.nodes, TABLE, 12, `w${performance.now()}`);
  await writers.goOn(count);
  return (await writers.stop()).acknowledged;
}

async function rollBack(node: ClusterNode): Promise<void> {
  await cluster.process(node).end('SIGKILL');
  await rm(node.directory, { recursive: true });
  await cp(backup, node.directory, { recursive: true });
}

describe('a data directory and an older copy of it', () => {
  test('[F28] one that was restored is named, rebuilt from the others, and nothing is lost', async () => {
    const [first, second, third] = nodes;
    const acknowledged = await write(600);
    await rollBack(third);
    const restored = await cluster.startNode(third).finished;
    expect(restored.code).toBe(1);
    expect(restored.stderr).toContain('is an older copy of itself');

    // With one of the others away nobody knows all that was acknowledged, and so nobody answers.
    await cluster.process(second).end('SIGKILL');
    cluster.startNode(third);
    const key = [...acknowledged.keys()].at(-1) as string;
    const parameters = { TableName: TABLE, Key: { pk: { S: key } }, ConsistentRead: true };
    const { status } = await call(first.httpPort, 'GetItem', parameters);
    expect(status).toBeGreaterThanOrEqual(500);

    cluster.startNode(second);
    await cluster.ready();
    await until('it votes again everywhere', async () => isWhole(await cluster.status(first)));
    await cluster.process(second).end('SIGKILL');
    await cluster.ready([first, third]);
    expect(await cluster.lost(third, TABLE, acknowledged)).toEqual([]);
  });

  test('[F28] one that is started beside the original gets nowhere, and the original goes on', async () => {
    const third = nodes[2];
    const [http, peer] = (await freePorts(2)) as [number, number];
    const twin = new FlotillaProcess([
      'start',
      ...['--node', third.name, '--data', backup],
      ...['--http', `127.0.0.1:${http}`, '--peer', `127.0.0.1:${peer}`],
      ...['--initial-cluster', cluster.initialCluster.replace(`:${third.peerPort}`, `:${peer}`)],
    ]);
    try {
      const acknowledged = await write(1_000);
      const asked = call(http, 'PutItem', { TableName: TABLE, Item: { pk: { S: 'twin' } } });
      // It answers that it can not, or has found out what it is, and ends before it answers.
      const isTaken = ({ status }: { readonly status: number }) => status < 500;
      expect(await asked.then(isTaken, () => false)).toBe(false);
      for (const node of nodes) {
        expect(cluster.process(node).isRunning).toBe(true);
        expect(await cluster.lost(node, TABLE, acknowledged)).toEqual([]);
      }
    } finally {
      await twin.end('SIGKILL');
    }
  });
});
