import type { Path } from './expression.ts';
import type { AttributeValue, Item } from './value.ts';

/**
 * Returns the value at a document path, or undefined. Names lead into maps, positions lead into lists, and all other steps lead
 * nowhere.
 */
export function valueAt(item: Item, path: Path): AttributeValue | undefined {
  let value = item.get(path[0]);
  for (let i = 1; value && i < path.length; i++) value = child(value, path[i] as string | number);
  return value;
}

/**
 * Prepares {@link valueAt} for many paths, which may overlap, and many items. The function returns the values that exist, each with the
 * position of its path, in the order of the paths. Its work is bounded by the size of the item and of the result.
 */
export function valuesAt(paths: readonly Path[]): (item: Item) => PositionedValue[] {
  const root = makePathTree<number[]>(paths.map((path) => [path, []]));
  for (const [position, path] of paths.entries()) {
    let node: PathTree<number[]> | undefined = root;
    for (const step of path) node = node?.branches.get(step);
    node?.leaf?.push(position);
  }
  return (item) => {
    const found: PositionedValue[] = [];
    collect(root, { type: 'M', value: item }, found);
    return found.sort((a, b) => a[0] - b[0]);
  };
}

type PositionedValue = readonly [position: number, value: AttributeValue];

function collect(
  { leaf, branches }: PathTree<number[]>,
  value: AttributeValue,
  found: PositionedValue[],
): void {
  for (const position of leaf ?? []) found.push([position, value]);
  if (value.type !== 'M' && value.type !== 'L') return;
  const children = value.type === 'M' ? value.value.size : value.value.length;
  for (const step of children < branches.size ? value.value.keys() : branches.keys()) {
    const [branch, next] = [branches.get(step), child(value, step)];
    if (branch && next) collect(branch, next, found);
  }
}

function child(value: AttributeValue, step: string | number): AttributeValue | undefined {
  if (typeof step === 'string') return value.type === 'M' ? value.value.get(step) : undefined;
  return value.type === 'L' ? value.value[step] : undefined;
}

/**
 * Paths that do not overlap, as a tree. Each path ends at a `leaf`. Code that follows the tree through a value stops where the
 * value ends, so it never goes deeper than the value.
 */
export interface PathTree<T> {
  readonly leaf: T | undefined;
  readonly branches: ReadonlyMap<string | number, PathTree<T>>;
}

interface GrowingTree<T> {
  leaf: T | undefined;
  branches: Map<string | number, GrowingTree<T>>;
}

/** All leaves share this map, which stays empty. A legacy parameter can have hundreds of thousands of paths. */
const NO_BRANCHES = new Map<never, never>();

export function makePathTree<T>(leaves: Iterable<readonly [path: Path, leaf: T]>): PathTree<T> {
  const root: GrowingTree<T> = { leaf: undefined, branches: new Map() };
  for (const [path, leaf] of leaves) {
    let node = root;
    for (const step of path) {
      let next = node.branches.get(step);
      if (!next) {
        next = { leaf: undefined, branches: NO_BRANCHES };
        if (node.branches === NO_BRANCHES) node.branches = new Map();
        node.branches.set(step, next);
      }
      node = next;
    }
    node.leaf = leaf;
  }
  return root;
}

/** Returns the branches into a list in ascending order of their positions. */
export function positions<T>(tree: PathTree<T>): [position: number, branch: PathTree<T>][] {
  const found: [number, PathTree<T>][] = [];
  for (const [step, branch] of tree.branches)
    if (typeof step === 'number') found.push([step, branch]);
  return found.sort((a, b) => a[0] - b[0]);
}
