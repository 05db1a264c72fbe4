import { type FeatureLevel, FIRST_LEVEL } from '../../../base/levels/index.ts';
import type { Monitor, Vitals } from '../../../base/monitor/index.ts';
import type { LookupTrouble } from '../../../base/ports/index.ts';
import { voters } from '../../../raft/index.ts';
import {
  type BackupProgress,
  backupProgressOf,
  type ClusterMap,
  type GroupId,
  type HostName,
  hasTooManySegments,
  holdersOf,
  lookupOf,
  mastersInUse,
  type NodeName,
  rollingShards,
  type ShardId,
  type ShardWeight,
  type Table,
  type TableId,
  type Weights,
} from '../../../state/controller/index.ts';
import type { Replica } from '../../group/index.ts';
import type { Peers } from '../../wire/index.ts';
import type { CompactionProgress } from '../compaction/progress.ts';
import type { DataService } from '../data/data-service.ts';
import type { LockCounts } from '../data/lock-queue.ts';
import type { DiskSpaceMonitor } from '../hosting/disk-space-monitor.ts';
import type { Health, NodeHealth } from '../hosting/health.ts';
import type { DataReplica, Replicas } from '../hosting/replicas.ts';
import type { OptionMistake } from '../members/option-mistakes.ts';
import { quarantineText } from '../records/quarantine.ts';
import { json, trailing } from '../rpc/codecs.ts';
import type { PeerService } from '../rpc/rpc.ts';
import { type BackfillProgress, backfillsOf } from './backfills.ts';
import { type Arrivals, type CopyProgress, copiesIn, sum } from './copies.ts';
import type { Hole } from './holes.ts';
import type { LargePartition } from './large-partitions.ts';
import { type HotKey, hotKeysOf, type NodeVitals, nodeVitals, type RoundTrip } from './vitals.ts';

/** The report of a node about itself and its replicas. */
export interface NodeStatus {
  /** Everything that was ever found wrong on its disk, with file and offset. */
  readonly damage: readonly string[];
  /** The highest level that it knows. Undefined from the level 1 build, which does not report it. */
  readonly level?: FeatureLevel;
  readonly mistakes?: readonly OptionMistake[];
  readonly diskFull?: boolean;
  readonly recordsToDelete?: number | undefined;
  readonly compaction?: CompactionProgress | undefined;
  readonly lostDirectory?: string | undefined;
  readonly isRedundant?: true | undefined;
  readonly unfit?: NodeHealth | undefined;
  readonly vitals?: Vitals;
  readonly unreached?: readonly NodeName[];
  readonly lookups?: readonly LookupTrouble[];
  readonly arrivals?: Arrivals;
  /** Whether its replica of the controller waits for the end of `nodes forget`. Builds before level 4 do not report it. */
  readonly recovering?: boolean;
  readonly transactions?: Readonly<LockCounts>;
  /** The replicas that have stopped alone, with the reason (V7). */
  readonly stopped?: readonly { readonly group: GroupId; readonly reason: string }[];
  readonly groups: readonly {
    readonly id: GroupId;
    readonly isLeader: boolean;
    readonly term: number;
    readonly commit: number;
    readonly applied: number;
    /** The members in the configuration that this replica has. */
    readonly voters: readonly NodeName[];
    readonly learners: readonly NodeName[];
    /** According to the map of this node. The level 1 build does not report it. */
    readonly changing?: boolean;
    /** Why this replica does not vote or acknowledge, with file and offset. Empty if it does. */
    readonly quarantined: string;
    readonly behindSeconds?: Readonly<Record<NodeName, number>>;
    readonly indexLagMs?: number | undefined;
    readonly needSnapshots?: Readonly<Record<NodeName, number>>;
    /** The sums of all shards that the group serves. Only leaders of data groups report them, and not those of the level 1 build. */
    readonly sums?: ShardWeight & { readonly items: number };
    /** Set by a leader of a group with items that has yet to measure its rates. */
    readonly isUnmeasured?: true;
    /** The size of the records of streams. Only leaders that have any report it. */
    readonly journalBytes?: number;
    /** The shards of the requested tables. Only the report of the leader counts. */
    readonly shards: readonly {
      readonly id: ShardId;
      readonly items: number;
      readonly bytes: number;
      /** Reads and writes per second. 0 unless this node leads the group. */
      readonly perSecond: number;
    }[];
  }[];
}

