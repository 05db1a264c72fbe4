import { OVERLOAD_COOLDOWN_MS } from '../../../base/budgets/index.ts';
import type { Monitor } from '../../../base/monitor/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import { secondsText } from '../lists/phrases.ts';

/** These refusals are caused by a fault that has its own events. */
const NOT_LOAD: ReadonlySet<string> = new Set(['disk-full', 'no-leader']);
const SUBJECT = 'overload';

type Counts = ReadonlyMap<string, number>;

/** Logs the beginning and the end of an overload (O4). It reads the counters of refusals, so that a request has no part in it. */
export class OverloadEvents {
  readonly #clock: Clock;
  readonly #monitor: Pick<Monitor, 'events' | 'refusals' | 'admissionRefusals'>;
  #counts: Counts = new Map();
  #overload: { readonly before: Counts; readonly since: number; refusedAt: number } | undefined;

  constructor(clock: Clock, monitor: Pick<Monitor, 'events' | 'refusals' | 'admissionRefusals'>) {
    this.#clock = clock;
    this.#monitor = monitor;
  }

  tick(): void {
    const { events, refusals, admissionRefusals } = this.#monitor;
    const now = this.#clock.monotonic();
    const before = this.#counts;
    this.#counts = new Map([['admission', admissionRefusals()], ...refusals]);
    const reasons = this.#refusedSince(before).map(([reason]) => reason);
    const overload = this.#overload;
    if (reasons.length > 0 && overload) {
      overload.refusedAt = now;
    } else if (reasons.length > 0) {
      this.#overload = { before, since: now, refusedAt: now };
      const message = `this node refuses requests because of an overload: ${reasons.join(', ')}`;
      events.record('overload-began', message, { fields: { reasons }, subject: SUBJECT });
    } else if (overload && now - overload.refusedAt >= OVERLOAD_COOLDOWN_MS) {
      this.#overload = undefined;
      const refused = this.#refusedSince(overload.before);
      const count = refused.reduce((sum, [, one]) => sum + one, 0);
      const parts = refused.map(([reason, one]) => `${reason} ${one}`).join(', ');
      events.record(
        'overload-ended',
        `the overload has ended after ${secondsText(overload.refusedAt - overload.since)}, with ${count} refusals: ${parts}`,
        { fields: { reasons: refused.map(([reason]) => reason), count }, subject: SUBJECT },
      );
    }
  }

  #refusedSince(before: Counts): (readonly [reason: string, count: number])[] {
    return [...this.#counts]
      .map(([reason, count]) => [reason, count - (before.get(reason) ?? 0)] as const)
      .filter(([reason, count]) => count > 0 && !NOT_LOAD.has(reason));
  }
}
