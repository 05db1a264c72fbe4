import { Prng } from '../../../support/prng.ts';
import { REMOVED, Region, SHARDS } from './region.ts';
import type { Rule, Violation } from './rules.ts';
import type { Observer, Shard } from './shard.ts';
import { type Change, compareVersions, NONE } from './version.ts';

const KEYS = 4;
/** At level 6, the items of this key are due at this age. Those of the others may expire at any time. */
const TIMED = { key: 0, life: 100 };
const STEPS = 1_500;
const REGIONS_MAX = 6;
/** So many times everything is done once more after the faults have ended. */
const PASSES_TO_REST = 16;

interface Message {
  readonly from: number;
  readonly to: number;
  /** Counted in steps. */
  readonly dueAt: number;
  arrive(): void;
}

/**
 * One history of a global table, drawn from a seed. Clients write, regions join and are lost, clocks jump, journals are trimmed, and messages
 * are lost, late and doubled. Then the faults end, and the regions that are left must agree on the newest version of each key.
 */
export class History {
  readonly #random: Prng;
  readonly #observer: Observer;
  readonly #violations = new Set<Violation>();
  readonly #regions: Region[];
  readonly #cuts = new Set<string>();
  readonly #skew: number;
  readonly #level: 5 | 6;
  #messages: Message[] = [];
  #now = 0;
  #isCalm = false;

