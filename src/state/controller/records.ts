import { firstNotBelow } from '../../base/collections/index.ts';

// Lists of records in ascending order of their ids. They are immutable, and share the records that have not changed. A list may have ten
// thousand records, so that unchanged ones are only copied as references, and a list remembers how it was made.

/** The changes of records whose ids are never reused. */
export interface RecordChanges<T> {
  /** The new versions of changed records, and new records. */
  readonly changed: readonly T[];
  readonly gone: readonly number[];
}

interface Identified {
  readonly id: number;
}

/** Up to this many changes are made in a copy of the list. With more, the list is sorted again. */
const FEW = 32;

/** How a list was made from another one. It keeps no list in memory. */
interface Origin {
  readonly parent: Origin | undefined;
  /** The records that may differ from those of the parent. */
  readonly ids: readonly number[];
  /** The number of ancestors. */
  readonly depth: number;
}

const ORIGINS = new WeakMap<readonly Identified[], Origin>();
/** After this many generations the ancestors are forgotten, and lists are compared completely once. */
const DEPTH_MAX = 256;

/** The ids of the records in which two lists may differ, in ascending order; undefined if they have no common ancestor. */
function idsBetween(
  one: readonly Identified[],
  other: readonly Identified[],
): number[] | undefined {
  const ids = new Set<number>();
  for (let a = ORIGINS.get(one), b = ORIGINS.get(other); a && b; a = a.parent) {
    if (a === b) return [...ids].sort((x, y) => x - y);
    if (a.depth < b.depth) [a, b] = [b, a];
    for (const id of a.ids) ids.add(id);
  }
  return undefined;
}

export function recordChanges<T extends Identified>(
  before: readonly T[],
  after: readonly T[],
): RecordChanges<T> {
  const changed: T[] = [];
  const gone: number[] = [];
  if (before === after) return { changed, gone };
  const ids = idsBetween(before, after);
  if (!ids) return compared(before, after);
  for (const id of ids) {
    const record = recordWith(after, id);
    if (record === recordWith(before, id)) continue;
    if (record) changed.push(record);
    else gone.push(id);
  }
  return { changed, gone };
}

function compared<T extends Identified>(
  before: readonly T[],
  after: readonly T[],
): RecordChanges<T> {
  const changed: T[] = [];
  const gone: number[] = [];
  let at = 0;
  for (const record of after) {
    if (before[at] === record) {
      at++;
      continue;
    }
    for (let old = before[at]; old && old.id < record.id; old = before[++at]) gone.push(old.id);
    const old = before[at];
    if (old?.id === record.id) at++;
    if (old !== record) changed.push(record);
  }
  for (; at < before.length; at++) gone.push((before[at] as T).id);
  return { changed, gone };
}

/** The changed records may be in any order. */
export function withRecordChanges<T extends Identified>(
  before: readonly T[],
  { changed, gone }: RecordChanges<T>,
): readonly T[] {
  if (changed.length === 0 && gone.length === 0) return before;
  const ids = [...gone, ...changed.map(({ id }) => id)];
  if (ids.length > FEW) {
    const without = new Set(ids);
    return [...before.filter(({ id }) => !without.has(id)), ...changed].sort((a, b) => a.id - b.id);
  }
  const after = before.slice();
  for (const id of gone) {
    const at = firstNotBelow(after, (one) => one.id < id);
    if (after[at]?.id === id) after.splice(at, 1);
  }
  for (const record of changed) {
    const at = firstNotBelow(after, ({ id }) => id < record.id);
    if (after[at]?.id === record.id) after[at] = record;
    else after.splice(at, 0, record);
  }
  const parent = ORIGINS.get(before);
  const depth = parent ? (parent.depth + 1) % DEPTH_MAX : 0;
  ORIGINS.set(after, { parent: depth > 0 ? parent : undefined, ids, depth });
  return after;
}

export function recordWith<T extends Identified>(
  records: readonly T[],
  id: number | undefined,
): T | undefined {
  if (id === undefined) return undefined;
  const found = records[firstNotBelow(records, (one) => one.id < id)];
  return found?.id === id ? found : undefined;
}
