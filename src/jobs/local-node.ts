import type {
  ClusterMap,
  GroupId,
  NodeName,
  NodeRecord,
  ShardId,
  TableId,
  Thresholds,
  Weights,
} from '../controller/index.ts';
import type { Level } from '../levels/index.ts';
import type {
  Attempt,
  Contents,
  FilledPart,
  FillLimits,
  ItemRecord,
  OutboxView,
  PendingEntries,
  Shard,
  ShardPart,
  ShardRange,
} from '../store/index.ts';

/** The node that the jobs run on, as they see it. `Node` in node/ has all of this. */
export interface LocalNode {
  /** The newest map that the node has seen. */
  readonly map: ClusterMap;
  /** The name, the incarnation and the addresses with which the node was started. */
  readonly record: NodeRecord;
  /** Whether the node leads the controller's group. */
  readonly leadsController: boolean;
  /**
   * Calls back when the map has changed or the node begins to lead a group, and every two seconds
   * besides.
   */
  onChange(listener: () => void): void;

  /** Calls back when a table has a change for global indexes after it had none. */
  onPendingChange(listener: () => void): void;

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

  /** Says whether some group takes no more data, since disks are full. */
  readonly room: { readonly isAnyGroupFull: boolean };
  /** The sizes and loads of the shards whose leaders answered, as far as they may lead to a move or a merge. */
  weights(thresholds: Thresholds): Promise<Weights>;
  /** The highest level that a node supports; undefined if there is no connection to it. */
  levelOf(node: NodeName): Level | undefined;
  /** Resolves with true once the node has recorded the level on its disk. */
  prepareLevel(node: NodeName, level: Level): Promise<boolean>;
}

export interface SettledGroup {
  readonly id: GroupId;
  readonly members: readonly number[];
  readonly plan: number;
}

/** A data group that this node leads and whose entries of earlier terms it has all applied. */
export interface LedGroup {
  readonly id: GroupId;
  /** The level whose rules the group's next entry follows (V3). */
  readonly level: Level;
  /** The shards that the group holds, of one table or of all. The iteration may be continued in later turns. */
  shards(table?: TableId): Iterable<Readonly<Shard>>;
  /** The number of a map that is at least as new as those from which the shards have their settings. */
  newestSettings(): number;
  /** The shards that were read or written lately. */
  usedShards(): Iterable<Readonly<Shard>>;
  shard(id: ShardId): Readonly<Shard> | undefined;
  /**
   * Whether the group holds nothing else in this range. Only then a shard may be placed there (K6).
   */
  hasRoomFor(range: ShardRange): boolean;
  /**
   * The contents that an arriving shard will have with its next part; undefined if no such shard is
   * arriving.
   */
  contentsWith(id: ShardId, part: ShardPart): Contents | undefined;
  /**
   * Resolves with true if everything is applied here that the group had committed before the call.
   */
  isCurrent(): Promise<boolean>;
  /** The changes that global indexes have yet to apply. */
  readonly outbox: OutboxView;
  /** Those of a table, item by item, without so many of the items that have waited longest. */
  pendingEntries(table: TableId, skippedItems: number): Iterable<PendingEntries>;
  /** Whether an entry would free stored responses that have expired. */
  haveResponsesExpired(): boolean;
  /**
   * The entries that a new global index needs for the items of a shard, from a storage key on;
   * undefined if the shard does not know the index.
   */
  entriesFrom(
    id: ShardId,
    index: TableId,
    first: Uint8Array,
    limits: FillLimits,
  ): FilledPart | undefined;
  /** The records of transactions for which the group answers. */
  transactions(): Iterable<ItemRecord>;
  /** Reads and writes of a shard per second. */
  perSecond(id: ShardId): number;
  /**
   * The hash at which a shard should be split, 16 hex digits; undefined if it has only one
   * partition key or the group has another leader now.
   */
  middle(id: ShardId): Promise<string | undefined>;
  /** The size limit of a command in bytes. It must fit into the log. */
  readonly commandBytesMax: number;
  /**
   * Proposes a command to the group's own replica on this node, once. Resolves with true when it
   * took effect, and with false if it was lost or refused: then the job tries again when it runs
   * next, if this node still leads the group.
   */
  propose(command: Uint8Array): Promise<boolean>;
}
