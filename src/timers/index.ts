/**
 * The real timers and clocks of Node.js, for all adapters. A cluster may run in the process of a test, whose runner replaces the global ones
 * by fakes. A timer that was set on a fake would never fire, and the node would hang for good.
 *
 * The functions are taken when this module is loaded, since a runner may also replace the exports of `node:timers`.
 */
import timers from 'node:timers';
import { runInNewContext } from 'node:vm';

export { performance } from 'node:perf_hooks';

export const { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } = timers;

/** The `Date` of a context of its own, which no test can have mocked. */
export const RealDate: Pick<DateConstructor, 'now'> = runInNewContext('Date');
