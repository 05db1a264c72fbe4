import { useState } from 'preact/hooks';
import { counted, formatBytes, formatCount } from '../../format.ts';
import { href } from '../../router.ts';
import { Button, Card } from '../../ui/index.ts';
import { Figures } from '../parts.tsx';
import type { Snapshot } from '../status.ts';
import { WorkList, workOf } from '../work.tsx';
import { NodeCard } from './node-card.tsx';
import { type NodeCommand, NodeDialog } from './node-dialog.tsx';
import { Picture } from './picture.tsx';
import { Regions } from './regions.tsx';

const WORK_SHOWN = 5;

export function Overview({ onChanged, ...snapshot }: Snapshot & { onChanged(): void }) {
  const { status } = snapshot;
  const { nodes, groups, totals } = status;
  const [asked, setAsked] = useState<NodeCommand>();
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
            value: `${up} of ${nodes.length}`,
            note: `in ${counted(new Set(nodes.map(({ zone }) => zone)).size, 'zone')}`,
            tone: up < nodes.length ? 'bad' : undefined,
          },
          {
            label: 'Groups with a leader',
            value: `${led} of ${groups.length}`,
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
      <ul class="node-cards" aria-label="Nodes">
        {nodes.map((node) => (
          <NodeCard key={node.name} node={node} status={status} onAsk={setAsked} />
        ))}
      </ul>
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
