import { budgetsOf } from '../../base/budgets/index.ts';
import { NEVER } from '../../base/ports/index.ts';
import type { ClusterMap } from '../../state/controller/index.ts';
import { damageText, type ReplicaStates } from '../../storage/engine/index.ts';
import type { WriteAheadLog } from '../../storage/log/index.ts';
import { Priorities, type Replica } from '../group/index.ts';
import { Peers, PROTOCOL_VERSION, type Progress } from '../wire/index.ts';
import { ControllerService } from './controller/controller-service.ts';
import { DataService } from './data/data-service.ts';
import { giveUp } from './give-up.ts';
import { DiskSpaceMonitor } from './hosting/disk-space-monitor.ts';
import { Leaders } from './hosting/leaders.ts';
import { Replicas } from './hosting/replicas.ts';
import { Turn } from './hosting/turn.ts';
import { Wakes } from './hosting/wakes.ts';
import { Formation } from './members/formation.ts';
import { Levels } from './members/levels.ts';
import { Membership } from './members/membership.ts';
import { Placer } from './members/placer.ts';
import type { OpenedDirectory } from './opening.ts';
import { type NodeOptions, type NodeWatcher, replicaLimits } from './options.ts';
import { recordOf } from './own-record.ts';
import { Readiness } from './readiness.ts';
import type { ClusterRecord } from './records/identity.ts';
import { withoutWrong } from './records/quarantine.ts';
import type { RollbackDetector } from './records/rollback-detector.ts';
import { persistCluster } from './records/roster.ts';
import { Repair } from './repair/repair.ts';
import { replicaHost } from './replica-host.ts';
import { Services } from './rpc/services.ts';

/** The side of `Node` that its parts call. */
export interface Owner {
  readonly map: () => ClusterMap;
  readonly watcher: () => NodeWatcher | undefined;
  readonly isStopped: () => boolean;
  readonly onFormed: (record: ClusterRecord) => void;
  readonly onLeading: () => void;
  readonly afterApply: (replicas: readonly Replica[]) => void;
}

/** Makes the parts of a node and connects them to each other. `Node` starts, ticks and stops them. */
export class Parts {
  readonly peers: Peers;
  readonly levels: Levels;
  readonly rollbacks: RollbackDetector;
  readonly services: Services;
  readonly formation: Formation;
  readonly membership: Membership;
  readonly log: WriteAheadLog;
  readonly turn: Turn;
  readonly states: ReplicaStates;
  readonly replicas: Replicas;
  readonly wakes: Wakes;
  readonly readiness: Readiness;
  readonly data: DataService;
  readonly controller: ControllerService;
  readonly repair: Repair;
  readonly leaders: Leaders;
  readonly placer: Placer;
  readonly diskSpace: DiskSpaceMonitor;

