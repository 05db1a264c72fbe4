import { DynamoDBClient, GetItemCommand, PutItemCommand } from '@aws-sdk/client-dynamodb';
import { expect } from 'vitest';
import { Pace } from './pace.ts';
import { type ClusterNode, type ProcessCluster, until } from './processes.ts';

const CLIENTS = 6;
export const TABLE = 'Loads';

/** Clients of the AWS SDK, with its own retries, that ask whatever nodes are in service, as behind a balancer. */
export class SdkClients {
  readonly acknowledged = new Map<string, string>();
  readonly errors: string[] = [];
  readonly #sdks: ReadonlyMap<ClusterNode, DynamoDBClient>;
  readonly #inService: Set<ClusterNode>;
  readonly #pace = new Pace(2 * CLIENTS);
  readonly #loops: Promise<void>[];
  /** By each client, now. */
  readonly #asked: (ClusterNode | undefined)[] = [];
  #isStopped = false;
  #pause: Promise<unknown> | undefined;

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
    await this.#pace.fullUntil(
      until(`${count} more writes`, () => this.acknowledged.size >= wanted),
    );
  }

  /** Runs `action` while no client has a request in flight. */
  async paused<T>(action: () => Promise<T>): Promise<T> {
    const isIdle = () => this.#asked.every((node) => node === undefined);
    const done = Promise.resolve()
      .then(() => until('the clients are idle', isIdle))
      .then(action);
    this.#pause = done.catch(() => {});
    return done;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
    for (const sdk of this.#sdks.values()) sdk.destroy();
  }

  async #run(client: number): Promise<void> {
    for (let i = 0; !this.#isStopped; i++) {
      await this.#pause;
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
      this.#asked[client] = undefined;
      await this.#pace.turn();
    }
  }
}

/** As docs/upgrading.md says it: stop, start the other build, wait until it has caught up. */
export async function replace(
  cluster: ProcessCluster,
  node: ClusterNode,
  program: readonly string[],
  clients: SdkClients,
  signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM',
): Promise<void> {
  await clients.out(node);
  const { code } = await cluster.process(node).end(signal);
  expect(code).toBe(signal === 'SIGTERM' ? 0 : null);
  cluster.startNode(node, undefined, program);
  await cluster.ready([node]);
  await until(`${node.name} has caught up`, async () => {
    const { groups } = await cluster.status(node);
    return groups.every(({ leader, lag }) => leader !== '' && (lag[node.name] ?? 99) < 20);
  });
  clients.in(node);
  await clients.goOn(50);
}
