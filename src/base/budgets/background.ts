import { invariant } from '../invariant/index.ts';
import type { Clock, Timer } from '../ports/index.ts';
import { TokenBucket } from './token-bucket.ts';

/**
 * - `catchUp` gives replicas what they lack: snapshots and entries from the log.
 * - `index` delivers changes to global indexes. It is part of the clients' writes, so it is only counted, and never waits.
 * - `bulk` is everything else, such as moves, backfills, backups and the scrub. During a catch-up it gets only its minimum.
 */
export type Priority = 'catchUp' | 'index' | 'bulk';
type PacedPriority = Exclude<Priority, 'index'>;

/** The fixed cost of processing an item, in bytes, which is added to its size. */
export const ITEM_COST_BYTES = 100;

const MIB = 1024 * 1024;
/** The rate with which work begins, unless clients already wait too long. In bytes per second. */
const FIRST_RATE = 16 * MIB;
/**
 * Work must finish however busy the node is, so it gets at least these rates, plus a multiple of what is written here. A replica has
 * to gain on the log, and moves have to keep up with a bulk load. The rate of `bulk` takes about a twentieth of a core.
 */
const MINIMUM_RATE = { catchUp: 4 * MIB, bulk: MIB };
const PROPOSALS_FACTOR = 2;
/**
 * The rate settles where the scheduling delay keeps this many requests waiting on average (Little's law), so that a few requests do not hold
 * up the work of a whole node. That delay is kept within these bounds, of which the lower one is little more than the error of a timer.
 */
const WAITING_REQUESTS = 0.5;
const TARGET_MS = { min: 2.5, max: 12 };
/** A delay counts as at most this multiple of the target, since a garbage collection or a stall of the machine says little about the rate. */
const EXCESS_MAX = 4;
/** The factor by which the rate grows in a tick without any delay. */
const GROWTH = 1.1;
/** The rate is at most this multiple of what was used, since nothing is known about a higher one. */
const HEADROOM = 3;
/** A slice of the full size takes up to this long. With a lower target, slices are smaller in proportion. */
const FULL_SLICE_MS = 10;
/** Two turns that take no longer than this together have had nothing to do. */
const QUIET_MS = 0.2;
/** Clients and work count as present for this long, and traffic is averaged over about this time. */
const RECENT_MS = 1_000;
/** Unused rate is saved up for this long, so that the time that a slice takes counts as part of its pause. */
const BURST_MS = 50;
/** Waiting work is polled this often, since the rate may have changed. */
const POLL_MS = 100;

export interface SliceLimits {
  readonly items: number;
  readonly bytes: number;
}

interface Waiter {
  readonly bytes: number;
  /** Its place in the queue: the position of the lane when it arrived, plus its size (self-clocked fair queueing). */
  readonly position: number;
  readonly isUrgent: (() => boolean) | undefined;
  readonly resolve: () => void;
}

interface Lane {
  waiting: Waiter[];
  readonly bucket: TokenBucket;
  /** The position of the waiter that was released last, and the time of that. */
  position: number;
  spentAt: number;
  /** Set while the first waiter waits for the rate. */
  timer?: Timer | undefined;
  /** Set while a release waits for the end of a turn. */
  isDue?: boolean;
}

/**
 * The one budget of a node for background work (Q2). Work takes what processor, disk and network have to spare: its rate grows while the
 * node's scheduling delay is below a target, and falls while it is above. The budget sets no timer while no work waits.
 */
export class BackgroundBudget {
  /** The operator's limit for `catchUp` and `bulk` together, in bytes per second. */
  limit: number;
  /** The rate at which work with a deadline finishes in time, in bytes per second. It adds to the minimum of `bulk`, within the limit. */
  deadlineRate = 0;
  /** All bytes since the start. */
  readonly spent: Record<Priority, number> = { catchUp: 0, index: 0, bulk: 0 };
  readonly #clock: Clock;
  readonly #lanes: Readonly<Record<PacedPriority, Lane>> = { catchUp: newLane(), bulk: newLane() };
  /** What `bulk` is owed by its minimum rate. That much is released however busy the event loop is. */
  readonly #owed = new TokenBucket(0, Number.NEGATIVE_INFINITY);
  #rate = FIRST_RATE;
  #delayMs = 0;
  #tickedAt: number;
  /** The tick after which a client last had a request. */
  #servedAt = Number.NEGATIVE_INFINITY;
  /** Bytes and requests since the last tick, and their recent means per second. */
  readonly #traffic = { paced: 0, proposals: 0, writes: 0, requests: 0 };
  readonly #recent = { ...this.#traffic };

