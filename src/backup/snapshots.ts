import type { RestoreSource, TableOrigin } from '../controller/index.ts';
import type { StoreAccess } from './folder.ts';
import { Folder } from './folder.ts';
import type {
  ArchivedTable,
  ArchiveIndex,
  BackupHeader,
  Manifest,
  TableDefinition,
  Window,
} from './format.ts';
import { archiveFolder, folderOf } from './format.ts';
import { baseFor } from './merge.ts';

/** A table as a backup or an archive has it at one instant: everything that a restore needs. */
export interface TableSnapshot {
  readonly definition: TableDefinition;
  readonly source: RestoreSource;
  readonly origin: TableOrigin;
  /** The size of the items by DynamoDB's rules. For an archive, it is that of the base. */
  readonly bytes: number;
  readonly items: number;
}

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

export function isRestorableTo({ windows }: ArchivedTable, stamp: number): boolean {
  return windows.some(([from, until]) => from <= stamp && stamp <= until);
}

/** The stamp must lie in a window of the table. */
export async function snapshotInArchive(
  access: StoreAccess,
  archive: string,
  table: ArchivedTable,
  stamp: number,
): Promise<TableSnapshot> {
  const folder = new Folder(access, archiveFolder(archive));
  const index = await folder.getDocument<ArchiveIndex>(table.index);
  const { bytes = 0, items = 0 } = baseFor(index, stamp) ?? {};
  const origin = { tableName: table.name, time: Math.floor(stamp / 1000) };
  return {
    definition: index.table,
    source: { folder: folder.path, index: table.index, stamp },
    origin,
    bytes,
    items,
  };
}

/** The newest stamp to which all these tables can be restored, as far as they can be at all. Deleted ones count only if there is no other. */
export function latestStamp(tables: readonly ArchivedTable[]): number | undefined {
  const endOf = ({ windows }: ArchivedTable) => windows.at(-1)?.[1] ?? [];
  const live = tables.filter(({ deletedAt }) => deletedAt === undefined).flatMap(endOf);
  const ends = (live.length > 0 ? live : tables.flatMap(endOf)).sort((a, b) => a - b);
  return live.length > 0 ? ends[0] : ends.at(-1);
}

/** The tables that existed at a stamp and can be restored to it. Of two with the same name, the newer one counts. */
export function tablesAt(tables: readonly ArchivedTable[], stamp: number): ArchivedTable[] {
  const found = tables.filter((table) => isRestorableTo(table, stamp)).sort((a, b) => a.id - b.id);
  return [...new Map(found.map((table) => [table.name, table])).values()];
}

/** The whole milliseconds within a window. */
export function windowInMs([from, until]: Window): readonly [number, number] {
  return [Math.min(Math.ceil(from / 1000), Math.floor(until / 1000)), Math.floor(until / 1000)];
}
