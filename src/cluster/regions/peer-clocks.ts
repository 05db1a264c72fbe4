import { CLOCK_SKEW_MS, type Clock } from '../../base/ports/index.ts';

/** The maximum relative drift between two working clocks. */
const DRIFT = 1 / 1_000;

/** A peer's clock read `time` at some moment between two monotonic times of this node. */
interface ClockSample {
  readonly time: number;
  readonly sentAt: number;
  readonly receivedAt: number;
}

/** The clocks of other regions, as their responses have shown them. All times are in milliseconds. */
export class PeerClocks {
  /**
   * How often a peer's time has jumped ahead of the monotonic clock, as it does when this region resumes from a snapshot with memory (U4).
   */
  jumps = 0;
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #readings = new Map<string, ClockSample>();

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
  }

  record(region: string, time: number, sentAt: number): void {
    const receivedAt = this.#clock.monotonic();
    const last = this.#readings.get(region);
    if (last && time - last.time > (1 + DRIFT) * (receivedAt - last.sentAt) + CLOCK_SKEW_MS)
      this.jumps++;
    this.#readings.set(region, { time, sentAt, receivedAt });
  }

  /** The time since the last reading. */
  ageOf(region: string): number {
    return (
      this.#clock.monotonic() - (this.#readings.get(region)?.sentAt ?? Number.NEGATIVE_INFINITY)
    );
  }

  /** A time that the fastest of these clocks has reached by now. Undefined: none was read. */
  latestOf(peers: readonly { readonly region: string }[]): number | undefined {
    const offsets = peers
      .flatMap(({ region }) => this.#readings.get(region) ?? [])
      .map(({ time, receivedAt }) => time - receivedAt);
    return offsets.length > 0
      ? Math.floor(Math.max(...offsets) + this.#clock.monotonic())
      : undefined;
  }

  /** By how much the region's clock is ahead of `now` at least, or behind if it is negative. */
  skewOf(region: string, now: number): number | undefined {
    const reading = this.#readings.get(region);
    if (!reading) return undefined;
    const ahead = reading.time + this.#clock.monotonic() - now;
    return Math.round(
      Math.max(0, ahead - reading.receivedAt) + Math.min(0, ahead - reading.sentAt),
    );
  }
}
