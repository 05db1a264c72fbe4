import { CLOCK_SKEW_MS, fromMs } from '../../../base/ports/index.ts';
import type { Window } from '../../backups/index.ts';

/** The monotonic clock may drift from the wall clock by this fraction. */
const DRIFT = 1 / 4;

/** Detects jumps of the cluster's time. Times that a jump skips or repeats do not identify a single state (P17). */
export class ClockWatch {
  /** In timestamps, oldest first. The archives have yet to learn of them. */
  gaps: readonly Window[] = [];
  #last: { readonly now: number; readonly at: number } | undefined;
  #jump: { readonly byMs: number; readonly from: number } | undefined;

  /** Must be called every few seconds with the cluster's time and the monotonic one. Returns whether the time has jumped since the last call. */
  look(now: number, at: number): boolean {
    const last = this.#last ?? { now, at };
    this.#last = { now, at };
    const passedMs = at - last.at;
    const byMs = now - last.now - passedMs;
    const errorMs = CLOCK_SKEW_MS + DRIFT * passedMs;
    if (Math.abs(byMs) <= errorMs) return false;
    let from = Math.floor(Math.min(last.now, now - passedMs));
    const until = Math.ceil(Math.max(last.now + passedMs, now));
    // If this jump undoes the last one, the clock was wrong all the time in between.
    if (this.#jump && Math.abs(this.#jump.byMs + byMs) <= errorMs)
      from = Math.min(from, this.#jump.from);
    this.#jump = { byMs, from };
    this.gaps = [...this.gaps, [fromMs(from), fromMs(until)]];
    return true;
  }

  /** Drops the gaps that the archives have recorded. */
  settle(taken: readonly Window[]): void {
    this.gaps = this.gaps.filter((gap) => !taken.includes(gap));
  }

  /** Called when another node leads. A pause of this node's monotonic clock then has no effect on the archives. */
  forget(): void {
    [this.gaps, this.#last] = [[], undefined];
  }
}
