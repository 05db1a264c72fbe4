import { DamagedFileError, type OpenFile, readAt } from './check-file.ts';
import { ENVIRONMENT } from './options.ts';
import * as format from './page-format.ts';
import { BRANCH, type FileHead, LEAF, OVERFLOW, type Tree } from './page-format.ts';

/** Only such leaves are read a second time. */
const LEAF_WITH_OVERFLOW = 3;
/** The kind of an overflow page includes the length of its run modulo this prime, so that a page needs one byte of memory. */
const RUN_MODULUS = 251;

const SLICE_BYTES = 4 * 1024 * 1024;

/**
 * Reads the whole file once and follows the trees from page to page. LMDB reads pages through memory. A signal terminates the process if
 * a page cannot be read, is behind the end of the file, or is not of the kind that the page above it requires, or if a key or
 * value exceeds its pages, and this would happen at every start. All other damage in a page is found by the checksums and digests of the
 * records. Rejects with {@link DamagedFileError}.
 */
export async function checkPages(file: OpenFile, head: FileHead): Promise<void> {
  const kinds = await kindsOfPages(file, head);
  await checkTree(file, kinds, head.free, 'free');
  for (const inner of await checkTree(file, kinds, head.main, 'main')) {
    await checkTree(file, kinds, inner, 'named');
  }
}

/** Returns for each page the kinds as which it may be used. */
async function kindsOfPages(file: OpenFile, head: FileHead): Promise<Uint8Array> {
  const { size } = await file.stat();
  const { pageSize } = ENVIRONMENT;
  const kinds = new Uint8Array(Math.floor(size / pageSize));
  const slice = Buffer.alloc(Math.min(SLICE_BYTES, size));
  for (let at = 0; at < size; at += slice.length) {
    const part = slice.subarray(0, Math.min(slice.length, size - at));
    await readAt(file, part, at);
    for (let start = 0; start + pageSize <= part.length; start += pageSize) {
      const number = (at + start) / pageSize;
      kinds[number] = kindOf(part.subarray(start, start + pageSize), number, head);
    }
  }
  return kinds;
}

function kindOf(page: Buffer, number: number, head: FileHead): number {
  const kind = format.kindOf(page, number, head);
  if (kind === OVERFLOW) return kindOfRun(format.runPages(page));
  return kind === LEAF && runsIn(page).length > 0 ? LEAF_WITH_OVERFLOW : kind;
}

function kindOfRun(pages: number): number {
  return OVERFLOW + (pages % RUN_MODULUS);
}

/** Checks one tree. Returns the trees whose heads are in it, if it may have any. */
async function checkTree(
  file: OpenFile,
  kinds: Uint8Array,
  { root, depth }: Tree,
  which: 'free' | 'main' | 'named',
): Promise<readonly Tree[]> {
  if (root === undefined) return [];
  const page = Buffer.alloc(ENVIRONMENT.pageSize);
  const inner: Tree[] = [];
  const damaged = (number: number, of: string) => {
    const found = number < kinds.length ? 'is not the one that was written there' : 'is missing';
    return new DamagedFileError(`page ${number}, of ${of}, ${found}`);
  };
  const name = `a tree of ${depth} levels`;
  const visitLeaf = async (number: number): Promise<void> => {
    if (kinds[number] !== LEAF && kinds[number] !== LEAF_WITH_OVERFLOW) throw damaged(number, name);
    if (kinds[number] === LEAF && which !== 'main') return;
    await readAt(file, page, number * page.length);
    for (const { first, pages } of runsIn(page)) {
      if (kinds[first] !== kindOfRun(pages)) throw damaged(first, 'a value');
    }
    if (which === 'main') inner.push(...treesIn(page));
  };
  const visit = async (number: number, level: number): Promise<void> => {
    if (level === depth) return visitLeaf(number);
    if (kinds[number] !== BRANCH) throw damaged(number, name);
    await readAt(file, page, number * page.length);
    // LMDB asserts this.
    if (which !== 'free' && format.count(page) < 2) throw damaged(number, name);
    for (const child of childrenIn(page)) await visit(child, level + 1);
  };
  await visit(root, 1);
  return inner;
}

function childrenIn(page: Buffer): number[] {
  return Array.from({ length: format.count(page) }, (_, i) => format.child(page, i));
}

function runsIn(leaf: Buffer): { readonly first: number; readonly pages: number }[] {
  const runs = [];
  for (let i = 0; i < format.count(leaf); i++) {
    const first = format.overflow(leaf, i);
    if (first !== undefined) runs.push({ first, pages: format.overflowPages(leaf, i) });
  }
  return runs;
}

function treesIn(page: Buffer): Tree[] {
  return Array.from({ length: format.count(page) }, (_, i) => format.tree(page, i) ?? []).flat();
}
