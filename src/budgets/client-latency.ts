import type { Clock } from '../ports/index.ts';

/** Requests are delayed if they take longer than `factor` times their usual time, plus `slackMs`. */
export interface Tolerance {
  readonly factor: number;
  readonly slackMs: number;
}

/** The weight of one window in the usual time. */
const WEIGHT = 0.25;
/** A request that takes this long waits for something else, such as a lock or a lost leader, and another one is timed. */
const STUCK_MS = 1_000;

/** The requests of one kind, of which one is timed at a time. */
class Probe {
  beganAt: number | undefined;
  count = 0;
  sumMs = 0;
  /** The mean time without background work. */
  usualMs: number | undefined;
}

/** Samples how long the reads and writes of clients take on this node, and compares that with their time without background work. */
export class ClientLatency {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #onSample: (now: number) => void;
  readonly #probes = { read: new Probe(), write: new Probe() };

  constructor(clock: Pick<Clock, 'monotonic'>, onSample: (now: number) => void) {
    this.#clock = clock;
    this.#onSample = onSample;
  }

  /** Returns what to call instead of `reply` when a request of a client is done. Most requests get `reply` itself. */
  timed<Reply>(kind: 'read' | 'write', reply: (reply: Reply) => void): (reply: Reply) => void {
    const probe = this.#probes[kind];
    if (probe.beganAt !== undefined) return reply;
    const beganAt = this.#clock.monotonic();
    probe.beganAt = beganAt;
    return (outcome) => {
      if (probe.beganAt === beganAt) {
        const now = this.#clock.monotonic();
        probe.beganAt = undefined;
        probe.count++;
        probe.sumMs += now - beganAt;
        this.#onSample(now);
      }
      reply(outcome);
    };
  }

  /** Judges the requests since the last call. `isCalm`: there was no more background work than the minimum, so they show the usual time. */
  judge({ factor, slackMs }: Tolerance, isCalm: boolean, now: number): 'idle' | 'well' | 'delayed' {
    let verdict: 'idle' | 'well' | 'delayed' = 'idle';
    for (const probe of Object.values(this.#probes)) {
      const { beganAt, count, sumMs, usualMs } = probe;
      const pendingMs = beganAt === undefined ? 0 : now - beganAt;
      if (pendingMs > STUCK_MS) probe.beganAt = undefined;
      if (count === 0 && beganAt === undefined) continue;
      const meanMs = count === 0 ? pendingMs : sumMs / count;
      probe.count = 0;
      probe.sumMs = 0;
      if (meanMs > factor * (usualMs ?? 0) + slackMs) verdict = 'delayed';
      else if (verdict === 'idle') verdict = 'well';
      if (count > 0 && (isCalm || meanMs < (usualMs ?? 0))) {
        probe.usualMs = (usualMs ?? meanMs) * (1 - WEIGHT) + meanMs * WEIGHT;
      }
    }
    return verdict;
  }
}
