import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { ApiResponse } from '../../src/dynamodb/index.ts';
import { LargeRequests } from '../../src/http/index.ts';
import { nodeClock } from '../../src/platform/index.ts';

const MIB = 1024 * 1024;
const DONE: ApiResponse = { status: 200, body: new Uint8Array(0), error: undefined };

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

function node(monotonic = () => Date.now()) {
  const begun: unknown[] = [];
  const ends: ((response: ApiResponse) => void)[] = [];
  const refused: number[] = [];
  const clock = { ...nodeClock, monotonic, wall: () => Date.now() };
  const large = new LargeRequests(({ body }) => {
    begun.push(body[0]);
    return new Promise((resolve) => ends.push(resolve));
  }, clock);
  // All bodies lie in the same memory, as those of one socket may.
  const memory = Buffer.alloc(16 * MIB);
  const send = (number: number, bytes = MIB) => {
    memory[0] = number;
    void large.handle({ target: '', body: memory.subarray(0, bytes) }).then(({ error }) => {
      if (error === 'ThrottlingException') refused.push(number);
    });
  };
  return { large, begun, ends, refused, send };
}

test('[S4] [E8] large requests take turns in their order, and small ones pass them', async () => {
  const { begun, ends, send } = node();
  send(1, 16 * MIB);
  for (const number of [2, 3, 4]) send(number);
  send(5, 100);
  expect(begun).toEqual([1, 5]);
  ends[0]?.(DONE);
  await vi.advanceTimersByTimeAsync(0);
  expect(begun).toEqual([1, 5, 2, 3]);
});

test('[S4] [F45] requests that hang let others begin, and those that would wait too long are refused untouched', async () => {
  const { begun, refused, send } = node();
  for (let number = 1; number <= 10; number++) send(number);
  await vi.advanceTimersByTimeAsync(2_500);
  send(11);
  await vi.advanceTimersByTimeAsync(0);
  expect(refused).toEqual([11]);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(refused).toEqual([11, 9, 10]);
  send(12);
  expect(begun).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 12]);
});

test('[S1] [F18] a large request that waited while the machine was suspended never begins', async () => {
  const { begun, refused, send } = node(() => 0);
  for (const number of [1, 2, 3]) send(number);
  vi.setSystemTime(Date.now() + 600_000);
  await vi.advanceTimersByTimeAsync(1_000);
  expect([begun, refused]).toEqual([[1, 2], [3]]);
});

test('[H6] only small requests begin while a crowd of connections is accepted', () => {
  const { large, begun, send } = node();
  large.setPaused(true);
  send(1);
  send(2, 100);
  expect(begun).toEqual([2]);
  large.setPaused(false);
  expect(begun).toEqual([2, 1]);
});
