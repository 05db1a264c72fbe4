import type { DevCommand, DevState, LoadState } from '../../../../src/server/http/portable.ts';
import { counted, formatCount } from '../../format.ts';
import { Button, Card, EmptyState, ErrorNotice, Facts, Notice, useAction } from '../../ui/index.ts';
import { Chart } from '../charts/chart.tsx';
import { formatClock, formatMs, formatRate } from '../words.ts';

const SECONDS_MIN = 60;

const EVENTS = {
  'kill-node': 'killed',
  'pause-node': 'paused',
  'resume-node': 'resumed',
  'restart-node': 'restarted',
};

export function Load({
  state,
  send,
}: {
  state: DevState;
  send(command: DevCommand): Promise<unknown>;
}) {
  const { load, events } = state;
  const toggle = useAction(() => send({ kind: load?.isRunning ? 'stop-load' : 'start-load' }));
  // The state has the outcome, whether or not the check could read the table.
  const check = useAction(() => send({ kind: 'check-writes' }).catch(() => {}));
  const button = (
    <Button
      variant={load?.isRunning ? 'default' : 'primary'}
      icon={load?.isRunning ? 'pause' : 'play'}
      busy={toggle.isBusy}
      onClick={toggle.run}
    >
      {load?.isRunning ? 'Stop the load' : 'Start the sample load'}
    </Button>
  );
  if (!load) {
    return (
      <Card flush>
        <ErrorNotice error={toggle.error} />
        <EmptyState icon="activity" title="No load is running" actions={button}>
          The sample load writes about 50 small items a second to a table of its own,{' '}
          <code>flotilla-sample-load</code>, which it replaces at each start.
        </EmptyState>
      </Card>
    );
  }
  const first = (load.seconds[0]?.time ?? Date.now()) / 1000;
  const times = Array.from(
    { length: Math.max(SECONDS_MIN, load.seconds.length) },
    (_, at) => first + at,
  );
  const valuesOf = (name: 'acknowledged' | 'retries') =>
    times.map((_, at) => load.seconds[at]?.[name] ?? null);
  return (
    <Card
      title="Sample load"
      description={
        load.endedBecause
          ? `The load has ended, because ${load.endedBecause}.`
          : `It writes new items to ${load.table}, and repeats a failed write on the next node.`
      }
      actions={
        <>
          {!load.isRunning && (
            <Button icon="search" busy={check.isBusy} onClick={check.run}>
              Check again
            </Button>
          )}
          {button}
        </>
      }
    >
      <ErrorNotice error={toggle.error} />
      <Verdict load={load} />
      <Facts
        facts={[
          ['Acknowledged', formatCount(load.acknowledged)],
          ['Repeated', formatCount(load.retries)],
          ['Slowest write', formatMs(load.slowestMs)],
        ]}
      />
      <Chart
        label="Sample load"
        times={times}
        series={[
          {
            label: 'Acknowledged',
            color: 'chart-2',
            isFilled: true,
            values: valuesOf('acknowledged'),
          },
          { label: 'Repeated', color: 'chart-3', values: valuesOf('retries') },
        ]}
        format={formatRate}
        top={75}
        marks={events.map(({ time, kind, node }) => ({
          time: time / 1000 - 1,
          text: `${node} ${EVENTS[kind]}`,
        }))}
      />
    </Card>
  );
}

function Verdict({ load: { check, checkError } }: { load: LoadState }) {
  if (check && check.missing > 0) {
    return (
      <Notice
        tone="bad"
        title={`${counted(check.missing, 'acknowledged write is', 'acknowledged writes are')} missing`}
      >
        At {formatClock(check.time)}, a consistent scan found only{' '}
        {formatCount(check.expected - check.missing)} of {formatCount(check.expected)}. Please
        report this, unless items were deleted from the table.
      </Notice>
    );
  }
  if (checkError) {
    return (
      <Notice tone="warning" title="The table cannot be read at present">
        {checkError}
      </Notice>
    );
  }
  if (!check) {
    return (
      <Notice title="Waiting for the first check">
        A consistent scan will look for each acknowledged write.
      </Notice>
    );
  }
  return (
    <Notice tone="good" title="No write was lost">
      At {formatClock(check.time)}, a consistent scan found all {formatCount(check.expected)} writes
      that had been acknowledged until then.
    </Notice>
  );
}
