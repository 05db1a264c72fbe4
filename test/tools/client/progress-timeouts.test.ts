import { expect, test } from 'vitest';
import { ProgressTimeouts } from '../../../src/tools/client/progress-timeouts.ts';

/** Requests of 16 kB, for each of which the slowest line needs a second. */
function line(requests: number) {
  let now = 0;
  const timers = new Map<() => void, number>();
  const timeouts = new ProgressTimeouts({
    after(ms, callback) {
      timers.set(callback, now + ms);
      return () => void timers.delete(callback);
    },
  });
  const sent: { signal: AbortSignal; resolve: () => void }[] = [];
  const responses = Array.from({ length: requests }, () =>
    timeouts.run(
      16_000,
      ({ signal }) => new Promise<void>((resolve) => sent.push({ signal, resolve })),
    ),
  );
  return {
    async answer(request: number): Promise<void> {
      sent[request]?.resolve();
      await responses[request];
    },
    timedOutAt(time: number): boolean[] {
      now = time;
      const earlier = new Set(timers.keys());
      // A timer that is due sets a short one, before which the responses are read.
      for (const [callback, at] of timers) {
        if (at > now && earlier.has(callback)) continue;
        timers.delete(callback);
        callback();
      }
      return sent.map(({ signal }) => signal.aborted);
    },
  };
}

test('a request has time for the bytes ahead of it', () => {
  const requests = line(3);
  expect(requests.timedOutAt(12_999)).toEqual([false, false, false]);
  expect(requests.timedOutAt(14_000)).toEqual([true, true, false]);
});

test('a response restarts the timeouts of later requests, and not those of earlier ones', async () => {
  const requests = line(3);
  requests.timedOutAt(10_000);
  await requests.answer(1);
  expect(requests.timedOutAt(13_000)).toEqual([true, false, false]);
  expect(requests.timedOutAt(24_999)).toEqual([true, false, false]);
  expect(requests.timedOutAt(25_000)).toEqual([true, false, true]);
});
