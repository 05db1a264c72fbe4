import type { BackfillReport } from '../../../base/monitor/index.ts';
import { type ClusterMap, type JobPace, lookupOf } from '../../../state/controller/index.ts';
import { hashFraction } from '../../../state/item/index.ts';

/** A global index that is being filled. `done` is from 0 to 1. */
export interface BackfillProgress {
  readonly table: string;
  readonly index: string;
  readonly done: number;
  /** Undefined until every node that works on the index has a rate. The slowest node decides the time. */
  readonly pace?: JobPace | undefined;
}

/** Combines the ranges that the map shows as done with the rounds that the nodes have in progress. */
export function backfillsOf(
  { tables }: ClusterMap,
  reports: readonly BackfillReport[],
): BackfillProgress[] {
  return lookupOf(tables)
    .backfills()
    .map(({ table, name, index, filled }) => {
      const own = reports.filter((report) => report.index === index);
      const done = own.reduce((sum, { share }) => sum + share, hashFraction(filled));
      return { table: table.spec.name, index: name, done: Math.min(1, done), pace: paceOf(own) };
    });
}

function paceOf(reports: readonly BackfillReport[]): JobPace | undefined {
  if (reports.length === 0 || reports.some(({ itemsPerSecond }) => itemsPerSecond === 0))
    return undefined;
  return {
    itemsPerSecond: Math.round(reports.reduce((sum, one) => sum + one.itemsPerSecond, 0)),
    secondsLeft: Math.ceil(Math.max(...reports.map((one) => one.itemsLeft / one.itemsPerSecond))),
  };
}
