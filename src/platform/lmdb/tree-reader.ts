/*
 * Finds its way in LMDB's trees with ordinary reads. Unlike an access to the memory map, these can bypass the page cache, take a whole
 * page at once, and fail with an error instead of a signal.
 */
import type { Tree } from './page-format.ts';
import * as format from './page-format.ts';

/** Returns a page of a tree. The root has level 1. The memory may be reused for the next page of the same level. */
export type PageAt = (number: number, level: number, tree: Tree) => Buffer;

export interface Walk {
  /** The walk begins at the leaf to which a search for this key leads. Undefined: at the first one. */
  readonly start: Uint8Array | undefined;
  /** Whether the keys are numbers, as in the tree of the free pages. */
  readonly hasNumbers?: boolean;
}

export interface Span {
  readonly start: Uint8Array;
  readonly end?: Uint8Array;
  readonly reverse: boolean;
}

/** Searches lead to this leaf for the keys from `low` on and below `high`. Undefined: there is no such bound. */
export interface LeafPlace {
  readonly number: number;
  readonly low: Uint8Array | undefined;
  readonly high: Uint8Array | undefined;
}

function* below(
  pageAt: PageAt,
  tree: Tree,
  place: LeafPlace,
  level: number,
  walk: Walk,
): Generator<LeafPlace> {
  if (level >= tree.depth) {
    yield place;
    return;
  }
  const branch = pageAt(place.number, level, tree);
  const last = format.count(branch) - 1;
  const { start, hasNumbers } = walk;
  const first = start ? findChildIndex(branch, start, hasNumbers) : 0;
  for (let i = first; i <= last; i++) {
    const child = {
      number: format.child(branch, i),
      low: i > 0 ? format.key(branch, i) : place.low,
      high: i < last ? format.key(branch, i + 1) : place.high,
    };
    const rest = i === first ? walk : { ...walk, start: undefined };
    yield* below(pageAt, tree, child, level + 1, rest);
  }
}

/** Yields the leaves in the order of their keys. Only branches are read. */
export function* leaves(pageAt: PageAt, tree: Tree, walk: Walk): Generator<LeafPlace> {
  if (tree.root === undefined) return;
  yield* below(pageAt, tree, { number: tree.root, low: undefined, high: undefined }, 1, walk);
}

/**
 * Like `leaves`, but visits only the page numbers, which is several times faster. It ends at the leaf of `end`, or when `visit` returns
 * false.
 */
export function eachLeaf(
  pageAt: PageAt,
  tree: Tree,
  { start, end, reverse }: Span,
  visit: (number: number) => boolean,
): void {
  const descend = (number: number, level: number): boolean => {
    if (level >= tree.depth) return visit(number);
    const branch = pageAt(number, level, tree);
    const step = reverse ? -1 : 1;
    const last = end ? findChildIndex(branch, end) : reverse ? 0 : format.count(branch) - 1;
    for (let i = findChildIndex(branch, start); step * i <= step * last; i += step) {
      if (!descend(format.child(branch, i), level + 1)) return false;
    }
    return true;
  };
  if (tree.root !== undefined) descend(tree.root, 1);
}

/** The tree of a named database. It is empty if there is none. */
export function namedTree(pageAt: PageAt, main: Tree, name: string): Tree {
  for (const { number } of leaves(pageAt, main, { start: undefined })) {
    const leaf = pageAt(number, main.depth, main);
    for (let i = 0; i < format.count(leaf); i++) {
      // The key may end with a zero byte.
      const isNamed = format.key(leaf, i).toString('latin1', 0, name.length) === name;
      const tree = isNamed ? format.tree(leaf, i) : undefined;
      if (tree) return tree;
    }
  }
  return { root: undefined, depth: 0 };
}

/** The number of nodes from `first` on whose keys are below `key`, or below or equal to it, plus `first`. */
function search(
  page: Buffer,
  first: number,
  key: Uint8Array,
  passesEqual: boolean,
  hasNumbers: boolean,
): number {
  let low = first;
  let high = format.count(page);
  while (low < high) {
    const middle = (low + high) >> 1;
    const order = format.compare(page, middle, key, hasNumbers);
    if (order < 0 || (passesEqual && order === 0)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The index of the node of a branch below which the key belongs. */
export function findChildIndex(branch: Buffer, key: Uint8Array, hasNumbers = false): number {
  return search(branch, 1, key, true, hasNumbers) - 1;
}

/** The index of the first node of a leaf whose key is not below `key`. */
export function findLeafIndex(leaf: Buffer, key: Uint8Array, hasNumbers = false): number {
  return search(leaf, 0, key, false, hasNumbers);
}
