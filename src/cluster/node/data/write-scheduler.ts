import { FairQueue } from '../../../base/collections/index.ts';
import { invariant } from '../../../base/invariant/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import { WRITE_QUEUE_MS } from '../../../base/timing/index.ts';
import type { WorkCounter } from '../../../storage/engine/index.ts';
import { WINDOW_MAX, WorkWindow } from './work-window.ts';

/** A table may always have this much in flight, so that a quiet one does not wait for a turn. */
const TABLE_SHARE = 64 * 1024;
/** Bounds the sum of all tables' shares, so that many tables together cannot grow the log without limit. */
const SHARES_MAX = 2 * WINDOW_MAX;
/** A write with more work than this waits while applying exceeds its share of the node's time. */
const EXPENSIVE = 8 * 1024;
/** If the first write of a table has waited for this long, further ones are refused at once. */
const LATE_MS = 1_000;
const POLL_MS = 20;
/** The number of idle tables that stay in the map. If a group has one write at a time, V8 would make a new hash table for each. */
const TABLES_KEPT = 16;
/** The memory that a waiting write takes besides its command, roughly. */
const WAITING_OVERHEAD_BYTES = 1024;

export interface ScheduledWrite {
  /** The size of the command. */
  readonly bytes: number;
  /** Rejects the write and returns true if anything other than the window prevents proposing it now. */
  isRefused(): boolean;
  /** Predicts the work. It reads the state, and is called at most once, when the write is the first of its table. */
  estimate(): number;
  /** Proposes the write. `done` must be called once, when it has a result of any kind, and not within this call. */
  propose(done: () => void): void;
  /** Tells the sender to send the items of the write one by one. Only a batch has this. */
  readonly divide?: (() => void) | undefined;
  /** Refuses the write because too many others are before it. `awaitsFlush` says that they have waited for memory or disk space. */
  throttle(awaitsFlush: boolean): void;
}

interface Waiting {
  readonly write: ScheduledWrite;
  readonly since: number;
  work: number | undefined;
}

/** The part of `Replica` that reports its capacity. */
export interface Capacity {
  readonly isCongested: boolean;
  readonly state: { readonly isNearlyFull: boolean; readonly work: Pick<WorkCounter, 'restMs'> };
}

/** The memory for waiting writes, which all groups of a node share. */
export interface WaitingBudget {
  freeBytes: number;
}

/**
 * Decides in which order the leader of one group proposes the writes of its tables (Q1). The log is applied in order on every replica, so
 * what a table has put into it delays all others. Therefore the log gets only a window of work. The rest waits here for a short time, where
 * tables take turns and a write can still be refused.
 */
export class WriteScheduler {
  readonly window = new WorkWindow();
  readonly #clock: Clock;
  readonly #replica: Capacity;
  readonly #budget: WaitingBudget;
  readonly #hasMemberLowOnSpace: () => boolean;
  readonly #waiting = new FairQueue<Waiting>();
  /** The work in flight of each table, and of all. */
  readonly #ofTable = new Map<number, number>();
  #inFlight = 0;
  #isDue = false;
  /** The last time at which a write had to wait for a flush. */
  #heldAt = Number.NEGATIVE_INFINITY;
  #timerAt = Number.POSITIVE_INFINITY;

  constructor(
    clock: Clock,
    replica: Capacity,
    budget: WaitingBudget,
    hasMemberLowOnSpace: () => boolean,
  ) {
    this.#hasMemberLowOnSpace = hasMemberLowOnSpace;
    this.#clock = clock;
    this.#replica = replica;
    this.#budget = budget;
  }

