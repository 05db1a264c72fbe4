import { InvariantError } from '../../base/invariant/index.ts';
import { type Feature, levelFor, supports } from '../../base/levels/index.ts';
import type { HotKeys, IndexReadCounts } from '../../base/monitor/index.ts';
import {
  type ControllerCommand,
  type GlobalIndexSpec,
  type GroupId,
  hasVectorIndex,
  type IndexThroughput,
  type Insights,
  isDraining,
  lookupOf,
  type NamedKey,
  type Stream,
  type Table,
  type TableId,
  type TablePolicy,
  type TableSettings,
  type TableSpec,
  type Tag,
} from '../../state/controller/index.ts';
import type {
  ItemKey,
  PageOperation,
  PageOutcome,
  WriteOperation,
  WriteOutcome,
} from '../../state/item/index.ts';
import type { ClientAttempt, GroupReply, SearchOperation } from '../../state/store/index.ts';
import type { ClusterClient } from './cluster-client.ts';
import { ControllerClient } from './controller-client.ts';
import { GroupSessions } from './group-session.ts';
import { IndexWaits } from './index-waits.ts';
import { oldNodesOf } from './old-nodes.ts';
import { OwnWrites } from './own-writes.ts';
import { afterPiece, joinPages, onlyHash, type PagePart, withinTable } from './page-parts.ts';
import { PageRequest } from './page-request.ts';
import { ReadRequest } from './read-request.ts';
import { ResponseRelease } from './response-release.ts';
import { AGAIN, type RetriedRequest } from './retried-request.ts';
import type { RetryState } from './retry-state.ts';
import { NO_TABLE, type RouterMemory, UNAVAILABLE } from './shard-request.ts';
import { StreamReader } from './stream-reader.ts';
import { tableSettled } from './table-settled.ts';
import { Coordinator } from './transactions/coordinator.ts';
import type {
  AlterTableOutcome,
  BatchWrite,
  CreateTableOutcome,
  Database,
  DeleteTableOutcome,
  Failure,
  Found,
  Hits,
  ItemAction,
  ItemAddress,
  OldNodes,
  OnBackoff,
  Origin,
  Page,
  ReadTogetherOutcome,
  SetPolicyOutcome,
  TableStatistics,
  TagTableOutcome,
  TransactionIdentity,
  TransactionOutcome,
} from './types.ts';
import { newUuid } from './uuid.ts';
import { VectorSearches } from './vector-searches.ts';
import { writeBatch } from './write-batch.ts';
import { WriteRequest } from './write-request.ts';

/** The whole database, on top of all groups. */
export class Router implements Database {
  readonly streams: StreamReader;
  readonly #client: ClusterClient;
  readonly #controller: ControllerClient;
  readonly #memory: RouterMemory;
  readonly #searches: VectorSearches;
  readonly #hotKeys: HotKeys | undefined;
  readonly #indexWaits: IndexWaits | undefined;
  readonly #streamShards: number | undefined;
  #coordinator: Coordinator | undefined;

  /**
   * With `indexReads`, reads of global indexes wait for the writes that this router has acknowledged (D3), and are counted there. For
   * `streamShards`, see `ServiceOptions`.
   */
  constructor(
    client: ClusterClient,
    hotKeys?: HotKeys,
    indexReads?: IndexReadCounts,
    streamShards?: number,
  ) {
    const { clock, random, time } = client;
    this.#client = client;
    this.#hotKeys = hotKeys;
    this.#streamShards = streamShards;
    this.#controller = new ControllerClient(client);
    this.#memory = {
      client,
      sessions: new GroupSessions(clock, random, time),
      ownWrites: new OwnWrites(client.cluster),
      release: new ResponseRelease(client),
    };
    this.streams = new StreamReader(this.#memory);
    this.#searches = new VectorSearches(this.#memory);
    this.#indexWaits = indexReads && new IndexWaits(client, this.#memory.ownWrites, indexReads);
  }

  nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#client.clock.endOfTurn(resolve, 2));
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
    this.#hotKeys?.use(table.id, key.hash);
    const attempts = this.#client.begin(this.#client.deadlineFor(origin));
    return this.#write(table, key, operation, retry, origin?.onBackoff, attempts);
  }

  async #write(
    table: Table,
    key: ItemKey,
    operation: WriteOperation,
    retry: ClientAttempt | undefined,
    onBackoff: OnBackoff | undefined,
    attempts: RetryState,
  ): Promise<WriteOutcome | Failure> {
    const request = new WriteRequest(this.#memory, table, key, operation, retry);
    try {
      const outcome = await this.#client.run(request, UNAVAILABLE, attempts, onBackoff);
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
    for (const { table, key } of writes) this.#hotKeys?.use(table.id, key.hash);
    return writeBatch(writes, {
      memory: this.#memory,
      indexWaits: this.#indexWaits,
      retry,
      origin,
      writeAlone: ({ table, key, operation }, own, attempts) =>
        this.#write(table, key, operation, own, origin?.onBackoff, attempts),
    });
  }

  read(
    table: Table,
    key: ItemKey,
    consistent: boolean,
    onBackoff?: OnBackoff,
  ): Promise<Found | Failure> {
    this.#hotKeys?.use(table.id, key.hash);
    const request = new ReadRequest(this.#memory, table, key, consistent);
    return this.#client.run(request, UNAVAILABLE, undefined, onBackoff);
  }

  async page(
    table: Table,
    operation: PageOperation,
    consistent: boolean,
    onBackoff?: OnBackoff,
  ): Promise<Page | Failure> {
    const hash = onlyHash(operation.from, operation.to);
    if (hash) this.#hotKeys?.use(table.id, hash);
    const waiting = this.#indexWaits?.before(table.id, onBackoff);
    const wait = waiting instanceof Promise ? await waiting : waiting;
    const pages: PageOutcome[] = [];
    let rest = withinTable(table.id, operation);
    while (rest) {
      const request = new PageRequest(this.#memory, table, rest, consistent, wait);
      const part: PagePart | Failure = await this.#client.run(
        request,
        UNAVAILABLE,
        undefined,
        onBackoff,
      );
      if (part.kind !== 'part') return part;
      pages.push(part.page);
      rest = afterPiece(rest, part);
    }
    return { kind: 'page', ...joinPages(pages) };
  }

  async search(
    table: Table,
    operation: SearchOperation,
    onBackoff?: OnBackoff,
  ): Promise<Hits | Failure> {
    const hash = onlyHash(operation.from, operation.to);
    if (hash) this.#hotKeys?.use(table.id, hash);
    const wait = await this.#indexWaits?.before(table.id, onBackoff);
    return this.#searches.run({ index: table, operation, wait, onBackoff });
  }

  transact(
    actions: readonly ItemAction[],
    identity: TransactionIdentity,
    origin?: Origin,
  ): Promise<TransactionOutcome> {
    for (const { table, key } of actions) this.#hotKeys?.use(table.id, key.hash);
    const ended = this.#coordinated((one) => one.transact(actions, identity, origin));
    const waits = this.#indexWaits;
    if (!waits) return ended;
    return ended.then((outcome) => {
      if (outcome.kind === 'committed' || outcome.kind === 'replayed')
        for (const { table, key } of actions) waits.acknowledged(table.id, key.hash, true);
      return outcome;
    });
  }

  readTogether(items: readonly ItemAddress[]): Promise<ReadTogetherOutcome> {
    for (const { table, key } of items) this.#hotKeys?.use(table.id, key.hash);
    return this.#coordinated((coordinator) => coordinator.read(items));
  }

  #coordinated<T>(use: (coordinator: Coordinator) => Promise<T>): Promise<T | OldNodes> {
    if (this.#coordinator) return use(this.#coordinator);
    return this.oldNodes('transactions').then<T | OldNodes>((old) => {
      if (old) return old;
      this.#coordinator ??= new Coordinator(this.#memory);
      return use(this.#coordinator);
    });
  }

  async createTable(spec: TableSpec, origin?: Origin): Promise<CreateTableOutcome> {
    const hasIndexes = spec.localIndexes ?? spec.globalIndexes;
    const old =
      (hasVectorIndex(spec) ? await this.oldNodes('vector-indexes') : undefined) ??
      (spec.policy && (await this.oldNodes('table-policies'))) ??
      (hasIndexes && (await this.oldNodes('indexes')));
    if (old) return old;
    if (spec.stream) await this.#ifLevelRises('streams');
    const outcome = await this.#controller.command(
      {
        kind: 'create-table',
        spec,
        uuid: this.#uuid(),
        createdAt: this.#client.timeOfDay(),
        ...(spec.stream && this.#streamShards !== undefined && { shards: this.#streamShards }),
        time: this.streams.now(),
      },
      origin,
    );
    if (!outcome) return UNAVAILABLE;
    if (outcome.kind === 'created' || outcome.kind === 'exists') return outcome;
    throw new InvariantError(`create-table was answered with ${outcome.kind}`);
  }

  async deleteTable(table: Table, origin?: Origin): Promise<DeleteTableOutcome> {
    const command = {
      kind: 'delete-table',
      table: table.id,
      deletion: this.#uuid(),
      time: this.streams.now(),
    } as const;
    const outcome = await this.#controller.command(command, origin);
    if (!outcome) return UNAVAILABLE;
    switch (outcome.kind) {
      case 'deleting':
      case 'busy':
      case 'protected':
        return outcome;
      case 'no-table':
        return NO_TABLE;
      default:
        throw new InvariantError(`delete-table was answered with ${outcome.kind}`);
    }
  }

  async alterTable(
    { id: table, spec }: Table,
    settings: Partial<TableSettings>,
    clear: readonly (keyof TableSettings)[],
    indexes?: Readonly<Record<string, IndexThroughput>>,
    origin?: Origin,
  ): Promise<AlterTableOutcome> {
    if (settings.stream) await this.#ifLevelRises('streams');
    const { billingMode } = settings;
    const isNewlyOnDemand = billingMode === 'PAY_PER_REQUEST' && billingMode !== spec.billingMode;
    const onDemandSince = this.#client.timeOfDay();
    const set = isNewlyOnDemand ? { ...settings, onDemandSince } : settings;
    const request = this.#uuid();
    return this.#alter(
      spec.name,
      {
        kind: 'alter-table',
        request,
        table,
        set,
        clear,
        indexes,
        time: this.streams.now(),
      },
      origin,
    );
  }

  async createIndex(
    of: Table,
    index: GlobalIndexSpec,
    origin?: Origin,
  ): Promise<AlterTableOutcome> {
    const old = index.vector && (await this.oldNodes('vector-indexes'));
    if (old) return old;
    return this.#alter(
      of.spec.name,
      { kind: 'create-index', ...this.#indexChange(of), index },
      origin,
    );
  }

  deleteIndex(of: Table, name: string, origin?: Origin): Promise<AlterTableOutcome> {
    return this.#alter(
      of.spec.name,
      { kind: 'delete-index', ...this.#indexChange(of), name },
      origin,
    );
  }

  /** In a global table, the time decides between the changes of different regions. */
  #indexChange({ id: table, replication }: Table) {
    return { request: this.#uuid(), table, ...(replication && { time: this.#client.timeOfDay() }) };
  }

  async #alter(
    name: string,
    command: ControllerCommand,
    origin?: Origin,
  ): Promise<AlterTableOutcome> {
    const old = await this.oldNodes('table-changes');
    if (old) return old;
    const outcome = await this.#controller.command(command, origin);
    if (!outcome) return UNAVAILABLE;
    if (outcome.kind === 'no-table') return NO_TABLE;
    if (outcome.kind !== 'done' && outcome.kind !== 'refused') {
      throw new InvariantError(`${command.kind} was answered with ${outcome.kind}`);
    }
    const altered = await this.describeTable(name);
    if ('message' in altered) return altered;
    return { kind: outcome.kind === 'done' ? 'altered' : 'busy', table: altered };
  }

  async tagTable(
    { id: table }: Table,
    set: readonly Tag[],
    remove: readonly string[],
    origin?: Origin,
  ): Promise<TagTableOutcome> {
    const old = await this.oldNodes('table-changes');
    if (old) return old;
    const command = { kind: 'tag-table', request: this.#uuid(), table, set, remove } as const;
    const outcome = await this.#controller.command(command, origin);
    if (!outcome) return UNAVAILABLE;
    if (outcome.kind === 'done' || outcome.kind === 'refused') return outcome;
    if (outcome.kind === 'no-table') return NO_TABLE;
    throw new InvariantError(`tag-table was answered with ${outcome.kind}`);
  }

  async setPolicy(
    { id: table, spec }: Table,
    text: string | undefined,
    expected: string | undefined,
    keys?: readonly NamedKey[],
    origin?: Origin,
  ): Promise<SetPolicyOutcome> {
    const old = await this.oldNodes('table-policies');
    if (old) return old;
    const revision = this.#newRevision();
    const policy = text === undefined ? undefined : { text, revision, keys };
    const request = this.#uuid();
    const outcome = await this.#alter(
      spec.name,
      {
        kind: 'set-table-policy',
        request,
        table,
        policy,
        expected,
      },
      origin,
    );
    if (outcome.kind === 'altered') return { kind: 'done', revision };
    return outcome.kind === 'busy' ? { kind: 'refused' } : outcome;
  }

  async setStreamPolicy(
    { id: stream }: Stream,
    given: TablePolicy | undefined,
    expected: string | undefined,
    origin?: Origin,
  ): Promise<SetPolicyOutcome> {
    const old = await this.oldNodes('stream-policies');
    if (old) return old;
    const revision = this.#newRevision();
    const policy = given && { ...given, revision };
    const request = this.#uuid();
    const outcome = await this.#controller.command(
      {
        kind: 'set-stream-policy',
        request,
        stream,
        policy,
        expected,
      },
      origin,
    );
    if (outcome?.kind === 'no-table') return NO_TABLE;
    if (outcome?.kind === 'refused') return { kind: 'refused' };
    // This node goes by the new policy from its response on.
    return outcome && (await this.#client.refreshMap()) ? { kind: 'done', revision } : UNAVAILABLE;
  }

  /** DynamoDB's revisions are times. The random digits keep those of different nodes apart. */
  #newRevision(): string {
    const { clock, random } = this.#client;
    return `${Math.floor(clock.wall())}${random.uint32()}`;
  }

  async setInsights(
    table: TableId,
    mode: Insights['mode'] | undefined,
    origin?: Origin,
  ): Promise<{ readonly kind: 'done' } | OldNodes | Failure> {
    const old = await this.oldNodes('insights');
    if (old) return old;
    const insights = mode && { mode, updatedAt: this.#client.timeOfDay() };
    const outcome = await this.#controller.command(
      {
        kind: 'set-insights',
        request: this.#uuid(),
        table,
        insights,
      },
      origin,
    );
    if (!outcome) return UNAVAILABLE;
    return outcome.kind === 'no-table' ? NO_TABLE : { kind: 'done' };
  }

  async tablesWithInsights(): Promise<readonly Table[] | Failure> {
    const map = await this.#client.refreshMap();
    return (
      map?.tables.filter(({ insights, status }) => insights && status !== 'DELETING') ?? UNAVAILABLE
    );
  }

  async listKeys(): Promise<readonly NamedKey[] | Failure> {
    const map = await this.#client.refreshMap();
    return map ? (map.keys ?? []).map(({ name, id }) => ({ name, id })) : UNAVAILABLE;
  }

  supports(feature: Feature): boolean {
    return supports(this.#client.cluster.map.level, feature);
  }

  settled(changed: Table): Promise<void> {
    return tableSettled(changed, this.#client);
  }

  async describeTable(name: string): Promise<Table | Failure> {
    const map = await this.#client.refreshMap();
    if (!map) return UNAVAILABLE;
    return lookupOf(map.tables).named(name) ?? NO_TABLE;
  }

  async listTables(after: string | undefined, limit: number): Promise<readonly string[] | Failure> {
    const map = await this.#client.refreshMap();
    if (!map) return UNAVAILABLE;
    const isListed = ({ indexOf }: Table) => indexOf === undefined;
    const tables = lookupOf(map.tables).after(after ?? '', limit, isListed);
    return tables.map(({ spec }) => spec.name);
  }

  async tableStatistics(
    { id }: Pick<Table, 'id'>,
    localIndex?: number,
  ): Promise<TableStatistics | Failure> {
    const index = this.supports('local-index-sizes') ? localIndex : undefined;
    const routes = this.#client.routing.routes(id);
    const groups = new Set(routes.map(({ shard }) => shard.group));
    const counts = await Promise.all(
      Array.from(groups, (group) => this.#countIn(group, id, index)),
    );
    let items = 0;
    let bytes = 0;
    for (const count of counts) {
      if (count.kind !== 'statistics') return count;
      items += count.items;
      bytes += count.bytes;
    }
    return { kind: 'statistics', items, bytes };
  }

  /** Any replica may count, also while others are away. */
  #countIn(
    group: GroupId,
    table: TableId,
    localIndex: number | undefined,
  ): Promise<TableStatistics | Failure> {
    const request: RetriedRequest<GroupReply, TableStatistics | Failure> = {
      send: (attempts) => {
        const replica = this.#client.nextReplica(group, attempts);
        return this.#client.sendTo(
          replica,
          { kind: 'statistics', group, table, localIndex },
          attempts,
        );
      },
      judge: (reply) => (reply.kind === 'statistics' ? { kind: 'answer', answer: reply } : AGAIN),
    };
    return this.#client.run(request, UNAVAILABLE);
  }

  async takeUnits(
    { id }: Pick<Table, 'id'>,
    use: 'read' | 'write',
    rate: number,
    wanted: number,
  ): Promise<number> {
    const [first] = this.#client.routing.routes(id);
    if (!first || !supports(this.#client.cluster.map.level, 'capacity-units')) return wanted;
    const { group } = first.shard;
    const request = { kind: 'take-units', group, table: id, use, rate, wanted } as const;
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

  oldNodes(feature: Feature): Promise<OldNodes | undefined> {
    return oldNodesOf(this.#client, feature);
  }

  /** The same for a setting that lower levels store without effect. It does not wait while a node holds the level back. */
  async #ifLevelRises(feature: Feature): Promise<void> {
    const { cluster } = this.#client;
    const knows = ({ name }: { readonly name: string }) =>
      (cluster.levelOf(name) ?? 0) >= levelFor(feature);
    if (cluster.map.nodes.every(knows)) await this.oldNodes(feature);
  }

  async #findInFreshMap(name: string): Promise<Table | Failure> {
    const map = await this.#client.refreshMap();
    if (!map) return UNAVAILABLE;
    const table = lookupOf(map.tables).named(name);
    return table?.status === 'ACTIVE' && !isDraining(table) ? table : NO_TABLE;
  }

  #uuid(): string {
    return newUuid(this.#client.random);
  }
}
