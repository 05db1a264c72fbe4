import { OVERLOAD_COOLDOWN_MS } from '../../../base/budgets/index.ts';
import { TURNS_PER_TRIP } from '../../wire/index.ts';

/** The number of ticks in the window. It covers the time for which a link remembers its round trips. */
const TICKS = 50;
/** A process that gets more than this fraction of a core is slow because of its work, and not for lack of a processor. */
const BUSY_SHARE = 0.2;

/**
 * Distinguishes a busy node from a starved one, since both respond late. Moving the work of a busy one elsewhere would only move the delay.
 */
export class OwnLoad {
  readonly #processorMs: (() => number) | undefined;
  readonly #ticks: { readonly at: number; readonly usedMs: number; readonly lateMs: number }[] = [];
  readonly #refusals: () => number;
  #refused = { count: 0, at: -Infinity };

  /** Without the processor time of the process, it never counts as busy. `refusals` counts the requests that admission has refused. */
  constructor(processorMs: (() => number) | undefined, refusals = () => 0) {
    this.#refusals = refusals;
    this.#processorMs = processorMs;
  }

  tick(at: number, lateMs: number): void {
    const count = this.#refusals();
    if (count > this.#refused.count) this.#refused = { count, at };
    if (this.#processorMs && this.#ticks.push({ at, usedMs: this.#processorMs(), lateMs }) > TICKS)
      this.#ticks.shift();
  }

  /** Like {@link delayMs}, but 0 unless clients overload the node. The end of a write to the disk is noticed that late, too (H6). */
  get crowdMs(): number {
    const now = this.#ticks.at(-1)?.at ?? 0;
    return now - this.#refused.at < OVERLOAD_COOLDOWN_MS ? this.delayMs : 0;
  }

  /** The delay of a round trip that the work of this node explains, in milliseconds. It is 0 unless the node is busy. */
  get delayMs(): number {
    let [worstMs, elapsedMs, usedMs] = [0, 0, 0];
    // The share is weighted by lateness, so that it is the one from when the node was slow.
    for (const [i, tick] of this.#ticks.entries()) {
      const before = this.#ticks[i - 1] ?? tick;
      const weight = Math.max(0, tick.lateMs);
      worstMs = Math.max(worstMs, weight);
      elapsedMs += weight * (tick.at - before.at);
      usedMs += weight * (tick.usedMs - before.usedMs);
    }
    return usedMs > BUSY_SHARE * elapsedMs ? TURNS_PER_TRIP * worstMs : 0;
  }
}
