import { useMemo } from 'preact/hooks';
import type { TableSample } from '../../../../src/base/monitor/index.ts';
import type { ClusterHistory } from '../../../../src/cluster/node/index.ts';
import { Card, EmptyState } from '../../ui/index.ts';
import { Awaited } from '../parts.tsx';
import { usePoll } from '../poll.ts';
import { formatMs, formatRate } from '../words.ts';
import { Chart } from './chart.tsx';
import { ChartFrame, REFRESH_MS } from './frame.tsx';
import { historyLoader } from './history.ts';
import { errorsOf, latencyOf, type Timeline, throughputOf, usageOf } from './series.ts';

/** The traffic of one table. The component must get a new key for another table. */
export function TableCharts({ name }: { name: string }) {
  const load = useMemo(() => historyLoader(name), [name]);
  const loaded = usePoll<ClusterHistory<TableSample>>(load, REFRESH_MS);
  return (
    <Awaited value={loaded} right="flotilla:GetStatus">
      {(history) => (
        <ChartFrame history={history}>{(timeline) => <Cards timeline={timeline} />}</ChartFrame>
      )}
    </Awaited>
  );
}

function Cards({ timeline }: { timeline: Timeline }) {
  const { times } = timeline;
  const { requests, errors, latency, usage } = useMemo(
    () => ({
      requests: throughputOf(timeline, 'PartiQL'),
      errors: errorsOf(timeline),
      latency: latencyOf(timeline, true),
      usage: usageOf(timeline),
    }),
    [timeline],
  );
  return (
    <>
      <Card title="Requests" description="Responses a second. A batch counts under its first table">
        <Chart label="Requests" times={times} series={requests} format={formatRate} top={10} />
      </Card>
      <Card
        title="Errors"
        description="Failed requests and unprocessed members of batches a second"
      >
        {errors.length > 0 ? (
          <Chart label="Errors" times={times} series={errors} format={formatRate} top={4} />
        ) : (
          <EmptyState icon="check" tone="good" title="No request has failed">
            Errors and throttles appear here under their names.
          </EmptyState>
        )}
      </Card>
      <Card title="Latency" description="Time from a request to its response, within the node">
        <Chart label="Latency" times={times} series={latency} format={formatMs} top={2} />
      </Card>
      <Card title="Capacity" description="Consumed units a second, with those of the indexes">
        <Chart label="Capacity" times={times} series={usage} format={formatRate} top={10} />
      </Card>
    </>
  );
}
