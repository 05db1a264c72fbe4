import { type ExpiryReport, expiryByTable } from '../../base/monitor/index.ts';
import type { ClusterStatus } from '../../cluster/node/index.ts';
import { type Finding, orOk, problem, warning } from './finding.ts';

const DELAY_MS_MAX = 60_000;

const UNEXPIRABLE = [
  ['tooFar', 'thousands of years ahead, as times in milliseconds are'],
  ['tooOld', 'more than five years ago, as durations and 0 are'],
  ['notNumbers', 'not of the type N'],
] as const;

export function checkExpiry({ nodes }: ClusterStatus): readonly Finding[] {
  const reports = expiryByTable(nodes.flatMap(({ vitals }) => vitals?.expiry ?? []));
  return orOk(
    reports.flatMap((report) => [
      ...delayOf(report),
      ...differenceOf(report),
      ...unexpirableOf(report),
    ]),
    'no table is behind with its expired items, or has times that never expire',
  );
}

function delayOf({ table, delayMs, isSuspended }: ExpiryReport): Finding[] {
  if (delayMs < DELAY_MS_MAX) return [];
  if (isSuspended)
    return [
      problem(
        `expiry of ${table} is suspended until this region hears from another one`,
        'Its time to live may have been changed there. Restore the connection in both directions, or delete the replicas of lost regions with UpdateTable.',
      ),
    ];
  return [
    warning(
      `expired items of ${table} have waited up to ${Math.round(delayMs / 1000)} s for their deletion`,
      'This passes if many items expired at once. Otherwise look at the limit for background work and at the lag of global indexes. A global table also waits for the clocks of its other regions.',
    ),
  ];
}

function differenceOf({ table, expiredElsewhere: items }: ExpiryReport): Finding[] {
  if (!items) return [];
  return [
    problem(
      `another region has expired ${items} ${items === 1 ? 'item' : 'items'} of ${table} too early`,
      'Correct its clock. This region serves the items until they are due, and then deletes them even if time to live is off. To restore them everywhere, write them again here; flotilla regions compare finds them.',
    ),
  ];
}

function unexpirableOf(report: ExpiryReport): Finding[] {
  const kinds = UNEXPIRABLE.filter(([kind]) => report[kind] > 0);
  if (kinds.length === 0) return [];
  const sum = kinds.reduce((count, [kind]) => count + report[kind], 0);
  const items = `${report.isAll ? '' : 'at least '}${sum} ${sum === 1 ? 'item' : 'items'}`;
  const reasons = kinds.map(([kind, reason]) => `${report[kind]} ${reason}`).join('; ');
  return [
    warning(
      `the times of ${items} of ${report.table} never expire: ${reasons}`,
      'Write the time as a number of seconds since 1970, or leave the attribute out if the item is to stay.',
    ),
  ];
}
