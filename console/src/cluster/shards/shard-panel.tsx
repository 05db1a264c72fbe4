import { useState } from 'preact/hooks';
import { counted, formatBytes, formatCount } from '../../format.ts';
import { Button, ConfirmDialog, Facts, SelectField, toast } from '../../ui/index.ts';
import {
  isBusy,
  leaderOf,
  type Shard,
  type Status,
  sendCommand,
  type TableStatus,
} from '../status.ts';
import { formatRate, formatShare, listed } from '../words.ts';

const HASHES = 2 ** 64;

interface Chosen {
  readonly table: TableStatus;
  readonly shard: Shard;
  readonly status: Status;
  onChanged(): void;
}

/** The part of all hashes that the shard has. */
export function shareOf({ hashStart, hashEnd }: Pick<Shard, 'hashStart' | 'hashEnd'>): number {
  const end = hashEnd === '' ? HASHES : Number.parseInt(hashEnd, 16);
  return (end - Number.parseInt(hashStart, 16)) / HASHES;
}

function isWithinKey({ hashStart, hashEnd }: Shard): boolean {
  return hashStart === hashEnd;
}

function shareText(shard: Shard): string {
  if (isWithinKey(shard)) return 'A part of one partition key';
  // Numbers are too coarse for the range of a single hash.
  return shareOf(shard) > 0 ? `1 in ${formatCount(1 / shareOf(shard))}` : 'Next to none';
}

export function ShardPanel(props: Chosen) {
  const { shard, status } = props;
  const [asked, setAsked] = useState<'move' | 'split'>();
  const leader = leaderOf(status, shard);
  const isFixed = isBusy(shard) || leader === '';
  const close = () => setAsked(undefined);
  return (
    <div class="shard-panel">
      <div class="row spread">
        <h3>Shard {shard.id}</h3>
        <div class="row">
          <Button
            small
            disabled={isFixed || targetsOf(props).length === 0}
            onClick={() => setAsked('move')}
          >
            Move
          </Button>
          <Button small disabled={isFixed || isWithinKey(shard)} onClick={() => setAsked('split')}>
            Split
          </Button>
        </div>
      </div>
      <Facts
        facts={[
          ['State', stateOf(shard)],
          ['Group', `${shard.group}, ${leader ? `led by ${leader}` : 'without a leader'}`],
          ['Load', leader ? formatRate(shard.perSecond) : 'Unknown'],
          [
            'Size',
            leader ? `${formatBytes(shard.bytes)} in ${counted(shard.items, 'item')}` : 'Unknown',
          ],
          [
            'First hash',
            <span key="hash" class="mono">
              {shard.hashStart}
            </span>,
          ],
          ['Share of the hashes', shareText(shard)],
        ]}
      />
      {asked === 'move' && <MoveDialog {...props} onClose={close} />}
      {asked === 'split' && <SplitDialog {...props} onClose={close} />}
    </div>
  );
}

function stateOf({ state, movingTo, progress, becomes }: Shard): string {
  if (movingTo !== 0) return `Moving to group ${movingTo}, ${formatShare(progress ?? 0)}`;
  if (becomes !== '') return becomes === 'split' ? 'Splitting' : 'Merging';
  return state.replace(/^./, (first) => first.toUpperCase());
}

function targetsOf({ status, shard }: Chosen) {
  return status.groups.filter(({ id, joined }) => joined && id !== shard.group);
}

function MoveDialog(props: Chosen & { onClose(): void }) {
  const { table, shard, onChanged, onClose } = props;
  const targets = targetsOf(props);
  const [to, setTo] = useState(String(targets[0]?.id));
  const move = async () => {
    await sendCommand({ kind: 'move-shard', shard: shard.id, to: Number(to) });
    toast(`Shard ${shard.id} is moving to group ${to}`);
    onChanged();
  };
  return (
    <ConfirmDialog
      title={`Move shard ${shard.id} of ${table.name}?`}
      action="Move shard"
      onConfirm={move}
      onClose={onClose}
    >
      <SelectField
        label="To"
        value={to}
        options={targets.map(({ id, voters }) => [
          String(id),
          `Group ${id}, on ${listed(voters.toSorted())}`,
        ])}
        onChange={setTo}
      />
      <p>
        The cluster copies {counted(shard.items, 'item')} with {formatBytes(shard.bytes)} from group{' '}
        {shard.group} to group {to}, and serves the shard meanwhile. Writes that come faster than
        the copy are throttled.
      </p>
      <p class="muted">
        The shard may move again by itself when the load is uneven, or when groups join or leave.
      </p>
    </ConfirmDialog>
  );
}

function SplitDialog({ table, shard, onChanged, onClose }: Chosen & { onClose(): void }) {
  const split = async () => {
    await sendCommand({ kind: 'split-shard', shard: shard.id });
    toast(`Shard ${shard.id} is being split`);
    onChanged();
  };
  return (
    <ConfirmDialog
      title={`Split shard ${shard.id} of ${table.name}?`}
      action="Split shard"
      onConfirm={split}
      onClose={onClose}
    >
      <p>
        The shard becomes two, each with half of its hashes, and is served meanwhile. Both stay in
        group {shard.group} until one of them moves.
      </p>
      <p class="muted">
        A split does not help a single hot key, since the items of one partition key stay together.
        The cluster merges the two again if they are small and idle for an hour.
      </p>
    </ConfirmDialog>
  );
}
