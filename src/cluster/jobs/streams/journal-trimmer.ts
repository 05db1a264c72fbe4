import { CLOCK_ERROR_MS, olderThan } from '../../../base/ports/index.ts';
import type { ClusterMap } from '../../../state/controller/index.ts';
import {
  backupsOf,
  type GroupId,
  recordWith,
  SegmentLookup,
  THRESHOLDS,
} from '../../../state/controller/index.ts';
import {
  BLOCK_SPAN_MS,
  consumerOf,
  encodeCommand,
  isBacklog,
  type JournalView,
  oldestRecords,
  type Segment,
} from '../../../state/store/index.ts';
import { feedsOf } from '../../regions/index.ts';
import { JobBase } from '../job-base.ts';
import type { JobContext } from '../job-context.ts';
import type { LedGroup, LocalNode } from '../local-node.ts';
import { FutureDates } from './future-dates.ts';

/** A journal that reaches its budget is trimmed this fraction below it, so that trim commands are infrequent. */
const SLACK = 1 / 32;
/** While a journal grows by this fraction of its budget within `QUICK_MS`, it is polled more often than the jobs run. */
const QUICK_GROWTH = 1 / 256;
const QUICK_MS = 2_000;
const FAST_POLL_MS = 50;
const WARN_MS = 60 * 60_000;
/** A smaller segment that still grows may have no complete block. */
const ACKNOWLEDGED_BYTES_MIN = 64 * 1024;

/** Without `--stream-size`, a backlog may be as large as a group is by default. Beyond that, a new copy of its tables is less work. */
const BACKLOG_BYTES = THRESHOLDS.groupBytes;

type JournalSizes = Pick<JournalView, 'bytes' | 'backlogBytes'>;

/** A limit for a part of a group's journal. */
interface Budget {
  readonly bytes: number;
  /** Whether only the records for archives and regions count, and only those are trimmed. */
  readonly isOfBacklog: boolean;
  /** Continues "since". */
  readonly reason: string;
}

/**
 * Deletes the records of streams from the groups that this node leads when they are a day old, and earlier only if the operator has set a limit,
 * and a journal exceeds that or its room on a disk (Y5). The records of archives and regions are deleted when they have arrived there, and earlier if their backlog is too
 * large or the disk is filling up (P6). Writes never wait for it.
 */
export class JournalTrimmer extends JobBase {
  /** The sizes of each journal from which its growth is counted. */
  readonly #seen = new Map<GroupId, JournalSizes>();
  readonly #warnedAt = new Map<string, number>();
  readonly #ahead = new FutureDates(this.context.clock, this.context.thresholds.journalMs);
  readonly #segments = new SegmentLookup(() => this.node.map.streams ?? []);
  #archives: { readonly map: ClusterMap; readonly ids: ReadonlySet<number> } | undefined;

  constructor(node: LocalNode, context: JobContext) {
    super(node, context);
    node.diskSpace.onTightBacklog(() => {
      for (const group of node.led()) this.#watchSize(group);
    });
  }

