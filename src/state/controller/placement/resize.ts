import type { NodeName } from '../types.ts';
import { hostOf } from './hosts.ts';
import { REPLICAS } from './placement.ts';
import type { GroupPlacement, PlacementModel, Step } from './placement-model.ts';

// The steps by which groups get the number of replicas that an operator has chosen (C16).

/** A group is resized only while fewer than this many change for each node. With two copies each, that keeps the four installations of a node busy. */
const CHANGES_PER_NODE = 2;

/** Takes steps for groups with too few or too many replicas. Returns whether some have to wait for their turn. */
export function resizeGroups(model: PlacementModel): boolean {
  if (!model.hasChosenFactor) return false;
  const size = Math.min(model.factor, model.hosts);
  const hostsUp = new Set(model.takers.filter(({ name }) => model.isUp(name)).map(hostOf));
  // A group waits for a host that is down, since four replicas in three zones do not survive the loss of each zone.
  const canGrow = ({ nodes }: GroupPlacement) =>
    hostsUp.size - nodes.filter((name) => hostsUp.has(model.host(name))).length >=
    size - nodes.length;
  let turns = CHANGES_PER_NODE * model.takers.length;
  for (const { changing } of model.groups) if (changing) turns--;
  for (const group of model.groups) {
    const { id, nodes, changing } = group;
    const grows = nodes.length >= REPLICAS && nodes.length < size && canGrow(group);
    if (id < 0 || changing || !(grows || nodes.length > model.factor)) continue;
    if (turns <= 0 || !model.hasRoom) return true;
    const step = grows ? growth(model, group, size) : nextShrinkStep(model, group);
    if (!step) continue;
    model.take(step);
    turns--;
  }
  return false;
}

function growth(model: PlacementModel, group: GroupPlacement, size: number): Step | undefined {
  const { id, nodes } = group;
  if (!model.isWhole(group) || !hasMajorityUp(model, nodes)) return undefined;
  const added: NodeName[] = [];
  while (nodes.length + added.length < size) {
    const to = model.target([...nodes, ...added]);
    if (to === undefined) return undefined;
    added.push(to);
  }
  return { kind: 'resize', group: id, added, removed: [] };
}

/**
 * Removes first the replicas that would have to go anyway or are down, and then those that share a zone. Among equals, the preferred leader
 * stays, and so do the replicas on nodes with few.
 */
export function nextShrinkStep(
  model: PlacementModel,
  { id, nodes }: GroupPlacement,
): Step | undefined {
  let kept = nodes;
  while (kept.length > model.factor) {
    const rankOf = (name: NodeName) => [
      Number(model.isDead(name)),
      Number(!model.isUp(name)),
      Number(model.isDraining(name)),
      model.zoneCost(model.zone(name), kept, name),
      Number(name !== nodes[0]),
      model.load(name),
    ];
    const worst = kept.reduce((a, b) => (exceeds(rankOf(b), rankOf(a)) ? b : a));
    kept = kept.filter((name) => name !== worst);
  }
  if (!hasMajorityUp(model, nodes)) return undefined;
  return {
    kind: 'resize',
    group: id,
    added: [],
    removed: nodes.filter((one) => !kept.includes(one)),
  };
}

/** Ends a growth that is no longer wanted, and that may be waiting for a node which is down or has no room. The newest replicas leave. */
export function cancelledGrowth(model: PlacementModel, group: GroupPlacement): Step | undefined {
  const { id, replicas, leaving, arriving } = group;
  const isMove = leaving.length > 0 && arriving.length < replicas.length;
  if (!model.hasChosenFactor || replicas.length <= model.factor || isMove) return undefined;
  const nodes = replicas.toSorted((a, b) => a.replica - b.replica).map(({ node }) => node);
  const removed = nodes.splice(model.factor);
  return hasMajorityUp(model, nodes)
    ? { kind: 'resize', group: id, added: [], removed }
    : undefined;
}

function hasMajorityUp(model: PlacementModel, nodes: readonly NodeName[]): boolean {
  return 2 * nodes.filter((name) => model.isUp(name)).length > nodes.length;
}

function exceeds(a: readonly number[], b: readonly number[]): boolean {
  const at = a.findIndex((value, i) => value !== b[i]);
  return (a[at] ?? 0) > (b[at] ?? 0);
}
