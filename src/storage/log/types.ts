/** An entry of a replicated log, as the log stores it. The entries of raft/ have this form. */
export interface LogEntry {
  readonly index: number;
  readonly term: number;
  readonly kind: 'normal' | 'empty' | 'config';
  readonly data: Uint8Array;
}

/** Raft's persistent state besides the entries (Raft paper, figure 2), and the commit index. */
export interface LogHardState {
  readonly term: number;
  readonly vote: number;
  readonly commit: number;
}

/** A position in a replicated log. {0, 0} is the position before the first entry. */
export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/** One step of a replica's log. `reset` takes effect first, then `entries`, then `hardState`. */
export interface LogAppend {
  readonly hardState?: LogHardState | undefined;
  /** Entries without a gap. They replace the entry at the index of the first one and all entries after it. */
  readonly entries?: readonly LogEntry[] | undefined;
  /** Clears the log, which continues after this position, since a snapshot was installed. */
  readonly reset?: LogPosition | undefined;
}

/** A replica's log after a start. */
export interface RecoveredReplica {
  readonly hardState: LogHardState;
  /** The entries up to here were trimmed, or replaced by a snapshot. */
  readonly compacted: LogPosition;
  /** The entries after `compacted` up to this index can be read. */
  readonly last: number;
  /** The first of these entries of each term. */
  readonly terms: readonly LogPosition[];
}

/** Acknowledged records that cannot be read any more (L2). */
export interface LogDamage {
  readonly file: string;
  /** The position where the damage starts, in bytes from the start of the file. */
  readonly offset: number;
  readonly reason: string;
  /** The replicas whose records are lost. Undefined if that is unknown, so that any replica of the node may be concerned. */
  readonly replicas: readonly number[] | undefined;
}

/** Rejects a read of entries that were found to be damaged while the node was running (L2). */
export class LogDamagedError extends Error implements LogDamage {
  override readonly name = 'LogDamagedError';
  readonly file: string;
  readonly offset: number;
  readonly reason: string;
  readonly replicas: readonly number[] | undefined;
  constructor({ file, offset, reason, replicas }: LogDamage) {
    super(`${file} is damaged at byte ${offset}: ${reason}`);
    this.file = file;
    this.offset = offset;
    this.reason = reason;
    this.replicas = replicas;
  }
}
