import {
  type ApiContext,
  type ApiRequest,
  type ApiResponse,
  handle,
} from '../../api/dynamodb/index.ts';
import {
  DEFAULT_ARN_SCOPE,
  LapsedAllows,
  REGION,
  trustedProviders,
} from '../../api/policy/index.ts';
import { PUBLISHED_TABLES } from '../../base/monitor/index.ts';
import { type Regions, wait } from '../../base/ports/index.ts';
import { BackupAdministration, type Backups } from '../../cluster/backups/index.ts';
import { type Node, readIdentity, SEES_ALL } from '../../cluster/node/index.ts';
import {
  CatchUpCheck,
  deleteTablesAndHistory,
  IndexCheck,
  openService,
  type Service,
} from '../../cluster/service/index.ts';
import {
  availableResources,
  nodeClock,
  nodeNetwork,
  nodeRandom,
  processorMs,
} from '../../platform/system/index.ts';
import { nodeWorkers } from '../../platform/workers/index.ts';
import type { Send } from '../../tools/client/index.ts';
import { KeyRequirement } from '../auth/index.ts';
import {
  type Administration,
  type Audit,
  type Authentication,
  auditMetrics,
  certificateMetrics,
  type Direct,
  Health,
  HttpCounters,
  type Metric,
  nodeMetrics,
  ownMetrics,
} from '../http/index.ts';
import { advertisedAddress, behindAdvertised, warnOfUncertifiedHost } from './advertised.ts';
import { type Stores, storesOf } from './backup-store.ts';
import { checkAddresses, checkClusterOptions, connectionsMax } from './checks.ts';
import { sampleHistory } from './history-sampler.ts';
import { HostWatch } from './host-watch.ts';
import { startListeners } from './listeners.ts';
import type { ServerOptions } from './options.ts';
import { boundLoopback, isSameAddress } from './own-address.ts';
import { PeerConnections } from './peer-regions.ts';
import { profileOf } from './profile.ts';
import { loadProtection, type Protection } from './protection.ts';
import { openStorage, type Storage } from './storage.ts';
import type { ServerTls } from './tls.ts';
import { tokenServiceOf } from './tokens.ts';
import { watchTriggers } from './trigger-watch.ts';
import type { UsageRecords } from './usage.ts';

/** The state of a node as far as it decides which process of a host gets connections, and how the host stops. */
export interface ServerState {
  /** Whether the node belongs to a cluster and knows its map. */
  readonly hasMap: boolean;
  readonly isReady: boolean;
  /** Whether a load balancer has lately asked for its health. */
  readonly isWatched: boolean;
  /** On a host with several processes: what keeps its replicas from having caught up (O9). */
  readonly lag: string | undefined;
}

export interface Server {
  /** The address of the DynamoDB API. */
  readonly http: string;
  readonly node: Node;
  readonly backups: Backups;
  readonly catchUp: Service['jobs']['catchUp'];
  readonly globalTables: Service['globalTables'];
  /** Handles a request of the API from this process, which is neither authenticated nor throttled. */
  handle(request: ApiRequest): Promise<ApiResponse>;
  /** The same for a client, with bodies as text. */
  readonly send: Send;
  /** See `HttpServer`. */
  readonly direct: Direct;
  /** See `deleteTablesAndHistory` in service/. */
  forgetPast(deleteTables: () => Promise<void>): Promise<void>;
  /**
   * Hands leadership to other nodes and keeps serving until load balancers know that the node is stopping. Then it completes the
   * requests in flight, and makes everything durable. `isWatched` says that load balancers have asked another process of the host.
   */
  stop(isWatched?: boolean): Promise<void>;
  state(): ServerState;
  metrics(): readonly Metric[];
  /** Reads the files of TLS and of the peers at once. Unusable files cause a warning and change nothing. */
  reloadTls(): Promise<void>;
}

const NO_MASTER_KEY = 'its cluster requires access keys: restart it with --auth and --master-key';

/** Connections are drained in this part of the stop delay. The rest is for those that send a request only now and then. */
const DRAIN_PART = 0.6;

/** Closes one thing that was opened. */
type Close = () => Promise<void> | void;

