import { hash32, utf8 } from '../../base/bytes/index.ts';
import type { IndexReadCounts, Monitor } from '../../base/monitor/index.ts';
import { isDraining, lookupOf, type Table, type TableId } from '../../state/controller/index.ts';
import type {
  ItemKey,
  PageOperation,
  WriteOperation,
  WriteOutcome,
} from '../../state/item/index.ts';
import type { ClientAttempt, GroupReply, SearchOperation } from '../../state/store/index.ts';
import { ClusterCatalogue } from './catalogue.ts';
import type { ClusterClient } from './cluster-client.ts';
import { GroupSessions } from './group-session.ts';
import { whenDelivered } from './indexes/delivery-request.ts';
import { IndexWaits } from './indexes/index-waits.ts';
import { OwnWrites } from './own-writes.ts';
import { onlyHash, onlyPartition } from './page-parts.ts';
import { PageWalk } from './page-walk.ts';
import { ReadRequest } from './read-request.ts';
import { ResponseRelease } from './response-release.ts';
import type { RetryState } from './retry-state.ts';
import { RouteHints } from './route-hints.ts';
import { NO_TABLE, type RouterMemory, UNAVAILABLE } from './shard-request.ts';
import { StreamReader } from './streams/stream-reader.ts';
import { Coordinator } from './transactions/coordinator.ts';
import type {
  BatchWrite,
  Catalogue,
  Database,
  Failure,
  Found,
  Hits,
  ItemAction,
  ItemAddress,
  Origin,
  Page,
  ReadTogetherOutcome,
  TransactionIdentity,
  TransactionOutcome,
  UnitHolder,
  Waiter,
} from './types.ts';
import { VectorSearches } from './vectors/vector-searches.ts';
import { writeBatch } from './write-batch.ts';
import { WriteRequest } from './write-request.ts';

type KeyMonitor = Pick<Monitor, 'hotKeys' | 'keyUses'>;

/** The whole database, on top of all groups. */
export class Router implements Database {
  readonly catalogue: Catalogue;
  readonly streams: StreamReader;
  readonly hints: RouteHints;
  readonly searches: VectorSearches;
  readonly #client: ClusterClient;
  readonly #memory: RouterMemory;
  readonly #monitor: KeyMonitor | undefined;
  readonly #indexWaits: IndexWaits | undefined;
  #coordinator: Coordinator | undefined;

  /**
   * With `indexReads`, reads of global indexes wait for the writes that this router has acknowledged (D3), and are counted there. For
   * `streamShards`, see `ServiceOptions`.
   */
  constructor(
    client: ClusterClient,
    monitor?: KeyMonitor,
    indexReads?: IndexReadCounts,
    streamShards?: number,
  ) {
    this.catalogue = new ClusterCatalogue(client, streamShards);
    const { clock, random, time } = client;
    this.#client = client;
    this.#monitor = monitor;
    this.hints = new RouteHints(client);
    this.#memory = {
      client,
      sessions: new GroupSessions(clock, random, time),
      ownWrites: new OwnWrites(client.cluster),
      release: new ResponseRelease(client),
    };
    this.streams = new StreamReader(this.#memory);
    this.searches = new VectorSearches(this.#memory);
    this.#indexWaits = indexReads && new IndexWaits(client, this.#memory.ownWrites, indexReads);
  }

  nextTurn(): Promise<void> {
    return this.#client.nextTurn();
  }

  findTable(name: string, gone?: TableId): Table | Promise<Table | Failure> {
    const table = this.#client.routing.table(name);
    const isIt = table?.status === 'ACTIVE' && table.id !== gone && !isDraining(table);
    return isIt ? table : this.#findInFreshMap(name);
  }

  write(
    table: Table,
    key: ItemKey,
    operation: WriteOperation,
    retry?: ClientAttempt,
    origin?: Origin,
  ): Promise<WriteOutcome | Failure> {
    this.#count(table, key, 'write');
    const attempts = this.#client.begin(this.#client.deadlineFor(origin), origin?.hasLeft);
    return this.#write(table, key, operation, retry, origin, attempts);
  }

  async #write(
    table: Table,
    key: ItemKey,
    operation: WriteOperation,
    retry: ClientAttempt | undefined,
    waiter: Waiter,
    attempts: RetryState,
  ): Promise<WriteOutcome | Failure> {
    const request = new WriteRequest(this.#memory, table, key, operation, retry);
    try {
      const outcome = await this.#client.run<GroupReply, WriteOutcome | Failure>(
        request,
        UNAVAILABLE,
        attempts,
        waiter,
      );
      if (outcome.kind === 'written') this.#indexWaits?.acknowledged(table.id, key.hash, false);
      return outcome;
    } finally {
      request.end();
    }
  }

  writeBatch(
    writes: readonly BatchWrite[],
    retry?: ClientAttempt,
    origin?: Origin,
  ): Promise<(WriteOutcome | Failure)[]> {
    for (const { table, key } of writes) this.#count(table, key, 'write');
    return writeBatch(writes, {
      memory: this.#memory,
      indexWaits: this.#indexWaits,
      retry,
      origin,
      writeAlone: ({ table, key, operation }, own, attempts) =>
        this.#write(table, key, operation, own, origin, attempts),
    });
  }

