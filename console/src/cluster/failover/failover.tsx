import type { DevCommand, DevState, NodeAction } from '../../../../src/server/http/portable.ts';
import { admin } from '../../api/index.ts';
import { Badge, Button, ErrorNotice, Icon, useAction } from '../../ui/index.ts';
import { Outage } from '../health.tsx';
import { Picture } from '../overview/picture.tsx';
import { Awaited, RefreshError } from '../parts.tsx';
import { usePoll } from '../poll.ts';
import type { Status } from '../status.ts';
import { groupNames } from '../words.ts';
import { Load } from './load.tsx';

const PATH = '/_flotilla/dev';
/** No node has a part in these requests. */
const REFRESH_MS = 500;

const STATES = {
  running: ['good', 'Running'],
  starting: ['info', 'Starting'],
  paused: ['warning', 'Paused'],
  killed: ['bad', 'Killed'],
} as const;

/** `status` is undefined while no node gives one. The buttons work nevertheless. */
export function Failover({ status }: { status: Status | undefined }) {
  const loaded = usePoll(
    (signal) => admin<DevState>('GET', PATH, undefined, { signal }),
    REFRESH_MS,
  );
  const send = (command: DevCommand) => admin('POST', PATH, command).finally(loaded.reload);
  return (
    <Awaited value={loaded} right="flotilla:ChangeCluster">
      {(state) => (
        <>
          <RefreshError value={loaded} />
          <p class="muted failover-lead">
            Start the sample load, then kill or pause a node. The other nodes take over its groups,
            and a check reads back every write that was acknowledged.{' '}
            {state.isInMemory
              ? 'These nodes share one process, so a pause cuts a node off from the others, and a kill also stops it.'
              : 'A kill is a real SIGKILL, and a pause freezes the process.'}
          </p>
          <ul class="node-cards" aria-label="Nodes">
            {state.nodes.map((node) => (
              <NodeButtons key={node.name} node={node} status={status} send={send} />
            ))}
          </ul>
          <div class="failover">
            <Load state={state} send={send} />
            {status && status.configNumber > 0 && (
              <div class="stack">
                <Picture status={status} />
                <Outage status={status} />
              </div>
            )}
          </div>
        </>
      )}
    </Awaited>
  );
}

function NodeButtons(props: {
  node: DevState['nodes'][number];
  status: Status | undefined;
  send(command: DevCommand): Promise<unknown>;
}) {
  const { name, state } = props.node;
  const action = useAction((kind: NodeAction) => props.send({ kind, node: name }));
  const led =
    props.status?.groups.filter(({ leader }) => leader === name).map(({ id }) => id) ?? [];
  const [tone, text] = STATES[state];
  const isPaused = state === 'paused';
  return (
    <li class={`card node-card${state === 'killed' ? ' down' : ''}`}>
      <div class="row">
        <Icon name="server" size={18} />
        <h2>{name}</h2>
        <Badge tone={tone} dot>
          {text}
        </Badge>
      </div>
      <p class="muted truncate">
        Leads {led.length > 0 && state === 'running' ? groupNames(led).toLowerCase() : 'no group'}
      </p>
      <div class="row">
        <Button
          small
          icon="power"
          label={`Kill ${name}`}
          disabled={state === 'killed'}
          onClick={() => action.run('kill-node')}
        >
          Kill
        </Button>
        <Button
          small
          variant={isPaused ? 'primary' : 'default'}
          icon={isPaused ? 'play' : 'pause'}
          label={`${isPaused ? 'Resume' : 'Pause'} ${name}`}
          disabled={state !== 'running' && !isPaused}
          onClick={() => action.run(isPaused ? 'resume-node' : 'pause-node')}
        >
          {isPaused ? 'Resume' : 'Pause'}
        </Button>
        <Button
          small
          variant={state === 'killed' ? 'primary' : 'default'}
          icon="refresh"
          label={`Restart ${name}`}
          disabled={isPaused}
          busy={state === 'starting'}
          onClick={() => action.run('restart-node')}
        >
          Restart
        </Button>
      </div>
      <ErrorNotice error={action.error} />
    </li>
  );
}
