import { expect, test } from 'vitest';
import type { Clock } from '../../../src/base/ports/index.ts';
import { Ticker } from '../../../src/cluster/node/hosting/ticker.ts';
import { SimRandom } from '../../../src/sim/index.ts';

test.each([
  [1, []],
  [250, [250, 750, 1_000, 1_500]],
])('[R10] [H6] with turns of %d ms, heartbeats are added at %j', (turnMs, expected) => {
  let now = 0;
  let next = () => {};
  const afterTurns = (turns: number, callback: () => void) => {
    next = () => {
      now += turns * turnMs;
      callback();
    };
    return { cancel() {} };
  };
  const clock: Pick<Clock, 'monotonic' | 'after' | 'endOfTurn'> = {
    monotonic: () => now,
    after: (delayMs, callback) => afterTurns(Math.ceil(delayMs / turnMs), callback),
    endOfTurn: (callback, turns = 1) => void afterTurns(turns, callback),
  };
  const heartbeats: number[] = [];
  new Ticker(
    clock as Clock,
    new SimRandom(1, 'ticks'),
    () => {},
    () => heartbeats.push(now),
  ).start();
  while (now < 1_500) next();
  expect(heartbeats).toEqual(expected);
});
