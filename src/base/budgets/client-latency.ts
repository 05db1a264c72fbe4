import type { Clock } from '../ports/index.ts';

/** Requests are delayed if they take longer than `factor` times their usual time, plus `slackMs`. */
export interface Tolerance {
  readonly factor: number;
  readonly slackMs: number;
}

/** The weight of one window in the usual time. It is lower for a window that is mostly idle and has fewer requests than these. */
const WEIGHT = 0.25;
const FULL_WEIGHT_REQUESTS = 16;
/**
 * Single requests differ by more than any tolerance. On an idle node, delays count when they add up to the usual time of this many requests.
 */
const CHANCE_REQUESTS = 4;
/** How long a suspected delay is remembered while no request arrives. */
const UNSURE_MS = 2_000;
/** A request that takes this long waits for something else, such as a lock or a lost leader, and another one is timed. */
const STUCK_MS = 1_000;

/** The worst comes first. `unsure`: requests were slow, but too few of them to tell that from chance. */
const VERDICTS = ['delayed', 'unsure', 'well', 'idle'] as const;
type LatencyState = (typeof VERDICTS)[number];

/** The requests of one kind, of which one is timed at a time. */
class Probe {
  beganAt: number | undefined;
  count = 0;
  sumMs = 0;
  /** The mean time without background work, and the number of requests from which it was learned. */
  #usualMs = 0;
  #learned = 0;
  /** The time beyond the tolerance that earlier windows have left. Faster requests make up for it (a CUSUM; Page, 1954). */
  #excessMs = 0;
  #judgedAt = 0;

  judge(
    { factor, slackMs }: Tolerance,
    isCalm: boolean,
    now: number,
    windowMs: number,
  ): LatencyState {
    const { beganAt, count, sumMs } = this;
    const pendingMs = beganAt === undefined ? 0 : now - beganAt;
    if (pendingMs > STUCK_MS) this.beganAt = undefined;
    if (count === 0 && beganAt === undefined) {
      return this.#excessMs > 0 && now - this.#judgedAt < UNSURE_MS ? 'unsure' : 'idle';
    }
    this.#judgedAt = now;
    this.count = 0;
    this.sumMs = 0;
    const takenMs = count === 0 ? pendingMs : sumMs;
    const busy = Math.min(1, takenMs / windowMs);
    const chanceMs = CHANCE_REQUESTS * this.#usualMs * (1 - busy);
    const beyondMs = takenMs - Math.max(1, count) * (factor * this.#usualMs + slackMs);
    const excessMs = this.#excessMs + beyondMs;
    if (count > 0) {
      this.#excessMs = Math.max(0, Math.min(excessMs, chanceMs));
      if (isCalm || sumMs + chanceMs < count * this.#usualMs) this.#learn(count, sumMs, busy);
    }
    if (beyondMs > 0 && excessMs > chanceMs) return 'delayed';
    return excessMs > 0 ? 'unsure' : 'well';
  }

  #learn(count: number, sumMs: number, busy: number): void {
    this.#learned += count;
    const fullness = Math.min(1, Math.max(busy, count / FULL_WEIGHT_REQUESTS));
    const weight = Math.max(WEIGHT * fullness, count / this.#learned);
    this.#usualMs += weight * (sumMs / count - this.#usualMs);
  }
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

  /**
   * Judges the requests since the last call, which was `windowMs` ago. `isCalm`: there was no more background work than the minimum, so
   * they show the usual time.
   */
  judge(tolerance: Tolerance, isCalm: boolean, now: number, windowMs: number): LatencyState {
    const verdicts = Object.values(this.#probes).map((probe) =>
      probe.judge(tolerance, isCalm, now, windowMs),
    );
    return VERDICTS.find((verdict) => verdicts.includes(verdict)) ?? 'idle';
  }
}
