import { derived } from '../../../base/collections/index.ts';
import { olderThan } from '../../../base/ports/index.ts';
import {
  CONTROLLER_GROUP,
  findShard,
  type GroupId,
  hasExpiredSegments,
  hasLag,
  isStreamEnabled,
  isUnsettled,
  recordWith,
  type ShardId,
  type Stream,
} from '../../../state/controller/index.ts';
import { JobBase } from '../job-base.ts';
import type { LedGroup } from '../local-node.ts';
import { ShardSteps, TASKS_PER_TABLE } from '../shards/shard-steps.ts';
import { FutureDates } from './future-dates.ts';

/** The number of times per retention period that the controller's leader checks for expired segments. */
const POLLS_PER_RETENTION = 1_440;

/**
 * Tells the controller when the shards of this node's groups have begun to write to a stream that is being enabled, and when they have
 * stopped writing to one that is being disabled (Y4). On the controller's leader, it also has closed segments removed from the map when
 * their records have expired, and has jumps of the clocks recorded there (Y8).
 */
export class StreamReconciler extends JobBase {
  readonly #steps = new ShardSteps(this.context);
  readonly #ahead = new FutureDates(this.context.clock, this.context.thresholds.journalMs);
  #known: readonly Stream[] = [];
  #changing: readonly Stream[] = [];
  #expiresAt = 0;

  run(): void {
    const { streams, tables } = this.node.map;
    if (!streams) return;
    if (streams !== this.#known) {
      this.#known = streams;
      this.#changing = streams.filter(
        ({ status }) => status === 'ENABLING' || status === 'DISABLING',
      );
    }
    for (const stream of this.#changing) {
      if (recordWith(tables, stream.table)?.status !== 'ACTIVE') continue;
      for (const { id } of this.node.led()) {
        if (!unsettledOf(stream).has(id)) continue;
        this.context.runner.begin(`${stream.id} ${id} ${stream.status}`, () =>
          this.#settle(stream.id, id),
        );
      }
    }
    if (!this.node.leadsController) return;
    this.#expire(streams);
    this.#recordLag();
  }

  /** This does not wait until the jump is followed, since a node that restarts follows it without noticing it. */
  #recordLag(): void {
    const { map, clusterClock } = this.node;
    const { lag } = clusterClock;
    if (lag && !hasLag(map.clockLags, lag))
      this.context.runner.begin('lag', () =>
        this.context.controller.command({ kind: 'record-clock-lag', lag }),
      );
  }

  async #settle(id: number, groupId: GroupId): Promise<void> {
    const { map } = this.node;
    const stream = recordWith(map.streams ?? [], id);
    const table = recordWith(map.tables, stream?.table);
    const group = this.led(groupId);
    if (!stream || !group || table?.status !== 'ACTIVE') return;
    // The successors of a shard that splits or merges are configured instead.
    const due = [...(unsettledOf(stream).get(groupId) ?? [])]
      .flatMap((shard) => findShard(map, shard)?.record ?? [])
      .filter((one) => one.group === groupId && one.state === 'serving' && !one.becomes)
      .map(({ id: shard, epoch }) => ({ shard, epoch }));
    for (let at = 0; at < due.length; at += TASKS_PER_TABLE) {
      const some = due.slice(at, at + TASKS_PER_TABLE);
      await Promise.all(some.map((one) => this.#steps.configure(group, table, one, map.number)));
    }
    const shards = due.filter(({ shard, epoch }) => isSettled(group, stream, shard, epoch));
    if (shards.length === 0) return;
    const time = this.node.clusterClock.now();
    await this.context.controller.command({
      kind: 'segments-settled',
      stream: id,
      isOn: isStreamEnabled(stream),
      shards,
      time,
    });
  }

  behind(): readonly GroupId[] {
    if (!this.node.leadsController) return [];
    this.#expiresAt = 0;
    return this.#expire(this.node.map.streams ?? []) ? [CONTROLLER_GROUP] : [];
  }

  /** Returns whether some segments are due. */
  #expire(streams: readonly Stream[]): boolean {
    const { clock, thresholds, client } = this.context;
    const now = this.node.clusterClock.confirmed();
    if (now === undefined || clock.monotonic() < this.#expiresAt) return false;
    this.#expiresAt = clock.monotonic() + thresholds.journalMs / POLLS_PER_RETENTION;
    const before = olderThan(thresholds.journalMs, now, client.tests());
    const ends = streams.flatMap(({ segments }) =>
      segments.flatMap(({ closedAt }) => closedAt ?? []),
    );
    const old = this.#ahead.outlived(ends, now);
    const misdated = old.length > 0 ? old : undefined;
    if (!streams.some((stream) => hasExpiredSegments(stream, before, misdated))) return false;
    this.context.runner.begin('expire', () =>
      this.context.controller.command({ kind: 'expire-segments', before, misdated }),
    );
    return true;
  }
}

/** A shard that is fenced may have passed its older settings on to its next group. */
function isSettled(group: LedGroup, stream: Stream, id: number, epoch: number): boolean {
  const shard = group.shard(id);
  if (shard?.epoch !== epoch || shard.state !== 'serving') return false;
  return (shard.settings.stream?.id === stream.id) === isStreamEnabled(stream);
}

/** The shards for which the status of a stream waits, by their groups. */
const unsettledOf = derived((stream: Stream): ReadonlyMap<GroupId, ReadonlySet<ShardId>> => {
  const groups = new Map<GroupId, Set<ShardId>>();
  for (const segment of stream.segments) {
    if (!isUnsettled(stream, segment)) continue;
    groups.getOrInsert(segment.group, new Set()).add(segment.shard);
  }
  return groups;
});
