import { CLOCK_ERROR_MS, fromMs, toMs, wait } from '../../../base/ports/index.ts';
import {
  isUnconfirmed,
  lookupOf,
  NO_TIMESTAMP,
  nextSettingsStep,
  type ReplicaProgress,
  recordWith,
  type Table,
  type TableId,
} from '../../../state/controller/index.ts';
import {
  type FeedSurvey,
  feedsOf,
  feedsOfTable,
  reportFor,
  surveyFeeds,
} from '../../regions/index.ts';
import { JobBase } from '../job-base.ts';
import { RegionDeparture } from './region-departure.ts';

// In a global table the version with the higher timestamp wins. A deletion must therefore leave a tombstone, or an older write that is
// still on its way from another region would bring the item back. Deleting tombstones after a fixed time would be wrong, since a region
// can be cut off for longer. The regions have to know that no older write can come any more (U5). Rounds establish this in four steps:
//
// 1. A region closes a timestamp: its shards date all further changes after it, whatever their clocks show (U3).
// 2. When a peer has confirmed all changes up to a closed timestamp, the region reports this timestamp to it as `delivered`.
// 3. The lowest of a region's own closed timestamp and all `delivered` that it was told is its `complete`. It has all changes of all
//    regions up to there, and reports that, too.
// 4. The lowest `complete` of all members is the GC threshold. Every region has every change up to it, so tombstones up to it can go.
//
// For example, region A has closed 100, and B and C have reported 90 and 70 as delivered. A is then complete up to 70. If B and C
// report that they are complete up to 80 and 60, A collects its tombstones up to 60. While C is unreachable, the threshold stays there
// and tombstones accumulate. The replication of items does not wait for any of this.

/** After a change of a table, its next round comes at once. The interval then doubles, starting from this value. */
const FIRST_PAUSE_MS = 50;
const POLL_MS = 1_000;
/** A round reads the clocks of peers whose last reading is older than this, and waits as long for them. */
const CLOCK_CHECK_MS = 1_000;

interface Schedule {
  /** See {@link situationOf}. */
  readonly situation: string;
  dueAt: number;
  pauseMs: number;
}

/** The progress of a feed. It is kept only in memory, and the next leader computes it again. */
interface Delivery {
  /** The peer has all changes up to this timestamp, or will have them when its copy is done. */
  confirmed: number;
  /** `resolved` becomes the confirmed timestamp once the records of this survey are acknowledged. */
  awaited: { readonly survey: FeedSurvey; readonly resolved: number } | undefined;
}

/**
 * On the controller's leader: the rounds of the global tables. Each surveys the groups, raises the closed timestamp, `complete` and the
 * GC threshold in the map, and sends every peer a report. The reports also propagate members and settings.
 */
export class RegionProgress extends JobBase {
  readonly #departure = new RegionDeparture(this.node, this.context);
  readonly #schedules = new Map<TableId, Schedule>();
  readonly #deliveries = new Map<number, Delivery>();
  /** The newest report of each feed that has not been sent. */
  readonly #reports = new Map<number, () => Promise<unknown>>();
  /** The peers of each table, as they were last logged. */
  readonly #logged = new Map<TableId, string>();
  #wake: (() => void) | undefined;

  run(changed?: readonly Table[]): void {
    const { map, leadsController } = this.node;
    if (!leadsController) {
      for (const memory of [this.#schedules, this.#deliveries, this.#logged]) memory.clear();
      return;
    }
    const tables =
      changed?.filter(({ replication }) => replication) ?? lookupOf(map.tables).replicated();
    for (const table of tables) this.#review(table);
    if (this.#schedules.size > 0) this.context.runner.begin('rounds', () => this.#rounds());
  }

  #review(table: Table): void {
    const { runner, clock } = this.context;
    const { id, replication, status } = table;
    if (status === 'DELETING') this.#logged.delete(id);
    if (!replication || status === 'DELETING') return;
    this.#logPeers(table);
    this.#departure.review(table);
    if (nextSettingsStep(table)) runner.begin(`${id} settings`, () => this.#follow(id));
    const situation = situationOf(table);
    if (replication.peers.length === 0 || this.#schedules.get(id)?.situation === situation) return;
    this.#schedules.set(id, { situation, dueAt: clock.monotonic(), pauseMs: FIRST_PAUSE_MS });
    this.#wake?.();
  }

  #logPeers({ id, spec, replication }: Table): void {
    const peers =
      replication?.peers
        .map(({ region }) => region)
        .sort()
        .join(', ') || 'no other region';
    const logged = this.#logged.get(id);
    this.#logged.set(id, peers);
    if (logged !== undefined && logged !== peers)
      this.context.events.record(
        'table-replicated',
        `table ${spec.name} is now replicated with ${peers}`,
      );
  }

  async #follow(id: TableId): Promise<void> {
    const { controller, client } = this.context;
    for (let table = this.table(id); table && nextSettingsStep(table); ) {
      const outcome = await controller.command({
        kind: 'follow-settings',
        table: id,
        time: client.timeOfDay(),
      });
      const map = outcome?.kind === 'done' ? await client.refreshMap() : undefined;
      table = map && recordWith(map.tables, id);
    }
  }

  async #rounds(): Promise<void> {
    const { clock, thresholds, runner } = this.context;
    while (this.node.leadsController && this.#schedules.size > 0) {
      const now = clock.monotonic();
      const due = [...this.#schedules].filter(([, { dueAt }]) => dueAt <= now);
      for (const [, schedule] of due) {
        schedule.dueAt = now + schedule.pauseMs;
        schedule.pauseMs = Math.min(2 * schedule.pauseMs, thresholds.replicaRoundMs);
      }
      if (due.length > 0 && this.#isContinuous) await this.#round(due.map(([id]) => id));
      const nextAt = [...this.#schedules.values()].reduce(
        (first, { dueAt }) => Math.min(first, dueAt),
        now + POLL_MS,
      );
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        clock.after(Math.max(0, nextAt - clock.monotonic()), resolve);
      });
      await runner.pause(0);
    }
  }

  /** A round before the announcement of a restart would raise `complete` over lost changes. */
  get #isContinuous(): boolean {
    return this.node.continuity.isKnown && !this.context.links.hasMissedTime;
  }

