import { useEffect } from 'preact/hooks';
import { derived } from '../../../src/base/collections/index.ts';
import type { ClusterStatus } from '../../../src/cluster/node/index.ts';
import { groupsByNode, isBusy, isLarge } from '../../../src/cluster/node/portable.ts';
import { admin } from '../api/index.ts';
import type { Loaded } from '../ui/index.ts';
import { usePoll } from './poll.ts';

export { isBusy, isLarge };

export type Status = ClusterStatus;
export type NodeStatus = Status['nodes'][number];
export type Group = Status['groups'][number];
export type TableStatus = Status['tables'][number];
export type Shard = TableStatus['shards'][number];

/** A status has at most this many tables, so that thousands of them cost no more than a few. */
export const PAGE_TABLES = 50;

/** The status of a large cluster has megabytes, so that it is fetched less often by this factor. */
const LARGE_SLOWDOWN = 5;

export interface Snapshot {
  /** The query that has chosen the tables. */
  readonly query: string;
  readonly status: Status;
  /** The tables whose shards or indexes change, whether or not the query has chosen them. */
  readonly changing: readonly TableStatus[];
}

/** Follows the status. When the query changes, the last snapshot stays until the next one is there. */
export function useStatus(query: string, refreshMs: number): Loaded<Snapshot> {
  const loaded = usePoll<Snapshot>(
    (signal) => snapshotOf(query, signal),
    (last) => (last && isLarge(last.status) ? LARGE_SLOWDOWN : 1) * refreshMs,
  );
  const isOutdated = loaded.data !== undefined && loaded.data.query !== query;
  useEffect(() => {
    if (isOutdated) loaded.reload();
  }, [isOutdated, query]);
  return loaded;
}

async function snapshotOf(query: string, signal: AbortSignal): Promise<Snapshot> {
  const get = (search: string) =>
    admin<Status>('GET', `/_flotilla/status?${search}&brief=true`, undefined, { signal });
  const status = await get(query);
  const { tables, totals } = status;
  const mayLackSome = totals.changing > 0 && tables.length < totals.tables;
  const all = mayLackSome ? (await get(`changing=true&limit=${PAGE_TABLES}`)).tables : tables;
  return { query, status, changing: all.filter(isChanging) };
}

function isChanging({ status, shards }: TableStatus): boolean {
  return status !== 'ACTIVE' || shards.some(isBusy);
}

export function countShards({ shards, ranges }: TableStatus): number {
  return ranges?.reduce((sum, range) => sum + range.shards, 0) ?? shards.length;
}

const leadersOf = derived(
  (groups: Status['groups']) => new Map(groups.map(({ id, leader }) => [id, leader])),
);

/** The group's leader, or empty. Only a leader reports the sizes and loads of shards. */
export function leaderOf({ groups }: Status, { group }: Shard): string {
  return leadersOf(groups).get(group) ?? '';
}

export function sendCommand(command: object): Promise<unknown> {
  return admin('POST', '/_flotilla/commands', command);
}

export function groupsOn({ groups }: Status, node: string): readonly Group[] {
  return groupsByNode(groups).get(node) ?? [];
}
