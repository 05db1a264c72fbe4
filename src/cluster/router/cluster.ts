import type { FeatureLevel } from '../../base/levels/index.ts';
import type { Trace } from '../../base/monitor/index.ts';
import type {
  ClockLag,
  ClusterMap,
  ControllerReply,
  ControllerRequest,
  GroupId,
  NodeName,
} from '../../state/controller/index.ts';
import type { AttemptId, GroupReply, GroupRequest } from '../../state/store/index.ts';

/**
 * The connection of a router to the cluster. `Node` in node/ implements it, also in the simulator.
 */
export interface Cluster {
  /** The node that the router runs on. */
  readonly self: NodeName;
  /** The node has stopped. Other nodes settle its transactions, so that they keep no process alive. */
  readonly isStopped?: boolean;
  /** The newest map that this node has seen. */
  readonly map: ClusterMap;
  /** Before its restart, the node has confirmed newer keys than those of {@link map} (A7). */
  readonly hasOldKeys?: boolean;
  /** The cluster's time of day, in whole milliseconds since the Unix epoch. Without it, the router takes its own clock. */
  readonly clusterClock?: {
    now(): number;
    confirmed(): number | undefined;
    readonly isCertain: boolean;
    readonly isSteady: boolean;
    readonly lag: ClockLag | undefined;
  };
  /** Adopts a map that came with a reply, if it is newer. */
  learnMap(map: ClusterMap): void;
  /** The highest level that a node supports; undefined if there is no connection to it. */
  levelOf(node: NodeName): FeatureLevel | undefined;
  /** Whether another node is connected, and has not reported that it is slow or catches up. */
  isFit?(node: NodeName): boolean;
  /** Whether this node has been without a majority and without any leader for seconds. */
  readonly isCutOff?: boolean;
  /** Whether the own replica of the group has been behind for most of a second. */
  isLagging?(group: GroupId): boolean;
  /** Calls back after each change of the map, and sometimes without one. */
  onChange?(listener: () => void): void;
  /** Calls back with each tick of the node. */
  onTick?(listener: () => void): void;
  /** Calls back when the own replica of a group learns of a new leader. */
  onLeader?(listener: (group: GroupId) => void): void;
  /**
   * The leader of the group as the own replica of this node knows it; undefined if there is none.
   */
  leaderOf(group: GroupId): NodeName | undefined;
  /**
   * The group's session time up to which the own replica of this node has applied entries;
   * undefined if there is none.
   */
  sessionTime(group: GroupId): number | undefined;
  /**
   * Asks a node, which may be this one. Never rejects. Resolves with `unknown` if the connection
   * breaks, the node falls silent or `timeoutMs` passes: then the request may have been carried out
   * or not. Resolves with `overloaded` if there is no room to send the request.
   */
  askGroup(
    node: NodeName,
    request: GroupRequest,
    timeoutMs: number,
    trace?: Trace,
  ): Promise<GroupReply>;
  /** Asks a node to refuse a write or a prepare that it has not proposed yet. The reply to that command tells whether it did. */
  withdraw?(node: NodeName, command: AttemptId): void;
  /** Works like `askGroup` for the controller, with `unavailable` in both cases. */
  askController(
    node: NodeName,
    request: ControllerRequest,
    timeoutMs: number,
  ): Promise<ControllerReply>;
}
