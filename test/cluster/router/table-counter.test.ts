import { expect, test } from 'vitest';
import { UNAVAILABLE } from '../../../src/cluster/router/shard-request.ts';
import {
  COUNTED_AT_ONCE,
  TableCounter,
  WIDE_COUNT_MS,
} from '../../../src/cluster/router/table-counter.ts';
import { waitingClock } from '../../support/waiting-clock.ts';

function counterOf(groups: number) {
  const time = waitingClock(0);
  const seen = { requests: 0, inFlight: 0, most: 0, failing: -1 };
  const counter = new TableCounter({
    clock: time.clock,
    groupsOf: () => new Set(Array.from({ length: groups }, (_, i) => i + 1)),
    async countIn(group) {
      seen.requests++;
      seen.most = Math.max(seen.most, ++seen.inFlight);
      await Promise.resolve();
      seen.inFlight--;
      return group === seen.failing ? UNAVAILABLE : { kind: 'statistics', items: 1, bytes: 2 };
    },
  });
  return { time, seen, count: () => counter.count(1, undefined) };
}

test('a narrow table is counted anew for each caller', async () => {
  const { seen, count } = counterOf(COUNTED_AT_ONCE);
  await count();
  await count();
  expect(seen.requests).toBe(2 * COUNTED_AT_ONCE);
});

test('callers share the count of a wide table for some seconds, but not its failure', async () => {
  const { time, seen, count } = counterOf(5_000);
  const whole = { kind: 'statistics', items: 5_000, bytes: 10_000 };
  expect([...(await Promise.all([count(), count()])), await count()]).toEqual([
    whole,
    whole,
    whole,
  ]);
  expect(seen).toMatchObject({ requests: 5_000, most: COUNTED_AT_ONCE });
  time.pass(WIDE_COUNT_MS);
  seen.failing = 7;
  expect(await count()).toBe(UNAVAILABLE);
  expect(seen.requests).toBeLessThan(5_000 + 2 * COUNTED_AT_ONCE);
  seen.failing = -1;
  expect(await count()).toEqual(whole);
});
