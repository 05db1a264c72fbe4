import { BackupClient } from '../backups/backup-client.ts';
import { SimRandom } from '../random.ts';
import { StreamClient } from '../streams/stream-client.ts';
import { TransactionClients } from '../transactions/clients.ts';
import type { World } from '../world.ts';
import { BackfillClient } from './backfill-client.ts';
import { BulkClient } from './bulk-client.ts';
import type { Client, Shared } from './client.ts';
import type { Drawn } from './drawn.ts';
import { ExpiryClient } from './expiry-client.ts';
import { Histories } from './histories.ts';
import { IndexClient } from './index-client.ts';
import { IndexReader } from './index-reader.ts';
import { Layout } from './items.ts';
import type { LargeClient } from './large-client.ts';
import { Requests } from './requests.ts';
import { SingleClient } from './single-client.ts';
import { TableClient } from './table-client.ts';
import { VectorClient } from './vector-client.ts';

export interface ClientsOptions {
  readonly seed: number;
  readonly clients: number;
  /** The rate of all clients together, as long as answers come in time. */
  readonly operationsPerSecond: number;
  /** See {@link Shared}. */
  readonly keys: number;
  readonly eventualOnceIn: number;
  /** See {@link Layout}. */
  readonly partitionItems: number;
  readonly allowsIndexes?: boolean;
  /** The rate of another client whose operations concern many items. 0 means that there is none. */
  readonly bulkPerSecond: number;
  /** The rate of another client that creates, fills and deletes tables. 0 means that there is none. */
  readonly tablesPerSecond: number;
  /** The rate of two other clients that add and delete global indexes. 0 means that there are none. */
  readonly indexesPerSecond: number;
  /** The rate of some more clients that send transactions. 0 means that there are none. */
  readonly transactionsPerSecond: number;
  /** See `Drawn`. */
  readonly expiringPerSecond?: number;
  readonly searchesPerSecond?: number;
  readonly streams?: Drawn['streams'];
  readonly storeMoods?: Drawn['storeMoods'];
  readonly hasTransfers?: Drawn['hasTransfers'];
  readonly large?: LargeClient | undefined;
}

/** The number of clients that read all items when the world has come to rest. Each may reach another replica. */
const READERS = 3;
/** The clients that read a global index after each of their writes, in worlds that add and delete indexes. */
const INDEX_READERS = 2;
const EXPIRY_CLIENTS = 3;
const VECTOR_CLIENTS = 3;
const STREAM_ROUNDS_PER_SECOND = 3;
const TRANSACTION_CLIENTS = 6;
/** The large client has so many requests or bursts in flight at most. It paces itself. */
const LARGE_CLIENTS = 3;

/** The clients of the DynamoDB API on all nodes of a world. Their histories must be linearizable (D1, S1). */
export class Clients {
  readonly streams: StreamClient | undefined;
  readonly expiry: ExpiryClient | undefined;
  readonly vectors: VectorClient | undefined;
  readonly backups: BackupClient | undefined;
  readonly #requests: Requests;
  readonly #histories = new Histories();
  readonly #seed: number;
  readonly #shared: Shared;
  readonly #transactions: TransactionClients;
  readonly #large: LargeClient | undefined;
  #running = 0;

