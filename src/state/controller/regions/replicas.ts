import { invariant } from '../../../base/invariant/index.ts';
import { toMs } from '../../../base/ports/index.ts';
import { FIRST_HASH, firstGapIn, united } from '../../item/index.ts';
import { hasRule } from '../../rules/index.ts';
import { type Change, type ControllerState, DONE, refused } from '../change.ts';
import type { Command } from '../command.ts';
import { recordWith } from '../records.ts';
import {
  asStandalone,
  type Counters,
  isJoining,
  membershipViewId,
  mergedMembers,
  ownMember,
  stateOf,
  withLosses,
  withMembers,
  withoutLosses,
} from '../replica-members.ts';
import {
  NO_TIMESTAMP,
  type ReplicaCopy,
  type ReplicaMember,
  type ReplicaPeer,
  type ReplicaProgress,
  type ReplicaReport,
  type TableReplication,
} from '../replication-types.ts';
import { createTable } from '../tables/catalogue.ts';
import { tableChanges } from '../tables/indexes.ts';
import { lookupOf } from '../tables/table-lookup.ts';
import type { Table } from '../types.ts';
import { afterDepartures, type Departure } from './departures.ts';
import { mergedOverride } from './overrides.ts';
import { firstSettings, mergedSettings, sharedValue, withSetting } from './shared-settings.ts';

// The commands that keep a table's record of its replicas. test/cluster/regions/model/ has the same rules without the rest.

const NO_PROGRESS = { peers: [], sealed: 0, floor: NO_TIMESTAMP, complete: NO_TIMESTAMP };

/** The record that a table has, or would get with its first replica. */
export function replicationOf(
  { uuid, spec, replication }: Table,
  region: string,
): TableReplication {
  return (
    replication ?? {
      id: uuid,
      members: [{ uuid, region, state: 'active' }],
      shared: firstSettings(spec),
      ...NO_PROGRESS,
    }
  );
}

/** The replication settings that the shards of a table need. */
export function replicationSettingsOf({ replication }: Table) {
  if (!replication) return undefined;
  const { peers, sealed, floor } = replication;
  return { feeds: peers.map(({ feed }) => feed), closed: sealed, gcThreshold: floor };
}

/**
 * Classifies a message from another region:
 * - `gone`: the table is not a replica of that global table, so that the sender removes it.
 * - `removed`: the sender is no longer a member.
 * - `unknown`: the sender is not known yet. Only the member that added it (`sponsor`) accepts its messages, since it may hold changes of a
 *   removed region that are below this region's GC threshold.
 */
export function membershipOfSender(
  table: Table,
  { id, from, sponsor }: Pick<ReplicaReport, 'id' | 'from' | 'sponsor'>,
): 'member' | 'gone' | 'removed' | 'unknown' {
  const replication = replicationOf(table, '');
  if (table.status === 'DELETING' || replication.id !== id) return 'gone';
  const state = stateOf(replication, from);
  if (state !== undefined) return state === 'removed' ? 'removed' : 'member';
  if (sponsor === table.uuid) return 'member';
  return stateOf(replication, sponsor) === 'removed' ? 'removed' : 'unknown';
}

