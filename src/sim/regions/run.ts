import { differences, miscounted } from '../check/contents.ts';
import { indexDifferences } from '../check/global-indexes.ts';
import { Progress } from '../check/progress.ts';
import { increment } from '../counts.ts';
import { attributeDefinitions, indexDefinition, keySchema } from '../definitions.ts';
import { errorText } from '../faults/exits.ts';
import { SimRandom } from '../random.ts';
import { SimBuggify } from '../run/buggify.ts';
import type { Host } from '../virtual-time.ts';
import type { WorldOptions } from '../world.ts';
import { itemsIn, searchDifferences, streamDifferences } from './derived-check.ts';
import { LocalFaults, REPLACE_AFTER_MS } from './local-faults.ts';
import { deletedEachOther } from './mutual-deletion.ts';
import { LIFE_SECONDS_MAX, RegionClients, TABLE } from './region-clients.ts';
import { REGIONS, RegionOperator } from './region-operator.ts';
import { RegionWorlds } from './region-worlds.ts';
import { replicaDifferences, tableIn, unsettledReplica } from './replica-check.ts';
import { RunTimeline } from './timeline.ts';
import { WriteLedger } from './write-ledger.ts';
import { expiredEarly } from './wrong-clock.ts';

const FAULTY_MS = 20_000;
const REST_MS_MAX = 90_000;
const SKEW_MS_MAX = 5_000;

