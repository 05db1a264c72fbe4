import type { Buggify, Random } from '../../base/ports/index.ts';
import type { LogDamage } from './types.ts';

/** The content of the directory of a log. */
export interface FoundLog {
  /** Whether the log has any batch. */
  readonly isBegun: boolean;
  /** The replicas that have records, including damaged ones. */
  readonly replicas: readonly number[];
  readonly damage: readonly LogDamage[];
}

export interface LogOptions {
  /**
   * Called once if a write or sync fails (L1), or if entries that should be carried forward are damaged (L2). The log stops, and the
   * process must exit.
   */
  readonly onFatal: (error: Error) => void;
  /**
   * Called with the content of the directory, before anything changes on the disk. It may return damage that the log cannot know,
   * for example that there were more segments before. If it throws, `openLog` rejects with that error.
   */
  readonly onFound?: (found: FoundLog) => LogDamage | undefined;
  /**
   * Called at the start with the damage that was found, before anything changes on the disk. It must durably record that the damaged
   * replicas are void. When it resolves, the log continues without them. If it is not given, `openLog` rejects.
   */
  readonly onDamage?: ((damage: readonly LogDamage[]) => Promise<void>) | undefined;
  /** The length of a segment, in bytes. The default is 64 MiB. */
  readonly segmentBytes?: number;
  /** If there are more segments than this, `pinnedThrough` reports the replicas that need the older ones. The default is 2. */
  readonly segmentsMax?: number;
  /**
   * The free space of the file system that a segment may take only if the log cannot continue without it, in bytes. The default is
   * 0.
   */
  readonly reserveBytes?: number;
  /** Gives a new segment its length without writing zeros. That is for a disk in memory, where they would only take time and space. */
  readonly isSparse?: boolean | undefined;
  /** The maximum size of one write, in bytes, which a single large append may exceed. The default is 4 MiB. */
  readonly batchBytesMax?: number;
  /** Gives each new segment a random salt for its checksums, so that clients cannot forge batches. */
  readonly random?: Random;
  /** Notified when the write of a batch begins and when it completes. */
  readonly writeTimes?: { begin(): void; end(): void };
  readonly buggify?: Buggify;
}

export const SEGMENT_BYTES = 64 * 1024 * 1024;
