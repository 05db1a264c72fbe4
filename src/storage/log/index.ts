/**
 * The write-ahead log. A node has one for all its replicas, so that one sync makes the writes of all of them durable (group
 * commit).
 *
 * Input: the hard states and entries of each replica, in order. Output: calls of `done` when they are durable, and entries that are
 * read back by `read`. After a crash, `openLog` returns everything that was durable. It may also return the last records that were
 * written but never acknowledged. The log needs 28 bytes of memory for each record, and keeps no entries in memory.
 *
 * The caller has these duties:
 *
 * - It uses replica ids (u32) that are unique in the cluster and are never used again.
 * - It calls `flush` at the end of a turn, so that everything that the turn brought is one write.
 * - It terminates the process when `onFatal` is called (L1). Nothing is tried again after a failed write.
 * - It calls `trim` only up to the durable state of its engine, and flushes the replicas that keep old segments in use
 *   (`pinnedThrough`, L3).
 * - It refuses entries while the log has no free space (`hasRoom`), except those that a new leader needs (`hasReserveFor`), and it calls
 *   `tick` a few times a second (L4).
 * - It never uses the replicas again that `onDamage` names (L2), and terminates the process if `read` finds damage.
 * - When a write completes, it treats only those of its entries as durable that have not been replaced meanwhile (L5).
 *
 * format.ts describes the format.
 */

export { openLog } from './opening.ts';
export type { FoundLog, LogOptions } from './options.ts';
export {
  type LogAppend,
  type LogDamage,
  LogDamagedError,
  type LogEntry,
  type LogHardState,
  type LogPosition,
  type RecoveredReplica,
} from './types.ts';
export { WriteAheadLog } from './write-ahead-log.ts';
