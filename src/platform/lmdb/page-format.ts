/**
 * Decodes LMDB's pages, for the code that reads the file without the memory map. Only `kindOf` may be given a page that is damaged: the
 * other functions return nonsense or throw a RangeError.
 *
 * The first two pages of the file are meta pages, which say where everything else is (mdb.c, MDB_page and MDB_meta):
 *
 *       0  page number, u64 · transaction, u64 · padding, u16 · flags, u16 · padding, u32
 *      24  magic, u32 · version, u32 · address, u64 · size of the map, u64
 *      48  two trees, of the free pages and of the named databases, 48 bytes each: page size (the first one), u32 · flags, u16 ·
 *          depth, u16 · branch, leaf and overflow pages, entries, root page, u64 each
 *     144  last page, u64 · transaction, u64
 *
 * A page of a tree (MDB_page and MDB_node):
 *
 *       0  page number, u64 · transaction, u64 · padding, u16 · flags, u16 · end of the node offsets, u16 · begin of the nodes, u16
 *      24  offsets of the nodes from here, u16 each, in the order of the keys
 *
 * A node in a branch begins with a page number of 48 bits. In a leaf, it begins with the length of the value, u32, and flags, u16. The
 * length of the key, u16, the key and the data follow. The data is the value, the head of another tree, or the number of an overflow page, a
 * transaction and a number of pages, u64 each. The value then follows the head of that page, and continues in the adjacent ones. That head
 * has the number of pages as well, u32, at 20.
 */
import { ENVIRONMENT } from './options.ts';

export interface Tree {
  /** The page number of the root; undefined if the tree is empty. */
  readonly root: number | undefined;
  readonly depth: number;
}

/** The adjacent pages of [from, to). */
export interface PageRun {
  readonly from: number;
  readonly to: number;
}

/** The content of the newest meta page. */
export interface FileHead {
  /** The number of the newest transaction. It increases with each commit. */
  readonly transaction: bigint;
  /** The length of the file with all pages that were ever used, in bytes. Free pages at the end may be missing in the file. */
  readonly fullBytes: number;
  /** The tree of the free pages, whose keys are numbers of transactions. */
  readonly free: Tree;
  /** The tree of the named databases. */
  readonly main: Tree;
}

export const PAGE_BYTES = ENVIRONMENT.pageSize;
/** The value of an overflow page begins after this many bytes. */
export const HEAD_BYTES = 24;
export const META_BYTES = 160;
const FLAGS = 18;
const KIND_FLAGS = 0x6f;
const NODES_END = 20;
const NODES_BEGIN = 22;
const NODE_BYTES = 8;
const OFFSET_BYTES = 2;
const IN_OVERFLOW = 1;
const OVERFLOW_DATA_BYTES = 24;
const OVERFLOW_DATA_PAGES = 16;
const META_PAGES = 2;
const IS_TREE = 2;
const TREE_BYTES = 48;
/** LMDB's limit (me_maxkey). lmdb-js copies keys into a buffer without looking at their length. */
const KEY_BYTES_MAX = (PAGE_BYTES - HEAD_BYTES) / 2 - 2 - NODE_BYTES - TREE_BYTES;
const NO_PAGE = 0xffff_ffff_ffff_ffffn;
const NEITHER = 0;
export const BRANCH = 1;
export const LEAF = 2;
export const OVERFLOW = 4;

// The methods of Buffer check their arguments, which takes most of a search until a new thread's code is optimised.
const u16 = (page: Buffer, at: number) => (page[at] as number) | ((page[at + 1] as number) << 8);

/** The length of the longest value that is stored in its leaf (me_nodemax). With its key, it takes half of the page. */
export function longestInLeaf(keyBytes: number): number {
  return (PAGE_BYTES - HEAD_BYTES) / 2 - OFFSET_BYTES - NODE_BYTES - keyBytes;
}

/** The bytes that a record takes in its leaf. Nodes begin at even offsets. */
export function leafBytes(keyBytes: number, length: number): number {
  const data = length > longestInLeaf(keyBytes) ? OVERFLOW_DATA_BYTES : length;
  return OFFSET_BYTES + ((NODE_BYTES + keyBytes + data + 1) & ~1);
}

/** The number of nodes in a branch or leaf. */
export const count = (page: Buffer) => u16(page, NODES_END) >> 1;

/** The number of overflow pages of a value, according to the first of them. */
export const runPages = (page: Buffer) => page.readUInt32LE(NODES_END);

const nodeAt = (page: Buffer, i: number) => HEAD_BYTES + u16(page, HEAD_BYTES + 2 * i);
const dataAt = (page: Buffer, node: number) => node + NODE_BYTES + u16(page, node + 6);
const has = (page: Buffer, node: number, flag: number) => (u16(page, node + 4) & flag) !== 0;

export const valueBytes = (leaf: Buffer, i: number) => leaf.readUInt32LE(nodeAt(leaf, i));

/** The number of the page at which the value begins; undefined if the value is in the leaf. */
export function overflow(leaf: Buffer, i: number): number | undefined {
  const node = nodeAt(leaf, i);
  return has(leaf, node, IN_OVERFLOW) ? leaf.readUIntLE(dataAt(leaf, node), 6) : undefined;
}

function treeAt(page: Buffer, at: number): Tree {
  const root = page.readBigUInt64LE(at + 40);
  return { root: root === NO_PAGE ? undefined : Number(root), depth: u16(page, at + 6) };
}

/** Whether this run of adjacent pages is in the file. */
function isRun(first: number, pages: number, { fullBytes }: FileHead): boolean {
  return first >= META_PAGES && pages > 0 && (first + pages) * PAGE_BYTES <= fullBytes;
}

