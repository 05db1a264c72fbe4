import { performance } from 'node:perf_hooks';
import type { EventLoop } from '../admission/index.ts';

export const EVENT_LOOP: EventLoop = {
  monotonic: () => performance.now(),
  wall: () => Date.now(),
  endOfTurn: (callback) => void setImmediate(callback),
  after: (delayMs, callback) => void setTimeout(callback, delayMs).unref(),
  idleMs: () => performance.nodeTiming.idleTime,
};