  constructor(clock: Clock, limit = Number.POSITIVE_INFINITY) {
    this.limit = limit;
    this.#clock = clock;
    this.#tickedAt = clock.monotonic();
  }

  /** The recent mean of the scheduling delay, in milliseconds. */
  get delayMs(): number {
    return this.#delayMs;
  }

  /** The rate that `bulk` must get, in bytes per second. */
  get minimumRate(): number {
    return Math.min(this.#minimum('bulk'), this.rateOf('bulk'));
  }

  /** The limits of the next slice of work, given those for a node without clients. */
  sliceOf(full: SliceLimits): SliceLimits {
    const share = Math.min(1, this.#targetMs / FULL_SLICE_MS);
    return { items: Math.ceil(share * full.items), bytes: Math.ceil(share * full.bytes) };
  }

  /**
   * Must be called after each slice of work, with its size. Resolves when the work may continue, which is behind the requests of a turn.
   * Tasks get equal parts of the rate, whatever the size of their slices. Work that is or becomes urgent does not wait for the rate.
   */
  spend(priority: Priority, bytes: number, isUrgent?: () => boolean): Promise<void> {
    invariant(bytes >= 0, 'background work has a negative size');
    this.spent[priority] += bytes;
    if (priority === 'index') return Promise.resolve();
    if (isUrgent?.()) return new Promise((resolve) => this.#clock.endOfTurn(resolve));
    const lane = this.#lanes[priority];
    const { waiting, bucket } = lane;
    const position = lane.position + bytes;
    const at = waiting.findLastIndex((other) => other.position <= position) + 1;
    if (waiting.length === 0) {
      const rate = this.rateOf(priority);
      bucket.refill(this.#clock.monotonic(), rate, (rate * BURST_MS) / 1000);
      const { minimumRate } = this;
      if (priority === 'bulk')
        this.#owed.refill(this.#clock.monotonic(), minimumRate, (minimumRate * BURST_MS) / 1000);
    }
    return new Promise((resolve) => {
      waiting.splice(at, 0, { bytes, position, isUrgent, resolve });
      if (waiting.length === 1 || (at === 0 && lane.timer)) this.#releaseSoon(priority);
    });
  }

  /** Counts a request of a client that a replica on this node serves. */
  served(): void {
    this.#traffic.requests++;
    this.#servedAt = this.#tickedAt;
  }

  /** Counts a command that is proposed on this node. */
  proposed(bytes: number, isOfClient: boolean): void {
    this.#traffic.proposals += bytes;
    if (!isOfClient) return;
    this.#traffic.writes += bytes;
    this.served();
  }

  /** Adjusts the rate. Must be called with each tick of the node, with a sample of its scheduling delay. */
  tick(delayMs: number): void {
    const now = this.#clock.monotonic();
    const ms = Math.max(1, now - this.#tickedAt);
    const weight = 1 - Math.exp(-ms / RECENT_MS);
    const used = Math.max(this.#recent.paced, (1000 * this.#traffic.paced) / ms);
    for (const name of ['paced', 'proposals', 'writes', 'requests'] as const) {
      this.#recent[name] += weight * ((1000 * this.#traffic[name]) / ms - this.#recent[name]);
      this.#traffic[name] = 0;
    }
    this.#delayMs += weight * (delayMs - this.#delayMs);
    const known = Math.max(HEADROOM * used, FIRST_RATE);
    if (this.#hasClients) {
      const factor = GROWTH ** (1 - Math.min(delayMs / this.#targetMs, EXCESS_MAX));
      const minimum = this.#minimum(this.#isActive('catchUp') ? 'catchUp' : 'bulk');
      this.#rate = Math.min(Math.max(factor * this.#rate, minimum), known);
    } else this.#rate = known;
    this.#tickedAt = now;
  }

  /** The present rate in bytes per second. */
  rateOf(priority: PacedPriority): number {
    const { limit } = this;
    const rate = Math.max(this.#rate, this.#minimum(priority));
    const besideCatchUp = Math.min(this.#minimum('bulk'), limit / 4);
    if (priority === 'bulk')
      return this.#isActive('catchUp') ? besideCatchUp : Math.min(rate, limit);
    return Math.min(rate, this.#isActive('bulk') ? limit - besideCatchUp : limit);
  }

  get #hasClients(): boolean {
    return this.#tickedAt - this.#servedAt < RECENT_MS;
  }

  get #targetMs(): number {
    const ms = (1000 * WAITING_REQUESTS) / this.#recent.requests;
    return Math.min(Math.max(ms, TARGET_MS.min), TARGET_MS.max);
  }

  #minimum(priority: PacedPriority): number {
    const { proposals, writes } = this.#recent;
    const added = priority === 'bulk' ? writes + this.deadlineRate : PROPOSALS_FACTOR * proposals;
    return MINIMUM_RATE[priority] + added;
  }

  #isActive(priority: PacedPriority): boolean {
    const { waiting, spentAt } = this.#lanes[priority];
    return waiting.length > 0 || this.#clock.monotonic() - spentAt < RECENT_MS;
  }

  /**
   * Timers run before the sockets are read, so that work which began in one would be ahead of the requests. A request also needs several
   * turns, and would wait behind a slice in each. Beside clients, `bulk` therefore gives way: it gets one slice whenever the loop is quiet.
   */
  #releaseSoon(priority: PacedPriority): void {
    const lane = this.#lanes[priority];
    lane.timer?.cancel();
    lane.timer = undefined;
    if (lane.isDue) return;
    lane.isDue = true;
    const givesWay = priority === 'bulk' && this.#hasClients;
    const since = this.#clock.monotonic();
    const release = () => {
      const isQuiet = this.#clock.monotonic() - since <= QUIET_MS;
      lane.isDue = false;
      this.#release(priority, givesWay ? Number(isQuiet) : Number.POSITIVE_INFINITY);
    };
    this.#clock.endOfTurn(release, givesWay ? 2 : 1);
  }

  /** Releases the waiters that the rate allows, but no more than `slicesMax` beyond the minimum rate. */
  #release(priority: PacedPriority, slicesMax: number): void {
    const lane = this.#lanes[priority];
    const now = this.#clock.monotonic();
    const rate = this.rateOf(priority);
    const { bucket } = lane;
    const owed = priority === 'bulk' ? this.#owed : undefined;
    bucket.refill(now, rate);
    owed?.refill(now, this.minimumRate);
    const left: Waiter[] = [];
    let slices = 0;
    for (const waiter of lane.waiting) {
      const isTime = slices < slicesMax || waiter.bytes <= (owed?.tokens ?? 0);
      if (left.length === 0 && isTime && waiter.bytes <= bucket.tokens) {
        bucket.tokens -= waiter.bytes;
        if (owed) owed.tokens = Math.max(0, owed.tokens - waiter.bytes);
        lane.position = waiter.position;
        slices++;
      } else if (!waiter.isUrgent?.()) {
        left.push(waiter);
        continue;
      }
      lane.spentAt = now;
      this.#traffic.paced += waiter.bytes;
      waiter.resolve();
    }
    lane.waiting = left;
    const [first] = left;
    if (!first) return;
    const waitMs = Math.ceil((1000 * (first.bytes - bucket.tokens)) / rate);
    if (waitMs > 0)
      lane.timer = this.#clock.after(Math.min(waitMs, POLL_MS), () => this.#releaseSoon(priority));
    else {
      // Tokens that could not be used would otherwise add up, and be spent without regard to the delay.
      bucket.tokens = Math.min(bucket.tokens, first.bytes + (rate * BURST_MS) / 1000);
      this.#releaseSoon(priority);
    }
  }
}

function newLane(): Lane {
  const never = Number.NEGATIVE_INFINITY;
  return { waiting: [], bucket: new TokenBucket(0, never), position: 0, spentAt: never };
}
