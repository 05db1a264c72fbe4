import { invariant } from '../invariant/index.ts';
import type { Clock } from '../ports/index.ts';
import { ClientLatency, type Tolerance } from './client-latency.ts';
import { TokenBucket } from './token-bucket.ts';

/**
 * - `catchUp` gives replicas what they lack: snapshots and entries from the log.
 * - `rebalance` is the snapshot for a planned move, whose group has all its replicas. It counts as `catchUp` and waits in the same queue, which
 *   yields to clients like bulk work while it has no other work.
 * - `index` delivers changes to global indexes. It is part of the clients' writes, so it never waits, and leaves less for `bulk`.
 * - `bulk` is everything else: moves, splits, backfills, purges and restores. During a catch-up it gets only its minimum.
 * - `deferrable` is bulk work that need not keep up with the writes of clients, such as backups and the scrub. It counts as `bulk` and waits in the
 *   same queue, which yields to clients sooner and further while it has no other work.
 */
export type Priority = 'catchUp' | 'rebalance' | 'index' | 'bulk' | 'deferrable';
type Counted = Exclude<Priority, 'rebalance' | 'deferrable'>;
type Paced = Exclude<Counted, 'index'>;
/** The highest priority of the work in a queue. */
type Pressing = Exclude<Priority, 'index'>;

const COUNTED_AS: Readonly<Record<Priority, Counted>> = {
  catchUp: 'catchUp',
  rebalance: 'catchUp',
  index: 'index',
  bulk: 'bulk',
  deferrable: 'bulk',
};

/** The fixed cost of processing an item, in bytes, which is added to its size. */
export const ITEM_COST_BYTES = 100;

const MIB = 1024 * 1024;
/** The rate with which work begins after a pause, in bytes per second. */
const FIRST_RATE = 16 * MIB;
/** The initial rate for deferrable work and planned moves on a node that has clients. */
const FIRST_YIELDING_RATE = MIB / 2;
/**
 * A rate learned from such work does not apply to other work, so the rate is reset to its initial value once other work
 * reaches this size within about a second. Resetting for less, such as the expiry of a few items, would repeatedly make a backup run too fast.
 */
const PRESSING_BYTES = MIB / 4;
/**
 * Work must finish however busy the node is, so it gets at least these rates, plus a multiple of what is written here. A replica has
 * to gain on the log, and moves have to keep up with a bulk load.
 */
const MINIMUM_RATE = { catchUp: 4 * MIB, rebalance: MIB, bulk: 2 * MIB, deferrable: MIB / 4 };
const PROPOSALS_FACTOR = 2;
/** How much longer the requests of clients may take because of background work. */
const TOLERANCE: Readonly<Record<Pressing, Tolerance>> = {
  catchUp: { factor: 2, slackMs: 10 },
  rebalance: { factor: 1.5, slackMs: 2 },
  bulk: { factor: 1.5, slackMs: 2 },
  deferrable: { factor: 1.2, slackMs: 0.5 },
};
/**
 * The fraction of the rate that is left after each window in which clients were delayed. A flush delays them for a second or two,
 * whatever the rate is, and a catch-up should not have to begin again at its minimum after each one.
 */
const KEPT: Readonly<Record<Pressing, number>> = {
  catchUp: 0.8,
  rebalance: 0.5,
  bulk: 0.5,
  deferrable: 0.5,
};
/** The interval at which the rate is adjusted. */
const WINDOW_MS = 250;
const GROWTH = 1.25;
const GROWTH_WITHOUT_CLIENTS = 2;
/**
 * The minimum increase of the catch-up rate in one window. Senders that delay the same clients then converge to the same rate (Chiu and
 * Jain, 1989), and the slowest one decides when the catch-up ends.
 */
const CATCH_UP_STEP = 3 * MIB;
/** The rate does not grow for this long after clients were delayed, since those with few requests show it only now and then. */
const HOLD_MS = 1_000;
const CATCH_UP_HOLD_MS = 500;
/** After this time without work, what was learned about the rate no longer holds. */
const FORGET_MS = 5_000;
/** Unused rate is saved up for this long, so that the time that a piece of work takes counts as part of its pause. */
const BURST_MS = 50;
/** Waiting work is polled this often, since the rate may have changed. */
const POLL_MS = 100;

interface Waiter {
  readonly bytes: number;
  readonly priority: Priority;
  readonly isUrgent: (() => boolean) | undefined;
  readonly resolve: () => void;
}

interface Lane {
  waiting: Waiter[];
  readonly bucket: TokenBucket;
  spentAt: number;
  /** When work of the lane's higher priority last ran, and when that of its lower one did. */
  pressedAt: number;
  yieldedAt: number;
  isDue: boolean;
}

