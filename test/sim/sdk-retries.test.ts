import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { afterEach, expect, test, vi } from 'vitest';
import { type Retryable, SdkRetries } from '../../src/sim/clients/sdk-retries.ts';
import { SimRandom } from '../../src/sim/random.ts';

const ERROR_TYPES = { throttled: 'THROTTLING', transient: 'TRANSIENT' } as const;

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test('the clients of simulations and soak runs pause and give up exactly as the SDK does', async () => {
  const client = new DynamoDBClient({
    endpoint: 'http://127.0.0.1:1',
    region: 'local',
    credentials: { accessKeyId: 'any', secretAccessKey: 'any' },
    retryMode: 'standard',
  });
  const sdk = await client.config.retryStrategy();
  if (!('acquireInitialRetryToken' in sdk)) throw new Error('the SDK has another kind of strategy');
  vi.useFakeTimers();
  vi.spyOn(Math, 'random').mockReturnValue(0.75);
  const ours = new SdkRetries(Math.random);
  const random = new SimRandom(1, 'retries');
  const givenUpAfter = new Set<number>();
  for (let call = 0; call < 300; call++) {
    let token = await sdk.acquireInitialRetryToken('');
    let failure: Retryable | undefined;
    for (let attempt = 1; ; attempt++) {
      if (random.once(3)) {
        sdk.recordSuccess(token);
        ours.succeeded(failure);
        break;
      }
      failure = random.once(4) ? 'transient' : 'throttled';
      const since = Date.now();
      const [next] = await Promise.all([
        sdk.refreshRetryTokenForRetry(token, { errorType: ERROR_TYPES[failure] }).catch(() => {}),
        vi.runAllTimersAsync(),
      ]);
      expect(ours.pauseAfter(attempt, failure)).toBe(next && Date.now() - since);
      if (!next) {
        givenUpAfter.add(attempt);
        break;
      }
      token = next;
    }
  }
  // Calls have ended both for the quota and for the number of attempts.
  expect([...givenUpAfter].sort()).toEqual([1, 2, 3, 4]);
});