  run(changed?: unknown): void {
    if (changed) return;
    const now = this.node.clusterClock.confirmed();
    const groups = [...this.node.led()].filter(({ journal }) => !journal.isEmpty);
    for (const group of groups) {
      const { id, journal } = group;
      const before = this.#keptFrom(journal, now);
      if (!this.#watchSize(group)) this.#see(group);
      const old = [...journal.segments()].filter(
        (one) =>
          consumerOf(one).kind === 'stream' &&
          (hasOldBlock(one, before) || this.#isOver(one, before)),
      );
      const done = [...journal.segments()].filter(
        (one) => this.#isAcknowledged(group, one) || this.#isOrphan(one, this.node.map),
      );
      if (done.length > 0)
        this.context.runner.begin(`${id} acknowledged`, () => this.#release(group, done));
      if (old.length > 0)
        this.context.runner.begin(`${id} age`, () => this.#expire(group, old, before));
    }
    if (now !== undefined) this.#watchMisdated(groups, now);
  }

  behind(): readonly GroupId[] {
    const now = this.node.clusterClock.confirmed();
    const groups = [...this.node.led()].filter(({ journal }) =>
      [...journal.segments()].some(
        (one) =>
          consumerOf(one).kind === 'stream' &&
          (hasOldBlock(one, this.#keptFrom(journal, now)) ||
            (one.bytes > 0 && this.#isOrphan(one, this.node.map))),
      ),
    );
    if (groups.length > 0) this.run();
    return groups.map(({ id }) => id);
  }

  /** The time before which the records of streams are due. */
  #keptFrom({ passed }: JournalView, now: number | undefined): number {
    const { thresholds, client } = this.context;
    // A clock that is past the time from which it went back may have been behind. Its records were then written since that time.
    const isHeld = now === undefined || (passed <= now && now < passed + thresholds.journalMs);
    return isHeld ? 0 : olderThan(thresholds.journalMs, now, client.tests());
  }

  /** Records that a wrong clock has dated in the future would keep all later ones from expiring. Below the level, new ones get such dates, too. */
  #watchMisdated(groups: readonly LedGroup[], now: number): void {
    const segments = groups.flatMap((group) =>
      [...group.journal.segments()].flatMap((segment) =>
        segment.bytes > 0 && consumerOf(segment).kind === 'stream' ? { group, segment } : [],
      ),
    );
    const outlived = new Set(
      this.#ahead.outlived(
        segments.map(({ segment }) => segment.oldestTime),
        now,
      ),
    );
    for (const { group, segment } of segments) {
      if (!outlived.has(segment.oldestTime)) continue;
      this.context.runner.begin(`${group.id} ${segment.shard} misdated`, async () => {
        for (let bytes = 1; bytes > 0; await this.context.runner.spend('bulk', bytes))
          bytes = await this.#trim(group, segment, 0, 0, now + CLOCK_ERROR_MS);
      });
    }
  }

  /** Returns false if the journal is within its budgets and grows slowly. */
  #watchSize(group: LedGroup): boolean {
    const { id } = group;
    if (!this.#needsPoll(group)) return false;
    this.context.runner.begin(`${id} size`, () => this.#keepWithinBudgets(id));
    return true;
  }

  #see({ id, journal: { bytes, backlogBytes } }: LedGroup): void {
    this.#seen.set(id, { bytes, backlogBytes });
  }

  #needsPoll({ id, journal }: LedGroup): boolean {
    const seen = this.#seen.get(id) ?? { bytes: 0, backlogBytes: 0 };
    return this.#budgetsOf(id).some((budget) => {
      const bytes = usedOf(budget, journal);
      return bytes > budget.bytes || bytes - usedOf(budget, seen) >= QUICK_GROWTH * budget.bytes;
    });
  }

  /** This is not paced, since it has to keep up with the writes. */
  async #keepWithinBudgets(id: GroupId): Promise<void> {
    for (let group = this.led(id), quietMs = 0; group && quietMs < QUICK_MS; group = this.led(id)) {
      quietMs = this.#needsPoll(group) ? 0 : quietMs + FAST_POLL_MS;
      for (const budget of this.#budgetsOf(id)) await this.#trimTo(budget, group);
      if (quietMs === 0) this.#see(group);
      await this.context.runner.pause(FAST_POLL_MS);
    }
  }

  async #trimTo(budget: Budget, group: LedGroup): Promise<void> {
    const used = usedOf(budget, group.journal);
    if (used <= budget.bytes) return;
    for (let excess = used - Math.floor(budget.bytes * (1 - SLACK)); excess > 0; ) {
      const segment = oldestOfLargestStream(group.journal, budget);
      const bytes = segment ? await this.#trim(group, segment, 0, excess) : 0;
      if (!segment || bytes === 0) return;
      excess -= bytes;
      this.#warn(group, segment, budget);
    }
  }

