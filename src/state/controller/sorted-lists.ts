import { firstNotBelow } from '../../base/collections/index.ts';

// The lists of the map are in ascending order of a key. They are immutable, and share the elements that have not changed. A list may have a
// hundred thousand elements, so that unchanged ones are only copied as references, and a list remembers how it was made.

/** All keys of a list have the same type. */
export type ListKey = number | string;

export interface ListChanges<T, Key = ListKey> {
  /** The new versions of changed elements, and new elements. */
  readonly changed: readonly T[];
  readonly gone: readonly Key[];
}

/** Up to this many changes are made in a copy of the list. With more, the list is merged with them. */
const FEW = 32;

/** How a list was made from another one. It keeps no list in memory. */
interface Origin {
  readonly parent: Origin | undefined;
  /** The elements that may differ from those of the parent. */
  readonly keys: readonly ListKey[];
  /** The number of its keys and of those of all its ancestors. */
  readonly weight: number;
}

const ORIGINS = new WeakMap<readonly unknown[], Origin>();
/** Beyond this weight the ancestors are forgotten, and lists are compared completely once. */
const WEIGHT_MAX = 1_024;

export function compareKeys(a: ListKey, b: ListKey): number {
  return a < b ? -1 : Number(a > b);
}

export function elementWith<T, Key extends ListKey>(
  list: readonly T[],
  key: Key,
  keyOf: (element: T) => Key,
): T | undefined {
  const found = list[firstNotBelow(list, (one) => keyOf(one) < key)];
  return found !== undefined && keyOf(found) === key ? found : undefined;
}

/** Returns the changes in ascending order. Unchanged elements must be the same objects in both lists, since their content is not compared. */
export function listChanges<T, Key extends ListKey>(
  before: readonly T[],
  after: readonly T[],
  keyOf: (element: T) => Key,
): ListChanges<T, Key> {
  const changed: T[] = [];
  const gone: Key[] = [];
  if (before === after) return { changed, gone };
  if (before.length === 0) return { changed: after, gone };
  const keys = keysBetween(before, after) as Key[] | undefined;
  if (!keys) return diffLists(before, after, keyOf);
  for (const key of keys) {
    const element = elementWith(after, key, keyOf);
    if (element === elementWith(before, key, keyOf)) continue;
    if (element === undefined) gone.push(key);
    else changed.push(element);
  }
  return { changed, gone };
}

/** The changes may be in any order. A key that is both changed and gone stays. */
export function withListChanges<T, Key extends ListKey>(
  before: readonly T[],
  { changed, gone }: ListChanges<T, Key>,
  keyOf: (element: T) => Key,
): readonly T[] {
  if (changed.length === 0 && gone.length === 0) return before;
  const keys = [...gone, ...changed.map(keyOf)];
  const after = (keys.length > FEW ? applyByMerging : applyBySplicing)(
    before,
    { changed, gone },
    keyOf,
  );
  if (keys.length > WEIGHT_MAX || before.length === 0) return after;
  const parent = ORIGINS.getOrInsertComputed(before, () => ({
    parent: undefined,
    keys: [],
    weight: 0,
  }));
  const weight = parent.weight + keys.length;
  if (weight <= WEIGHT_MAX) ORIGINS.set(after, { parent, keys, weight });
  return after;
}

function applyBySplicing<T, Key extends ListKey>(
  before: readonly T[],
  { changed, gone }: ListChanges<T, Key>,
  keyOf: (element: T) => Key,
): T[] {
  const after = before.slice();
  const put = (key: Key, ...element: T[]) => {
    const at = firstNotBelow(after, (one) => keyOf(one) < key);
    after.splice(at, Number(at < after.length && keyOf(after[at] as T) === key), ...element);
  };
  for (const key of gone) put(key);
  for (const element of changed) put(keyOf(element), element);
  return after;
}

function applyByMerging<T, Key extends ListKey>(
  before: readonly T[],
  { changed, gone }: ListChanges<T, Key>,
  keyOf: (element: T) => Key,
): T[] {
  const edits = new Map<Key, T | undefined>(gone.map((key) => [key, undefined]));
  for (const element of changed) edits.set(keyOf(element), element);
  const after: T[] = [];
  let at = 0;
  for (const key of [...edits.keys()].sort(compareKeys)) {
    const end = firstNotBelow(before, (one) => keyOf(one) < key);
    while (at < end) after.push(before[at++] as T);
    if (at < before.length && keyOf(before[at] as T) === key) at++;
    const element = edits.get(key);
    if (element !== undefined) after.push(element);
  }
  while (at < before.length) after.push(before[at++] as T);
  return after;
}

/** The keys at which two lists may differ, in ascending order; undefined if the lists have no common ancestor. */
function keysBetween(one: readonly unknown[], other: readonly unknown[]): ListKey[] | undefined {
  const keys = new Set<ListKey>();
  for (let a = ORIGINS.get(one), b = ORIGINS.get(other); a && b; a = a.parent) {
    if (a === b) return [...keys].sort(compareKeys);
    if (a.weight < b.weight) [a, b] = [b, a];
    for (const key of a.keys) keys.add(key);
  }
  return undefined;
}

function diffLists<T, Key extends ListKey>(
  before: readonly T[],
  after: readonly T[],
  keyOf: (element: T) => Key,
): ListChanges<T, Key> {
  const changed: T[] = [];
  const gone: Key[] = [];
  let at = 0;
  for (const element of after) {
    if (before[at] === element) {
      at++;
      continue;
    }
    const key = keyOf(element);
    while (at < before.length && keyOf(before[at] as T) < key) gone.push(keyOf(before[at++] as T));
    const old = before[at];
    if (old !== undefined && keyOf(old) === key) at++;
    if (old !== element) changed.push(element);
  }
  while (at < before.length) gone.push(keyOf(before[at++] as T));
  return { changed, gone };
}
