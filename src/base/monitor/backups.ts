/** A node's latest observation of its backup store. Times are in milliseconds since 1970. */
export interface StoreReport {
  readonly location: string;
  readonly checkedAt: number;
  /** Since when the store has had the file of this node. */
  readonly writtenAt: number | null;
  /** The nodes whose files this node finds in the store. */
  readonly sees: readonly string[];
  readonly error: string | null;
}

/** The state of a table's archive, as the controller's leader knows it. */
export interface ArchiveReport {
  readonly table: string;
  /** The time up to which its changes are in the store, in milliseconds since 1970. */
  readonly completeAt: number;
  /** False while the base for the present changes is still to be copied. */
  readonly isRestorable: boolean;
  /** Whether it could be restored at some earlier time. */
  readonly wasRestorable?: boolean | undefined;
  /** Why the last round has not advanced it. */
  readonly obstacle: string | null;
}

/** A complete backup that cannot be restored. */
export interface DamagedBackup {
  readonly id: string;
  readonly problem: string;
}

/** A node's part of the scheduled backup in progress, or else of the next one. Its sizes are those of the budget for background work. */
export interface ScheduledBackupReport {
  readonly bytesLeft: number;
  /** The time that there is for them until a further backup is due. It is negative if that is overdue. */
  readonly withinMs: number;
  /** How fast the node has copied while it did not wait for the budget. Null until it has copied enough to tell. */
  readonly bytesPerSecondMax: number | null;
}

/** Work that this node cannot continue until it can use the backup store or a bucket. */
export interface StoreWait {
  /** A `backup` also stands for the copy of a table to its archive. */
  readonly kind: 'backup' | 'restore' | 'import' | 'export' | 'bulk-put';
  readonly table: string;
  readonly reason: string;
}

/** The tables that have no backup, no schedule and no point-in-time recovery. `names` has the first few. */
export interface UnprotectedTables {
  readonly count: number;
  readonly names: readonly string[];
}

export interface BackupVitals {
  /** Only while some work waits. */
  readonly storeWaits?: readonly StoreWait[] | undefined;
  /** Only with a schedule, on a node that has something to copy. */
  readonly scheduledBackup?: ScheduledBackupReport | undefined;
  /** Only on a node that has a backup store. */
  readonly backupStore?: StoreReport | undefined;
  /** Only the controller's leader has these four. */
  readonly unprotectedTables?: UnprotectedTables | undefined;
  readonly archives?: readonly ArchiveReport[] | undefined;
  readonly damagedBackups?: readonly DamagedBackup[] | undefined;
  /** Set until the node has checked the backups and the archives since it began to lead. The other three may be wrong until then. */
  readonly backupsUnchecked?: true | undefined;
}

/** The maximum number of archives, backups and waits that are reported to other nodes. */
const REPORTS_MAX = 20;

/** The findings of the backup jobs on this node. */
export class BackupMonitor {
  store: StoreReport | undefined;
  scheduled: ScheduledBackupReport | undefined;
  /** Empty unless the node leads the controller. */
  archives: readonly ArchiveReport[] = [];
  /** How often an archive has lost changes since the start. */
  gaps = 0;
  /** Empty unless the node leads the controller. */
  damaged: readonly DamagedBackup[] = [];
  /** Undefined unless the node leads the controller. */
  unprotected: () => UnprotectedTables | undefined = () => undefined;
  /** See {@link BackupVitals.backupsUnchecked}. */
  isUnchecked: () => boolean = () => false;
  /** Each job that uses the store adds a function that returns its present waits. */
  readonly waitSources: (() => readonly StoreWait[])[] = [];

  waits(): readonly StoreWait[] {
    return this.waitSources.flatMap((source) => source());
  }

  /** The report that is sent to other nodes. Empty members are left out. */
  report(): BackupVitals {
    const { store, archives, damaged, scheduled } = this;
    const waits = this.waits();
    const unprotectedTables = this.unprotected();
    return {
      ...(unprotectedTables && { unprotectedTables }),
      ...(scheduled && { scheduledBackup: scheduled }),
      ...(store && { backupStore: store }),
      ...(waits.length > 0 && { storeWaits: waits.slice(0, REPORTS_MAX) }),
      ...(archives.length > 0 && { archives: this.worstArchives() }),
      ...(damaged.length > 0 && { damagedBackups: damaged.slice(0, REPORTS_MAX) }),
      ...(this.isUnchecked() && { backupsUnchecked: true }),
    };
  }

  /** The archives that cannot be restored, and then those that are furthest behind. */
  worstArchives(): ArchiveReport[] {
    return this.archives
      .toSorted(
        (a, b) => Number(a.isRestorable) - Number(b.isRestorable) || a.completeAt - b.completeAt,
      )
      .slice(0, REPORTS_MAX);
  }
}
