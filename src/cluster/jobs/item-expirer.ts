import { type ExpiryReport, emptyExpiryReport } from '../../base/monitor/index.ts';
import {
  type GroupId,
  recordWith,
  type Table,
  type TableId,
} from '../../state/controller/index.ts';
import { storagePlace } from '../../state/item/index.ts';
import {
  countUnexpirable,
  type DueRequest,
  dueEntries,
  dueSeconds,
  type ExpiryEntry,
  type ExpiryPlace,
  type ExpirySchedule,
  encodeCommand,
  isRetired,
  lacksExpiryEntries,
} from '../../state/store/index.ts';
import { heldIndexesOf } from '../router/index.ts';
import { OutboxShare } from './indexes/outbox-share.ts';
import { JobBase } from './job-base.ts';
import type { LedGroup } from './local-node.ts';
import { pacedQuery } from './paced-query.ts';
import { ExpiryGuard } from './regions/expiry-guard.ts';
import { ShardSteps } from './shards/shard-steps.ts';

const MIB = 1024 * 1024;
/** The schedules are polled this often while a group has any, in milliseconds. */
const POLL_MS = 500;
/** The limits on what one command deletes. Applying it takes about a millisecond. */
const STEP = { entriesMax: 32, bytesMax: MIB / 4 };
/**
 * The fixed cost of an item, which is added to its size, since every replica reads it and changes two distant keys. The minimum
 * budget, which holds while clients are delayed, then deletes about 1 200 small items a second on a node.
 */
const ITEM_BYTES = 750;
/** The cost of a slice that has only skipped entries. */
const SLICE_BYTES = 16 * 1024;
const OUTBOX_PAUSE_MS = 50;
/** The time between finding items and proposing their deletion when a simulation makes it long, in milliseconds. */
const LATE_MS = 1_500;
/** Values that never expire are counted up to this number in each group. */
const COUNT_MAX = 100_000;
/** They are counted again after this time plus a millisecond for each, unless there were none and the table has not changed. */
const RECOUNT_MS = 5_000;

/** The job's state for one TTL setting in a group that this node leads. Times are monotonic. */
interface Watch {
  readonly report: ExpiryReport;
  isInPass: boolean;
  /** Every item that was due at this time has been deleted. */
  caughtUpAt: number;
  countAt: number;
  /** `ExpirySchedule.changes` at the last count. */
  countedChanges: number | undefined;
}

/**
 * Deletes the items whose time to live has expired (X2, X4). It also lists the items that a table had before it got a time to live,
 * deletes the entries of earlier settings, and counts the values that never expire. A group in which nothing is due gets no command.
 */
export class ItemExpirer extends JobBase {
  readonly #steps = new ShardSteps(this.context);
  readonly #guard = new ExpiryGuard(this.node, this.context);
  #watches = new Map<string, Watch>();
  #isLookDue = false;
  /** `TestSettings.expiryAheadMs` at the last poll. */
  #aheadMs = 0;

