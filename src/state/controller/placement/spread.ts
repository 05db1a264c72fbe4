import { supports } from '../../../base/levels/index.ts';
import { groupsInUse } from '../tables/catalogue.ts';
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
import { countHosts, hostsIn, secondOnHost } from './hosts.ts';
import { leaderChain } from './leader-chain.ts';
import { REPLICAS } from './placement.ts';

/** The nodes that the controller's leader cannot reach. */
export interface Troubles {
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
  /** Makes the replica on this node the preferred leader. */
  | { readonly kind: 'prefer'; readonly group: GroupId; readonly node: NodeName }
  /** Creates a group for the first of these nodes. */
  | { readonly kind: 'new-group'; readonly nodes: readonly NodeName[] }
  | { readonly kind: 'drop-group'; readonly group: GroupId };

/**
 * Returns the next steps towards a placement with these properties (C5):
 *
 * - The replicas of a group are on different hosts (C14), and in different zones if possible.
 * - No replica is on a node that is dead or being drained.
 * - The numbers of replicas on the nodes differ by at most one, if the hosts and zones allow it.
 * - Every node has a group that it should lead. If a zone is preferred, the groups that have a replica there should be led there instead.
 *
 * As few replicas move as possible. A group changes only when its last change is complete, and only if this has a purpose. There
 * are no steps if the placement has all properties. The function is pure: the same map and troubles give the same steps.
 */
export function nextSteps(map: ClusterMap, troubles: Troubles): readonly Step[] {
  const board = new Board(map, troubles);
  const inUse = map.groups.some(({ retiring }) => retiring) ? groupsInUse(map) : new Set();
  for (const { id, retiring } of map.groups) {
    if (retiring && !inUse.has(id)) board.take({ kind: 'drop-group', group: id });
  }
  for (const group of board.groups) {
    const step = neededStep(board, group);
    if (step) board.take(step);
  }
  if (!board.followsData) addGroupsToLead(board);
  // This copies nothing, and is needed most while a site is down.
  for (const step of stepsToLeaderZone(board)) board.take(step);
  // The placement is improved only if all nodes are up. Otherwise, there is more urgent work, and the missing nodes may return
  // soon.
  if (board.takers.every(({ name }) => board.isUp(name))) {
    const evening = [zoneStep, evenStep, preferStep];
    for (const find of evening) {
      for (let step = find(board); step; step = find(board)) board.take(step);
    }
    if (board.hasSharedHosts || supports(map.level, 'leader-chains')) chainLeaders(board);
    if (board.hasSharedHosts && board.leaderZone === undefined) {
      const step = leadStep(board);
      if (step) board.take(step);
    }
  }
  // Moving shards to a new group copies them three times. It comes last, so that it is left out if a drain follows the join.
  const isQuiet = board.groups.every(({ changing }) => !changing);
  if (board.followsData && isQuiet) addGroupsToLead(board);
  return board.steps;
}

function stepsToLeaderZone(board: Board): readonly Step[] {
  if (board.leaderZone === undefined) return [];
  return board.groups.flatMap((group) => {
    const [node] = board.candidates(group);
    const isDue = group.id >= CONTROLLER_GROUP && !group.changing && node !== group.nodes[0];
    return isDue && node !== undefined ? { kind: 'prefer', group: group.id, node } : [];
  });
}

function chainLeaders(board: Board): void {
  for (;;) {
    const groups = board.groups
      .filter((group) => group.id > CONTROLLER_GROUP && board.isWhole(group))
      .map((group) => ({ id: group.id, nodes: board.candidates(group) }));
    const chain = leaderChain(groups, (name) => board.leads(name));
    if (chain.length === 0) return;
    for (const handOver of chain) board.take({ kind: 'prefer', ...handOver });
  }
}

/**
 * Returns a step that moves a leader with its replica, to a node that has fewer replicas and leads at least two groups fewer. On a single
 * host, a node whose only replica is that of the controller would otherwise stay idle, since no hand-over can reach it.
 */
function leadStep(board: Board): Step | undefined {
  // A hand-over may become possible when a change is complete, and it copies nothing.
  if (!board.groups.every((group) => board.isWhole(group))) return undefined;
  const fewest = Math.min(...board.takers.map(({ name }) => board.leads(name)));
  for (const { id, nodes, leaving } of board.groups) {
    const [from, ...others] = nodes;
    if (id === CONTROLLER_GROUP || from === undefined || board.leads(from) - fewest < 2) continue;
    const to = board.takers.find(
      ({ name }) =>
        board.leads(name) === fewest &&
        board.load(name) < board.load(from) &&
        board.isApart(name, others) &&
        !leaving.includes(name) &&
        board.zones([name, ...others]) >= board.zones(nodes),
    );
    if (to) return { kind: 'replace', group: id, from, to: to.name };
  }
  return undefined;
}

function addGroupsToLead(board: Board): void {
  for (const { name, group } of board.takers) {
    if (group !== 0 || !board.isUp(name)) continue;
    // The controller's group is among the groups.
    if (board.followsData && board.groups.length > board.takers.length) return;
    const nodes = nodesBeside(board, name);
    // While a host is down, the group would begin with too few replicas, and shards would move there from groups that have all.
    if (board.hasSharedHosts && nodes.length < board.replicasWanted) return;
    board.take({ kind: 'new-group', nodes });
  }
}

/** The nodes for a group that is added for more data. Undefined if too few are up. */
export function nodesOfNewGroup(
  map: ClusterMap,
  down: readonly NodeName[],
): readonly NodeName[] | undefined {
  const board = new Board(map, { down, dead: [] });
  const first = board.target([]);
  const nodes = first === undefined ? [] : nodesBeside(board, first);
  return nodes.length >= Math.max(1, board.replicasWanted) ? nodes : undefined;
}

/**
 * Replicas that move only for the balance go to a node a few at a time: one for this many groups of the cluster. A drain that follows a join
 * then finds most of them in their old places, so that the data is copied about once.
 */
const GROUPS_PER_ARRIVAL = 16;

/** The placement of a group during planning. */
interface Seats {
  readonly id: GroupId;
  /** The nodes of its replicas. The first one should lead the group. */
  nodes: readonly NodeName[];
  /** The nodes of the replicas that are being removed. */
  readonly leaving: readonly NodeName[];
  /** The nodes whose replicas may not be members of the group yet. */
  readonly arriving: readonly NodeName[];
  changing: boolean;
}

class Board {
  readonly steps: Step[] = [];
  /** The groups that are not being removed. */
  readonly groups: Seats[];
  /** The nodes that may have replicas. */
  readonly takers: readonly MemberRecord[];
  /** Whether groups are independent of nodes, as from level 4 on. */
  readonly followsData: boolean;
  /** The number of hosts of the takers, each of which can have one replica of a group. */
  readonly hosts: number;
  /** The number of replicas that a group has while all nodes are up. */
  readonly replicasWanted: number;
  readonly hasSharedHosts: boolean;
  readonly leaderZone: string | undefined;
  readonly host: (name: NodeName) => HostName;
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

