import type { ClusterStatus } from '../../cluster/node/index.ts';
import { styled } from './print.ts';

type ShardStatus = ClusterStatus['tables'][number]['shards'][number];

const BAR_CHARACTERS = 10;

/** The columns that all tables of shards have. `shardCells` returns the cells of a shard. */
export const SHARD_HEAD = ['from hash', 'to hash', 'group', 'state', 'items', 'bytes', 'per s'];

export function shardCells(shard: ShardStatus): string[] {
  const { hashStart, hashEnd, state, items, bytes, perSecond } = shard;
  const shownState = styled(state === 'serving' ? 'green' : 'red', state);
  const numbers = [`${items}`, `${bytes}`, perSecond.toFixed(0)];
  // A plus marks a bound among the entries of the partition key with that hash.
  const from = shard.startsInKey ? `${hashStart}+` : hashStart;
  const to = shard.endsInKey ? `${hashEnd}+` : hashEnd;
  return [from, to || 'end', groupCell(shard), shownState, ...numbers];
}

/** The group of a shard, and what is in progress with it. For a move, a bar shows how much of the shard has arrived. */
function groupCell({ group, movingTo, becomes, progress }: ShardStatus): string {
  if (movingTo !== 0) return `${group} -> group ${movingTo} ${bar(progress ?? 0)}`;
  if (becomes === '') return `${group}`;
  return `${group}, ${becomes === 'split' ? 'splits' : 'merges'}`;
}

/** `part` is a number from 0 to 1. */
function bar(part: number): string {
  const full = Math.floor(part * BAR_CHARACTERS);
  const percent = Math.floor(100 * part);
  return `[${'#'.repeat(full)}${'-'.repeat(BAR_CHARACTERS - full)}] ${percent} %`;
}
