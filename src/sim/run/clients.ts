import type { Client, Workload } from '../clients/client.ts';
import { Histories } from '../clients/histories.ts';
import { Requests } from '../clients/requests.ts';
import { Layout } from '../items.ts';
import { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import { WORKLOADS, type WorkloadContext } from './workloads.ts';

export interface ClientsOptions extends Pick<WorkloadContext, 'seed' | 'drawn' | 'large'> {
  /** See {@link Layout}. */
}

/** The clients of the DynamoDB API on all nodes of a world. Their histories must be linearizable (D1, S1). */
export class Clients {
  /** After `stop`, each client ends when it has its last response, and then `isIdle` is true. */
  readonly requests: Requests;
  readonly #histories = new Histories();
  readonly #workloads: readonly Workload[];
  #running = 0;

  constructor(world: World, { seed, drawn, large }: ClientsOptions) {
    this.requests = new Requests(world);
    const randomOf = (name: string) => new SimRandom(seed, `client ${name}`);
    const context: WorkloadContext = {
      world,
      seed,
      drawn,
      large,
      randomOf,
      requests: this.requests,
      histories: this.#histories,
      layout: new Layout(drawn.partitionItems),
      keys: drawn.keys,
      eventualOnceIn: drawn.eventualOnceIn,
    };
    this.#workloads = Object.values(WORKLOADS).flatMap((kind) => kind.open(context) ?? []);
    for (const [name, client, perSecond] of this.#workloads.flatMap(({ clients }) => clients)) {
      if (perSecond === 0) continue;
      this.#running++;
      this.#run(client, randomOf(name), 1000 / perSecond)
        .catch((error: unknown) => this.#isWrong(error))
        .finally(() => this.#running--);
    }
  }

  /** See `Workload`. */
  get counts(): ReadonlyMap<string, number> {
    return new Map(this.#workloads.flatMap((workload) => [...(workload.counts?.() ?? [])]));
  }

  /** See `Workload`. */
  heal(): void {
    for (const workload of this.#workloads) workload.heal?.();
  }

  get isIdle(): boolean {
    return this.#running === 0;
  }

  /** Reads all items when clients and nodes have come to rest. Every replica must return the final state (D1). */
  async readAtRest(): Promise<void> {
    await this.#inAll('readAtRest');
    await this.#inAll('readLast');
  }

  /** See `Workload`. */
  finish(): Promise<void> {
    return this.#inAll('finish');
  }

  /** See `Workload`. */
  linger(): Promise<void> {
    return this.#inAll('linger');
  }

  /** Returns the faults in the histories of the clients, in words. */
  faults(): string[] {
    return [
      ...this.#histories.faults(),
      ...this.requests.unfenced,
      ...this.#workloads.flatMap((workload) => workload.check?.() ?? []),
    ];
  }

  async #inAll(step: 'finish' | 'readAtRest' | 'readLast' | 'linger'): Promise<void> {
    const steps = this.#workloads.flatMap((workload) => workload[step]?.() ?? []);
    await Promise.all(steps).catch((error: unknown) => this.#isWrong(error));
  }

  #isWrong(error: unknown): void {
    this.#histories.isWrong(error instanceof Error ? error.message : String(error));
  }

  async #run(client: Client, random: SimRandom, pauseMs: number): Promise<void> {
    while (!this.requests.isStopped) {
      await this.requests.sleep(random.between(0, 2 * pauseMs));
      if (this.requests.isStopped) return;
      await client.operate(random);
    }
  }
}
