import { hasRule } from '../../rules/index.ts';
import { groupsInUse } from '../tables/catalogue.ts';
import { type ClusterMap, CONTROLLER_GROUP, type NodeName } from '../types.ts';
import { countHosts, secondOnHost } from './hosts.ts';
import { leaderChain } from './leader-chain.ts';
import { REPLICAS } from './placement.ts';
import {
  type GroupPlacement,
  PlacementModel,
  type Step,
  type UnreachableNodes,
} from './placement-model.ts';
import { cancelledGrowth, nextShrinkStep, resizeGroups } from './resize.ts';

/** From level 9 on, a plan has at most this many chains of hand-overs, since the search for each goes through all groups. */
const CHAINS_MAX = 8;

/**
 * Returns the next steps towards a placement with these properties (C5):
 *
 * - Each group has the number of replicas that the operator has chosen, if there are enough hosts (C16).
 * - The replicas of a group are on different hosts (C14), and spread evenly over the zones.
 * - No replica is on a node that is dead or being drained.
 * - The numbers of replicas on the nodes differ by at most one, if the hosts and zones allow it.
 * - Every node has a group that it should lead. If a zone is preferred, the groups that have a replica there should be led there instead.
 *
 * As few replicas move as possible. A group changes only when its last change is complete, and only if this has a purpose. There
 * are no steps if the placement has all properties. The function is pure: the same map and troubles give the same steps.
 */
export function nextSteps(map: ClusterMap, troubles: UnreachableNodes): readonly Step[] {
  const model = new PlacementModel(map, troubles);
  const inUse = map.groups.some(({ retiring }) => retiring) ? groupsInUse(map) : new Set();
  for (const { id, retiring } of map.groups) {
    if (retiring && !inUse.has(id)) model.take({ kind: 'drop-group', group: id });
  }
  for (const group of model.groups) {
    const step = model.hasRoom && neededStep(model, group);
    if (step) model.take(step);
  }
  if (!model.followsData) addGroupsToLead(model);
  // This copies nothing, and is needed most while a site is down.
  for (const step of stepsToLeaderZone(model)) if (model.hasRoom) model.take(step);
  const isResizing = resizeGroups(model);
  // The placement is improved only if all nodes are up. Otherwise, there is more urgent work, and the missing nodes may return
  // soon. While groups wait to be resized, the numbers of replicas on the nodes say nothing.
  if (!isResizing && model.takers.every(({ name }) => model.isUp(name))) {
    spreadOverZones(model);
    for (const find of [evenStep, preferStep]) {
      for (let step = model.hasRoom && find(model); step; step = model.hasRoom && find(model))
        model.take(step);
    }
    if (model.hasSharedHosts || hasRule(map.level, 'leader-chains'))
      chainLeaders(
        model,
        hasRule(map.level, 'bounded-plans') ? CHAINS_MAX : Number.POSITIVE_INFINITY,
      );
    if (model.hasRoom && model.hasSharedHosts && model.leaderZone === undefined) {
      const step = leadStep(model);
      if (step) model.take(step);
    }
  }
  // Moving shards to a new group copies them three times. It comes last, so that it is left out if a drain follows the join.
  const isQuiet = model.groups.every(({ changing }) => !changing);
  if (model.followsData && isQuiet) addGroupsToLead(model);
  return model.steps;
}

function stepsToLeaderZone(model: PlacementModel): readonly Step[] {
  if (model.leaderZone === undefined) return [];
  return model.groups.flatMap((group) => {
    const [node] = model.candidates(group);
    const isDue = group.id >= CONTROLLER_GROUP && !group.changing && node !== group.nodes[0];
    return isDue && node !== undefined ? { kind: 'prefer', group: group.id, node } : [];
  });
}

function chainLeaders(model: PlacementModel, chainsMax: number): void {
  for (let chains = 0; chains < chainsMax && model.hasRoom; chains++) {
    const groups = model.groups
      .filter((group) => group.id > CONTROLLER_GROUP && model.isWhole(group))
      .map((group) => ({ id: group.id, nodes: model.candidates(group) }));
    const chain = leaderChain(groups, (name) => model.leads(name));
    if (chain.length === 0) return;
    for (const handOver of chain) model.take({ kind: 'prefer', ...handOver });
  }
}

