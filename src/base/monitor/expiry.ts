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
}

/** What the job for expiry has found in the groups that this node leads. */
export class ExpiryMonitor {
  reports: readonly ExpiryReport[] = [];
  /** The number of items that have expired since the node started. */
  deletedItems = 0;

  /** The tables that are behind or have values that never expire. */
  notable(): ExpiryReport[] {
    return expiryByTable(
      this.reports.filter((one) => one.delayMs + one.notNumbers + one.tooOld + one.tooFar > 0),
    );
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
  }
  return [...tables.values()];
}
