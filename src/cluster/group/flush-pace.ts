import { type Clock, type Pace, wait } from '../../base/ports/index.ts';

/** A pause is at most this many times as long as the work before it. */
const REST_PER_WORK = 7;
/**
 * A pause is never longer than the time that its bytes take at this rate. A flush therefore ends even on a slow disk. A node with
 * little to do writes less than this to its memtables.
 */
const SLOWEST_BYTES_PER_SECOND = 1024 * 1024;
/** The shortest pause, since timers have a resolution of one millisecond. */
const REST_MS_MIN = 1;

/**
 * Returns the pace of a flush. A flush takes processor time and disk bandwidth from clients. Therefore, it pauses most of the time
 * while the memtables have free space. `pressure`, from 0 to 1, shortens the pauses as they fill.
 */
export function flushPace(clock: Clock, pressure: () => number): Pace {
  let beganAt = clock.monotonic();
  return async (bytes) => {
    const workMs = clock.monotonic() - beganAt;
    const mostMs = Math.min(workMs * REST_PER_WORK, (1000 * bytes) / SLOWEST_BYTES_PER_SECOND);
    const restMs = mostMs * (1 - pressure());
    if (restMs >= REST_MS_MIN) await wait(clock, restMs);
    beganAt = clock.monotonic();
  };
}
