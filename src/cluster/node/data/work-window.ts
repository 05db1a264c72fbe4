/**
 * The most work that may be in a group's log without being applied, in the bytes of `WorkEstimator`. It is as much as may be in flight to a
 * follower, so a larger window would not be faster.
 */
export const WINDOW_MAX = 2 * 1024 * 1024;
/** This still fills the batches of log and network with small writes. */
const WINDOW_MIN = 128 * 1024;
/** How long a write should wait behind the others in the log, in milliseconds. */
const QUEUE_MS = 75;
/** The shortest latency is forgotten at this rate, because disk and network may become slower. */
const BASE_DRIFT = 0.001;
/** For how long one write of a quiet table keeps the window small, in milliseconds. */
const NEIGHBOUR_MS = 2_000;

/**
 * The work that a leader keeps in flight (Q1). Every write waits behind that much, and how long this takes depends on the machines and on
 * what else they do. So the window follows the latency above the shortest one, once in each round trip, as TCP Vegas does.
 * A small window costs throughput, so it shrinks only while a quiet table is written beside a busy one.
 */
export class WorkWindow {
  #size = WINDOW_MAX;
  #baseMs = Number.POSITIVE_INFINITY;
  #adjustedAt = Number.NEGATIVE_INFINITY;
  #neighbourAt = Number.NEGATIVE_INFINITY;

  get size(): number {
    return this.#size;
  }

  /** Must be called when a quiet table's write is proposed behind those of a busy one. */
  noteNeighbour(now: number): void {
    this.#neighbourAt = now;
  }

  /** Must be called when a write that was proposed at `from` has its result. */
  measure(from: number, now: number): void {
    if (from < this.#adjustedAt) return;
    const latencyMs = now - from;
    this.#baseMs = Math.min(latencyMs, this.#baseMs + (now - this.#adjustedAt) * BASE_DRIFT);
    this.#adjustedAt = now;
    const queuedMs = now - this.#neighbourAt < NEIGHBOUR_MS ? latencyMs - this.#baseMs : 0;
    const factor = Math.min(1.25, Math.max(0.5, QUEUE_MS / queuedMs));
    this.#size = Math.min(WINDOW_MAX, Math.max(WINDOW_MIN, this.#size * factor));
  }
}