  constructor({ nodes, groups, level, leaderZone }: ClusterMap, { down, dead }: Troubles) {
    this.leaderZone = leaderZone;
    this.followsData = supports(level, 'bounded-groups');
    this.#down = new Set([...down, ...dead]);
    this.#dead = new Set(dead);
    this.#draining = new Set(nodes.filter(({ draining }) => draining).map(({ name }) => name));
    this.#zones = new Map(nodes.map(({ name, zone }) => [name, zone]));
    this.takers = nodes.filter(({ name, draining }) => !draining && !this.#dead.has(name));
    this.hosts = countHosts(this.takers);
    this.replicasWanted = Math.min(REPLICAS, countHosts(nodes.filter(({ draining }) => !draining)));
    this.hasSharedHosts = nodes.some(({ host }) => host !== undefined);
    this.host = hostsIn(nodes);
    this.groups = groups.filter(({ retiring }) => !retiring).map(seatsOf);
    for (const group of this.groups) this.#count(group, 1);
    for (const name of this.groups.flatMap(({ arriving }) => arriving)) this.#arrives(name);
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
  isWhole({ id, nodes, changing }: Seats): boolean {
    return id >= CONTROLLER_GROUP && !changing && nodes.every((name) => this.isTaker(name));
  }

  isTaker(name: NodeName): boolean {
    return !this.#dead.has(name) && !this.#draining.has(name);
  }

  /** The nodes of a group that may be its preferred leader, in their order: those in the preferred zone if it has any. */
  candidates({ nodes }: Seats): readonly NodeName[] {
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

  zones(names: readonly NodeName[]): number {
    return new Set(names.map((name) => this.zone(name))).size;
  }

  /** The number of replicas that a node has when all changes in progress are complete. */
  load(name: NodeName): number {
    return this.#loads.get(name) ?? 0;
  }

  /** The number of data groups that the node should lead. */
  leads(name: NodeName): number {
    return this.#leads.get(name) ?? 0;
  }

  /** Returns a node for another replica beside those on `others`. It is on another host, and best in another zone and with few replicas. */
  target(others: readonly NodeName[], leaving: readonly NodeName[] = []): NodeName | undefined {
    const zones = new Set(others.map((name) => this.zone(name)));
    const rank = ({ name, zone }: MemberRecord) => (zones.has(zone) ? 1e6 : 0) + this.load(name);
    const free = this.takers.filter(
      ({ name }) => this.isUp(name) && this.isApart(name, others) && !leaving.includes(name),
    );
    return free.sort((a, b) => rank(a) - rank(b))[0]?.name;
  }

  take(step: Step): void {
    this.steps.push(step);
    if (step.kind === 'new-group') {
      const group = { id: -1, nodes: step.nodes, leaving: [], changing: false, arriving: [] };
      this.groups.push(group);
      this.#count(group, 1);
      return;
    }
    const group = this.groups.find(({ id }) => id === step.group);
    if (!group) return;
    this.#count(group, -1);
    group.nodes = nodesAfter(group.nodes, step);
    this.#count(group, 1);
    if (step.kind !== 'prefer') group.changing = true;
    if ('to' in step) this.#arrives(step.to);
  }

  #count({ id, nodes }: Seats, by: 1 | -1): void {
    for (const name of nodes) this.#loads.set(name, this.load(name) + by);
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
export function arrivingOf(group: GroupRecord): readonly ReplicaRecord[] {
  if (!group.changing) return [];
  const newest = group.isRedirected ? undefined : newestOf(group);
  return newest ? [newest] : group.replicas;
}

/** Returns the replica of a group that was made last, unless it is being removed again. */
export function newestOf({ replicas, leaving }: GroupRecord): ReplicaRecord | undefined {
  const last = [...replicas, ...leaving].reduce((a, b) => (b.replica > a.replica ? b : a));
  return replicas.includes(last) ? last : undefined;
}

function seatsOf(group: GroupRecord): Seats {
  const { id, replicas, leaving, changing } = group;
  return {
    id,
    nodes: replicas.map(({ node }) => node),
    leaving: leaving.map(({ node }) => node),
    arriving: arrivingOf(group).map(({ node }) => node),
    changing,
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
    case 'prefer':
      return [step.node, ...nodes.filter((node) => node !== step.node)];
    default:
      return nodes;
  }
}

/** Returns a step that is necessary: it replaces a replica on a node that is dead or being drained, or adds a missing one. */
function neededStep(board: Board, group: Seats): Step | undefined {
  const { id, nodes, leaving, changing, arriving } = group;
  const lives = (name: NodeName) => !board.isDead(name);
  const replace = (from: NodeName): Step | undefined => {
    const others = nodes.filter((name) => name !== from);
    // If there is no other node, a replica that was to be removed stays.
    const staying = leaving.find(
      (name) => board.isTaker(name) && board.isUp(name) && board.isApart(name, others),
    );
    const to = board.target(others, [...leaving, from]) ?? staying;
    return to === undefined ? undefined : { kind: 'replace', group: id, from, to };
  };
  const takeAway = (from: NodeName): Step | undefined => {
    const isTooMany = board.isDraining(from) && nodes.length > Math.max(1, board.hosts);
    return isTooMany ? { kind: 'take-away', group: id, from } : undefined;
  };
  const quorum = (nodes.length >> 1) + 1;
  if (changing) {
    // The new replica is on a node that is dead or being drained. In the first case, the change would never end. In the second
    // case, the replica may never have been added.
    const lost = arriving.find((name) => !board.isTaker(name));
    if (lost === undefined) return redirectStep(board, group);
    const others = [...nodes.filter((name) => name !== lost), ...leaving];
    const step = others.filter(lives).length >= quorum ? replace(lost) : undefined;
    // If no node can replace the replica, it is dropped, provided that the others can continue without it.
    const canGoOn = nodes.every((name) => name === lost || board.isUp(name));
    return step ?? (board.followsData && canGoOn ? takeAway(lost) : undefined);
  }
  // Without a majority that is alive, the group cannot change its members.
  if (nodes.filter(lives).length < quorum) return undefined;
  const lost = nodes.find((name) => !lives(name)) ?? nodes.find((name) => board.isDraining(name));
  if (lost !== undefined) return replace(lost) ?? takeAway(lost);
  // Only `nodes forget` can leave this behind, if it keeps a replica that was being removed.
  const second = board.hasSharedHosts ? secondOnHost(nodes, board.host) : undefined;
  if (second !== undefined)
    return replace(second) ?? { kind: 'take-away', group: id, from: second };
  if (nodes.length >= Math.min(REPLICAS, board.hosts)) return undefined;
  const to = board.target(nodes, leaving);
  return to === undefined ? undefined : { kind: 'add', group: id, to };
}

/**
 * Returns a step for a group that moves a replica away from a node, and would then have to copy one back there, because another of its nodes
 * is being drained. That happens if a drain follows a join.
 */
function redirectStep(board: Board, { id, nodes, leaving, arriving }: Seats): Step | undefined {
  if (!board.followsData || leaving.length !== 1 || arriving.length !== 1) return undefined;
  const from = nodes.find((name) => board.isDraining(name));
  const others = nodes.filter((name) => name !== from);
  if (from === undefined || !others.every((name) => board.isTaker(name))) return undefined;
  const to = board.target(others, [from]);
  return to !== undefined && to === leaving[0]
    ? { kind: 'redirect', group: id, from, to }
    : undefined;
}

/** The nodes of a new group, beginning with this one. */
function nodesBeside(board: Board, name: NodeName): readonly NodeName[] {
  const nodes = [name];
  while (nodes.length < REPLICAS) {
    const next = board.target(nodes);
    if (next === undefined) break;
    nodes.push(next);
  }
  return nodes;
}

/** Returns a step for a group that has two replicas in one zone while another zone has none. */
function zoneStep(board: Board): Step | undefined {
  const zones = board.zones(board.takers.map(({ name }) => name));
  for (const group of board.groups) {
    const { id, nodes, leaving } = group;
    if (!board.isWhole(group) || board.zones(nodes) >= Math.min(nodes.length, zones)) continue;
    const isTwice = (name: NodeName) =>
      nodes.some((other) => other !== name && board.zone(other) === board.zone(name));
    const candidates = nodes.filter(isTwice);
    candidates.sort((a, b) => board.load(b) - board.load(a));
    const [from] = candidates;
    if (from === undefined) continue;
    const others = nodes.filter((name) => name !== from);
    const to = board.target(others, [...leaving, from]);
    if (to === undefined || others.some((name) => board.zone(name) === board.zone(to))) continue;
    return { kind: 'replace', group: id, from, to };
  }
  return undefined;
}

/** Returns a step from a node with many replicas to one with few, if the numbers differ by more than one. */
function evenStep(board: Board): Step | undefined {
  const byLoad = board.takers
    .map(({ name }) => ({ name, load: board.load(name) }))
    .sort((a, b) => a.load - b.load);
  for (const from of byLoad.toReversed()) {
    for (const to of byLoad) {
      if (from.load - to.load < 2) break;
      // It waits for its turn. A move to a node with more replicas would have to be made up for later.
      if (!board.hasTimeFor(to.name)) {
        if (byLoad[byLoad.indexOf(to) + 1]?.load === to.load) continue;
        return undefined;
      }
      const step = evenStepBetween(board, from.name, to.name);
      if (step) return step;
    }
  }
  return undefined;
}

function evenStepBetween(board: Board, from: NodeName, to: NodeName): Step | undefined {
  const candidates = board.groups.filter((group) => {
    const { nodes, leaving } = group;
    if (!board.isWhole(group) || !nodes.includes(from)) return false;
    const others = nodes.filter((name) => name !== from);
    if (!board.isApart(to, others) || leaving.includes(to)) return false;
    const after = nodes.map((name) => (name === from ? to : name));
    return board.zones(after) >= board.zones(nodes);
  });
  // A replica that should lead moves only if the target has fewer such replicas.
  const wantsLead = board.leads(from) - board.leads(to) >= 2;
  // Leading the controller does not count as load. Clusters without shared hosts must plan like older builds, which count it.
  const isLed = ({ id, nodes }: Seats) =>
    nodes[0] === from && !(board.hasSharedHosts && id === CONTROLLER_GROUP);
  const rank = (group: Seats) => (isLed(group) === wantsLead ? 0 : 1);
  const [best] = candidates.sort((a, b) => rank(a) - rank(b) || a.id - b.id);
  return best && { kind: 'replace', group: best.id, from, to };
}

/** Returns a step that spreads the leaders. It only names another preferred leader, and no replica moves. */
function preferStep(board: Board): Step | undefined {
  for (const group of board.groups) {
    const { id, changing } = group;
    const [first, ...others] = board.candidates(group);
    if (changing || id <= CONTROLLER_GROUP || first === undefined) continue;
    const takers = others.filter((name) => board.isTaker(name));
    takers.sort((a, b) => board.leads(a) - board.leads(b));
    const [node] = takers;
    if (node === undefined || board.leads(first) - board.leads(node) < 2) continue;
    return { kind: 'prefer', group: id, node };
  }
  return undefined;
}