  constructor(
    options: NodeOptions,
    states: ReplicaStates,
    { cluster, log, recovered, inQuarantine, lineage, rollbacks }: OpenedDirectory,
    owner: Owner,
  ) {
    const { identity, clock, random, network, engine, limits = {}, buggify = NEVER } = options;
    const self = identity.name;
    const budgets = budgetsOf(options.memoryLimit);
    const progress = (): Progress => ({
      lineage: lineage.number,
      position: log.writes,
      replica: this.replicas.newest,
    });
    this.log = log;
    this.states = states;
    this.rollbacks = rollbacks;
    this.levels = new Levels(options, (judge) => this.peers.dropRefused(judge));
    this.peers = new Peers({
      self,
      clock,
      random,
      network,
      hello: () => this.formation.hello(),
      given: options.initialCluster,
      calls: options.join ?? [],
      onQueued: () => this.turn.arm(),
      buggify,
      handler: {
        onHello: (hello) =>
          this.levels.judge(hello) ?? this.rollbacks.judge(hello) ?? this.formation.onHello(hello),
        onRefusal: (name, refusal) => this.repair.faults.onRefusal(name, refusal),
        position: () => log.writes,
        newestReplica: () => this.replicas.newest,
        onPosition: (hello, position, newest) => this.rollbacks.note(hello, position, newest),
        onOtherProtocol: (name, version) =>
          options.notice(
            `${name} speaks version ${version} of the protocol between nodes, and this one ${PROTOCOL_VERSION}: ` +
              'they are of different builds, and do not talk to each other',
          ),
        onUp: (hello) => {
          this.formation.onUp(hello);
          this.repair.faults.onHello(hello);
          this.wakes.onChange(hello.name);
        },
        onSilent: (name) => this.wakes.onChange(name),
        onRaft: (group, message) => this.replicas.get(group)?.step(message),
        onRequest: (from, service, payload, respond) =>
          this.services.onRequest(from, service, payload, respond),
        onDown: (name, refused) => this.wakes.onDown(name, refused),
      },
    });
    this.services = new Services({
      self,
      peers: this.peers,
      clock,
      map: owner.map,
      onRecord: (record) => this.formation.onRecord(record),
      level: this.levels.supported[1],
      recordedLevel: () => this.levels.known,
      monitor: options.monitor,
      prepareLevel: (level) => this.levels.prepare(level),
      fatal: (error) => giveUp(options, error),
      buggify,
    });
    this.formation = new Formation(
      {
        self: recordOf(options),
        list: cluster ? [] : options.initialCluster,
        groups: options.initialGroups,
        levels: this.levels.supported,
        progress,
        witnessed: () => this.rollbacks.witnessed,
        random,
        roster: () => this.replicas.roster,
        persist: (record) => persistCluster(options.disk, this.replicas.roster, record),
        onFormed: owner.onFormed,
        fatal: (error) => giveUp(options, error),
        send: (name, record) => this.services.sendRecord(name, record),
        notice: options.notice,
        refuse: options.refuse,
      },
      cluster,
    );
    const priorities = new Priorities(states.budget, buggify);
    this.turn = new Turn({
      clock,
      log,
      priorities,
      afterApply: owner.afterApply,
      flushPeers: () => this.peers.flush(),
    });
    // A node that cannot trust its disk ends, so that it never serves damaged data. The other nodes go on (F4).
    states.onDamage((replica, damage) => {
      const whose = replica === undefined ? 'all replicas of this node' : `replica ${replica}`;
      options.fatal(new Error(`the state of ${whose} is damaged: ${damageText(damage)}`));
    });
    engine.scrubPace = (bytes) => options.background.spend('deferrable', bytes);
    engine.onFailure = options.fatal;
    this.replicas = new Replicas({
      host: replicaHost(options, {
        log,
        priorities,
        askForPiece: (node, piece) => this.services.askForPiece(node, piece),
        urgeSnapshot: (node, group) => this.services.urgeSnapshot(node, group),
        nodeOf: (group, replica) => this.replicas.nodeOf(group, replica),
        send: (group, message) => {
          owner.watcher()?.onMessage(group, message);
          const node = this.replicas.nodeOf(group, message.to);
          if (node !== undefined) this.peers.sendRaft(node, group, message);
        },
        onLeading: owner.onLeading,
      }),
      schedule: (replica) => {
        owner.watcher()?.onReplica(replica);
        this.wakes.add(replica);
        this.turn.schedule(replica);
      },
      onBroken: (replica, error) => this.repair.onBroken(replica, error),
      states,
      recovered: withoutWrong(recovered, inQuarantine),
      quarantine: inQuarantine,
      self,
      incarnation: identity.incarnation,
      limits: replicaLimits(limits, budgets),
      machine: limits.machine,
      lineage,
      skipped: options.skippedEntries ?? [],
    });
    this.readiness = new Readiness(self, clock, this.peers, this.replicas);
    this.wakes = new Wakes(this.replicas);
    this.membership = new Membership({
      node: options,
      self: recordOf(options),
      peers: this.peers,
      services: this.services,
      formation: this.formation,
      replicas: this.replicas,
      log,
    });
    this.diskSpace = new DiskSpaceMonitor({
      node: options,
      log,
      states,
      replicas: this.replicas,
      peers: this.peers,
      map: owner.map,
      isStopped: owner.isStopped,
    });
    this.data = new DataService(
      this.replicas,
      clock,
      buggify,
      this.diskSpace,
      budgets,
      options.background,
      this.services.clusterClock,
    );
    this.controller = new ControllerService(this.replicas, clock, this.services.clusterClock);
    this.leaders = new Leaders({
      self,
      clock,
      log,
      states,
      replicas: this.replicas,
      peers: this.peers,
      nodes: () => owner.map().nodes.map(({ name }) => name),
      notice: options.notice,
      buggify,
    });
    this.placer = new Placer({
      node: options,
      replicas: this.replicas,
      peers: this.peers,
      isHeard: (node) => this.services.isHeard(node),
    });
    this.repair = new Repair({
      node: options,
      self,
      rollbacks,
      peers: this.peers,
      formation: this.formation,
      replicas: this.replicas,
      leaders: this.leaders,
      services: this.services,
      progress,
    });
  }
}
