import { hasRule } from '../../rules/index.ts';
import {
  type ClusterMap,
  CONTROLLER_GROUP,
  type GroupId,
  type GroupRecord,
  type HostName,
  type MemberRecord,
  type NodeName,
  type ReplicaRecord,
} from '../types.ts';
import { countHosts, hostsIn } from './hosts.ts';
import { REPLICAS, replicasWanted } from './placement.ts';

/** The nodes that the controller's leader cannot reach. */
export interface UnreachableNodes {
  /** Nodes that get no new replicas. */
  readonly down: readonly NodeName[];
  /** The nodes among them whose replicas are to be replaced, since they have been unreachable for too long. */
  readonly dead: readonly NodeName[];
}

/** One change to the placement of replicas. */
export type Step =
  /** Replaces the replica on `from` by a new one on `to`. */
  | {
      readonly kind: 'replace';
      readonly group: GroupId;
      readonly from: NodeName;
      readonly to: NodeName;
    }
  /**
   * Replaces a replica while the replica on `to` is being moved away: it stays, and the new replica takes the place of the one on `from`
   * instead.
   */
  | {
      readonly kind: 'redirect';
      readonly group: GroupId;
      readonly from: NodeName;
      readonly to: NodeName;
    }
  | { readonly kind: 'add'; readonly group: GroupId; readonly to: NodeName }
  | { readonly kind: 'take-away'; readonly group: GroupId; readonly from: NodeName }
  /** Adds or removes several replicas in one change, so that a group never has four on its way between three and five. */
  | {
      readonly kind: 'resize';
      readonly group: GroupId;
      readonly added: readonly NodeName[];
      readonly removed: readonly NodeName[];
    }
  /** Makes the replica on this node the preferred leader. */
  | { readonly kind: 'prefer'; readonly group: GroupId; readonly node: NodeName }
  /** Creates a group for the first of these nodes. */
  | { readonly kind: 'new-group'; readonly nodes: readonly NodeName[] }
  | { readonly kind: 'drop-group'; readonly group: GroupId };

/**
 * Replicas that move only for the balance go to a node a few at a time: one for this many groups of the cluster. A drain that follows a join
 * then finds most of them in their old places, so that the data is copied about once.
 */
const GROUPS_PER_ARRIVAL = 16;

/** From level 9 on, a plan ends with this many steps, so that its command takes no long turn. The next plan follows half a second later. */
const STEPS_MAX = 128;

/** The placement of a group during planning. */
export interface GroupPlacement {
  readonly id: GroupId;
  /** The nodes of its replicas. The first one should lead the group. */
  nodes: readonly NodeName[];
  /** The nodes of the replicas that are being removed. */
  readonly leaving: readonly NodeName[];
  /** The nodes whose replicas may not be members of the group yet. */
  readonly arriving: readonly NodeName[];
  changing: boolean;
  /** The replicas before the plan. */
  readonly replicas: readonly ReplicaRecord[];
}

/** The placement of all groups while the next steps are planned. */
export class PlacementModel {
  readonly steps: Step[] = [];
  /** The groups that are not being removed. */
  readonly groups: GroupPlacement[];
  /** The nodes that may have replicas. */
  readonly takers: readonly MemberRecord[];
  /** Whether groups are independent of nodes, as from level 4 on. */
  readonly followsData: boolean;
  /** The number of hosts of the takers, each of which can have one replica of a group. */
  readonly hosts: number;
  /** The number of replicas that a group has if there are enough hosts. */
  readonly factor: number;
  /** Whether an operator has chosen it. Otherwise the plan must be that of builds before level 9. */
  readonly hasChosenFactor: boolean;
  /** The number of replicas that a group has while all nodes are up. */
  readonly replicasWanted: number;
  readonly hasSharedHosts: boolean;
  readonly leaderZone: string | undefined;
  readonly host: (name: NodeName) => HostName;
  readonly #stepsMax: number;
  readonly #byId = new Map<GroupId, GroupPlacement>();
  readonly #byNode = new Map<NodeName, Set<GroupPlacement>>();
  readonly #draining: ReadonlySet<NodeName>;
  readonly #down: ReadonlySet<NodeName>;
  readonly #dead: ReadonlySet<NodeName>;
  readonly #zones: ReadonlyMap<NodeName, string>;
  /**
   * For each node, the number of its replicas and the number of data groups that it should lead. They are stored, since thousands
   * of groups need them in each step.
   */
  readonly #loads = new Map<NodeName, number>();
  readonly #leads = new Map<NodeName, number>();
  readonly #arrivals = new Map<NodeName, number>();

