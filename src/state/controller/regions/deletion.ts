import { hasRule } from '../../rules/index.ts';
import { type Change, type ControllerState, DONE, refused } from '../change.ts';
import type { Command } from '../command.ts';
import { recordWith } from '../records.ts';
import {
  dependentReplica,
  isDraining,
  isJoining,
  membershipViewId,
  mergedMembers,
} from '../replica-members.ts';
import { deleteTable } from '../tables/catalogue.ts';
import { tableChanges } from '../tables/indexes.ts';
import { lookupOf } from '../tables/table-lookup.ts';
import type { Table } from '../types.ts';
import { isDeletingPeer, refusesDeletion } from './survivor.ts';

// A replica is deleted in two steps: it drains its feeds, and then is deleted like any table (U9).

export function deleteOrDrain(state: ControllerState, command: Command<'delete-table'>): Change {
  const { deletion, byPeer, time = 0 } = command;
  const table = recordWith(state.map.tables, command.table);
  const replication = table?.replication;
  if (!replication || table.status !== 'ACTIVE' || !hasRule(state.map.level, 'replica-drain'))
    return deleteTable(state, command);
  const isRepeated = table.deletion === deletion;
  if (isDraining(table) && isRepeated) return { outcome: { kind: 'deleting', table } };
  if (isDraining(table) || isRepeated || dependentReplica(table))
    return { outcome: { kind: 'busy', table } };
  const mustStay = byPeer ? refusesDeletion(table, byPeer, time) : isDeletingPeer(table, time);
  if (mustStay && hasRule(state.map.level, 'deletion-ballots'))
    return { outcome: { kind: 'busy', table } };
  const change = deleteTable(state, command);
  if (change.outcome.kind !== 'deleting' || replication.peers.length === 0 || isJoining(table))
    return change;
  const members = mergedMembers(replication.members, [
    { uuid: table.uuid, region: '', state: 'leaving', isDeleting: true },
  ]);
  const next = { ...table, deletion, replication: { ...replication, members } };
  return { outcome: { kind: 'deleting', table: next }, tables: tableChanges([next]) };
}

export function replicaDrained(
  state: ControllerState,
  { table: id, view }: Command<'replica-drained'>,
): Change {
  const table = recordWith(state.map.tables, id);
  if (!table?.replication || !isDraining(table)) return refused('the replica is not being deleted');
  const { members, peers } = table.replication;
  const isNeeded =
    peers.some(({ copy }) => copy) || members.some((one) => one.state === 'creating');
  return isNeeded || membershipViewId(members) !== view
    ? refused('another replica needs it')
    : deleteNow(state, table);
}

export function abandonReplica(
  state: ControllerState,
  { table: name }: Command<'abandon-replica'>,
): Change {
  const table = lookupOf(state.map.tables).named(name);
  if (!table) return refused(`there is no table ${name}`);
  return isDraining(table)
    ? deleteNow(state, table)
    : refused(`${name} is not a deleted replica that waits for other regions`);
}

function deleteNow(state: ControllerState, { id, deletion, spec }: Table): Change {
  const change = deleteTable(state, { kind: 'delete-table', table: id, deletion });
  return change.outcome.kind === 'deleting'
    ? { ...change, ...DONE }
    : refused(`${spec.name} is ${change.outcome.kind}: try again`);
}