export function createReplica(state: ControllerState, command: Command<'create-replica'>): Change {
  const { spec: given, uuid, region, createdAt, id, members, sponsor, shared } = command;
  const { map } = state;
  const existing = lookupOf(map.tables).named(given.name);
  if (existing) {
    const isBegun = existing.status === 'CREATING' && existing.replication?.id === id;
    const isIt =
      existing.uuid === uuid || (isBegun && stateOf(command, existing.uuid) !== 'removed');
    return { outcome: isIt ? { kind: 'created', table: existing } : { kind: 'exists' } };
  }
  const spec = given.timeToLive
    ? { ...given, timeToLive: { ...given.timeToLive, id: map.number + 1 } }
    : given;
  const made = createTable(state, {
    kind: 'create-table',
    spec,
    uuid,
    createdAt,
    ...(command.shards && { shards: command.shards }),
  });
  if (made.outcome.kind !== 'created') return made;
  const counters = { map: map.number + 1, nextShard: made.head?.nextShard ?? state.nextShard };
  const own = {
    id,
    members: [{ uuid, region, state: 'creating' } as const],
    sponsor,
    shared,
    ...NO_PROGRESS,
  };
  const joined = withMembers(uuid, own, members, counters);
  // Its feeds miss nothing, since its shards have them from the start.
  const replication = {
    ...joined,
    peers: joined.peers.map((peer) => ({ ...peer, copy: undefined })),
  };
  const table = { ...made.outcome.table, replication };
  return {
    outcome: { kind: 'created', table },
    head: { ...made.head, nextShard: counters.nextShard },
    tables: (made.tables ?? []).map((one) =>
      one.id === table.id ? { id: one.id, next: table } : one,
    ),
  };
}

export function changeMembers(state: ControllerState, command: Command<'change-members'>): Change {
  const { region, members, override, time } = command;
  return updateReplication(state, command, (table, counters) => {
    const replication = replicationOf(table, region);
    if (replication.id !== command.id) return undefined;
    const merged = withMembers(table.uuid, replication, members, counters);
    const next = command.isLoss
      ? withLosses(replication, merged, time)
      : withoutLosses(merged, [command.dismissed]);
    if (!override) return next;
    const name = `override/${override.uuid}` as const;
    return {
      ...next,
      shared: withSetting(
        next.shared,
        name,
        mergedOverride(sharedValue(next.shared, name), override.set, table.spec),
        time,
      ),
    };
  });
}

export function removeReplica(
  state: ControllerState,
  { table: name, peer: region, time }: Command<'remove-replica'>,
): Change {
  const table = lookupOf(state.map.tables).named(name);
  if (!table || table.status === 'DELETING') return refused(`there is no table ${name}`);
  const { id, uuid, replication } = table;
  const peer = replication?.peers.find((one) => one.region === region);
  if (!replication || !peer) return refused(`${name} is not replicated with ${region}`);
  return updateReplication(state, { table: id, time, isForced: true }, (_, counters) =>
    withMembers(uuid, replication, [{ uuid: peer.uuid, region, state: 'removed' }], counters),
  );
}

export function applyReplicaReport(
  state: ControllerState,
  { table: id, region, report, time }: Command<'hear-replica'>,
): Change {
  return updateReplication(state, { table: id, time }, (table, counters) => {
    const membership = membershipOfSender(table, report);
    const known = replicationOf(table, region);
    // A replica's announcement of its removal may arrive after it was found to be gone.
    const leavingMember = report.members.find(
      ({ uuid, state }) => uuid === report.from && state === 'removed',
    );
    if (membership === 'removed' && leavingMember)
      return withoutLosses(known, [leavingMember.region]);
    if (membership !== 'member') return undefined;
    const unwanted = unwantedSender(known, report);
    if (unwanted)
      return withMembers(table.uuid, known, [{ ...unwanted, state: 'removed' }], counters);
    // This region was rolled back to disks so old that the others may have collected the tombstones that it lacks.
    if (report.heard > known.complete)
      return withLosses(known, asStandalone(table.uuid, known, counters.map), time);
    const members = report.members.map((one) =>
      one.uuid === table.uuid ? ownAsReported(table, one) : one,
    );
    const merged = withMembers(table.uuid, known, members, counters);
    if (merged.id !== known.id) return withLosses(known, merged, time);
    const isCurrent = membershipViewId(report.members) === membershipViewId(merged.members);
    const heard = withPeer(
      merged,
      ({ uuid }) => uuid === report.from,
      ({ complete, delivered }) => ({
        complete: Math.max(complete, report.complete),
        delivered: isCurrent ? Math.max(delivered, report.delivered) : delivered,
      }),
    );
    return { ...heard, shared: mergedSettings(known.shared, report.shared) };
  });
}

