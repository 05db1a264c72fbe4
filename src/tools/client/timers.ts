import { clearTimeout, performance, RealDate, setTimeout } from '../../platform/timers/index.ts';

/** The port through which clients reach time. */
export interface Timers {
  /** A monotonic time in milliseconds. */
  now(): number;
  /** The time of day in milliseconds since the Unix epoch. */
  wall(): number;
  /** Returns a function that cancels the timer. */
  after(ms: number, callback: () => void): () => void;
  /** Keeps the process alive until the returned function is called. Virtual time has no need for this. */
  keepAlive?(): () => void;
}

/** The longest delay that Node.js accepts. */
const DELAY_MS_MAX = 2 ** 31 - 1;

/** The timers of `after` keep no process alive. */
export const BACKGROUND_TIMERS: Timers = {
  now: performance.now,
  wall: RealDate.now,
  after(ms, callback) {
    const timer = setTimeout(callback, ms).unref();
    return () => clearTimeout(timer);
  },
  keepAlive() {
    const timer = setTimeout(() => {}, DELAY_MS_MAX);
    return () => clearTimeout(timer);
  },
};

/** Node.js reads its sockets before it runs a timer of this length that another timer has set. */
const READ_MS = 2;

/**
 * A timer for giving up on a response. After a stall or a suspension of this process, timers run before sockets are read, so a second timer
 * lets the waiting responses in first.
 */
export function afterResponses(
  timers: Pick<Timers, 'after'>,
  ms: number,
  callback: () => void,
): () => void {
  let cancel = timers.after(ms, () => {
    cancel = timers.after(READ_MS, callback);
  });
  return () => cancel();
}
