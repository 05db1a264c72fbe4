import { hasRule } from '../../rules/index.ts';
import { backupsOf, headWith } from '../backup-state.ts';
import type {
  BackupState,
  TransferEnd,
  TransferJob,
  TransferSharing,
  TransferState,
} from '../backup-types.ts';
import { type Change, type ControllerState, DONE, refused } from '../change.ts';
import type { Command } from '../command.ts';
import { recordWith } from '../records.ts';
import { createTable } from '../tables/catalogue.ts';
import { markDeleted, tableChanges } from '../tables/indexes.ts';
import { lookupOf } from '../tables/table-lookup.ts';
import type { ClusterMap, Table, TableId } from '../types.ts';

// An import is a restore whose source is made first. It ends with the change that makes its table ACTIVE or deletes it.

/** Every change of the map carries all of them. */
export const TRANSFERS_MAX = 50;
export const TOO_MANY_TRANSFERS = `There are ${TRANSFERS_MAX} exports and imports in progress`;
/** The controller's leader does them all at once. */
const BULK_PUTS_MAX = 4;
export const TOO_MANY_BULK_PUTS = `There are ${BULK_PUTS_MAX} bulk operations in progress`;
export const HAS_BULK_PUT = 'Another bulk operation is in progress on the table';
/** The code of the one failure after which an import keeps its table. */
export const BAD_ROWS = 'ItemValidationError';
const RECORDED_KEPT = 16;
const FAILURES_KEPT = 5;
const REASON_LENGTH_MAX = 300;

const NOTHING_SHARED: TransferSharing = { shares: [], declinedBy: [] };
const NO_TRANSFERS: TransferState = { jobs: [], recorded: [], failures: [] };

export function transfersOf(map: Pick<ClusterMap, 'backups'>): TransferState {
  return map.backups?.transfers ?? NO_TRANSFERS;
}

/** The import that fills this table. */
export function importInto(map: Pick<ClusterMap, 'backups'>, id: TableId): TransferJob | undefined {
  return transfersOf(map).jobs.find(({ table, end }) => table === id && !end);
}

export function beginTransfer(
  state: ControllerState,
  { job, known, spec, time }: Command<'begin-transfer'>,
): Change {
  const { map } = state;
  const transfers = transfersOf(map);
  const ids = [...transfers.jobs.map(({ id }) => id), ...transfers.recorded];
  if (transfers.jobs.some(({ request }) => request.name === job.request.name)) return DONE;
  if (ids.some((id) => id === job.id || (id.endsWith(job.id.slice(-8)) && !known.includes(id))))
    return refused('Another request may have the same token');
  if (spec && lookupOf(map.tables).named(spec.name)) return { outcome: { kind: 'exists' } };
  if (transfers.jobs.length >= TRANSFERS_MAX) return refused(TOO_MANY_TRANSFERS);
  const { uuid, end } = job;
  if (job.kind === 'bulk-put') {
    const running = transfers.jobs.filter((one) => one.kind === job.kind && !one.end);
    if (running.some((one) => one.uuid === uuid)) return refused(HAS_BULK_PUT);
    if (running.length >= BULK_PUTS_MAX) return refused(TOO_MANY_BULK_PUTS);
  }
  const made =
    spec && !end
      ? createTable(state, {
          kind: 'create-table',
          spec,
          uuid,
          createdAt: time,
          restore: { finally: {} },
        })
      : DONE;
  const next = {
    ...job,
    table: made.outcome.kind === 'created' ? made.outcome.table.id : undefined,
    ...(spec && !end && hasRule(map.level, 'shared-imports') && { sharing: NOTHING_SHARED }),
  };
  const added = { ...transfers, jobs: [...transfers.jobs, next] };
  const head = headWith(map, { transfers: end ? withEnd(added, next, end) : added });
  return { ...made, ...DONE, head: { ...made.head, ...head } };
}

