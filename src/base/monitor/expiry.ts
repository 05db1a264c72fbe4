/** The state of a table's time to live in one group, or in all that a node leads. */
export interface ExpiryReport {
  readonly table: string;
  /** For how long the oldest item that is due has waited at most. */
  delayMs: number;
  /** The numbers of items whose values never expire. */
  notNumbers: number;
  tooOld: number;
  tooFar: number;
  /** False if there are more of them than were counted. */
  isAll: boolean;
  /** Set while items are due, and a global table may not expire them before it has heard from another region. */
  isSuspended?: true | undefined;
  /** The number of items that are not due here, and that another region has expired. */
  expiredElsewhere?: number | undefined;
}

export function emptyExpiryReport(table: string): ExpiryReport {
  return { table, delayMs: 0, notNumbers: 0, tooOld: 0, tooFar: 0, isAll: true };
}

/** The findings of the expiry job in the groups that this node leads. */
export class ExpiryMonitor {
  reports: readonly ExpiryReport[] = [];
  /** The number of items that have expired since the node started. */
  deletedItems = 0;
  /** Set by the job that sweeps the tombstones of global tables. */
  expiredElsewhere: () => readonly (readonly [table: string, items: number])[] = () => [];

  /** The tables that are behind, differ from another region, or have values that never expire. */
  notable(): ExpiryReport[] {
    return expiryByTable([
      ...this.reports.filter((one) => one.delayMs + one.notNumbers + one.tooOld + one.tooFar > 0),
      ...this.expiredElsewhere().flatMap(([table, expiredElsewhere]) =>
        expiredElsewhere > 0 ? { ...emptyExpiryReport(table), expiredElsewhere } : [],
      ),
    ]);
  }
}

/** Joins the reports that concern the same table. */
export function expiryByTable(reports: readonly Readonly<ExpiryReport>[]): ExpiryReport[] {
  const tables = new Map<string, ExpiryReport>();
  for (const report of reports) {
    const sum = tables.get(report.table);
    if (!sum) {
      tables.set(report.table, { ...report });
      continue;
    }
    sum.delayMs = Math.max(sum.delayMs, report.delayMs);
    sum.notNumbers += report.notNumbers;
    sum.tooOld += report.tooOld;
    sum.tooFar += report.tooFar;
    sum.isAll &&= report.isAll;
    if (report.isSuspended) sum.isSuspended = true;
    if (report.expiredElsewhere)
      sum.expiredElsewhere = (sum.expiredElsewhere ?? 0) + report.expiredElsewhere;
  }
  return [...tables.values()];
}
