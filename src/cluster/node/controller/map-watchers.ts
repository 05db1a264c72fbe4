import type { Buggify, Clock } from '../../../base/ports/index.ts';
import {
  type ClusterMap,
  type ControllerReply,
  recordChanges,
  recordWith,
  type Stream,
  type Table,
} from '../../../state/controller/index.ts';

/** A watcher gets a response after at most this long, in milliseconds, even if the map has not changed. */
const WATCH_MS_MAX = 2_000;
/** After a map, watchers get the next one only after this time for each node of the cluster, which bounds the time spent on sending. */
const GATHER_MS_PER_NODE = 2;
const GATHER_MS_MAX = WATCH_MS_MAX / 4;

interface Watcher {
  readonly after: number;
  readonly expiresAt: number;
  readonly reply: (reply: ControllerReply) => void;
}

/**
 * The nodes that wait for a newer map. A lone change reaches them at once. While maps follow each other quickly, they get only some of
 * them, and all get the same ones, so that each delta is encoded once (C17).
 */
export class MapWatchers {
  readonly #clock: Clock;
  readonly #buggify: Buggify;
  #watchers: Watcher[] = [];
  #newest: ClusterMap | undefined;
  #published: ClusterMap | undefined;
  #nextAt = Number.NEGATIVE_INFINITY;
  #isScheduled = false;

  constructor(clock: Clock, buggify: Buggify) {
    this.#clock = clock;
    this.#buggify = buggify;
  }

  /** The map that watchers have been given last. */
  get published(): ClusterMap | undefined {
    return this.#published;
  }

  add(after: number, reply: Watcher['reply']): void {
    this.#watchers.push({ after, expiresAt: this.#clock.monotonic() + WATCH_MS_MAX, reply });
  }

  /** `mayGather` is false on a node that has its maps from others, which have gathered them already. */
  onMap(map: ClusterMap, mayGather: boolean): void {
    const before = this.#newest;
    this.#newest = map;
    const waitMs = this.#nextAt - this.#clock.monotonic();
    if (!mayGather || !before || waitMs <= 0 || isUrgent(before, map)) this.#publish(map);
    else if (!this.#isScheduled) {
      this.#isScheduled = true;
      this.#clock.after(waitMs, () => {
        this.#isScheduled = false;
        if (this.#newest && this.#newest !== this.#published) this.#publish(this.#newest);
      });
    }
  }

  /** Gives this response to the watchers that have waited long enough. */
  expire(response: ControllerReply): void {
    const now = this.#clock.monotonic();
    if (now < (this.#watchers[0]?.expiresAt ?? Number.POSITIVE_INFINITY)) return;
    const expired = this.#watchers.filter(({ expiresAt }) => expiresAt <= now);
    this.#watchers = this.#watchers.filter(({ expiresAt }) => expiresAt > now);
    for (const { reply } of expired) reply(response);
  }

  #publish(map: ClusterMap): void {
    const isForced = this.#watchers.length > 0 && this.#buggify('controller: maps are gathered');
    const gatherMs = isForced ? GATHER_MS_MAX : GATHER_MS_PER_NODE * map.nodes.length;
    this.#nextAt = this.#clock.monotonic() + Math.min(gatherMs, GATHER_MS_MAX);
    this.#published = map;
    const told = this.#watchers.filter(({ after }) => map.number > after);
    this.#watchers = this.#watchers.filter(({ after }) => map.number <= after);
    for (const { reply } of told) reply({ kind: 'map', map });
  }
}

/** Whether rights or the level have changed, or a table or stream has come, gone or got another status. Clients wait for those. */
function isUrgent(before: ClusterMap, after: ClusterMap): boolean {
  const differs = <R extends Table | Stream>(
    old: readonly R[],
    next: readonly R[],
    rightsOf: (record: R) => unknown,
  ) => {
    const { changed, gone } = recordChanges(old, next);
    const comparableJson = (record: R | undefined) =>
      record && JSON.stringify([record.status, rightsOf(record)]);
    return (
      gone.length > 0 ||
      changed.some((one) => comparableJson(one) !== comparableJson(recordWith(old, one.id)))
    );
  };
  return (
    before.keys !== after.keys ||
    before.requiresKeys !== after.requiresKeys ||
    before.level !== after.level ||
    differs(before.tables, after.tables, ({ spec }) => [spec.policy, spec.tags]) ||
    differs(before.streams ?? [], after.streams ?? [], ({ policy }) => policy)
  );
}
