import type { Node } from '../../../cluster/node/index.ts';
import { counter, gauge, type Metric } from './metric.ts';

const REASONS = { not_a_number: 'notNumbers', too_old: 'tooOld', too_far: 'tooFar' } as const;

/** The metrics of time to live, for the groups that this node leads. */
export function expiryMetrics({ monitor: { expiry } }: Node): readonly Metric[] {
  const { reports, deletedItems } = expiry;
  return [
    gauge(
      'flotilla_ttl_delay_seconds',
      'Longest time for which an expired item may have waited for its deletion, in the groups that this node leads.',
      reports.reduce((most, { delayMs }) => Math.max(most, delayMs), 0) / 1000,
    ),
    counter(
      'flotilla_ttl_deleted_items_total',
      'Expired items that this node has deleted as a leader.',
      deletedItems,
    ),
    gauge(
      'flotilla_ttl_unexpirable_items',
      'Items whose time to live can never expire, in the groups that this node leads, by `reason`.',
      Object.entries(REASONS).map(([reason, name]) => ({
        labels: { reason },
        value: reports.reduce((sum, report) => sum + report[name], 0),
      })),
    ),
  ];
}
