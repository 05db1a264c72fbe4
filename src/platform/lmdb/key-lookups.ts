import type { Tree } from './page-format.ts';
import * as format from './page-format.ts';
import { childFor, indexOf } from './tree-reader.ts';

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
}

/** Continues a lookup until it needs a page that is not in memory, and returns whether it is complete. It may wait for the first page. */
export function advance(file: LookupFile, lookup: Lookup, waitsOnce: boolean): boolean {
  const { key, tree } = lookup;
  let waits = waitsOnce;
  for (; lookup.level <= tree.depth; lookup.level++, waits = false) {
    const page = file.page(lookup.number, lookup.level, tree, waits);
    if (!page) return false;
    if (lookup.level === tree.depth) findValue(lookup, page);
    else lookup.number = format.child(page, childFor(page, key));
  }
  for (; lookup.number < lookup.end; waits = false) {
    const count = file.pages(lookup.number, lookup.end, waits);
    if (count === 0) return false;
    lookup.number += count;
  }
  return true;
}

function findValue(lookup: Lookup, leaf: Buffer): void {
  const i = indexOf(leaf, lookup.key);
  const isThere = i < format.count(leaf) && format.compare(leaf, i, lookup.key) === 0;
  const run = isThere ? format.valueRun(leaf, i) : undefined;
  lookup.number = run?.from ?? 0;
  lookup.end = run?.to ?? 0;
}
