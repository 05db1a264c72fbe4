import { expect, test } from 'vitest';
import { FreePages } from '../../../src/platform/lmdb/free-pages.ts';

const EMPTY = { treeBranchPageCount: 0, treeLeafPageCount: 0, overflowPages: 0 };

test('[L4] pages that deletes have freed are room, unless the file grows in spite of them', () => {
  const pages = new FreePages();
  const freeSpace = (overflowPages: number, lastPageNumber: number) =>
    pages.freeSpace({
      ...EMPTY,
      free: EMPTY,
      digests: EMPTY,
      overflowPages,
      lastPageNumber,
      pageSize: 1,
    });
  expect(freeSpace(100, 100)).toBe(0);
  expect(freeSpace(70, 100)).toBe(30);
  expect(freeSpace(80, 110)).toBe(0);
  expect(freeSpace(60, 110)).toBe(20);
  expect(freeSpace(0, 110)).toBe(110);
});