/**
 * The one budget of a node for background work (Q2). Work takes what disk, network and processor have to spare: the rate grows as long as
 * the requests of clients are not delayed, and falls when they are. The budget sets no timer while no work waits.
 */
export class BackgroundBudget {
  /** The operator's limit for `catchUp` and `bulk` together, in bytes per second. */
  limit: number;
  /** The rate at which work with a deadline finishes in time, in bytes per second. It adds to the minimum of `bulk`, within the limit. */
  deadlineRate = 0;
  readonly clients: ClientLatency;
  /** All bytes since the start. */
  readonly spent: Record<Counted, number> = { catchUp: 0, index: 0, bulk: 0 };
  readonly #clock: Clock;
  readonly #lanes: Readonly<Record<Paced, Lane>> = { catchUp: newLane(), bulk: newLane() };
  #rate = FIRST_RATE;
  #delayedAt = Number.NEGATIVE_INFINITY;
  /** When clients last had requests. */
  #servedAt = Number.NEGATIVE_INFINITY;
  /** The size of other work since deferrable work or a move has lowered the rate. Undefined if the rate is not theirs. */
  #pressingBytes: number | undefined;
  #windowAt: number;
  /** Bytes of the present window, and bytes per second of the one before. */
  #window = noTraffic();
  #last = noTraffic();