  constructor(map: ClusterMap, { down, dead }: UnreachableNodes) {
    const { nodes, groups, level, leaderZone, replicationFactor } = map;
    this.factor = replicationFactor ?? REPLICAS;
    this.hasChosenFactor = replicationFactor !== undefined;
    this.leaderZone = leaderZone;
    this.#stepsMax = hasRule(level, 'bounded-plans') ? STEPS_MAX : Number.POSITIVE_INFINITY;
    this.followsData = hasRule(level, 'bounded-groups');
    this.#down = new Set([...down, ...dead]);
    this.#dead = new Set(dead);
    this.#draining = new Set(nodes.filter(({ draining }) => draining).map(({ name }) => name));
    this.#zones = new Map(nodes.map(({ name, zone }) => [name, zone]));
    this.takers = nodes.filter(({ name, draining }) => !draining && !this.#dead.has(name));
    this.hosts = countHosts(this.takers);
    this.replicasWanted = replicasWanted(map);
    this.hasSharedHosts = nodes.some(({ host }) => host !== undefined);
    this.host = hostsIn(nodes);
    this.groups = groups.filter(({ retiring }) => !retiring).map(seatsOf);
    for (const group of this.groups) {
      this.#byId.set(group.id, group);
      this.#count(group, 1);
    }
    for (const name of this.groups.flatMap(({ arriving }) => arriving)) this.#arrives(name);
  }

  /** Whether the plan may have further steps. */
  get hasRoom(): boolean {
    return this.steps.length < this.#stepsMax;
  }

  /** The groups that have a replica on the node, in any order. */
  groupsOn(name: NodeName): Iterable<GroupPlacement> {
    return this.#byNode.get(name) ?? [];
  }

  /** Whether another replica may move to the node for the balance. */
  hasTimeFor(name: NodeName): boolean {
    const arrivals = this.#arrivals.get(name) ?? 0;
    return !this.followsData || arrivals * GROUPS_PER_ARRIVAL < this.groups.length;
  }

  #arrives(name: NodeName): void {
    this.#arrivals.set(name, 1 + (this.#arrivals.get(name) ?? 0));
  }

  isUp(name: NodeName): boolean {
    return !this.#down.has(name);
  }

  isDead(name: NodeName): boolean {
    return this.#dead.has(name);
  }

  isDraining(name: NodeName): boolean {
    return this.#draining.has(name);
  }

  /** Whether the group is not changing and none of its replicas is on a node that is dead or being drained. */
  isWhole({ id, nodes, changing }: GroupPlacement): boolean {
    return id >= CONTROLLER_GROUP && !changing && nodes.every((name) => this.isTaker(name));
  }

  isTaker(name: NodeName): boolean {
    return !this.#dead.has(name) && !this.#draining.has(name);
  }

  /** The nodes of a group that may be its preferred leader, in their order: those in the preferred zone if it has any. */
  candidates({ nodes }: GroupPlacement): readonly NodeName[] {
    if (this.leaderZone === undefined) return nodes;
    const inZone = nodes.filter(
      (name) => this.zone(name) === this.leaderZone && this.isTaker(name),
    );
    return inZone.length > 0 ? inZone : nodes;
  }

  /** Whether the node is on another host than all of the others. */
  isApart(name: NodeName, others: readonly NodeName[]): boolean {
    return others.every((other) => this.host(other) !== this.host(name));
  }

  zone(name: NodeName): string {
    return this.#zones.get(name) ?? '';
  }

  /** The cost of a replica in a zone that has this many others of its group. The lowest sum puts five into three zones as 2, 2 and 1. */
  costBeside(others: number): number {
    return this.hasChosenFactor ? others : Math.min(1, others);
  }

  /** The cost of a replica in this zone beside those on `nodes`, of which `without` does not count. */
  zoneCost(zone: string, nodes: readonly NodeName[], without?: NodeName): number {
    let others = 0;
    for (const name of nodes) if (name !== without && this.zone(name) === zone) others++;
    return this.costBeside(others);
  }

