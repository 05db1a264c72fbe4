import { counted, formatBytes } from '../../format.ts';
import { Badge, Button, Icon, Progress } from '../../ui/index.ts';
import { groupsOn, type NodeStatus, type Status } from '../status.ts';
import { listed } from '../words.ts';
import type { NodeCommand } from './node-dialog.tsx';

const STATES = {
  up: ['good', 'Up'],
  down: ['bad', 'Down'],
  draining: ['warning', 'Draining'],
} as const;

export function NodeCard(props: {
  node: NodeStatus;
  status: Status;
  onAsk(command: NodeCommand): void;
}) {
  const { node, status, onAsk } = props;
  const { name, state, zone, http, diskFull, unfit, unreached = [], damage } = node;
  const engine = node.vitals?.engine;
  const held = groupsOn(status, name);
  const led = held.filter(({ leader }) => leader === name);
  const isDrained = node.drain !== undefined;
  const [tone, text] = STATES[state];
  // A node that is down is named on its own card.
  const cutOff = unreached.filter((other) =>
    status.nodes.some((one) => one.name === other && one.state !== 'down'),
  );
  const button = (kind: NodeCommand['kind'], label: string) => (
    <Button small label={`${label} ${name}`} onClick={() => onAsk({ kind, node: name })}>
      {label}
    </Button>
  );
  return (
    <li class={`card node-card ${state}`}>
      <div class="row spread">
        <div class="row">
          <Icon name="server" size={18} />
          <h2>{name}</h2>
          <Badge tone={tone} dot>
            {state === 'draining' && held.length === 0 ? 'Drained' : text}
          </Badge>
        </div>
        <div class="row">
          {isDrained && button('undrain-node', 'Undrain')}
          {isDrained && held.length === 0 && button('remove-node', 'Remove')}
          {!isDrained && status.nodes.length > 1 && button('drain-node', 'Drain')}
        </div>
      </div>
      <dl class="node-facts">
        <dt>Address</dt>
        <dd class="mono">{http}</dd>
        {node.host !== undefined && (
          <>
            <dt>Host</dt>
            <dd>{node.host}</dd>
          </>
        )}
        <dt>Zone</dt>
        <dd>{zone}</dd>
        <dt>Holds</dt>
        <dd>
          {counted(held.length, 'replica')}, leads {led.length}
        </dd>
        <dt>Disk</dt>
        <dd>
          <Disk node={node} />
        </dd>
        {engine && (
          <>
            <dt>Data</dt>
            <dd>
              {formatBytes(engine.usedBytes)} used, {formatBytes(engine.reusableBytes)} reusable
            </dd>
          </>
        )}
      </dl>
      {unfit?.isLasting && unfit.kind !== 'full' && (
        <p>
          <Badge tone={unfit.isSick ? 'bad' : 'warning'}>Unfit to lead</Badge> because{' '}
          {unfit.reason}
        </p>
      )}
      {(diskFull || cutOff.length > 0 || damage.length > 0) && (
        <div class="row">
          {diskFull && <Badge tone="bad">Disk full</Badge>}
          {cutOff.length > 0 && <Badge tone="warning">Cannot reach {listed(cutOff)}</Badge>}
          {damage.length > 0 && <Badge tone="warning">Has found damage</Badge>}
        </div>
      )}
    </li>
  );
}

function Disk({ node: { name, vitals } }: { node: NodeStatus }) {
  const disk = vitals?.disk;
  if (!disk) return <>{vitals ? 'None, in memory' : 'Unknown'}</>;
  return (
    <span class="node-disk">
      {formatBytes(disk.freeBytes)} free
      <Progress label={`Used disk space of ${name}`} value={1 - disk.freeBytes / disk.sizeBytes} />
    </span>
  );
}
