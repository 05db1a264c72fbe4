/**
 * The engine: ordered keys and values on disk, and on top of it the state of each replica.
 *
 * The port is in engine.ts. lmdb/ implements it on LMDB, and is not exported here because it needs Node.js. `MemoryEngine`
 * implements it in memory with the same limits and faults (E6). One suite of tests checks both. `MemoryDisk` is the disk of a node
 * in memory, for everything that is not in the engine.
 *
 * The state of a replica (`ReplicaState`) puts new writes into a memtable. Flushes bring them to the engine together with the
 * applied index, completely or not at all (E1). A crash loses only memtables: the log replays the entries above `durableIndex`.
 *
 * The caller has these duties:
 *
 * - It applies every index exactly once and in order. It pauses while `isFull` is true, and accepts no entries while
 *   `isBacklogFull` is true. It reports the size of waiting entries by `waits` (S4).
 * - It proposes and appends entries only while `mayPropose` and `mayAppend` are true. If the disk is full, this keeps memory free
 *   for entries that are in progress (L4).
 * - It calls `flush` when `needsFlush` is true or when the log must be trimmed, and again after a while if the disk was full
 *   (`isDiskFull`). Afterwards, it trims the log up to `durableIndex` (L3).
 * - It calls `tick` regularly, so that deleted keys are flushed after a quiet time.
 * - It closes a range, or reads it to its end, in the turn in which it was opened. It closes views soon, since they keep memory and
 *   pages of the disk in use.
 * - It copies what it needs of a lent record before it reads anything else (`LentRecord`).
 * - It calls `deleteGarbage` when `hasGarbage` is true, with the pace at which old states and the records below range tombstones are deleted.
 * - While `isCold` is true, it calls `prefetch` before it reads, since a read from the disk stops the event loop (E12).
 * - It sets `onDamage`, and stops serving a replica whose state is reported as damaged. Reads that meet damage throw (F4).
 *
 * The engine uses this much memory outside the JavaScript heap, whatever the number of replicas:
 *
 * - memtables: 48 MiB, beyond which applying pauses; up to 144 MiB more on a slow disk, and another 128 MiB while the disk is full
 * - free chunks for new memtables: 32 MiB
 * - writes in flight to LMDB: 4 MiB
 * - in LMDB, during a flush: 8 KiB for each page that it changes. This is at most one page for each put. For example, 45,000 puts
 *   of small items that are spread over more pages than that take 350 MiB, and a million items in four replicas take 120 MiB.
 */

export { CacheModel } from './cache-model.ts';
export { Cursor, DelegatingCursor, LentRecord, type Pair } from './cursor.ts';
export { SLICE_DELETED_MAX } from './deleted-keys.ts';
export { DISK_RESERVE_BYTES, RESERVE_MARGIN } from './disk-reserve.ts';
export {
  type Commit,
  type CopyRoom,
  type CopyStep,
  type Deleted,
  damageText,
  type Engine,
  type EngineCopy,
  type EngineDamage,
  EngineDamagedError,
  type EngineSnapshot,
  type EngineUsage,
  FETCHES_MAX,
  type Range,
  type Reader,
  type ReplacedReader,
  type ScrubStatus,
  type Span,
  type StateRange,
  type Wanted,
  type WantedRange,
  type Write,
} from './engine.ts';
export type { ReplicaView } from './layers.ts';
export { MAX_KEY_BYTES } from './limits.ts';
export {
  type DiskOperation,
  MemoryDisk,
  type MemoryDiskOptions,
  type Transfer,
} from './memory-disk.ts';
export { MemoryEngine } from './memory-engine.ts';
export { SECTOR_BYTES } from './memory-inode.ts';
export { Memtable } from './memtable.ts';
export {
  PACKED_DELETE,
  PACKED_HEADER_BYTES,
  PACKED_ROOM_BYTES,
  pack,
  packedBytes,
} from './packed.ts';
export type { FetchFor } from './prefetcher.ts';
export { rangeTombstone } from './range-tombstones.ts';
export { ReplicaState, type ReplicaStateOptions } from './replica-state.ts';
export { ReplicaStates } from './replica-states.ts';
export { SLOW_SCRUB_BYTES_PER_MS } from './slow-disk.ts';
export { SnapshotDamagedError } from './snapshot-format.ts';
export { SnapshotReader, type SnapshotSource } from './snapshot-reader.ts';
export { snapshotBytes } from './snapshot-writer.ts';
export { STATE_KEY_BYTES_MAX } from './space.ts';
export { WorkCounter } from './work.ts';