  /** By how much the cost of a group rises if its replica on `from` moves to the zone of `to`. */
  zoneCostOfMove(nodes: readonly NodeName[], from: NodeName, to: NodeName): number {
    return this.zoneCost(this.zone(to), nodes, from) - this.zoneCost(this.zone(from), nodes, from);
  }

  /** The number of replicas that a node has when all changes in progress are complete. */
  load(name: NodeName): number {
    return this.#loads.get(name) ?? 0;
  }

  /** The number of data groups that the node should lead. */
  leads(name: NodeName): number {
    return this.#leads.get(name) ?? 0;
  }

  /** Returns a node for another replica beside those on `others`. It is on another host, and best in a zone with few of them and with few replicas. */
  target(others: readonly NodeName[], leaving: readonly NodeName[] = []): NodeName | undefined {
    const zones = others.map((name) => this.zone(name));
    const costs = new Map(zones.map((zone) => [zone, 1e6 * this.zoneCost(zone, others)]));
    const rank = ({ name, zone }: MemberRecord) => (costs.get(zone) ?? 0) + this.load(name);
    let [best, bestRank] = [undefined as NodeName | undefined, Number.POSITIVE_INFINITY];
    for (const node of this.takers) {
      const { name } = node;
      if (rank(node) >= bestRank || !this.isUp(name) || leaving.includes(name)) continue;
      if (this.isApart(name, others)) [best, bestRank] = [name, rank(node)];
    }
    return best;
  }

  take(step: Step): void {
    this.steps.push(step);
    if (step.kind === 'new-group') {
      const none = { leaving: [], arriving: [], replicas: [] };
      const group = { id: -1, nodes: step.nodes, changing: false, ...none };
      this.groups.push(group);
      this.#count(group, 1);
      return;
    }
    const group = this.#byId.get(step.group);
    if (!group) return;
    this.#count(group, -1);
    group.nodes = nodesAfter(group.nodes, step);
    this.#count(group, 1);
    if (step.kind !== 'prefer') group.changing = true;
    if ('to' in step) this.#arrives(step.to);
    if (step.kind === 'resize') for (const name of step.added) this.#arrives(name);
  }

  #count(group: GroupPlacement, by: 1 | -1): void {
    const { id, nodes } = group;
    for (const name of nodes) {
      this.#loads.set(name, this.load(name) + by);
      const own = this.#byNode.getOrInsert(name, new Set());
      own[by > 0 ? 'add' : 'delete'](group);
    }
    const [first] = nodes;
    if (first !== undefined && id !== CONTROLLER_GROUP) {
      this.#leads.set(first, this.leads(first) + by);
    }
  }
}

/**
 * Returns the replicas that may not be members of the group yet. Usually, this is only the newest one. If the newest one is being
 * removed again, and another one that was to be removed stays in its place, it can be any: the one that stays may have been removed
 * from the group already and have to be added again. The same holds if the change was redirected.
 */
export function joiningReplicas(group: GroupRecord): readonly ReplicaRecord[] {
  if (!group.changing) return [];
  const newest = group.isRedirected ? undefined : newestReplica(group);
  return newest ? [newest] : group.replicas;
}

/** Returns the replica of a group that was made last, unless it is being removed again. */
export function newestReplica({ replicas, leaving }: GroupRecord): ReplicaRecord | undefined {
  const last = [...replicas, ...leaving].reduce((a, b) => (b.replica > a.replica ? b : a));
  return replicas.includes(last) ? last : undefined;
}

function seatsOf(group: GroupRecord): GroupPlacement {
  const { id, replicas, leaving, changing } = group;
  return {
    id,
    nodes: replicas.map(({ node }) => node),
    leaving: leaving.map(({ node }) => node),
    arriving: joiningReplicas(group).map(({ node }) => node),
    changing,
    replicas,
  };
}

function nodesAfter(nodes: readonly NodeName[], step: Step): readonly NodeName[] {
  switch (step.kind) {
    case 'replace':
    case 'redirect':
      return nodes.map((node) => (node === step.from ? step.to : node));
    case 'add':
      return [...nodes, step.to];
    case 'take-away':
      return nodes.filter((node) => node !== step.from);
    case 'resize':
      return [...nodes.filter((node) => !step.removed.includes(node)), ...step.added];
    case 'prefer':
      return [step.node, ...nodes.filter((node) => node !== step.node)];
    default:
      return nodes;
  }
}
