import { afterAll, expect, test, vi } from 'vitest';
import { EXPECTED, play } from './scenario.cjs';

vi.useFakeTimers({ now: 0 });
const { startCluster } = await import('flotilla');
afterAll(() => vi.useRealTimers());

test('timers that were faked before the import, on disk', { timeout: 60_000 }, async () => {
  expect(await play(startCluster, true)).toEqual(EXPECTED);
});
