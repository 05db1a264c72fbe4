import type { EventLog } from '../../../base/monitor/index.ts';
import { CLOCK_ERROR_MS, CLOCK_SKEW_MS, type Clock } from '../../../base/ports/index.ts';
import { secondsText } from '../lists/phrases.ts';
import type { TimeOfDay } from '../time/cluster-clock.ts';

/** Logs when the clock of this machine is far from the cluster's time, and when it is right again. */
export class ClockEvents {
  readonly #clock: Clock;
  readonly #events: EventLog;
  #isWrong = false;

  constructor(clock: Clock, events: EventLog) {
    this.#clock = clock;
    this.#events = events;
  }

  /** Must be called when the clocks have just been read, since a single host takes its own jump for the cluster's time only then. */
  tick(cluster: TimeOfDay): void {
    if (!cluster.isCertain) return;
    const aheadMs = this.#clock.wall() - cluster.now();
    const isWrong = Math.abs(aheadMs) > (this.#isWrong ? CLOCK_SKEW_MS : CLOCK_ERROR_MS);
    if (isWrong === this.#isWrong) return;
    this.#isWrong = isWrong;
    const distance = `${secondsText(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
    const message = isWrong
      ? `the clock of this machine is ${distance} the cluster's time. Certificates and its requests to other services depend on it`
      : "the clock of this machine agrees with the cluster's time again";
    this.#events.record(isWrong ? 'clock-wrong' : 'clock-right', message, { subject: 'clock' });
  }
}