/**
 * Returns a step that moves a leader with its replica, to a node that has fewer replicas and leads at least two groups fewer. On a single
 * host, a node whose only replica is that of the controller would otherwise stay idle, since no hand-over can reach it.
 */
function leadStep(model: PlacementModel): Step | undefined {
  // A hand-over may become possible when a change is complete, and it copies nothing.
  if (!model.groups.every((group) => model.isWhole(group))) return undefined;
  const fewest = Math.min(...model.takers.map(({ name }) => model.leads(name)));
  const idle = model.takers.filter(({ name }) => model.leads(name) === fewest);
  for (const { id, nodes, leaving } of model.groups) {
    const [from, ...others] = nodes;
    if (id === CONTROLLER_GROUP || from === undefined || model.leads(from) - fewest < 2) continue;
    const to = idle.find(
      ({ name }) =>
        model.load(name) < model.load(from) &&
        model.isApart(name, others) &&
        !leaving.includes(name) &&
        model.zoneCostOfMove(nodes, from, name) <= 0,
    );
    if (to) return { kind: 'replace', group: id, from, to: to.name };
  }
  return undefined;
}

function addGroupsToLead(model: PlacementModel): void {
  for (const { name, group } of model.takers) {
    if (group !== 0 || !model.isUp(name) || !model.hasRoom) continue;
    // The controller's group is among the groups.
    if (model.followsData && model.groups.length > model.takers.length) return;
    const nodes = nodesBeside(model, name);
    // While a host is down, the group would begin with too few replicas, and shards would move there from groups that have all.
    if (model.hasSharedHosts && nodes.length < model.replicasWanted) return;
    model.take({ kind: 'new-group', nodes });
  }
}

/** The nodes for a group that is added for more data. Undefined if too few are up. */
export function nodesOfNewGroup(
  map: ClusterMap,
  down: readonly NodeName[],
): readonly NodeName[] | undefined {
  const model = new PlacementModel(map, { down, dead: [] });
  const first = model.target([]);
  const nodes = first === undefined ? [] : nodesBeside(model, first);
  return nodes.length >= Math.max(1, model.replicasWanted) ? nodes : undefined;
}

/** Returns a step that is necessary: it replaces a replica on a node that is dead or being drained, or adds a missing one. */
function neededStep(model: PlacementModel, group: GroupPlacement): Step | undefined {
  const { id, nodes, leaving, changing, arriving } = group;
  const lives = (name: NodeName) => !model.isDead(name);
  const replace = (from: NodeName): Step | undefined => {
    const others = nodes.filter((name) => name !== from);
    // If there is no other node, a replica that was to be removed stays.
    const staying = leaving.find(
      (name) => model.isTaker(name) && model.isUp(name) && model.isApart(name, others),
    );
    const to = model.target(others, [...leaving, from]) ?? staying;
    return to === undefined ? undefined : { kind: 'replace', group: id, from, to };
  };
  const takeAway = (from: NodeName): Step | undefined => {
    const isTooMany = model.isDraining(from) && nodes.length > Math.max(1, model.hosts);
    return isTooMany ? { kind: 'take-away', group: id, from } : undefined;
  };
  const quorum = (nodes.length >> 1) + 1;
  if (changing) {
    const cancelled = cancelledGrowth(model, group);
    if (cancelled) return cancelled;
    // The new replica is on a node that is dead or being drained. In the first case, the change would never end. In the second
    // case, the replica may never have been added.
    const dead = model.hasChosenFactor ? arriving.find((name) => !lives(name)) : undefined;
    const lost = dead ?? arriving.find((name) => !model.isTaker(name));
    if (lost === undefined) return redirectStep(model, group);
    const others = [...nodes.filter((name) => name !== lost), ...leaving];
    // A group that grows may still have only three voters, of which two are enough.
    const needed = model.hasChosenFactor && arriving.length > 1 ? Math.min(quorum, 2) : quorum;
    const step = others.filter(lives).length >= needed ? replace(lost) : undefined;
    // If no node can replace the replica, it is dropped, provided that the others can continue without it.
    const canGoOn = nodes.every((name) => name === lost || model.isUp(name));
    return (
      step ??
      (model.followsData && canGoOn ? takeAway(lost) : undefined) ??
      withoutDead(model, group)
    );
  }
  // Without a majority that is alive, the group cannot change its members.
  if (nodes.filter(lives).length < quorum) return undefined;
  const dead = nodes.filter((name) => !lives(name));
  const drained = (dead.length > 0 ? dead : nodes).find((name) => model.isDraining(name));
  // Of two dead replicas, the operator may have drained only one.
  const lost = model.hasChosenFactor ? (drained ?? dead[0]) : (dead[0] ?? drained);
  if (lost !== undefined && model.hasChosenFactor && nodes.length > model.factor)
    return nextShrinkStep(model, group);
  if (lost !== undefined) return replace(lost) ?? takeAway(lost);
  // Only `nodes forget` can leave this behind, if it keeps a replica that was being removed.
  const second = model.hasSharedHosts ? secondOnHost(nodes, model.host) : undefined;
  if (second !== undefined)
    return replace(second) ?? { kind: 'take-away', group: id, from: second };
  if (nodes.length >= Math.min(REPLICAS, model.hosts)) return undefined;
  const to = model.target(nodes, leaving);
  return to === undefined ? undefined : { kind: 'add', group: id, to };
}

