import { BackgroundBudget, budgetsOf } from '../../base/budgets/index.ts';
import { eventText, type HostVitals, Monitor, type NodeEvent } from '../../base/monitor/index.ts';
import type { BackupStore, Regions, TestSettings, Workers } from '../../base/ports/index.ts';
import { assertDeadlineOrder } from '../../base/timing/index.ts';
import type { Engine } from '../../storage/engine/index.ts';
import { Backups, type TransferPorts } from '../backups/index.ts';
import { type JobOptions, type Jobs, startJobs } from '../jobs/index.ts';
import { Node, type NodeStartOptions, openIdentity } from '../node/index.ts';
import { GlobalTables, RegionLinks, RegionReceiver } from '../regions/index.ts';
import { CallRegistry, ClusterClient, ControllerClient, Fence, Router } from '../router/index.ts';
import { Administration } from './administration.ts';

export interface ServicePorts
  extends Pick<
    NodeStartOptions,
    'clock' | 'random' | 'network' | 'disk' | 'buggify' | 'processorMs'
  > {
  /** Called after the data directory was checked, because opening an engine changes files. */
  readonly openEngine: () => Promise<Engine>;
  readonly host?: () => HostVitals;
  /** Undefined if the node has none. */
  readonly store?: BackupStore | undefined;
  readonly transfers?: TransferPorts | undefined;
  /** Undefined if the node has no peers in other regions. */
  readonly regions?: Regions | undefined;
  /** Undefined: all work runs on the event loop. */
  readonly workers?: Workers | undefined;
  readonly testSettings?: (() => TestSettings) | undefined;
}

export interface ServiceOptions
  extends Omit<
      NodeStartOptions,
      'identity' | 'engine' | 'monitor' | 'background' | keyof ServicePorts
    >,
    JobOptions {
  /** The name of the node. */
  readonly name: string;
  /** The number of shards with which a table begins that this node creates with a stream. By default, the controller chooses it. */
  readonly streamShards?: number | undefined;
  /** Set unless the operator has declared the volumes encrypted. No table then gets an SSESpecification. Local clusters leave it out. */
  readonly hasPlainVolumes?: boolean | undefined;
  /** Writes the log line of an event. By default, its text goes to `warn` or `notice`. */
  readonly logEvent?: ((event: NodeEvent) => void) | undefined;
}

export interface Service {
  readonly node: Node;
  readonly client: ClusterClient;
  readonly router: Router;
  readonly backups: Backups;
  readonly globalTables: GlobalTables;
  readonly receiver: RegionReceiver;
  readonly administration: Administration;
  readonly jobs: Jobs;
  readonly calls: CallRegistry;
  /** Local clusters have no fence (S9), since tests have breakpoints. */
  readonly fence: Fence | undefined;
}

/**
 * Assembles a node and starts it. Rejects with `StartError` if the options or the data directory are unusable. In that case the
 * engine may already be open.
 */
export async function openService(
  { openEngine, host, store, transfers, regions, workers, testSettings, ...ports }: ServicePorts,
  { name, streamShards, hasPlainVolumes, logEvent, ...options }: ServiceOptions,
): Promise<Service> {
  assertDeadlineOrder();
  const { clock, random, disk, buggify } = ports;
  const isLocal = testSettings !== undefined;
  const identity = await openIdentity(disk, random, name, options.maxLevel);
  const background = new BackgroundBudget(clock);
  const engine = await openEngine();
  const { notice, warn = notice } = options;
  const monitor = new Monitor(
    clock,
    () => ({ ...host?.(), engine: engine.usage, scrub: engine.scrub }),
    logEvent ?? ((event) => (event.level === 'warning' ? warn : notice)(eventText(event))),
  );
  const node = await Node.start({
    ...options,
    ...ports,
    identity,
    engine,
    monitor,
    background,
    testSettings,
  });
  const client = new ClusterClient(node, clock, random, buggify, {
    backoffBytes: budgetsOf(options.memoryLimit).backoff,
    refusals: monitor.refusals,
    tests: testSettings,
  });
  const controller = new ControllerClient(client);
  const backups = new Backups(client, store, options.thresholds?.splitBytes, transfers);
  const links = new RegionLinks(client, regions);
  const fence = isLocal ? undefined : startFence(node, client);
  node.continuity.fence = fence;
  const jobs = startJobs(node, client, backups, links, { workers, isLocal }, options);
  const indexReads = options.waitForIndexes ? monitor.indexReads : undefined;
  const router = new Router(client, monitor, indexReads, streamShards);
  monitor.sendWindows = links.windows;
  monitor.searchLimit = () => router.searches.limit;
  const globalTables = new GlobalTables(client, links, router.catalogue);
  return {
    jobs,
    calls: new CallRegistry(client),
    fence,
    node,
    client,
    backups,
    router,
    globalTables,
    receiver: new RegionReceiver(client, links, globalTables, streamShards, hasPlainVolumes),
    administration: new Administration(node, controller, random),
  };
}

function startFence(node: Node, { time, clock }: ClusterClient): Fence {
  const fence = new Fence(() => time.now());
  fence.poll(clock, () => node.isStopped);
  fence.onRaised((missedMs) => {
    node.monitor.fences++;
    node.monitor.events.record(
      'node-frozen',
      `this node has missed ${Math.round(missedMs / 1000)} s: it closes all connections of clients, and drops their requests`,
    );
  });
  node.clusterClock.onMissed = (missedMs) => {
    time.compare(0, missedMs);
    fence.check();
  };
  return fence;
}
