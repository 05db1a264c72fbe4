import type { EngineUsage } from '../../storage/engine/index.ts';

interface TreeStats {
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
}

/** The statistics that lmdb-js reports of the tree of the records, of those of the digests and the free pages, and of the file. */
export interface PageStats extends TreeStats {
  readonly digests: TreeStats;
  readonly free: TreeStats;
  readonly pageSize: number;
  readonly lastPageNumber: number;
}

/**
 * Estimates the free space within LMDB's file. The file does not shrink, so that the file system does not see what deletes have freed.
 *
 * Not all free pages are of use, since a long value needs adjacent ones. Pages that stayed free while the file grew are not counted, as
 * long as there are enough pages in use to lie between them.
 */
export class FreePages {
  #last = 0;
  #free = 0;
  #passedOver = 0;

  /** Returns the free space in bytes, given the newest figures. */
  freeSpace(stats: PageStats): number {
    const { used, free } = pagesIn(stats);
    if (stats.lastPageNumber > this.#last) this.#passedOver = this.#free;
    this.#passedOver = Math.min(this.#passedOver, free, used);
    this.#last = stats.lastPageNumber;
    this.#free = free;
    return (free - this.#passedOver) * stats.pageSize;
  }
}

export function usageOf(stats: PageStats): EngineUsage {
  const { used, free } = pagesIn(stats);
  return { usedBytes: used * stats.pageSize, reusableBytes: free * stats.pageSize };
}

function pagesIn(stats: PageStats) {
  const used = pagesOf(stats) + pagesOf(stats.digests) + pagesOf(stats.free);
  return { used, free: Math.max(0, stats.lastPageNumber - used) };
}

function pagesOf(tree: TreeStats): number {
  return tree.treeBranchPageCount + tree.treeLeafPageCount + tree.overflowPages;
}
