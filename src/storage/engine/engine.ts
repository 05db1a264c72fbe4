import { toHex } from '../../base/bytes/index.ts';
import type { DiskError, Pace } from '../../base/ports/index.ts';
import type { Cursor } from './cursor.ts';

/**
 * The engine port: one ordered key-value store per node. Keys are compared as unsigned bytes, and none may begin with four bytes ff.
 *
 * A commit is visible to readers that begin after `visible` has resolved, and it survives a crash after `durable` has resolved
 * (E2). Both happen to the whole commit at once.
 */
export interface Engine extends Reader {
  /** The maximum length of a key, in bytes. A longer one is a broken invariant and throws. */
  readonly maxKeyBytes: number;
  /** Whether lent records are overwritten after their use (poisoned-buffers.ts). States then do the same with those of their memtables. */
  readonly poisonsBuffers: boolean;
  /**
   * Called for any corruption that a read or the scrub finds. The scrub starts when this is set. The same damage may be reported
   * again.
   */
  onDamage: ((damage: EngineDamage) => void) | undefined;
  /**
   * Says whether a record is about to be deleted. If it fails its checksum, a read of it throws, but this is not reported, and the engine
   * stays in use. Damage in the tree always counts.
   */
  isGarbage: (key: Uint8Array) => boolean;
  /**
   * Called once if nothing can be read or written any more although the data on the disk is intact. An engine that is opened again
   * finds all of it. Until then, commits and reads fail with the same error.
   */
  onFailure: ((error: DiskError) => void) | undefined;
  /** Called at the end of each pass of the scrub that found no damage, with the number of records that this process has read in it. */
  onScrubbed: ((records: number) => void) | undefined;
  /** The scrub waits for this after each step, besides its own pauses. */
  scrubPace: Pace;
  /** Undefined if the engine has no disk to scrub. */
  readonly scrub: ScrubStatus | undefined;
  /**
   * Returns the newest visible value, in memory that belongs to the caller. Like every read, it throws {@link EngineDamagedError},
   * or DiskError after a failure.
   */
  get(key: Uint8Array): Uint8Array | undefined;
  /**
   * Reads the data that is visible now. The cursor must be closed or read to its end in this turn. It costs less than that of a
   * snapshot.
   */
  range(range: Range): Cursor;
  /**
   * Returns a view of the data that is visible now, which does not change. It must be closed soon, since it keeps old pages on the
   * disk.
   */
  snapshot(): EngineSnapshot;
  /** Whether reads currently often miss the cache and block the event loop on the disk. This is very cheap to check. */
  readonly isCold: boolean;
  /**
   * Prefetches the pages that reads of a key or a range will need, without blocking the event loop (E12). It changes nothing, and
   * never fails. `done` is called later, never within the call, unless the engine is closed first. At most {@link FETCHES_MAX} may
   * be in flight.
   */
  fetch(wanted: Wanted, done: () => void): void;
  /**
   * Commits writes, which must be in ascending order of their keys, with each key at most once. Commits become visible and durable
   * in the order of the calls. The iterable may be read over several turns. The data behind it must not change until the commit is
   * visible or refused. Each write is processed before the next one is requested, so that the iterable may reuse one object and one
   * buffer.
   */
  commit(writes: Iterable<Write>): Commit;
  /**
   * Commits the writes that are stored in the values at these keys, in the format of packed.ts, or only those in `span`. They need not be
   * read and sent here again.
   */
  commitStored(keys: readonly Uint8Array[], span?: Span): Commit;
  /** For how long the commit that has just become durable has waited for the disk, in milliseconds. */
  readonly syncMs: number;
  /**
   * Deletes the beginning of a range by one commit, without reading it on this thread. No other commit may write to the range. Resolves
   * when that is durable, and rejects like a commit. It may use the last free space on the disk.
   */
  deleteFirst(range: WantedRange): Promise<Deleted>;
  /** Estimates how many more bytes the engine can store, including the free space that deletes have freed. Never rejects. */
  freeSpace(): Promise<number>;
  /** Undefined if the engine has no file, or cannot read it. */
  readonly usage: EngineUsage | undefined;
  /** Why a copy must not be begun, in one line for the operator. Undefined if it may. */
  copyObstacle(): string | undefined;
  /** `neighbour` names a directory beside that of the engine. Undefined if the engine has no file. */
  copyRoom(neighbour: string): Promise<CopyRoom | undefined>;
  /** Begins a compaction (E15). The copy before it must have ended. Reads and commits continue meanwhile. */
  beginCopy(): EngineCopy;
  /** Closes the engine after the commits in progress. */
  close(): Promise<void>;
}

/**
 * A copy of the engine's file that has no free pages, and nothing of the records that were deleted before it began. One call may be in
 * flight. After a rejection with DiskError, only `end` may be called, and the engine is as it was unless it has called `onFailure`.
 */
