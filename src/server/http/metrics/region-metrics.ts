import type { Node } from '../../../cluster/node/index.ts';
import { gauge, type Metric } from './metric.ts';

export function regionMetrics({ monitor }: Node): readonly Metric[] {
  const reports = monitor.regions();
  return [
    gauge(
      'flotilla_region_lag_seconds',
      'Age of the oldest change of a global table that another `region` has not confirmed, in the groups that this node leads.',
      reports.map(({ region, lagMs }) => ({ labels: { region }, value: lagMs / 1000 })),
    ),
    gauge(
      'flotilla_region_failing',
      '1 while the messages of this node to another `region` fail.',
      reports.map(({ region, trouble }) => ({
        labels: { region },
        value: Number(trouble !== undefined),
      })),
    ),
    gauge(
      'flotilla_region_window_bytes',
      'Changes that this node may have in flight to another `region`. It shrinks on a slow line.',
      Array.from(monitor.sendWindows, ([region, { size }]) => ({
        labels: { region },
        value: size,
      })),
    ),
    gauge(
      'flotilla_region_tombstones',
      'Deleted keys of global tables that are kept until all regions have the deletion, as last counted in the groups that this node leads.',
      monitor.tombstones(),
    ),
  ];
}