function u64(page: Buffer, at: number): number {
  return page.readUInt32LE(at) + 2 ** 32 * page.readUInt32LE(at + 4);
}

function hasDataWithin(leaf: Buffer, node: number, head: FileHead): boolean {
  const data = dataAt(leaf, node);
  const length = leaf.readUInt32LE(node);
  const flags = u16(leaf, node + 4);
  if (flags !== IN_OVERFLOW) {
    const isKnown = flags === 0 || (flags === IS_TREE && length === TREE_BYTES);
    return isKnown && data + length <= PAGE_BYTES;
  }
  if (data + OVERFLOW_DATA_BYTES > PAGE_BYTES) return false;
  const pages = u64(leaf, data + OVERFLOW_DATA_PAGES);
  return isRun(u64(leaf, data), pages, head) && HEAD_BYTES + length <= pages * PAGE_BYTES;
}

function hasNodesWithin(page: Buffer, isLeaf: boolean, head: FileHead): boolean {
  const begin = u16(page, NODES_BEGIN);
  const offsetsEnd = u16(page, NODES_END);
  if (offsetsEnd % 2 !== 0 || offsetsEnd > begin || HEAD_BYTES + begin > PAGE_BYTES) return false;
  for (let i = 0; i < offsetsEnd >> 1; i++) {
    const node = nodeAt(page, i);
    if (node < HEAD_BYTES + begin || node + NODE_BYTES > PAGE_BYTES) return false;
    if (u16(page, node + 6) > KEY_BYTES_MAX) return false;
    if (isLeaf ? !hasDataWithin(page, node, head) : dataAt(page, node) > PAGE_BYTES) return false;
  }
  return offsetsEnd > 0;
}

/**
 * LMDB uses the meta page with the higher transaction (mdb_env_pick_meta). The trees of the other one may be wrong: if a commit could
 * not write it, LMDB restores only the old transaction number.
 */
export function head(first: Buffer, second: Buffer): FileHead {
  const meta = second.readBigUInt64LE(152) > first.readBigUInt64LE(152) ? second : first;
  return {
    transaction: meta.readBigUInt64LE(152),
    fullBytes: (Number(meta.readBigUInt64LE(144)) + 1) * PAGE_BYTES,
    free: treeAt(meta, 48),
    main: treeAt(meta, 96),
  };
}

/** Looks at the head of the page alone. */
export function isKind(page: Buffer, kind: number): boolean {
  return (u16(page, FLAGS) & KIND_FLAGS) === kind;
}

/** Returns the kind as which LMDB may use the page with this number, or 0 if there is none. */
export function kindOf(page: Buffer, number: number, head: FileHead): number {
  const kind = u16(page, FLAGS) & KIND_FLAGS;
  // LMDB mistakes a page of a later transaction for its own copy, and writes to the read-only map.
  if (u64(page, 0) !== number || page.readBigUInt64LE(8) > head.transaction) return NEITHER;
  if (kind === OVERFLOW) return isRun(number, runPages(page), head) ? kind : NEITHER;
  const isOfTree = kind === BRANCH || kind === LEAF;
  return isOfTree && hasNodesWithin(page, kind === LEAF, head) ? kind : NEITHER;
}

/** The first key of a branch has no meaning. */
export function key(page: Buffer, i: number): Buffer {
  const node = nodeAt(page, i);
  return page.subarray(node + NODE_BYTES, dataAt(page, node));
}

/** Compares the key of a node with another one, as bytes or as numbers that begin with their lowest byte. */
export function compare(page: Buffer, i: number, key: Uint8Array, isNumber = false): number {
  const node = nodeAt(page, i);
  const length = u16(page, node + 6);
  const common = Math.min(length, key.length);
  for (let n = 0; n < common; n++) {
    const at = isNumber ? common - 1 - n : n;
    const difference = (page[node + NODE_BYTES + at] as number) - (key[at] as number);
    if (difference !== 0) return difference;
  }
  return length - key.length;
}

export function child(branch: Buffer, i: number): number {
  return branch.readUIntLE(nodeAt(branch, i), 6);
}

/** The pages that a value outside its leaf fills. */
export function valueRun(leaf: Buffer, i: number): PageRun | undefined {
  const from = overflow(leaf, i);
  if (from === undefined) return undefined;
  return { from, to: from + Math.ceil((HEAD_BYTES + valueBytes(leaf, i)) / PAGE_BYTES) };
}

/** The number of overflow pages of a value, according to its leaf. */
export function overflowPages(leaf: Buffer, i: number): number {
  return u64(leaf, dataAt(leaf, nodeAt(leaf, i)) + OVERFLOW_DATA_PAGES);
}

/** A value that is in the leaf. */
export function value(leaf: Buffer, i: number): Buffer {
  const node = nodeAt(leaf, i);
  const data = dataAt(leaf, node);
  return leaf.subarray(data, data + leaf.readUInt32LE(node));
}

/** The first four bytes of a value, as a number, if they are in the leaf. */
export function firstWord(leaf: Buffer, i: number): number | undefined {
  const node = nodeAt(leaf, i);
  if (has(leaf, node, IN_OVERFLOW) || leaf.readUInt32LE(node) < 4) return undefined;
  return leaf.readUInt32BE(dataAt(leaf, node));
}

/** The tree whose head is in this node, if there is one. */
export function tree(leaf: Buffer, i: number): Tree | undefined {
  const node = nodeAt(leaf, i);
  const isTree = has(leaf, node, IS_TREE) && leaf.readUInt32LE(node) === TREE_BYTES;
  return isTree ? treeAt(leaf, dataAt(leaf, node)) : undefined;
}
