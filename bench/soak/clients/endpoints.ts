import type { Access } from '../../load/access.ts';
import type { Cluster } from '../../systems/cluster.ts';

const POLL_MS = 1_000;

/** The nodes that clients know. Once a second, the list is updated from the status of one of them. */
export class Endpoints {
  readonly access: Access;
  readonly #cluster: Cluster;
  #ports: readonly number[];
  #turn = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(cluster: Cluster) {
    this.access = cluster.access;
    this.#cluster = cluster;
    this.#ports = cluster.ports;
    this.#look();
  }

  /** The node that a client uses. Clients are spread over the nodes, and each goes to the next one when `moves` rises. */
  portFor(client: number, moves: number): number {
    return this.#ports[(client + moves) % this.#ports.length] as number;
  }

  stop(): void {
    clearTimeout(this.#timer);
  }

  #look(): void {
    this.#timer = setTimeout(async () => {
      await this.#learn().catch(() => {});
      this.#look();
    }, POLL_MS);
  }

  async #learn(): Promise<void> {
    const port = this.portFor(0, this.#turn++);
    const { nodes } = await this.#cluster.status('', port);
    const ports = nodes
      .filter(({ state }) => state !== 'down')
      .map(({ http }) => Number(http.slice(http.lastIndexOf(':') + 1)));
    if (ports.length > 0) this.#ports = ports;
  }
}
