import type { Monitor } from '../../../base/monitor/index.ts';
import { BASELINE_RISE_MS, type Peers, TURNS_PER_TRIP } from '../../wire/index.ts';

/** The writes of a disk that nothing else uses take up to this multiple of its fastest ones. */
const WRITE_SPREAD = 2;

/**
 * Samples how long a step of a request waits for the node's most contended resource: the event loop, the disk of the log, or the network.
 * Unlike the latency of clients, this does not depend on what they ask for, and it has as many samples however few they are (Q2).
 */
export class SchedulingDelay {
  readonly #writes: Monitor['logWrites'];
  readonly #peers: Pick<Peers, 'queueingMs'>;
  #before = { count: 0, sumMs: 0 };
  #fastestMs = Number.POSITIVE_INFINITY;

  constructor(writes: Monitor['logWrites'], peers: Pick<Peers, 'queueingMs'>) {
    this.#writes = writes;
    this.#peers = peers;
  }

  /** Must be called with each tick, with the time by which it is late. Returns the delay in milliseconds. */
  sample(lateMs: number): number {
    // One slow peer says nothing about this node, so that the median link counts.
    const links = this.#peers.queueingMs().sort((a, b) => a - b);
    const linkMs = links[(links.length - 1) >> 1] ?? 0;
    // A request waits for several turns, but for only one write to this log and one round trip.
    return Math.max(0, lateMs, Math.max(this.#diskMs(), linkMs) / TURNS_PER_TRIP);
  }

  /** The time by which the log writes since the last tick were slower than usual. */
  #diskMs(): number {
    const { durations, pendingMs } = this.#writes;
    const before = this.#before;
    const [count, sumMs] = [durations.counts.reduce((sum, one) => sum + one), durations.sumMs];
    this.#before = { count, sumMs };
    if (count === before.count) return pendingMs - WRITE_SPREAD * this.#fastestMs;
    const meanMs = (sumMs - before.sumMs) / (count - before.count);
    this.#fastestMs = Math.min(this.#fastestMs + BASELINE_RISE_MS, meanMs);
    return meanMs - WRITE_SPREAD * this.#fastestMs;
  }
}