  run(changed?: readonly Table[]): void {
    if (this.#isLookDue) return;
    if (!changed) this.#poll();
    // The shards get their settings meanwhile.
    else if (changed.some(({ spec }) => spec.timeToLive)) this.#lookLater();
  }

  behind(): readonly GroupId[] {
    this.#poll();
    const lacksSettings = (group: LedGroup, { id, spec, status }: Table) =>
      status === 'ACTIVE' &&
      [...group.shards(id)].some(({ settings }) => settings.expiry?.id !== spec.timeToLive?.id);
    const isBusy = (group: LedGroup, { id, next, table }: ExpirySchedule) =>
      this.#guard.limit(table, 0) !== undefined &&
      this.table(table)?.spec.timeToLive?.id === id &&
      (next <= dueSeconds(this.#now(table) ?? 0).last ||
        this.#watches.get(`${group.id} ${id}`)?.isInPass);
    const tables = this.node.map.tables.filter(({ spec }) => spec.timeToLive);
    return [...this.node.led()]
      .filter(
        (group) =>
          tables.some((table) => lacksSettings(group, table)) ||
          [...group.expiry.schedules()].some((schedule) => isBusy(group, schedule)),
      )
      .map(({ id }) => id);
  }

  /** The time at which the items of a table are due. Undefined while the cluster's time is uncertain. */
  #now(id: TableId): number | undefined {
    const now = this.node.clusterClock.confirmed();
    const { expiryAheadMs, expiryDelays } = this.context.client.tests();
    const delays = expiryDelays
      .filter(({ table }) => table === undefined || table === this.table(id)?.spec.name)
      .map(({ ms }) => ms);
    return now === undefined ? undefined : now + expiryAheadMs - Math.max(0, ...delays);
  }

  #lookLater(): void {
    if (this.#isLookDue) return;
    this.#isLookDue = true;
    this.context.clock.after(POLL_MS, () => {
      this.#isLookDue = false;
      if (!this.node.isStopped) this.#poll();
    });
  }

  #poll(): void {
    const watches = new Map<string, Watch>();
    const reports: ExpiryReport[] = [];
    const { expiryAheadMs } = this.context.client.tests();
    const isSetBack = expiryAheadMs < this.#aheadMs;
    this.#aheadMs = expiryAheadMs;
    for (const group of this.node.led()) {
      for (const schedule of group.expiry.schedules()) {
        const key = `${group.id} ${schedule.id}`;
        const watch = this.#watches.get(key) ?? this.#newWatch(schedule);
        watches.set(key, watch);
        // Items that were skipped as too old may be eligible again.
        if (isSetBack) group.expiry.wake(schedule, 0);
        if (isRetired(schedule.id, group.shards(schedule.table))) {
          this.context.runner.begin(key, () => this.#drop(group, schedule));
          continue;
        }
        this.#keep(key, group, schedule, watch);
        reports.push(watch.report);
      }
    }
    this.#watches = watches;
    this.node.monitor.expiry.reports = reports;
    if (watches.size > 0) this.#lookLater();
  }

  #newWatch({ table }: ExpirySchedule): Watch {
    const name = this.table(table)?.spec.name ?? `${table}`;
    const now = this.context.clock.monotonic();
    const report = emptyExpiryReport(name);
    return { report, isInPass: false, caughtUpAt: now, countAt: now, countedChanges: undefined };
  }

  #keep(key: string, group: LedGroup, schedule: ExpirySchedule, watch: Watch): void {
    const { clock, runner } = this.context;
    const { clusterClock } = this.node;
    const at = clock.monotonic();
    const now = this.#now(schedule.table);
    const isDue = schedule.next <= dueSeconds(now ?? clusterClock.now()).last;
    if (!isDue && !watch.isInPass) watch.caughtUpAt = at;
    watch.report.delayMs = Math.round(at - watch.caughtUpAt);
    if (now === undefined) return;
    const limit = isDue ? this.#guard.limit(schedule.table, now) : undefined;
    watch.report.isSuspended = (isDue && this.#guard.awaitsPeers(schedule.table)) || undefined;
    if (limit !== undefined && schedule.next <= dueSeconds(limit).last)
      runner.begin(key, () => this.#pass(group, schedule, watch, limit));
    if (at >= watch.countAt && schedule.changes !== watch.countedChanges)
      runner.begin(`${key} count`, () => this.#count(group, schedule, watch, now));
  }

  /** Deletes the items that are due at `now`. Items that cannot be deleted yet, such as locked ones, are left to the next pass. */
  async #pass(group: LedGroup, schedule: ExpirySchedule, watch: Watch, now: number): Promise<void> {
    const { client, clock, runner, buggify } = this.context;
    const { id, table } = schedule;
    const beganAt = clock.monotonic();
    const { first, last } = dueSeconds(now);
    let from: ExpiryPlace | undefined = { second: Math.max(group.expiry.take(id), first) };
    let isBehind = this.#backfill(group, schedule);
    const share = new OutboxShare(group.outbox, table);
    watch.isInPass = true;
    try {
      while (from) {
        if (!this.#isOn(group.id, schedule)) return;
        if (this.#guard.limit(table, now) === undefined) return;
        // The outbox does not shrink while a test holds an index.
        if (!share.admits() && heldIndexesOf(client, table).length === 0) {
          await runner.pause(OUTBOX_PAUSE_MS);
          continue;
        }
        const request: DueRequest = { id, from, last, ...STEP };
        const found = await group.inSlices(dueEntries(request));
        if (!found) return;
        const { entries, bytes, next, left, isAnyLocked } = found;
        group.expiry.wake(schedule, left);
        isBehind ||= isAnyLocked;
        if (entries.length > 0) {
          if (buggify('jobs: a late expiry')) await runner.pause(LATE_MS);
          const { expired } = schedule;
          const command = { kind: 'expire-items', table, id, now, entries, isLast: false } as const;
          if (!(await group.propose(encodeCommand(command)))) return;
          share.spend(entries.length);
          this.node.monitor.expiry.deletedItems += schedule.expired - expired;
          await runner.spend('bulk', bytes + ITEM_BYTES * entries.length);
        } else if (next) await runner.spend('bulk', SLICE_BYTES);
        from = next;
      }
      if (!isBehind) watch.caughtUpAt = beganAt;
    } finally {
      watch.isInPass = false;
      if (from) group.expiry.wake(schedule, from.second);
    }
  }

  /** Whether this node leads the group, and its map does not show that the setting has ended. Shards may learn that later. */
  #isOn(group: GroupId, { id, table }: ExpirySchedule): boolean {
    const { map } = this.node;
    const record = recordWith(map.tables, table);
    const isSet = record?.status === 'ACTIVE' && record.spec.timeToLive?.id === id;
    return isSet && this.#watches.has(`${group} ${id}`);
  }

  /** Starts the backfill of each shard that needs one. Returns true if there is any. */
  #backfill(group: LedGroup, schedule: ExpirySchedule): boolean {
    const shards = [...group.shards(schedule.table)].filter(({ unlisted }) => unlisted);
    if (shards.length > 0) group.expiry.wake(schedule, 0);
    const served = shards.filter(lacksExpiryEntries);
    for (const { id: shard, epoch } of served) {
      const task = () => this.#steps.scan(group, { shard, epoch }, 'list-expiry');
      this.context.runner.begin(`backfill ${shard}`, task);
    }
    return served.length > 0;
  }

  /**
   * Deletes the entries of a setting that no shard has any more. No item is due at the time 0. Tables that 0.7.0 has restored together may
   * have shared the setting's id, and a command may name only one table.
   */
  async #drop(group: LedGroup, { id, table }: ExpirySchedule): Promise<void> {
    if (!isRetired(id, group.shards())) return;
    const last = Number.POSITIVE_INFINITY;
    const remove = (of: number, entries: readonly ExpiryEntry[], isLast: boolean) =>
      group.propose(
        encodeCommand({ kind: 'expire-items', table: of, id, now: 0, entries, isLast }),
      );
    for (let from: ExpiryPlace | undefined = { second: 0 }; from; ) {
      const request: DueRequest = { id, from, last, ...STEP, entriesMax: 8 * STEP.entriesMax };
      const found = await group.inSlices(dueEntries(request));
      if (!found || !isRetired(id, group.shards(table))) return;
      const { entries, bytes, next } = found;
      const byTable = Map.groupBy(entries, (one) => storagePlace(one.key).table);
      for (const [other, own] of byTable)
        if (other !== table && !(await remove(other, own, false))) return;
      if (!(await remove(table, byTable.get(table) ?? [], !next))) return;
      if (next) await this.context.runner.spend('bulk', bytes + SLICE_BYTES);
      from = next;
    }
  }

  async #count(
    group: LedGroup,
    { id, table, changes }: ExpirySchedule,
    watch: Watch,
    now: number,
  ): Promise<void> {
    const { clock, runner } = this.context;
    // A count during the backfill is incomplete, and is repeated sooner.
    const pauseMs = [...group.shards(table)].some(lacksExpiryEntries) ? POLL_MS : RECOUNT_MS;
    const counts = await pacedQuery(group, runner, countUnexpirable(id, now, COUNT_MAX));
    if (!counts) return;
    const { notNumbers, tooOld, tooFar } = counts;
    const sum = notNumbers + tooOld + tooFar;
    Object.assign(watch.report, counts, {
      isAll: Math.max(notNumbers, tooOld, tooFar) < COUNT_MAX,
    });
    // A shard that leaves or begins to be served changes the counts, but no item.
    const isSteady = [...group.shards(table)].every(({ state }) => state === 'serving');
    watch.countedChanges = sum === 0 && isSteady ? changes : undefined;
    watch.countAt = clock.monotonic() + pauseMs + sum;
  }
}
