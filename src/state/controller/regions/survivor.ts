import { CLOCK_ERROR_MS } from '../../../base/ports/index.ts';
import { type Change, type ControllerState, DONE } from '../change.ts';
import type { Command } from '../command.ts';
import { recordWith } from '../records.ts';
import { dependentReplica, isDraining, isJoining } from '../replica-members.ts';
import type { Ballot, PeerDeletion, ReplicaMember } from '../replication-types.ts';
import { tableChanges } from '../tables/indexes.ts';
import type { Table } from '../types.ts';

// Requests to delete the replicas of other regions never delete all of them (U11). Each request has a ballot, which a replica that stays has
// promised before the request is sent. That replica then yields only to a higher ballot. Therefore the replica that has promised the highest
// ballot survives, however late the messages arrive.

/** A region refuses a request to delete its replica that is older than this. */
export const DELETE_VALID_MS = 2 * CLOCK_ERROR_MS;

function isHigher(a: Ballot, b: Ballot): boolean {
  return a.round === b.round ? a.by > b.by : a.round > b.round;
}

/** The clock may have been set back since. */
function isRecent(since: number, now: number): boolean {
  return Math.abs(now - since) <= DELETE_VALID_MS;
}

/** The other members that have all items, and are not known to be deleted. */
export function survivorsOf({ uuid, replication }: Table): readonly ReplicaMember[] {
  return (replication?.members ?? []).filter(
    (one) =>
      one.uuid !== uuid && !one.isDeleting && (one.state === 'active' || one.state === 'leaving'),
  );
}

/** Whether the replica refuses the request of a peer to delete it. */
export function refusesDeletion(table: Table, { ballot }: PeerDeletion, now: number): boolean {
  if (isJoining(table)) return false;
  // A new replica may be complete before this one hears of it. If it is not, `dependentReplica` keeps its source.
  if (survivorsOf(table).length === 0 && !dependentReplica(table)) return true;
  const promise = table.replication?.promise;
  if (!promise) return false;
  // A request without a ballot comes from a region that yields to every request. This replica's own request may therefore still delete it.
  return ballot ? !isHigher(ballot, promise.ballot) : isRecent(promise.time, now);
}

/** Whether a client is waiting for this region to delete another replica, and relies on this one to stay. */
export function isDeletingPeer(table: Table, now: number): boolean {
  const promise = table.replication?.promise;
  if (!promise || !isRecent(promise.time, now)) return false;
  return survivorsOf(table).some(({ uuid }) => uuid === promise.awaits);
}

export function promiseToStay(
  { map }: ControllerState,
  { table: id, ballot, awaits, time = 0 }: Command<'promise-to-stay'>,
): Change {
  const table = recordWith(map.tables, id);
  if (!table?.replication || table.status === 'DELETING') return { outcome: { kind: 'no-table' } };
  if (isDraining(table) || isJoining(table)) return { outcome: { kind: 'busy', table } };
  const known = table.replication.promise;
  const promise = {
    ballot: known && isHigher(known.ballot, ballot) ? known.ballot : ballot,
    time,
    awaits: awaits ?? (isDeletingPeer(table, time) ? known?.awaits : undefined),
  };
  return {
    ...DONE,
    tables: tableChanges([{ ...table, replication: { ...table.replication, promise } }]),
  };
}

export function deletionRefused(
  { map }: ControllerState,
  { table: id, peer }: Command<'deletion-refused'>,
): Change {
  const table = recordWith(map.tables, id);
  if (table?.replication?.promise?.awaits !== peer) return DONE;
  const { awaits: _, ...promise } = table.replication.promise;
  return {
    ...DONE,
    tables: tableChanges([{ ...table, replication: { ...table.replication, promise } }]),
  };
}
