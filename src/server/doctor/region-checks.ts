import { type RegionReport, regionsIn } from '../../base/monitor/index.ts';
import type { ClusterStatus } from '../../cluster/node/index.ts';
import { type Finding, ok, warning } from './finding.ts';

const LAG_MS_MAX = 10_000;
const SKEW_MS_MAX = 1_000;
/** A confirmation takes up to three rounds, and the clocks may differ by a minute. */
const UNHEARD_MS_MAX = 5 * 60_000;

/** A cluster without global tables has no findings. */
export function checkRegions({ nodes }: ClusterStatus): readonly Finding[] {
  return regionsIn(nodes).flatMap((report) => {
    const findings = [...deliveryOf(report), ...arrivalOf(report), ...clockOf(report)];
    return findings.length > 0 ? findings : ok(`${report.region} lags by ${report.lagMs} ms`);
  });
}

function deliveryOf({ region, lagMs, table, trouble, lost }: RegionReport): Finding[] {
  if (lost !== undefined) {
    const advice = `One of the two regions has lost its data, or a replica was deleted while a region was away. Add the replica again, as the drill in docs/global-tables.md says. To do without it, delete the replica in ${region} with UpdateTable.`;
    return [warning(`${lost} is no longer replicated with ${region}`, advice)];
  }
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
  return [
    warning(
      text,
      'Synchronize the clocks of both regions. Of two writes within that time, the earlier one may win.',
    ),
  ];
}
