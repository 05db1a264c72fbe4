import { afterValue, afterVarint, damaged, LIST, MAP, varintAt } from '../compact-format.ts';
import type { Path } from '../expression.ts';
import { makePathTree, type PathTree, positions } from '../path.ts';
import type { Layout } from './layout.ts';
import { NameFinder } from './name-finder.ts';

const NONE: readonly PathNode[] = [];

/**
 * A node in a tree of document paths, which finds the values of its children in compact items and skips all others. The positions that it
 * has found are valid until it searches the next item. Children are prepared when a value first reaches them.
 */
export class PathNode {
  /** Whether a path ends here, so that the whole value is wanted. */
  readonly isLeaf: boolean;
  /** Empty for an element of a list. */
  readonly name: string;
  /** The order of a name among the paths, or the index of an element. */
  readonly rank: number;
  /** Where the value is in the bytes that were searched. */
  start = 0;
  end = 0;
  /** Where the name is in the layout. */
  nameStart = 0;
  nameEnd = 0;
  /** The number of values before this one in its map. */
  #position = 0;
  readonly #tree: PathTree<true>;
  #names: NameFinder<PathNode> | undefined;
  #elements: readonly PathNode[] | undefined;
  /** The serial of the layout and the shape that `#members` were matched with. Items that share a layout have the same object. */
  #layout = 0;
  #shape = 0;
  #members = NONE;
  #byRank: readonly PathNode[] | undefined;

  /** The paths may overlap. */
  static rootOf(paths: readonly Path[]): PathNode {
    return new PathNode(makePathTree(paths.map((path) => [path, true])), '', 0);
  }

  private constructor(tree: PathTree<true>, name: string, rank: number) {
    this.isLeaf = tree.leaf === true;
    this.name = name;
    this.rank = rank;
    this.#tree = tree;
  }

  /** The members that were found last, in the order of the paths. It stays the same array while all of them are found. */
  get membersByRank(): readonly PathNode[] {
    const members = this.#members;
    this.#byRank ??= members.length < 2 ? members : members.toSorted((a, b) => a.rank - b.rank);
    return this.#byRank;
  }

  /** Returns the children that exist in this node's own value, in stored order. */
  findWithin(layout: Layout, bytes: Uint8Array): readonly PathNode[] {
    const tag = bytes[this.start];
    if (tag !== MAP && tag !== LIST) return NONE;
    const first = afterVarint(bytes, this.start + 1);
    return tag === LIST
      ? this.#findElements(bytes, first, this.end)
      : this.findMembers(
          layout,
          varintAt(bytes, first),
          bytes,
          afterVarint(bytes, first),
          this.end,
        );
  }

  /** Returns the children that exist in the map whose values are `bytes[start, end)`, in stored order. */
  findMembers(
    layout: Layout,
    shape: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): readonly PathNode[] {
    if (layout.serial !== this.#layout || shape !== this.#shape) this.#match(layout, shape);
    let at = start;
    let passed = 0;
    for (const member of this.#members) {
      for (; passed <= member.#position; passed++) {
        member.start = at;
        at = afterValue(bytes, at, end);
      }
      member.end = at;
    }
    return this.#members;
  }

  #findElements(bytes: Uint8Array, start: number, end: number): readonly PathNode[] {
    this.#elements ??= positions(this.#tree).map(([index, tree]) => new PathNode(tree, '', index));
    let found = 0;
    for (let at = start, index = 0; at < end && found < this.#elements.length; index++) {
      const element = this.#elements[found] as PathNode;
      element.start = at;
      at = afterValue(bytes, at, end);
      element.end = at;
      if (index === element.rank) found++;
    }
    return found === this.#elements.length ? this.#elements : this.#elements.slice(0, found);
  }

  /** Compares names in place and stops at the last wanted one, so that a layout which only one item has costs little. */
  #match(layout: Layout, shape: number): void {
    this.#layout = 0;
    this.#names ??= this.#finder();
    const { bytes } = layout;
    const members: PathNode[] = [];
    const wanted = this.#tree.branches.size;
    const end = layout.startOf(shape + 1);
    let at = afterVarint(bytes, layout.startOf(shape));
    for (let position = 0; at < end && members.length < wanted; position++) {
      const start = afterVarint(bytes, at);
      at = start + varintAt(bytes, at);
      if (at > end) throw damaged(start);
      const member = this.#names.find(bytes, start, at)?.value;
      if (!member) continue;
      member.#position = position;
      member.nameStart = start;
      member.nameEnd = at;
      members.push(member);
    }
    if (members.length < wanted || this.#members.length < wanted) this.#byRank = undefined;
    this.#members = members;
    this.#layout = layout.serial;
    this.#shape = shape;
  }

  #finder(): NameFinder<PathNode> {
    const names: [string, PathNode][] = [];
    for (const [step, tree] of this.#tree.branches)
      if (typeof step === 'string') names.push([step, new PathNode(tree, step, names.length)]);
    return new NameFinder(names);
  }
}
