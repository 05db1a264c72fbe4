import type { Clock } from '../ports/index.ts';
import { clearTimeout, performance, RealDate, setImmediate, setTimeout } from '../timers/index.ts';

export const nodeClock: Clock = {
  monotonic: () => performance.now(),
  wall: () => RealDate.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  endOfTurn(callback, turns = 1) {
    setImmediate(turns === 1 ? callback : () => setImmediate(callback));
  },
};
