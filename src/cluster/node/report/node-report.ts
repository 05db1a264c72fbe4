import type { FeatureLevel } from '../../../base/levels/index.ts';
import type { Vitals } from '../../../base/monitor/index.ts';
import type { LookupTrouble } from '../../../base/ports/index.ts';
import type {
  GroupId,
  NodeName,
  SegmentSize,
  ShardId,
  ShardWeight,
  TableId,
} from '../../../state/controller/index.ts';
import type { LockCounts } from '../data/lock-queue.ts';
import type { NodeHealth } from '../hosting/health.ts';
import type { Voter } from '../quorum/quorum.ts';
import { json, trailing } from '../rpc/codecs.ts';
import type { PeerService } from '../rpc/rpc.ts';
import type { CompactionProgress } from './compaction-progress.ts';
import type { IncomingSnapshots } from './copies.ts';
import type { OptionMistake } from './option-mistakes.ts';

// What one node reports about itself and its replicas.

/** The report of a node about itself and its replicas. */
export interface NodeStatus {
  /** Everything that was ever found wrong on its disk, with file and offset. */
  readonly damage: readonly string[];
  /** The highest level that it knows. A brief report lacks it. */
  readonly level?: FeatureLevel;
  readonly mistakes?: readonly OptionMistake[];
  readonly diskFull?: boolean;
  readonly recordsToDelete?: number | undefined;
  readonly compaction?: CompactionProgress | undefined;
  readonly lostDirectory?: string | undefined;
  readonly isRedundant?: true | undefined;
  readonly unfit?: NodeHealth | undefined;
  readonly vitals?: Vitals;
  /** If this is set, `sees` of the backup store is empty, and stands for all nodes but these. */
  readonly unseen?: readonly NodeName[];
  readonly unreached?: readonly NodeName[];
  readonly lookups?: readonly LookupTrouble[];
  readonly arrivals?: IncomingSnapshots;
  /** Whether its replica of the controller waits for the end of `nodes forget`. */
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
    /** See `ClusterStatus`. */
    readonly voterSets?: readonly (readonly Voter[])[] | undefined;
    /** According to the map of this node. */
    readonly changing?: boolean;
    /** Why this replica does not vote or acknowledge, with file and offset. Empty if it does. */
    readonly quarantined: string;
    readonly behindSeconds?: Readonly<Record<NodeName, number>>;
    readonly indexLagMs?: number | undefined;
    readonly needSnapshots?: Readonly<Record<NodeName, number>>;
    /** The sums of all shards that the group serves. Only leaders of data groups report them. */
    readonly sums?: ShardWeight & { readonly items: number };
    /** Set by a leader of a group with items that has yet to measure its rates. */
    readonly isUnmeasured?: true;
    /** The segments of streams that count for the balance. Only leaders report them, and only with `onlyLed`. */
    readonly segments?: readonly SegmentSize[];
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

export type GroupStatus = NodeStatus['groups'][number];

/** A node may be asked for less than its whole report. */
export interface BriefRequest {
  readonly tables: readonly TableId[] | undefined;
  /** Asks only for the groups that the node leads. */
  readonly onlyLed?: true;
  /** The {@link namesOf} the map that the asking node has. A node whose map has the same ones may respond with `unseen`. */
  readonly nodes?: number;
}

/** Asks a node for a report that has at least the shards of these tables; by default those of all. */
export const STATUS: PeerService<readonly TableId[] | BriefRequest | undefined, NodeStatus> = {
  number: 5,
  route: 'relayed',
  timeoutMs: 1_000,
  request: trailing(json()),
  response: json(),
};
