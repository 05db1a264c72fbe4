import { fromMs, toMs } from '../../base/ports/index.ts';
import type { RestoreSource, TableOrigin } from '../../state/controller/index.ts';
import { Folder, type StoreAccess } from './folder.ts';
import type {
  ArchivedTable,
  ArchiveIndex,
  BackupHeader,
  Head,
  Manifest,
  TableDefinition,
  Window,
} from './format.ts';
import { archiveFolder, folderOf } from './format.ts';
import { baseFor } from './merge.ts';
import { valueAsOf } from './settings-history.ts';

/** A table as a backup or an archive has it at one instant: everything that a restore needs. */
export interface TableSnapshot {
  readonly definition: TableDefinition;
  readonly source: RestoreSource;
  readonly origin: TableOrigin;
  /** The size of the items by DynamoDB's rules. For an archive, it is that of the base. */
  readonly bytes: number;
  readonly items: number;
}

/**
 * One second in microseconds, the unit of timestamps. Some SDKs send only whole seconds, so only whole seconds are offered to them
 * (P13).
 */
export const SECOND = 1_000_000;
export const MILLISECOND = 1_000;

/** Undefined: the backup has no such table. */
export function snapshotInBackup(
  manifest: Manifest,
  header: BackupHeader,
  name: string,
): TableSnapshot | undefined {
  const base = manifest.tables.find((table) => table.name === name);
  const definition = header.tables.find(({ uuid }) => uuid === base?.uuid);
  if (!base || !definition) return undefined;
  const { parts, bytes, items } = base;
  const origin = { tableName: name, backup: manifest.id, time: manifest.time };
  return { definition, source: { folder: folderOf(manifest), base: parts }, origin, bytes, items };
}

export function nextSecond(stamp: number): number {
  return SECOND * Math.ceil(stamp / SECOND);
}

/** A deleted table changes no more, so that its last state is also that of the next whole second. */
function reachOf({ windows, sealed, deletedAt }: ArchivedTable): readonly Window[] {
  if (deletedAt === undefined) return windows;
  return windows.map(([from, until]) => [from, until === sealed ? nextSecond(until) : until]);
}

export function isRestorableTo(table: ArchivedTable, stamp: number): boolean {
  return reachOf(table).some(([from, until]) => from <= stamp && stamp <= until);
}

/** The timestamp must lie in a window of the table. */
export async function snapshotInArchive(
  access: StoreAccess,
  archive: string,
  table: ArchivedTable,
  stamp: number,
): Promise<TableSnapshot> {
  const folder = new Folder(access, archiveFolder(archive));
  const index = await folder.getDocument<ArchiveIndex>(table.index);
  const source = { folder: folder.path, index: table.index, stamp: Math.min(stamp, table.sealed) };
  const { bytes = 0, items = 0 } = baseFor(index, source.stamp) ?? {};
  const origin = { tableName: table.name, time: toMs(stamp) };
  const definition = { ...index.table, spec: valueAsOf(index.table.spec, index.earlier, stamp) };
  return { definition, source, origin, bytes, items };
}

/**
 * The newest timestamp to which all these tables can be restored, as far as they can be at all. Deleted ones count only if there is no other.
 */
export function latestTimestamp(tables: readonly ArchivedTable[]): number | undefined {
  const endOf = (table: ArchivedTable) => reachOf(table).at(-1)?.[1] ?? [];
  const live = tables.filter(({ deletedAt }) => deletedAt === undefined).flatMap(endOf);
  const ends = (live.length > 0 ? live : tables.flatMap(endOf)).sort((a, b) => a - b);
  return live.length > 0 ? ends[0] : ends.at(-1);
}

/**
 * The timestamp that "latest" resolves to: the last multiple of `unit` that the tables have, or a finer one if rounding would
 * exclude a table. While timestamps are ahead of the clock, the writes of a long time share one millisecond, and nothing is rounded.
 */
export function latestOffered(
  { time }: Head,
  tables: readonly ArchivedTable[],
  unit: number,
): number | undefined {
  const end = latestTimestamp(tables);
  if (end === undefined || end > fromMs(time) + SECOND) return end;
  const wanted = tablesAt(tables, end);
  return (
    [unit, MILLISECOND]
      .map((step) => end - (end % step))
      .find((stamp) => wanted.every((table) => isRestorableTo(table, stamp))) ?? end
  );
}

/** The tables that existed at a timestamp and can be restored to it. If two have the same name, the newer one wins. */
export function tablesAt(tables: readonly ArchivedTable[], stamp: number): ArchivedTable[] {
  const found = tables.filter((table) => isRestorableTo(table, stamp)).sort((a, b) => a.id - b.id);
  return [...new Map(found.map((table) => [table.name, table])).values()];
}

/** The first and the last whole second of each window that has one, in milliseconds. */
export function wholeSeconds(table: ArchivedTable): (readonly [number, number])[] {
  return reachOf(table).flatMap((window) => roundInwards(window, SECOND));
}

/**
 * The windows that are shown to operators, who can also name the times of a shorter window. Only timestamps less than `below` are
 * offered.
 */
export function offeredWindows(
  table: ArchivedTable,
  below = Number.POSITIVE_INFINITY,
): (readonly [number, number])[] {
  return reachOf(table).flatMap(([from, until]) =>
    [SECOND, MILLISECOND, 1]
      .flatMap((unit) => roundInwards([from, Math.min(until, below - 1)], unit))
      .slice(0, 1),
  );
}

function roundInwards([from, until]: Window, unit: number): (readonly [number, number])[] {
  const [first, last] = [from + ((unit - (from % unit)) % unit), until - (until % unit)];
  return first <= last ? [[toMs(first), toMs(last)]] : [];
}

/** A time in milliseconds as `flotilla restore --time` takes it. It has microseconds only if it needs them. */
export function timeText(time: number): string {
  const micros = Math.round(fromMs(time)) % 1000;
  // biome-ignore lint/style/noRestrictedGlobals: this formats a given time, and reads no clock
  const text = new Date(Math.floor(time)).toISOString();
  return micros === 0 ? text : text.replace('Z', `${String(micros).padStart(3, '0')}Z`);
}
