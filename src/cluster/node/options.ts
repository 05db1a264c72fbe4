import type { BackgroundBudget, Budgets } from '../../base/budgets/index.ts';
import type { FeatureLevel } from '../../base/levels/index.ts';
import type { Monitor } from '../../base/monitor/index.ts';
import type {
  Buggify,
  Clock,
  Disk,
  Network,
  Random,
  TestSettings,
  Watchdog,
} from '../../base/ports/index.ts';
import type { Message } from '../../raft/index.ts';
import type {
  GroupId,
  HostName,
  ReplicationFactor,
  Thresholds,
} from '../../state/controller/index.ts';
import type { MachineLimits } from '../../state/store/index.ts';
import type { Engine } from '../../storage/engine/index.ts';
import type { EntryName, Replica, ReplicaLimits } from '../group/index.ts';
import type { PeerAddress } from '../wire/index.ts';
import type { Identity } from './records/identity.ts';

/** Sizes that have defaults. A node in memory or a test may need smaller ones. */
export interface NodeLimits {
  /** See `LogOptions`. An entry takes at most half of a segment, so that large commands do not fit if this is below 8 MiB. */
  readonly logSegmentBytes?: number;
  readonly logSegmentsMax?: number;
  readonly isLogSparse?: boolean;
  /** See `ReplicaStateOptions`. */
  readonly memtableBytes?: number;
  readonly flushPartBytes?: number;
  /** See `ReplicaStatesOptions`. */
  readonly memtablesBytesMax?: number;
  readonly memtablesExtraBytes?: number;
  readonly memtablesReserveBytes?: number;
  readonly diskReserveBytes?: number;
  /** A simulation can give snapshots, and entries that are read back from the log, limits of their own beside the background budget. */
  readonly snapshotBytesPerSecond?: number;
  readonly readBackBytesPerSecond?: number;
  readonly replica?: Partial<ReplicaLimits>;
  /** The size of the cache of vector indexes, and the time for which it keeps a block at least. */
  readonly vectorCache?: { readonly bytesMax: number; readonly keptMs: number };
  /** Must be the same on every node of a cluster. */
  readonly machine?: MachineLimits;
}

/**
 * The limits of each replica. A log that was made short on purpose is not kept for followers that are unreachable, unless that is asked for.
 */
export function replicaLimits(
  { logSegmentBytes, replica }: NodeLimits,
  budgets: Budgets,
): Partial<ReplicaLimits> {
  return {
    uncommittedBytesMax: budgets.uncommitted,
    unappliedBytesMax: budgets.unapplied,
    ...(logSegmentBytes !== undefined && { awayTicksMax: 0 }),
    ...replica,
  };
}

export interface NodeOptions {
  /** The processor time that the process has used, in milliseconds. */
  readonly processorMs?: (() => number) | undefined;
  /** Set in a cluster for development and tests. Its nodes share one machine, so they neither compare their links nor turn clients away. */
  readonly testSettings?: (() => TestSettings) | undefined;
  /** Whether reads of global indexes wait for the writes that this node has acknowledged (D3). */
  readonly waitForIndexes?: boolean | undefined;
  readonly identity: Identity;
  /** The addresses of the DynamoDB endpoint and of the listener for nodes, as `host:port`, where others reach them. */
  readonly http: string;
  readonly peer: string;
  /** See `NodeRecord`. */
  readonly processHttp?: string | undefined;
  /** The loopback address to which `peer` is bound, if other machines are probably meant to reach it. */
  readonly boundLoopback?: string | undefined;
  /** Whether two addresses are spellings of one. By default, they must be equal. */
  readonly isSameAddress?: (a: string, b: string) => boolean;
  readonly zone: string;
  /** Set for the further nodes of a machine that runs several. Such a node can only join a cluster. */
  readonly processOf?: HostName | undefined;
  /** The number of nodes that the host runs. The default is 1. */
  readonly processes?: number | undefined;
  /** The first nodes in the order given. A member uses only their addresses, to find nodes that have moved. */
  readonly initialCluster: readonly PeerAddress[];
  /** The addresses of nodes, as `host:port`. An empty node joins their cluster, and forms none unless all of them are empty, too. */
  readonly join?: readonly string[];
  /** Whether the node, if it is empty, may take the place of the member of its name (C18). */
  readonly replaceSelf?: boolean | undefined;
  /** How long a node may be unreachable before its replicas are given to others, in milliseconds. The default is five minutes. */
  readonly replaceAfterMs?: number;
  /** How many data groups a new cluster begins with. The value of the first node counts. The default is one for each node. */
  readonly initialGroups?: number | undefined;
  /** How many replicas the groups of a new cluster have. All first nodes must have the same value. The default is three. */
  readonly initialReplicas?: ReplicationFactor | undefined;
  /** The highest level that the node takes part in. The default is the newest that it knows. */
  readonly maxLevel?: FeatureLevel | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly network: Network;
  readonly disk: Disk;
  readonly watchdog?: Watchdog | undefined;
  readonly engine: Engine;
  /** The path of the engine's file on `disk`, if it is there. */
  readonly engineFile?: string | undefined;
  readonly monitor: Monitor;
  readonly background: BackgroundBudget;
  /** The memory from which all budgets derive, in bytes: see budgets/. */
  readonly memoryLimit?: number | undefined;
  readonly limits?: NodeLimits;
  /** See `JobOptions`. The status needs the size from which shards are split. */
  readonly thresholds?: Partial<Thresholds> | undefined;
  /** Whether the node hands over its groups when it stops, which it does by default. That takes seconds if no other node can take them. */
  readonly handsOver?: () => boolean;
  /** Makes rare paths common in a simulation. By default it does nothing. */
  readonly buggify?: Buggify;
  /** Lets the hundreds of nodes of a simulation share the records of their maps, which would not fit into one heap otherwise. */
  readonly parseOnce?: ParseOnce | undefined;
  /** Logs one line for the operator. */
  readonly notice: (message: string) => void;
  /** Logs a warning that the operator has to act on. The default is `notice`. */
  readonly warn?: (message: string) => void;
  /**
   * Called if the node cannot continue because of its options, or because the directory does not belong here. The reason has one
   * line, and no data was changed. `isRemoved` says that an operator has removed the node, so that restarting it is pointless.
   */
  readonly refuse: (reason: string, isRemoved?: boolean) => void;
  /**
   * Called when a replica has met a broken invariant and has stopped alone (V7), or a job has failed. The node keeps running and logs the
   * error in any case. A simulation can end the run here.
   */
  readonly onBroken?: (error: unknown) => void;
  /** Entries that no replica of their groups can apply, and that this node skips because an operator said so. */
  readonly skippedEntries?: readonly EntryName[];
  /** Called when an invariant of the whole node is broken, or a disk has failed. It must terminate the process. */
  readonly fatal: (error: unknown) => void;
}

/** Observes a node without changing it. */
export interface NodeWatcher {
  /** A Raft message is about to be sent. */
  onMessage(group: GroupId, message: Message): void;
  /** Something has happened to a replica. */
  onReplica(replica: Replica): void;
  /** A replica may have applied entries. */
  onApplied(replica: Replica): void;
}

/** Returns what `parse` returns for these bytes, or has returned for equal ones. Nobody may change the result. */
export type ParseOnce = <Value>(bytes: Uint8Array, parse: (bytes: Uint8Array) => Value) => Value;
