import { expect, test } from 'vitest';
import { Drain } from '../../../src/server/http/transport/drain.ts';

/** Returns how many of a thousand responses at each of the times close their connection. */
function closings(drain: Drain, times: readonly number[]): number[] {
  return times.map((now) => Array.from({ length: 1000 }).filter(() => drain.closes(now)).length);
}

test('a stopping node closes its connections evenly, and after that time all that are left', () => {
  expect(closings(new Drain(300, 50, 3000), [50, 1050, 2050, 3050])).toEqual([8, 100, 100, 1000]);
});

test('without a time to drain, every response closes its connection', () => {
  expect(closings(new Drain(300, 50, 0), [50])).toEqual([1000]);
});
