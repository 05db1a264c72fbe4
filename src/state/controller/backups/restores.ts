import { hasAllHashes } from '../../item/index.ts';
import { backupsOf, headWith } from '../backup-state.ts';
import { type Change, type ControllerState, DONE } from '../change.ts';
import type { Command, Reports } from '../command.ts';
import { withRanges } from '../range-lists.ts';
import { recordWith } from '../records.ts';
import { restoredExpiryId } from '../tables/expiry-ids.ts';
import { markDeleted, tableChanges, withIndexes } from '../tables/indexes.ts';
import { changesIndexes } from '../tables/rest.ts';
import type { Table } from '../types.ts';
import { newArchive } from './archives.ts';
import { withFailure } from './backups.ts';
import { importInto, withFailedImports } from './transfers.ts';

// A restored table is CREATING while its items are loaded, and then while its global indexes are filled (P7).

export function rangeLoaded(state: ControllerState, reports: Reports<'range-loaded'>): Change {
  const table = recordWith(state.map.tables, reports[0].table);
  if (!table?.restore || hasAllHashes(table.restore.loaded)) return DONE;
  const loaded = withRanges(table.restore.loaded, reports);
  if (!hasAllHashes(loaded))
    return { ...DONE, tables: tableChanges([{ ...table, restore: { ...table.restore, loaded } }]) };
  const indexes = table.restore.globalIndexes.map((index) => ({ ...index, filled: [] }));
  const complete = { ...table, restore: { ...table.restore, loaded, globalIndexes: [] } };
  const { table: indexed, indexTables, ...ids } = withIndexes(state.map, complete, indexes, state);
  return withRestores(state, {
    ...DONE,
    head: ids,
    tables: tableChanges([indexed, ...indexTables]),
  });
}

export function restoreFailed(
  { map }: ControllerState,
  { table: id, code = 'BackupStoreDamaged', reason, time }: Command<'restore-failed'>,
): Change {
  const table = recordWith(map.tables, id);
  if (!table?.restore || hasAllHashes(table.restore.loaded)) return DONE;
  const failure = { kind: 'restore', name: table.spec.name, time, reason } as const;
  const failed = importInto(map, id)
    ? withFailedImports(map, (job) => job.table === id, { code, message: reason }, time)
    : { failures: withFailure(backupsOf(map), failure) };
  return {
    ...DONE,
    head: headWith(map, failed),
    tables: tableChanges([markDeleted(table, '', true)]),
  };
}

/** Completes a change: a table that has all its items and indexes by now becomes ACTIVE, and gets its last settings. */
export function withRestores(state: ControllerState, change: Change): Change {
  const done = change.tables?.find(
    ({ next }) => next?.restore && hasAllHashes(next.restore.loaded) && !changesIndexes(next.spec),
  )?.next;
  if (!done?.restore) return change;
  const { restore, ...table } = done;
  const { stream, expiryAttribute: attribute, recoveryDays: days } = restore.finally;
  const nextShard = change.head?.nextShard ?? state.nextShard;
  const timeToLive =
    attribute === undefined ? undefined : { attribute, id: restoredExpiryId(state.map, table) };
  const active: Table = {
    ...table,
    status: 'ACTIVE',
    spec: { ...table.spec, ...(stream && { stream }), ...(timeToLive && { timeToLive }) },
    ...(days !== undefined && { archive: newArchive(nextShard, days, table) }),
  };
  return {
    ...change,
    head: { ...change.head, nextShard: nextShard + 1 },
    tables: (change.tables ?? []).map((one) =>
      one.next === done ? { id: one.id, next: active } : one,
    ),
  };
}