/** Rejects with `StartError` if the options or the data directory are unusable. Then nothing on the disk was changed. */
export async function startServer(options: ServerOptions): Promise<Server> {
  await checkClusterOptions(options);
  const connections = connectionsMax(options);
  const { http, peer, processHttp, admin, shared } = options;
  await checkAddresses(shared ? [peer, processHttp] : [http, peer, processHttp, admin]);
  const protection = await loadProtection(options);
  const { masterKey, keySets, tls } = protection;
  const stores = await storesOf(options, masterKey);
  const storage = await openStorage(options);
  // In the order in which they were opened. They are closed in the opposite order, also if the rest
  // of the start fails.
  const opened: Close[] = [async () => storage.lock?.release()];
  let isHostWatched = false;
  const stop = async (isWatched = false) => {
    isHostWatched = isWatched;
    for (const close of opened.reverse()) await close();
  };
  try {
    const audit =
      options.audit && (await (await import('./audit.ts')).openAudit(options.audit, options));
    if (audit) opened.push(audit.close);
    for (const keySet of keySets ?? []) opened.push(keySet.watch());
    if (tls) opened.push(tls.watch());
    if (tls) warnOfUncertifiedHost(tls, options);
    const peers = options.peers?.length
      ? new PeerConnections(options.arnScope?.region ?? REGION, options.peers, options)
      : undefined;
    opened.push(() => peers?.close());
    const regions = peers && (options.wrapRegions?.(peers) ?? peers);
    const hasCallers = (masterKey ?? options.localKeys) !== undefined;
    const isNew = hasCallers && (await readIdentity(storage.disk)) === undefined;
    let usage: UsageRecords | undefined;
    opened.push(() => usage?.close());
    const service = await openOn(storage, options, opened, protection, { ...stores, regions });
    opened.push(async () => service.jobs.close());
    opened.push(() => service.node.stop());
    const { node } = service;
    if (hasCallers)
      usage = await (await import('./usage.ts')).openUsage(node, storage.disk, isNew, options.warn);
    if (masterKey) opened.push(masterKey.watch());
    const surroundings = {
      backups: service.backups,
      nodes: async () => (await node.status({ limit: 0 }, SEES_ALL)).nodes,
    };
    const signatures =
      masterKey &&
      (await import('./authentication.ts')).createAuthentication(
        masterKey,
        service.client,
        surroundings,
        options,
      );
    const requirement = new KeyRequirement(node, service.client, options.auth ?? false);
    const { authenticator } = signatures ?? options.localKeys ?? {};
    const authentication: Authentication = {
      authenticator,
      tokens: authenticator && tokenServiceOf(authenticator, keySets, signatures?.timeOfDay),
      checks: options.localKeys?.checks,
      get isRequired() {
        return requirement.isRequired;
      },
      // A local cluster has no node with `--auth`, and its tests control all timers.
      settled: options.tests ? undefined : () => requirement.settled(),
    };
    const keyTrouble = () => (signatures ? signatures.trouble() : NO_MASTER_KEY);
    const trouble = () =>
      node.lostDirectory ??
      node.waiting ??
      options.notReady?.() ??
      (requirement.isRequired ? keyTrouble() : undefined) ??
      node.sickness;
    const catchUpCheck = new CatchUpCheck(node, service.client, options.notice);
    const lag = () => catchUpCheck.obstacle();
    const health = new Health(() => node.isReady, trouble, shared?.lag ?? lag);
    const administration = {
      ...administrationOf(service, options, tls, audit),
      keys: signatures?.keys,
      reports: shared?.reports,
    };
    node.monitor.tables.publishedMax = options.tableMetrics ?? PUBLISHED_TABLES;
    const counters = new HttpCounters(node.monitor.tables);
    node.monitor.admissionRefusals = () => counters.overloadRefusals;
    node.monitor.profile = async () => profileOf(options, ownMetrics({ administration, counters }));
    opened.push(sampleHistory(node, counters));
    const onUsage: ApiContext['onUsage'] = (caller, used) => {
      for (const one of used) node.monitor.tables.used(one);
      if (!caller) return;
      counters.callers.used(caller, used, nodeClock.monotonic());
      usage?.add(caller, used);
    };
    const context = {
      database: service.router,
      backups: service.backups,
      globalTables: service.globalTables,
      address: advertisedAddress(options, options.http),
      arnScope: options.arnScope,
    };
    const send: Send = async (target, text, invocationId) => {
      const request = { target, body: Buffer.from(text), invocationId };
      const { status, body } = await handle(request, context);
      return { status, text: Buffer.from(body).toString() };
    };
    opened.push(watchTriggers(node, send));
    const parts = { administration, health, counters, connections, tls, authentication, audit };
    const listeners = await startListeners(options, service, {
      ...parts,
      onUsage,
      timeOfDay: signatures?.timeOfDay,
      forwarders: peers?.forwarders,
    });
    opened.push(async () => {
      await Promise.all(listeners.map((listener) => listener.close()));
      await shared?.drained();
    });
    opened.push(async () => {
      health.leave();
      const delayMs = health.isWatched || isHostWatched ? (options.stopDelayMs ?? 0) : 0;
      // Without a load balancer, clients would only connect to this node again, and a connection
      // that is being made when the listener closes is reset.
      if (delayMs > 0) for (const listener of listeners) listener.leave(DRAIN_PART * delayMs);
      await Promise.all([node.handOver(), wait(nodeClock, delayMs)]);
    });
    return {
      http: options.http,
      node,
      backups: service.backups,
      catchUp: service.jobs.catchUp,
      globalTables: service.globalTables,
      handle: (request) => handle(request, context),
      send,
      direct: listeners[0].direct,
      forgetPast: (deleteTables) => deleteTablesAndHistory(service.backups, deleteTables),
      stop,
      state: () => ({
        hasMap: node.map.number > 0,
        isReady: health.obstacle() === undefined,
        isWatched: health.isWatched,
        lag: shared && lag(),
      }),
      metrics: () => ownMetrics({ administration, counters }),
      reloadTls: async () => {
        peers?.reload();
        await tls?.reload();
      },
    };
  } catch (error) {
    await stop().catch(() => {});
    throw error;
  }
}

