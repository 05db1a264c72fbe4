import { drainObstacle } from '../../../../src/cluster/node/portable.ts';
import { counted } from '../../format.ts';
import { ConfirmDialog, Notice, toast } from '../../ui/index.ts';
import { groupsOn, type Status, sendCommand } from '../status.ts';
import { listed } from '../words.ts';

export interface NodeCommand {
  readonly kind: 'drain-node' | 'undrain-node' | 'remove-node';
  readonly node: string;
}

export function NodeDialog(props: {
  command: NodeCommand;
  status: Status;
  onDone(): void;
  onClose(): void;
}) {
  const { command, status, onDone, onClose } = props;
  const { kind, node } = command;
  const shared = (verb: string, outcome: string) => ({
    title: `${verb} ${node}?`,
    action: `${verb} node`,
    onClose,
    async onConfirm() {
      // The name of a host's first node would stand for all nodes of that host.
      const isFirst = status.nodes.some(({ host }) => host === node);
      await sendCommand({ kind, node: isFirst ? `${node}.1` : node });
      toast(`${node} ${outcome}`);
      onDone();
    },
  });
  if (kind === 'undrain-node') {
    return (
      <ConfirmDialog {...shared('Undrain', 'gets replicas again')}>
        <p>
          {node} keeps the replicas that it still has, and gets its share of the others again. They
          are copied in the background while the cluster serves requests.
        </p>
      </ConfirmDialog>
    );
  }
  if (kind === 'remove-node') {
    return (
      <ConfirmDialog {...shared('Remove', 'is removed')} danger typeToConfirm={node}>
        <p>
          {node} leaves the cluster for good. Its process exits and refuses to start with its old
          data directory, so stop its supervisor, too. It holds no replicas, and no data is lost.
        </p>
      </ConfirmDialog>
    );
  }
  const others = status.nodes.filter(({ name, drain }) => name !== node && !drain);
  const running = others.filter(({ state }) => state !== 'down');
  const down = others.filter(({ state }) => state === 'down').map(({ name }) => name);
  const copies = new Set(running.map(({ name, host }) => host ?? name)).size;
  const obstacle = drainObstacle(status, [node]);
  const { replicas = 3 } = status;
  const isFragile = copies < replicas;
  return (
    <ConfirmDialog
      {...shared('Drain', 'is being drained')}
      danger={isFragile || obstacle !== undefined}
      disabled={others.length === 0}
    >
      <p>
        {node} gives up its {counted(groupsOn(status, node).length, 'replica')}
        {running.length > 0 && `, and the data stays on ${listed(running.map(({ name }) => name))}`}
        . Copies are made in the background while the cluster serves requests. Afterwards you can
        remove the node, or undrain it.
      </p>
      {others.length === 0 && <Notice tone="bad" title="No other node could take its data" />}
      {obstacle !== undefined && (
        <Notice tone="bad" title={`Do not stop ${node}`}>
          The drain cannot end at present: {obstacle}.
        </Notice>
      )}
      {isFragile && others.length > 0 && (
        <Notice
          tone="warning"
          title={`Only ${counted(copies, 'copy', 'copies')} of each item will be left`}
        >
          The failure of {copies < 3 ? 'one more node' : 'two more nodes'} would then stop the
          cluster. {down.length > 0 ? `Bring back ${listed(down)}, or add` : 'Add'} a node first to
          keep {replicas > 3 ? 'five' : 'three'} copies.
        </Notice>
      )}
    </ConfirmDialog>
  );
}
