import { join } from 'node:path';
import { arnScopeForTests, checkedArnScope, REGION } from '../../api/policy/index.ts';
import type { Cluster, ClusterOptions, ClusterRegion, Replication } from '../../public-types.ts';
import type { Stack } from '../../tools/stack/index.ts';
import { createReplicas, type DeclaredTable } from '../../tools/tables/index.ts';
import { awaitTriggers, type Owner } from '../testing/index.ts';
import { all, LocalCluster, type LocalOptions } from './local-cluster.ts';
import { type LocalNode, layOut } from './local-layout.ts';
import { LocalReplication } from './local-replication.ts';
import { LocalTriggers } from './local-triggers.ts';
import { WriteOrder } from './write-order.ts';

const REGIONS_MAX = 9;
/** The timeout of `caughtUp`, to which the delays of the messages are added. */
const CATCH_UP_MS = 60_000;

/** The names of the regions, of which there is one unless `regions` is set. Throws RangeError if the options are invalid. */
export function regionNamesOf({
  regions,
  region = REGION,
  replicationDelay,
}: Pick<ClusterOptions, 'regions' | 'region' | 'replicationDelay'>): readonly string[] {
  if (regions === undefined && replicationDelay !== undefined)
    throw new RangeError('a delay of replication needs regions');
  if (regions === undefined) return [region];
  const isList = Array.isArray(regions) && regions.length >= 2 && regions.length <= REGIONS_MAX;
  if (!isList || new Set(regions).size < regions.length || regions.includes(REGION))
    throw new RangeError(
      `regions must be 2 to ${REGIONS_MAX} different names other than ${REGION}, not ${JSON.stringify(regions)}`,
    );
  for (const name of regions) checkedArnScope({ region: name ?? '' });
  if (region !== REGION && region !== regions[0])
    throw new RangeError('region must be the first of the regions');
  return regions;
}

/** What the controls of tests need of the functions of a template. */
export function ownerOf(stack: Stack): Owner {
  return { awaitTriggers: () => stack.caughtUp(), takeDiscarded: () => stack.discards.take() };
}

/** A cluster for each region, in this process. Without the option `regions`, there is one. */
export class LocalRegions {
  readonly #clusters: ReadonlyMap<string, LocalCluster>;
  readonly #replication: LocalReplication;
  readonly #tables: readonly DeclaredTable[];
  readonly #triggers = new LocalTriggers();
  readonly #options: LocalOptions;
  #hasTriggers = false;

  /** The regions take their ports one after the other. Each has a folder in `directory`. */
  static async layOut(
    count: number,
    tables: readonly DeclaredTable[],
    options: LocalOptions,
    host?: string,
  ): Promise<LocalRegions> {
    const { port, directory, regions } = options;
    const layouts = new Map<string, readonly LocalNode[]>();
    for (const [i, name] of regionNamesOf(options).entries()) {
      const own = regions && directory !== undefined ? join(directory, name) : directory;
      layouts.set(
        name,
        await layOut(count, port === undefined ? undefined : port + i * count, own, host),
      );
    }
    return new LocalRegions(layouts, tables, options);
  }