/** The output of `flotilla status --json`. */
export interface ClusterStatus {
  readonly cluster: string;
  readonly configNumber: number;
  /** Only set while the node that was asked has no map: what it waits for, and the mistakes in its options. */
  readonly waiting?: { readonly message: string; readonly mistakes: readonly OptionMistake[] };
  /** The level of the cluster, which all of its nodes know. */
  readonly level: FeatureLevel;
  /** The operator's limit for the background work of each node, in bytes per second. Undefined if there is none. */
  readonly backgroundLimit?: number | undefined;
  /** The zone that the operator prefers for leaders. Undefined if there is none. */
  readonly leaderZone?: string | undefined;
  /** Set once the cluster has used a backup store. */
  readonly backups?: BackupProgress | undefined;
  /** The global indexes that are being filled. Undefined if there are none. */
  readonly backfills?: readonly BackfillProgress[];
  /** The ids of the master keys that valid access keys need. Undefined if there are no access keys. */
  readonly masterKeys?: readonly string[] | undefined;
  /** The number of tables that have an SSESpecification. Undefined if there are none. */
  readonly tablesWithSse?: number | undefined;
  /** Set while shards of streams end late, because the map has too many closed ones (Y9). */
  readonly rolloversDelayed?: true | undefined;
  readonly nodes: readonly {
    readonly name: NodeName;
    readonly http: string;
    readonly peer: string;
    /** Undefined without `--process-ports`. */
    readonly processHttp?: string | undefined;
    readonly zone: string;
    /** The name of its machine. Undefined if the node has that machine to itself. */
    readonly host?: HostName | undefined;
    /** `draining` means that the node is up and gives its replicas to others. */
    readonly state: 'up' | 'down' | 'draining';
    /** Everything that was ever found wrong on its disk, with file and offset. The replicas have been rebuilt since, or will be. */
    readonly damage: readonly string[];
    /**
     * The highest level that the node knows. The level of the cluster never exceeds the lowest of these. Null if the node did not answer.
     */
    readonly level: FeatureLevel | null;
    /** Whether its disk has no more free space than the reserve for deletes. */
    readonly diskFull: boolean;
    /** An estimate of the records of deleted tables and indexes that it has yet to delete. Undefined if there are none. */
    readonly recordsToDelete?: number | undefined;
    /** The last compaction that its process has begun. Undefined if there was none. */
    readonly compaction?: CompactionProgress | undefined;
    /** Undefined if its options have none. */
    readonly mistakes?: readonly OptionMistake[] | undefined;
    /** Which of its files was deleted or replaced while it ran. Undefined as long as its data directory is intact. */
    readonly lostDirectory?: string | undefined;
    /** Set once such a node has seen that others hold all its data. */
    readonly isRedundant?: true | undefined;
    /** Why it is ineligible for leadership. Undefined if it has had no fault for 30 s. */
    readonly unfit?: NodeHealth | undefined;
    /** The members to which it has no connection. Undefined if it reports none. */
    readonly unreached?: readonly NodeName[] | undefined;
    /** The host names of members whose lookups are slow or fail on this node. Undefined if there are none. */
    readonly lookups?: readonly LookupTrouble[] | undefined;
    /** Undefined unless replicas are being copied to the node. */
    readonly receiving?: CopyProgress | undefined;
    /** Undefined unless the node is being drained. */
    readonly drain?: CopyProgress | undefined;
    /** The lock counters since the node started. */
    readonly transactions: Readonly<LockCounts>;
    /** Null if the node did not answer, or its build measures nothing. */
    readonly vitals: NodeVitals | null;
  }[];
  readonly groups: readonly {
    readonly id: GroupId;
    /** Whether the group gets a share of the shards. The controller's group never does. */
    readonly joined: boolean;
    /** Empty while no replica leads. */
    readonly leader: NodeName;
    readonly term: number;
    readonly commit: number;
    readonly applied: number;
    readonly voters: readonly NodeName[];
    readonly learners: readonly NodeName[];
    /**
     * Whether the members are being changed. Until that is committed, the group also needs a majority of its former voters, of which one
     * may be lost: it may not survive a failure that `voters` would allow.
     */
    readonly changing: boolean;
    /** How many entries each replica is behind the leader's commit index. Null if its node did not answer. */
    readonly lag: Readonly<Record<NodeName, number | null>>;
    /** The replicas that lack entries older than a second, and for how long their leader has seen that. */
    readonly behindSeconds: Readonly<Record<NodeName, number>>;
    /** For how long the oldest change has waited for a global index. Null unless the leader of a data group reports it. */
    readonly indexLagMs: number | null;
    /** The replicas that never vote or acknowledge again, with the reason, file and offset. */
    readonly quarantined: Readonly<Record<NodeName, string>>;
    /** The replicas that have stopped at a broken invariant, with the reason and the entry. */
    readonly stopped: Readonly<Record<NodeName, string>>;
  }[];
  /** The ranges that no group serves, in all tables. Only on request, and not from builds before level 4. */
  readonly holes?: readonly Hole[];
  /** The partition keys whose shards are too large and cannot split. Only with `holes`, and if there are any. */
  readonly largePartitions?: readonly LargePartition[];
  /** Set if `nodes forget` has begun and not ended. The map does not change until it is repeated. */
  readonly recovering?: true;
  readonly hotKeys: readonly HotKey[];
  /** The sums of all tables, whether or not they are listed. A global index counts as a table. */
  readonly totals: {
    readonly tables: number;
    /** The tables that are being created or deleted, or whose indexes or shards change. */
    readonly changing: number;
    readonly shards: number;
    /** The number of items in the groups whose leaders responded. */
    readonly items: number;
    readonly bytes: number;
  };
  /** Set if more tables follow those of a page: the name after which the next page begins. */
  readonly next?: string;
  readonly tables: readonly {
    readonly name: string;
    readonly status: string;
    readonly shards: readonly {
      readonly id: ShardId;
      readonly hashStart: string;
      readonly hashEnd: string;
      readonly group: GroupId;
      /** The group that the shard is moving to. 0 while it does not move. */
      readonly movingTo: GroupId;
      readonly state: string;
      /** `split` or `merge` while that is in progress. Otherwise empty. */
      readonly becomes: string;
      /** The part of its bytes that has arrived at the other group, from 0 to 1. Null while it does not move. */
      readonly progress: number | null;
      readonly items: number;
      readonly bytes: number;
      /** Reads and writes per second, as measured by the leader of its group. */
      readonly perSecond: number;
    }[];
  }[];
}

