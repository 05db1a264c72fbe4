import type { FeatureLevel } from '../../../base/levels/index.ts';
import { hasRule } from '../../rules/index.ts';
import { asStandalone, isDraining, isJoining, stateOf } from '../replica-members.ts';
import type { TableReplication } from '../replication-types.ts';
import type { Table } from '../types.ts';

const RETENTION_MS = 14 * 86_400_000;

/** The circumstances of a change of members. */
export interface Departure {
  readonly level: FeatureLevel;
  /** The number of the next map. */
  readonly map: number;
  readonly time?: number | undefined;
  /** The removed member could not be reached. */
  readonly isForced?: boolean | undefined;
}

/** Protects the writes that may be left on either side when peers leave (U9). */
export function afterDepartures(
  table: Table,
  next: TableReplication,
  departure: Departure,
): TableReplication {
  const { uuid, replication: before } = table;
  if (!before || isJoining(table) || !hasRule(departure.level, 'unsent-writes')) return next;
  const gone = before.peers.filter((peer) => !next.peers.some((one) => one.uuid === peer.uuid));
  const abrupt = gone.filter(({ uuid: peer, region }) => {
    const state = stateOf(before, peer);
    if (departure.isForced || next.lost?.some((lost) => lost.region === region)) return true;
    return next.id === before.id && state === 'active' && !isDeleting(next, peer);
  });
  const retained = withRetention(
    next,
    abrupt.map(({ region }) => region),
    departure.time,
  );
  // The deletion of a replica is cancelled when it turns out to have the last copy of a table that others were meant to keep.
  const isLastCopy =
    next.peers.every((peer) => isDeleting(next, peer.uuid)) &&
    gone.some((peer) => !isDeleting(next, peer.uuid));
  return isDraining(table) && isLastCopy ? asStandalone(uuid, retained, departure.map) : retained;
}

function isDeleting({ members }: TableReplication, uuid: string): boolean {
  return members.some((member) => member.uuid === uuid && member.isDeleting);
}

function withRetention(
  { retention, ...rest }: TableReplication,
  added: readonly string[],
  time = 0,
): TableReplication {
  const regions = [...new Set([...(retention?.regions ?? []), ...added])].filter(
    (region) => !rest.peers.some((peer) => peer.region === region),
  );
  if (regions.length === 0) return rest;
  const until = retention && added.length === 0 ? retention.until : time + RETENTION_MS;
  return { ...rest, retention: { regions, after: retention?.after ?? rest.floor, until } };
}