  private constructor(
    layouts: ReadonlyMap<string, readonly LocalNode[]>,
    tables: readonly DeclaredTable[],
    options: LocalOptions,
  ) {
    const { regions, directory, notice, stack } = options;
    const owner = { ...options.owner, ...(stack && ownerOf(stack)) };
    const notReady = () =>
      stack && !this.#hasTriggers ? 'the triggers are being started' : options.notReady?.();
    const replication = new LocalReplication([...layouts.keys()], options.replicationDelay);
    const order = new WriteOrder();
    const everyone = Array.from(layouts, ([region, nodes]) => ({
      region,
      endpoints: nodes.map(({ endpoint }) => endpoint),
    }));
    const clusters = Array.from(layouts, ([region, layout], i) => {
      const own = regions && {
        directory: directory === undefined ? undefined : join(directory, region),
        notice: notice && ((message: string) => notice(`${region}: ${message}`)),
        peers: everyone.filter((peer) => peer.region !== region),
        wrapRegions: replication.wrap.bind(replication),
        wrapApi: order.wrap.bind(order, region),
        replication: { ...this.#handleOfReplication(), reset: () => replication.reset() },
      };
      return [
        region,
        new LocalCluster(layout, i === 0 ? tables : [], arnScopeForTests({ ...options, region }), {
          ...options,
          ...own,
          owner,
          notReady,
        }),
      ] as const;
    });
    this.#clusters = new Map(clusters);
    this.#replication = replication;
    this.#tables = tables;
    this.#options = options;
  }

  async start(): Promise<void> {
    await this.#withReplicas(() => this.#inAll((cluster) => cluster.start()));
    const endpoints = [...this.#clusters.values()].flatMap((one) => one.handle().endpoints);
    this.#triggers.open(endpoints);
    const { stack, directory } = this.#options;
    if (!stack) return;
    await stack.start(endpoints[0] as string, directory);
    this.#triggers.add(stack);
    this.#hasTriggers = true;
  }

  async stop(): Promise<void> {
    this.#triggers.close();
    // Handlers need the cluster to end their calls.
    if (this.#options.stack) await this.#options.stack.stop();
    this.#replication.close();
    await this.#inAll((cluster) => cluster.stop());
  }

  #reset(): Promise<void> {
    return this.#triggers.reset(
      () => this.#inAll((cluster) => cluster.heal()),
      () => this.#withReplicas(() => this.#inAll((cluster) => cluster.reset())),
    );
  }

  async #awaitTriggers(): Promise<void> {
    const { stack } = this.#options;
    if (!stack) throw new Error('awaitTriggers needs the option template');
    await awaitTriggers(ownerOf(stack), true);
  }

  /** The members of the result need no `this`, so that they can be passed on, as in `afterAll(cluster.stop)`. */
  handle(): Cluster {
    const handles = Array.from(this.#clusters, ([name, cluster]): [string, ClusterRegion] => [
      name,
      cluster.handle(),
    ]);
    return {
      ...(handles[0]?.[1] as ClusterRegion),
      regions: Object.fromEntries(handles),
      replication: this.#handleOfReplication(),
      reset: () => this.#reset(),
      awaitTriggers: () => this.#awaitTriggers(),
      advanceTime: (duration) => this.#inAll((cluster) => cluster.advanceTime(duration)),
      stop: () => this.stop(),
      [Symbol.asyncDispose]: () => this.stop(),
    };
  }

  #handleOfReplication(): Replication {
    return {
      pause: (region) => this.#replication.pause(region),
      resume: (region) => this.#replication.resume(region),
      setDelay: (ms) => this.#replication.setDelay(ms),
      caughtUp: () => this.#caughtUp(),
    };
  }

  /** The tables and their replicas are made without a delay. */
  async #withReplicas(createTables: () => Promise<void>): Promise<void> {
    this.#replication.reset(0);
    await createTables();
    const apis = Array.from(this.#clusters, ([name, cluster]) => [name, cluster.api()] as const);
    await createReplicas(new Map(apis), this.#tables);
    this.#replication.reset();
  }

  async #caughtUp(): Promise<void> {
    const { paused, delayMs } = this.#replication;
    if (paused.length > 0) throw new Error(`replication is paused for ${paused.join(', ')}`);
    const msMax = CATCH_UP_MS + 4 * delayMs;
    await this.#inAll(async (cluster) => {
      if (!(await cluster.drain(msMax)))
        throw new Error(
          `the regions have not caught up within ${Math.round(msMax / 1000)} seconds`,
        );
    });
  }

  #inAll(work: (cluster: LocalCluster) => Promise<void>): Promise<void> {
    return all(Array.from(this.#clusters.values(), work));
  }
}