/**
 * A request for a replica may arrive so late that its region has had another one meanwhile, which a client has deleted. The replica that it
 * creates has not heard of that one, and must not undo the deletion (U6).
 */
function unwantedSender(known: TableReplication, report: ReplicaReport): ReplicaMember | undefined {
  if (stateOf(known, report.from)) return undefined;
  const sender = report.members.find(({ uuid }) => uuid === report.from);
  const isOutdated = known.members.some(
    ({ uuid, region }) => region === sender?.region && !stateOf(report, uuid),
  );
  return isOutdated ? sender : undefined;
}

/** Peers may know a later state of this replica than it does itself, if its disks were rolled back. */
function ownAsReported(table: Table, heard: ReplicaMember): ReplicaMember {
  // Only a round ends the creation, since the table must become ACTIVE with it.
  const state = isJoining(table) && heard.state !== 'removed' ? 'creating' : heard.state;
  // If only the peers know of a restart, its record was lost with the disks, and the clock has been set back since.
  const { restartedAt = 0 } = heard;
  const isLost = restartedAt > (ownMember(table)?.restartedAt ?? 0);
  return { ...heard, state, ...(isLost && { restartedAt: restartedAt + 1 }) };
}

export function advanceReplicas(
  { map }: ControllerState,
  { tables }: Command<'advance-replicas'>,
): Change {
  const next = tables.flatMap((progress) => {
    const table = recordWith(map.tables, progress.table);
    if (!table?.replication?.peers.length || table.status === 'DELETING') return [];
    return withProgress(table, table.replication, progress);
  });
  return { ...DONE, tables: tableChanges(next) };
}

function withProgress(
  table: Table,
  known: TableReplication,
  { resolved, seal: proposed, refusing }: ReplicaProgress,
): Table {
  const completes = known.peers.map(({ complete }) => complete);
  const delivered = Math.min(...known.peers.map((peer) => peer.delivered));
  // With a slow clock, the writes of a new replica would otherwise be below the GC threshold of the others.
  const least = Math.max(...completes);
  const closed = Math.max(known.sealed, proposed, least);
  const complete = Math.max(known.complete, Math.min(closed, delivered));
  const floor = Math.max(known.floor, Math.min(complete, ...completes));
  invariant(
    floor <= complete && complete <= closed,
    `[U5] table ${table.id} has the GC threshold ${floor}, is complete up to ${complete}, and closed up to ${closed}`,
  );
  const peers = known.peers.map(
    (peer): ReplicaPeer => ({ ...peer, refuses: refusing.includes(peer.region) || undefined }),
  );
  const replication = { ...known, peers, sealed: closed, complete, floor };
  const isFilled = delivered > NO_TIMESTAMP && resolved > NO_TIMESTAMP && resolved >= least;
  const isServed = table.shards.every(({ state }) => state === 'serving');
  if (!isJoining(table) || !isFilled || !isServed) return { ...table, replication };
  const own: ReplicaMember = { uuid: table.uuid, region: '', state: 'active' };
  return {
    ...table,
    status: 'ACTIVE',
    replication: { ...replication, members: mergedMembers(known.members, [own]) },
  };
}

export function beginCopy(state: ControllerState, { table, feed }: Command<'begin-copy'>): Change {
  const hasPasses = hasRule(state.map.level, 'backfill-passes');
  return updateReplication(
    state,
    { table },
    ({ replication }, { map: attempt }) =>
      replication &&
      withPeer(
        replication,
        (peer) => peer.feed === feed,
        ({ copy }) => ({
          copy: copy && hasPasses ? { ...copy, needsNextPass: true } : { attempt, done: [] },
        }),
      ),
  );
}