export interface EngineCopy {
  /** Must be called until the copy is `verified`. A step reads about `bytesMax` bytes, and makes its writes durable. */
  step(bytesMax: number): Promise<CopyStep>;
  /** The copy takes the place of the file, atomically and durably, with all commits so far. Snapshots that are open stay valid. */
  replace(): Promise<void>;
  /** Must be called in any case. It deletes the copy, or the file that this has replaced when the last snapshot of that is closed. */
  end(): Promise<void>;
}

export interface CopyStep {
  readonly phase: 'copying' | 'verifying' | 'verified';
  /** How much of the phase is done, from 0 to 1. */
  readonly share: number;
  /** The bytes that this step has read. */
  readonly bytes: number;
  /** The records that the next step reads, for `fetch`. */
  readonly next?: WantedRange;
}

/** The two parts of the engine's file, in bytes. */
export interface EngineUsage {
  readonly usedBytes: number;
  /** The free pages, which new records take before the file grows. */
  readonly reusableBytes: number;
}

/** The file system on which a copy of the engine's file is made. */
export interface CopyRoom {
  /** Infinite if it does not report them. */
  readonly freeBytes: number;
  /** The number of processes that each count on an equal share of it, this one included. */
  readonly sharers: number;
  /** Whether the neighbour is on another file system. */
  readonly isApart: boolean;
}

export interface ScrubStatus {
  /** The time since the last pass ended, in milliseconds. Before the first one has ended, it is the time since that began. */
  readonly ageMs: number;
  readonly hasCompleted: boolean;
}

/** Corrupt data on the disk (F4, F5). */
export interface EngineDamage {
  /** The path of the file, for the operator. */
  readonly file: string;
  /** The key of the record, or the common prefix of the keys of all records concerned. */
  readonly key: Uint8Array;
  readonly reason: string;
}

/** Thrown by reads, so that damaged data is neither served nor treated as missing. */
export class EngineDamagedError extends Error {
  override readonly name = 'EngineDamagedError';
  readonly damage: EngineDamage;
  constructor(damage: EngineDamage) {
    super(damageText(damage));
    this.damage = damage;
  }
}

/** The first bytes of a key name its replica, its kind and its table. The rest may be users' data. */
const SHOWN_KEY_BYTES = 9;

/** Describes damage in one line. */
export function damageText({ file, key, reason }: EngineDamage): string {
  return `${file} is damaged at key ${toHex(key.subarray(0, SHOWN_KEY_BYTES))}: ${reason}`;
}

/** A put, or, with `value: undefined`, a delete. A delete of a key that does not exist has no effect. */
export interface Write {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** Some whole writes within joined values, by the positions of their bytes. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

export interface Commit {
  /** Rejects in the same cases as `durable`. */
  readonly visible: Promise<void>;
  /** Rejects with DiskError (`full` or `failed`) if the disk refused the commit. Nothing of it takes effect then. */
  readonly durable: Promise<void>;
}

export interface Deleted {
  readonly keys: number;
  /** The size of the keys and values. */
  readonly bytes: number;
  /** The last key that was deleted. Undefined if the range was empty. */
  readonly last: Uint8Array | undefined;
}

export interface Range {
  /** Inclusive. */
  readonly from: Uint8Array;
  /** Exclusive. */
  readonly to: Uint8Array;
  /** If true, the range is read in descending order. */
  readonly reverse?: boolean;
  /** If true, values are not read, and may be empty in the result. */
  readonly keysOnly?: boolean;
}

export const FETCHES_MAX = 128;

/** A key or a range that is about to be read. */
export type Wanted = Uint8Array | WantedRange;

/** The beginning of a range, up to a number of keys or of bytes of values, whichever comes first. */
export interface WantedRange extends Range {
  readonly keys: number;
  readonly bytes: number;
}

/** A range of a replica's state. */
export interface StateRange extends Range {
  /**
   * The cursor pauses after this many deleted keys that have yet to leave the memtables. Their number differs between replicas, so
   * pausing must not influence the state.
   */
  readonly deletedMax?: number;
}

export interface Reader {
  get(key: Uint8Array): Uint8Array | undefined;
  range(range: StateRange): Cursor;
}

export interface EngineSnapshot extends Reader {
  /**
   * Begins a read of a whole range that also notices records which have vanished, or are old versions (E13). The bounds have at most
   * `DIGEST_PREFIX_BYTES`. The ranges of the reader must ascend and end where the whole range does, and each begins at or before the
   * first record that has not been read. A cursor throws {@link EngineDamagedError} at the latest when it reaches a later digest or the end.
   */
  verified(whole: Pick<Range, 'from' | 'to'>): Reader;
  /** Begins a read of the records that commits have changed since this snapshot. No further commit may change their digests meanwhile. */
  replaced(): ReplacedReader;
  close(): void;
}

/**
 * Reads old values, and notices those that have vanished or are even older versions (E13). It must be asked for all changed keys of a
 * digest, in ascending order. It throws {@link EngineDamagedError} at the latest at a later digest, or in `end`.
 */
export interface ReplacedReader {
  get(key: Uint8Array): Uint8Array | undefined;
  end(): void;
}
