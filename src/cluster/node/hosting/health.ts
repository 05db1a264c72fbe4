import type { WriteAheadLog } from '../../../storage/log/index.ts';

/**
 * How long one write to the log may take, or the engine may keep entries from being applied. Anything longer delays everything that this
 * node leads. Milliseconds.
 */
const DISK_STALL_MS = 500;
/** How long writes to the log may take on average, over a window in which there was always one in flight. Milliseconds. */
const SLOW_WRITE_MS = 100;
const WINDOW_MS = 2_000;
/**
 * An event loop that stood still for this long was most likely noticed by the followers, because it is their shortest election timeout.
 * Milliseconds.
 */
const LOOP_STALL_MS = 1_000;
/** Shorter stalls count if there are several within `RECOVERY_MS`, because together they delay clients as much. Milliseconds. */
const SHORT_STALL_MS = 300;
const SHORT_STALLS_MAX = 3;
/** How long a node has to be without trouble before it leads again, in milliseconds. */
const RECOVERY_MS = 30_000;
const DISK_FULL = 'the disk is full';

/** The part of `ReplicaStates` that is needed here. */
export interface StatesView {
  readonly isDiskFull: boolean;
  /** While `isFull`, nothing is applied until a flush has freed space. */
  readonly budget: { readonly isFull: boolean };
}

/**
 * Decides whether this node can keep up as a leader (R8): its disk has free space and writes fast enough, its engine keeps up, and its event loop
 * turns. A slow follower delays no request, since the others are a majority. A slow leader delays every request, and one with a full disk
 * refuses requests that others could serve (L4).
 *
 * The engine matters because a node that comes back has all entries in its log long before it has applied them. By its log alone it would
 * be made a leader, which could not answer while its engine frees space.
 *
 * The node calls `tick`, which looks at the log from outside, so that a write that never returns is noticed, too.
 */
export class Health {
  readonly #log: Pick<WriteAheadLog, 'inFlight' | 'writes' | 'isFull'>;
  readonly #states: StatesView;
  /** The number of the write that was in flight at the last tick. -1: there was none. */
  #writing = -1;
  #writingSince = 0;
  /** Since when the memtables have been full. Undefined if they are not, or may have had free space during a stall of the event loop. */
  #fullSince: number | undefined;
  /** Undefined before the first tick, because the clock has an arbitrary origin. */
  #windowFrom: number | undefined;
  #windowWrites = 0;
  #shortStalls: number[] = [];
  #troubleAt = -Infinity;
  #wasWell = true;
  /** The last trouble other than a disk on which only the reserve is left. */
  #unfitAt = -Infinity;
  #inReserveSince: number | undefined;
  #lacksRoomMs: number | undefined = 0;

  constructor(log: Pick<WriteAheadLog, 'inFlight' | 'writes' | 'isFull'>, states: StatesView) {
    this.#log = log;
    this.#states = states;
  }

  /** The result of the last tick. */
  get isWell(): boolean {
    return this.#wasWell;
  }

  /**
   * For how long only the reserve of the disk has been left, or 0. Undefined if the node has had any other trouble recently. This is the
   * result of the last tick.
   */
  get lacksRoomMs(): number | undefined {
    return this.#lacksRoomMs;
  }

  /** `lateMs` says how much later the tick came than it should have. Returns the reason if the node has just become unfit to lead. */
  tick(now: number, lateMs: number): string | undefined {
    const unfit =
      this.#loopTrouble(now, lateMs) ??
      this.#diskTrouble(now, lateMs) ??
      this.#engineTrouble(now, lateMs);
    if (unfit !== undefined) this.#unfitAt = now;
    const { isDiskFull } = this.#states;
    this.#inReserveSince = isDiskFull ? (this.#inReserveSince ?? now) : undefined;
    this.#lacksRoomMs =
      now - this.#unfitAt < RECOVERY_MS ? undefined : now - (this.#inReserveSince ?? now);
    const trouble = unfit ?? (isDiskFull ? DISK_FULL : undefined);
    if (trouble !== undefined) this.#troubleAt = now;
    const isWell = now - this.#troubleAt >= RECOVERY_MS;
    const isNews = this.#wasWell && !isWell;
    this.#wasWell = isWell;
    return isNews ? trouble : undefined;
  }

  #loopTrouble(now: number, lateMs: number): string | undefined {
    if (lateMs < SHORT_STALL_MS) return undefined;
    const stall = `the event loop stood still for ${Math.round(lateMs)} ms`;
    if (lateMs >= LOOP_STALL_MS) return stall;
    this.#shortStalls = this.#shortStalls.filter((at) => now - at < RECOVERY_MS);
    this.#shortStalls.push(now);
    const { length } = this.#shortStalls;
    return length >= SHORT_STALLS_MAX
      ? `${stall}, ${length} times within half a minute`
      : undefined;
  }

  #diskTrouble(now: number, lateMs: number): string | undefined {
    const { inFlight, writes, isFull } = this.#log;
    if (isFull) return DISK_FULL;
    // A write may have ended during a stall of the event loop without being noticed, so that its time starts again. Stalls that are
    // frequent enough to hide a slow disk in this way are trouble by themselves.
    if (!inFlight || writes !== this.#writing || lateMs >= SHORT_STALL_MS) {
      this.#writing = inFlight ? writes : -1;
      this.#writingSince = now;
    } else if (now - this.#writingSince >= DISK_STALL_MS) {
      return `the log has been writing for ${Math.round(now - this.#writingSince)} ms`;
    }
    if (!inFlight || lateMs >= SHORT_STALL_MS || this.#windowFrom === undefined) {
      this.#windowFrom = now;
      this.#windowWrites = writes;
      return undefined;
    }
    const elapsed = now - this.#windowFrom;
    if (elapsed < WINDOW_MS) return undefined;
    const perWrite = elapsed / Math.max(1, writes - this.#windowWrites);
    this.#windowFrom = now;
    this.#windowWrites = writes;
    if (perWrite < SLOW_WRITE_MS) return undefined;
    return `a write to the log takes ${Math.round(perWrite)} ms`;
  }

  #engineTrouble(now: number, lateMs: number): string | undefined {
    // The end of a flush may also have waited for the event loop.
    if (!this.#states.budget.isFull || lateMs >= SHORT_STALL_MS) {
      this.#fullSince = undefined;
      return undefined;
    }
    this.#fullSince ??= now;
    const pausedMs = now - this.#fullSince;
    if (pausedMs < DISK_STALL_MS) return undefined;
    return `nothing could be applied for ${Math.round(pausedMs)} ms, since the engine writes too slowly`;
  }
}
