import { constants } from 'node:os';

/** Shells and container engines report a process that a signal has ended with this plus the signal's number. */
const ENDED_BY_SIGNAL = 128;

/**
 * Process 1, as in a container, gets only the signals for which it has a handler. This makes it exit
 * at SIGTERM and SIGINT like any other process, for as long as the command has no handler of its own.
 */
export function exitOnSignalsAsInit(): void {
  if (process.pid !== 1) return;
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.on(signal, () => {
      if (process.listenerCount(signal) > 1) return;
      process.exit(ENDED_BY_SIGNAL + constants.signals[signal]);
    });
  }
}
