import { invariant } from '../../base/invariant/index.ts';
import { fromMs, wait } from '../../base/ports/index.ts';
import {
  type ClusterMap,
  CONTROLLER_GROUP,
  type GroupId,
  recordWith,
  type ShardRecord,
  type Table,
} from '../../state/controller/index.ts';
import {
  type FeedSegment,
  type FeedState,
  feedIdOf,
  lowestShard,
} from '../../state/store/index.ts';
import type { ClusterClient } from '../router/index.ts';
import { feedsOfTable } from './feeds.ts';

const DRAIN_POLL_MS = 50;

/** The state of the feeds in all groups, collected after the map was read. */
export class FeedSurvey {
  readonly map: ClusterMap;
  readonly #shards = new Map<string, FeedState['shards'][number]>();
  /** By feed, and then by group, shard and epoch. */
  readonly #segments = new Map<number | undefined, Map<string, FeedSegment>>();

  readonly #quiesced = new Set<string>();

  constructor(map: ClusterMap, states: ReadonlyMap<GroupId, FeedState>) {
    this.map = map;
    for (const [group, { shards, segments, quiesced }] of states) {
      for (const shard of quiesced) this.#quiesced.add(`${group} ${shard}`);
      for (const shard of shards) this.#shards.set(`${shard.shard} ${shard.epoch}`, shard);
      for (const segment of segments) {
        invariant(
          segment.acknowledged <= segment.last,
          '[U4] a feed is acknowledged beyond its end',
        );
        const ofFeed = this.#segments.getOrInsertComputed(feedIdOf(segment), () => new Map());
        ofFeed.set(`${group} ${segment.shard} ${segment.epoch}`, segment);
      }
    }
  }

  /**
   * `resolved`: the segments of this survey have all changes of the table that are dated up to it. `preparedAt`: the timestamp of its oldest open
   * transaction. Undefined unless each shard is served exactly as the map says, since only then its predecessors had ended before the survey.
   */
  timestampsOf(
    table: Table['id'],
  ): { readonly resolved: number; readonly preparedAt: number } | undefined {
    const shards = recordWith(this.map.tables, table)?.shards ?? [];
    const stateOf = ({ id, epoch }: ShardRecord) => this.#shards.get(`${id} ${epoch}`);
    const { timestamp: resolved } = lowestShard(shards, (one) => stateOf(one)?.closed);
    const { timestamp: preparedAt = 0 } = lowestShard(
      shards,
      (one) => stateOf(one)?.preparedAt || Number.POSITIVE_INFINITY,
    );
    return shards.length > 0 && resolved !== undefined ? { resolved, preparedAt } : undefined;
  }

  /** Whether a replica that is being deleted can make no more changes, and its feeds are confirmed to their ends. */
  isDrained({ id, shards, replication }: Table): boolean {
    return (
      this.timestampsOf(id) !== undefined &&
      shards.every((shard) => this.#quiesced.has(`${shard.group} ${shard.id}`)) &&
      (replication?.peers ?? []).every(({ feed }) => this.confirms(feed, this))
    );
  }

  /**
   * Whether each record that a feed had in an earlier survey, or in this one, is confirmed by now or was replaced by a copy. A segment is
   * dropped only when that holds for all its records.
   */
  confirms(feed: number, earlier: FeedSurvey): boolean {
    const now = this.#segments.get(feed);
    return [...(earlier.#segments.get(feed) ?? [])].every(
      ([name, { last }]) => (now?.get(name)?.acknowledged ?? last) >= last,
    );
  }
}

/** Asks every group, since records stay where they were written. Resolves with undefined if one does not answer. */
export async function surveyFeeds(client: ClusterClient): Promise<FeedSurvey | undefined> {
  const map = await client.refreshMap();
  if (!map) return undefined;
  const groups = map.groups.map(({ id }) => id).filter((id) => id !== CONTROLLER_GROUP);
  const states = new Map<GroupId, FeedState>();
  const ask = async (group: GroupId) => {
    const reply = await client.askLeader({ kind: 'feed-state', group });
    if (reply?.kind === 'feed-state') states.set(group, reply);
  };
  await Promise.all(groups.map(ask));
  return states.size === groups.length ? new FeedSurvey(map, states) : undefined;
}

/** Waits until the peers of a table have every change that it made before the call. Resolves with false if that takes longer. */
export async function drainFeeds(
  client: ClusterClient,
  table: Table['id'],
  msMax: number,
): Promise<boolean> {
  const { clock, cluster } = client;
  const until = clock.monotonic() + msMax;
  const since = fromMs(client.timeOfDay());
  let first: FeedSurvey | undefined;
  for (; clock.monotonic() < until && !cluster.isStopped; await wait(clock, DRAIN_POLL_MS)) {
    const survey = await surveyFeeds(client);
    // A transaction that was acknowledged before the call reaches the feeds only with its commit.
    if ((survey?.timestampsOf(table)?.preparedAt ?? 0) > since) first ??= survey;
    const [earlier, map] = [first, await client.refreshMap()];
    const record = map && recordWith(map.tables, table);
    const peers = record ? feedsOfTable(record).map(({ peer }) => peer) : [];
    if (map && peers.length === 0) return true;
    if (!survey || !earlier || !map) continue;
    if (peers.every(({ feed, copy }) => !copy && survey.confirms(feed, earlier))) return true;
  }
  return false;
}
