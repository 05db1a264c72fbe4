import type { Disk } from '../../base/ports/index.ts';
import { aligned, type SegmentName } from './format.ts';
import { type LogOptions, SEGMENT_BYTES } from './options.ts';
import { FIRST_GENERATION, FIRST_SEGMENT_BYTES, type RecoveredLog, recover } from './recovery.ts';
import { SegmentSupply } from './segment-supply.ts';
import { type OpenSegment, SegmentFiles } from './segments.ts';
import { LogDamagedError, type RecoveredReplica } from './types.ts';
import { type OpenSegments, WriteAheadLog } from './write-ahead-log.ts';

/**
 * The first segment has this fraction of the usual length, so that a new node is ready at once. A segment of full length is made
 * meanwhile.
 */
const FIRST_SEGMENT_DIVISOR = 8;

export interface OpenedLog {
  readonly log: WriteAheadLog;
  readonly replicas: ReadonlyMap<number, RecoveredReplica>;
  /** The position of a write that was not completed, if there was one. It was never acknowledged and is cut off. */
  readonly torn: RecoveredLog['torn'];
}

/**
 * Opens the log in a directory, which is created if it does not exist.
 *
 * Rejects with {@link LogDamagedError} (see `onDamage`) or {@link DiskError}.
 */
export async function openLog(
  disk: Disk,
  directory: string,
  options: LogOptions,
): Promise<OpenedLog> {
  await disk.makeDirectory(directory);
  const recovered = withMore(await recover(disk, directory), options);
  const [first] = recovered.damage;
  if (first) {
    if (!options.onDamage) throw new LogDamagedError(first);
    await options.onDamage(recovered.damage);
  }
  const files = new SegmentFiles(disk, directory, options.isSparse);
  const segments = await openSegments(files, recovered, options);
  const log = new WriteAheadLog(files, recovered, segments, options);
  return { log, replicas: recovered.replicas, torn: recovered.torn };
}

/** Adds the damage that only the caller can know. */
function withMore(recovered: RecoveredLog, { onFound }: LogOptions): RecoveredLog {
  const { segments, live, damage } = recovered;
  const replicas = [...live.replicas()].map(([replica]) => replica);
  const more = onFound?.({ isBegun: segments.length > 0, replicas, damage });
  return more ? { ...recovered, damage: [...damage, more] } : recovered;
}

/**
 * Opens the segment in which the log continues. This is the newest one that has batches. A new log starts in a prepared segment or,
 * if there is none, in a short one.
 */
async function openSegments(
  files: SegmentFiles,
  recovered: RecoveredLog,
  { random, segmentBytes = SEGMENT_BYTES, reserveBytes = 0 }: LogOptions,
): Promise<OpenSegments> {
  if (segmentBytes % 512 !== 0) throw new RangeError(`segmentBytes ${segmentBytes}`);
  const newest = recovered.segments.at(-1);
  if (newest) await files.sync(newest);
  let spare = await keepOne(files, recovered.unused, newest, segmentBytes);
  const last = spare?.name ?? newest;
  let nextGeneration = last ? last.generation + 1 : FIRST_GENERATION;
  const segments = [...recovered.segments];
  let active: OpenSegment;
  if (newest) {
    active = await files.open(newest);
  } else if (spare) {
    active = spare;
    spare = undefined;
    segments.push(active.name);
  } else {
    const bytes = Math.max(
      aligned(segmentBytes / FIRST_SEGMENT_DIVISOR),
      Math.min(segmentBytes, FIRST_SEGMENT_BYTES),
    );
    const name = { generation: nextGeneration++, salt: random?.uint32() ?? 0 };
    active = (await files.create(name, bytes, () => true)) as OpenSegment;
    segments.push(name);
  }
  const supply = new SegmentSupply(
    { files, segmentBytes, reserveBytes, random },
    nextGeneration,
    spare,
  );
  return { segments, active, supply };
}

/** Keeps the first segment without batches if it can be the next one. Deletes the others, the newest first. */
async function keepOne(
  files: SegmentFiles,
  unused: readonly SegmentName[],
  newest: SegmentName | undefined,
  segmentBytes: number,
): Promise<OpenSegment | undefined> {
  const [first, ...others] = unused;
  for (const name of others.reverse()) await files.remove(name);
  if (!first) return undefined;
  if (!newest || first.generation === newest.generation + 1) {
    const kept = await files.open(first);
    if (kept.capacity >= segmentBytes) {
      // The process that made the file may have exited before the file was durable. It must be durable before any later segment.
      await files.sync(first);
      return kept;
    }
    await kept.file.close();
  }
  await files.remove(first);
  return undefined;
}
