import { expect, test } from 'vitest';
import { withKeyRates } from '../../../src/api/dynamodb/index.ts';
import { callerWith } from '../../support/policies.ts';

test('[Z5] a key gets its rate and saves up one second of it, whatever other keys do', async () => {
  let now = 0;
  let handled = 0;
  const body = new Uint8Array();
  const handle = withKeyRates(
    async () => {
      handled++;
      return { status: 200, body, error: undefined };
    },
    { monotonic: () => now },
  );
  const servedOf100 = async (name: string, rate?: number) => {
    handled = 0;
    const answers = await Promise.all(
      Array.from({ length: 100 }, () =>
        handle({
          target: 'DynamoDB_20120810.GetItem',
          body,
          caller: { ...callerWith(name), rate },
        }),
      ),
    );
    for (const answer of answers.slice(handled))
      expect(answer).toMatchObject({ error: 'ThrottlingException', operation: 'GetItem' });
    return handled;
  };
  expect(await servedOf100('ann', 20)).toBe(20);
  expect(await servedOf100('bob', 30)).toBe(30);
  expect(await servedOf100('eve')).toBe(100);
  now += 250;
  expect(await servedOf100('ann', 20)).toBe(5);
  now += 60_000;
  expect(await servedOf100('ann', 20)).toBe(20);
  expect(await servedOf100('bob', 0.5)).toBe(1);
});
