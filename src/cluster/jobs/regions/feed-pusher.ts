import { invariant } from '../../../base/invariant/index.ts';
import { type RegionReport, worstByRegion } from '../../../base/monitor/index.ts';
import { toMs } from '../../../base/ports/index.ts';
import {
  type GroupId,
  isDraining,
  isJoining,
  lookupOf,
  stateOf,
} from '../../../state/controller/index.ts';
import {
  type AcknowledgedPosition,
  encodeCommand,
  type FeedRecord,
  feedIdOf,
  readFeedRecords,
  recordsAfter,
  type Segment,
} from '../../../state/store/index.ts';
import {
  type Feed,
  feedsOf,
  needsOperator,
  type SentChange,
  sentBytes,
  sentChange,
} from '../../regions/index.ts';
import { JobBase } from '../job-base.ts';
import type { JobContext } from '../job-context.ts';
import type { LedGroup, LocalNode } from '../local-node.ts';
import { shardsServedHere } from '../served-shard.ts';

/** The maximum number of changes in a message. The window of the peer bounds its size. */
const BATCH_CHANGES = 4_000;
/** The minimum time between two messages, so that near regions get batches, too. */
const BATCH_MS = 10;
/**
 * The interval at which acknowledged positions are checkpointed in the group while changes keep coming. After the last change, the
 * checkpoint comes sooner.
 */
const CHECKPOINT_MS = 1_000;
const IDLE_MS = 50;

/** This leader's position in a segment. The group knows it only up to the last checkpoint. */
interface Progress {
  position: number;
  /** The approximate time of the next record, once it has been looked up. */
  nextAt: number | undefined;
  /** Whether this leader has sent records. Later ones are then noticed as they come. */
  hasSent?: true;
}

/** Sends the changes in the journals of the groups that this node leads to the other regions (U4). Writes never wait for it. */
export class FeedPusher extends JobBase {
  readonly #progress = new WeakMap<Readonly<Segment>, Progress>();

  constructor(node: LocalNode, context: JobContext) {
    super(node, context);
    node.onPendingChange(() => this.run());
    node.monitor.regions = () => this.#reports();
  }

