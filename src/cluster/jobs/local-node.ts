import type { BackgroundBudget } from '../../base/budgets/index.ts';
import type { FeatureLevel } from '../../base/levels/index.ts';
import type { Monitor } from '../../base/monitor/index.ts';
import type { Disk, Pace } from '../../base/ports/index.ts';
import type {
  ClusterMap,
  CopiedPart,
  GroupId,
  NodeName,
  NodeRecord,
  ShardId,
  ShardThresholds,
  TableId,
  Weighing,
} from '../../state/controller/index.ts';
import type {
  Attempt,
  ExpiryView,
  ItemRecord,
  JournalView,
  OutboxView,
  Query,
  Shard,
} from '../../state/store/index.ts';
import type { Range } from '../../storage/engine/index.ts';
import type { ArchiveTasks, BucketViews, ClusterClock } from '../node/index.ts';

/** The node that the jobs run on, as they see it. `Node` in node/ has all of this. */
export interface LocalNode {
  /** The newest map that the node has seen. */
  readonly map: ClusterMap;
  /** The name, the incarnation and the addresses with which the node was started. */
  readonly record: NodeRecord;
  readonly background: BackgroundBudget;
  readonly monitor: Monitor;
  /**
   * The median of the hosts' clocks, in milliseconds since the Unix epoch. Only a `confirmed` time may delete anything, and only a time that
   * `isCertain` may be stored in a value that never goes back (X1).
   */
  readonly clusterClock: ClusterClock;
  readonly isStopped: boolean;
  /** Whether the node leads the controller's group. */
  readonly leadsController: boolean;
  /** On the controller's leader: the map in its replica, which `map` may lag behind. */
  readonly ledMap: ClusterMap | undefined;
  /** On the controller's leader: the parts of a copy that is complete. Undefined if this node cannot name them all. */
  copiedParts(table: TableId, copy: number): readonly CopiedPart[] | undefined;
  readonly bucketViews: BucketViews;
  readonly archiveTasks: ArchiveTasks;
  /** Hands over all groups, and takes none back before the work has ended. */
  whileAside(work: () => Promise<void>): Promise<void>;
  /** See `FullRestartDetector` in node/. */
  readonly continuity: { isKnown: boolean; ask(nodes: readonly NodeName[]): Promise<void> };
  /**
   * Calls back when the map has changed or the node begins to lead a group, and every two seconds
   * besides.
   */
  onChange(listener: () => void): void;

  /** Calls back when a table has a change for global indexes or another region after it had none, and when a reader begins to wait for one. */
  onPendingChange(listener: () => void): void;

  /** Sets the one listener that is called when a data group which this node leads gets a command. */
  onProposal(listener: () => void): void;

  /** `onObstacle` is called with a transaction for which a request on this node has waited long enough. */
  readonly locks: { onObstacle: (attempt: Attempt) => void };

  /** The data groups that the node leads. */
  led(): Iterable<LedGroup>;
  /**
   * All groups that the node leads, the controller's included, with their voters and the plan that
   * these follow. Groups whose members are being changed are left out.
   */
  settled(): Iterable<SettledGroup>;
  /**
   * Replicas that must be replaced by new ones: those in quarantine in the groups that the node
   * leads, and its own ones that have stopped alone.
   */
  quarantined(): Iterable<{ readonly group: GroupId; readonly replica: number }>;

  /** Reports whether full disks keep some group from accepting data. */
  readonly diskSpace: {
    readonly isAnyGroupFull: boolean;
    /** The size that a group's records for archives and regions may have, and the member whose disk allows no more. */
    backlogBound(group: GroupId): { readonly bytes: number; readonly node: NodeName };
    /** Calls back ten times a second while a group that is led here is near that bound. */
    onTightBacklog(listener: () => void): void;
  };
  readonly spillSpace: SpillSpace;
  weights(thresholds: ShardThresholds): Promise<Weighing>;
  /** The highest level that a node supports; undefined if there is no connection to it. */
  levelOf(node: NodeName): FeatureLevel | undefined;
  /** Resolves with true once the node has recorded the level on its disk. */
  prepareLevel(node: NodeName, level: FeatureLevel): Promise<boolean>;
}

/** The memory and the disk that a node has for sorting. */
export interface SpillSpace {
  /** The memory of all sorts together. */
  readonly memoryBytes: number;
  readonly disk: Disk;
  /** The free space that only work which frees space may use (L4). */
  readonly reserveBytes: number;
}

export interface SettledGroup {
  readonly id: GroupId;
  readonly members: readonly number[];
  readonly plan: number;
}

/** A data group that this node leads and whose entries of earlier terms it has all applied. */
export interface LedGroup {
  readonly id: GroupId;
  /** The shards that the group holds, of one table or of all. The iteration may be continued in later turns. */
  shards(table?: TableId): Iterable<Readonly<Shard>>;
  /** The number of a map that is at least as new as those from which the shards have their settings. */
  newestSettings(): number;
  /** The shards that were read or written lately. */
  usedShards(): Iterable<Readonly<Shard>>;
  shard(id: ShardId): Readonly<Shard> | undefined;
  /** Runs a query of `store/queries/` that takes one step. */
  query<Result>(query: Query<Result>): Result;
  /** Runs a query that takes many steps, one each turn. Resolves with undefined if the replica is closed meanwhile. */
  inSlices<Result>(query: Query<Result | 'more'>): Promise<Result | undefined>;
  /** See `ReplicaState.verify`. */
  verify(range: Range, pace: Pace): Promise<Uint8Array>;
  /**
   * Resolves with true if everything is applied here that the group had committed before the call.
   */
  isCurrent(): Promise<boolean>;
  /** The changes that global indexes have yet to apply. */
  readonly outbox: OutboxView;
  /** When items are due to expire. */
  readonly expiry: ExpiryView;
  /** The records of streams. */
  readonly journal: JournalView;
  /** Whether an entry would free stored responses that have expired. */
  haveResponsesExpired(): boolean;
  /** The transaction records for which the group is responsible. */
  transactions(): Iterable<ItemRecord>;
  /** Reads and writes of a shard per second. */
  perSecond(id: ShardId): number;
  /** The size limit of a command in bytes. It must fit into the log. */
  readonly commandBytesMax: number;
  /**
   * Proposes a command to the group's own replica on this node, once. Resolves with true when it
   * took effect, and with false if it was lost or refused: then the job tries again when it runs
   * next, if this node still leads the group.
   */
  propose(command: Uint8Array): Promise<boolean>;
}
