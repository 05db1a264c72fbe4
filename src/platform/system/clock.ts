import type { Clock } from '../../base/ports/index.ts';
import { clearTimeout, performance, RealDate, setImmediate, setTimeout } from '../timers/index.ts';

export const nodeClock: Clock = {
  monotonic: () => performance.now(),
  wall: () => RealDate.now(),
  after(delayMs, callback) {
    // A deadline may have passed already, for which newer versions of Node.js would print a warning.
    const timer = setTimeout(callback, Math.max(0, delayMs));
    return { cancel: () => clearTimeout(timer) };
  },
  endOfTurn(callback, turns = 1) {
    setImmediate(turns === 1 ? callback : () => setImmediate(callback));
  },
};
