import type {
  ClusterEvent,
  ClusterEvents,
  ClusterRequests,
} from '../../../src/cluster/node/index.ts';
import { ABSENCES } from '../../../src/server/doctor/portable.ts';
import { admin } from '../api/index.ts';
import { counted, formatTime } from '../format.ts';
import { setQuery, useRoute } from '../router.ts';
import { Badge, Card, EmptyState, Notice, Segmented, SelectField } from '../ui/index.ts';
import { Awaited } from './parts.tsx';
import { usePoll } from './poll.ts';

const REFRESH_MS = 2_000;
const SHOWN_MAX = 200;
const LEVELS = [
  ['', 'All events'],
  ['warning', 'Warnings'],
] as const;

/** `nodes` has the names that the filter offers. */
export function Events({ nodes }: { nodes: readonly string[] }) {
  const { query } = useRoute();
  const node = query.get('node') ?? '';
  const level = query.get('level') === 'warning' ? 'warning' : '';
  const filter = new URLSearchParams({
    limit: `${SHOWN_MAX}`,
    ...(node && { node }),
    ...(level && { level }),
  });
  const names = [...new Set([...nodes, ...(node ? [node] : [])])];
  return (
    <>
      <div class="row">
        <Segmented
          label="Level"
          value={level}
          options={LEVELS}
          onChange={(one) => setQuery({ level: one })}
        />
        <SelectField
          label="Node"
          hideLabel
          value={node}
          options={[['', 'All nodes'], ...names.map((name) => [name, name] as const)]}
          onChange={(one) => setQuery({ node: one })}
        />
      </div>
      <Filtered key={`${filter}`} filter={`${filter}`} />
    </>
  );
}

function Filtered({ filter }: { filter: string }) {
  const loaded = usePoll(
    (signal) => admin<ClusterEvents>('GET', `/_flotilla/events?${filter}`, undefined, { signal }),
    REFRESH_MS,
  );
  return (
    <Awaited value={loaded} right="flotilla:GetStatus">
      {({ events, more, nodes }) => (
        <>
          <Missing what="events" nodes={nodes} />
          <Card
            title="Events"
            description="The newest event is first. A node keeps its events in memory, so that only its log has those from before a restart."
            footer={
              more > 0 && (
                <span class="muted">
                  <code>flotilla events</code> also shows {counted(more, 'older event')}.
                </span>
              )
            }
            flush
          >
            {events.length > 0 ? (
              <ul class="lines" aria-label="Events">
                {events.toReversed().map((event) => (
                  <Line key={`${event.node} ${event.sequence}`} event={event} />
                ))}
              </ul>
            ) : (
              <EmptyState icon="check" title="There are no such events" />
            )}
          </Card>
        </>
      )}
    </Awaited>
  );
}

const MISSING_NAMED = 12;

export function Missing({ what, nodes }: Pick<ClusterRequests, 'nodes'> & { what: string }) {
  const lines = nodes.flatMap(({ name, state }) =>
    state === 'up' ? [] : `${name} ${ABSENCES[state]}.`,
  );
  if (lines.length === 0) return null;
  return (
    <Notice tone="warning" title={`The ${what} of ${counted(lines.length, 'node')} are missing`}>
      {lines.slice(0, MISSING_NAMED).join(' ')}
      {lines.length > MISSING_NAMED && ' …'}
    </Notice>
  );
}

function Line({ event: { time, node, level, event, message, detail } }: { event: ClusterEvent }) {
  return (
    <li class="event">
      <time class="muted" dateTime={new Date(time).toISOString()}>
        {formatTime(time)}
      </time>
      <strong>{node}</strong>
      <Badge tone={level === 'warning' ? 'warning' : 'neutral'}>
        {level === 'warning' && <span class="visually-hidden">Warning: </span>}
        {event}
      </Badge>
      <p>
        {message}
        {detail && <span class="muted">: {detail}</span>}
      </p>
    </li>
  );
}