/** Asks a node for a report that has at least the shards of these tables; by default those of all. */
export const STATUS: PeerService<readonly TableId[] | undefined, NodeStatus> = {
  number: 5,
  route: 'relayed',
  timeoutMs: 1_000,
  request: trailing(json()),
  response: json(),
};

interface ReportedParts {
  readonly replicas: Replicas;
  readonly data: DataService;
  readonly diskSpace: DiskSpaceMonitor;
  readonly health: Health;
  readonly compactor: { readonly progress: CompactionProgress | undefined };
  readonly members: { mistakes(): readonly OptionMistake[] };
}

interface Reporter {
  readonly self: NodeName;
  readonly level: FeatureLevel;
  readonly monitor: Monitor;
  readonly peers: Pick<Peers, 'isUp' | 'lookupTroubles'>;
  readonly map: () => ClusterMap;
  readonly loss: () => string | undefined;
  readonly isRedundant: () => boolean;
}

/** The report has the shards of these tables; by default those of all. */
export function nodeStatus(
  { replicas, data, diskSpace, health, compactor, members }: ReportedParts,
  { self, level, monitor, peers, map, loss, isRedundant }: Reporter,
  tables?: readonly TableId[],
): NodeStatus {
  const groups = [...replicas.all()].map((replica) => {
    const { config } = replica.raft;
    const { commit, followers } = replica.status;
    const nodesOf = (some: readonly { readonly id: number }[]) =>
      some.flatMap(({ id }) => replicas.nodeOf(replica.group, id) ?? []);
    const needSnapshots = followers
      .filter(({ state }) => state === 'snapshot')
      .flatMap((one) => nodesOf([one]).map((node) => [node, one.snapshotIndex] as const));
    return {
      id: replica.group,
      isLeader: replica.isLeader,
      term: replica.term,
      commit,
      applied: replica.state.appliedIndex,
      voters: nodesOf(voters(config)),
      learners: nodesOf(config.learners),
      ...(needSnapshots.length > 0 && { needSnapshots: Object.fromEntries(needSnapshots) }),
      changing: replicas.isChanging(replica.group),
      quarantined: loss() === undefined ? reasonOf(replicas, replica) : 'without its files',
      behindSeconds: Object.fromEntries(
        replica.behind.flatMap(({ id, ms }) => {
          const node = replicas.nodeOf(replica.group, id);
          return node === undefined ? [] : [[node, Math.round(ms / 1000)]];
        }),
      ),
      ...shardsIn(replicas.data(replica.group), data, tables),
    };
  });
  const stopped = replicas.broken.map(({ replica, reason }) => ({ group: replica.group, reason }));
  const unreached = map().nodes.flatMap(({ name }) =>
    name === self || peers.isUp(name) ? [] : name,
  );
  const mistakes = members.mistakes();
  return {
    groups,
    ...(mistakes.length > 0 && { mistakes }),
    damage: replicas.damage,
    level,
    stopped,
    diskFull: diskSpace.isFull,
    recordsToDelete: diskSpace.recordsToDelete || undefined,
    compaction: compactor.progress,
    lostDirectory: loss(),
    isRedundant: isRedundant() || undefined,
    unfit: health.verdict,
    transactions: { ...data.locks.counts },
    vitals: monitor.vitals(),
    arrivals: {
      bytesPerSecond: replicas.snapshots.receivedPerSecond,
      bytes: Object.fromEntries(replicas.snapshots.arriving),
      withoutRoom: replicas.snapshots.withoutRoom,
    },
    recovering: replicas.controller?.machine.isRebuilding ?? false,
    ...(unreached.length > 0 && { unreached }),
    ...(peers.lookupTroubles.size > 0 && { lookups: [...peers.lookupTroubles.values()] }),
  };
}

