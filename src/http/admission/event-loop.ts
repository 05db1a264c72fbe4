import { performance } from 'node:perf_hooks';
import type { Clock } from '../../ports/index.ts';

export interface EventLoop extends Pick<Clock, 'monotonic' | 'wall' | 'endOfTurn'> {
  after(delayMs: number, callback: () => void): void;
  /** The time for which the loop has had nothing to do since the start. */
  idleMs(): number;
}

export const EVENT_LOOP: EventLoop = {
  monotonic: () => performance.now(),
  wall: () => Date.now(),
  endOfTurn: (callback) => void setImmediate(callback),
  after: (delayMs, callback) => void setTimeout(callback, delayMs).unref(),
  idleMs: () => performance.nodeTiming.idleTime,
};
