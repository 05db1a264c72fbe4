import type { Clock } from '../ports/index.ts';
import { Histogram } from './histogram.ts';
import { Recent } from './recent.ts';

const PERIOD_MS = 60_000;

/** Measures writes of which one is in flight at a time. */
export class WriteTimes {
  readonly durations = new Histogram();
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #sums: Recent<{ count: number; ms: number }>;
  #beganAt: number | undefined;

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
    this.#sums = new Recent(PERIOD_MS, clock.monotonic(), () => ({ count: 0, ms: 0 }));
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

  begin(): void {
    this.#beganAt = this.#clock.monotonic();
  }

  end(): void {
    const now = this.#clock.monotonic();
    const ms = now - (this.#beganAt ?? now);
    this.#beganAt = undefined;
    this.durations.add(ms);
    const [sum] = this.#sums.at(now);
    sum.count++;
    sum.ms += ms;
  }
}