  run(): void {
    const feeds = feedsOf(this.node.map);
    if (feeds.size === 0) return;
    for (const { id, journal } of this.node.led()) {
      for (const segment of journal.segments()) {
        const feed = feedIdOf(segment);
        if (feed === undefined || segment.acknowledged === segment.last || !feeds.has(feed))
          continue;
        this.context.runner.begin(`${id} ${feed}`, () => this.#push(id, feed));
      }
    }
  }

  /** Runs until the group has checkpointed all records as acknowledged, or this node loses the leadership. */
  async #push(id: GroupId, feedId: number): Promise<void> {
    const { clock, runner, links } = this.context;
    let [checkpointAt, sentAt] = [clock.monotonic(), clock.monotonic()];
    for (;;) {
      await links.whenDue(feedId);
      const feed = feedsOf(this.node.map).get(feedId);
      const group = this.led(id);
      const segments = [...(group?.journal.segments() ?? [])].filter(
        (one) => feedIdOf(one) === feedId && one.acknowledged < one.last,
      );
      if (!feed || !group || segments.length === 0) return;
      const began = clock.monotonic();
      const unsent = segments.filter((one) => this.#progressIn(one).position < one.last);
      if (unsent.length > 0) {
        await this.#send(group, feed, unsent);
        sentAt = clock.monotonic();
      }
      if (began - checkpointAt >= CHECKPOINT_MS || began - sentAt >= IDLE_MS) {
        checkpointAt = began;
        // The next message need not wait for the checkpoint.
        runner.begin(`${id} ${feedId} checkpoint`, () => this.#checkpoint(group, segments));
      }
      await runner.pause(Math.max(0, began + BATCH_MS - clock.monotonic()));
    }
  }

  async #send(group: LedGroup, feed: Feed, segments: readonly Readonly<Segment>[]): Promise<void> {
    const { links, runner } = this.context;
    const body = { kind: 'changes', to: feed.peer.uuid } as const;
    const waiting = segments
      .map((segment) => ({ segment, since: this.#oldestIn(segment, feed) }))
      .sort((a, b) => a.since - b.since);
    // Nothing is read or copied for a region that is unreachable, until it answers again.
    const isAway = links.troubleOf(feed.peer.feed)?.failure.kind === 'unreachable';
    if (isAway && !(await links.send(feed, body))) return;
    const gaps = segments.filter((one) => one.trimmed > this.#progressIn(one).position);
    if (gaps.length > 0) return this.#resync(feed, gaps);
    const oldestFirst = waiting.map(({ segment }) => segment);
    const batch = await links.sendBatch(feed, (bytes) => this.#read(group, oldestFirst, bytes));
    if (!batch) return;
    for (const [segment, { position, time }] of batch.reached) {
      const nextAt = position < segment.last ? time : undefined;
      Object.assign(this.#progressIn(segment), { position, nextAt, hasSent: true });
    }
    // A feed has to keep up with the writes, like an index.
    await runner.spend('index', batch.bytes);
  }

  async #read(group: LedGroup, segments: readonly Readonly<Segment>[], bytesMax: number) {
    const changes: SentChange[] = [];
    const reached = new Map<Readonly<Segment>, FeedRecord>();
    let bytes = 0;
    for (const segment of segments) {
      if (changes.length >= BATCH_CHANGES || bytes >= bytesMax) break;
      const progress = this.#progressIn(segment);
      const fitting =
        ((bytesMax - bytes) * (segment.last - segment.trimmed)) / (segment.bytes || 1);
      const limit = Math.min(BATCH_CHANGES - changes.length, Math.ceil(2 * fitting));
      const page = await group.inSlices(recordsAfter(segment, progress.position, limit));
      const records = page ? readFeedRecords(page.records) : [];
      progress.nextAt = records[0]?.time ?? progress.nextAt;
      for (const record of records) {
        if (bytes >= bytesMax) break;
        const change = sentChange(record.change);
        changes.push(change);
        reached.set(segment, record);
        bytes += sentBytes(change);
      }
    }
    return { changes, reached, bytes };
  }

  /**
   * Records were trimmed before they were sent. The backfill is recorded in the map before the position advances, so that no leader can
   * miss them.
   */
  async #resync({ table, peer }: Feed, segments: readonly Readonly<Segment>[]): Promise<void> {
    const { controller, events } = this.context;
    const lost = segments.map((segment) => [this.#progressIn(segment), segment.trimmed] as const);
    const outcome = await controller.command({
      kind: 'begin-copy',
      table: table.id,
      feed: peer.feed,
    });
    if (outcome?.kind !== 'done') return;
    for (const [progress, trimmed] of lost)
      Object.assign(progress, { position: trimmed, nextAt: undefined });
    if (!peer.copy)
      events.record(
        'table-recopied',
        `table ${table.spec.name} is copied to ${peer.region}, since the journal has lost changes for it`,
      );
  }

  async #checkpoint(group: LedGroup, segments: readonly Readonly<Segment>[]): Promise<void> {
    const acknowledged = segments.flatMap((segment): AcknowledgedPosition | [] => {
      const { position } = this.#progressIn(segment);
      // A snapshot replaces the segments of a deposed leader.
      const isReplaced =
        position > segment.last && ![...group.journal.segments()].includes(segment);
      invariant(
        isReplaced || position <= segment.last,
        '[U4] a peer has confirmed records beyond the end of a segment',
      );
      return position > segment.acknowledged ? { segment, position } : [];
    });
    if (acknowledged.length > 0)
      await group.propose(encodeCommand({ kind: 'close-timestamp', stamp: 0, acknowledged }));
  }

  #progressIn(segment: Readonly<Segment>): Progress {
    const progress = this.#progress.get(segment) ?? { position: 0, nextAt: undefined };
    if (segment.acknowledged > progress.position)
      Object.assign(progress, { position: segment.acknowledged, nextAt: undefined });

    this.#progress.set(segment, progress);
    return progress;
  }

  /** The time of the oldest record that is not confirmed, as far as it is known without reading. */
  #oldestIn(segment: Readonly<Segment>, feed: Feed): number {
    const progress = this.#progressIn(segment);
    const kept = progress.hasSent ? segment.lastTime : segment.oldestTime;
    progress.nextAt ??= segment.trimmed > progress.position ? completeAt(feed) : kept;
    return progress.nextAt;
  }

  #reports(): readonly RegionReport[] {
    const { links } = this.context;
    const { map, clusterClock, leadsController } = this.node;
    const feeds = feedsOf(map);
    const tables = lookupOf(map.tables).replicated();
    if (tables.length === 0) return [];
    const ageOf = (time: number) => Math.max(0, Math.round(clusterClock.now() - time));
    const reportOf = (
      { table, replication, peer }: Feed,
      since: number | undefined,
    ): RegionReport => {
      const { region, feed, copy } = peer;
      const lagMs = since === undefined ? 0 : ageOf(since);
      const isCopying = copy && [...shardsServedHere(this.node, table.id)].length > 0;
      // Other nodes send nothing, and would keep their last failure for ever.
      const failure =
        since !== undefined || leadsController || isCopying
          ? links.troubleOf(feed)?.failure
          : undefined;
      const isCreating = isJoining(table) || stateOf(replication, peer.uuid) === 'creating';
      const heardAt = Math.max(table.createdAt, toMs(peer.delivered), toMs(replication.complete));
      return {
        region,
        lagMs,
        table: lagMs > 0 ? table.spec.name : undefined,
        trouble: failure && (failure.reason ?? failure.kind),
        needsOperator: (failure && needsOperator(failure)) || undefined,
        draining: isDraining(table) ? [table.spec.name] : undefined,
        // A wrong clock may be the cause of the failure, and the leader may not notice it before its next round.
        skewMs:
          leadsController || failure ? links.clocks.skewOf(region, clusterClock.now()) : undefined,
        creating: isCreating ? table.spec.name : undefined,
        unheardMs: leadsController && !isCreating ? ageOf(heardAt) : undefined,
      };
    };
    // The initial backfill of a new replica does not count as lag, since that replica serves no clients yet.
    const reports = Array.from(feeds.values(), (feed) =>
      reportOf(
        feed,
        leadsController && feed.peer.copy && feed.peer.complete > 0 ? completeAt(feed) : undefined,
      ),
    );
    for (const {
      spec: { name },
      status,
      replication,
    } of leadsController ? tables : []) {
      const trouble = `${name} is no longer replicated with it`;
      for (const { region, time } of (status !== 'DELETING' && replication?.lost) || [])
        reports.push({
          region,
          lagMs: ageOf(time),
          table: name,
          trouble,
          lost: name,
          lostTables: [name],
        });
    }
    for (const { journal } of this.node.led()) {
      for (const segment of journal.segments()) {
        const feed = feeds.get(feedIdOf(segment) ?? -1);
        if (feed && this.#progressIn(segment).position < segment.last)
          reports.push(reportOf(feed, this.#oldestIn(segment, feed)));
      }
    }
    return worstByRegion(reports);
  }
}

/** The time up to which the peer is known to have everything. */
function completeAt({ table, peer }: Feed): number {
  return Math.max(table.createdAt, toMs(peer.complete));
}