  /** After a virtual machine resumes from a snapshot, only the clocks of the peers may show that time has passed. */
  async #readClocks(): Promise<void> {
    const { links, clock } = this.context;
    if (links.regions?.local) return;
    const byRegion = new Map(
      Array.from(feedsOf(this.node.map).values(), (feed) => [feed.peer.region, feed]),
    );
    const asked = [...byRegion].flatMap(([region, feed]) =>
      links.clocks.ageOf(region) > CLOCK_CHECK_MS ? links.askStatus(feed) : [],
    );
    if (asked.length > 0) await Promise.race([Promise.all(asked), wait(clock, CLOCK_CHECK_MS)]);
  }

  async #round(ids: readonly TableId[]): Promise<void> {
    const { client, controller, links, runner } = this.context;
    const survey = await surveyFeeds(client);
    await this.#readClocks();
    if (!this.#isContinuous) return;
    const tables = ids.flatMap((id) => {
      const table = recordWith((survey ?? this.node).map.tables, id);
      if (table && feedsOfTable(table).length > 0) return this.#progressOf(table, survey);
      this.#schedules.delete(id);
      return [];
    });
    if (tables.length > 0) await controller.command({ kind: 'advance-replicas', tables });
    // A backfill that has replaced lost records is in this map, since it was recorded before their position moved.
    const map = await client.refreshMap();
    if (!map) return;
    const feeds = feedsOf(map);
    for (const id of this.#deliveries.keys()) if (!feeds.has(id)) this.#deliveries.delete(id);
    for (const [id, feed] of feeds) {
      if (!ids.includes(feed.table.id)) continue;
      const report = reportFor(feed, this.#deliveries.get(id)?.confirmed);
      this.#reports.set(id, () => links.send(feed, report));
      runner.begin(`${id} report`, () => this.#report(id));
    }
  }

  /** A report that is made while another is in flight follows that one. */
  async #report(feed: number): Promise<void> {
    for (let send = this.#reports.get(feed); send; send = this.#reports.get(feed)) {
      this.#reports.delete(feed);
      await send();
    }
  }

  #progressOf(table: Table, survey: FeedSurvey | undefined): ReplicaProgress {
    const { clusterClock } = this.node;
    const timestamps = survey?.timestampsOf(table.id);
    const peers = table.replication?.peers ?? [];
    if (survey)
      for (const { feed } of peers) this.#trackDelivery(feed, survey, timestamps?.resolved);
    // The closed timestamp stays below open transactions, so that they commit with the timestamp of their own time however late that is.
    const closed =
      timestamps && clusterClock.isCertain
        ? Math.min(fromMs(this.#plausibleTime(table)), timestamps.preparedAt - 1)
        : 0;
    const refusing = peers.filter(
      ({ feed }) => this.context.links.troubleOf(feed)?.failure.kind === 'refused',
    );
    return {
      table: table.id,
      resolved: timestamps?.resolved ?? NO_TIMESTAMP,
      seal: closed,
      refusing: refusing.map(({ region }) => region),
    };
  }

  /** The closed timestamp never regresses, so it must not follow a clock that is far ahead of all peers. */
  #plausibleTime(table: Table): number {
    const now = this.node.clusterClock.now();
    const { clocks, regions } = this.context.links;
    const peers = table.replication?.peers ?? [];
    const ofPeers = clocks.latestOf(peers);
    if (ofPeers !== undefined) return Math.min(now, ofPeers + CLOCK_ERROR_MS);
    if (isUnconfirmed(table)) return 0;
    if (regions?.local) return now;
    // This node has never read the clock of a peer, but their reports show times that they have reached.
    const reported = Math.max(...peers.map(({ delivered }) => delivered));
    return Math.min(now, Math.floor(toMs(reported)) + CLOCK_ERROR_MS);
  }

  /** Under steady writes, the records of a survey are confirmed only by a later one. */
  #trackDelivery(feed: number, survey: FeedSurvey, resolved: number | undefined): void {
    const delivery = this.#deliveries.get(feed) ?? { confirmed: NO_TIMESTAMP, awaited: undefined };
    this.#deliveries.set(feed, delivery);
    const present = resolved === undefined ? undefined : { survey, resolved };
    const reached = [present, delivery.awaited].find(
      (one) => one && survey.confirms(feed, one.survey),
    );
    if (reached) delivery.confirmed = Math.max(delivery.confirmed, reached.resolved);
    if (reached || !delivery.awaited) delivery.awaited = present;
  }
}

/** A fingerprint that changes whenever the peers need a prompt report, or the backfill of a new replica may have advanced. */
function situationOf({ status, replication, shards }: Table): string {
  const peers = replication?.peers.map(({ copy, delivered }) => [
    copy?.attempt,
    delivered > NO_TIMESTAMP,
  ]);
  const isServed = shards.every(({ state }) => state === 'serving');
  return JSON.stringify([status, isServed, replication?.members, replication?.shared, peers]);
}
