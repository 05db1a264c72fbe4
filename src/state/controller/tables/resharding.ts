import {
  endsAfter,
  hashAfter,
  hashOfBound,
  isBound,
  isLongBound,
  rangeText,
} from '../../item/index.ts';
import { hasRule } from '../../rules/index.ts';
import { type Change, type ControllerState, DONE, refused } from '../change.ts';
import type { Command } from '../command.ts';
import { compareKeys } from '../sorted-lists.ts';
import type { ClusterMap, ShardRecord, Table } from '../types.ts';
import { findShard, reportedShards, startMove, successors } from './catalogue.ts';
import { withShards } from './shard-list.ts';
import { hasStream } from './streams.ts';

const HASHES = 1n << 64n;
const PARTICIPLES = { split: 'split', merge: 'merged', rollover: 'rolled over' };

/** Splits a shard. The two new shards get their ids now, so that their group and routers know them. */
export function splitShard(state: ControllerState, command: Command<'split-shard'>): Change {
  const { shard, at } = command;
  const { table, record } = findShard(state.map, shard) ?? {};
  if (!table || !record) return refused(`there is no shard ${shard}`);
  const reason = busyWith(table, record);
  if (reason !== undefined) return refused(reason);
  const { hashStart: start, hashEnd: end } = record;
  const middle = at ?? middleOf(start, end);
  if (!isBound(middle) || middle <= start || !endsAfter(record, middle)) {
    const problem =
      hashOfBound(start) === hashOfBound(end)
        ? 'it lies within one partition key, where it splits only by its size'
        : `${hashOfBound(middle)} divides nothing`;
    return refused(`shard ${shard} covers ${rangeText(record)}: ${problem}`);
  }
  if (isLongBound(middle) && !mayCutKeys(state.map, table))
    return refused(`the partition keys of ${table.spec.name} cannot span shards`);
  const { nextShard } = state;
  const into = [nextShard, nextShard + 1] as const;
  const next: ShardRecord = { ...record, becomes: { kind: 'split', at: middle, into } };
  return reshardingChange(table, [next], nextShard + into.length);
}

/** Whether the table may have long bounds. Transactions, retry tokens and backups know only the hash of an item, and an index has none of them. */
export function mayCutKeys({ level }: Pick<ClusterMap, 'level'>, { indexOf }: Table): boolean {
  return indexOf !== undefined && hasRule(level, 'divided-keys');
}

export function mergeShards(state: ControllerState, command: Command<'merge-shards'>): Change {
  const { table, record: lower } = findShard(state.map, command.shard) ?? {};
  const other = findShard(state.map, command.next);
  const upper = other?.table === table ? other?.record : undefined;
  if (!table || !lower || !upper) {
    return refused(`there are no shards ${command.shard} and ${command.next} of one table`);
  }
  const reason = busyWith(table, lower) ?? busyWith(table, upper);
  if (reason !== undefined) return refused(reason);
  if (hasStream(state.map, table)) {
    return refused(`the shards of table ${table.spec.name} are not merged while it has a stream`);
  }
  if (lower.hashEnd !== upper.hashStart) {
    return refused(`shard ${upper.id} does not begin where shard ${lower.id} ends`);
  }
  if (lower.group !== upper.group) {
    return refused(`shard ${lower.id} is on group ${lower.group}, ${upper.id} on ${upper.group}`);
  }
  const into = state.nextShard;
  const plan = ({ id }: ShardRecord) => ({ kind: 'merge', other: id, into }) as const;
  const next = [
    { ...lower, becomes: plan(upper) },
    { ...upper, becomes: plan(lower) },
  ];
  return reshardingChange(table, next, into + 1);
}

/** A split, merge or rollover is complete. The resulting shards may have to move. */
export function shardsReshaped(
  { map }: ControllerState,
  reports: readonly Command<'shard-reshaped'>[],
): Change {
  const { table, records } = reportedShards(
    map,
    reports,
    ({ epoch }, record) => record.becomes !== undefined && record.epoch === epoch,
  );
  if (!table) return DONE;
  const partners = records.flatMap(
    ({ becomes }) => (becomes?.kind === 'merge' && findShard(map, becomes.other)?.record) || [],
  );
  const done = [...new Set([...records, ...partners])].sort((a, b) =>
    compareKeys(a.hashStart, b.hashStart),
  );
  const next = withShards(table, successors(done).map(startMove), done);
  return { ...DONE, tables: [{ id: table.id, next }] };
}

function reshardingChange(table: Table, next: readonly ShardRecord[], nextShard: number): Change {
  return {
    ...DONE,
    head: { nextShard },
    tables: [{ id: table.id, next: withShards(table, next) }],
  };
}

/** Returns the reason why a shard cannot be split or merged now, or undefined if it can. It changes only one thing at a time (C2). */
function busyWith({ status, spec }: Table, record: ShardRecord): string | undefined {
  const { id, state, movingTo, becomes, home, group } = record;
  if (status === 'DELETING') return `table ${spec.name} of shard ${id} is being deleted`;
  if (state !== 'serving') return `shard ${id} is not served yet`;
  if (movingTo !== 0 || (home !== 0 && home !== group)) return `shard ${id} moves`;
  if (becomes) return `shard ${id} is being ${PARTICIPLES[becomes.kind]}`;
  return undefined;
}

function middleOf(start: string, end: string): string {
  const after = isLongBound(end) ? hashAfter(end) : end;
  const [from, to] = [
    BigInt(`0x${hashOfBound(start)}`),
    after === '' ? HASHES : BigInt(`0x${after}`),
  ];
  return ((from + to) / 2n).toString(16).padStart(16, '0');
}
