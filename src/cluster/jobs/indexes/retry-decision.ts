import { PROBATION_MS } from '../../../base/timing/index.ts';

/** One stall costs a node its groups until its probation ends. A round may have the work of an hour, so it waits this long for them. */
export const LEADERSHIP_WAIT_MS = 2 * PROBATION_MS;

/** The state of a backfill's round after the index has refused entries. */
export interface Refusal {
  /** The number of refusals since the last progress, including this one. */
  readonly failures: number;
  /** Whether the index refused the message because of its deadline. */
  readonly isExpired: boolean;
  /** The time since the last progress. */
  readonly waitedMs: number;
  /** The time from the beginning of the round to its last progress. */
  readonly workMs: number;
  /** Whether some of the entries come from groups that this node no longer leads. */
  readonly hasUnledParts: boolean;
}

export type RetryDecision = 'resend' | 'pause' | 'drop-unled-parts' | 'give-up';

/** Other indexes may need the memory of a round, so that it waits no longer than it would take to repeat its work. */
export function retryDecision(refusal: Refusal): RetryDecision {
  const { failures, isExpired, waitedMs, workMs, hasUnledParts } = refusal;
  // A group refuses the first message of a sender that does not know its time.
  if (failures === 1 && isExpired) return 'resend';
  if (hasUnledParts && waitedMs > Math.min(workMs / 2, LEADERSHIP_WAIT_MS))
    return 'drop-unled-parts';
  return failures > 2 && waitedMs > workMs ? 'give-up' : 'pause';
}
