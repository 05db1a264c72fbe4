import { formatSigningTime } from '../../platform/sigv4/index.ts';
import { type AuthFailure, incomplete, invalid } from './auth-failure.ts';

/** The difference between the clocks of client and node that is accepted, in milliseconds (A4). */
export const SKEW_MS = 15 * 60_000;

/** Why a signature that was made at `at` and lasts for `lifeMs` is not valid now. Undefined if it is. */
export function timeRefusal(at: number, lifeMs: number, now: number): AuthFailure | undefined {
  if (at >= now - lifeMs && at <= now + SKEW_MS) return undefined;
  if (Number.isNaN(at)) return incomplete("X-Amz-Date must be in ISO-8601 'basic format'.");
  const [signed, present] = [formatSigningTime(at), formatSigningTime(now)];
  const minutes = Math.ceil(lifeMs / 60_000);
  return invalid(
    at > now
      ? `Signature not yet current: ${signed} is still later than ${formatSigningTime(now + SKEW_MS)} (${present} + 15 min.)`
      : `Signature expired: ${signed} is now earlier than ${formatSigningTime(now - lifeMs)} (${present} - ${minutes} min.)`,
  );
}
