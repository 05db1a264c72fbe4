import { type Change, type ControllerState, DONE, refused } from '../change.ts';
import type { Command } from '../command.ts';
import { recordWith } from '../records.ts';
import type { ClusterMap, ShardRecord, Stream, Table } from '../types.ts';
import { findShard } from './catalogue.ts';
import { isShardAtRest } from './rest.ts';
import { withShards } from './shard-list.ts';

// A rollover replaces a shard by one with the same range in the same group. It only serves to end the shard's segment of a stream (Y9).

/** The shards of a table with this tag roll over, whatever its value is. */
export const ROLLOVER_TAG = 'flotilla:end-stream-shards';

/** No rollover begins while the map has this many closed segments. They take about 5 MB of the 32 MiB that a message may have. */
export const CLOSED_SEGMENTS_MAX = 30_000;

/** A shard that is to roll over when its segment is old enough. */
export interface RollingShard {
  readonly record: ShardRecord;
  /** When its open segment began, in milliseconds since the Unix epoch. */
  readonly since: number;
  /** That of the segment, which is later than that of its parent even if both are in the future. */
  readonly bornAt: number;
}

export function hasRolloverTag({ spec }: Pick<Table, 'spec'>): boolean {
  return spec.tags.some(({ key }) => key === ROLLOVER_TAG);
}

/** The shards of all tables that have the tag and an enabled stream. */
export function rollingShards(map: ClusterMap): RollingShard[] {
  return (map.streams ?? []).flatMap((stream) => {
    const table = recordWith(map.tables, stream.table);
    if (!table || !rollsOver(table, stream)) return [];
    const ends = new Map(stream.segments.map(({ bornAt, closedAt }) => [bornAt, closedAt]));
    const records = new Map(table.shards.map((record) => [record.id, record]));
    return stream.segments.flatMap(({ shard, state, bornAt, parent }) => {
      const record = records.get(shard);
      if (!record || state !== 'open') return [];
      // Segments that begin together are born a millisecond apart, which could be after a test has moved the clock.
      const since = parent ? (ends.get(parent.bornAt) ?? bornAt) : stream.createdAt;
      return { record, since, bornAt };
    });
  });
}

/** Whether rollovers have to wait until closed segments expire. */
export function hasTooManySegments({ streams = [] }: ClusterMap): boolean {
  let closed = 0;
  for (const { segments } of streams)
    for (const { state } of segments) if (state === 'closed') closed++;
  return closed >= CLOSED_SEGMENTS_MAX;
}

/** Plans the rollovers. It leaves out shards that have changed since, or whose tables have lost the tag, so that the command may come late. */
export function rollOverShards(
  state: ControllerState,
  { shards }: Command<'roll-over-shards'>,
): Change {
  const { map } = state;
  if (hasTooManySegments(map)) return refused('the map has too many closed shards of streams');
  let { nextShard } = state;
  const changed = new Map<Table, ShardRecord[]>();
  for (const { shard, epoch } of shards) {
    const { table, record } = findShard(map, shard) ?? {};
    const stream = recordWith(map.streams ?? [], table?.latestStream?.id);
    if (!table || !stream || !rollsOver(table, stream)) continue;
    if (record?.epoch !== epoch || !isShardAtRest(record)) continue;
    const next: ShardRecord = { ...record, becomes: { kind: 'rollover', into: [nextShard++] } };
    changed.getOrInsert(table, []).push(next);
  }
  if (changed.size === 0) return DONE;
  const tables = Array.from(changed, ([table, own]) => ({
    id: table.id,
    next: withShards(table, own),
  }));
  return { ...DONE, head: { nextShard }, tables };
}

function rollsOver(table: Table, stream: Stream): boolean {
  return stream.status === 'ENABLED' && table.status === 'ACTIVE' && hasRolloverTag(table);
}
