import { hasRule } from '../../rules/index.ts';
import { type Change, type ControllerState, DONE, refused } from '../change.ts';
import type { Command, Reports } from '../command.ts';
import { recordWith, withRecordChanges } from '../records.ts';
import {
  type ClusterMap,
  type GroupId,
  type SegmentRecord,
  type ShardEpoch,
  type ShardId,
  type ShardRecord,
  type Stream,
  streamPolicyRevision,
  type Table,
  type TableId,
} from '../types.ts';
import { findShard } from './catalogue.ts';
import { segmentsOf, withSegments } from './segment-lookup.ts';
import { type ShardChanges, shardsToFollow } from './shard-list.ts';

// The streams of the map follow from its tables. Whichever command changes a table, the same change of the map closes the segments of
// the shards that are gone and publishes their children (Y3).

/**
 * Extends a command's change with its effects on streams.
 * `time` is the time of day at which the command was sent, if it has one. `isRebuilt` says that the streams may not fit the tables of the state.
 */
export function withStreams(
  state: ControllerState,
  change: Change,
  time: number | undefined,
  isRebuilt = false,
): Change {
  const { head, tables: changed = [], outcome } = change;
  const { level, streams: known = [] } = head?.map ?? state.map;
  if (!hasRule(level, 'streams')) return change;
  const tables = new Map(changed.map(({ id, next }) => [id, next]));
  // Tables of lower levels have stored the specification of a stream, and get the stream now.
  if (!hasRule(state.map.level, 'streams')) {
    for (const table of state.map.tables) {
      if (table.spec.stream && !tables.has(table.id)) tables.set(table.id, table);
    }
  }
  let streams = known;
  let nextShard = head?.nextShard ?? state.nextShard;
  for (const [id, table] of tables) {
    const before = recordWith(state.map.tables, id);
    if (!table?.spec.stream && !(table ?? before)?.latestStream) continue;
    if (before && !isDeleted(before) && isDeleted(table)) {
      const guard = { tags: before.spec.tags, policy: before.spec.policy };
      const guarded = streams.flatMap((one) => (one.table === id ? { ...one, guard } : []));
      streams = withRecordChanges(streams, { changed: guarded, gone: [] });
    }
    const changes = isRebuilt ? undefined : shardsToFollow(state.map.level, before, table);
    const followed = streamsOf(streams, id).map((one) =>
      streamAfterChange(one, { before, table, changes }, time),
    );
    if (table?.spec.stream && table.status !== 'DELETING' && !followed.some(isStreamEnabled)) {
      const made = newStream(nextShard++, table, table.spec.stream, streams, time);
      const stream = streamAfterChange(made, { table }, made.createdAt, before === undefined);
      followed.push(stream);
      tables.set(id, { ...table, latestStream: { id: made.id, createdAt: made.createdAt } });
    }
    const isNew = (one: Stream) => one !== recordWith(streams, one.id);
    streams = withRecordChanges(streams, { changed: followed.filter(isNew), gone: [] });
  }
  if (streams === known) return change;
  const table = outcome.kind === 'created' ? tables.get(outcome.table.id) : undefined;
  return {
    ...change,
    outcome: table ? { kind: 'created', table } : outcome,
    head: { ...head, map: { ...(head?.map ?? state.map), streams }, nextShard },
    tables: Array.from(tables, ([id, next]) => ({ id, next })),
  };
}

/** The shards write their changes to the stream, or they have stopped to do so. */
export function segmentsSettled(
  { map }: ControllerState,
  reports: Reports<'segments-settled'>,
): Change {
  const [{ stream: id, isOn: isOnNow }] = reports;
  const stream = recordWith(map.streams ?? [], id);
  const table = recordWith(map.tables, stream?.table);
  if (!stream || !table || table.status === 'DELETING' || isStreamEnabled(stream) !== isOnNow)
    return DONE;
  const times = new Map(
    reports.flatMap(({ shards, time }) =>
      shards.map((shard) => [segmentName(shard), time] as const),
    ),
  );
  const ids = new Set(reports.flatMap(({ shards }) => shards.map(({ shard }) => shard)));
  const changed = segmentsOf(stream, ids).flatMap((segment): SegmentRecord[] => {
    const time = times.get(segmentName(segment));
    if (time === undefined || !isUnsettled(stream, segment)) return [];
    if (isOnNow) return [{ ...segment, state: 'open' }];
    // The successors of a shard that moves or splits may have records already, and need segments of their own.
    const shard = findShard(map, segment.shard)?.record;
    const isChanging = shard?.epoch === segment.epoch && (shard.movingTo !== 0 || shard.becomes);
    return isChanging ? [] : [closeSegment(segment, time)];
  });
  if (changed.length === 0) return DONE;
  return changeOf(map, [withStatus(withSegments(stream, changed), table)], []);
}

