import { ITEM_COST_BYTES } from '../../../base/budgets/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import {
  backupsOf,
  copiedRanges,
  copiesOfCut,
  recordWith,
  type TableId,
} from '../../../state/controller/index.ts';
import { firstGapIn, type HashRange, hashFraction } from '../../../state/item/index.ts';
import type { Shard } from '../../../state/store/index.ts';
import type { LedGroup, LocalNode } from '../local-node.ts';
import { STALLED_MS } from './store-waits.ts';

/** A backup aims to be done after this part of its time. The rest is for wrong estimates, failures and the manifest. */
const PLANNED_SHARE = 0.8;
/** A backup has at least this part of the interval. The next one may be due sooner, if this one began late. */
const LEAST_SHARE = 0.5;
/** A sample has this many of the largest tables, and counts as much as a copy of this many bytes. */
const SAMPLE = { tables: 16, bytes: 1024 * 1024 };
/** A backup that is behind its plan gets the rate that would finish it in this time, in milliseconds. */
const OVERDUE_MS = 1_000;
/** The speed of copies is known when they have worked for the shorter time. After the longer one, the older work counts half. */
const MEASURED_MS = { min: 10_000, max: 600_000 };

/** One step of a copy. */
export interface CopyWork {
  /** The number of its items, and their size by DynamoDB's rules. */
  readonly items: number;
  readonly bytes: number;
  /** The bytes that the step has spent from the budget for background work. */
  readonly spent: number;
  /** The time that it took, without its waits for the budget. */
  readonly ms: number;
}

/** A shard that a backup has yet to copy, and the size of what is left of it. */
export interface ShardLeft {
  readonly group: LedGroup;
  readonly shard: Readonly<Shard>;
  readonly size: number;
}

/**
 * Gives a scheduled backup the minimum rate that finishes it before the next one is due (Q2), and reports what `doctor` needs to tell
 * whether that is possible. Each node plans for the shards that it leads, and the plan is made anew from what is left. The rate therefore
 * rises if the node gets more shards, or other work takes a part of the rate. The rate is that of all bulk work, so it applies only while
 * the copies proceed.
 */
export class BackupDeadline {
  readonly #node: LocalNode;
  readonly #clock: Clock;
  readonly #shardsMax: number;
  #measured = { size: 0, spent: 0, ms: 0 };
  #workedAt = Number.NEGATIVE_INFINITY;
  /** Whether a copy has failed, and none has stored its files since. The steps of the next attempt only fill its buffers. */
  #hasFailed = false;

  /** The node copies at most `shardsMax` shards at a time. */
  constructor(node: LocalNode, clock: Clock, shardsMax: number) {
    this.#node = node;
    this.#clock = clock;
    this.#shardsMax = shardsMax;
  }

  /** Whether a backup is scheduled, and this node does not know what its items cost. */
  get needsSample(): boolean {
    return this.#measured.size === 0 && backupsOf(this.#node.map).schedule !== undefined;
  }

  /** Learns the cost of items from a slice of each table, since a node that has copied nothing since its start would underrate the next backup. */
  async sample(read: (one: ShardLeft) => Promise<Omit<CopyWork, 'ms'> | undefined>): Promise<void> {
    const tables = new Map<TableId, ShardLeft>();
    for (const one of this.#shardsLeft(undefined))
      tables.set(one.shard.table, {
        ...one,
        size: one.size + (tables.get(one.shard.table)?.size ?? 0),
      });
    let [size, spent] = [0, 0];
    for (const one of [...tables.values()]
      .sort((a, b) => b.size - a.size)
      .slice(0, SAMPLE.tables)) {
      const work = await read(one);
      if (!work?.items) continue;
      size += one.size;
      spent += (one.size * work.spent) / sizeOf(work);
    }
    if (size > 0)
      this.record({ items: 0, bytes: SAMPLE.bytes, spent: (SAMPLE.bytes * spent) / size, ms: 0 });
  }

  record(work: CopyWork): void {
    const { size, spent, ms } = this.#measured;
    if (work.items > 0) this.#workedAt = this.#clock.monotonic();
    const kept = ms > MEASURED_MS.max ? 1 / 2 : 1;
    this.#measured = {
      size: kept * size + sizeOf(work),
      spent: kept * spent + work.spent,
      ms: kept * ms + work.ms,
    };
  }

  failed(): void {
    this.#hasFailed = true;
    this.#node.background.deadlineRate = 0;
  }

  stored(): void {
    this.#hasFailed = false;
  }

  /** Must be called every few seconds. */
  plan(): void {
    const { map, background, monitor, clusterClock } = this.#node;
    const { schedule, jobs } = backupsOf(map);
    background.deadlineRate = 0;
    monitor.backups.scheduled = undefined;
    if (!schedule) return;
    const { cut, cutAt } = jobs.find(({ isScheduled }) => isScheduled) ?? {};
    const { size, spent, ms } = this.#measured;
    const shards = this.#shardsLeft(cut);
    // An item costs more than its size, since it is verified, and copied as JSON.
    const cost = size > 0 ? spent / size : 1;
    const bytesLeft = Math.ceil(cost * shards.reduce((sum, one) => sum + one.size, 0));
    if (bytesLeft === 0) return;
    let withinMs = schedule.everyMs;
    if (cutAt !== undefined) {
      const now = clusterClock.now();
      // A change of the schedule makes the next backup due at once, which must not make this one overdue.
      const share = schedule.dueAt > now ? LEAST_SHARE : 1;
      const wholeMs = Math.max(schedule.dueAt - cutAt, share * schedule.everyMs);
      const reserveMs = (1 - PLANNED_SHARE) * wholeMs;
      withinMs = cutAt + wholeMs - now;
      if (!this.#hasFailed && this.#clock.monotonic() - this.#workedAt < STALLED_MS)
        background.deadlineRate = (1000 * bytesLeft) / Math.max(withinMs - reserveMs, OVERDUE_MS);
    }
    const fastest = (1000 * spent * Math.min(shards.length, this.#shardsMax)) / ms;
    monitor.backups.scheduled = {
      bytesLeft,
      withinMs,
      bytesPerSecondMax: ms < MEASURED_MS.min ? null : Math.ceil(fastest),
    };
  }

  /** The shards that this node leads and has yet to copy for a cut. Without a cut, these are the shards of the next backup. */
  #shardsLeft(cut: number | undefined): ShardLeft[] {
    const { map } = this.#node;
    const copies = cut === undefined ? undefined : copiesOfCut(map, cut);
    const copied = new Map(copies?.map(({ table, copy }) => [table.id, copiedRanges(copy)]));
    const doneIn = (id: TableId): readonly HashRange[] | undefined => {
      if (copies) return copied.get(id);
      const table = recordWith(map.tables, id);
      return table?.status === 'ACTIVE' && table.indexOf === undefined ? [] : undefined;
    };
    const shards: ShardLeft[] = [];
    for (const group of this.#node.led()) {
      for (const shard of group.shards()) {
        const done = shard.state === 'serving' && shard.items > 0 && doneIn(shard.table);
        const missing = done && firstGapIn(shard, done);
        if (!missing) continue;
        const rest = hashFraction([{ hashStart: missing.hashStart, hashEnd: shard.hashEnd }]);
        // A range with a few large partitions may be too narrow to have a share.
        shards.push({
          group,
          shard,
          size: sizeOf(shard) * (rest > 0 ? rest / hashFraction([shard]) : 1),
        });
      }
    }
    return shards;
  }
}

function sizeOf({ items, bytes }: Pick<CopyWork, 'items' | 'bytes'>): number {
  return ITEM_COST_BYTES * items + bytes;
}
