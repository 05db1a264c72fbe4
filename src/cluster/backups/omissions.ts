import { toMs } from '../../base/ports/index.ts';
import type { Table } from '../../state/controller/index.ts';
import type { Catalogue, NamedHead } from './catalogue.ts';
import type { ArchivedTable, HeadSettings, Manifest } from './format.ts';
import { offeredWindows, tablesAt, timeText } from './snapshots.ts';

// Finds the tables that a full restore omits, and where else in the store they are available (P14).

export interface Omission {
  readonly name: string;
  readonly reason: string;
  /** Set if the archive is not meant to have the table. */
  readonly isUnarchived?: boolean;
  /** Set for the checkpoints of triggers. They are positions in streams, and no restored table has those streams. */
  readonly isCheckpoints?: boolean;
  /** The command that restores the table to another time of the same archive. */
  readonly command?: string | undefined;
}

/** Tables whose archives end within this many milliseconds count as equally recent. */
const BEHIND_MS_MAX = 60_000;

/**
 * A restore to the latest time should include every table, even one that was created after the last instant that the others have in common.
 */
export function omittedFromArchive(
  head: NamedHead,
  { unarchived, checkpointTables = ['flotilla-triggers'] }: HeadSettings,
  stamp: number,
  isLatest: boolean,
): Omission[] {
  const time = toMs(stamp);
  const restored = new Set(tablesAt(head.tables, stamp).map(({ name }) => name));
  const isWanted = ({ createdAt, deletedAt }: ArchivedTable) =>
    deletedAt === undefined
      ? isLatest || createdAt <= time
      : createdAt <= time && time <= deletedAt;
  const omissions = new Map<string, Omission>();
  for (const table of head.tables.filter(isWanted)) {
    const { name } = table;
    const ends = offeredWindows(table).flat();
    const nearest = isLatest
      ? ends.at(-1)
      : ends.sort((a, b) => Math.abs(a - time) - Math.abs(b - time))[0];
    omissions.set(
      name,
      nearest === undefined
        ? { name, reason: 'its archive has no complete copy of it' }
        : {
            name,
            reason: 'its archive does not have that time',
            command: `flotilla restore --time ${timeText(nearest)} --archive ${head.archive} --tables ${name}`,
          },
    );
  }
  for (const name of unarchived)
    if (!omissions.has(name))
      omissions.set(name, {
        name,
        reason: 'it has no point-in-time recovery',
        isUnarchived: true,
        isCheckpoints: checkpointTables.includes(name),
      });
  return [...omissions.values()].filter(({ name }) => !restored.has(name));
}

/** The names of the tables that have the key of a table in which triggers keep their checkpoints. */
export function checkpointTablesIn(tables: readonly Table[]): string[] {
  return tables.flatMap(({ spec: { name, partitionKey, sortKey } }) =>
    partitionKey.name === 'trigger' && sortKey?.name === 'entry' ? name : [],
  );
}

export function checkpointsWarning({ name }: Omission): string {
  return `table ${name} is not restored, since its checkpoints are positions in the old streams. Changes that a trigger had not got are not delivered. Each trigger begins anew by its --from: start those with latest before anything writes`;
}

/** Names the tables whose archives end first, if others extend much further. `--time latest` then omits the later changes. */
export function laggingArchiveWarnings({ tables }: NamedHead): string[] {
  const ends = tables.flatMap(({ name, deletedAt, windows }) =>
    deletedAt === undefined ? windows.slice(-1).map(([, end]) => ({ name, end })) : [],
  );
  ends.sort((a, b) => a.end - b.end);
  const [first = 0, last = 0] = [ends[0]?.end, ends.at(-1)?.end];
  const behindMs = toMs(last - first);
  return ends.flatMap(({ name, end }) =>
    end === first && behindMs > BEHIND_MS_MAX
      ? `the archive of table ${name} ends ${Math.round(behindMs / 1000)} s before that of others: with --tables, these can be restored to a later time`
      : [],
  );
}

/**
 * One line for each table. It names the backup of the same cluster that is nearest to the time, unless the archive can restore the
 * table to another time.
 */
export async function omissionLines(
  catalogue: Catalogue,
  { clusterId, time }: Pick<Manifest, 'clusterId' | 'time'>,
  omissions: readonly Omission[],
): Promise<string[]> {
  const { manifests = [] } = omissions.length > 0 ? await catalogue.backups() : {};
  const nearestFirst = manifests
    .filter((manifest) => manifest.clusterId === clusterId)
    .sort((a, b) => Math.abs(a.time - time) - Math.abs(b.time - time));
  return omissions.map(({ name, reason, command }) => {
    const backup = nearestFirst.find(({ tables }) => tables.some((table) => table.name === name));
    const inBackup = backup
      ? `get it as of ${timeText(backup.time)} with flotilla restore ${backup.id} --tables ${name}`
      : 'no backup of its cluster has it';
    return `table ${name} is left out: ${reason}; ${command ? `get it with ${command}` : inBackup}`;
  });
}
