import type { WantedRange } from '../../storage/engine/index.ts';
import type { FetchJob, FetchResult } from './fetch-slots.ts';
import {
  advanceAll,
  fragmentLookups,
  type Lookup,
  type LookupFile,
  stubAt,
} from './key-lookups.ts';
import type { PageRun, Tree } from './page-format.ts';
import * as format from './page-format.ts';
import { eachLeaf, findLeafIndex, type PageAt } from './tree-reader.ts';

export interface RangeFile extends LookupFile {
  readonly pageAt: PageAt;
  /** Whether the present job has waited so long that other threads should help. */
  readonly isSlow: () => boolean;
}

type Leaves = Pick<FetchResult, 'leavesRead' | 'leavesLeft'>;

/** Reads the pages of a range, as its job says. */
export function fetchRange(file: RangeFile, tree: Tree, range: WantedRange, job: FetchJob): Leaves {
  if (job.stride === 0) return fetchAll(file, tree, range, job.leaves);
  fetchStripe(file, tree, range, job);
  return { leavesRead: 0, leavesLeft: 0 };
}

/** Values that were written together are mostly adjacent in the file, though not in the order of their keys. They share their reads. */
function fetchValues(file: RangeFile, runs: PageRun[]): void {
  if (runs.length === 0) return;
  const sorted = runs.sort((a, b) => a.from - b.from);
  let first: number | undefined;
  for (const [i, { from, to }] of sorted.entries()) {
    first ??= from;
    if (sorted[i + 1]?.from === to) continue;
    while (first < to) first += file.pages(first, to, true);
    first = undefined;
  }
}

/** Like a cursor, it reads one record more than is asked for. */
function fetchAll(file: RangeFile, tree: Tree, range: WantedRange, leavesMin: number): Leaves {
  const { from, to, reverse = false } = range;
  let { keys, bytes } = range;
  let leavesRead = 0;
  let leavesLeft = 0;
  const runs: PageRun[] = [];
  const fragments: Lookup[] = [];
  eachLeaf(file.pageAt, tree, { start: reverse ? to : from, reverse }, (number) => {
    const leaf = file.pageAt(number, tree.depth, tree);
    const count = format.count(leaf);
    const low = findLeafIndex(leaf, from);
    const high = findLeafIndex(leaf, to);
    for (let n = 0; n < high - low; n++) {
      const i = reverse ? high - 1 - n : low + n;
      const run = format.valueRun(leaf, i);
      if (run) runs.push(run);
      const stub = stubAt(leaf, i);
      if (stub) fragments.push(...fragmentLookups(format.key(leaf, i), stub, tree));
      if (keys-- <= 0 || bytes <= 0) return false;
      bytes -= stub?.length ?? format.valueBytes(leaf, i);
    }
    fetchValues(file, runs.splice(0));
    if (reverse ? low > 0 : high < count) return false;
    // Other threads would read only the leaves.
    if (++leavesRead < leavesMin || fragments.length > 0 || !file.isSlow()) return true;
    let leafBytes = 1;
    for (let i = 0; i < count; i++) leafBytes += format.valueBytes(leaf, i);
    leavesLeft = Math.max(1, Math.ceil(Math.min((keys + 1) / count, bytes / leafBytes)));
    return false;
  });
  fetchValues(file, runs);
  // The walk has ended, so that its pages may be overwritten.
  for (let left = fragments; left.length > 0; ) left = advanceAll(file, left, true);
  return { leavesRead, leavesLeft };
}

function fetchStripe(file: RangeFile, tree: Tree, range: WantedRange, job: FetchJob): void {
  const { from, to, reverse = false } = range;
  let index = 0;
  const span = reverse ? { start: to, end: from, reverse } : { start: from, end: to, reverse };
  eachLeaf(file.pageAt, tree, span, (number) => {
    if (index >= job.first && (index - job.first) % job.stride === 0) {
      file.pageAt(number, tree.depth, tree);
    }
    return ++index < job.leaves;
  });
}
