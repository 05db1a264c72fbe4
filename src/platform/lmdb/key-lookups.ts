import type { PageFormat, Tree } from './page-format.ts';
import type { TreeReader } from './tree-reader.ts';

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

/**
 * Returns a function that continues a lookup until it needs a page that is not in memory, and returns whether it is complete. With `waits`,
 * it waits for the first page. It runs in threads, so that it must not refer to anything outside.
 */
export function keyLookups(format: PageFormat, reader: TreeReader, file: LookupFile) {
  const findValue = (lookup: Lookup, leaf: Buffer): void => {
    const i = reader.indexOf(leaf, lookup.key);
    const isThere = i < format.count(leaf) && format.compare(leaf, i, lookup.key) === 0;
    const run = isThere ? format.valueRun(leaf, i) : undefined;
    lookup.number = run?.from ?? 0;
    lookup.end = run?.to ?? 0;
  };

  return (lookup: Lookup, waitsOnce: boolean): boolean => {
    const { key, tree } = lookup;
    let waits = waitsOnce;
    for (; lookup.level <= tree.depth; lookup.level++, waits = false) {
      const page = file.page(lookup.number, lookup.level, tree, waits);
      if (!page) return false;
      if (lookup.level === tree.depth) findValue(lookup, page);
      else lookup.number = format.child(page, reader.childFor(page, key));
    }
    for (; lookup.number < lookup.end; waits = false) {
      const count = file.pages(lookup.number, lookup.end, waits);
      if (count === 0) return false;
      lookup.number += count;
    }
    return true;
  };
}
