import { utf8Text } from '../../base/bytes/index.ts';
import { ClusterClient, ControllerClient } from '../../cluster/router/index.ts';
import type { ControllerCommand } from '../../state/controller/index.ts';
import { itemJson } from '../../state/store/index.ts';
import { differences, miscounted } from '../check/contents.ts';
import { textOf } from '../check/exits.ts';
import { unlikeTheirTables } from '../check/global-indexes.ts';
import { Progress } from '../check/progress.ts';
import { SimRandom } from '../random.ts';
import { SimBuggify } from '../run/buggify.ts';
import { StreamFollower } from '../streams/follower.ts';
import { RebuiltTable } from '../streams/rebuilt-table.ts';
import type { Host } from '../virtual-time.ts';
import type { World, WorldOptions } from '../world.ts';
import { LocalFaults, REPLACE_AFTER_MS } from './local-faults.ts';
import { LIFE_SECONDS_MAX, RegionClients, TABLE } from './region-clients.ts';
import { RegionWorlds } from './region-worlds.ts';
import { tableIn, unlikeReplicas, unsettledReplica, versionsIn } from './replica-check.ts';
import { WriteLedger } from './write-ledger.ts';
import { expiredEarly } from './wrong-clock.ts';

const REGIONS = ['east', 'west', 'north'] as const;
const FAULTY_MS = 20_000;
const REST_MS_MAX = 90_000;
const SKEW_MS_MAX = 5_000;
const STREAM_ROUNDS = 16;
const HITS_MAX = 100;

type Item = Readonly<Record<'pk' | 'v', { readonly S: string }>>;

export interface RegionRunReport {
  /** Descriptions of the faults that occurred. There must be none. */
  readonly faults: readonly string[];
  /** What has happened, with the times. */
  readonly events: readonly string[];
  readonly writes: number;
  /** The copies that began because a journal had lost records. */
  readonly gaps: number;
  /** The regions that were removed while they were away. */
  readonly losses: number;
  /** How often a region has returned to a recent copy of its disk. */
  readonly setBacks: number;
  /** How often each fault has occurred within the regions, and how often progress was checked. */
  readonly occurred: ReadonlyMap<string, number>;
  readonly simulatedMs: number;
}

/**
 * Runs three regions with one global table. Clients write to the same keys everywhere, while replicas are added and deleted, lines are thin, regions are cut off, set
 * back and lost, and each has the faults of an ordinary world. Clocks are up to 5 s off, and half of the worlds have journals that no outage fits
 * into. At rest all regions must hold the newest version of each key, and no tombstone.
 */
export function runRegionWorld(seed: number, host: Host): Promise<RegionRunReport> {
  return new RegionRun(seed, host).run();
}

class RegionRun {
  readonly #seed: number;
  readonly #random: SimRandom;
  readonly #regions: RegionWorlds;
  readonly #progress: Progress;
  readonly #ledger: WriteLedger;
  readonly #clients: RegionClients;
  readonly #buggify: SimBuggify;
  readonly #hasSmallJournals: boolean;
  /** How often operators have done each thing. */
  readonly #deeds = new Map<string, number>();
  readonly #events: string[] = [];
  /** The change of members that is in progress. */
  #change: Promise<void> | undefined;
  #local: readonly LocalFaults[] = [];
  #losses = 0;
  #setBacks = 0;

