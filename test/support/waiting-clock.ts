import type { Clock } from '../../src/base/ports/index.ts';

/** A clock on which time passes only while something waits, or by `pass`. Milliseconds. */
export function waitingClock(startMs: number): {
  readonly clock: Clock;
  now(): number;
  pass(ms: number): void;
} {
  let now = startMs;
  const clock: Clock = {
    monotonic: () => now,
    wall: () => 0,
    after: (delayMs, callback) => {
      now += delayMs;
      callback();
      return { cancel: () => {} };
    },
    endOfTurn: (callback) => callback(),
  };
  return {
    clock,
    now: () => now,
    pass: (ms) => {
      now += ms;
    },
  };
}