  submit(table: number, write: ScheduledWrite): void {
    if (write.isRefused()) return;
    const first = this.#waiting.first(table);
    const work = first || this.#isBlocked ? undefined : workOf(write);
    if (work !== undefined && this.#mayBegin(table, work, this.#waiting.isEmpty)) {
      this.#begin(table, write, work);
      return;
    }
    const since = this.#clock.monotonic();
    if (first && (since - first.since >= LATE_MS || this.#budget.freeBytes < write.bytes)) {
      write.throttle(first.since <= this.#heldAt);
      return;
    }
    this.#budget.freeBytes -= write.bytes + WAITING_OVERHEAD_BYTES;
    this.#waiting.push(table, { write, since, work });
    if (!first) this.#wake();
  }

  /** `hasTurn` says that no other table waits for the window before this one. */
  #mayBegin(table: number, work: number, hasTurn: boolean): boolean {
    const own = this.#ofTable.get(table) ?? 0;
    // While flushes fall behind or a disk is nearly full, the room that is left goes to a few small writes of each table at a time.
    if (this.#isShortOfRoom) {
      const fits = own + work <= (own === 0 ? TABLE_SHARE : 2 * EXPENSIVE);
      if (!fits) this.#heldAt = this.#clock.monotonic();
      return fits;
    }
    if (own + work <= TABLE_SHARE) return true;
    if (!hasTurn || (work > EXPENSIVE && this.#restMs > 0)) return false;
    // A write that fills the window must not wait for ever behind the small ones of quiet tables.
    return (
      this.#inFlight + work <= this.window.size || (own === 0 && this.#inFlight <= WINDOW_MAX / 2)
    );
  }

  get #isShortOfRoom(): boolean {
    return this.#replica.state.isNearlyFull || this.#hasMemberLowOnSpace();
  }

  /** Whether no table may propose anything now. */
  get #isBlocked(): boolean {
    return this.#inFlight >= SHARES_MAX || this.#replica.isCongested;
  }

  get #restMs(): number {
    return this.#replica.state.work.restMs(this.#clock.monotonic());
  }

  #begin(table: number, write: ScheduledWrite, work: number): void {
    const from = this.#clock.monotonic();
    const own = this.#ofTable.get(table) ?? 0;
    const isQuiet = work <= EXPENSIVE && own + work <= TABLE_SHARE;
    if (isQuiet && this.#inFlight - own > TABLE_SHARE) this.window.noteNeighbour(from);
    this.#count(table, work);
    write.propose(() => {
      this.window.measure(from, this.#clock.monotonic());
      this.#count(table, -work);
      this.#wake();
    });
  }

  #count(table: number, work: number): void {
    const own = (this.#ofTable.get(table) ?? 0) + work;
    invariant(own >= 0, 'a write has ended twice');
    if (own > 0 || this.#ofTable.size <= TABLES_KEPT) this.#ofTable.set(table, own);
    else this.#ofTable.delete(table);
    this.#inFlight += work;
  }

  #wake(): void {
    if (this.#isDue || this.#waiting.isEmpty) return;
    this.#isDue = true;
    this.#clock.endOfTurn(() => {
      this.#isDue = false;
      this.#serve();
    });
  }

  #serve(): void {
    const now = this.#clock.monotonic();
    for (let hasMoved = true; hasMoved; ) {
      hasMoved = false;
      let hasTurn = true;
      for (const table of this.#waiting.tables()) {
        if (this.#advance(table, now, hasTurn)) hasMoved = true;
        else hasTurn = false;
      }
    }
    if (this.#waiting.isEmpty) return;
    const restMs = this.#restMs;
    this.#wakeAt(now + (restMs > 0 ? Math.min(restMs + 1, POLL_MS) : POLL_MS));
  }

  /** Begins or refuses the first write of a table. Returns false if it has to wait. */
  #advance(table: number, now: number, hasTurn: boolean): boolean {
    const first = this.#waiting.first(table);
    invariant(first, 'a table without waiting writes has a turn');
    const { write, since } = first;
    if (write.isRefused()) return this.#leave(table, write);
    if (now - since >= WRITE_QUEUE_MS) {
      write.throttle(since <= this.#heldAt);
      return this.#leave(table, write);
    }
    if (this.#isBlocked) return false;
    first.work ??= workOf(write);
    if (write.divide && first.work > TABLE_SHARE && this.#isShortOfRoom) {
      write.divide();
      return this.#leave(table, write);
    }
    if (!this.#mayBegin(table, first.work, hasTurn)) return false;
    this.#begin(table, write, first.work);
    return this.#leave(table, write);
  }

  #leave(table: number, { bytes }: ScheduledWrite): true {
    this.#waiting.shift(table);
    this.#budget.freeBytes += bytes + WAITING_OVERHEAD_BYTES;
    return true;
  }

  /** A timer is needed because pauses and deadlines expire without an event, and the end of a flush or of congestion is not reported. */
  #wakeAt(time: number): void {
    if (time >= this.#timerAt) return;
    this.#timerAt = time;
    this.#clock.after(time - this.#clock.monotonic(), () => {
      if (this.#timerAt === time) this.#timerAt = Number.POSITIVE_INFINITY;
      this.#wake();
    });
  }
}

/** A write counts as no more than the window, so that the shares of quiet tables always fit beside it. */
function workOf(write: ScheduledWrite): number {
  return Math.min(WINDOW_MAX, write.estimate());
}