export interface RegionRunReport {
  /** Descriptions of the faults that occurred. There must be none. */
  readonly faults: readonly string[];
  /** The events of the run, with their times. */
  readonly events: readonly string[];
  readonly writes: number;
  /** The copies that began because a journal had lost records. */
  readonly gaps: number;
  /** The number of regions that were removed while they were unreachable. */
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
  readonly #timeline: RunTimeline;
  readonly #operator: RegionOperator;
  /** The change of members that is in progress. */
  #change: Promise<void> | undefined;
  #local: readonly LocalFaults[] = [];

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
      onHappening: ({ what }) => this.#timeline.note(`${name}: ${what}`),
    });
    const options = REGIONS.map((name) => [name, optionsOf(name)] as const);
    this.#seed = seed;
    this.#random = random;
    this.#regions = new RegionWorlds({ seed, host }, Object.fromEntries(options));
    this.#timeline = new RunTimeline(this.#regions.time);
    this.#progress = new Progress(this.#regions.time, [...this.#regions.worlds.values()]);
    this.#ledger = new WriteLedger(offsets);
    this.#clients = new RegionClients(
      this.#regions,
      this.#ledger,
      new SimRandom(seed, 'clients of regions'),
    );
    this.#operator = new RegionOperator({
      regions: this.#regions,
      clients: this.#clients,
      ledger: this.#ledger,
      timeline: this.#timeline,
      random,
    });
    this.#timeline.note(
      `clocks ${[...offsets.values()].join(', ')}; ${large} has three nodes; ${JSON.stringify(thresholds)}`,
    );
  }

  async run(): Promise<RegionRunReport> {
    const { time, worlds, errors } = this.#regions;
    const faults = await this.#play().catch((error: unknown) => [errorText(error)]);
    const exits = this.#local.flatMap((local) => local.unexpectedExits());
    const notices = [...worlds.values()].flatMap(({ allMachines }) =>
      allMachines.flatMap((machine) => machine.notices),
    );
    const occurred = new Map([...this.#progress.counts, ...this.#timeline.counts]);
    for (const [kind, count] of this.#local.flatMap(({ counts }) => [...counts]))
      increment(occurred, `fault: ${kind}`, count);
    return {
      faults: [...errors.map(errorText), ...exits, ...faults],
      events: this.#timeline.events,
      writes: this.#ledger.acknowledged,
      gaps: notices.filter((text) => text.includes('the journal has lost changes')).length,
      losses: this.#operator.losses,
      setBacks: this.#operator.setBacks,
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
        await time.settle(this.#operator.add(REGIONS[0], region), REST_MS_MAX);
    this.#buggify.isOn = true;
    this.#local = REGIONS.map((name) => new LocalFaults(regions.world(name), this.#seed, name));
    regions.mishapOnceIn = this.#random.pick([0, 5, 30]);
    regions.bytesPerSecond = this.#random.pick([Number.POSITIVE_INFINITY, 30_000, 6_000]);
    this.#timeline.count(`lines had ${regions.bytesPerSecond} bytes a second`);
    for (
      const end = time.now + FAULTY_MS;
      time.now < end;
      await time.pass(this.#random.between(0, 1_500))
    )
      this.#disturb();
    await time.settle(this.#heal(), REST_MS_MAX);
    const faults = [...(await this.#progress.overdue()), ...(await this.#comeToRest())];
    if (faults.length > 0) return faults;
    const members = [...this.#clients.regions];
    return this.#random.once(2)
      ? expiredEarly(regions, members, this.#random)
      : deletedEachOther(regions, TABLE, members, this.#random);
  }

  /** Ends all faults. A change of members that is in progress may still cut its region off. */
  async #heal(): Promise<void> {
    this.#timeline.note('all is healed');
    this.#regions.mishapOnceIn = 0;
    this.#regions.bytesPerSecond = Number.POSITIVE_INFINITY;
    this.#buggify.isOn = false;
    for (const local of this.#local) local.heal();
    await this.#timeline.until(() => {
      this.#regions.heal();
      return !this.#change;
    });
  }

  async #createTable(): Promise<void> {
    const [first] = REGIONS;
    await this.#regions.call(first, 'CreateTable', {
      TableName: TABLE,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: attributeDefinitions({ pk: 'S', kind: 'S' }),
      KeySchema: keySchema(['pk']),
      GlobalSecondaryIndexes: [indexDefinition('by-kind', ['kind'])],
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
    await this.#timeline.until(() => this.#tableIn(first)?.status === 'ACTIVE');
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
    if (absent && !this.#change)
      this.#begin(this.#operator.addBeside(random.pick(members), absent));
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
    else if (kind === 'reshard') this.#operator.reshard(regions.world(region));
    else if (absent || this.#change) return;
    else if (kind === 'delete')
      this.#begin(
        this.#operator.deleteWithBacklog([...new Set(random.once(3) ? [region, other] : [region])]),
      );
    else if (kind === 'set back') this.#begin(this.#operator.setBack(region));
    else if (region !== other) this.#begin(this.#operator.lose(region, other));
    else return;
    this.#timeline.note(`${kind} ${region}${kind === 'cut' ? ` to ${other}` : ''}`);
  }

  #begin(change: Promise<void>): void {
    this.#change = change.then(() => {
      this.#change = undefined;
    });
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
      await this.#timeline.until(isSettled);
      for (const local of this.#local) local.repair();
      await this.#timeline.until(isSettled);
      await this.#timeline.pause(1000 * LIFE_SECONDS_MAX + SKEW_MS_MAX);
      await this.#timeline.until(() => unsettled().length === 0 && !this.#hasDueItems());
      regions.deliverDoubled();
      await this.#timeline.pause(1_000);
      await this.#timeline.until(() => unsettled().length === 0 && isSettled());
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
      ...replicaDifferences(members, TABLE),
      ...[...members.values()].flatMap((world) => [
        ...indexDifferences(world),
        ...differences(world),
        ...miscounted(world),
      ]),
      ...(
        await time.settle(
          Promise.all(
            [...members.keys()].flatMap((name) => [
              streamDifferences(regions, name, this.#hasSmallJournals),
              searchDifferences(regions, name),
            ]),
          ),
          REST_MS_MAX,
        )
      ).flat(),
      ...this.#ledger.faults(new Map(items.map(({ pk, v }) => [pk.S, v.S]))),
    ];
  }

  #hasDueItems(): boolean {
    return [...this.#clients.regions].some((name) =>
      itemsIn(this.#regions.world(name)).some((item) => 'due' in item),
    );
  }

  #tableIn(region: string) {
    return tableIn(this.#regions.world(region), TABLE);
  }
}
