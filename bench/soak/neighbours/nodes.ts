import type { ClusterStatus } from '../../../src/cluster/node/index.ts';
import { anonymousMib } from '../../harness/proc.ts';
import type { Cluster, ClusterNode } from '../../systems/cluster.ts';
import { until } from '../../systems/system.ts';

const SAMPLE_MS = 50;
/** How long leaders and terms must stay as they are before a cluster counts as at rest. */
const REST_MS = 2000;

export type Group = ClusterStatus['groups'][number];
export type Shard = ClusterStatus['tables'][number]['shards'][number];

/** Starts and kills the nodes of one row, and watches their memory and whether they exit. */
export class Nodes {
  /** The highest RssAnon of each node, in MiB. */
  readonly peakMib = new Map<ClusterNode, number>();
  /** The nodes that have ended without being killed by the row, and how. */
  readonly exits: string[] = [];
  readonly #cluster: Cluster;
  readonly #running = new Set<ClusterNode>();
  readonly #sampler = setInterval(() => this.#sample(), SAMPLE_MS);

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  get running(): ClusterNode[] {
    return this.#cluster.nodes.filter((node) => this.#running.has(node));
  }

  /** The ports of the running nodes in turn, for any whole number. */
  portOf(turn: number): number {
    const { running } = this;
    const node = running[turn % running.length];
    if (!node) throw new Error('no node is running');
    return node.port;
  }

  start(node: ClusterNode): void {
    this.#cluster.startNode(node);
    this.#running.add(node);
    this.#cluster.onExit(node, (how) => {
      if (this.#running.delete(node)) this.exits.push(`${node.name} (${how})`);
    });
  }

  async kill(...nodes: readonly ClusterNode[]): Promise<void> {
    for (const node of nodes) this.#running.delete(node);
    await this.#cluster.kill(...nodes);
  }

  async close(): Promise<void> {
    clearInterval(this.#sampler);
    await this.kill(...this.running);
  }

  status(): Promise<ClusterStatus> {
    return this.#cluster.status('', this.portOf(0));
  }

  hasMajority({ voters }: Group): boolean {
    return 2 * this.running.filter(({ name }) => voters.includes(name)).length > voters.length;
  }

  /** Waits until every group with a majority has kept its leader for a while, since a new cluster spreads its leaders by hand-overs. */
  async atRest(): Promise<void> {
    let [last, since] = ['', 0];
    await until('the cluster is at rest', async () => {
      const groups = (await this.status()).groups.filter((group) => this.hasMajority(group));
      const now = groups.map(({ leader, term }) => `${leader} ${term}`).join();
      const isLed =
        groups.length > 1 && groups.every(({ leader, changing }) => leader !== '' && !changing);
      if (now !== last || !isLed) [last, since] = [now, performance.now()];
      return performance.now() - since >= REST_MS;
    });
  }

  /** The highest term that a running node has for each group. */
  async terms(): Promise<Map<string, number>> {
    const terms = new Map<string, number>();
    for (const text of await this.#metrics()) {
      for (const [, group = '', term] of text.matchAll(/^flotilla_group_term(\{.*\}) (\d+)$/gm))
        terms.set(group, Math.max(terms.get(group) ?? 0, Number(term)));
    }
    return terms;
  }

  /** The highest value of a gauge without labels among the running nodes. NaN if one of them lacks it. */
  async highest(gauge: string): Promise<number> {
    const line = new RegExp(`^${gauge} (\\S+)$`, 'm');
    return Math.max(...(await this.#metrics()).map((text) => Number(line.exec(text)?.[1])));
  }

  #metrics(): Promise<string[]> {
    const { client } = this.#cluster;
    return Promise.all(this.running.map(({ port }) => client.admin(port, '/metrics')));
  }

  #sample(): void {
    for (const node of this.#running) {
      try {
        const mib = anonymousMib(this.#cluster.pidOf(node));
        this.peakMib.set(node, Math.max(mib, this.peakMib.get(node) ?? 0));
      } catch {
        // The process has ended, but its `exit` event has not come yet.
      }
    }
  }
}
