import { backupsOf, headWith } from '../backup-state.ts';
import type { BackupState, StoreClaim } from '../backup-types.ts';
import { type Change, type ControllerState, DONE, refused } from '../change.ts';
import type { Command } from '../command.ts';
import { tableChanges } from '../tables/indexes.ts';
import type { ClusterMap } from '../types.ts';
import { withFailure, withoutCopies } from './backups.ts';

// The map and the backup store both have the end of a chain of names. If the store has a name that the map never had, another cluster with
// the same past has written it. If it lacks a name that it had, it is another store (P19).

/** A leader that was deposed may write its file late, so the map keeps some earlier names. */
const FILES_KEPT = 8;
const FORMER_KEPT = 4 * FILES_KEPT;

/** The id under which the cluster writes to the backup store. It deletes nothing of another id unless it is asked to. */
export function storeIdOf({
  clusterId,
  backups,
}: Pick<ClusterMap, 'clusterId' | 'backups'>): string {
  return backups?.claim?.id ?? clusterId;
}

export function claimOf(map: Pick<ClusterMap, 'clusterId' | 'backups'>): StoreClaim {
  return map.backups?.claim ?? { id: map.clusterId, files: [], places: {}, copied: [] };
}

export function claimStore(
  { map }: ControllerState,
  { after, file, found, anew, time }: Command<'claim-store'>,
): Change {
  const old = claimOf(map);
  if (old.files.at(-1) !== after) return refused('The claim has another file');
  const files = [...old.files.slice(1 - FILES_KEPT), file];
  const claim = { ...old, files, found, copied: [] };
  if (!anew) return { ...DONE, head: headWith(map, { claim }) };

  const { id = old.id, reason } = anew;
  const former = [...new Set([...(old.former ?? []), ...old.files])].slice(-FORMER_KEPT);
  const state = backupsOf(map);
  let failures = withFailure(state, { kind: 'store', name: id, time, reason });
  for (const { id: name } of state.jobs)
    failures = withFailure({ failures }, { kind: 'backup', name, time, reason });
  const next: Partial<BackupState> = {
    claim: { ...claim, id, former, leftArchive: state.archive?.name ?? old.leftArchive },
    archive: undefined,
    jobs: [],
    failures,
    // The earlier scheduled backups no longer belong to this cluster.
    schedule: state.schedule && { ...state.schedule, dueAt: time },
  };
  const tables = map.tables.flatMap((table) =>
    table.copies ? withoutCopies(table, () => true) : [],
  );
  return { ...DONE, head: headWith(map, next), tables: tableChanges(tables) };
}

export function placeDirectory(
  { map }: ControllerState,
  { incarnation, place }: Command<'place-directory'>,
): Change {
  const claim = claimOf(map);
  const known = claim.places[incarnation];
  if (isSameDirectory(known, place)) return DONE;
  const others = Object.entries(claim.places).filter(([one]) =>
    map.nodes.some((node) => node.incarnation === one),
  );
  const places = { ...Object.fromEntries(others), [incarnation]: place };
  const copied = known === undefined ? claim.copied : [...new Set([...claim.copied, incarnation])];
  return { ...DONE, head: headWith(map, { claim: { ...claim, places, copied } }) };
}

/** A place is a space-separated fingerprint of a directory. A copy changes all of its fields, and a remount changes at most some. */
export function isSameDirectory(known: string | undefined, place: string): boolean {
  const marks = place.split(' ');
  return known?.split(' ').some((mark, i) => mark === marks[i]) ?? false;
}
