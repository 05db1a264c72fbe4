import type { EventLoop } from '../../api/admission/index.ts';
import { performance, RealDate, setImmediate, setTimeout } from '../../platform/timers/index.ts';

export const EVENT_LOOP: EventLoop = {
  monotonic: () => performance.now(),
  wall: () => RealDate.now(),
  endOfTurn: (callback) => void setImmediate(callback),
  after: (delayMs, callback) => void setTimeout(callback, delayMs).unref(),
};
