import { useState } from 'preact/hooks';
import { counted, formatBytes, formatCount } from '../../format.ts';
import { href, useRoute } from '../../router.ts';
import { Button, Card } from '../../ui/index.ts';
import { hostsOf } from '../hosts.ts';
import { Figures } from '../parts.tsx';
import { isLarge, type Snapshot } from '../status.ts';
import { WorkList, workOf } from '../work.tsx';
import { NodeCard } from './node-card.tsx';
import { type NodeCommand, NodeDialog } from './node-dialog.tsx';
import { Picture } from './picture.tsx';
import { Places } from './places.tsx';
import { Regions } from './regions.tsx';

const WORK_SHOWN = 5;

export function Overview({ onChanged, ...snapshot }: Snapshot & { onChanged(): void }) {
  const { status } = snapshot;
  const { nodes, groups, totals } = status;
  const [asked, setAsked] = useState<NodeCommand>();
  const host = useRoute().query.get('host') ?? '';
  const ofHost = isLarge(status) ? hostsOf(nodes).get(host) : undefined;
  const carded = isLarge(status) ? ofHost : nodes;
  const up = nodes.filter(({ state }) => state !== 'down').length;
  const led = groups.filter(({ leader }) => leader !== '').length;
  const work = workOf(snapshot);
  const isCounted = led === groups.length;
  return (
    <>
      <Figures
        figures={[
          {
            label: 'Nodes up',
            value: `${formatCount(up)} of ${formatCount(nodes.length)}`,
            note: `in ${counted(new Set(nodes.map(({ zone }) => zone)).size, 'zone')}`,
            tone: up < nodes.length ? 'bad' : undefined,
          },
          {
            label: 'Groups with a leader',
            value: `${formatCount(led)} of ${formatCount(groups.length)}`,
            note: 'including the controller',
            tone: isCounted ? undefined : 'bad',
          },
          {
            label: 'Shards',
            value: formatCount(totals.shards),
            note: `of ${counted(totals.tables, 'table or index', 'tables and indexes')}`,
          },
          {
            label: 'Data',
            value: isCounted ? formatBytes(totals.bytes) : 'Unknown',
            note: isCounted
              ? `in ${counted(totals.items, 'item')}`
              : 'until all groups have leaders',
          },
        ]}
      />
      {ofHost && (
        <div class="row spread">
          <h2>Host {host}</h2>
          <Button small href={href(['cluster'])}>
            All hosts
          </Button>
        </div>
      )}
      {carded ? (
        <ul class="node-cards" aria-label="Nodes">
          {carded.map((node) => (
            <NodeCard key={node.name} node={node} status={status} onAsk={setAsked} />
          ))}
        </ul>
      ) : (
        <Places status={status} />
      )}
      <Picture status={status} />
      <Regions status={status} />
      {work.length > 0 && (
        <Card
          title="In progress"
          actions={
            <Button small href={href(['cluster', 'jobs'])}>
              All jobs
            </Button>
          }
          flush
        >
          <WorkList work={work.slice(0, WORK_SHOWN)} />
        </Card>
      )}
      {asked && (
        <NodeDialog
          command={asked}
          status={status}
          onDone={onChanged}
          onClose={() => setAsked(undefined)}
        />
      )}
    </>
  );
}
