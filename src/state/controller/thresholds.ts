/** The limits at which shards are split and merged, and groups are added. */
export interface ShardThresholds {
  /** The maximum size of the items of a group, which is the unit of repair. */
  readonly groupBytes: number;
  readonly splitBytes: number;
  readonly splitPerSecond: number;
  /** How long a shard must exceed `splitPerSecond` before it is split. */
  readonly splitAfterMs: number;
  /** How long two neighbours must be small and idle before they are merged. */
  readonly mergeAfterMs: number;
}

const SHARDS: ShardThresholds = {
  groupBytes: 4 * 1024 ** 3,
  splitBytes: 1024 ** 3,
  splitPerSecond: 2_000,
  splitAfterMs: 30_000,
  mergeAfterMs: 60 * 60_000,
};

/** The retention of a group's journal, by size and by age. */
export interface JournalThresholds {
  /** The operator's limit for the journal of a group, beyond which even records of streams are deleted. Infinite without `--stream-size`. */
  readonly journalBytes: number;
  readonly journalMs: number;
  /** The size below which a group's journal is not trimmed early, even on a nearly full disk. */
  readonly journalBytesMin: number;
  /** The age at which a segment of a stream ends, if its table asks for that. */
  readonly rolloverMs: number;
}

const JOURNALS: JournalThresholds = {
  journalBytes: Number.POSITIVE_INFINITY,
  journalMs: 24 * 60 * 60_000,
  journalBytesMin: 2 * 1024 ** 2,
  rolloverMs: 4 * 60 * 60_000,
};

export interface BackupThresholds {
  /** The interval between two rounds of the archives. */
  readonly archiveMs: number;
  /** The size of the records in a data file of the backup store. */
  readonly backupFileBytes: number;
  /** An archive takes a new base because of its changes only if these have at least this size, and the old base has this age. */
  readonly rebaseBytes: number;
  readonly rebaseMs: number;
  /** How long a file of the store must have been unused before it is deleted. */
  readonly garbageMs: number;
  /** How long archives suspend expiry by age after the cluster's clock has jumped by more than a day. */
  readonly leapHoldMs: number;
}

const BACKUPS: BackupThresholds = {
  archiveMs: 10_000,
  backupFileBytes: 2 * 1024 ** 2,
  rebaseBytes: 64 * 1024 ** 2,
  rebaseMs: 60 * 60_000,
  garbageMs: 60 * 60_000,
  leapHoldMs: 24 * 60 * 60_000,
};

export interface RegionThresholds {
  /** The interval between two rounds of a global table, while its members and settings stay the same. */
  readonly replicaRoundMs: number;
}

const REGIONS: RegionThresholds = { replicaRoundMs: 30_000 };

/** The thresholds of all background jobs. They share one flat record. */
export interface Thresholds
  extends ShardThresholds,
    JournalThresholds,
    BackupThresholds,
    RegionThresholds {}

export const THRESHOLDS: Thresholds = { ...SHARDS, ...JOURNALS, ...BACKUPS, ...REGIONS };

/** The thresholds for groups of another size. A group holds at least four shards when it is full. */
export function withGroupBytes(groupBytes: number): Partial<ShardThresholds> {
  return { groupBytes, splitBytes: Math.min(SHARDS.splitBytes, groupBytes / 4) };
}
