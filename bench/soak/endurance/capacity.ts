/** Measures the capacity again and again, and compares the load in between with it. */
import { cpus } from 'node:os';
import { sleep } from '../../harness/proc.ts';
import { giveUp } from '../../harness/processes.ts';
import type { Monitor } from './monitor.ts';
import { CAPACITY } from './samples.ts';
import type { Tally, Traffic } from './traffic.ts';

/** The capacity is the mean of the last windows of a measurement. Those before them are its warm-up. */
const WINDOWS = { counted: 3, warmUp: 1, coldWarmUp: 6, max: 18 };
/** While the rate grows by this factor within the counted windows, V8 is still compiling or caches are filling. */
const RISING = 1.1;

/** The paced load between two measurements. Capacities are in calls a second. */
export interface Stretch {
  readonly seconds: number;
  readonly calls: number;
  readonly capacityBefore: number;
  readonly capacityAfter: number;
}

export function shareOf({ seconds, calls, capacityBefore, capacityAfter }: Stretch): number {
  return calls / seconds / mean([capacityBefore, capacityAfter]);
}

/** The mean share over time. A stretch counts with at most `ceiling`, so that a hard one does not make up for an easy one. */
export function meanShare(
  stretches: readonly Stretch[],
  ceiling = Number.POSITIVE_INFINITY,
): number {
  const weighted = stretches.map((one) => one.seconds * Math.min(ceiling, shareOf(one)));
  return mean(weighted) / mean(stretches.map(({ seconds }) => seconds));
}

/** The capacity that the rates of consecutive windows show. Undefined if another window is needed. */
export function capacityOf(rates: readonly number[], isCold: boolean): number | undefined {
  const { counted, warmUp, coldWarmUp, max } = WINDOWS;
  if (rates.length < (isCold ? coldWarmUp : warmUp) + counted) return undefined;
  const last = rates.slice(-counted);
  const isRising = (last.at(-1) as number) > RISING * (last[0] as number);
  return isRising && rates.length < max ? undefined : mean(last);
}

export class Capacity {
  /** The stretches since the last measurement of cold nodes. */
  stretches: Stretch[] = [];
  readonly #traffic: Traffic;
  readonly #monitor: Monitor;
  readonly #clients: number;
  readonly #windowMs: number;
  #last = { capacity: 0, endedAt: 0, pacedCalls: 0 };

  /** `seconds` is the time that counts in each measurement. */
  constructor(traffic: Traffic, monitor: Monitor, clients: number, seconds: number) {
    this.#traffic = traffic;
    this.#monitor = monitor;
    this.#clients = clients;
    this.#windowMs = (1000 * seconds) / WINDOWS.counted;
  }

  /**
   * Returns the successful calls a second of a closed loop, once its backlogs are gone. No paced load may run meanwhile.
   * `isCold` says that all nodes have just started.
   */
  async measure(isCold: boolean): Promise<number> {
    const [monitor, { pacedCalls }] = [this.#monitor, this.#traffic];
    const seconds = monitor.seconds - this.#last.endedAt;
    const capacity = await monitor.mark(CAPACITY, async () => {
      const rate = await this.#traffic.saturating(this.#clients, (all) => this.#watch(all, isCold));
      await monitor.drain();
      return rate;
    });
    if (capacity === 0) giveUp('no call has succeeded');
    if (isCold) this.stretches = [];
    else {
      const calls = pacedCalls - this.#last.pacedCalls;
      const capacityBefore = this.#last.capacity;
      const stretch = { seconds, calls, capacityBefore, capacityAfter: capacity };
      this.stretches.push(stretch);
      console.log(
        `  offered in the ${seconds.toFixed(0)} s before: ${(calls / seconds).toFixed(0)} calls/s, ${(100 * shareOf(stretch)).toFixed(0)} % of the capacity`,
      );
    }
    this.#last = { capacity, endedAt: monitor.seconds, pacedCalls };
    return capacity;
  }

  async #watch(tally: Tally, isCold: boolean): Promise<number> {
    const read = () => ({ at: performance.now(), successes: tally.latency.total - tally.failed });
    const rates: number[] = [];
    const idleBefore = idleMs();
    const first = read();
    for (let from = first; ; ) {
      await sleep(this.#windowMs);
      const to = read();
      rates.push((1000 * (to.successes - from.successes)) / (to.at - from.at));
      from = to;
      const capacity = capacityOf(rates, isCold);
      if (capacity === undefined) continue;
      // Idle processors show that the disk or the number of clients was the limit.
      const idle = (100 * (idleMs() - idleBefore)) / (to.at - first.at);
      console.log(
        `capacity of ${this.#clients} clients: ${capacity.toFixed(0)} calls/s (windows: ${rates.map(Math.round).join(', ')}; ${tally.failed} calls failed; processors ${idle.toFixed(0)} % idle)`,
      );
      return capacity;
    }
  }
}

function idleMs(): number {
  return mean(cpus().map(({ times }) => times.idle));
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
