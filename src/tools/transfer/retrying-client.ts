import { performance } from '../../platform/timers/index.ts';
import { type ApiClient, ApiRefusal, clientOn, connect, type Endpoint } from '../client/index.ts';

/** A batch of 16 MB may have to cross an ocean. */
const TIMEOUT_MS = 60_000;
const NOTICE_MS = 10_000;

interface RetryOptions {
  /** For how long a call is repeated while the endpoint is unreachable or throttles it. */
  readonly retryForMs: number;
  readonly stopping: AbortSignal;
  readonly notice: (message: string) => void;
}

/** A client for long work. Rejects soon if the endpoint does not respond now, since its address is then likely wrong. */
export async function retryingClient(
  endpoint: Endpoint,
  { retryForMs, stopping, notice }: RetryOptions,
): Promise<ApiClient> {
  const transport = connect({ ...endpoint, timeoutMs: TIMEOUT_MS, failover: true });
  const quickClient = clientOn(transport, {
    pauseMsFirst: 100,
    pauseMsMax: 400,
    attemptsMax: 3,
    stopping,
  });
  await quickClient.call('ListTables', { Limit: 1 }).catch((error: unknown) => {
    if (!(error instanceof ApiRefusal)) throw error;
  });
  let noticedAt = Number.NEGATIVE_INFINITY;
  const onRetry = (error: Error) => {
    if (performance.now() - noticedAt < NOTICE_MS) return;
    noticedAt = performance.now();
    notice(`${error.message}; trying again`);
  };
  return clientOn(transport, {
    pauseMsFirst: 25,
    pauseMsMax: 5_000,
    waitMsMax: retryForMs,
    stopping,
    onRetry,
  });
}
