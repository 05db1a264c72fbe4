import { backupsOf, type ClusterMap, ownMember, storeIdOf } from '../../state/controller/index.ts';
import { type Backups, TransferFolders } from '../backups/index.ts';
import { newUuid } from '../router/index.ts';

/**
 * Deletes all tables by the given function, and with them what otherwise outlives a table: its streams, its archive, its backups, the receipts of
 * its calls, and the records of exports and imports. This is for a cluster that tests share. Files in buckets stay.
 */
export async function deleteTablesAndHistory(
  backups: Backups,
  deleteTables: () => Promise<void>,
): Promise<void> {
  // A table that is deleted with its archive could be restored for 35 days.
  for (const table of (await backups.map()).tables)
    if (table.archive && table.status === 'ACTIVE') await backups.setPointInTime(table, undefined);
  await abandonReplicas(backups);
  await deleteTables();
  await backups.settled(hasEnded);
  const map = await backups.map();
  await backups.command({ kind: 'forget-calls' });
  if (map.streams)
    await backups.command({ kind: 'expire-segments', before: Number.MAX_SAFE_INTEGER });
  const made = (await backups.list()).filter(
    ({ type, status }) => type === 'USER' && status === 'AVAILABLE',
  );
  for (const id of new Set(made.map((entry) => entry.id))) await (await backups.delete(id)).files;
  if (map.backups?.transfers)
    await new TransferFolders(backups.catalogue.access, storeIdOf(map)).records.deleteAll();
}

/** A replica that has left its global table is deleted at once, whatever it has not sent. */
async function abandonReplicas(backups: Backups): Promise<void> {
  for (const table of (await backups.map()).tables) {
    const own = ownMember(table);
    if (!own || !table.replication?.peers.length) continue;
    await backups.command({
      kind: 'change-members',
      request: newUuid(backups.client.random),
      table: table.id,
      id: table.replication.id,
      region: own.region,
      members: [{ ...own, state: 'removed' }],
    });
  }
}

function hasEnded(map: ClusterMap): boolean {
  const { jobs, transfers } = backupsOf(map);
  const isDisabled = (map.streams ?? []).every(({ status }) => status === 'DISABLED');
  return isDisabled && jobs.length === 0 && !transfers?.jobs.length;
}
