// For how long a write may be sent again. The tools, the console and `flotilla/client` share this rule.
import { TRANSIT_MS } from '../../base/timing/index.ts';

/** How long a cluster remembers the response to a write: as a rule, and under the highest load (S1). */
export const REMEMBERED_MS = { usual: 150_000, least: 60_000 };
/**
 * The age of a write up to which it is sent again (FO1). A copy is a client's own doing, so it must be safe under any load. A retry that
 * an SDK would also make alone is refused only when it would most likely count twice.
 */
export const AGE_MS_MAX = {
  copy: REMEMBERED_MS.least - TRANSIT_MS,
  retry: REMEMBERED_MS.usual - TRANSIT_MS,
};

/** Ends a write that is too old to be sent again (FO1). The SDK does not retry it. */
export class OutcomeUnknownError extends Error {
  override readonly name = 'OutcomeUnknownError';

  constructor(ageMs: number) {
    super(
      `The write may or may not have taken effect. It was sent ${Math.round(ageMs / 1000)} s ago, so it could count twice if it were sent again`,
    );
  }
}

const READ =
  /(?:^|\.)(?:Flotilla)?(?:Get|BatchGet|TransactGet|Query|Scan|Search|Describe|List)\w*$/;
const SELECT = /^\{"Statement":"(?: |\\[nrt])*select\b/i;

/** Whether an operation or X-Amz-Target only reads. Whatever is not known to read counts as a write, as a statement does without its `body`. */
export function isRead(target: string, body = ''): boolean {
  return READ.test(target) || SELECT.test(body);
}

/** A reading of both clocks. */
export interface Moment {
  readonly monotonic: number;
  readonly wall: number;
}

export function momentOf(clocks: { now(): number; wall(): number }): Moment {
  return { monotonic: clocks.now(), wall: clocks.wall() };
}

/**
 * The time between two moments, which errs on the long side. The monotonic clock stops while a machine is suspended, and the time of day
 * may be set back.
 */
export function elapsedMs(from: Moment, to: Moment): number {
  return Math.max(to.monotonic - from.monotonic, to.wall - from.wall);
}
