import { useMemo } from 'preact/hooks';
import { formatCount } from '../../format.ts';
import { Card, EmptyState } from '../../ui/index.ts';
import { Awaited } from '../parts.tsx';
import { usePoll } from '../poll.ts';
import { formatMs, formatRate } from '../words.ts';
import { Chart } from './chart.tsx';
import { ChartFrame, REFRESH_MS } from './frame.tsx';
import { historyLoader } from './history.ts';
import {
  disksOf,
  forwardingOf,
  latencyOf,
  memoriesOf,
  processorsOf,
  type Timeline,
  throttlingOf,
  throughputOf,
} from './series.ts';

/** It outlives the screen, so that a return to it fetches only the new samples. */
const loadHistory = historyLoader();

export function Charts() {
  const loaded = usePoll(loadHistory, REFRESH_MS);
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
  const { throughput, latency, forwarding, throttling, processors, memories, disks } = useMemo(
    () => ({
      throughput: throughputOf(timeline),
      latency: latencyOf(timeline),
      forwarding: forwardingOf(timeline),
      throttling: throttlingOf(timeline),
      processors: processorsOf(timeline),
      memories: memoriesOf(timeline),
      disks: disksOf(timeline),
    }),
    [timeline],
  );
  return (
    <>
      <Card title="Throughput" description="Responses a second, counted where the requests arrive">
        <Chart label="Throughput" times={times} series={throughput} format={formatRate} top={10} />
      </Card>
      <Card title="Latency" description="Time from a request to its response, within the node">
        <Chart label="Latency" times={times} series={latency} format={formatMs} top={2} />
      </Card>
      <Card
        title="Forwarded"
        description="Keys that another node had to serve. A client that routes by key saves this hop"
      >
        <Chart
          label="Forwarded"
          times={times}
          series={forwarding}
          format={formatPercent}
          top={100}
        />
      </Card>
      {processors.length > 0 && (
        <Card
          title="Processor"
          description="Processor time of each node's process. 100 % is one core"
        >
          <Chart
            label="Processor"
            times={times}
            series={processors}
            format={formatPercent}
            top={100}
          />
        </Card>
      )}
      {memories.length > 0 && (
        <Card title="Memory" description="Heap and buffers of each node's process">
          <Chart
            label="Memory"
            times={times}
            series={memories}
            format={formatMegabytes}
            top={100}
          />
        </Card>
      )}
      <Card title="Throttling" description="Refused requests a second, by their reason">
        {throttling.length > 0 ? (
          <Chart label="Throttling" times={times} series={throttling} format={formatRate} top={4} />
        ) : (
          <EmptyState icon="check" tone="good" title="No request was throttled">
            Refusals for an overload or a limit appear here with their reasons.
          </EmptyState>
        )}
      </Card>
      <Card title="Disk" description="Used part of the file system that holds the data directory">
        {disks.length > 0 ? (
          <Chart label="Disk" times={times} series={disks} format={formatPercent} top={100} />
        ) : (
          <EmptyState icon="server" title="No disk is reported">
            A node that keeps its data in memory has none.
          </EmptyState>
        )}
      </Card>
    </>
  );
}

function formatPercent(percent: number): string {
  return `${Number(percent.toFixed(1))} %`;
}

function formatMegabytes(megabytes: number): string {
  return `${formatCount(megabytes)} MB`;
}