  read(table: Table, key: ItemKey, consistent: boolean, waiter?: Waiter): Promise<Found | Failure> {
    this.#count(table, key, 'read');
    const request = new ReadRequest(this.#memory, table, key, consistent);
    return this.#client.run(request, UNAVAILABLE, undefined, waiter);
  }

  async page(
    table: Table,
    operation: PageOperation,
    consistent: boolean,
    waiter?: Waiter,
  ): Promise<Page | Failure> {
    this.#countRange(table, operation);
    const waiting = this.#indexWaits?.before(table.id, waiter);
    const wait = waiting instanceof Promise ? await waiting : waiting;
    return new PageWalk(this.#memory, table, consistent, wait, waiter).read(operation);
  }

  async awaitIndexes({ id }: Table): Promise<boolean> {
    const client = this.#client;
    const deadline = client.deadlineFor(undefined);
    const asked = client.routing
      .routes(id)
      .map((route) => whenDelivered(client, id, route, true, deadline));
    return asked.length > 0 && !(await Promise.all(asked)).includes(false);
  }

  async search(table: Table, operation: SearchOperation, waiter?: Waiter): Promise<Hits | Failure> {
    this.#countRange(table, operation);
    const wait = await this.#indexWaits?.before(table.id, waiter);
    return this.searches.run({ index: table, operation, wait, waiter });
  }

  transact(
    actions: readonly ItemAction[],
    identity: TransactionIdentity,
    origin?: Origin,
  ): Promise<TransactionOutcome> {
    for (const { table, key } of actions) this.#count(table, key, 'write');
    const ended = this.#transactions.transact(actions, identity, origin);
    const waits = this.#indexWaits;
    if (!waits) return ended;
    return ended.then((outcome) => {
      if (outcome.kind === 'committed' || outcome.kind === 'replayed')
        for (const { table, key } of actions) waits.acknowledged(table.id, key.hash, true);
      return outcome;
    });
  }

  readTogether(items: readonly ItemAddress[], waiter?: Waiter): Promise<ReadTogetherOutcome> {
    for (const { table, key } of items) this.#count(table, key, 'read');
    return this.#transactions.read(items, waiter?.trace);
  }

  /** Counts the use of a key, and whether its first attempt goes to another node. */
  #count(
    { id }: Table,
    { hash, partition }: Pick<ItemKey, 'hash' | 'partition'>,
    use: 'read' | 'write',
  ): void {
    if (!this.#monitor) return;
    const { hotKeys, keyUses } = this.#monitor;
    const client = this.#client;
    hotKeys.use(id, hash, partition);
    const group = client.routing.lastRoute(id, hash)?.shard.group;
    if (group === undefined) return;
    const counts = use === 'write' ? keyUses.write : keyUses.read;
    if (use === 'write' ? client.leads(group) : client.readsLocally(group)) counts.local++;
    else counts.forwarded++;
  }

  #countRange(table: Table, range: Pick<PageOperation, 'from' | 'to'>): void {
    const [hash, partition] = [onlyHash(range.from, range.to), onlyPartition(range)];
    if (hash && partition) this.#count(table, { hash, partition }, 'read');
  }

  get #transactions(): Coordinator {
    this.#coordinator ??= new Coordinator(this.#memory);
    return this.#coordinator;
  }

  async takeUnits(
    holder: UnitHolder,
    use: 'read' | 'write',
    rate: number,
    wanted: number,
  ): Promise<number> {
    const group = this.#meteringGroup(holder);
    if (group === undefined) return wanted;
    const of = 'id' in holder ? { table: holder.id } : { table: 0, caller: holder };
    const request = { kind: 'take-units', group, use, rate, wanted, ...of } as const;
    const attempts = this.#client.begin();
    // The second attempt is for the leader that the first one may have named.
    for (let attempt = 1; attempt <= 2; attempt++) {
      const sent = this.#client.sendToLeader(request, attempts);
      if (!(sent instanceof Promise)) break;
      const reply = await sent;
      if (reply.kind === 'units') return reply.units;
      this.#client.leaders.learn(group, reply, attempts);
    }
    return wanted;
  }

  /** The group whose leader counts the units. Accounts are spread over all groups. */
  #meteringGroup(holder: UnitHolder): number | undefined {
    const { routing } = this.#client;
    if ('id' in holder) return routing.routes(holder.id)[0]?.shard.group;
    const { groups } = routing.map;
    const first = hash32(utf8(holder.account), 0);
    for (let i = 0; i < groups.length; i++) {
      const group = groups[(first + i) % groups.length];
      if (group?.joined) return group.id;
    }
    return undefined;
  }

  async #findInFreshMap(name: string): Promise<Table | Failure> {
    const map = await this.#client.refreshMap();
    if (!map) return UNAVAILABLE;
    const table = lookupOf(map.tables).named(name);
    return table?.status === 'ACTIVE' && !isDraining(table) ? table : NO_TABLE;
  }
}
