import { CLOCK_ERROR_MS } from '../../../base/ports/index.ts';
import {
  endsAfter,
  type HashRange,
  hasAllHashes,
  overlapping,
  overlaps,
} from '../../item/index.ts';
import { hasRule } from '../../rules/index.ts';
import { backupsOf, headWith } from '../backup-state.ts';
import type { BackupFailure, BackupState, CopiedPart, TableCopy } from '../backup-types.ts';
import { type Change, type ControllerState, DONE, refused } from '../change.ts';
import type { Command, Reports } from '../command.ts';
import { startOf, withRanges } from '../range-lists.ts';
import { recordWith } from '../records.ts';
import { withListChanges } from '../sorted-lists.ts';
import { tableChanges } from '../tables/indexes.ts';
import { lookupOf } from '../tables/table-lookup.ts';
import type { ClusterMap, Table } from '../types.ts';
import type { CopiedParts } from './copied-parts.ts';

// A backup is a job in the map and a copy in each of its tables, from the first attempt to cut until its manifest is in the store.

/** Each backup in progress makes a table's writes save one more image. */
export const BACKUPS_OF_A_TABLE_MAX = 4;
const FAILURES_KEPT = 10;
/** A scheduled backup that has failed is repeated after this time at the latest, in milliseconds. */
const REPEAT_MS = 10 * 60_000;

export function withFailure(
  { failures }: Pick<BackupState, 'failures'>,
  failure: BackupFailure,
): readonly BackupFailure[] {
  return [...failures.slice(1 - FAILURES_KEPT), failure];
}

export function withCopies(table: Table, copies: readonly TableCopy[]): Table {
  const { copies: _, ...bare } = table;
  return copies.length > 0 ? { ...bare, copies } : bare;
}

export function withoutCopies(table: Table, isGone: (copy: TableCopy) => boolean): Table {
  return withCopies(table, table.copies?.filter((copy) => !isGone(copy)) ?? []);
}

/** The tables that are being copied for this cut, with their copies. */
export function copiesOfCut(
  { tables }: Pick<ClusterMap, 'tables'>,
  cut: number,
): { readonly table: Table; readonly copy: TableCopy & { readonly kind: 'backup' } }[] {
  return lookupOf(tables)
    .changing()
    .flatMap((table) =>
      (table.copies ?? []).flatMap((copy) =>
        copy.kind === 'backup' && copy.id === cut ? { table, copy } : [],
      ),
    );
}

const UNITED = new WeakMap<readonly CopiedPart[], readonly HashRange[]>();

/** The ranges of hashes that are copied, in order. They do not touch each other. */
export function copiedRanges({ done, parts }: TableCopy): readonly HashRange[] {
  if (done) return done;
  return UNITED.getOrInsertComputed(parts, () => withRanges([], parts));
}

/** The size of the items that are copied, by DynamoDB's rules. */
export function copiedBytes({ bytes, parts }: TableCopy): number {
  return bytes ?? parts.reduce((sum, part) => sum + part.bytes, 0);
}

export function isCopied(copy: TableCopy): boolean {
  return hasAllHashes(copiedRanges(copy));
}

/** Why the table cannot be backed up now. Undefined: it can. */
export function obstacleToBackup(
  { status, spec, shards, copies = [] }: Table,
  ownCut?: number,
): string | undefined {
  if (status !== 'ACTIVE')
    return `Table is being ${status === 'CREATING' ? 'created' : 'deleted'}: ${spec.name}`;
  if (shards.some(({ state }) => state === 'lost'))
    return `Table has a hole that was not reopened: ${spec.name}`;
  const others = copies.filter(({ kind, id }) => kind === 'backup' && id !== ownCut);
  return others.length < BACKUPS_OF_A_TABLE_MAX
    ? undefined
    : `Table has ${others.length} backups in progress: ${spec.name}`;
}

/** Whether a scheduled backup is due. A due time that a wrong clock has left in the future does not delay it. */
export function isBackupDue(map: Pick<ClusterMap, 'backups' | 'level'>, time: number): boolean {
  const { dueAt = Number.POSITIVE_INFINITY } = backupsOf(map).schedule ?? {};
  return dueAt <= time || isMisdated(map, time);
}

/** Whether the schedule has times that can only come from a clock that was ahead. */
function isMisdated(map: Pick<ClusterMap, 'backups' | 'level'>, time: number): boolean {
  const { schedule } = backupsOf(map);
  if (!schedule || !hasRule(map.level, 'wrong-clocks')) return false;
  return Math.max(schedule.dueAt - schedule.everyMs, schedule.newestAt) > time + CLOCK_ERROR_MS;
}

export function beginBackup(
  { map, nextTable }: ControllerState,
  { request, job, folder, tables: ids, time }: Command<'begin-backup'>,
): Change {
  const { jobs } = backupsOf(map);
  const earlier = jobs.find(({ id }) => id === job.id);
  if (earlier?.cutAt !== undefined) return refused(`Backup ${job.id} has its cut already`);
  const isDue = isBackupDue(map, time) && !jobs.some((one) => one.isScheduled && one !== earlier);
  if (job.isScheduled && !isDue) return refused('No scheduled backup is due');
  const cut = nextTable;
  const tables: Table[] = [];
  for (const id of ids) {
    const table = recordWith(map.tables, id);
    if (!table) return { outcome: { kind: 'no-table' } };
    const obstacle = obstacleToBackup(table, earlier?.cut);
    if (obstacle) return refused(obstacle);
    const { copies = [] } = withoutCopies(
      table,
      (copy) => copy.kind === 'backup' && copy.id === earlier?.cut,
    );
    const copy = {
      kind: 'backup',
      id: cut,
      space: cut + tables.length,
      folder,
      isCut: false,
      parts: [],
    } as const;
    tables.push(withCopies(table, [...copies, copy]));
  }
  const next = { ...job, attempt: request, cut, beganAt: time };
  const head = headWith(map, { jobs: [...jobs.filter((one) => one !== earlier), next] });
  return {
    ...DONE,
    head: { ...head, nextTable: cut + Math.max(1, ids.length) },
    tables: tableChanges(tables),
  };
}