function shardsIn(
  held: DataReplica | undefined,
  data: DataService,
  tables: readonly TableId[] | undefined,
): Pick<GroupStatus, 'shards' | 'sums' | 'isUnmeasured' | 'journalBytes' | 'indexLagMs'> {
  if (!held?.replica.isLeader) return { shards: [] };
  const { machine, replica } = held;
  const loads = data.rates.of(replica.group);
  const listed = tables?.flatMap((table) => [...machine.shards(table)]) ?? [...machine.shards()];
  const shards = listed.map(({ id, items, bytes }) => ({
    id,
    items,
    bytes,
    perSecond: loads.get(id) ?? 0,
  }));
  const { items, bytes } = machine.summed.sums;
  return {
    shards,
    sums: { items, bytes, perSecond: sum([...loads.values()]) },
    ...(items > 0 && !data.rates.isMeasured(replica.group) && { isUnmeasured: true }),
    ...(machine.journal.bytes > 0 && { journalBytes: machine.journal.bytes }),
    indexLagMs: replica.isCurrent ? data.indexLagMs(held) : undefined,
  };
}

function reasonOf(replicas: Replicas, replica: Replica): string {
  const record = replicas.quarantineOf(replica.id);
  return record ? quarantineText(record) : '';
}

const EMPTY_SHARD = { items: 0, bytes: 0, perSecond: 0 };

/** The sizes and rates of whole groups, as far as their leaders report them. */
export function sumsIn(
  { groups }: ClusterMap,
  reports: ReadonlyMap<NodeName, NodeStatus | undefined>,
): ReadonlyMap<GroupId, ShardWeight> {
  const said = new Said(reports);
  return new Map(
    groups.flatMap(({ id }) => {
      const sums = said.leaderOf(id)?.report.sums;
      return sums ? [[id, sums]] : [];
    }),
  );
}

