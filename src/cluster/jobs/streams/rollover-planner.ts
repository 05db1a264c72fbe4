import { olderThan } from '../../../base/ports/index.ts';
import {
  CLOSED_SEGMENTS_MAX,
  type ClusterMap,
  CONTROLLER_GROUP,
  type GroupId,
  hasTooManySegments,
  isShardAtRest,
  type RollingShard,
  recordWith,
  replicaNodesOf,
  rollingShards,
} from '../../../state/controller/index.ts';
import { JobBase } from '../job-base.ts';
import { FutureDates } from './future-dates.ts';

/**
 * The number of rollovers that begin at each reconciliation. At this rate, a
 * period of four hours has room for several times as many rollovers as the map keeps segments.
 */
const STEP_SHARDS = 16;

/** Has the shards of tagged tables roll over when their segments are old enough, the oldest first (Y9). The controller's leader decides. */
export class RolloverPlanner extends JobBase {
  readonly #ahead = new FutureDates(this.context.clock, this.context.thresholds.rolloverMs);
  #known: { readonly map: ClusterMap; readonly shards: readonly RollingShard[] } | undefined;
  #hasWarned = false;

  run(changed?: unknown): void {
    if (!changed) this.#plan();
  }

  behind(): readonly GroupId[] {
    return this.#plan() ? [CONTROLLER_GROUP] : [];
  }

  /** Returns whether segments that are due are about to end. */
  #plan(): boolean {
    // Every node that could lead the controller watches the dates, so that a new leader does not begin to count again.
    const due = this.#due();
    if (due.length === 0 || !this.node.leadsController || this.#mustWait()) return false;
    const shards = due
      .filter(({ record }) => isShardAtRest(record))
      .slice(0, STEP_SHARDS)
      .map(({ record: { id, epoch } }) => ({ shard: id, epoch }));
    if (shards.length > 0)
      this.context.runner.begin('plan', () =>
        this.context.controller.command({ kind: 'roll-over-shards', shards }),
      );
    return shards.length > 0 || due.some(({ record }) => record.becomes || record.movingTo !== 0);
  }

  #due(): RollingShard[] {
    const { map, clusterClock, record, leadsController } = this.node;
    const controller = recordWith(map.groups, CONTROLLER_GROUP);
    if (!leadsController && !(controller && replicaNodesOf(controller).includes(record.name))) {
      this.#known = undefined;
      return [];
    }
    if (this.#known?.map !== map)
      this.#known = { map, shards: rollingShards(map).sort((a, b) => a.since - b.since) };
    const { shards } = this.#known;
    const now = shards.length > 0 ? clusterClock.confirmed() : undefined;
    if (now === undefined) return [];
    const before = olderThan(this.context.thresholds.rolloverMs, now, this.context.client.tests());
    const dates = shards.map(({ bornAt }) => bornAt);
    const misdated = new Set(this.#ahead.outlived(dates, now));
    return shards.filter(({ since, bornAt }) => since < before || misdated.has(bornAt));
  }

  #mustWait(): boolean {
    const isFull = hasTooManySegments(this.node.map);
    if (isFull && !this.#hasWarned)
      this.context.events.record(
        'rollovers-delayed',
        `shards of streams end late, since the map has ${CLOSED_SEGMENTS_MAX} closed ones`,
      );
    this.#hasWarned = isFull;
    return isFull;
  }
}
