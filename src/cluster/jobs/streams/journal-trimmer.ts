import { supports } from '../../../base/levels/index.ts';
import { CLOCK_ERROR_MS, olderThan } from '../../../base/ports/index.ts';
import type { ClusterMap } from '../../../state/controller/index.ts';
import {
  backupsOf,
  type GroupId,
  recordWith,
  SegmentLookup,
} from '../../../state/controller/index.ts';
import {
  BLOCK_SPAN_MS,
  consumerOf,
  encodeCommand,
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

/**
 * Deletes the records of streams from the groups that this node leads: when they are a day old, and earlier if a journal exceeds its
 * budget or the disk is filling up (Y5). The records of archives are deleted when they are in the backup store, or for the same
 * lack of space (P6). Writes never wait for it.
 */
export class JournalTrimmer extends JobBase {
  /** The size of each journal from which its growth is counted. */
  readonly #seenBytes = new Map<GroupId, number>();
  readonly #warnedAt = new Map<GroupId, number>();
  readonly #ahead = new FutureDates(this.context.clock, this.context.thresholds.journalMs);
  readonly #segments = new SegmentLookup(() => this.node.map.streams ?? []);
  #archives: { readonly map: ClusterMap; readonly ids: ReadonlySet<number> } | undefined;

  constructor(node: LocalNode, context: JobContext) {
    super(node, context);
    node.diskSpace.onTightJournal(() => {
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
      if (!this.#watchSize(group)) this.#seenBytes.set(id, journal.bytes);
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
        segment.bytes > 0 &&
        consumerOf(segment).kind === 'stream' &&
        supports(group.level, 'wrong-clocks')
          ? { group, segment }
          : [],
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

  /** Returns false if the journal is within its budget and grows slowly. */
  #watchSize(group: LedGroup): boolean {
    const { id } = group;
    if (!this.#needsPoll(group, this.#budgetOf(id))) return false;
    this.context.runner.begin(`${id} size`, () => this.#keepWithinBudget(id));
    return true;
  }

  #needsPoll({ id, journal: { bytes } }: LedGroup, budget: number): boolean {
    return bytes > budget || bytes - (this.#seenBytes.get(id) ?? 0) >= QUICK_GROWTH * budget;
  }

  /** This is not paced, since it has to keep up with the writes. */
  async #keepWithinBudget(id: GroupId): Promise<void> {
    for (let group = this.led(id), quietMs = 0; group && quietMs < QUICK_MS; group = this.led(id)) {
      const { journal } = group;
      const budget = this.#budgetOf(id);
      quietMs = this.#needsPoll(group, budget) ? 0 : quietMs + FAST_POLL_MS;
      const target = journal.bytes > budget ? Math.floor(budget * (1 - SLACK)) : budget;
      for (let excess = journal.bytes - target; excess > 0; ) {
        const segment = oldestOfLargestStream(journal);
        const bytes = segment ? await this.#trim(group, segment, 0, excess) : 0;
        if (bytes === 0) break;
        excess -= bytes;
        this.#warn(group, budget);
      }
      if (quietMs === 0) this.#seenBytes.set(id, journal.bytes);
      await this.context.runner.pause(FAST_POLL_MS);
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

  #budgetOf(id: GroupId): number {
    const { journalBytes, journalBytesMin } = this.context.thresholds;
    const { bytes } = this.node.diskSpace.journalBound(id);
    return Math.min(journalBytes, Math.max(journalBytesMin, bytes));
  }

  #warn({ id }: LedGroup, budget: number): void {
    const { clock, thresholds, events } = this.context;
    const now = clock.monotonic();
    if (now - (this.#warnedAt.get(id) ?? Number.NEGATIVE_INFINITY) < WARN_MS) return;
    this.#warnedAt.set(id, now);
    const reason =
      budget < thresholds.journalBytes
        ? `the disk of node ${this.node.diskSpace.journalBound(id).node} is filling up`
        : `they exceed ${budget} bytes (--stream-size)`;
    events.record('stream-trimmed', `group ${id} deletes stream records early, since ${reason}`, {
      fields: { groups: [id] },
    });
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

/** The largest stream is trimmed first, so that a busy table does not shorten the retention of a quiet one. */
function oldestOfLargestStream(journal: JournalView): Readonly<Segment> | undefined {
  const segments = [...journal.segments()].filter(({ bytes }) => bytes > 0);
  const sizes = new Map<number, number>();
  for (const { stream, bytes } of segments) sizes.set(stream, (sizes.get(stream) ?? 0) + bytes);
  const sizeOf = ({ stream }: Readonly<Segment>) => sizes.get(stream) ?? 0;
  return segments.sort(
    (a, b) => sizeOf(b) - sizeOf(a) || a.oldestTime - b.oldestTime || a.epoch - b.epoch,
  )[0];
}
