import type { Clock, Random, Timer } from '../../../base/ports/index.ts';
import { TICK_MS } from '../../../base/timing/index.ts';

/** The range of a tick's length, as a fraction of `TICK_MS`: a tick takes from 0.8 to 1.2 of it. */
const TICK_JITTER = 0.4;

/** Calls back once a tick, for the node and all its groups. */
export class Ticker {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #onTick: (lateMs: number) => void;
  #timer: Timer | undefined;
  #at: number;
  #stopped = false;

  /** `onTick` is called with the number of milliseconds by which the tick is late. */
  constructor(clock: Clock, random: Random, onTick: (lateMs: number) => void) {
    this.#clock = clock;
    this.#random = random;
    this.#onTick = onTick;
    this.#at = clock.monotonic();
  }

  /** The time of the last tick, by the monotonic clock. */
  get at(): number {
    return this.#at;
  }

  /** Starts to tick. The time before this call does not count as a stall. */
  start(): void {
    this.#at = this.#clock.monotonic();
    this.#next();
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  #next(): void {
    const clock = this.#clock;
    // Election timeouts are whole numbers of ticks. If nodes that were started together also ticked together, those that draw the same
    // number would campaign at the same moment and split the vote. Therefore the length of a tick is random, too.
    const random = this.#random.uint32() / 0x1_0000_0000;
    const delay = TICK_MS * (1 - TICK_JITTER / 2 + TICK_JITTER * random);
    this.#timer = clock.after(delay, () => {
      const lateMs = clock.monotonic() - this.#at - delay;
      const late = lateMs > TICK_MS;
      // A stall of this process is not silence of the leader (R10). Data that has arrived in the meantime is still in the sockets,
      // so these are read before the tick counts. A stall counts as one tick, however long it was, so that time is slow for a node
      // that always stalls, but does not stand still.
      if (late) clock.endOfTurn(() => this.#tick(lateMs), 2);
      else this.#tick(lateMs);
    });
  }

  #tick(lateMs: number): void {
    if (this.#stopped) return;
    this.#at = this.#clock.monotonic();
    this.#onTick(lateMs);
    if (!this.#stopped) this.#next();
  }
}