  constructor(seed: number, without?: Rule, level: 5 | 6 = 5) {
    this.#level = level;
    this.#random = new Prng(seed);
    this.#skew = this.#pick([0, 30, 3_000]);
    this.#observer = {
      holds: (rule) => rule !== without,
      violated: (violation) => this.#violations.add(violation),
    };
    this.#regions = [new Region(0, this.#observer)];
  }

  run(): readonly Violation[] {
    const steps = this.#steps();
    // The later a history ends, the more of its mistakes are overwritten.
    const end = STEPS / 10 + this.#random.below(STEPS);
    for (; this.#now < end; this.#now++) {
      const region = this.#pick(this.#live);
      this.#pick(steps)(region, this.#pick(region.shards));
      this.#deliver();
    }
    this.#comeToRest();
    // A region that has been removed without knowing it may have added others, which go on as a table of their own.
    for (const { id, peers } of this.#live)
      this.#check(this.#live.filter((other) => other.id === id || peers.has(other.id)));
    return [...this.#violations];
  }

  get #live(): readonly Region[] {
    return this.#regions.filter(({ isGone }) => !isGone);
  }

  /** Each history has its own mixture, so that some have hardly any writes, and others hardly any rounds. */
  #steps(): readonly ((region: Region, shard: Shard) => void)[] {
    const random = this.#random;
    const client = (act: (shard: Shard, key: number, time: number) => void) => (region: Region) => {
      const key = random.below(KEYS);
      if (region.isActive) act(shardOf(region, key), key, this.#timeIn(region));
    };
    const value = () => (random.once(3) ? undefined : random.below(3));
    const weighted: [number, (region: Region, shard: Shard) => void][] = [
      [10, client((shard, key, time) => shard.write(key, value(), time))],
      [2, client((shard, key, time) => shard.prepare(key, value(), time))],
      [8, client((shard, key) => shard.commit(key))],
      [
        3,
        client((shard, key, time) =>
          shard.expire(key, time, this.#level === 6 && key === TIMED.key ? TIMED.life : undefined),
        ),
      ],
      [30, (region, shard) => region.configure(shard)],
      [10, (region, shard) => shard.sweep(this.#timeIn(region))],
      [30, (region, shard) => this.#push(region, shard)],
      [20, (region, shard) => this.#copy(region, shard)],
      [30, (region) => this.#round(region)],
      [2, (region, shard) => this.#trim(region, shard)],
      [2, (region) => this.#cutOrMend(region)],
      [1, (region) => this.#setClock(region)],
      [2, (region) => this.#add(region)],
      [1, (region) => this.#remove(region)],
    ];
    return weighted.flatMap(([weight, step]) =>
      Array.from({ length: weight * this.#pick([1, 1, 4]) }, () => step),
    );
  }

  #push(region: Region, shard: Shard): void {
    for (const id of region.peers.keys()) {
      const feed = shard.feed(id);
      if (feed.trimmed > feed.confirmed) {
        const isRecorded = this.#observer.holds(
          'a gap is recorded as a copy before the position moves',
        );
        // A leader may end between any two of its steps.
        if (this.#level === 6) region.addPass(id);
        else if (isRecorded || !this.#fails(4)) region.beginCopy(id);
        if (isRecorded && this.#fails(4)) continue;
        feed.confirmed = feed.trimmed;
      }
      const end = feed.records.length;
      if (end === feed.confirmed) continue;
      this.#sendChanges(region, id, feed.records.slice(feed.confirmed), () => {
        feed.confirmed = Math.max(feed.confirmed, end);
      });
    }
  }

  #copy(region: Region, shard: Shard): void {
    const { holds } = this.#observer;
    if (!region.hasFeeds(shard) && holds('a copy waits until the shard has the feeds of the map'))
      return;
    const number = region.shards.indexOf(shard);
    const closed = shard.settings?.closed ?? NONE;
    for (const [id, { copy, complete }] of region.peers) {
      if (!copy?.left.has(number)) continue;
      const changes = [...shard.versions]
        .map(([key, version]) => ({ ...version, key }))
        .filter(
          ({ value, date }) =>
            date > Math.max(complete, copy.delivered ?? NONE) &&
            (value !== undefined || holds('a copy has the tombstones')),
        );
      this.#sendChanges(region, id, changes, () => region.copied(id, copy.attempt, number, closed));
    }
  }

  #sendChanges(
    region: Region,
    to: number,
    changes: readonly Change[],
    confirmed: () => void,
  ): void {
    this.#send(region.id, to, (peer) => {
      const taken = changes.map((change) =>
        shardOf(peer, change.key).receive(region.id, change, this.#timeIn(peer)),
      );
      if (taken.every(Boolean)) this.#send(to, region.id, confirmed);
    });
  }

  #round(region: Region): void {
    for (const [to, report] of region.round(this.#timeIn(region)))
      this.#send(region.id, to, (peer) => peer.hear(report));
  }

  #trim(region: Region, shard: Shard): void {
    for (const id of region.peers.keys()) shard.feed(id).trimmed = shard.feed(id).records.length;
  }

  #cutOrMend({ id }: Region): void {
    if (this.#random.once(2)) this.#cuts.clear();
    else this.#cuts.add(`${id} ${this.#pick(this.#live).id}`);
  }

  #setClock(region: Region): void {
    region.offset = this.#random.below(2 * this.#skew + 1) - this.#skew;
  }

  /** Two regions may each add one at the same time. The one that asks may not get the answer, and then hears of it by a report. */
  #add(region: Region): void {
    if (!region.isActive || this.#regions.length === REGIONS_MAX || this.#live.length > 3) return;
    const added = new Region(this.#regions.length, this.#observer, region);
    this.#setClock(added);
    this.#regions.push(added);
    if (!this.#fails(4)) region.merge(added.members);
  }

  /** The region that is removed may be lost, or may go on for a while without knowing. */
  #remove(region: Region): void {
    const id = this.#pick([...region.peers.keys()]);
    if (id === undefined || !region.isActive || !this.#random.once(3)) return;
    region.merge(new Map([[id, REMOVED]]));
    if (this.#random.once(2)) (this.#regions[id] as Region).isGone = true;
  }

  #send(from: number, to: number, arrive: (receiver: Region) => void): void {
    const receiver = this.#regions[to] as Region;
    for (let copies = this.#fails(8) ? this.#random.below(3) : 1; copies > 0; copies--) {
      const dueAt = this.#now + this.#random.below(this.#fails(10) ? STEPS : 10);
      this.#messages.push({ from, to, dueAt, arrive: () => receiver.isGone || arrive(receiver) });
    }
  }

  #deliver(until = this.#now): void {
    const due = this.#messages.filter(({ dueAt }) => dueAt <= until);
    if (due.length === 0) return;
    this.#messages = this.#messages.filter(({ dueAt }) => dueAt > until);
    for (const { from, to, arrive } of due) if (!this.#cuts.has(`${from} ${to}`)) arrive();
  }

  /** The messages that are very late arrive last, when all tombstones are gone. */
  #comeToRest(): void {
    this.#isCalm = true;
    this.#cuts.clear();
    const late = this.#messages.splice(0);
    for (let pass = 0; pass < PASSES_TO_REST; pass++) {
      this.#now += STEPS;
      for (const region of this.#live) this.#doEverything(region);
      // The report of a removed region is answered with its removal, and a region that has no replica any more says so.
      for (const region of this.#live) {
        for (const id of region.peers.keys()) {
          const peer = this.#regions[id] as Region;
          if (peer.isGone) region.merge(new Map([[id, REMOVED]]));
          else if (peer.rejects(region)) region.isGone = true;
        }
      }
      if (pass === PASSES_TO_REST / 2) this.#messages.push(...late);
      while (this.#messages.length > 0) this.#deliver(Number.POSITIVE_INFINITY);
    }
  }

  #doEverything(region: Region): void {
    for (const shard of region.shards) {
      for (const key of [...shard.locks.keys()]) shard.commit(key);
      region.configure(shard);
      shard.sweep(this.#timeIn(region));
      if (this.#level === 6) shard.expire(TIMED.key, this.#timeIn(region), TIMED.life);
      this.#push(region, shard);
      this.#copy(region, shard);
    }
    this.#round(region);
  }

  #check(live: readonly Region[]): void {
    const { violated } = this.#observer;
    if (live.some(({ isActive }) => !isActive)) violated('no rest');
    for (let key = 0; key < KEYS; key++) {
      const stored = live.map((region) => shardOf(region, key).versions.get(key));
      const newest = live
        .map((region) => shardOf(region, key).newest.get(key))
        .sort((a, b) => compareVersions(a, b))
        .findLast(Boolean);
      if (stored.some((version) => version && version.value === undefined)) violated('no rest');
      if (stored.some((version) => version?.value !== stored[0]?.value))
        violated('replicas differ');
      else if (stored[0]?.value !== newest?.value) violated('a write is lost');
      // No replica may become active without the items that are older than all replicas.
      const first = shardOf(this.#regions[0] as Region, key).newest.get(key);
      if (first?.stamp === 0 && first.value !== undefined && (newest?.stamp ?? NONE) < 0)
        violated('a write is lost');
    }
  }

  /** Clocks are coarse, so that stamps are often equal. */
  #timeIn({ offset }: Region): number {
    return 10_000 + 20 * Math.floor((this.#now + offset) / 20);
  }

  #fails(onceIn: number): boolean {
    return !this.#isCalm && this.#random.once(onceIn);
  }

  #pick<T>(list: readonly T[]): T {
    return list[this.#random.below(Math.max(1, list.length))] as T;
  }
}

function shardOf({ shards }: Region, key: number): Shard {
  return shards[key % SHARDS] as Shard;
}