export function backupCut({ map }: ControllerState, { cut, time }: Command<'backup-cut'>): Change {
  const { jobs, schedule } = backupsOf(map);
  const job = jobs.find((one) => one.cut === cut);
  if (!job) return refused('The attempt was given up');
  if (job.cutAt !== undefined) return DONE;
  const tables = copiesOfCut(map, cut).map(({ table, copy }) =>
    withCopy(table, copy, { ...copy, isCut: true }),
  );
  const dated =
    schedule && isMisdated(map, time) ? { ...schedule, dueAt: time, newestAt: time } : schedule;
  const head = headWith(map, {
    jobs: jobs.map((one) => (one === job ? { ...job, cutAt: time } : one)),
    schedule: dated && job.isScheduled ? { ...dated, dueAt: nextDue(dated, time) } : schedule,
  });
  return { ...DONE, head, tables: tableChanges(tables) };
}

export function backupSized(
  { map }: ControllerState,
  { cut, sizes }: Command<'backup-sized'>,
): Change {
  const tables = copiesOfCut(map, cut).flatMap(({ table, copy }) =>
    copy.size === undefined ? withCopy(table, copy, { ...copy, size: sizes[table.id] ?? 0 }) : [],
  );
  return tables.length > 0 ? { ...DONE, tables: tableChanges(tables) } : DONE;
}

/** Backups keep their cadence, so that a daily one stays at its time of day. Missed backups are skipped. */
function nextDue({ dueAt, everyMs }: NonNullable<BackupState['schedule']>, time: number): number {
  return dueAt + everyMs * Math.max(1, Math.floor((time - dueAt) / everyMs) + 1);
}

/**
 * Two leaders may copy the same range. A part is taken if it overlaps no other, except a shorter one with the same beginning. That is how
 * a leader extends its own part.
 */
export function partsCopied(
  { map }: ControllerState,
  reports: Reports<'part-copied'>,
  known: Pick<CopiedParts, 'partsOf'>,
): Change {
  const [{ table: id, copy: copyId }] = reports;
  const table = recordWith(map.tables, id);
  const copy = table?.copies?.find((one) => one.id === copyId);
  if (!table || !copy) return refused('The copy has ended');
  const old = known.partsOf(id, copy);
  const taken = new Map<string, CopiedPart>();
  let bytes = copiedBytes(copy);
  const outcomes = reports.map(({ part }) => {
    const [met, ...others] = [
      ...overlapping(old, part).filter(({ hashStart }) => !taken.has(hashStart)),
      ...[...taken.values()].filter((one) => overlaps(one, part)),
    ];
    const isExtended =
      met?.hashStart === part.hashStart && met.hashEnd !== '' && endsAfter(part, met.hashEnd);
    if (others.length > 0 || (met && !isExtended))
      return refused('The range is copied already').outcome;
    taken.set(part.hashStart, part);
    bytes += part.bytes - (met?.bytes ?? 0);
    return DONE.outcome;
  });
  const outcome = { kind: 'batch', outcomes } as const;
  if (taken.size === 0) return { outcome };
  const added = [...taken.values()];
  const all = withListChanges<CopiedPart, string>(old, { changed: added, gone: [] }, startOf);
  if (!hasRule(map.level, 'map-pieces'))
    return { outcome, tables: tableChanges([withCopy(table, copy, { ...copy, parts: all })]) };
  const next = { ...copy, parts: [], done: withRanges(copiedRanges(copy), added), bytes };
  const parts = [{ table: id, copy: copyId, all }];
  return { outcome, tables: tableChanges([withCopy(table, copy, next)]), parts };
}

export function endBackup(
  { map }: ControllerState,
  { cut, end, time }: Command<'end-backup'>,
): Change {
  const state = backupsOf(map);
  const job = state.jobs.find((one) => one.cut === cut);
  if (!job || (end === 'uncut' && job.cutAt !== undefined)) return DONE;
  let { schedule, failures } = state;
  if (typeof end === 'object')
    failures = withFailure(state, { kind: 'backup', name: job.id, time, reason: end.reason });
  if (schedule && job.isScheduled && end === 'completed')
    schedule = { ...schedule, newestAt: job.cutAt ?? time };
  if (schedule && job.isScheduled && typeof end === 'object')
    schedule = { ...schedule, dueAt: Math.min(schedule.dueAt, time + REPEAT_MS) };
  const tables = copiesOfCut(map, cut).map(({ table, copy }) =>
    withoutCopies(table, (one) => one === copy),
  );
  const jobs = state.jobs.filter((one) => one !== job);
  return {
    ...DONE,
    head: headWith(map, { jobs, failures, schedule }),
    tables: tableChanges(tables),
  };
}

/** The first backup of a new schedule is due at once. */
export function scheduleBackups(
  { map }: ControllerState,
  { schedule, time }: Command<'schedule-backups'>,
): Change {
  const old = backupsOf(map).schedule;
  const dueAt = old && old.everyMs === schedule?.everyMs ? old.dueAt : time;
  return {
    ...DONE,
    head: headWith(map, {
      schedule: schedule && { ...schedule, dueAt, newestAt: old?.newestAt ?? time },
    }),
  };
}

function withCopy(table: Table, old: TableCopy, next: TableCopy): Table {
  return withCopies(table, table.copies?.map((one) => (one === old ? next : one)) ?? []);
}