/** If two leaders work on one job, only one of them commits its checkpoint. */
export function advanceTransfer(
  { map }: ControllerState,
  { id, from, set, source, listing, end }: Command<'advance-transfer'>,
): Change {
  const transfers = transfersOf(map);
  const job = transfers.jobs.find((one) => one.id === id);
  if (!job || job.end) return refused('It has ended');
  if (from !== 'any' && job.checkpoint?.name !== from) return refused('It has another checkpoint');
  const table = recordWith(map.tables, job.table);
  if (table?.restore?.source) return refused('Its files are read');
  // The files of an export follow from its source and its shares, which therefore never change.
  if (source && job.source && hasRule(map.level, 'shared-exports'))
    return refused('It has a source');
  const { sharing: _, ...unshared } = job;
  const next = {
    ...(source ? unshared : job),
    ...set,
    ...(source && job.kind === 'export' && { source }),
    ...(source && listing && { sharing: { ...NOTHING_SHARED, listing } }),
  };
  const advanced = withJob(transfers, next);
  const head = headWith(map, { transfers: end ? withEnd(advanced, next, end) : advanced });
  if (!table?.restore) return { ...DONE, head };
  if (end) return { ...DONE, head, tables: tableChanges([markDeleted(table, '', true)]) };
  const sourced = source ? [{ ...table, restore: { ...table.restore, source } }] : [];
  return { ...DONE, head, tables: tableChanges(sourced) };
}

export function transferRecorded(
  { map }: ControllerState,
  { id }: Command<'transfer-recorded'>,
): Change {
  const { jobs, recorded, failures } = transfersOf(map);
  if (!jobs.some((job) => job.id === id && job.end)) return DONE;
  const transfers = {
    jobs: jobs.filter((job) => job.id !== id),
    recorded: [...recorded.slice(1 - RECORDED_KEPT), id],
    failures,
  };
  return { ...DONE, head: headWith(map, { transfers }) };
}

/** Extends a change to end the imports whose tables it activates or deletes. */
export function withImports(
  state: ControllerState,
  change: Change,
  time: number | undefined,
): Change {
  const map = change.head?.map ?? state.map;
  const before = map.backups?.transfers;
  if (!before || !change.tables) return change;
  let transfers = before;
  for (const { id, next } of change.tables) {
    const job = next?.restore ? undefined : importInto(map, id);
    if (job)
      transfers = withEnd(transfers, job, { ...endOf(job, next), time: time ?? job.beganAt });
  }
  if (transfers === before) return change;
  return { ...change, head: { ...change.head, ...headWith(map, { transfers }) } };
}

/** The members of the state of backups after these jobs have failed. */
export function withFailedImports(
  map: Pick<ClusterMap, 'backups'>,
  hasFailed: (job: TransferJob) => boolean,
  failure: TransferEnd['failure'],
  time: number,
): Pick<BackupState, 'transfers'> {
  let { transfers } = backupsOf(map);
  if (!transfers) return {};
  for (const job of transfers.jobs) {
    if (!job.end && hasFailed(job))
      transfers = withEnd(transfers, job, { time, status: 'FAILED', failure });
  }
  return { transfers };
}

function endOf(
  { counts: { errors, items }, problems }: TransferJob,
  table: Table | undefined,
): Omit<TransferEnd, 'time'> {
  if (table?.status !== 'ACTIVE') return { status: 'CANCELLED' };
  if (errors === 0) return { status: 'COMPLETED' };
  const message = `${errors} of ${items} rows failed validation and were not imported: ${problems}`;
  return { status: 'FAILED', failure: { code: BAD_ROWS, message } };
}

/** A failure's message without the bad rows that it quotes, for callers who may not read the table. */
export function withoutRows(message: string): string {
  return /^\d+ of \d+ rows failed validation and were not imported/.exec(message)?.[0] ?? message;
}

export function withJob(transfers: TransferState, next: TransferJob): TransferState {
  return { ...transfers, jobs: transfers.jobs.map((job) => (job.id === next.id ? next : job)) };
}

function withEnd(transfers: TransferState, job: TransferJob, end: TransferEnd): TransferState {
  const { source: _, problems: __, ...bare } = job;
  const ended = withJob(transfers, { ...bare, end });
  if (!end.failure) return ended;
  const { kind, id, tableName: table } = job;
  const { message } = end.failure;
  const reason =
    message.length > REASON_LENGTH_MAX ? `${message.slice(0, REASON_LENGTH_MAX)}…` : message;
  const failure = { kind, id, table, time: end.time, reason };
  return { ...ended, failures: [...ended.failures.slice(1 - FAILURES_KEPT), failure] };
}
