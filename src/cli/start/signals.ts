import { isatty } from 'node:tty';
import type { NodeLog } from './node-log.ts';

export interface Running {
  /** Shuts down gracefully and exits. */
  stop(): void;
  /** Undefined without TLS and peers. */
  readonly reloadTls: (() => void) | undefined;
}

/** Handles the signals of `flotilla start`. */
export function handleSignals({ log }: NodeLog, running: Running): void {
  let stopping = false;
  const stop = (signal: string) => {
    if (stopping) {
      log.warn(`${signal} again: the node ends at once`);
      process.exit(1);
    }
    stopping = true;
    log.info(`${signal}: the node stops`);
    running.stop();
  };
  process.on('SIGTERM', stop);
  process.on('SIGINT', stop);
  // SIGHUP means that the terminal is gone. If the log goes elsewhere, as under nohup, the node keeps running. Node.js would exit by
  // default.
  if (!isatty(2)) process.on('SIGHUP', (signal) => log.info(`${signal}: the node goes on`));
  const { reloadTls } = running;
  if (reloadTls) {
    const hadTerminal = isatty(2);
    process.on('SIGHUP', (signal) => {
      if (hadTerminal && !isatty(2)) stop(signal);
      else reloadTls();
    });
  }
}