/** The groups whose leaders are too new to know their rates. */
export function unmeasuredIn(
  { groups }: ClusterMap,
  reports: ReadonlyMap<NodeName, NodeStatus | undefined>,
): ReadonlySet<GroupId> {
  const said = new Said(reports);
  return new Set(groups.flatMap(({ id }) => (said.leaderOf(id)?.report.isUnmeasured ? id : [])));
}

/** The sizes and rates of the shards of these tables, as reported by the leaders of their groups. */
export function weightsIn(
  tables: readonly Table[],
  reports: ReadonlyMap<NodeName, NodeStatus | undefined>,
): Weights {
  const said = new Said(reports);
  const weights = new Map<ShardId, ShardWeight>();
  for (const { id, group } of tables.flatMap(({ shards }) => shards)) {
    const shard = said.shard(id, group);
    if (shard) weights.set(id, shard);
  }
  return weights;
}

type GroupStatus = NodeStatus['groups'][number];

/** Finds the reports about a group or a shard. */
class Said {
  readonly #groups = new Map<GroupId, Map<NodeName, GroupStatus>>();
  readonly #shards = new Map<string, GroupStatus['shards'][number]>();

  constructor(reports: ReadonlyMap<NodeName, NodeStatus | undefined>) {
    for (const [node, report] of reports) {
      for (const group of report?.groups ?? []) {
        const nodes = this.#groups.get(group.id) ?? new Map<NodeName, GroupStatus>();
        this.#groups.set(group.id, nodes.set(node, group));
      }
    }
    for (const id of this.#groups.keys()) {
      const { report } = this.leaderOf(id) ?? {};
      for (const shard of report?.shards ?? []) this.#shards.set(`${id} ${shard.id}`, shard);
    }
  }

  of(node: NodeName, group: GroupId): GroupStatus | undefined {
    return this.#groups.get(group)?.get(node);
  }

