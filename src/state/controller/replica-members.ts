import {
  MEMBER_STATES,
  NO_TIMESTAMP,
  type ReplicaMember,
  type ReplicaPeer,
  type TableReplication,
} from './replication-types.ts';
import type { Table } from './types.ts';

// Each region has its own list of the members. Lists are merged, and a removal is final, so that they converge without a leader (U6).

/** Whether the table is a new replica that lacks items. It is CREATING until it has them all. */
export function isJoining({ uuid, replication }: Pick<Table, 'uuid' | 'replication'>): boolean {
  return replication !== undefined && stateOf(replication, uuid) === 'creating';
}

/** Whether the table is a new replica that can never be completed, since no member is left that has all items. */
export function isStranded(table: Table): boolean {
  const isSource = ({ state }: ReplicaMember) => state === 'active' || state === 'leaving';
  return isJoining(table) && !table.replication?.members.some(isSource);
}

/**
 * Whether the replica is being deleted, and waits for its peers to confirm its writes. Its record stays ACTIVE, so that its jobs
 * keep running (U9).
 */
export function isDraining(table: Table): boolean {
  return (
    table.replication !== undefined &&
    table.status === 'ACTIVE' &&
    ownMember(table)?.isDeleting === true
  );
}

/** The status that clients see. */
export function visibleStatus(table: Table): Table['status'] {
  return isDraining(table) ? 'DELETING' : table.status;
}

/** A new replica that has no other source than this one. */
export function dependentReplica(table: Table): ReplicaMember | undefined {
  const others = table.replication?.members.filter(({ uuid }) => uuid !== table.uuid) ?? [];
  if (isJoining(table) || others.some(({ state }) => state === 'active')) return undefined;
  return others.find(({ state }) => state === 'creating');
}

/** Whether no peer has reported its progress since the members last changed, as after a start of this region. */
export function isUnconfirmed({ replication }: Table): boolean {
  return replication?.peers.every(({ delivered }) => delivered === NO_TIMESTAMP) ?? false;
}

export function stateOf(
  { members }: Pick<TableReplication, 'members'>,
  uuid: string | undefined,
): ReplicaMember['state'] | undefined {
  return members.find((member) => member.uuid === uuid)?.state;
}

export function ownMember({ uuid, replication }: Table): ReplicaMember | undefined {
  return replication?.members.find((member) => member.uuid === uuid);
}

/** 0 for a member that has never restarted, or is unknown. */
export function restartNumberOf(
  { members }: Pick<TableReplication, 'members'>,
  uuid: string,
): number {
  return members.find((member) => member.uuid === uuid)?.restartedAt ?? 0;
}

/** Identifies the membership view: the current members with their last restarts, and the former members. */
export function membershipViewId(members: readonly ReplicaMember[]): string {
  return mergedMembers([], members)
    .map(({ uuid, state, restartedAt = 0 }) =>
      state === 'removed' ? `-${uuid}` : `+${uuid}@${restartedAt}`,
    )
    .join();
}

export function mergedMembers(
  own: readonly ReplicaMember[],
  others: readonly ReplicaMember[],
): readonly ReplicaMember[] {
  const merged = new Map(own.map((member) => [member.uuid, member]));
  for (const member of others) {
    const known = merged.get(member.uuid) ?? member;
    const isLater = MEMBER_STATES.indexOf(member.state) > MEMBER_STATES.indexOf(known.state);
    const { state } = isLater ? member : known;
    const restartedAt = Math.max(known.restartedAt ?? 0, member.restartedAt ?? 0);
    merged.set(member.uuid, {
      ...known,
      state,
      ...(restartedAt > 0 && { restartedAt }),
      ...(member.isDeleting && { isDeleting: true }),
    });
  }
  return [...merged.values()].sort((a, b) => (a.uuid < b.uuid ? -1 : 1));
}

/** The ids that a change of members may use up. */
export interface Counters {
  /** The number of the next map. */
  readonly map: number;
  nextShard: number;
}

/**
 * Merges the member list of another region. A new peer gets a feed and a backfill. After a removal all peers get one, since the lost
 * region may have reached only some of them. The same holds after the restart of a peer, which may have lost changes. Earlier
 * delivery reports do not cover such changes.
 */
export function withMembers(
  uuid: string,
  replication: TableReplication,
  others: readonly ReplicaMember[],
  counters: Counters,
): TableReplication {
  const members = mergedMembers(replication.members, others);
  if (stateOf({ members }, uuid) === 'removed')
    return asStandalone(uuid, replication, counters.map);
  if (membershipViewId(members) === membershipViewId(replication.members))
    return { ...replication, members };
  const hasLost = replication.peers.some(
    ({ uuid: peer }) =>
      stateOf({ members }, peer) === 'removed' ||
      restartNumberOf({ members }, peer) > restartNumberOf(replication, peer),
  );
  const copy = { attempt: counters.map, done: [] };
  const peers = members.flatMap(({ uuid: other, region, state }): ReplicaPeer | [] => {
    if (other === uuid || state === 'removed') return [];
    const known = replication.peers.find((peer) => peer.uuid === other);
    if (known) return { ...known, delivered: NO_TIMESTAMP, ...(hasLost && { copy }) };
    return {
      uuid: other,
      region,
      feed: counters.nextShard++,
      delivered: NO_TIMESTAMP,
      complete: NO_TIMESTAMP,
      copy,
    };
  });
  const regions = peers.map(({ region }) => region);
  return withoutLosses({ ...replication, members, peers }, regions);
}

/** Records the peers that a change has removed, so that the operator learns that the table is no longer replicated there. */
export function withLosses(
  before: TableReplication,
  next: TableReplication,
  time = 0,
): TableReplication {
  const lost = before.peers
    .filter(({ region }) => !next.peers.some((peer) => peer.region === region))
    .map(({ region }) => ({ region, time }));
  return lost.length > 0 ? { ...next, lost: [...(next.lost ?? []), ...lost] } : next;
}

export function withoutLosses(
  replication: TableReplication,
  regions: readonly (string | undefined)[],
): TableReplication {
  const { lost, ...rest } = replication;
  const left = lost?.filter(({ region }) => !regions.includes(region)) ?? [];
  return left.length > 0 ? { ...rest, lost: left } : rest;
}

/** The replica has left its global table, and keeps its items. Its former peers find that it has another id, and remove it. */
export function asStandalone(
  uuid: string,
  replication: TableReplication,
  map: number,
): TableReplication {
  const members = replication.members
    .filter((member) => member.uuid === uuid)
    .map(
      ({ isDeleting: _, ...own }): ReplicaMember =>
        own.state === 'creating' ? own : { ...own, state: 'active' },
    );
  return { ...replication, id: `${uuid}/${map}`, members, sponsor: undefined, peers: [] };
}