async function openOn(
  storage: Storage,
  options: ServerOptions,
  opened: Close[],
  { tls, vitals }: Protection,
  stores: Stores & { readonly regions: Regions | undefined },
): Promise<Service> {
  const host = new HostWatch(options.directory);
  opened.push(async () => host.stop());
  await host.start();
  const network = behindAdvertised(tls?.network ?? nodeNetwork, options);
  const { tests } = options;
  const ports = {
    testSettings: tests && (() => tests.settings),
    clock: options.wrapClock?.(nodeClock) ?? nodeClock,
    random: nodeRandom,
    processorMs,
    network: options.wrapNetwork?.(network) ?? network,
    disk: storage.disk,
    ...stores,
    workers: nodeWorkers,
    host: () => ({ ...host.vitals, ...vitals() }),
    openEngine: async () => {
      const engine = await storage.openEngine();
      opened.push(() => engine.close());
      return options.wrapEngine?.(engine) ?? engine;
    },
  };
  return openService(ports, {
    ...options,
    http: advertisedAddress(options, options.http),
    peer: advertisedAddress(options, options.peer),
    processHttp: options.processHttp && advertisedAddress(options, options.processHttp),
    boundLoopback: await boundLoopback(options),
    isSameAddress,
    processes: options.shared?.processes,
    engineFile: storage.engineFile,
    directoryMarks: storage.directoryMarks,
    cores: availableResources().cores,
    limits: { ...storage.limits, ...options.limits },
  });
}

/** The node's administration as http/ calls it. */
function administrationOf(
  { node, client, backups, administration }: Service,
  { hasPlainVolumes, arnScope = DEFAULT_ARN_SCOPE }: ServerOptions,
  tls: ServerTls | undefined,
  audit: Audit | undefined,
): Administration {
  const lapsed = new LapsedAllows(arnScope);
  return {
    status: async (page, mayScan) => ({
      ...(await node.status(page, mayScan)),
      lapsedAllows: node.map.requiresKeys && lapsed.in(node.map),
      trustedProviders: node.map.keys && trustedProviders(node.map.keys),
    }),
    diagnostics: node.diagnostics,
    compactor: node.compactor,
    history: (ms, table) => node.history(ms, table),
    metrics: () => [
      ...nodeMetrics(node),
      ...(audit ? auditMetrics(audit.log) : []),
      ...certificateMetrics(tls?.certificates() ?? []),
    ],
    indexes: new IndexCheck(node, client),
    backups: new BackupAdministration(
      backups,
      () => node.monitor.host().access?.masterKeys ?? [],
      hasPlainVolumes,
    ),
    command: (command) =>
      command.kind === 'forget-nodes'
        ? administration.forgetNodes(command.nodes, command)
        : administration.request(command),
  };
}