  constructor(seed: number, host: Host) {
    const random = new SimRandom(seed, 'run of regions');
    this.#hasSmallJournals = random.once(2);
    this.#buggify = new SimBuggify(new SimRandom(seed, 'buggify'), random.once(2) ? [] : undefined);
    this.#buggify.isOn = false;
    const buggify = this.#buggify.ask;
    const thresholds = {
      replicaRoundMs: random.pick([600, 2_000]),
      ...(this.#hasSmallJournals && { journalBytes: 1_500, journalBytesMin: 1_500 }),
    };
    const large = random.pick(REGIONS);
    const skewMs = random.pick([0, 300, SKEW_MS_MAX]);
    const offsets = new Map(
      REGIONS.map((name) => [name, Math.round(random.between(-skewMs, skewMs))]),
    );
    const optionsOf = (name: (typeof REGIONS)[number]): Partial<WorldOptions> => ({
      nodes: name === large ? 3 : 1,
      groups: 2,
      thresholds,
      buggify,
      replaceAfterMs: REPLACE_AFTER_MS,
      wallErrorMs: offsets.get(name) ?? 0,
      onHappening: ({ what }) => this.#note(`${name}: ${what}`),
    });
    const options = REGIONS.map((name) => [name, optionsOf(name)] as const);
    this.#seed = seed;
    this.#random = random;
    this.#regions = new RegionWorlds({ seed, host }, Object.fromEntries(options));
    this.#progress = new Progress(this.#regions.time, [...this.#regions.worlds.values()]);
    this.#ledger = new WriteLedger(offsets);
    this.#clients = new RegionClients(
      this.#regions,
      this.#ledger,
      new SimRandom(seed, 'clients of regions'),
    );
    this.#note(
      `clocks ${[...offsets.values()].join(', ')}; ${large} has three nodes; ${JSON.stringify(thresholds)}`,
    );
  }

  async run(): Promise<RegionRunReport> {
    const { time, worlds, errors } = this.#regions;
    const faults = await this.#play().catch((error: unknown) => [textOf(error)]);
    const exits = this.#local.flatMap((local) => local.unexpectedExits());
    const notices = [...worlds.values()].flatMap(({ allMachines }) =>
      allMachines.flatMap((machine) => machine.notices),
    );
    const occurred = new Map([...this.#progress.counts, ...this.#deeds]);
    for (const [kind, count] of this.#local.flatMap(({ counts }) => [...counts]))
      occurred.set(`fault: ${kind}`, (occurred.get(`fault: ${kind}`) ?? 0) + count);
    return {
      faults: [...errors.map(textOf), ...exits, ...faults],
      events: this.#events,
      writes: this.#ledger.acknowledged,
      gaps: notices.filter((text) => text.includes('the journal has lost changes')).length,
      losses: this.#losses,
      setBacks: this.#setBacks,
      occurred,
      simulatedMs: time.now,
    };
  }

  /** Resolves with the faults that were found, in words. */
  async #play(): Promise<string[]> {
    const regions = this.#regions;
    const { time } = regions;
    await regions.start();
    await time.settle(this.#createTable(), REST_MS_MAX);
    this.#clients.start();
    await time.pass(1_000);
    // In the other worlds, the first replicas are added under faults.
    if (!this.#random.once(3))
      for (const region of REGIONS.slice(1))
        await time.settle(this.#add(REGIONS[0], region), REST_MS_MAX);
    this.#buggify.isOn = true;
    this.#local = REGIONS.map((name) => new LocalFaults(regions.world(name), this.#seed, name));
    regions.mishapOnceIn = this.#random.pick([0, 5, 30]);
    regions.bytesPerSecond = this.#random.pick([Number.POSITIVE_INFINITY, 30_000, 6_000]);
    this.#count(`lines had ${regions.bytesPerSecond} bytes a second`);
    for (
      const end = time.now + FAULTY_MS;
      time.now < end;
      await time.pass(this.#random.between(0, 1_500))
    )
      this.#disturb();
    await time.settle(this.#heal(), REST_MS_MAX);
    const faults = [...(await this.#progress.overdue()), ...(await this.#comeToRest())];
    return faults.length > 0
      ? faults
      : expiredEarly(regions, [...this.#clients.regions], this.#random);
  }

  /** Ends all faults. A change of members that is in progress may still cut its region off. */
  async #heal(): Promise<void> {
    this.#note('all is healed');
    this.#regions.mishapOnceIn = 0;
    this.#regions.bytesPerSecond = Number.POSITIVE_INFINITY;
    this.#buggify.isOn = false;
    for (const local of this.#local) local.heal();
    await this.#until(() => {
      this.#regions.heal();
      return !this.#change;
    });
  }

  async #createTable(): Promise<void> {
    const [first] = REGIONS;
    const keyOf = (AttributeName: string) => [{ AttributeName, KeyType: 'HASH' }];
    await this.#regions.call(first, 'CreateTable', {
      TableName: TABLE,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: ['pk', 'kind'].map((AttributeName) => ({
        AttributeName,
        AttributeType: 'S',
      })),
      KeySchema: keyOf('pk'),
      GlobalSecondaryIndexes: [
        { IndexName: 'by-kind', KeySchema: keyOf('kind'), Projection: { ProjectionType: 'ALL' } },
      ],
      VectorIndexes: [
        {
          IndexName: 'by-shape',
          VectorAttribute: { AttributeName: 'shape' },
          Dimensions: 2,
          DistanceFunction: 'EUCLIDEAN',
          Projection: { ProjectionType: 'ALL' },
        },
      ],
    });
    await this.#until(() => this.#tableIn(first)?.status === 'ACTIVE');
    await this.#regions.call(first, 'UpdateTimeToLive', {
      TableName: TABLE,
      TimeToLiveSpecification: { Enabled: true, AttributeName: 'due' },
    });
    this.#clients.regions.add(first);
  }

  #disturb(): void {
    const random = this.#random;
    const regions = this.#regions;
    const [region, other] = [random.pick(REGIONS), random.pick(REGIONS)];
    const members = [...this.#clients.regions];
    const absent = REGIONS.find((name) => !members.includes(name));
    if (absent && !this.#change) this.#begin(this.#addBeside(random.pick(members), absent));
    const kind = random.pick([
      'cut',
      'cut',
      'isolate',
      'heal',
      'heal',
      'heal',
      'reshard',
      'reshard',
      'lose',
      'set back',
      'delete',
      'delete',
    ] as const);
    if (kind === 'cut') regions.cut(region, other);
    else if (kind === 'isolate') regions.isolate(region);
    else if (kind === 'heal') regions.heal();
    else if (kind === 'reshard') this.#reshard(regions.world(region));
    else if (absent || this.#change) return;
    else if (kind === 'delete')
      this.#begin(
        this.#deleteWithBacklog([...new Set(random.once(3) ? [region, other] : [region])]),
      );
    else if (kind === 'set back') this.#begin(this.#setBack(region));
    else if (region !== other) this.#begin(this.#lose(region, other));
    else return;
    this.#note(`${kind} ${region}${kind === 'cut' ? ` to ${other}` : ''}`);
  }

  #reshard(world: World): void {
    const random = this.#random;

    const shards = tableIn(world, TABLE)?.shards ?? [];
    if (shards.length === 0) return;
    const at = random.below(shards.length);
    const [shard, next] = [shards[at]?.id ?? 0, shards[at + 1]?.id ?? 0];
    const command = random.pick<ControllerCommand>([
      { kind: 'move-shard', shard, to: 3 - (shards[at]?.group ?? 1) },
      { kind: 'split-shard', shard },
      { kind: 'merge-shards', shard, next },
    ]);
    this.#command(world, command);
  }

  #command(world: World, command: ControllerCommand): void {
    const { node, process } = this.#random.pick(world.machines);
    if (!node || !process) return;
    const controller = new ControllerClient(new ClusterClient(node, process.clock, this.#random));
    process.schedule('io', 0, () => void controller.command(command));
  }

  #begin(change: Promise<void>): void {
    this.#change = change.then(() => {
      this.#change = undefined;
    });
  }

  async #add(via: string, region: string): Promise<void> {
    this.#note(`${via} adds ${region}`);
    const isThere = () => this.#tableIn(region)?.status === 'ACTIVE';
    await this.#repeat(
      via,
      'UpdateTable',
      { ReplicaUpdates: [{ Create: { RegionName: region } }] },
      isThere,
    );
    this.#clients.regions.add(region);
    this.#note(`${region} is active`);
  }

  /** Sometimes the operator deletes the source as soon as it knows of the new replica. */
  async #addBeside(via: string, region: string): Promise<void> {
    let isAdded = false;
    const added = this.#add(via, region).then(() => {
      isAdded = true;
    });
    const isCopying = () =>
      this.#tableIn(via)?.replication?.members.some(
        ({ uuid, state }) => state === 'creating' && uuid === this.#tableIn(region)?.uuid,
      ) ?? false;
    if (this.#random.once(3)) await this.#until(() => isAdded || isCopying());
    if (isCopying()) {
      this.#count('a source was deleted during a first copy');
      await this.#delete(via);
    }
    await added;
  }

  /** Clients go on writing. The ledger forgives the loss of a write only if the operator abandons its replica (U9). */
  async #deleteWithBacklog(names: readonly string[]): Promise<void> {
    for (const name of names) this.#regions.cut(name, this.#random.pick(REGIONS));
    await this.#pause(this.#random.between(0, 2_000));
    this.#count(names.length > 1 ? 'two replicas were deleted at once' : 'a replica was deleted');
    const deleted = Promise.all(names.map((name) => this.#delete(name)));
    const [abandoned] = names.length === 1 && this.#random.once(4) ? names : [];
    if (abandoned) {
      await this.#pause(1_000);
      this.#count('a backlog was abandoned');
      this.#command(this.#regions.world(abandoned), {
        kind: 'abandon-replica',
        request: `${this.#regions.time.now}`,
        table: TABLE,
      });
    }
    await deleted;
    if (abandoned) this.#ledger.lose(abandoned);
  }

  async #delete(region: string): Promise<void> {
    const world = this.#regions.world(region);
    await this.#repeat(region, 'DeleteTable', {}, () => world.isReady && !this.#tableIn(region));
    this.#clients.regions.delete(region);
    this.#note(`${region} is deleted`);
  }

  #count(what: string): void {
    this.#deeds.set(what, (this.#deeds.get(what) ?? 0) + 1);
    this.#note(what);
  }

  /**
   * The region reaches only one of the others for a while. It is removed while it is unreachable, and its table is deleted when it has
   * found out.
   */
  async #lose(region: string, via: string): Promise<void> {
    let uuid: string | undefined;
    const isPeerOf = (name: string) =>
      this.#tableIn(name)?.replication?.peers.some((peer) => peer.uuid === uuid) ?? true;
    // A node that has just restarted may still have the map of the region's previous replica.
    await this.#until(() => {
      uuid = this.#tableIn(region)?.uuid;
      return uuid !== undefined && REGIONS.every((name) => name === region || isPeerOf(name));
    });
    this.#regions.cut(region, via);
    await this.#pause(this.#random.between(0, 4_000));
    this.#clients.regions.delete(region);
    this.#ledger.lose(region);
    this.#regions.isolate(region);
    await this.#repeat(
      via,
      'UpdateTable',
      { ReplicaUpdates: [{ Delete: { RegionName: region } }] },
      () => !isPeerOf(via),
    );
    this.#losses += 1;
    this.#note(`${via} has removed ${region}`);
    await this.#delete(region);
  }

  /** A region of one node returns to a copy of its disk, which is so recent that no report shows it. */
  async #setBack(region: string): Promise<void> {
    const world = this.#regions.world(region);
    const [machine, ...others] = world.machines;
    const reported = () => {
      const { complete, members } = this.#tableIn(region)?.replication ?? {};
      return machine?.node && members && JSON.stringify([complete, members]);
    };
    const [before, copiedAt] = [reported(), world.time.now];
    if (!machine || others.length > 0 || !before) return;
    const copy = machine.backup();
    await this.#pause(this.#random.between(0, 1_500));
    if (reported() !== before) return;
    machine.kill();
    machine.restore(copy);
    world.checks.reset();
    this.#ledger.lose(region, copiedAt);
    this.#setBacks += 1;
    this.#note(`${region} is set back by ${Math.round(world.time.now - copiedAt)} ms`);
    world.launch();
  }

  async #comeToRest(): Promise<string[]> {
    const regions = this.#regions;
    const { time, worlds } = regions;
    const isSettled = () => this.#local.every((local) => local.isSettled);
    const stopped = this.#clients.stop();
    const unsettled = () => {
      const members = [...this.#clients.regions];
      const isWhole = (name: string) =>
        this.#tableIn(name)?.replication?.peers.length === members.length - 1;
      return members.flatMap((name) =>
        [
          ...unsettledReplica(regions.world(name), TABLE),
          ...(isWhole(name) ? [] : ['the members differ']),
        ].map((text) => `${name}: ${text}`),
      );
    };
    const rest = async () => {
      await stopped;
      await this.#until(isSettled);
      for (const local of this.#local) local.repair();
      await this.#until(isSettled);
      await this.#pause(1000 * LIFE_SECONDS_MAX + SKEW_MS_MAX);
      await this.#until(() => unsettled().length === 0 && !this.#hasDueItems());
      regions.deliverDoubled();
      await this.#pause(1_000);
      await this.#until(() => unsettled().length === 0 && isSettled());
    };
    let isAtRest = false;
    void rest().then(() => {
      isAtRest = true;
    });
    if (!(await time.runUntil(() => isAtRest, REST_MS_MAX)))
      return [
        `no rest: ${[...unsettled(), ...REGIONS.map((name) => JSON.stringify(this.#tableIn(name)?.replication))].join(', ')}`,
      ];
    const members = new Map([...worlds].filter(([name]) => this.#clients.regions.has(name)));
    const [items = []] = Array.from(members.values(), itemsIn);
    return [
      ...unlikeReplicas(members, TABLE),
      ...[...members.values()].flatMap((world) => [
        ...unlikeTheirTables(world),
        ...differences(world),
        ...miscounted(world),
      ]),
      ...(
        await time.settle(
          Promise.all(
            [...members.keys()].flatMap((name) => [
              this.#unlikeItsStream(name),
              this.#unlikeItsSearch(name),
            ]),
          ),
          REST_MS_MAX,
        )
      ).flat(),
      ...this.#ledger.faults(new Map(items.map(({ pk, v }) => [pk.S, v.S]))),
    ];
  }

  /** Each region has a stream of its own, with the changes of all regions. */
  async #unlikeItsStream(region: string): Promise<readonly string[]> {
    const ask = async (operation: string, input: object) => {
      const { error, body } = await this.#regions.call(region, operation, input);
      return error ?? body;
    };
    const { body } = await this.#regions.call<{ Table?: { LatestStreamArn?: string } }>(
      region,
      'DescribeTable',
      { TableName: TABLE },
    );
    const arn = body.Table?.LatestStreamArn;
    if (this.#hasSmallJournals || arn === undefined) return [];
    const rebuilt = new RebuiltTable(['pk']);
    const follower = new StreamFollower(arn, (record) => rebuilt.take(record));
    // A shard is read after its parent, and a table has split and moved at most this many times.
    for (let rounds = 0; rounds < STREAM_ROUNDS; rounds++) await follower.round(ask);
    return [...rebuilt.faults, ...rebuilt.differences(itemsIn(this.#regions.world(region)))].map(
      (text) => `${region}: ${text}`,
    );
  }

  /** A search of the vector index must find the region's items, as many as it may return. */
  async #unlikeItsSearch(region: string): Promise<readonly string[]> {
    const { error, body } = await this.#regions.call<{ SearchResults?: { Item: Item }[] }>(
      region,
      'SearchVectors',
      {
        TableName: TABLE,
        IndexName: 'by-shape',
        SearchVector: [{ N: '0' }, { N: '0' }],
        TopK: HITS_MAX,
      },
    );
    const nameOf = ({ pk, v }: Item) => `${pk.S}=${v.S}`;
    const items = itemsIn(this.#regions.world(region)).map(nameOf);
    const found = (body.SearchResults ?? []).map(({ Item }) => nameOf(Item));
    const right = new Set(found.filter((one) => items.includes(one))).size;
    return !error && right === found.length && right === Math.min(items.length, HITS_MAX)
      ? []
      : [`${region}: a search gives ${error ?? found} for the items ${items}`];
  }

  #hasDueItems(): boolean {
    return [...this.#clients.regions].some((name) =>
      itemsIn(this.#regions.world(name)).some((item) => 'due' in item),
    );
  }

  /** Any call may fail, or may have taken effect although it has failed. */
  async #repeat(
    region: string,
    operation: string,
    input: object,
    isDone: () => boolean,
  ): Promise<void> {
    while (!isDone()) {
      await this.#regions.call(region, operation, { TableName: TABLE, ...input });
      await this.#pause(300);
    }
  }

  async #until(condition: () => boolean): Promise<void> {
    while (!condition()) await this.#pause(200);
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#regions.time.after(ms, resolve));
  }

  #tableIn(region: string) {
    return tableIn(this.#regions.world(region), TABLE);
  }

  #note(text: string): void {
    this.#events.push(`${Math.round(this.#regions.time.now)} ms: ${text}`);
  }
}

function itemsIn(world: World): readonly Item[] {
  return (versionsIn(world, TABLE) ?? []).flatMap(({ item }) =>
    item ? JSON.parse(utf8Text(itemJson(item))) : [],
  );
}
