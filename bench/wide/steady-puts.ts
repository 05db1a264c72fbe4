import { itemOf, keyIn } from '../growth/data.ts';
import { sleep } from '../harness/proc.ts';
import { OK } from '../load/client.ts';
import type { Cluster, ClusterNode } from '../systems/cluster.ts';

const INTERVAL_MS = 10;
const UNFIT = /^flotilla_node_unfit\S* 1/m;
/** A node stays unfit for much longer than this. */
const HEALTH_INTERVAL_MS = 5_000;

/** Sends 100 puts a second, each of them once, and watches the nodes that are not being restarted. */
export class SteadyPuts {
  table: string;
  /** The node that gets no requests. */
  spared: ClusterNode | undefined;
  acknowledged = 0;
  readonly failures: string[] = [];
  readonly unfit = new Set<string>();
  /** The slowest put, and the slowest response to `/healthz`, which is at least the longest turn of an event loop. */
  #slowest = { putMs: 0, turnMs: 0 };
  readonly #cluster: Cluster;
  readonly #inFlight = new Set<Promise<void>>();
  readonly #loops: Promise<unknown>;
  #isOver = false;

  constructor(cluster: Cluster, table: string) {
    this.#cluster = cluster;
    this.table = table;
    this.#loops = Promise.all([this.#write(), ...cluster.nodes.map((node) => this.#watch(node))]);
  }

  /** The slowest responses since the last call. */
  takeSlowest(): { readonly putMs: number; readonly turnMs: number } {
    const slowest = this.#slowest;
    this.#slowest = { putMs: 0, turnMs: 0 };
    return slowest;
  }

  /** Resolves when the requests that have been sent so far have their responses. */
  async settled(): Promise<void> {
    await Promise.all(this.#inFlight);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#loops;
    await this.settled();
  }

  async #write(): Promise<void> {
    const began = performance.now();
    for (let i = 0; !this.#isOver; i++) {
      const nodes = this.#cluster.nodes.filter((node) => node !== this.spared);
      const request = { TableName: this.table, Item: itemOf(keyIn(`steady ${i}`, 0)) };
      const port = nodes[i % nodes.length]?.port ?? 0;
      const put = this.#cluster.client.attempt(port, 'PutItem', request).then(({ kind, ms }) => {
        this.#inFlight.delete(put);
        if (kind === OK) this.acknowledged++;
        else this.failures.push(kind);
        this.#slowest.putMs = Math.max(this.#slowest.putMs, ms);
      });
      this.#inFlight.add(put);
      await sleep(Math.max(0, began + i * INTERVAL_MS - performance.now()));
    }
  }

  async #watch(node: ClusterNode): Promise<void> {
    const { client } = this.#cluster;
    for (let healthAt = 0; !this.#isOver; await sleep(INTERVAL_MS)) {
      if (node === this.spared) continue;
      const began = performance.now();
      const isDue = began >= healthAt;
      const text = await client.admin(node.port, isDue ? '/metrics' : '/healthz').catch(() => '');
      if (node === this.spared) continue;
      if (isDue) healthAt = began + HEALTH_INTERVAL_MS;
      if (UNFIT.test(text)) this.unfit.add(node.name);
      this.#slowest.turnMs = Math.max(this.#slowest.turnMs, performance.now() - began);
    }
  }
}
