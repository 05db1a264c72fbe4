import type { TransferJob } from '../backup-types.ts';
import {
  archivingGroups,
  newArchive,
  withArchivingGroups,
  withoutArchive,
} from '../backups/archives.ts';
import { withFailure, withoutCopies } from '../backups/backups.ts';
import { withFailedImports } from '../backups/transfers.ts';
import type { ControllerState } from '../change.ts';
import { recordWith } from '../records.ts';
import { CONTROLLER_GROUP, type Table } from '../types.ts';
import type { StreamsSurvey } from './renew-streams.ts';

const NODES_LOST = {
  code: 'NodesLost',
  message: 'The cluster has lost nodes for good, and the table may be incomplete',
};

/**
 * After a recovery, tables may have lost writes that their archives have, and archives may lack records. The archives then start
 * over in another folder, and nothing touches the old one again, since it may be the best copy of what was lost (P9). Backups in
 * progress are aborted. Exports continue, since they read only the store, and imports are treated like restores. Bulk puts fail, since their tables may have lost rows.
 */
export function withRenewedBackups(
  state: ControllerState,
  { before, isLost, isOutdated, now }: StreamsSurvey,
): { readonly state: ControllerState; readonly findings: readonly string[] } {
  const { map } = state;
  if (!map.backups) return { state, findings: [] };
  const { jobs, archive, schedule } = map.backups;
  const isAffected = ({ id }: Table) => {
    const [old, next] = [before, map].map(({ tables }) => recordWith(tables, id)?.shards ?? []);
    const names = (shards: Table['shards'] = []) =>
      shards.map((one) => `${one.id} ${one.epoch}`).join();
    return (
      isOutdated ||
      // A lost map may have committed a head, up to which the groups have trimmed their journals.
      isLost(CONTROLLER_GROUP) ||
      names(old) !== names(next) ||
      !!old?.some(({ group, movingTo }) => isLost(group) || (movingTo !== 0 && isLost(movingTo)))
    );
  };
  const isRenewed =
    isOutdated ||
    [...archivingGroups(map)].some(isLost) ||
    map.tables.some((table) => table.archive && isAffected(table));
  const findings = jobs.map(({ name }) => `the backup ${name}, which was in progress, is given up`);
  if (isRenewed && archive)
    findings.push(
      `point-in-time recovery begins anew; flotilla restore --archive ${archive.name} reaches the time before`,
    );
  let { nextShard } = state;
  let { failures } = map.backups;
  const tables = map.tables.map((old): Table => {
    // The parts of a base that has `done` were known only to the controller. The archive begins another base.
    const table = withoutCopies(old, ({ kind, done }) => isRenewed || kind === 'backup' || !!done);
    if (isRenewed && table.status === 'DELETING') return withoutArchive(table);
    if (table.archive && isRenewed)
      return { ...table, archive: newArchive(nextShard++, table.archive.days, table) };
    if (!table.restore) return withArchivingGroups(table, table.shards);
    if (!isOutdated) return table;
    if (table.status === 'CREATING') return { ...table, restore: { ...table.restore, loaded: [] } };
    // A newer map may have completed the restore, and clients may have written since.
    const [done, todo] = table.origin ? ['restored', 'restore'] : ['imported', 'import'];
    findings.push(
      `table ${table.spec.name} was being ${done}, and may be incomplete: delete it, and ${todo} it again`,
    );
    const failure = {
      name: table.spec.name,
      table: table.id,
      time: now,
      reason: NODES_LOST.message,
    };
    if (table.origin) failures = withFailure({ failures }, { kind: 'restore', ...failure });
    const { restore: _, origin: __, ...bare } = table;
    return bare;
  });
  const hasFailed = ({ kind, table }: TransferJob) =>
    table === undefined ? kind === 'bulk-put' : !recordWith(tables, table)?.restore;
  const backups = {
    ...map.backups,
    jobs: [],
    failures,
    ...withFailedImports(map, hasFailed, NODES_LOST, now),
    ...(isRenewed && { archive: undefined, deleted: [] }),
    ...(schedule &&
      jobs.some(({ isScheduled }) => isScheduled) && { schedule: { ...schedule, dueAt: now } }),
  };
  return { state: { ...state, nextShard, map: { ...map, tables, backups } }, findings };
}
