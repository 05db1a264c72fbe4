import type { Clock } from '../../base/ports/index.ts';
import type { WorkCounter } from '../../storage/engine/index.ts';

/** Applying lets the event loop read its sockets after this many milliseconds, or units of `WorkCounter`. */
const SLICE_MS = 5;
const SLICE_UNITS = 4_000;
/**
 * On a slow or contended processor, the rest of a turn can take many times as long, and accept more entries than one slice applies. A slice
 * may therefore take as long as its entries have waited since the last one, up to this limit.
 */
const SLICE_MS_MAX = 100;

/** The amount that all replicas of a node together may apply in one turn (E9). */
export class ApplySlice {
  readonly #clock: Clock;
  readonly #work: WorkCounter;
  readonly #unitsBefore: number;
  readonly #beganAt: number;
  readonly #limitMs: number;
  #steps = 0;
  #elapsedMs = 0;
  #isOver = false;

  /** `previous` is the slice before this one, if it has left entries. */
  constructor(clock: Clock, work: WorkCounter, previous: ApplySlice | undefined) {
    this.#clock = clock;
    this.#work = work;
    this.#unitsBefore = work.units;
    this.#beganAt = clock.monotonic();
    const waitedMs = previous ? this.#beganAt - previous.#beganAt - previous.elapsedMs : 0;
    this.#limitMs = Math.max(SLICE_MS, Math.min(waitedMs, SLICE_MS_MAX));
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** The time from the beginning of the slice to the end of its last step. */
  get elapsedMs(): number {
    return this.#elapsedMs;
  }

  /** Must be called when nothing more is applied in this turn. */
  end(): void {
    if (this.#steps > 0) this.#work.applied(this.#beganAt, this.#clock.monotonic());
  }

  /** Must be called after each entry, and after each slice of its preparation. Each counts as one more unit. */
  count(): void {
    const units = this.#work.units - this.#unitsBefore + ++this.#steps;
    // The clock is read each time, since a condition can take tens of milliseconds in few units.
    this.#elapsedMs = this.#clock.monotonic() - this.#beganAt;
    this.#isOver = units >= SLICE_UNITS || this.#elapsedMs > this.#limitMs;
  }
}
