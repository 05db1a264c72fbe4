import type { Rule, Violation } from './rules.ts';
import { type Change, compareVersions, NONE, type Version } from './version.ts';

/** What a shard has learned from its region's map, which may be long ago. */
export interface Settings {
  readonly peers: readonly number[];
  readonly closed: number;
  readonly floor: number;
}

export interface Feed {
  readonly records: Change[];
  /** The records before these positions are deleted, and are confirmed by the peer or replaced by a copy. */
  trimmed: number;
  confirmed: number;
}

export interface Observer {
  holds(rule: Rule): boolean;
  violated(violation: Violation): void;
}

interface Lock {
  readonly time: number;
  readonly value: number | undefined;
  readonly seen: number | undefined;
}

/** One shard with its journal. Its log is taken as linearizable, so that each method is one entry. */
export class Shard {
  /** Undefined: the table is an ordinary one. */
  settings: Settings | undefined;
  readonly versions = new Map<number, Version>();
  /** The newest version of each key that the shard has had, or would have had with all rules. Only the checks read it. */
  readonly newest = new Map<number, Version>();
  readonly locks = new Map<number, Lock>();
  readonly #feeds = new Map<number, Feed>();
  readonly #observer: Observer;

  constructor(observer: Observer) {
    this.#observer = observer;
  }

  feed(peer: number): Feed {
    const feed = this.#feeds.get(peer) ?? { records: [], trimmed: 0, confirmed: 0 };
    this.#feeds.set(peer, feed);
    return feed;
  }

  write(key: number, value: number | undefined, time: number): void {
    if (this.locks.has(key)) return;
    const { holds } = this.#observer;
    const old = this.versions.get(key);
    if (!this.settings) {
      this.#writeUnstamped(key, value);
      return;
    }
    const stamp = Math.max(
      time,
      holds('a write is stamped above the closed timestamp') ? this.settings.closed + 1 : 0,
      holds('a write is stamped above what it replaces') ? (old?.stamp ?? 0) + 1 : 0,
    );
    const change = { key, stamp, value, date: stamp };
    // Whatever the clocks show, a write must outlive the versions that its region has had.
    if (compareVersions(change, this.newest.get(key)) <= 0)
      this.#observer.violated('a write is lost');
    this.newest.set(key, change);
    if (old?.value === value && !holds(ruleForUnchanged(old))) return;
    this.#install(change);
  }

  prepare(key: number, value: number | undefined, time: number): void {
    if (!this.locks.has(key))
      this.locks.set(key, { time, value, seen: this.versions.get(key)?.value });
  }

  commit(key: number): void {
    const lock = this.locks.get(key);
    if (!lock) return;
    if (lock.seen !== this.versions.get(key)?.value)
      this.#observer.violated('a commit overwrites what it has not seen');
    this.locks.delete(key);
    this.write(key, lock.value, lock.time);
  }

  /** Without `life`, any item may be due in one region and never in the others, as if time to live were switched off in between. */
  expire(key: number, time: number, life?: number): void {
    const { holds } = this.#observer;
    const old = this.versions.get(key);
    if (old?.value === undefined || this.locks.has(key)) return;
    const due = life && old.stamp + life;
    if (due && due > time) return;
    if (!this.settings) {
      this.#writeUnstamped(key, undefined);
      return;
    }
    const now = Math.max(time, this.settings.closed + 1, old.stamp);
    const stamp = holds('expiry keeps the stamp of the item') ? old.stamp : now;
    const date = holds('the tombstone of an expiry has a date of its own') ? now : stamp;
    this.newest.set(key, { ...old, value: undefined });
    this.#install({ key, stamp, value: undefined, date, expired: old.stamp, due });
  }

  /** Returns false if the sender has to try again. */
  receive(from: number, change: Change, time: number): boolean {
    const { holds, violated } = this.#observer;
    const { key, stamp } = change;
    if (!this.settings?.peers.includes(from)) return false;
    const old = this.versions.get(key);
    if (!old && stamp <= this.settings.floor && holds('a change at or below the floor is dropped'))
      return true;
    if (old?.stamp === stamp && old.value !== undefined && change.value !== undefined)
      if (!holds('a tie is decided alike everywhere')) return true;
    if (compareVersions(change, old) <= 0) return true;
    const item = old?.value === undefined ? old?.served : old;
    const isEarly = item && change.due && (item.stamp === stamp ? change.due : change.date) > time;
    const served = isEarly && holds('an early expiry is deferred') ? item : undefined;
    if (item && !served && (change.due ?? 0) > time) violated('a live item expires');
    if (this.locks.has(key) && holds('a locked item takes no change')) return false;
    const meant = { ...change, stamp: change.expired ?? stamp };
    if (compareVersions(meant, this.newest.get(key)) > 0) this.newest.set(key, meant);
    else if (change.value !== undefined) violated('an old version returns');
    this.versions.set(key, { ...change, served });
    return true;
  }

  sweep(time: number): void {
    const { floor = NONE, peers = [] } = this.settings ?? {};
    for (const [key, { served, ...version }] of this.versions) {
      const { value, date } = version;
      if (served && date <= time) this.versions.set(key, version);
      if (value !== undefined || served) continue;
      if (date <= floor || peers.length === 0) this.versions.delete(key);
      // Without peers, nobody has an older version that a later write would have to beat.
      if (peers.length === 0) this.newest.set(key, { stamp: 0, value, date: 0 });
    }
  }

  #install(change: Change): void {
    this.versions.set(change.key, change);
    for (const peer of this.settings?.peers ?? []) this.feed(peer).records.push(change);
  }

  #writeUnstamped(key: number, value: number | undefined): void {
    for (const versions of [this.versions, this.newest]) {
      if (value === undefined) versions.delete(key);
      else versions.set(key, { stamp: 0, value, date: 0 });
    }
  }
}

function ruleForUnchanged(old: Version | undefined): Rule {
  if (!old) return 'the deletion of an absent key leaves a tombstone';
  return old.value === undefined
    ? 'a newer deletion raises a tombstone'
    : 'a write that changes nothing is stamped';
}
