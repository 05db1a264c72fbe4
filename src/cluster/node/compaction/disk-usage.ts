import { type CopyRoom, type EngineUsage, RESERVE_MARGIN } from '../../../storage/engine/index.ts';

/** The log makes this many new segments before its old ones are gone: one to continue in, and a spare one. */
const NEW_SEGMENTS = 2;

/** What a node measures to judge whether a compaction fits, in bytes. */
export interface DiskUsage {
  /** The free space of the log's file system. */
  readonly freeBytes: number;
  /** Undefined for an engine without a file. */
  readonly engine: (CopyRoom & EngineUsage) | undefined;
  /** The files of the other processes of this host. */
  readonly siblings: readonly (EngineUsage | undefined)[];
  readonly segmentBytes: number;
  /** The number of the log's files that have the size of a segment. */
  readonly segments: number;
  readonly reserveBytes: number;
}

/** The free space that one file system must have for a compaction, and what it has. */
export interface SpaceNeed {
  readonly neededBytes: number;
  readonly freeBytes: number;
  /** Only if the engine and the log have different file systems. */
  readonly of?: 'engine' | 'log';
}

const NO_FILE = { usedBytes: 0, reusableBytes: 0 };

/**
 * The free space that a copy must leave on the engine's file system, so that no process there refuses writes (L4). Each of them counts only
 * its share of that space, and its own free pages. As many of these as there are used ones may be of no use (`FreePages`).
 */
export function reservedBytes({ engine, siblings, reserveBytes }: DiskUsage): number {
  const usable = [engine, ...siblings].map((file = NO_FILE) => file.reusableBytes - file.usedBytes);
  const lacking = (1 + RESERVE_MARGIN) * reserveBytes - Math.max(0, Math.min(...usable));
  return Math.ceil(Math.max(RESERVE_MARGIN * reserveBytes, (engine?.sharers ?? 1) * lacking));
}

/** The free space for the erasure of the log. It deletes old segments before it needs new ones, unless the space for those belongs to others. */
function logBytes(room: DiskUsage): number {
  const { engine, segmentBytes, reserveBytes } = room;
  if (engine && engine.sharers > 1 && !engine.isApart)
    return NEW_SEGMENTS * segmentBytes + reservedBytes({ ...room, siblings: [NO_FILE] });
  return logGrowth(room) + reserveBytes;
}

function logGrowth({ segments, segmentBytes }: DiskUsage): number {
  return Math.max(0, NEW_SEGMENTS - segments) * segmentBytes;
}

function copyBytes(room: DiskUsage): number {
  return (room.engine?.usedBytes ?? 0) + reservedBytes(room);
}

/** Whether an erasure can continue. The segments that it has made by now are those for which the plan had room. */
export function fitsErasure(room: DiskUsage): boolean {
  return room.freeBytes >= logBytes({ ...room, engine: undefined });
}

/** Whether the log has to wait for the space that the copy gives back. Otherwise it comes first, since its flushes leave free pages. */
export function copiesFirst(room: DiskUsage): boolean {
  return (
    room.engine?.isApart === false &&
    room.freeBytes < Math.max(logBytes(room), logGrowth(room) + copyBytes(room))
  );
}

/** Of two file systems, the result is that of the engine, unless only the other one lacks space. */
export function spaceNeedOf(room: DiskUsage): SpaceNeed {
  const { engine, freeBytes } = room;
  if (!engine) return { neededBytes: logBytes(room), freeBytes };
  if (!engine.isApart) {
    const neededBytes = Math.max(copyBytes(room), logBytes(room) - engine.reusableBytes);
    return { neededBytes, freeBytes };
  }
  const copy: SpaceNeed = {
    neededBytes: copyBytes(room),
    freeBytes: engine.freeBytes,
    of: 'engine',
  };
  const log: SpaceNeed = { neededBytes: logBytes(room), freeBytes, of: 'log' };
  return hasEnoughSpace(copy) && !hasEnoughSpace(log) ? log : copy;
}

export function hasEnoughSpace({ neededBytes, freeBytes }: SpaceNeed): boolean {
  return freeBytes >= neededBytes;
}
