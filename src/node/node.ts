import { type BackgroundBudget, budgetsOf } from '../budgets/index.ts';
import {
  type ClusterMap,
  type ControllerReply,
  type ControllerRequest,
  EMPTY_MAP,
  type GroupId,
  type NodeName,
  type NodeRecord,
  type Thresholds,
} from '../controller/index.ts';
import { damageText, openReplicaStates, type ReplicaStates } from '../engine/index.ts';
import type { Replica } from '../group/index.ts';
import type { FeatureLevel } from '../levels/index.ts';
import type { WriteAheadLog } from '../log/index.ts';
import type { Monitor } from '../monitor/index.ts';
import { NEVER, wait } from '../ports/index.ts';
import type { Message } from '../raft/index.ts';
import type { GroupReply, GroupRequest } from '../store/index.ts';
import { newestLevelOf, Peers, PROTOCOL_VERSION, type Progress } from '../wire/index.ts';
import type { ClusterClock } from './cluster/cluster-clock.ts';
import { Formation } from './cluster/formation.ts';
import { Levels } from './cluster/levels.ts';
import { Membership } from './cluster/membership.ts';
import { newestMap } from './cluster/newest-map.ts';
import { Placer } from './cluster/placer.ts';
import { watchMap } from './cluster/watch-map.ts';
import { DataService } from './data/data-service.ts';
import { journalBytesOf, ledGroups, quarantinedMembers, settledGroups } from './data/led-groups.ts';
import { giveUp } from './give-up.ts';
import { DiskSpaceMonitor } from './hosting/disk-space-monitor.ts';
import { Leaders } from './hosting/leaders.ts';
import { Replicas } from './hosting/replicas.ts';
import { Ticker } from './hosting/ticker.ts';
import { Turn } from './hosting/turn.ts';
import { Wakes } from './hosting/wakes.ts';
import { Listeners } from './listeners.ts';
import { type OpenedDirectory, openDirectory } from './opening.ts';
import { type NodeOptions, type NodeWatcher, replicaLimits, stateSizes } from './options.ts';
import { recordOf } from './own-record.ts';
import { Readiness } from './readiness.ts';
import type { ClusterRecord } from './records/identity.ts';
import { clearWrongStates, type QuarantineRecord, withoutWrong } from './records/quarantine.ts';
import type { RollbackDetector } from './records/rollback-detector.ts';
import { firstRoster, persistCluster } from './records/roster.ts';
import type { RescueHost } from './repair/forget.ts';
import { Repair } from './repair/repair.ts';
import { rescueHere } from './repair/rescue.ts';
import { replicaHost } from './replica-host.ts';
import { ControllerService } from './rpc/controller-service.ts';
import { Services } from './rpc/services.ts';
import { collectHistory } from './status/history.ts';
import { collectStatus, collectWeights, type StatusPage } from './status/reports.ts';
import type { ClusterStatus } from './status/status.ts';

const READY_POLL_MS_MAX = 10;
/** An entry and its headers must fit into half a segment of the log. Commands get a quarter. */
const COMMANDS_PER_SEGMENT = 4;
const BALANCE_TICKS = 20;
const RATE_TICKS = 50;
const CLOCK_TICKS = 10;
/** The delay of a map when a simulation makes it late, in milliseconds. */
const LATE_MAP_MS = 2_000;
const WAITING_NOTICE_TICKS = 30;

export interface NodeStartOptions extends NodeOptions {
  /** Called with the node as soon as the object exists, long before it serves, so that a simulator can watch it from the beginning. */
  readonly onCreated?: (node: Node) => void;
}

/**
 * One server: its replicas of many groups over one log, one engine and one main connection to each other node.
 *
 * It implements the interface `Cluster` of `router/`.
 */
export class Node {
  readonly self: NodeName;
  readonly diskSpace: DiskSpaceMonitor;
  readonly monitor: Monitor;
  readonly background: BackgroundBudget;
  readonly clusterClock: ClusterClock;
  watcher: NodeWatcher | undefined;
  readonly #options: NodeOptions;
  readonly #peers: Peers;
  readonly #levels: Levels;
  readonly #rollbacks: RollbackDetector;
  readonly #lineage: number;
  readonly #services: Services;
  readonly #formation: Formation;
  readonly #membership: Membership;
  readonly #log: WriteAheadLog;
  readonly #turn: Turn;
  readonly #states: ReplicaStates;
  #quarantine: readonly QuarantineRecord[];
  readonly #replicas: Replicas;
  readonly #wakes: Wakes;
  readonly #readiness: Readiness;
  readonly #data: DataService;
  readonly #controller: ControllerService;
  readonly #repair: Repair;
  readonly #listeners: Listeners;
  readonly #leaders: Leaders;
  readonly #placer: Placer;
  readonly #ticker: Ticker;
  #map: ClusterMap = EMPTY_MAP;
  #ticks = 0;
  /** Resolves when the replicas are open, if this process formed or joined the cluster. */
  #opening = Promise.resolve();
  #serving = false;
  #startedAt = 0;
  #stopping = false;
  #stopped = false;

