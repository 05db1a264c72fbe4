import { expect, test } from 'vitest';
import { type KeptRequest, RecentRequests, sampleFairly } from '../../src/base/monitor/index.ts';

test('[O10] failed conditions do not push a server error of their table out of the list', () => {
  const recent = new RecentRequests({ monotonic: () => 0, wall: () => 0 });
  const failed = {
    kind: 'failed',
    operation: 'PutItem',
    table: 'ships',
    ms: 1,
    waits: [],
  } as const;
  const error: KeptRequest = { ...failed, id: 'error', outcome: 'InternalServerError', at: 0 };
  recent.add(error);
  for (let at = 1; at <= 3_000; at++)
    recent.add({ ...failed, id: `${at}`, outcome: 'ConditionalCheckFailedException', at });
  expect(sampleFairly(recent.all(), 50)).toContain(error);
});
