import type { Clock } from '../../base/ports/index.ts';
import type { Index, RaftStatus, ReplicaId } from '../../raft/index.ts';

/** A follower is behind if it lacks an entry that was committed this long ago, in milliseconds. */
const SAMPLE_MS = 1_000;
/** The speeds of a follower and of the load are compared over this time, in milliseconds. */
const WINDOW_MS = 10_000;
/**
 * A disk whose writes take seconds keeps its follower behind whatever the load is. A sick follower therefore causes throttling only when
 * its lag exceeds this longer window, as it does if the disk lacks bandwidth (F45).
 */
const SICK_WINDOW_MS = 60_000;
/** If a follower is not catching up, proposals are throttled to this fraction of its speed. */
const LOAD_SHARE = 2 / 3;
/** A follower that applies less than this fraction of the load is considered faulty, and proposals are not throttled for it (F45). */
const SLOWEST_SHARE = 1 / 3;

type Followers = Pick<RaftStatus, 'followers' | 'commit'>;

interface Laggard {
  readonly since: number;
  /** The beginning of the present window. Undefined while the follower is unreachable or gets a snapshot. */
  window: { readonly at: number; readonly match: Index; readonly commit: Index } | undefined;
  /**
   * Set while proposals are throttled for this follower: the rate before throttling and the current limit, in entries per
   * millisecond.
   */
  throttle: { readonly load: number; readonly limit: number } | undefined;
}

/**
 * Tracks a leader's lagging followers. If one of them applies entries without reducing its lag, proposals are throttled until it has
 * caught up. Otherwise the group would have one copy fewer for as long as the load lasts (S4).
 */
export class FollowerFlowControl {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #silentTicksMax: number;
  readonly #isSick: (id: ReplicaId) => boolean;
  #laggards = new Map<ReplicaId, Laggard>();
  #sampledAt: number;
  #commit: Index = 0;
  /** In proposals per millisecond. */
  #limit = Number.POSITIVE_INFINITY;
  #nextAt = Number.NEGATIVE_INFINITY;

  constructor(
    clock: Pick<Clock, 'monotonic'>,
    silentTicksMax: number,
    isSick: (id: ReplicaId) => boolean = () => false,
  ) {
    this.#isSick = isSick;
    this.#clock = clock;
    this.#silentTicksMax = silentTicksMax;
    this.#sampledAt = clock.monotonic();
  }

  /** The followers that are behind, and for how many milliseconds they have been. */
  get behind(): readonly { readonly id: ReplicaId; readonly ms: number }[] {
    const now = this.#clock.monotonic();
    return Array.from(this.#laggards, ([id, { since }]) => ({ id, ms: now - since }));
  }

  /** The proposals that are allowed in a second. It is infinite while no follower needs a limit. */
  get limit(): number {
    return 1_000 * this.#limit;
  }

  /** Whether the next proposal would come too early. */
  get isThrottling(): boolean {
    return this.#limit !== Number.POSITIVE_INFINITY && this.#clock.monotonic() < this.#nextAt;
  }

  /** Whether one more proposal may be made now. If so, it is counted. */
  admits(): boolean {
    if (this.#limit === Number.POSITIVE_INFINITY) return true;
    const now = this.#clock.monotonic();
    if (now < this.#nextAt) return false;
    this.#nextAt = Math.max(this.#nextAt, now - SAMPLE_MS) + 1 / this.#limit;
    return true;
  }

  /** Must be called at least about once a second. */
  tick(raft: { status(): Followers }): void {
    const now = this.#clock.monotonic();
    if (now - this.#sampledAt < SAMPLE_MS) return;
    const { followers, commit } = raft.status();
    const before = this.#laggards;
    this.#laggards = new Map();
    this.#limit = Number.POSITIVE_INFINITY;
    for (const { id, match, state, silentTicks } of followers) {
      if (match >= this.#commit) continue;
      const known = before.get(id);
      const fresh = {
        since: known?.since ?? this.#sampledAt,
        window: undefined,
        throttle: undefined,
      };
      const getsEntries = state !== 'snapshot' && silentTicks < this.#silentTicksMax;
      const laggard = getsEntries && known ? known : fresh;
      if (getsEntries) compare(laggard, { at: now, match, commit }, this.#isSick(id));
      this.#laggards.set(id, laggard);
      this.#limit = Math.min(this.#limit, laggard.throttle?.limit ?? this.#limit);
    }
    this.#sampledAt = now;
    this.#commit = commit;
  }
}

/** At the end of a window, sets the rate limit for the next one. */
function compare(laggard: Laggard, now: NonNullable<Laggard['window']>, isSick: boolean): void {
  laggard.window ??= now;
  const { window, throttle } = laggard;
  const ms = now.at - window.at;
  if (ms < (isSick && !throttle ? SICK_WINDOW_MS : WINDOW_MS)) return;
  const speed = (now.match - window.match) / ms;
  const load = throttle?.load ?? (now.commit - window.commit) / ms;
  const limit = LOAD_SHARE * speed;
  // A follower that is late by a constant time, as over a long connection, is as fast as the load and must not slow it.
  const isFar = now.match < window.commit;
  const isNeeded = throttle !== undefined || (isFar && limit < load);
  laggard.throttle = isNeeded && speed > SLOWEST_SHARE * load ? { load, limit } : undefined;
  laggard.window = now;
}