  async #expire(
    group: LedGroup,
    segments: readonly Readonly<Segment>[],
    before: number,
  ): Promise<void> {
    for (const segment of segments) {
      while (hasOldBlock(segment, before)) {
        const bytes = await this.#trim(group, segment, before, 0);
        if (bytes === 0) break;
        await this.context.runner.spend('bulk', bytes);
      }
      if (this.#isOver(segment, before))
        await group.propose(encodeCommand({ kind: 'drop-segment', segment }));
    }
  }

  /** Deletes what archives no longer need, and what no consumer can read any more. This is not paced either. */
  async #release(group: LedGroup, segments: readonly Readonly<Segment>[]): Promise<void> {
    // A shard may have its stream or archive from a newer map than this node has.
    const hasOrphans = segments.some((one) => this.#isOrphan(one, this.node.map));
    const map = hasOrphans ? await this.context.client.refreshMap() : undefined;
    for (const segment of segments) {
      const isOrphan = map !== undefined && this.#isOrphan(segment, map);
      const before = isOrphan ? Number.POSITIVE_INFINITY : 0;
      for (let bytes = 1; bytes > 0; ) bytes = await this.#trim(group, segment, before, 0);
      const isDone = segment.bytes === 0 && (isOrphan || segment.acknowledged === segment.last);
      if (isDone && !isWrittenTo(group, segment))
        await group.propose(encodeCommand({ kind: 'drop-segment', segment }));
    }
  }

  /** Whether enough records of an archive's segment are in the store to be worth a command. */
  #isAcknowledged(group: LedGroup, segment: Readonly<Segment>): boolean {
    const { acknowledged, trimmed, last, bytes } = segment;
    if (acknowledged === 0) return false;
    if (acknowledged === last) return bytes > 0 || !isWrittenTo(group, segment);
    return acknowledged > trimmed && bytes > ACKNOWLEDGED_BYTES_MIN;
  }

  /** Whether the segment belongs to a stream, an archive or a feed that the map does not have. */
  #isOrphan(segment: Readonly<Segment>, map: ClusterMap): boolean {
    const consumer = consumerOf(segment);
    if (consumer.kind === 'region') return !feedsOf(map).has(consumer.id);
    if (consumer.kind === 'stream') return recordWith(map.streams ?? [], consumer.id) === undefined;
    if (this.#archives?.map !== map) {
      const all = [
        ...map.tables.flatMap((table) => table.archive ?? []),
        ...backupsOf(map).deleted,
      ];
      this.#archives = { map, ids: new Set(all.map(({ id }) => id)) };
    }
    return !this.#archives.ids.has(consumer.id);
  }

  /** Resolves with the size of the records that were deleted. */
  async #trim(
    group: LedGroup,
    segment: Readonly<Segment>,
    before: number,
    bytes: number,
    misdated?: number,
  ): Promise<number> {
    const trim = await group.inSlices(oldestRecords(segment, before, bytes, misdated));
    if (!trim) return 0;
    // The records of a stream that is gone say nothing about the retention of the others.
    const time = before === Number.POSITIVE_INFINITY ? 0 : trim.time;
    const command = encodeCommand({ kind: 'trim-journal', segment, ...trim, time });
    return (await group.propose(command)) ? trim.bytes : 0;
  }

  #budgetsOf(id: GroupId): readonly Budget[] {
    const { journalBytes, journalBytesMin } = this.context.thresholds;
    const { bytes, node } = this.node.diskSpace.backlogBound(id);
    const isChosen = Number.isFinite(journalBytes);
    const limit = isChosen ? journalBytes : BACKLOG_BYTES;
    const reason = `they exceed ${limit} bytes${isChosen ? ' (--stream-size)' : ''}`;
    return [
      {
        bytes: Math.max(journalBytesMin, bytes),
        isOfBacklog: !isChosen,
        reason: `the disk of node ${node} is filling up`,
      },
      { bytes: limit, isOfBacklog: !isChosen, reason },
    ];
  }

  #warn({ id }: LedGroup, segment: Readonly<Segment>, { reason }: Budget): void {
    const { clock, events } = this.context;
    const now = clock.monotonic();
    const what = isBacklog(segment) ? 'changes for archives or regions' : 'stream records';
    const subject = `group ${id} deletes ${what} early`;
    if (now - (this.#warnedAt.get(subject) ?? Number.NEGATIVE_INFINITY) < WARN_MS) return;
    this.#warnedAt.set(subject, now);
    events.record('stream-trimmed', `${subject}, since ${reason}`, { fields: { groups: [id] } });
  }

  /** As long as clients can name a segment, its positions tell them whether they have missed records. */
  #isOver({ stream, shard, epoch, bytes, lastTime }: Readonly<Segment>, before: number): boolean {
    if (bytes > 0 || lastTime >= before) return false;
    const record = recordWith(this.node.map.streams ?? [], stream);
    return !record || !this.#segments.segment(record, { shard, epoch });
  }
}

function isWrittenTo(group: LedGroup, segment: Readonly<Segment>): boolean {
  const shard = group.shard(segment.shard);
  if (shard?.epoch !== segment.epoch) return false;
  const { stream, archive, replication } = shard.settings;
  const { kind, id } = consumerOf(segment);
  if (kind === 'region') return replication?.feeds.includes(id) ?? false;
  return id === (kind === 'stream' ? stream?.id : archive);
}

function hasOldBlock({ bytes, oldestTime, lastTime }: Readonly<Segment>, before: number): boolean {
  return bytes > 0 && Math.min(oldestTime + BLOCK_SPAN_MS, lastTime) < before;
}

function usedOf({ isOfBacklog }: Budget, sizes: JournalSizes): number {
  return isOfBacklog ? sizes.backlogBytes : sizes.bytes;
}

/** The largest stream is trimmed first, so that a busy table does not shorten the retention of a quiet one. */
function oldestOfLargestStream(
  journal: JournalView,
  { isOfBacklog }: Budget,
): Readonly<Segment> | undefined {
  const segments = [...journal.segments()].filter(
    (one) => one.bytes > 0 && (!isOfBacklog || isBacklog(one)),
  );
  const sizes = new Map<number, number>();
  for (const { stream, bytes } of segments) sizes.set(stream, (sizes.get(stream) ?? 0) + bytes);
  const sizeOf = ({ stream }: Readonly<Segment>) => sizes.get(stream) ?? 0;
  return segments.sort(
    (a, b) => sizeOf(b) - sizeOf(a) || a.oldestTime - b.oldestTime || a.epoch - b.epoch,
  )[0];
}