/**
 * A change of a large group would never end with a new replica on a dead node. Without the dead ones it survives as many failures. It goes
 * below three replicas only if the operator has drained them, and there are no hosts for more.
 */
function withoutDead(
  model: PlacementModel,
  { id, nodes, arriving }: GroupPlacement,
): Step | undefined {
  if (!model.hasChosenFactor || !arriving.some((name) => model.isDead(name))) return undefined;
  const removed = nodes.filter((name) => model.isDead(name));
  const kept = nodes.filter((name) => !removed.includes(name));
  const areDrained = removed.every((name) => model.isDraining(name));
  const fewest = areDrained ? Math.max(1, Math.min(REPLICAS, model.hosts)) : REPLICAS;
  const canGoOn = kept.length >= fewest && kept.every((name) => model.isUp(name));
  return canGoOn ? { kind: 'resize', group: id, added: [], removed } : undefined;
}

/**
 * Returns a step for a group that moves a replica away from a node, and would then have to copy one back there, because another of its nodes
 * is being drained. That happens if a drain follows a join.
 */
function redirectStep(
  model: PlacementModel,
  { id, nodes, leaving, arriving }: GroupPlacement,
): Step | undefined {
  if (!model.followsData || leaving.length !== 1 || arriving.length !== 1) return undefined;
  const from = nodes.find((name) => model.isDraining(name));
  const others = nodes.filter((name) => name !== from);
  if (from === undefined || !others.every((name) => model.isTaker(name))) return undefined;
  const to = model.target(others, [from]);
  return to !== undefined && to === leaving[0]
    ? { kind: 'redirect', group: id, from, to }
    : undefined;
}

/** The nodes of a new group, beginning with this one. */
function nodesBeside(model: PlacementModel, name: NodeName): readonly NodeName[] {
  const nodes = [name];
  while (nodes.length < model.factor) {
    const next = model.target(nodes);
    if (next === undefined) break;
    nodes.push(next);
  }
  return nodes;
}