  leaderOf(
    group: GroupId,
  ): { readonly leader: NodeName; readonly report: GroupStatus } | undefined {
    const leaders = [...(this.#groups.get(group) ?? [])].filter(([, { isLeader }]) => isLeader);
    // After a partition, two replicas may believe that they lead. The one with the higher term is the leader.
    const [first] = leaders.sort(([, a], [, b]) => b.term - a.term);
    return first && { leader: first[0], report: first[1] };
  }

  /** The shard, as the leader of the group reports it. */
  shard(shard: ShardId, group: GroupId): GroupStatus['shards'][number] | undefined {
    return this.#shards.get(`${group} ${shard}`);
  }
}

function levelIn(report: NodeStatus | undefined): FeatureLevel | null {
  return report ? (report.level ?? FIRST_LEVEL) : null;
}

/** Combines the reports of all nodes into the status of the cluster. `undefined` stands for a node that did not answer. */
export function clusterStatus(
  map: ClusterMap,
  reports: ReadonlyMap<NodeName, NodeStatus | undefined>,
  trips: ReadonlyMap<NodeName, RoundTrip>,
  listed = map.tables,
): ClusterStatus {
  const said = new Said(reports);
  const groups = map.groups.map((record) => {
    const { id } = record;
    const nodes = holdersOf(record);
    const { leader, report } = said.leaderOf(id) ?? {};
    const commit = report?.commit ?? Math.max(...nodes.map((n) => said.of(n, id)?.commit ?? 0));
    const lag = Object.fromEntries(
      nodes.map((node) => {
        const applied = said.of(node, id)?.applied;
        return [node, applied === undefined ? null : Math.max(0, commit - applied)];
      }),
    );
    return {
      id,
      joined: record.joined,
      leader: leader ?? '',
      term: report?.term ?? 0,
      commit,
      applied: report?.applied ?? 0,
      voters: report?.voters ?? nodes,
      learners: report?.learners ?? [],
      // Any node may be the first to have a new map.
      changing: record.changing || nodes.some((node) => said.of(node, id)?.changing),
      lag,
      behindSeconds: report?.behindSeconds ?? {},
      indexLagMs: report?.indexLagMs ?? null,
      quarantined: Object.fromEntries(
        nodes.flatMap((node) => {
          const reason = said.of(node, id)?.quarantined;
          return reason ? [[node, reason]] : [];
        }),
      ),
      stopped: Object.fromEntries(
        nodes.flatMap((node) => {
          const found = reports.get(node)?.stopped?.find(({ group }) => group === id);
          return found ? [[node, found.reason]] : [];
        }),
      ),
    };
  });

  const tables = listed.map(({ spec, status, shards }) => ({
    name: spec.name,
    status,
    shards: shards.map(({ id, hashStart, hashEnd, group, movingTo, state, becomes }) => {
      const { items, bytes, perSecond } = said.shard(id, group) ?? EMPTY_SHARD;
      const come = movingTo === 0 ? undefined : (said.shard(id, movingTo) ?? EMPTY_SHARD);
      return {
        id,
        hashStart,
        hashEnd,
        group,
        movingTo,
        state,
        // Programs that read the status know only splits and merges.
        becomes: becomes?.kind === 'rollover' ? 'split' : (becomes?.kind ?? ''),
        progress: come ? Math.min(1, come.bytes / Math.max(1, bytes)) : null,
        items,
        bytes,
        perSecond,
      };
    }),
  }));

  const copies = copiesIn(
    map,
    (group) => said.leaderOf(group)?.report,
    (node) => reports.get(node)?.arrivals,
    (node, group) => said.of(node, group)?.applied ?? 0,
  );
  const shared = new Set(map.nodes.map(({ host }) => host));
  const now = Math.max(0, ...map.nodes.map(({ name }) => reports.get(name)?.vitals?.time ?? 0));
  const backfills = backfillsOf(
    map,
    [...reports.values()].flatMap((report) => report?.vitals?.backfills ?? []),
  );
  return {
    cluster: map.clusterId,
    configNumber: map.number,
    level: map.level,
    backgroundLimit: map.backgroundLimit,
    leaderZone: map.leaderZone,
    backups: map.backups && backupProgressOf(map, now),
    ...(backfills.length > 0 && { backfills }),
    masterKeys: map.keys && mastersInUse(map.keys, now),
    tablesWithSse: lookupOf(map.tables).withSse || undefined,
    rolloversDelayed: (hasTooManySegments(map) && rollingShards(map).length > 0) || undefined,
    nodes: map.nodes.map(({ name, http, peer, processHttp, zone, host = name, draining }) => ({
      name,
      http,
      peer,
      ...(processHttp !== undefined && { processHttp }),
      zone,
      ...(shared.has(host) && { host }),
      state: reports.get(name) ? (draining ? 'draining' : 'up') : 'down',
      damage: reports.get(name)?.damage ?? [],
      level: levelIn(reports.get(name)),
      diskFull: reports.get(name)?.diskFull ?? false,
      recordsToDelete: reports.get(name)?.recordsToDelete,
      compaction: reports.get(name)?.compaction,
      mistakes: reports.get(name)?.mistakes,
      lostDirectory: reports.get(name)?.lostDirectory,
      isRedundant: reports.get(name)?.isRedundant,
      unfit: reports.get(name)?.unfit,
      unreached: reports.get(name)?.unreached,
      lookups: reports.get(name)?.lookups,
      receiving: copies.to(name),
      drain: draining ? copies.from(name) : undefined,
      transactions: reports.get(name)?.transactions ?? { waits: 0, conflicts: 0 },
      vitals: nodeVitals(reports.get(name)?.vitals, trips.get(name)),
    })),
    groups,
    ...([...reports.values()].some((report) => report?.recovering) && { recovering: true }),
    hotKeys: hotKeysOf(
      map,
      [...reports.values()].flatMap((report) => report?.vitals?.hotKeys ?? []),
    ),
    totals: totalsOf(map, said),
    tables,
  };
}

function totalsOf({ groups, tables }: ClusterMap, said: Said): ClusterStatus['totals'] {
  const counts = groups.flatMap(({ id }) => {
    const report = said.leaderOf(id)?.report;
    return report?.sums ?? report?.shards ?? [];
  });
  const lookup = lookupOf(tables);
  return {
    tables: tables.length,
    changing: lookup.changing().length,
    shards: lookup.shards,
    items: sum(counts.map(({ items }) => items)),
    bytes: sum(counts.map(({ bytes }) => bytes)),
  };
}