export function setStreamPolicy(
  { map }: ControllerState,
  { stream: id, policy, expected }: Command<'set-stream-policy'>,
): Change {
  const stream = recordWith(map.streams ?? [], id);
  if (!stream) return { outcome: { kind: 'no-table' } };
  if (expected !== undefined && expected !== streamPolicyRevision(stream))
    return refused('The policy has another revision');
  const { policy: _, ...bare } = stream;
  return changeOf(map, [policy ? { ...bare, policy } : bare], []);
}

/** Forgets the segments that were closed before a time, and the disabled streams that have no others. */
export function expireSegments(
  { map }: ControllerState,
  { before, misdated }: Command<'expire-segments'>,
): Change {
  const due = (map.streams ?? []).filter((stream) => hasExpiredSegments(stream, before, misdated));
  if (due.length === 0) return DONE;
  const rest = due.map((stream) => ({
    ...stream,
    segments: stream.segments.filter((segment) => !isExpired(segment, before, misdated)),
  }));
  const isGone = ({ segments }: Stream) => segments.length === 0;
  const gone = rest.filter(isGone).map(({ id }) => id);
  return changeOf(
    map,
    rest.filter((stream) => !isGone(stream)),
    gone,
  );
}

export function hasExpiredSegments(
  { segments }: Stream,
  before: number,
  misdated?: readonly number[],
): boolean {
  return segments.length === 0 || segments.some((segment) => isExpired(segment, before, misdated));
}

/** Whether the table's shards are to write their changes to the stream. */
export function isStreamEnabled({ status }: Stream): boolean {
  return status === 'ENABLING' || status === 'ENABLED';
}

/** Whether the status of the stream waits for the group of this segment. */
export function isUnsettled(stream: Stream, { state }: SegmentRecord): boolean {
  return isStreamEnabled(stream) ? state === 'opening' : state !== 'closed';
}

/** The streams of a table that are not disabled. */
function streamsOf(streams: readonly Stream[], table: TableId): Stream[] {
  return streams.filter((stream) => stream.table === table && stream.status !== 'DISABLED');
}

/** Whether a shard of the table may be writing to a stream. Its shards are not merged then, since a segment has only one parent (Y3). */
export function hasStream({ streams = [] }: Pick<ClusterMap, 'streams'>, table: Table): boolean {
  return table.latestStream !== undefined && streamsOf(streams, table.id).length > 0;
}

export function hasSegmentsIn({ streams = [] }: ClusterMap, group: GroupId): boolean {
  return streams.some(({ segments }) => segments.some((segment) => segment.group === group));
}

function newStream(
  id: number,
  { id: table, spec, createdAt }: Table,
  view: Stream['view'],
  others: readonly Stream[],
  time = createdAt,
): Stream {
  const { name: tableName, partitionKey, sortKey } = spec;
  // The name of the table and this time are all that the ARN has.
  const earliest = others.reduce(
    (least, other) =>
      other.tableName === tableName ? Math.max(least, other.createdAt + 1) : least,
    Math.floor(time),
  );
  const names = { id, table, tableName, partitionKey, sortKey };
  return { ...names, view, createdAt: earliest, status: 'ENABLING', segments: [] };
}

/** A change of a table. Without `changes`, all of its shards are looked at. */
interface TableChange {
  readonly before?: Table | undefined;
  readonly table: Table | undefined;
  readonly changes?: ShardChanges | undefined;
}