/** Takes a step for each group that has two replicas more in one zone than in another one with a free host. */
function spreadOverZones(model: PlacementModel): void {
  // The costs of all places that a group can have, the cheapest first. They spare the search for groups that cannot be spread better.
  const places = [...Map.groupBy(model.takers, (node) => node.zone).values()]
    .flatMap((inZone) => Array.from({ length: countHosts(inZone) }, (_, i) => model.costBeside(i)))
    .sort((a, b) => a - b);
  for (const group of model.groups) {
    const { id, nodes, leaving } = group;
    if (!model.hasRoom) return;
    const excess = nodes.reduce(
      (sum, name, i) =>
        sum + model.zoneCost(model.zone(name), nodes.slice(0, i)) - (places[i] ?? 0),
      0,
    );
    if (excess <= 0 || !model.isWhole(group)) continue;
    const costOf = (name: NodeName) => model.zoneCost(model.zone(name), nodes, name);
    const [from] = nodes.toSorted((a, b) => costOf(b) - costOf(a) || model.load(b) - model.load(a));
    if (from === undefined) continue;
    const others = nodes.filter((name) => name !== from);
    const to = model.target(others, [...leaving, from]);
    if (to === undefined || model.zoneCostOfMove(nodes, from, to) >= 0) continue;
    model.take({ kind: 'replace', group: id, from, to });
  }
}

/** Returns a step from a node with many replicas to one with few, if the numbers differ by more than one. */
function evenStep(model: PlacementModel): Step | undefined {
  const byLoad = model.takers
    .map(({ name, zone }) => ({ name, zone, load: model.load(name) }))
    .sort((a, b) => a.load - b.load);
  for (const from of byLoad.toReversed()) {
    // Zones of different sizes keep hundreds of nodes uneven for good, and each pair of them must not cost a search.
    const byZone = new Map<string, readonly GroupPlacement[]>();
    for (const [at, to] of byLoad.entries()) {
      if (from.load - to.load < 2) break;
      // It waits for its turn. A move to a node with more replicas would have to be made up for later.
      if (!model.hasTimeFor(to.name)) {
        if (byLoad[at + 1]?.load === to.load) continue;
        return undefined;
      }
      const movable = byZone.getOrInsertComputed(to.zone, () =>
        movableToZoneOf(model, from.name, to.name),
      );
      const step = movable.length > 0 && evenStepBetween(model, movable, from.name, to.name);
      if (step) return step;
    }
  }
  return undefined;
}

/** The groups that would be spread as well over the zones if their replica on `from` moved to the zone of `to`. */
function movableToZoneOf(
  model: PlacementModel,
  from: NodeName,
  to: NodeName,
): readonly GroupPlacement[] {
  return [...model.groupsOn(from)].filter(
    (group) => model.zoneCostOfMove(group.nodes, from, to) <= 0 && model.isWhole(group),
  );
}

function evenStepBetween(
  model: PlacementModel,
  movable: readonly GroupPlacement[],
  from: NodeName,
  to: NodeName,
): Step | undefined {
  const candidates = movable.filter(({ nodes, leaving }) => {
    const others = nodes.filter((name) => name !== from);
    return model.isApart(to, others) && !leaving.includes(to);
  });
  // A replica that should lead moves only if the target has fewer such replicas.
  const wantsLead = model.leads(from) - model.leads(to) >= 2;
  // Leading the controller does not count as load. Clusters without shared hosts must plan like older builds, which count it.
  const isLed = ({ id, nodes }: GroupPlacement) =>
    nodes[0] === from && !(model.hasSharedHosts && id === CONTROLLER_GROUP);
  const rank = (group: GroupPlacement) => (isLed(group) === wantsLead ? 0 : 1);
  const [best] = candidates.sort((a, b) => rank(a) - rank(b) || a.id - b.id);
  return best && { kind: 'replace', group: best.id, from, to };
}

/** Returns a step that spreads the leaders. It only names another preferred leader, and no replica moves. */
function preferStep(model: PlacementModel): Step | undefined {
  for (const group of model.groups) {
    const { id, changing } = group;
    const candidates = model.candidates(group);
    const first = candidates[0];
    if (changing || id <= CONTROLLER_GROUP || first === undefined) continue;
    const fewer = model.leads(first) - 2;
    if (!candidates.some((name) => model.leads(name) <= fewer)) continue;
    const takers = candidates.slice(1).filter((name) => model.isTaker(name));
    takers.sort((a, b) => model.leads(a) - model.leads(b));
    const [node] = takers;
    if (node === undefined || model.leads(first) - model.leads(node) < 2) continue;
    return { kind: 'prefer', group: id, node };
  }
  return undefined;
}
