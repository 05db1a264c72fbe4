/**
 * The memory budgets of a node, which all derive from one limit (`--memory-limit`). The limit counts anonymous memory: heap and buffers. The
 * pages of the engine's file belong to the kernel's cache and do not count.
 *
 * Each budget bounds one queue, and what exceeds it is refused. They add up to more than the limit, since one kind of overload cannot fill
 * them all: a request that waits in one queue is in no other.
 */

const MIB = 1024 * 1024;

export const DEFAULT_MEMORY_LIMIT = 1024 * MIB;
/** With less, the budget for requests would not hold a few of the largest size. */
export const MEMORY_LIMIT_MIN = 512 * MIB;
/** Code, the young generation, threads and garbage take this much whatever the budgets are. */
const FIXED_BYTES = 256 * MIB;

/** The code and the heap of a worker. An import of small items takes this much. */
export const WORKER_BYTES = 128 * MIB;

/** The budgets at the default limit, in bytes. */
const AT_DEFAULT = {
  /** The requests and responses of all connections. */
  requests: 256 * MIB,
  /** The requests that wait in one class of admission. The budget above forgets those of closed connections. */
  admissionQueue: 72 * MIB,
  /** The same for the class of large requests. It holds a burst of 400 items of the largest size. */
  largeQueue: 160 * MIB,
  /** Throttled requests whose responses are held back. */
  heldRefusals: 64 * MIB,
  /** Requests that wait for a group which does not respond. */
  backoff: 128 * MIB,
  /** The items that requests of BatchGetItem are reading. */
  batchReads: 128 * MIB,
  /** Writes that wait at leaders for their table's turn. */
  waitingWrites: 32 * MIB,
  /** The requests that wait for locks in one group. */
  lockQueue: 32 * MIB,
  /** The entries of one replica that are not committed, and those that are not applied. */
  uncommitted: 32 * MIB,
  unapplied: 64 * MIB,
  /** The memtables of all replicas. */
  memtables: 48 * MIB,
  /** The additional memory of the memtables while flushes fall behind on a slow disk. It falls to 0 at the lowest limit. */
  memtablesExtra: 144 * MIB,
  /** The threads that read from the disk while the data is not in memory. */
  readerThreads: 128 * MIB,
  /** The changes that wait for global indexes in all groups. */
  indexOutbox: 48 * MIB,
  /** The entries of new global indexes that are being sorted. What does not fit goes to the disk. */
  indexSorts: 64 * MIB,
  /** The responses in all groups that routers have not released. */
  responses: 64 * MIB,
  /** The shards that are being copied to the backup store, and as much for those that are being loaded from it. */
  tableScans: 128 * MIB,
  /** The worker processes, without the buffers of their sessions, which count in the budgets above. */
  workers: 2 * WORKER_BYTES,
  /** The codes of vector indexes that were searched. What does not fit is read from the engine. */
  vectorCache: 144 * MIB,
};

export type Budgets = { readonly [Name in keyof typeof AT_DEFAULT]: number };

export function budgetsOf(limitBytes = DEFAULT_MEMORY_LIMIT): Budgets {
  const scale = (limitBytes - FIXED_BYTES) / (DEFAULT_MEMORY_LIMIT - FIXED_BYTES);
  const scaled = Object.entries(AT_DEFAULT).map(([name, bytes]) => [
    name,
    Math.round(bytes * scale),
  ]);
  const budgets = Object.fromEntries(scaled) as Budgets;
  // Memtables do not grow: a restart replays them, and on a full disk the fixed reserve of every follower must hold what they held.
  const memtables = Math.min(budgets.memtables, AT_DEFAULT.memtables);
  const spare = (limitBytes - MEMORY_LIMIT_MIN) / (DEFAULT_MEMORY_LIMIT - MEMORY_LIMIT_MIN);
  const memtablesExtra = Math.round(AT_DEFAULT.memtablesExtra * Math.min(1, Math.max(0, spare)));
  return { ...budgets, memtables, memtablesExtra };
}