/** The stream after its table has changed. The shards of a new table have their settings before they take a write. */
function streamAfterChange(
  stream: Stream,
  { before, table, changes }: TableChange,
  time: number | undefined,
  isNewTable = false,
): Stream {
  const isWanted =
    isStreamEnabled(stream) && !isDeleted(table) && table?.spec.stream === stream.view;
  // The end of a stream concerns all its segments. Any other change concerns only those of the shards that have changed.
  const isPartial =
    changes && isWanted === isStreamEnabled(stream) && isDeleted(before) === isDeleted(table);
  const { added, removed } = isPartial
    ? changes
    : { added: table?.shards ?? [], removed: before?.shards ?? [] };
  if (isPartial && added.length + removed.length === 0) return stream;
  const concerned = isPartial
    ? segmentsOf(stream, new Set([...added, ...removed].map(({ id }) => id)))
    : stream.segments;
  const byId = new Map(added.map((shard) => [shard.id, shard]));
  const shardOf = ({ shard, epoch }: SegmentRecord) => {
    const record = byId.get(shard);
    return record?.epoch === epoch ? record : undefined;
  };
  const open = new Map<ShardId, SegmentRecord[]>();
  for (const segment of concerned) {
    if (segment.state !== 'closed') open.getOrInsert(segment.shard, []).push(segment);
  }
  const plans = new Map(removed.flatMap(({ id, becomes }) => (becomes ? [[id, becomes]] : [])));
  const known = new Set(concerned.map(shardOf));
  const born: SegmentRecord[] = [];
  let bornAt = stream.segments.at(-1)?.bornAt ?? 0;
  const now = Math.floor(time ?? Math.max(bornAt, stream.createdAt));
  const add = (segment: Omit<SegmentRecord, 'bornAt'>) => {
    // Ids sort by creation time, so that a client which lists the shards after the last one that it knows misses none.
    bornAt = Math.max(bornAt + 1, now);
    born.push({ ...segment, bornAt });
  };
  for (const record of added) {
    if (known.has(record)) continue;
    const { id: shard, epoch, group, parents } = record;
    // The shards of a merge that was planned before the stream have had no records.
    const parent =
      open.get(shard)?.find((one) => one.epoch === epoch - 1) ??
      open.get(parents[0] ?? 0)?.find((one) => parents.length === 1 && !shardOf(one));
    const state = parent?.state ?? (isNewTable ? 'open' : 'opening');
    if (parent || isWanted) add({ shard, epoch, group, state, parent: parent && refOf(parent) });
  }
  const segments = concerned.map((segment): SegmentRecord => {
    if (segment.state === 'closed') return segment;
    const shard = shardOf(segment);
    if (!shard) {
      const { group, epoch, splitsInto = [] } = segment;
      const child = { group, epoch: epoch + 1, parent: refOf(segment), closedAt: now };
      for (const id of splitsInto) add({ ...child, shard: id, state: 'closed' });
      return closeSegment(segment, now);
    }
    if (!isWanted && !takesWrites(shard)) return closeSegment(segment, now);
    // The deletion ends a split or rollover in the map, but the group may have made it.
    const becomes = isDeleted(table) ? plans.get(shard.id) : undefined;
    if (becomes && becomes.kind !== 'merge') return { ...segment, splitsInto: becomes.into };
    return shard.group === segment.group ? segment : { ...segment, group: shard.group };
  });
  const status = isWanted ? stream.status : 'DISABLING';
  const changed = [...segments.filter((one, i) => one !== concerned[i]), ...born];
  const next = withStatus(withSegments({ ...stream, status }, changed), table);
  return changed.length === 0 && next.status === stream.status ? stream : next;
}

function isDeleted(table: Table | undefined): boolean {
  return !table || table.status === 'DELETING';
}

/** A hole, and a shard that no group has, get their settings before they are served. */
function takesWrites({ state, group }: ShardRecord): boolean {
  return state !== 'lost' && group !== 0;
}

function withStatus(stream: Stream, table: Table | undefined): Stream {
  if (stream.status === 'ENABLED') return stream;
  const waits = (one: ShardRecord) =>
    takesWrites(one) &&
    segmentsOf(stream, [one.id]).some(
      (segment) => segment.epoch === one.epoch && isUnsettled(stream, segment),
    );
  if (table?.shards.some(waits)) return stream;
  return { ...stream, status: isStreamEnabled(stream) ? 'ENABLED' : 'DISABLED' };
}

function closeSegment(segment: SegmentRecord, time: number): SegmentRecord {
  return { ...segment, state: 'closed', closedAt: Math.max(Math.floor(time), segment.bornAt) };
}

function isExpired(
  { closedAt }: SegmentRecord,
  before: number,
  misdated: readonly number[] = [],
): boolean {
  return closedAt !== undefined && (closedAt < before || misdated.includes(closedAt));
}

function changeOf(map: ClusterMap, changed: readonly Stream[], gone: readonly number[]): Change {
  const streams = withRecordChanges(map.streams ?? [], { changed, gone });
  return { ...DONE, head: { map: { ...map, streams: streams.length > 0 ? streams : undefined } } };
}

function refOf({ shard, epoch, bornAt }: SegmentRecord): SegmentRecord['parent'] {
  return { shard, epoch, bornAt };
}

function segmentName({ shard, epoch }: ShardEpoch): string {
  return `${shard} ${epoch}`;
}
