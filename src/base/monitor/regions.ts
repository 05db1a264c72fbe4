/** The state of one node's replication to another region. */
export interface RegionReport {
  readonly region: string;
  /** The age of the oldest change that the region has not confirmed, in milliseconds. 0: there is none. */
  readonly lagMs: number;
  /** The table of that change. */
  readonly table?: string | undefined;
  /** Why the last message has failed. Undefined: it has not. */
  readonly trouble?: string | undefined;
  /** Whether that lasts until an operator acts, as with a refused key. */
  readonly needsOperator?: boolean | undefined;
  /** By how much the region's clock was ahead of this one at least, or behind if it is negative, in milliseconds. */
  readonly skewMs?: number | undefined;
  /** A table that is no longer replicated with the region, although no client has deleted its replica. */
  readonly lost?: string | undefined;
  /** All such tables. */
  readonly lostTables?: readonly string[] | undefined;
  /** The deleted replicas in this region that wait for their writes to be confirmed. */
  readonly draining?: readonly string[] | undefined;
  /** A table whose replica is still being created, here or there. */
  readonly creating?: string | undefined;
  /** For how long the region has not confirmed that this one has all its changes, in milliseconds. */
  readonly unheardMs?: number | undefined;
}

/** Collects the nodes' reports on the other regions from a status. */
export function regionReportsIn(
  nodes: readonly {
    readonly vitals: { readonly regions?: readonly RegionReport[] } | null;
  }[],
): RegionReport[] {
  return worstByRegion(nodes.flatMap(({ vitals }) => vitals?.regions ?? []));
}

/** The worst of the reports about each region, in the order of their names. */
export function worstByRegion(reports: readonly RegionReport[]): RegionReport[] {
  const worst = new Map<string, RegionReport>();
  for (const report of reports) {
    const known = worst.get(report.region) ?? report;
    const [skewMs] = [known.skewMs ?? [], report.skewMs ?? []]
      .flat()
      .sort((a, b) => Math.abs(b) - Math.abs(a));
    const { lagMs, table } = report.lagMs > known.lagMs ? report : known;
    worst.set(report.region, {
      region: report.region,
      lagMs,
      table,
      trouble: report.needsOperator ? report.trouble : (known.trouble ?? report.trouble),
      needsOperator: known.needsOperator || report.needsOperator,
      skewMs,
      lost: known.lost ?? report.lost,
      lostTables: union(known.lostTables, report.lostTables),
      draining: union(known.draining, report.draining),
      creating: known.creating ?? report.creating,
      unheardMs: Math.max(known.unheardMs ?? 0, report.unheardMs ?? 0) || undefined,
    });
  }
  return [...worst.values()].sort((a, b) => (a.region < b.region ? -1 : 1));
}

function union(
  a: readonly string[] | undefined,
  b: readonly string[] | undefined,
): readonly string[] | undefined {
  return a && b ? [...new Set([...a, ...b])] : (a ?? b);
}