  constructor(world: World, options: ClientsOptions) {
    const { seed, clients, operationsPerSecond, bulkPerSecond, tablesPerSecond } = options;
    const { keys, eventualOnceIn, partitionItems, indexesPerSecond } = options;
    const requests = new Requests(world);
    this.#requests = requests;
    const histories = this.#histories;
    const layout = new Layout(partitionItems, options.allowsIndexes);
    const shared = { requests, histories, layout, keys, eventualOnceIn };
    this.#shared = shared;
    this.#seed = seed;
    const run = (name: string, client: Client, perSecond: number) => {
      this.#running++;
      this.#run(client, this.#randomOf(name), 1000 / perSecond)
        .catch((error: unknown) => this.#isWrong(error))
        .finally(() => this.#running--);
    };
    for (let i = 1; i <= clients; i++) {
      run(`c${i}`, new SingleClient(`c${i}`, shared), operationsPerSecond / clients);
    }
    if (bulkPerSecond > 0) run('bulk', new BulkClient('bulk', shared), bulkPerSecond);
    if (tablesPerSecond > 0) {
      run('tables', new TableClient('tables', requests, histories), tablesPerSecond);
    }
    if (indexesPerSecond > 0) {
      run('indexes', new IndexClient(requests), indexesPerSecond);
      run('backfills', new BackfillClient(requests), indexesPerSecond);
      for (let i = 1; i <= INDEX_READERS; i++) {
        run(`r${i}`, new IndexReader(`r${i}`, requests), 10 * indexesPerSecond);
      }
    }
    const { expiringPerSecond = new SimRandom(seed, 'expiry').pick([0, 10]) } = options;
    this.expiry = expiringPerSecond > 0 ? new ExpiryClient(world, requests) : undefined;
    for (let i = 1; this.expiry && i <= EXPIRY_CLIENTS; i++) {
      run(`expiry ${i}`, this.expiry, expiringPerSecond / EXPIRY_CLIENTS);
    }
    const { searchesPerSecond = 0 } = options;
    if (searchesPerSecond > 0) {
      this.vectors = new VectorClient(world, requests, this.#randomOf('vectors'));
      for (let i = 1; i <= VECTOR_CLIENTS; i++)
        run(`vectors ${i}`, this.vectors, searchesPerSecond / VECTOR_CLIENTS);
    }
    const { streams = 'none' } = options;
    if (streams !== 'none') {
      const hasTrimmed = () =>
        world.allMachines.some(({ notices }) =>
          notices.some((text) => text.includes('stream records early')),
        );
      const isUpgraded = () => !world.machines.some((one) => one.hasReleasedBuild);
      const switches = streams === 'switched';
      this.streams = new StreamClient(requests, { switches, hasTrimmed, isUpgraded });
      run('streams', this.streams, STREAM_ROUNDS_PER_SECOND);
    }
    if (world.store && options.storeMoods) {
      this.backups = new BackupClient(
        world,
        world.store,
        requests,
        options.storeMoods,
        options.hasTransfers ?? false,
      );
      for (const client of this.backups.clients) run(...client);
    }
    const { transactionsPerSecond, large } = options;
    this.#large = large;
    for (let i = 1; large && i <= LARGE_CLIENTS; i++) run(`large ${i}`, large, 2);
    const hasGlobalIndex = indexesPerSecond > 0;
    this.#transactions = new TransactionClients(requests, {
      items: 3 + keys,
      seed,
      hasGlobalIndex,
    });
    if (transactionsPerSecond === 0) return;
    for (let i = 1; i <= TRANSACTION_CLIENTS; i++) {
      run(`t${i}`, this.#transactions, transactionsPerSecond / TRANSACTION_CLIENTS);
    }
    if (tablesPerSecond > 0) run('passing tables', this.#transactions.tables, 3 * tablesPerSecond);
  }

  /** The outcomes of all attempts. */
  get outcomes(): ReadonlyMap<string, number> {
    return this.#requests.outcomes;
  }

  /** The number of answered requests by operation. */
  get answered(): ReadonlyMap<string, number> {
    return this.#requests.answered;
  }

  get successes(): number {
    return this.outcomes.get('answered') ?? 0;
  }

  /** Stops all clients. Each ends when it has its last response, and then `isIdle` is true. */
  stop(): void {
    this.#requests.stop();
    this.backups?.heal();
  }

  get isIdle(): boolean {
    return this.#running === 0;
  }

  /** Reads all items when clients and nodes have come to rest. Every replica must return the final state (D1). */
  async readAtRest(): Promise<void> {
    const names = Array.from({ length: READERS }, (_, i) => `reader ${i + 1}`);
    const read = (name: string) =>
      new SingleClient(name, this.#shared).readAtRest(this.#randomOf(name));
    const transacted = this.#transactions.readAtRest(this.#randomOf('last transaction'));
    const large = this.#large?.readAtRest(this.#randomOf('large reader'));
    const expiring = this.expiry?.readAtRest(this.#randomOf('expiry reader'));
    await Promise.all([...names.map(read), transacted, large, expiring]).catch((error: unknown) =>
      this.#isWrong(error),
    );
    await this.streams
      ?.readAtRest(this.#randomOf('last streams'))
      .catch((error: unknown) => this.#isWrong(error));
  }

  /** Checks the backup store. This takes longer than the other reads, since it waits for the work that the store's faults have delayed. */
  async readBackups(): Promise<void> {
    await this.backups
      ?.readAtRest(this.#randomOf('last backups'))
      .catch((error: unknown) => this.#isWrong(error));
  }

  /** Returns the faults in the histories of the clients, in words. */
  faults(): string[] {
    const large = this.#large?.items.faults() ?? [];
    return [
      ...this.#histories.faults(),
      ...this.#transactions.faults(),
      ...large,
      ...(this.streams?.faults() ?? []),
      ...(this.backups?.faults() ?? []),
    ];
  }

  #randomOf(name: string): SimRandom {
    return new SimRandom(this.#seed, `client ${name}`);
  }

  #isWrong(error: unknown): void {
    this.#histories.isWrong(error instanceof Error ? error.message : String(error));
  }

  async #run(client: Client, random: SimRandom, pauseMs: number): Promise<void> {
    while (!this.#requests.isStopped) {
      await this.#requests.sleep(random.between(0, 2 * pauseMs));
      if (this.#requests.isStopped) return;
      await client.operate(random);
    }
  }
}
