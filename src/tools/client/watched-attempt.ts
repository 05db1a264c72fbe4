import type { NodePool } from './node-pool.ts';
import { isUsable, type PoolMember } from './pool-member.ts';
import { afterResponses, type Timers } from './timers.ts';

export interface Watch {
  readonly pool: NodePool;
  readonly timers: Timers;
  readonly intervalMs: number;
  /** Whether another member could take the request now. */
  readonly hasAlternative: () => boolean;
  /** Whether the attempt also ends if its member only begins to lag, which the pool notices much sooner than a failure. */
  readonly leavesLagging?: boolean;
}

/** Makes one attempt, probes its member while it is overdue, and aborts it if the member fails while another one works. */
export async function watchedAttempt<Response extends { readonly status: number }>(
  member: PoolMember,
  { pool, timers, intervalMs, hasAlternative, leavesLagging }: Watch,
  attempt: (url: URL, signal: AbortSignal) => Promise<Response>,
): Promise<Response> {
  const abandon = new AbortController();
  const { avoidedUntil } = member;
  const watch = () => {
    const lags = leavesLagging && member.avoidedUntil > avoidedUntil;
    if ((lags || !isUsable(member)) && hasAlternative()) return abandon.abort();
    pool.suspect(member);
    cancel = afterResponses(timers, intervalMs, watch);
  };
  let cancel = afterResponses(timers, intervalMs, watch);
  try {
    const response = await attempt(member.url, abandon.signal);
    if (response.status >= 500) pool.suspect(member);
    return response;
  } catch (error) {
    member.fail('down', timers.now());
    throw error;
  } finally {
    cancel();
  }
}