  /** Rejects if the node cannot listen on the address for other nodes. */
  static async start(options: NodeStartOptions): Promise<Node> {
    const { engine, random, identity, limits = {} } = options;
    const sizes = stateSizes(limits, budgetsOf(options.memoryLimit));
    const states = openReplicaStates(engine, { hashSeed: random.uint32(), ...sizes });
    const opened = await openDirectory(options, states);
    const { cluster, roster, isRosterLost } = opened;
    const node = new Node(options, states, opened);
    options.onCreated?.(node);
    if (cluster) node.#replicas.know(roster, isRosterLost);
    try {
      await node.#begin(cluster !== undefined);
    } catch (error) {
      // The caller gets no node that it could stop.
      await node.#abandon().catch(() => {});
      throw error;
    }
    options.notice(`node ${identity.name} listens for nodes on ${options.peer}`);
    return node;
  }

  async #begin(isMember: boolean): Promise<void> {
    const { peer, initialCluster } = this.#options;
    await this.#peers.start(peer);
    if (isMember) {
      this.#membership.follow();
      await this.#serve();
    } else if (initialCluster.length > 0) {
      this.#peers.follow(initialCluster);
      this.#formation.formAlone();
    } else {
      this.#membership.join().catch((error) => giveUp(this.#options, error));
    }
    this.#startedAt = this.#options.clock.monotonic();
    this.#ticker.start();
  }

  private constructor(
    options: NodeOptions,
    states: ReplicaStates,
    { cluster, log, recovered, inQuarantine, lineage, rollbacks }: OpenedDirectory,
  ) {
    const { identity, clock, random, network, engine, limits = {}, buggify = NEVER } = options;
    const budgets = budgetsOf(options.memoryLimit);
    this.self = identity.name;
    this.monitor = options.monitor;
    this.background = options.background;
    this.#options = options;
    this.#log = log;
    this.#rollbacks = rollbacks;
    this.#lineage = lineage.number;
    this.#listeners = new Listeners(clock);
    this.#levels = new Levels(options, (judge) => this.#peers.dropRefused(judge));
    this.#quarantine = inQuarantine;
    this.#ticker = new Ticker(clock, random, (lateMs) => this.#onTick(lateMs));
    this.#peers = new Peers({
      self: this.self,
      clock,
      random,
      network,
      hello: () => this.#formation.hello(),
      given: options.initialCluster,
      calls: options.join ?? [],
      onQueued: () => this.#turn.arm(),
      buggify,
      handler: {
        onHello: (hello) =>
          this.#levels.judge(hello) ??
          this.#rollbacks.judge(hello) ??
          this.#formation.onHello(hello),
        onRefusal: (name, refusal) => this.#repair.faults.onRefusal(name, refusal),
        position: () => log.writes,
        newestReplica: () => this.#replicas.newest,
        onPosition: (hello, position, newest) => this.#rollbacks.note(hello, position, newest),
        onOtherProtocol: (name, version) =>
          options.notice(
            `${name} speaks version ${version} of the protocol between nodes, and this one ${PROTOCOL_VERSION}: ` +
              'they are of different builds, and do not talk to each other',
          ),
        onUp: (hello) => {
          this.#formation.onUp(hello);
          this.#repair.faults.onHello(hello);
          this.#wakes.onChange(hello.name);
        },
        onSilent: (name) => this.#wakes.onChange(name),
        onRaft: (group, message) => this.#replicas.get(group)?.step(message),
        onRequest: (from, service, payload, respond) =>
          this.#services.onRequest(from, service, payload, respond),
        onDown: (name, refused) => this.#wakes.onDown(name, refused),
      },
    });
    this.#services = new Services({
      self: this.self,
      peers: this.#peers,
      clock,
      map: () => this.#map,
      onRecord: (record) => this.#formation.onRecord(record),
      level: this.#levels.supported[1],
      recordedLevel: () => this.#levels.known,
      monitor: this.monitor,
      prepareLevel: (level) => this.#levels.prepare(level),
      fatal: (error) => giveUp(options, error),
      buggify,
    });
    this.clusterClock = this.#services.clusterClock;
    this.#formation = new Formation(
      {
        self: this.record,
        list: cluster ? [] : options.initialCluster,
        groups: options.initialGroups,
        levels: this.#levels.supported,
        progress: () => this.#progress,
        witnessed: () => this.#rollbacks.witnessed,
        random,
        roster: () => this.#replicas.roster,
        persist: (record) => persistCluster(options.disk, this.#replicas.roster, record),
        onFormed: (record) => this.#onFormed(record),
        fatal: (error) => giveUp(options, error),
        send: (name, record) => this.#services.sendRecord(name, record),
        notice: options.notice,
        refuse: options.refuse,
      },
      cluster,
    );
    this.#turn = new Turn({
      clock,
      log,
      afterApply: (replicas) => this.#afterApply(replicas),
      flushPeers: () => this.#peers.flush(),
    });
    this.#states = states;
    // A node that cannot trust its disk ends, so that it never serves damaged data. The other nodes go on (F4).
    this.#states.onDamage((replica, damage) => {
      const whose = replica === undefined ? 'all replicas of this node' : `replica ${replica}`;
      options.fatal(new Error(`the state of ${whose} is damaged: ${damageText(damage)}`));
    });
    engine.scrubPace = (bytes) => options.background.spend('deferrable', bytes);
    engine.onFailure = options.fatal;
    this.#replicas = new Replicas({
      host: replicaHost(options, {
        log,
        askForPiece: (node, piece) => this.#services.askForPiece(node, piece),
        nodeOf: (group, replica) => this.#replicas.nodeOf(group, replica),
        send: (group, message) => this.#send(group, message),
        onLeading: () => this.#onLeading(),
      }),
      schedule: (replica) => {
        this.watcher?.onReplica(replica);
        this.#wakes.add(replica);
        this.#turn.schedule(replica);
      },
      onBroken: (replica, error) => this.#repair.onBroken(replica, error),
      states: this.#states,
      recovered: withoutWrong(recovered, inQuarantine),
      quarantine: inQuarantine,
      self: this.self,
      incarnation: identity.incarnation,
      limits: replicaLimits(limits, budgets),
      machine: limits.machine,
      lineage,
      skipped: options.skippedEntries ?? [],
    });
    this.#readiness = new Readiness(this.self, clock, this.#peers, this.#replicas);
    this.#wakes = new Wakes(this.#replicas);
    this.#membership = new Membership({
      node: options,
      self: this.record,
      peers: this.#peers,
      services: this.#services,
      formation: this.#formation,
      replicas: this.#replicas,
      log,
    });
    this.diskSpace = new DiskSpaceMonitor({
      node: options,
      log,
      states,
      replicas: this.#replicas,
      peers: this.#peers,
      isStopped: () => this.#stopped,
    });
    this.#data = new DataService(
      this.#replicas,
      clock,
      buggify,
      this.diskSpace,
      budgets,
      options.background,
      () => this.clusterClock.now(),
    );
    this.#controller = new ControllerService(this.#replicas, clock);
    this.#leaders = new Leaders({
      self: this.self,
      clock,
      log,
      states: this.#states,
      replicas: this.#replicas,
      peers: this.#peers,
      nodes: () => this.#map.nodes.map(({ name }) => name),
      notice: options.notice,
      buggify,
    });
    this.#placer = new Placer({
      node: options,
      replicas: this.#replicas,
      peers: this.#peers,
      isHeard: (node) => this.#services.isHeard(node),
    });
    this.#repair = new Repair({
      node: options,
      self: this.self,
      rollbacks,
      peers: this.#peers,
      formation: this.#formation,
      replicas: this.#replicas,
      leaders: this.#leaders,
      services: this.#services,
      progress: () => this.#progress,
    });
  }

  /** The newest map that this node has seen. */
  get map(): ClusterMap {
    return this.#map;
  }

  get replicas(): Replicas {
    return this.#replicas;
  }

  /** The name, incarnation, addresses, zone and host of this node. */
  get record(): NodeRecord {
    return recordOf(this.#options);
  }

  get hasOldKeys(): boolean {
    return this.#map.number < (this.#replicas.roster.confirmed ?? 0);
  }

  learnMap(map: ClusterMap): void {
    if (map.number <= this.#map.number) return;
    const { buggify = NEVER, clock } = this.#options;
    if (!buggify('node: a map is late')) this.#takeMap(map);
    else clock.after(LATE_MAP_MS, () => this.#takeMap(map));
  }

  #takeMap(map: ClusterMap): void {
    if (map.number <= this.#map.number) return;
    this.#map = map;
    this.background.limit = map.backgroundLimit ?? Number.POSITIVE_INFINITY;
    // A node that joins later learns the level from the map. If its disk has no free space, the next map tries again.
    if (map.level > this.#levels.known) this.#levels.prepare(map.level).catch(() => {});
    if (this.#replicas.onMap(map)) this.#membership.follow();
    this.#controller.onMap(map);
    this.#listeners.tell();
  }

  /** Calls back after each change of the map, when this node begins to lead a group, and every two seconds. */
  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  onPendingChange = (listener: () => void): void => this.#replicas.onPendingChange(listener);

  isFit = (node: NodeName): boolean => this.#peers.canLead(node);

  get isStopped(): boolean {
    return this.#stopped;
  }

  get locks(): DataService['locks'] {
    return this.#data.locks;
  }

  leaderOf(group: GroupId): NodeName | undefined {
    const replica = this.#replicas.get(group);
    return replica && this.#replicas.nodeOf(group, replica.leader);
  }

  sessionTime(group: GroupId): number | undefined {
    return this.#replicas.data(group)?.machine.sessionTime;
  }

  askGroup(node: NodeName, request: GroupRequest, timeoutMs: number): Promise<GroupReply> {
    return this.#services.askGroup(node, request, timeoutMs);
  }

  askController(
    node: NodeName,
    request: ControllerRequest,
    timeoutMs: number,
  ): Promise<ControllerReply> {
    return this.#services.askController(node, request, timeoutMs);
  }

  /** Resolves when the node can serve: it has a map, and every group with a replica on this node has a leader. */
  async whenReady(): Promise<void> {
    const hasLeaders = () => [...this.#replicas.all()].every(({ leader }) => leader !== 0);
    const isDone = () => this.#stopping || (this.#map.number > 0 && hasLeaders());
    for (let ms = 1; !isDone(); ms++)
      await wait(this.#options.clock, Math.min(ms, READY_POLL_MS_MAX));
  }

  /** Whether reads and writes would be answered through this node now, as far as it knows (O1). */
  get isReady(): boolean {
    return this.#serving && this.#readiness.isReady(this.#map);
  }

  /** Hands over the leadership of all groups, and serves on. */
  handOver = async (): Promise<void> => {
    if (this.#options.handsOver?.() ?? true) await this.#leaders.stepAside();
  };

  led() {
    const commandBytesMax = this.#log.segmentBytes / COMMANDS_PER_SEGMENT;
    return ledGroups(this.#replicas, this.#data, commandBytesMax);
  }

  get journalBytes(): number {
    return journalBytesOf(this.#replicas);
  }

  settled() {
    return settledGroups(this.#replicas);
  }

  *quarantined() {
    yield* quarantinedMembers(this.#replicas);
    yield* this.#repair.broken.renewable();
  }

  get leadsController(): boolean {
    return this.#replicas.controller?.replica.isCurrent ?? false;
  }

  levelOf(node: NodeName): FeatureLevel | undefined {
    if (node === this.self) return this.#levels.supported[1];
    const hello = this.#peers.hello(node);
    return hello && newestLevelOf(hello);
  }

  prepareLevel(node: NodeName, level: FeatureLevel): Promise<boolean> {
    return this.#services.askForLevel(node, level);
  }

  status(page: StatusPage = {}): Promise<ClusterStatus> {
    return collectStatus(this.#map, this.#services, page, this.#options.clock);
  }

  history = (ms: number) => collectHistory(this, this.#services, ms);

  weights = (thresholds: Thresholds) => collectWeights(this.#map, this.#services, thresholds);

  /** What `repair/forget.ts` needs to continue the cluster after groups have lost their majorities for good. */
  rescueHost(own: Pick<RescueHost, 'attempt' | 'forget'>): RescueHost {
    return {
      ...own,
      ...this.#services.rescuing(),
      clock: this.#options.clock,
      startedAt: this.#startedAt,
      roster: this.#replicas.roster,
      commandBytesMax: this.#log.segmentBytes / COMMANDS_PER_SEGMENT,
    };
  }

  /** Hands over the leadership of all groups, makes everything durable, and ends (R8). */
  async stop(): Promise<void> {
    if (this.#stopping) return;
    this.#stopping = true;
    this.#membership.stop();
    await this.handOver();
    this.#stopped = true;
    this.#ticker.stop();
    await Promise.all([...this.#replicas.all()].map((replica) => replica.flush()));
    await this.#replicas.close();
    await this.#opening;
    await this.#peers.close();
    await this.#rollbacks.write().catch(() => {});
    await this.#log.close();
  }

  /** Closes what a start has opened that failed. */
  async #abandon(): Promise<void> {
    this.#stopping = true;
    this.#stopped = true;
    await this.#replicas.close();
    await this.#peers.close();
    await this.#log.close();
  }

  #onFormed(record: ClusterRecord): void {
    this.#peers.joinCluster(record.clusterId);
    this.#options.notice(`cluster ${record.clusterId} is formed`);
    if (this.#replicas.roster.nodes.length === 0) this.#membership.know(firstRoster(record));
    this.#opening = this.#serve().catch(this.#options.fatal);
  }

  async #serve(): Promise<void> {
    const { clock, disk } = this.#options;
    this.#quarantine = await clearWrongStates(this.#quarantine, this.#states, this.#log, disk);
    await this.#replicas.open();
    this.#services.serve({
      replicas: this.#replicas,
      data: this.#data,
      diskSpace: this.diskSpace,
      controller: this.#controller,
      comparison: this.#repair.comparison,
      rescue: (group, first) => rescueHere(this.#replicas, group, clock, first),
      onDifference: (difference) => this.#repair.faults.onDifference(difference),
    });
    this.#serving = true;
    if (this.#replicas.isUnsettled) this.#settle().catch(this.#options.fatal);
    this.#afterApply([]);
    watchMap(
      this,
      clock,
      () => this.#stopping,
      () => this.#peers.up(),
    );
  }

  /** The roster here may not be the newest. Some decisions about replicas wait until the controller has sent the newest map. */
  async #settle(): Promise<void> {
    const map = await newestMap({
      self: this.self,
      clock: this.#options.clock,
      peers: this.#peers,
      ask: (node, request, timeoutMs) => this.askController(node, request, timeoutMs),
      isStopped: () => this.#stopping,
      notice: this.#options.notice,
    });
    if (!map) return;
    await this.#replicas.settle(map);
    this.#membership.follow();
    this.learnMap(map);
  }

  #onLeading(): void {
    const cluster = this.#formation.record;
    if (cluster) this.#controller.tick(cluster);
    this.#listeners.tell();
  }

  #afterApply(replicas: readonly Replica[]): void {
    if (this.watcher) for (const replica of replicas) this.watcher.onApplied(replica);
    const machine = this.#replicas.controller?.machine;
    if (machine && !machine.isRecovering) this.learnMap(machine.map);
  }

  #onTick(lateMs: number): void {
    this.#ticks++;
    this.#leaders.tick(this.#ticker.at, lateMs);
    this.diskSpace.tick();
    this.#wakes.tick();
    for (const { replica, plan } of this.#replicas.moving()) replica.moveTo(plan);
    const cluster = this.#formation.record;
    if (cluster && this.#serving) this.#controller.tick(cluster);
    if (this.#serving && !this.#stopping) {
      this.#readiness.tick();
      this.#repair.tick();
      this.#placer.tick();
      this.#rollbacks.tick(() => this.#replicas.roster.nodes.map(({ incarnation }) => incarnation));
    }
    if (this.#ticks % CLOCK_TICKS === 0 || !this.clusterClock.isSet) this.clusterClock.tick();
    if (this.#ticks % RATE_TICKS === 0) this.#data.measureRates(this.#replicas.allData());
    if (this.#ticks % BALANCE_TICKS === 0) {
      this.#leaders.balance();
      this.#listeners.tell();
    }
    const waiting = this.#formation.waitingFor();
    if (waiting.length > 0 && this.#ticks % WAITING_NOTICE_TICKS === 10) {
      this.#options.notice(`waits for ${waiting.join(', ')} to form the cluster`);
    }
  }

  get #progress(): Progress {
    const { newest } = this.#replicas;
    return { lineage: this.#lineage, position: this.#log.writes, replica: newest };
  }

  #send(group: GroupId, message: Message): void {
    this.watcher?.onMessage(group, message);
    const node = this.#replicas.nodeOf(group, message.to);
    if (node !== undefined) this.#peers.sendRaft(node, group, message);
  }
}
