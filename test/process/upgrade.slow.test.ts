import { join } from 'node:path';
import { DynamoDBClient, GetItemCommand, PutItemCommand } from '@aws-sdk/client-dynamodb';
import { afterEach, expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../src/levels/index.ts';
import { releasedTree } from '../support/released.ts';
import { type ClusterNode, PROGRAM, ProcessCluster, until } from './processes.ts';

const CLIENTS = 6;
const TABLE = 'Ships';

/** Clients of the AWS SDK, with its own retries, that ask whatever nodes are in service, as behind a balancer. */
class SdkClients {
  readonly acknowledged = new Map<string, string>();
  readonly errors: string[] = [];
  readonly #sdks: ReadonlyMap<ClusterNode, DynamoDBClient>;
  readonly #inService: Set<ClusterNode>;
  readonly #loops: Promise<void>[];
  /** By each client, now. */
  readonly #asked: (ClusterNode | undefined)[] = [];
  #isStopped = false;

  constructor(nodes: readonly ClusterNode[]) {
    this.#inService = new Set(nodes);
    this.#sdks = new Map(
      nodes.map((node) => [
        node,
        new DynamoDBClient({
          endpoint: `http://127.0.0.1:${node.httpPort}`,
          region: 'local',
          credentials: { accessKeyId: 'any', secretAccessKey: 'any' },
        }),
      ]),
    );
    this.#loops = Array.from({ length: CLIENTS }, (_, i) => this.#run(i));
  }

  /** A balancer takes a node out before it stops, and lets it answer what it has. */
  async out(node: ClusterNode): Promise<void> {
    this.#inService.delete(node);
    await until(`${node.name} is idle`, () => !this.#asked.includes(node));
  }

  in(node: ClusterNode): void {
    this.#inService.add(node);
  }

  async goOn(count: number): Promise<void> {
    const wanted = this.acknowledged.size + count;
    await until(`${count} more writes`, () => this.acknowledged.size >= wanted);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
    for (const sdk of this.#sdks.values()) sdk.destroy();
  }

  async #run(client: number): Promise<void> {
    for (let i = 0; !this.#isStopped; i++) {
      const nodes = [...this.#inService];
      const node = nodes[(client + i) % nodes.length] as ClusterNode;
      const sdk = this.#sdks.get(node);
      this.#asked[client] = node;
      const [pk, v] = [`${client}-${i % 50}`, `${i}`];
      try {
        await sdk?.send(
          new PutItemCommand({ TableName: TABLE, Item: { pk: { S: pk }, v: { S: v } } }),
        );
        this.acknowledged.set(`${pk} ${i}`, v);
        const found = await sdk?.send(
          new GetItemCommand({ TableName: TABLE, Key: { pk: { S: pk } }, ConsistentRead: true }),
        );
        if (found?.Item?.['v']?.S !== v)
          this.errors.push(`${pk} is ${found?.Item?.['v']?.S}, not ${v}`);
      } catch (error) {
        this.errors.push(`${error}`);
      }
    }
    this.#asked[client] = undefined;
  }
}

interface Said {
  readonly level?: number;
  readonly groups: readonly {
    readonly leader: string;
    readonly lag: Record<string, number | null>;
  }[];
}

let cluster: ProcessCluster;
afterEach(() => cluster.stop());

async function statusOf(node: ClusterNode): Promise<Said> {
  const answer = await fetch(`http://127.0.0.1:${node.httpPort}/_flotilla/status`);
  return (await answer.json()) as Said;
}

/** As docs/operating.md says it: stop, start the other build, wait until it has caught up. */
async function replace(
  node: ClusterNode,
  program: readonly string[],
  clients: SdkClients,
): Promise<void> {
  await clients.out(node);
  const { code } = await cluster.process(node).end('SIGTERM');
  expect(code).toBe(0);
  cluster.startNode(node, undefined, program);
  await cluster.ready([node]);
  await until(`${node.name} has caught up`, async () => {
    const { groups } = await statusOf(node);
    return groups.every(({ leader, lag }) => leader !== '' && (lag[node.name] ?? 99) < 20);
  });
  clients.in(node);
  await clients.goOn(100);
}

test('[V2] [V4] [F32] a cluster of the released build is upgraded node by node under load, and back, and for good', async () => {
  const old = [process.execPath, join(releasedTree(), 'dist/cli/main.js')];
  const kept = [process.execPath, PROGRAM];
  cluster = await ProcessCluster.create();
  for (const node of cluster.nodes) cluster.startNode(node, undefined, old);
  await cluster.ready();
  await cluster.createTable(TABLE);
  const clients = new SdkClients(cluster.nodes);
  await clients.goOn(200);

  cluster.nodeArguments = ['--max-level', '1'];
  for (const node of cluster.nodes) await replace(node, kept, clients);
  expect((await statusOf(cluster.nodes[0] as ClusterNode)).level).toBe(1);
  cluster.nodeArguments = [];
  for (const node of cluster.nodes) await replace(node, old, clients);
  for (const node of cluster.nodes) await replace(node, kept, clients);
  await until('the level rises', async () => {
    const said = await Promise.all(cluster.nodes.map(statusOf));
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
  expect(refused.stderr.trim().split('\n')).toEqual([expect.stringContaining('has format 9')]);
  cluster.startNode(first);
  await cluster.ready();
});
