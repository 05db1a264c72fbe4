import { utf8, utf8Text } from '../../../base/bytes/index.ts';
import { firstNotBelow } from '../../../base/collections/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import { compareKeys, type ListKey } from '../sorted-lists.ts';
import { type ChangedList, keyOfPiece, type Piece } from './pieces.ts';

// A long list is stored in pages. Whether a piece begins a page depends on its key alone. The pages therefore follow from the list, however
// it came about, and a change touches only the pages around it.

const PAGE = 0x0b;
/** The average number of pieces in a page. A page of shards then has about 5 KB. */
const PAGE_PIECES = 32;

function beginsPage(key: ListKey): boolean {
  // FNV-1a, whose upper bits depend on all characters. Each change hashes some dozen keys, which are not encoded for that.
  let hash = 0x811c_9dc5;
  const text = String(key);
  for (let at = 0; at < text.length; at++)
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x0100_0193);
  return Math.imul(hash ^ (hash >>> 15), 0x85eb_ca6b) >>> 0 < 2 ** 32 / PAGE_PIECES;
}

/** `first` is empty for the pieces before the first one that begins a page. */
function pageKey(list: string, first: ListKey): Uint8Array {
  return utf8(`${String.fromCharCode(PAGE)}${list}/${first}`);
}

/** The writes that turn the pages of a list into those of its next version. */
export function pageWrites({ name, before, after, changed, gone }: ChangedList): Write[] {
  const keys = [...changed.map(keyOfPiece), ...gone].sort(compareKeys);
  const firsts = new Set([...pagesAt(before, keys), ...pagesAt(after, keys)]);
  return Array.from(firsts, (first) => {
    const page = pageFrom(after, first);
    const value = page.length > 0 ? utf8(JSON.stringify(page)) : undefined;
    return { key: pageKey(name, first), value };
  });
}

/** The first keys of the pages in which these keys are or would be. The keys are in ascending order. */
function* pagesAt(list: readonly Piece[], keys: readonly ListKey[]): Iterable<ListKey> {
  const keyAt = (at: number) => keyOfPiece(list[at] as Piece);
  // The first key of the page after the one that was named last.
  let next: ListKey | undefined;
  for (const key of keys) {
    if (next !== undefined && key < next) continue;
    let end = firstNotBelow(list, (piece) => keyOfPiece(piece) <= key);
    let start = end - 1;
    while (start >= 0 && !beginsPage(keyAt(start))) start--;
    yield start < 0 ? '' : keyAt(start);
    while (end < list.length && !beginsPage(keyAt(end))) end++;
    if (end === list.length) return;
    next = keyAt(end);
  }
}

/** Empty if the list has no page with this first key. */
function pageFrom(list: readonly Piece[], first: ListKey): readonly Piece[] {
  const keyAt = (at: number) => keyOfPiece(list[at] as Piece);
  const start = first === '' ? 0 : firstNotBelow(list, (piece) => keyOfPiece(piece) < first);
  if (first !== '' && (start === list.length || keyAt(start) !== first)) return [];
  let end = first === '' ? 0 : start + 1;
  while (end < list.length && !beginsPage(keyAt(end))) end++;
  return list.slice(start, end);
}

/** All lists that are stored in pages, by their names. */
export function readPages(state: Reader): ReadonlyMap<string, readonly Piece[]> {
  const pages = new Map<string, Piece[][]>();
  const cursor = state.range({ from: Uint8Array.of(PAGE), to: Uint8Array.of(PAGE + 1) });
  for (let pair = cursor.next(); pair; pair = cursor.next()) {
    const [name = ''] = utf8Text(pair.key.subarray(1)).split('/');
    pages.getOrInsert(name, []).push(JSON.parse(utf8Text(pair.value)) as Piece[]);
  }
  cursor.close();
  const firstOf = ([first]: Piece[]) => keyOfPiece(first as Piece);
  return new Map(
    Array.from(pages, ([name, own]) => [
      name,
      own.sort((a, b) => compareKeys(firstOf(a), firstOf(b))).flat(),
    ]),
  );
}
