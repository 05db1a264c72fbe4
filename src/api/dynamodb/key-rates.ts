import { TokenBucket } from '../../base/budgets/index.ts';
import type { Clock } from '../../base/ports/index.ts';
import { ApiError } from './errors.ts';
import { type ApiRequest, type ApiResponse, errorResponse, operationOf } from './handle.ts';

type Handle = (request: ApiRequest) => Promise<ApiResponse>;

const EXCEEDED = new ApiError(
  'ThrottlingException',
  'Rate of requests exceeds the allowed throughput of the access key. Nothing was done: try again.',
);

/**
 * Refuses the requests of a key beyond its rate, without looking at their bodies. A key may burst up to the requests of one second. Requests
 * are counted by the key's name, so that its sessions and both secrets of a rotation share it.
 */
export function withKeyRates(
  handle: Handle,
  clock: Pick<Clock, 'monotonic'>,
  onRefusal?: (request: ApiRequest) => void,
): Handle {
  const buckets = new Map<string, TokenBucket>();
  return (request) => {
    const { caller } = request;
    if (caller?.rate === undefined) return handle(request);
    const now = clock.monotonic();
    const most = Math.max(1, caller.rate);
    const bucket = buckets.getOrInsertComputed(caller.name, () => new TokenBucket(most, now));
    if (bucket.refill(now, caller.rate, most) < 1) {
      onRefusal?.(request);
      return Promise.resolve(errorResponse(EXCEEDED, operationOf(request.target).name));
    }
    bucket.tokens--;
    return handle(request);
  };
}
