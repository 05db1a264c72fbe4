import { toLatin1 } from '../../base/bytes/index.ts';
import { fromMs } from '../../base/ports/index.ts';
import type { DataReplica } from '../../cluster/node/index.ts';
import { CONTROLLER_GROUP, type GroupId, recordWith } from '../../state/controller/index.ts';
import {
  consumerOf,
  dueEntries,
  dueSeconds,
  feedIdOf,
  type Query,
  type Segment,
} from '../../state/store/index.ts';
import { unlessDamaged } from '../invariants/inspect.ts';
import type { World } from '../world.ts';

/** Background work that was pending at one moment. Work that comes later is not part of it. */
export interface PendingWork {
  readonly what: string;
  isDone(): boolean;
}

/** Pending work within one group. It is judged on the replica that leads the group then. */
interface GroupWork {
  readonly what: string;
  isDone(leader: DataReplica): boolean;
}

/** The number of expired items that are watched for each table and group, oldest first. */
const EXPIRED_MAX = 100;

/** For each feature, a function that lists its pending work. It reads the replicated state, and not the cursors of the jobs. */
export const PENDING_WORK = {
  indexes: (world) =>
    inGroups(world, (held) =>
      Array.from(held.machine.outbox.tables(), (table) => {
        const ids = read(held, ({ outbox }, state) =>
          Array.from(outbox.changesOf(table, 0, state), ({ id }) => id),
        );
        return {
          what: `a change of table ${table} has not reached its indexes`,
          isDone: ({ replica }) => ids.every((id) => !replica.state.get(id)),
        };
      }),
    ),

  expiry: (world) =>
    inGroups(world, (held) =>
      Array.from(held.machine.expiry.schedules(), ({ id, table }) => {
        const { first, last } = dueSeconds(world.time.wall + world.wallErrorMs);
        const due = dueEntries({
          id,
          from: { second: first },
          last,
          entriesMax: EXPIRED_MAX,
          bytesMax: Number.POSITIVE_INFINITY,
        });
        const dueIn = (leader: DataReplica) =>
          read(leader, due).entries.map(({ second, key }) => `${second} ${toLatin1(key)}`);
        const expired = new Set(dueIn(held));
        return {
          what: `an expired item of table ${table} is not deleted`,
          isDone: (leader) => !dueIn(leader).some((entry) => expired.has(entry)),
        };
      }),
    ),

  /** Records are written with their items, so that only changes of status and trimming happen in the background. */
  streams: (world) => [
    ...(world.map?.streams ?? [])
      .filter(({ status }) => status === 'ENABLING' || status === 'DISABLING')
      .map(({ id, status }) => ({
        what: `stream ${id} is ${status}`,
        isDone: () => recordWith(world.map?.streams ?? [], id)?.status !== status,
      })),
    ...inGroups(world, (held) => {
      const kept = segmentsIn(held).filter(({ bytes }) => bytes > 0);
      return [
        {
          what: 'a journal above its budget is not trimmed',
          isDone: (leader) =>
            leader.machine.journal.bytes <= world.thresholds.journalBytes ||
            kept.some((segment) => sameIn(leader, segment)?.trimmed !== segment.trimmed),
        },
      ];
    }),
  ],

  archives: (world) => {
    const now = world.time.wall + world.wallErrorMs;
    const reports = () => world.leader(CONTROLLER_GROUP)?.node?.monitor.backups.archives ?? [];
    return [
      ...unacknowledgedRecords(
        world,
        'the backup store',
        (one) => consumerOf(one).kind === 'archive',
      ),
      ...(world.map?.tables ?? []).map(({ id, spec: { name } }) => ({
        what: `the archive of table ${name} is not complete up to ${now}`,
        isDone: () =>
          !recordWith(world.map?.tables ?? [], id)?.archive ||
          reports().some(({ table, completeAt }) => table === name && completeAt >= now),
      })),
    ];
  },

  regions: (world) => {
    const now = world.time.wall + world.wallErrorMs;
    const peers = () =>
      (world.map?.tables ?? []).flatMap(({ replication }) => replication?.peers ?? []);
    return [
      ...unacknowledgedRecords(world, 'another region', (one) => feedIdOf(one) !== undefined),
      // This includes the changes that a copy has to bring, because a journal has lost them.
      ...peers().map(({ feed, region }) => ({
        what: `the changes of ${region} up to ${now} are not known to have arrived`,
        isDone: () => peers().every((peer) => peer.feed !== feed || peer.delivered >= fromMs(now)),
      })),
    ];
  },
} as const satisfies Readonly<Record<string, (world: World) => readonly PendingWork[]>>;

/** The records of the chosen segments that their consumer has yet to acknowledge. */
function unacknowledgedRecords(
  world: World,
  consumer: string,
  isChosen: (segment: Segment) => boolean,
): PendingWork[] {
  return inGroups(world, (held) =>
    segmentsIn(held)
      .filter(isChosen)
      .map((segment) => ({
        what: `record ${segment.last} of shard ${segment.shard} has not reached ${consumer}`,
        isDone: (leader) => (sameIn(leader, segment)?.acknowledged ?? segment.last) >= segment.last,
      })),
  );
}

function inGroups(
  world: World,
  list: (leader: DataReplica) => readonly GroupWork[],
): PendingWork[] {
  return (world.map?.groups ?? []).flatMap(({ id }) => {
    const isRemoved = () => !world.map?.groups.some((group) => group.id === id);
    return (onLeader(world, id, list) ?? []).map((work) => ({
      what: `group ${id}: ${work.what}`,
      isDone: () => onLeader(world, id, (leader) => work.isDone(leader)) ?? isRemoved(),
    }));
  });
}

function onLeader<T>(world: World, group: GroupId, use: (leader: DataReplica) => T): T | undefined {
  const held = world.leader(group)?.node?.replicas.data(group);
  return held?.replica.isCurrent ? unlessDamaged(() => use(held)) : undefined;
}

function read<Result>({ machine, replica }: DataReplica, query: Query<Result>): Result {
  return machine.query(query, replica.state);
}

/** Returns copies, since segments change in place. */
function segmentsIn({ machine }: DataReplica): Segment[] {
  return Array.from(machine.journal.segments(), (segment) => ({ ...segment }));
}

function sameIn(
  { machine }: DataReplica,
  { stream, shard, epoch }: Segment,
): Readonly<Segment> | undefined {
  return [...machine.journal.segments()].find(
    (one) => one.stream === stream && one.shard === shard && one.epoch === epoch,
  );
}
