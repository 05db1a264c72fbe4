import type { Clock } from '../../base/ports/index.ts';

const KIB = 1024;
const WINDOW_BYTES = { min: 64 * KIB, first: 256 * KIB, max: 8192 * KIB };
const BATCH_BYTES = { min: 16 * KIB, max: 1024 * KIB };
/** The window grows while messages are acknowledged within `FAST_MS`, and shrinks when they take longer than the second limit. */
const FAST_MS = 750;
const SLOW_MS = 1_500;
/** After this time without a full batch, the size of the window no longer reflects the link's bandwidth. */
const STALE_MS = 10_000;

/** The share of the window that is reserved for one message. */
export interface Reservation {
  /** The batch must end with the change that reaches this size. */
  readonly bytes: number;
  /** Reports the real size, which frees the rest. */
  fill(bytes: number): void;
  /** Reports the round trip of a confirmed message. */
  confirmed(ms: number): void;
  release(): void;
}

/**
 * Bounds the bytes in flight from one node to one region, over all tables. Like a congestion window, it adapts to the round-trip time, so
 * that the queueing delay on a slow link stays far below any timeout, even if several nodes share the link. Senders are served first in,
 * first out.
 */
export class SendWindow {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #waiting: (() => void)[] = [];
  #size = WINDOW_BYTES.first;
  #inFlight = 0;
  #fullAt = 0;

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#size;
  }

  /** A feed whose last message has failed gets the smallest batch, so that it cannot hold up the others. */
  reserve(isRetry: boolean): Promise<Reservation> {
    if (this.#clock.monotonic() - this.#fullAt > STALE_MS) this.restart();
    return new Promise((resolve) => {
      this.#waiting.push(() => resolve(this.#take(isRetry)));
      this.#admit();
    });
  }

  /** Must be called when a message is lost. */
  restart(): void {
    this.#size = Math.min(this.#size, WINDOW_BYTES.first);
  }

  #take(isRetry: boolean): Reservation {
    const bytes = isRetry ? BATCH_BYTES.min : Math.min(this.#size / 4, BATCH_BYTES.max);
    let held = bytes;
    this.#inFlight += held;
    const hold = (next: number) => {
      this.#inFlight += next - held;
      held = next;
      this.#admit();
    };
    return {
      bytes,
      // One large item leaves room for other tables.
      fill: (used) => hold(Math.min(used, this.#size / 2)),
      confirmed: (ms) => this.#adapt(ms, held, 2 * held >= bytes || this.#waiting.length > 0),
      release: () => hold(0),
    };
  }

  #adapt(ms: number, bytes: number, isFull: boolean): void {
    if (isFull) this.#fullAt = this.#clock.monotonic();
    if (ms > SLOW_MS) this.#size = Math.max(WINDOW_BYTES.min, Math.floor(this.#size - bytes / 2));
    else if (ms < FAST_MS && isFull)
      this.#size = Math.min(WINDOW_BYTES.max, Math.floor(this.#size + bytes));
  }

  #admit(): void {
    while (this.#inFlight < this.#size && this.#waiting.length > 0) this.#waiting.shift()?.();
  }
}
