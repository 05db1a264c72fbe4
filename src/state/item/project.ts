import type { Projection } from './expression.ts';
import { makePathTree, type PathTree, positions } from './path.ts';
import type { AttributeMap, AttributeValue, Item } from './value.ts';

/**
 * Returns the parts of an item at the given paths, each in its hierarchy. Several paths into one map or list give one map or list.
 * List elements are packed in ascending order. A path that leads nowhere has no effect.
 */
export function project(projection: Projection, item: Item): Item {
  return projector(projection)(item);
}

/** Prepares {@link project} for many items. The work for each of them is bounded by its size, however many paths there are. */
export function projector(projection: Projection): (item: Item) => Item {
  const picked = pickedBy(makePathTree(projection.map((path) => [path, true])), 0);
  return (item) => pickFromMap(picked, item);
}

/** A node of the tree of paths. Its branches are prepared when a value first reaches it. */
interface ProjectionNode {
  readonly tree: PathTree<true>;
  /** Its position among the branches of its parent. */
  readonly rank: number;
  names: Map<string, ProjectionNode> | undefined;
  positions: (readonly [position: number, branch: ProjectionNode])[] | undefined;
}

function pickedBy(tree: PathTree<true>, rank: number): ProjectionNode {
  return { tree, rank, names: undefined, positions: undefined };
}

function pick(node: ProjectionNode, value: AttributeValue): AttributeValue | undefined {
  if (node.tree.leaf) return value;
  if (value.type === 'M') {
    const picked = pickFromMap(node, value.value);
    return picked.size > 0 ? { type: 'M', value: picked } : undefined;
  }
  if (value.type === 'L') {
    const picked = pickFromList(node, value.value);
    return picked.length > 0 ? { type: 'L', value: picked } : undefined;
  }
  return undefined;
}

function pickFromMap(node: ProjectionNode, map: AttributeMap): AttributeMap {
  node.names ??= namesOf(node.tree);
  const { names } = node;
  const picked = new Map<string, AttributeValue>();
  for (const [name, branch] of names.size > 8 * map.size ? presentIn(map, names) : names) {
    const value = map.get(name);
    const part = value && pick(branch, value);
    if (part) picked.set(name, part);
  }
  return picked;
}

function namesOf({ branches }: PathTree<true>): Map<string, ProjectionNode> {
  const names = new Map<string, ProjectionNode>();
  for (const [step, branch] of branches) {
    if (typeof step === 'string') names.set(step, pickedBy(branch, names.size));
  }
  return names;
}

/** The branches for which the map has a value, in the order of the projection. */
function presentIn(
  map: AttributeMap,
  names: ReadonlyMap<string, ProjectionNode>,
): [string, ProjectionNode][] {
  const present: [string, ProjectionNode][] = [];
  for (const name of map.keys()) {
    const branch = names.get(name);
    if (branch) present.push([name, branch]);
  }
  return present.sort((a, b) => a[1].rank - b[1].rank);
}

function pickFromList(
  node: ProjectionNode,
  list: readonly AttributeValue[],
): readonly AttributeValue[] {
  node.positions ??= positions(node.tree).map(([at, branch]) => [at, pickedBy(branch, at)]);
  const picked: AttributeValue[] = [];
  for (const [position, branch] of node.positions) {
    const value = list[position];
    if (!value) break;
    const part = pick(branch, value);
    if (part) picked.push(part);
  }
  return picked;
}