  constructor(clock: Clock, limit = Number.POSITIVE_INFINITY) {
    this.limit = limit;
    this.clients = new ClientLatency(clock, (now) => this.#adjust(now));
    this.#clock = clock;
    this.#windowAt = clock.monotonic();
  }

  /**
   * Must be called after each piece of work, with its size. Resolves when the work may continue, in the order of the calls and never
   * within the same turn's work. Work that is or becomes urgent does not wait for the rate.
   */
  spend(asked: Priority, bytes: number, isUrgent?: () => boolean): Promise<void> {
    invariant(bytes >= 0, 'background work has a negative size');
    const priority = COUNTED_AS[asked];
    const now = this.#clock.monotonic();
    this.#adjust(now);
    this.spent[priority] += bytes;
    if (priority === 'index') {
      this.#window.index += bytes;
      return Promise.resolve();
    }
    if (isUrgent?.()) return new Promise((resolve) => this.#clock.endOfTurn(resolve));
    const lane = this.#lanes[priority];
    if (asked !== priority) this.#beginYielding(lane, now);
    else if (priority === 'catchUp' || !this.#isActive('catchUp', now)) this.#press(bytes);
    return new Promise((resolve) => {
      if (lane.waiting.length === 0) {
        const rate = this.rateOf(priority);
        lane.bucket.refill(now, rate, (rate * BURST_MS) / 1000);
      }
      lane.waiting.push({ bytes, priority: asked, isUrgent, resolve });
      if (lane.isDue) return;
      lane.isDue = true;
      this.#clock.endOfTurn(() => this.#release(priority));
    });
  }

  /** Counts a command that is proposed on this node. */
  proposed(bytes: number, isOfClient: boolean): void {
    this.#window.proposals += bytes;
    if (isOfClient) this.#window.writes += bytes;
  }

  /** The present rate in bytes per second. */
  rateOf(priority: Paced): number {
    const { limit } = this;
    const now = this.#clock.monotonic();
    const minimum = this.#minimum(this.#highestIn('bulk', now));
    const besideCatchUp = Math.min(minimum, limit / 4);
    if (priority === 'catchUp') {
      const rest = this.#isActive('bulk', now) ? limit - besideCatchUp : limit;
      return Math.min(Math.max(this.#rate, this.#minimum(this.#highestIn('catchUp', now))), rest);
    }
    if (this.#isActive('catchUp', now)) return besideCatchUp;
    return Math.min(Math.max(this.#rate - this.#last.index, minimum), limit);
  }

  #highestIn(lane: Paced, now: number): Pressing {
    const { waiting, pressedAt } = this.#lanes[lane];
    if (now - pressedAt < HOLD_MS || waiting.some(({ priority }) => priority === lane)) return lane;
    if (lane === 'bulk') return 'deferrable';
    return this.#isActive(lane, now) ? 'rebalance' : lane;
  }

  /** A trickle of other work, such as expiry, has not tested the rate, and so does not prevent a slow start. */
  #beginYielding(lane: Lane, now: number): void {
    const isFirst = now - lane.yieldedAt >= FORGET_MS;
    lane.yieldedAt = now;
    if (!isFirst || now - this.#servedAt >= HOLD_MS || this.#last.paced >= MINIMUM_RATE.bulk)
      return;
    this.#rate = FIRST_YIELDING_RATE;
    this.#pressingBytes = 0;
  }

  #press(bytes: number): void {
    if (this.#pressingBytes === undefined) return;
    this.#pressingBytes += bytes;
    if (this.#pressingBytes < PRESSING_BYTES) return;
    this.#pressingBytes = undefined;
    this.#rate = Math.max(this.#rate, FIRST_RATE);
  }

  #isAtRest(now: number): boolean {
    return !this.#isActive('catchUp', now, FORGET_MS) && !this.#isActive('bulk', now, FORGET_MS);
  }

  #minimum(priority: Pressing): number {
    if (priority === 'deferrable') return MINIMUM_RATE.deferrable + this.deadlineRate;
    const { proposals, writes } = this.#last;
    if (priority === 'bulk') return MINIMUM_RATE.bulk + writes + this.deadlineRate;
    return MINIMUM_RATE[priority] + PROPOSALS_FACTOR * proposals;
  }

  #isActive(priority: Paced, now: number, withinMs = HOLD_MS): boolean {
    const { waiting, spentAt } = this.#lanes[priority];
    return waiting.length > 0 || now - spentAt < withinMs;
  }

  #release(priority: Paced): void {
    const lane = this.#lanes[priority];
    const now = this.#clock.monotonic();
    this.#adjust(now);
    const rate = this.rateOf(priority);
    const { bucket } = lane;
    bucket.refill(now, rate);
    const left: Waiter[] = [];
    for (const waiter of lane.waiting) {
      const isPaid = left.length === 0 && waiter.bytes <= bucket.tokens;
      if (!isPaid && !waiter.isUrgent?.()) {
        left.push(waiter);
        continue;
      }
      if (isPaid) bucket.tokens -= waiter.bytes;
      lane.spentAt = now;
      const isSizeable = priority === 'catchUp' || this.#pressingBytes === undefined;
      if (waiter.priority !== priority) lane.yieldedAt = now;
      else if (isSizeable) lane.pressedAt = now;
      this.#window.paced += waiter.bytes;
      waiter.resolve();
    }
    lane.waiting = left;
    const [first] = left;
    lane.isDue = first !== undefined;
    if (!first) return;
    const waitMs = Math.ceil((1000 * (first.bytes - bucket.tokens)) / rate);
    this.#clock.after(Math.min(waitMs, POLL_MS), () => this.#release(priority));
  }

  #adjust(now: number): void {
    const ms = now - this.#windowAt;
    if (ms < WINDOW_MS) return;
    const last = this.#window;
    for (const name of ['paced', 'index', 'proposals', 'writes'] as const) last[name] *= 1000 / ms;
    // A few large writes leave some windows empty.
    const kept = Math.exp(-ms / HOLD_MS);
    for (const name of ['proposals', 'writes'] as const)
      last[name] += kept * (this.#last[name] - last[name]);
    if (this.#pressingBytes) this.#pressingBytes *= kept;
    this.#last = last;
    this.#window = noTraffic();
    this.#windowAt = now;
    const lane = this.#isActive('catchUp', now) ? 'catchUp' : 'bulk';
    const priority = this.#highestIn(lane, now);
    const minimum = this.#minimum(priority);
    const isCalm = last.paced <= minimum || this.#rate <= minimum;
    const isHeld = now - this.#delayedAt < (priority === 'catchUp' ? CATCH_UP_HOLD_MS : HOLD_MS);
    // Queues are still draining after a delay. If those times counted as usual, each delay would allow a longer one.
    const verdict = this.clients.judge(TOLERANCE[priority], isCalm && !isHeld, now, ms);
    if (verdict !== 'idle') this.#servedAt = now;
    const used = last.paced + (lane === 'catchUp' ? 0 : last.index);
    if (verdict === 'delayed' && !isCalm) {
      this.#delayedAt = now;
      const lowest = Math.min(MINIMUM_RATE[priority], MINIMUM_RATE.bulk);
      this.#rate = Math.max(KEPT[priority] * Math.min(this.#rate, used), lowest);
      if (priority !== lane) this.#pressingBytes = 0;
    } else if (this.#isAtRest(now)) {
      this.#rate = FIRST_RATE;
    } else if (verdict !== 'unsure' && !isHeld && 2 * used > this.#rate) {
      // Clients with few requests leave some windows empty, especially when they are delayed.
      const grown = this.#rate * (now - this.#servedAt < HOLD_MS ? GROWTH : GROWTH_WITHOUT_CLIENTS);
      this.#rate = Math.max(grown, priority === 'catchUp' ? this.#rate + CATCH_UP_STEP : 0);
    }
  }
}

function newLane(): Lane {
  const never = Number.NEGATIVE_INFINITY;
  return {
    waiting: [],
    bucket: new TokenBucket(0, never),
    spentAt: never,
    pressedAt: never,
    yieldedAt: never,
    isDue: false,
  };
}

function noTraffic() {
  return { paced: 0, index: 0, proposals: 0, writes: 0 };
}
