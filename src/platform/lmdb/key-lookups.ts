import { decodeStub, fragmentKey, type Stub, stubBytes } from './fragments.ts';
import type { Tree } from './page-format.ts';
import * as format from './page-format.ts';
import { findChildIndex, findLeafIndex } from './tree-reader.ts';

/** Without `waits`, a read gives up if it would have to wait for the disk. Reads throw if a page is not what it should be. */
export interface LookupFile {
  /** See `PageAt`. */
  page(number: number, level: number, tree: Tree, waits: boolean): Buffer | undefined;
  /** Reads the first pages of [from, to), and returns how many. */
  pages(from: number, to: number, waits: boolean): number;
}

/** A search for a key that can be continued. It begins at the root, which has level 1. */
export interface Lookup {
  readonly key: Uint8Array;
  readonly tree: Tree;
  /** The next page to read, and its level. The pages of a value outside the leaf are one level below the leaves, and end at `end`. */
  number: number;
  level: number;
  end: number;
  /** The searches for the fragments of the value that are not complete. */
  fragments: Lookup[];
}

export function lookupOf(key: Uint8Array, tree: Tree): Lookup {
  return { key, tree, number: tree.root ?? 0, level: 1, end: 0, fragments: [] };
}

/** Continues a lookup until it needs a page that is not in memory, and returns whether it is complete. It may wait for the first page. */
export function advance(file: LookupFile, lookup: Lookup, waitsOnce: boolean): boolean {
  const { key, tree } = lookup;
  let waits = waitsOnce;
  for (; lookup.level <= tree.depth; lookup.level++, waits = false) {
    const page = file.page(lookup.number, lookup.level, tree, waits);
    if (!page) return false;
    if (lookup.level === tree.depth) findValue(lookup, page);
    else lookup.number = format.child(page, findChildIndex(page, key));
  }
  for (; lookup.number < lookup.end; waits = false) {
    const count = file.pages(lookup.number, lookup.end, waits);
    if (count === 0) return false;
    lookup.number += count;
  }
  if (lookup.fragments.length > 0) lookup.fragments = advanceAll(file, lookup.fragments, waits);
  return lookup.fragments.length === 0;
}

/** Continues several lookups, so that their reads are in flight together. Returns those that are not complete. */
export function advanceAll(file: LookupFile, lookups: Lookup[], waitsOnce: boolean): Lookup[] {
  return lookups.filter((lookup, i) => !advance(file, lookup, waitsOnce && i === 0));
}

/** The stub in a node of a leaf, if there is one. */
export function stubAt(leaf: Buffer, i: number): Stub | undefined {
  const length = format.firstWord(leaf, i);
  if (length === undefined || format.valueBytes(leaf, i) !== stubBytes(length)) return undefined;
  return decodeStub(format.key(leaf, i), format.value(leaf, i));
}

export function fragmentLookups(key: Uint8Array, { checksums }: Stub, tree: Tree): Lookup[] {
  return checksums.map((_, number) => lookupOf(fragmentKey(key, number), tree));
}

function findValue(lookup: Lookup, leaf: Buffer): void {
  const i = findLeafIndex(leaf, lookup.key);
  const isThere = i < format.count(leaf) && format.compare(leaf, i, lookup.key) === 0;
  const run = isThere ? format.valueRun(leaf, i) : undefined;
  lookup.number = run?.from ?? 0;
  lookup.end = run?.to ?? 0;
  const stub = isThere ? stubAt(leaf, i) : undefined;
  if (stub) lookup.fragments = fragmentLookups(lookup.key, stub, lookup.tree);
}
