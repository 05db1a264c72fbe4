import { counted, formatBytes } from '../format.ts';
import { countShards, type NodeStatus, type Snapshot, type TableStatus } from './status.ts';
import { formatSeconds, formatShare, paceText } from './words.ts';

export interface Work {
  readonly title: string;
  readonly detail: string;
  /** From 0 to 1, if the cluster can tell. */
  readonly done?: number | undefined;
}

const PHASES = {
  waiting: 'The export waits for the archive.',
  writing: 'The export writes its files.',
  reading: 'The import reads its files.',
  loading: 'The import loads the items.',
  indexing: 'The import fills the indexes.',
};

/** Everything that the cluster is doing and that will end. */
export function workOf({ status, changing }: Snapshot): readonly Work[] {
  const { backups = [], restores = [], transfers = [] } = status.backups ?? {};
  const { backfills = [] } = status;
  const filled = new Set([
    ...[...restores, ...transfers].map(({ table }) => table),
    ...backfills.map(({ table, index }) => `${table}/${index}`),
  ]);
  return [
    ...copyWork(`Changing to ${status.replicas} replicas`, status.resizing, 'group'),
    ...status.nodes.flatMap(copiesOf),
    ...backups.map(({ id, name, done, pace }) => ({
      title: `Taking the backup ${name}`,
      detail: `Its id is ${id}.${paceText(pace)}`,
      done,
    })),
    ...restores.map(({ table, done, pace }) => ({
      title: `Restoring ${table}`,
      detail:
        done < 1 ? `The items are being loaded.${paceText(pace)}` : 'The indexes are being filled.',
      done,
    })),
    ...transfers.map(({ kind, id, table, phase, counts, done, pace }) => ({
      title: `${kind === 'export' ? 'Exporting' : 'Importing'} ${table}`,
      detail: `${PHASES[phase]} It has ${counted(counts.items, 'item')} so far (${id}).${paceText(pace)}`,
      done: phase === 'waiting' || phase === 'indexing' ? undefined : done,
    })),
    ...backfills.map(({ table, index, done, pace }) => ({
      title: `Filling the index ${table}/${index}`,
      detail: `The items of the table are read and sorted.${paceText(pace)}`,
      done,
    })),
    ...changing.filter(({ name }) => !filled.has(name)).flatMap(changesOf),
  ];
}

function copiesOf({ name, drain, receiving }: NodeStatus): readonly Work[] {
  return [
    ...copyWork(`Draining ${name}`, drain, 'replica'),
    ...copyWork(`Copying replicas to ${name}`, receiving, 'replica'),
  ];
}

function copyWork(title: string, copy: NodeStatus['drain'], noun: string): readonly Work[] {
  if (!copy || copy.groups === 0) return [];
  const { groups, bytesLeft, bytesPerSecond, secondsLeft, withoutRoom } = copy;
  const pace =
    secondsLeft === null || bytesLeft === 0
      ? ''
      : `, about ${formatSeconds(secondsLeft)} at ${formatBytes(bytesPerSecond)}/s`;
  const obstacle = withoutRoom ? ' A disk has no room for some of them.' : '';
  const left = `${counted(groups, noun)} with ${formatBytes(bytesLeft)} left`;
  return [{ title, detail: `${left}${pace}.${obstacle}` }];
}

function changesOf(table: TableStatus): readonly Work[] {
  const { name, status, shards } = table;
  if (status === 'CREATING' || status === 'DELETING') {
    const kind = name.includes('/') ? 'index' : 'table';
    const title = `${status === 'CREATING' ? 'Creating' : 'Deleting'} the ${kind} ${name}`;
    return [{ title, detail: `It has ${counted(countShards(table), 'shard')}.` }];
  }
  return shards.flatMap(({ id, group, movingTo, progress, becomes, bytes }): Work[] => {
    const shard = `shard ${id} of ${name}`;
    if (movingTo !== 0) {
      const detail = `It has ${formatBytes(bytes)}, and goes from group ${group} to group ${movingTo}.`;
      return [{ title: `Moving ${shard}`, detail, done: progress ?? 0 }];
    }
    if (becomes === '') return [];
    const title = `${becomes === 'split' ? 'Splitting' : 'Merging'} ${shard}`;
    return [{ title, detail: `It has ${formatBytes(bytes)} in group ${group}.` }];
  });
}

export function WorkList({ work }: { work: readonly Work[] }) {
  return (
    <ul class="lines">
      {work.map(({ title, detail, done }, at) => (
        <li key={at} class="work">
          <div>
            <strong>{title}</strong>
            <p class="muted">{detail}</p>
          </div>
          {done === undefined ? (
            <span class="row muted">
              <span class="spinner" /> In progress
            </span>
          ) : (
            <span class="work-progress">
              <progress aria-label={title} value={done} max={1} />
              {formatShare(done)}
            </span>
          )}
        </li>
      ))}
    </ul>
  );
}
