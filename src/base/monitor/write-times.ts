import type { Clock } from '../ports/index.ts';
import { Histogram } from './histogram.ts';
import { RollingWindow } from './rolling-window.ts';

const PERIOD_MS = 60_000;
/** A write of this length is a stall. So many of them outlast any attempt of a request. */
const STALL_MS = 50;
const STALLS_KEPT = 64;

/** Measures writes of which one is in flight at a time. */
export class WriteTimes {
  readonly durations = new Histogram();
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #sums: RollingWindow<{ count: number; ms: number }>;
  readonly #stalls: (readonly [from: number, to: number])[] = [];
  #beganAt: number | undefined;

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
    this.#sums = new RollingWindow(PERIOD_MS, clock.monotonic(), () => ({ count: 0, ms: 0 }));
  }

  /** For how long the present write has been in progress. A disk that hangs shows only here. */
  get pendingMs(): number {
    return this.#beganAt === undefined ? 0 : this.#clock.monotonic() - this.#beganAt;
  }

  /** The mean of the last one to two minutes. Null if nothing was written. */
  get meanMs(): number | null {
    const [present, former] = this.#sums.at(this.#clock.monotonic());
    const count = present.count + former.count;
    return count === 0 ? null : (present.ms + former.ms) / count;
  }

  /** For how long the disk has stalled since a monotonic time. */
  stalledMs(since: number): number {
    const now = this.#clock.monotonic();
    const present = this.pendingMs >= STALL_MS ? Math.min(this.pendingMs, now - since) : 0;
    return this.#stalls.reduce(
      (sum, [from, to]) => sum + Math.max(0, to - Math.max(from, since)),
      present,
    );
  }

  begin(): void {
    this.#beganAt = this.#clock.monotonic();
  }

  end(): void {
    const now = this.#clock.monotonic();
    const ms = now - (this.#beganAt ?? now);
    this.#beganAt = undefined;
    this.durations.add(ms);
    if (ms >= STALL_MS && this.#stalls.push([now - ms, now]) > STALLS_KEPT) this.#stalls.shift();
    const [sum] = this.#sums.at(now);
    sum.count++;
    sum.ms += ms;
  }
}
