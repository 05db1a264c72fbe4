import type { GroupId } from '../../../state/controller/index.ts';
import type { AcknowledgedPosition, GroupReply } from '../../../state/store/index.ts';
import { readRecords } from '../../../state/store/index.ts';
import type { KeyVersion } from '../../backups/index.ts';
import { compareVersions, withoutTable } from '../../backups/index.ts';
import type { ReportedSegment } from '../../node/index.ts';
import type { JobContext } from '../job-context.ts';

/** The records of one run are sorted in one turn, and are in memory together. */
const RUN_RECORDS = 10_000;
export const RUN_BYTES = 8 * 1024 * 1024;
/** The first pages of this many segments are requested ahead, since a wide table has thousands with a few records each. */
const SEGMENTS_AHEAD = 4;

/** The result of draining the journals for one archive. */
export interface DrainResult {
  /** The positions to acknowledge to the groups once a committed head names the runs. */
  readonly positions: readonly (AcknowledgedPosition & { readonly group: GroupId })[];
  /** An upper bound on the timestamps of records that were trimmed before they were read, or 0 if none was. */
  readonly lostUpTo: number;
  /** A group that has stopped responding before its last record. */
  readonly silent: GroupId | undefined;
  /** Whether records were left for the next round, since this one has used up its allowance. */
  readonly isCutShort: boolean;
  /** The records that were read, and their size. */
  readonly records: number;
  readonly bytes: number;
}

/** The bytes of records that a round may still read. */
export interface ReadBudget {
  bytes: number;
}

/** Skips the records of an archive that nothing needs, since the next base will have their changes. */
export function skipJournals(segments: readonly ReportedSegment[]): DrainResult {
  const positions = segments.map(({ group, segment }) => ({
    group,
    segment,
    position: segment.last,
  }));
  return { positions, lostUpTo: 0, silent: undefined, isCutShort: false, records: 0, bytes: 0 };
}

/** The number of a segment's records that are not in the store yet. */
export function unarchivedCount({ segment }: Pick<ReportedSegment, 'segment'>): number {
  return segment.last - segment.acknowledged;
}

/** Reads the records that are not in the store yet, up to those that the groups have reported. `write` gets them in sorted batches. */
export async function drainJournals(
  { client, runner }: Pick<JobContext, 'client' | 'runner'>,
  segments: readonly ReportedSegment[],
  write: (records: readonly KeyVersion[]) => Promise<void>,
  allowance: ReadBudget,
): Promise<DrainResult> {
  const positions: DrainResult['positions'][number][] = [];
  const read = { records: 0, bytes: 0 };
  const silent = new Set<GroupId>();
  let [lostUpTo, bytes] = [0, 0];
  let isCutShort = false;
  let records: KeyVersion[] = [];
  const writeRun = async () => {
    await write(records.sort(compareVersions));
    [records, bytes] = [[], 0];
  };
  const pageOf = async ({ group, segment }: ReportedSegment, after: number) =>
    silent.has(group)
      ? undefined
      : client.askLeader({
          kind: 'records',
          group,
          segment,
          after,
          limit: Math.min(segment.last - after, RUN_RECORDS),
          consistent: true,
          afterLocksOf: 0,
        });
  const ahead = new Map<ReportedSegment, Promise<GroupReply | undefined>>();
  for (const [i, reported] of segments.entries()) {
    isCutShort ||= allowance.bytes <= 0;
    if (isCutShort) break;
    for (const next of segments.slice(i, i + SEGMENTS_AHEAD))
      if (!ahead.has(next)) ahead.set(next, pageOf(next, next.segment.acknowledged));
    // Batches that end with a shard can follow each other in one run.
    if (records.length > 0 && records.length + unarchivedCount(reported) > RUN_RECORDS)
      await writeRun();
    const { group, stamp, segment } = reported;
    let position = segment.acknowledged;
    while (position < segment.last) {
      isCutShort ||= allowance.bytes <= 0;
      if (isCutShort) break;
      const reply = await (ahead.get(reported) ?? pageOf(reported, position));
      ahead.delete(reported);
      if (reply?.kind === 'records' && reply.trimmed > position) {
        lostUpTo = Math.max(lostUpTo, stamp);
        position = Math.min(reply.trimmed, segment.last);
        continue;
      }
      if (reply?.kind !== 'records' || reply.records.length === 0) {
        silent.add(group);
        break;
      }
      for (const { key, version, size, newImage = DELETED, ...record } of readRecords(
        reply.records,
      )) {
        records.push({ key: withoutTable(key), stamp: version, size, item: newImage });
        position = record.position;
        read.records++;
        read.bytes += key.length + newImage.length;
        allowance.bytes -= key.length + newImage.length;
        if (allowance.bytes <= 0) break;
      }
      bytes += reply.records.length;
      // The archive has to keep up with the writes, like an index.
      await runner.spend('index', reply.records.length);
      if (records.length >= RUN_RECORDS || bytes >= RUN_BYTES) await writeRun();
    }
    if (position > segment.acknowledged) positions.push({ group, segment, position });
  }
  if (records.length > 0) await writeRun();
  return { positions, lostUpTo, silent: [...silent][0], isCutShort, ...read };
}

const DELETED = new Uint8Array(0);