export function rangeCopied(state: ControllerState, command: Command<'range-copied'>): Change {
  const { table, feed, attempt } = command;
  const isIt = (peer: ReplicaPeer) => peer.feed === feed && peer.copy?.attempt === attempt;
  return updateReplication(
    state,
    { table },
    ({ replication }) =>
      replication &&
      withPeer(replication, isIt, ({ copy }) => ({
        copy: copy && withRange(copy, command, state.map),
      })),
  );
}

/** Each complete pass delivers everything up to its closed timestamp, so that a peer advances even if the journal overflows during every pass. */
function withRange(
  copy: ReplicaCopy,
  { hashStart, hashEnd, closed: own = NO_TIMESTAMP }: Command<'range-copied'>,
  { level, number }: ControllerState['map'],
): ReplicaCopy | undefined {
  const done = united([...copy.done, { hashStart, hashEnd }]);
  const closed = copy.done.length === 0 ? own : Math.min(own, copy.closed ?? NO_TIMESTAMP);
  if (firstGapIn({ hashStart: FIRST_HASH, hashEnd: '' }, done))
    return { ...copy, done, ...(hasRule(level, 'backfill-passes') && { closed }) };
  const delivered = Math.max(closed, copy.delivered ?? NO_TIMESTAMP);
  return copy.needsNextPass && { attempt: number + 1, done: [], delivered };
}

export function releaseTombstones(
  state: ControllerState,
  { table, time = 0 }: Command<'release-tombstones'>,
): Change {
  return updateReplication(state, { table }, ({ replication }) =>
    replication?.retention && replication.retention.until <= time
      ? { ...replication, retention: undefined }
      : undefined,
  );
}

/**
 * After a recovery, a table may lack changes that it has confirmed to other regions, or that its feeds had for them. It then leaves its
 * global table (U6).
 */
export function withoutLostReplicas(state: ControllerState): {
  readonly state: ControllerState;
  readonly findings: readonly string[];
} {
  const { map } = state;
  const findings: string[] = [];
  const tables = map.tables.map((table) => {
    if (!table.replication?.peers.length) return table;
    findings.push(
      `table ${table.spec.name} has left its global table: delete it, and add this region again from another one`,
    );
    const { uuid, replication } = table;
    const left = asStandalone(uuid, replication, map.number);
    const departure = { level: map.level, map: map.number, time: toMs(replication.sealed) };
    const next = withLosses(replication, left, departure.time);
    return { ...table, replication: afterDepartures(table, next, departure) };
  });
  return { state: findings.length > 0 ? { ...state, map: { ...map, tables } } : state, findings };
}

function withPeer(
  replication: TableReplication,
  isIt: (peer: ReplicaPeer) => boolean,
  change: (peer: ReplicaPeer) => Partial<ReplicaPeer>,
): TableReplication {
  return {
    ...replication,
    peers: replication.peers.map((peer) => (isIt(peer) ? { ...peer, ...change(peer) } : peer)),
  };
}

/** Replaces the record of a table's replicas, unless `change` returns none. A table gets a stream with its first replica, as in DynamoDB. */
function updateReplication(
  { map, nextShard }: ControllerState,
  { table: id, time, isForced }: Pick<Departure, 'time' | 'isForced'> & { readonly table: number },
  change: (table: Table, counters: Counters) => TableReplication | undefined,
): Change {
  const table = recordWith(map.tables, id);
  if (!table || table.status === 'DELETING') return { outcome: { kind: 'no-table' } };
  const counters = { map: map.number + 1, nextShard };
  const next = change(table, counters);
  const replication =
    next && afterDepartures(table, next, { level: map.level, map: counters.map, time, isForced });
  if (!replication || JSON.stringify(replication) === JSON.stringify(table.replication))
    return DONE;
  const needsStream = replication.peers.length > 0 && !table.spec.stream;
  const spec = needsStream ? { ...table.spec, stream: 'NEW_AND_OLD_IMAGES' as const } : table.spec;
  return {
    ...DONE,
    head: { nextShard: counters.nextShard },
    tables: tableChanges([{ ...table, spec, replication }]),
  };
}
