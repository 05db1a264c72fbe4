import { type RegionReport, regionReportsIn } from '../../base/monitor/index.ts';
import { CLOCK_ERROR_MS } from '../../base/ports/index.ts';
import type { ClusterStatus } from '../../cluster/node/index.ts';
import { type Finding, ok, problem, warning } from './finding.ts';

const LAG_MS_MAX = 10_000;
const SKEW_MS_MAX = 1_000;
/** A confirmation takes up to three rounds, and the clocks may differ by a minute. */
const UNHEARD_MS_MAX = 5 * 60_000;

/** A cluster without global tables has no findings. */
export function checkRegions({ nodes }: ClusterStatus): readonly Finding[] {
  return regionReportsIn(nodes).flatMap((report) => {
    const findings = [
      ...lossOf(report),
      ...deliveryOf(report),
      ...drainOf(report),
      ...arrivalOf(report),
      ...clockOf(report),
    ];
    return findings.length > 0 ? findings : ok(`${report.region} lags by ${report.lagMs} ms`);
  });
}

function lossOf({ region, lost, lostTables = lost ? [lost] : [] }: RegionReport): Finding[] {
  if (lostTables.length === 0) return [];
  const advice = `One of the two regions has lost its data, or a replica was deleted while a region was away. Writes here do not reach ${region}. Recover them and add the replica again, as the drill in docs/global-tables.md says. To do without it, delete the replica in ${region} with UpdateTable.`;
  return [problem(`${subjectOf(lostTables)} no longer replicated with ${region}`, advice)];
}

function drainOf({ region, draining = [], trouble }: RegionReport): Finding[] {
  if (draining.length === 0) return [];
  const advice = `This passes when all regions have confirmed them. If ${region} is lost, delete its replica with UpdateTable. flotilla regions abandon gives the writes up.`;
  const finding = trouble === undefined ? warning : problem;
  return [
    finding(
      `${subjectOf(draining)} being deleted, and may have writes that ${region} lacks`,
      advice,
    ),
  ];
}

function subjectOf(tables: readonly string[]): string {
  return `${tables.toSorted().join(', ')} ${tables.length === 1 ? 'is' : 'are'}`;
}

function deliveryOf({
  region,
  lagMs,
  table,
  trouble,
  lost,
  needsOperator,
}: RegionReport): Finding[] {
  if (needsOperator) {
    const advice = `This does not pass by itself. Check the endpoints, the key and the certificate authority of ${region} in --peers, which nodes reload, and the clocks and builds of both regions.`;
    return [problem(`messages to ${region} fail: ${trouble}`, advice)];
  }
  if (lost !== undefined) return [];
  const lag = `changes of ${table} have waited ${Math.round(lagMs / 1000)} s for ${region}`;
  if (trouble !== undefined) {
    const advice =
      'Look at that region, and at its entry in --peers. It catches up by itself. If it is lost for good, delete its replicas with UpdateTable.';
    return [
      warning(`messages to ${region} fail: ${trouble}${lagMs > 0 ? `; ${lag}` : ''}`, advice),
    ];
  }
  return lagMs < LAG_MS_MAX
    ? []
    : [
        warning(
          lag,
          'This passes after an outage. Otherwise that region, or the way to it, cannot keep up with the writes.',
        ),
      ];
}

/** Messages may fail in one direction only, and then only the sender knows why. */
function arrivalOf({ region, creating, unheardMs = 0, trouble }: RegionReport): Finding[] {
  const advice = `run flotilla doctor in ${region}, whose messages may not arrive here.`;
  if (creating !== undefined)
    return [
      warning(
        `a new replica of ${creating} is not yet complete between this region and ${region}`,
        `This passes when the table is copied. Otherwise ${advice}`,
      ),
    ];
  if (unheardMs < UNHEARD_MS_MAX || trouble !== undefined) return [];
  return [
    warning(
      `changes that ${region} has made in the last ${Math.round(unheardMs / 60_000)} minutes may be missing here`,
      `This passes after an outage. Otherwise ${advice}`,
    ),
  ];
}

function clockOf({ region, skewMs = 0 }: RegionReport): Finding[] {
  if (Math.abs(skewMs) < SKEW_MS_MAX) return [];
  const text = `the clock of ${region} is ${(Math.abs(skewMs) / 1000).toFixed(1)} s ${skewMs > 0 ? 'ahead' : 'behind'}`;
  if (Math.abs(skewMs) > CLOCK_ERROR_MS)
    return [
      problem(
        text,
        'Correct the clock that is wrong. Until then, the region that is ahead wins conflicts, and expires items by the time of the other.',
      ),
    ];
  return [
    warning(
      text,
      'Synchronize the clocks of both regions. Of two writes within that time, the earlier one may win.',
    ),
  ];
}
