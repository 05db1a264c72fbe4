import type { ShardRecord, Table, TableSpec } from '../types.ts';

/** Whether the shard is served by the right group and is not changing. */
export function isShardAtRest({ state, movingTo, becomes, home, group }: ShardRecord): boolean {
  return state === 'serving' && movingTo === 0 && !becomes && (home === 0 || home === group);
}

/** Whether an index is being created or deleted. The table cannot be deleted meanwhile, and no other index can be created. */
export function changesIndexes({ globalIndexes }: TableSpec): boolean {
  return globalIndexes?.some(({ filled, isDeleted }) => filled || isDeleted) ?? false;
}

/** Whether something is in progress with the table or its indexes, whatever its shards do. */
export function isTableChanging({ status, spec, copies }: Table): boolean {
  return status !== 'ACTIVE' || copies !== undefined || changesIndexes(spec);
}

/** Whether a backup or the first base of an archive still needs the table's items. The table cannot be deleted meanwhile. */
export function awaitsCopy({ copies = [], archive }: Table): boolean {
  return archive?.isRestorable === false || copies.some(({ kind }) => kind === 'backup');
}
