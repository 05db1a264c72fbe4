import { type ControllerState, DONE } from '../change.ts';
import { stateAfter } from '../placement/steps.ts';
import { recordWith } from '../records.ts';
import { isStreamEnabled, withStreams } from '../tables/streams.ts';
import type { ClusterMap, GroupId, Stream } from '../types.ts';

export interface StreamsSurvey {
  /** The newest surviving map. */
  readonly before: ClusterMap;
  /** Whether a group is gone, or may have lost the end of its history. */
  readonly isLost: (group: GroupId) => boolean;
  /** There was a newer map, which may have enabled or disabled any stream. */
  readonly isOutdated: boolean;
  /** The wall time, in milliseconds since the Unix epoch. */
  readonly now: number;
}

/**
 * After a recovery, a stream may lack records, or its readers may have seen writes that are lost. Such a stream is disabled, and its
 * table gets a new one, so that no reader continues as if nothing had happened (Y7). The remainder of the old one can still be read.
 */
export function withRenewedStreams(
  state: ControllerState,
  { before, isLost, isOutdated, now }: StreamsSurvey,
): { readonly state: ControllerState; readonly findings: readonly string[] } {
  const { map } = state;
  const shardsIn = ({ tables }: ClusterMap, { table }: Stream) =>
    recordWith(tables, table)
      ?.shards.map(({ id, epoch }) => `${id} ${epoch}`)
      .join();
  const isAffected = (stream: Stream) =>
    isOutdated ||
    shardsIn(before, stream) !== shardsIn(map, stream) ||
    stream.segments.some(({ group }) => isLost(group)) ||
    (recordWith(before.tables, stream.table)?.shards.some(
      ({ movingTo }) => movingTo !== 0 && isLost(movingTo),
    ) ??
      false);
  const findings: string[] = [];
  const streams = map.streams?.map((stream): Stream => {
    if (!isAffected(stream)) return stream;
    const segments = stream.segments.filter(({ group }) => recordWith(map.groups, group));
    if (!isStreamEnabled(stream)) return { ...stream, segments };
    findings.push(
      `the stream of table ${stream.tableName} may lack records: it is disabled, and the table gets a new one`,
    );
    return { ...stream, segments, status: 'DISABLING' };
  });
  const ended = { ...state, map: { ...map, streams } };
  const ids = new Set([...before.tables, ...map.tables].map(({ id }) => id));
  const tables = Array.from(ids, (id) => ({ id, next: recordWith(map.tables, id) }));
  const change = withStreams(
    { ...ended, map: { ...ended.map, tables: before.tables } },
    { ...DONE, tables },
    now,
    true,
  );
  return { state: stateAfter(ended, change), findings };
}
