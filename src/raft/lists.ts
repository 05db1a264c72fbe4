/**
 * The empty list that all replicas share. With many groups, an empty list of a replica's own is in no cache of the processor. It is cut from
 * a list of objects, since V8 takes `[]` for a list of integers, and is slow in loops that see both kinds.
 */
export const NOTHING = [{}].slice(1) as unknown as readonly never[];

/** Returns the list with one more item. The list must not be used otherwise any more. */
export function appended<Item>(list: readonly Item[], item: Item): readonly Item[] {
  if (list.length === 0) return [item];
  (list as Item[]).push(item);
  return list;
}
