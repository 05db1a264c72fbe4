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

  /** Without the processor time of the process, it never counts as busy. */
  constructor(processorMs: (() => number) | undefined) {
    this.#processorMs = processorMs;
  }

  tick(at: number, lateMs: number): void {
    if (this.#processorMs && this.#ticks.push({ at, usedMs: this.#processorMs(), lateMs }) > TICKS)
      this.#ticks.shift();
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
