import { writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { type Logger, pino } from 'pino';
import { eventText, type NodeEvent } from '../../base/monitor/index.ts';
import { limitExit } from '../../platform/system/index.ts';
import { SharedWatchdog } from '../../platform/watchdog/index.ts';
import { forTerminal } from '../output/print.ts';

const isTerminal = isatty(2);

// Writes log lines to stderr. If a line cannot be written, because the disk is full or the terminal is gone, only this line is lost. The
// default destination of pino throws in this case, and repeats a fatal line for ever.
const STDERR = {
  write(line: string): void {
    try {
      writeSync(2, isTerminal ? forTerminal(line) : line);
    } catch {}
  },
};

export interface NodeLog {
  readonly log: Logger;
  readonly watchdog: SharedWatchdog;
  notice(message: string): void;
  warn(message: string, error?: unknown): void;
  logEvent(event: NodeEvent): void;
  fatal(error: unknown): never;
}

/** Makes the log of this process, whose lines have the fields of `base`. From now on, an error that is not caught is fatal. */
export function openLog(base: Readonly<Record<string, string>>): NodeLog {
  const log = pino({ name: 'flotilla', base }, STDERR);
  const fatal = (error: unknown): never => {
    log.fatal({ err: error }, 'the node stops after a fatal error');
    process.exit(1);
  };
  process.on('uncaughtException', fatal);
  process.on('unhandledRejection', fatal);
  limitExit();
  return {
    log,
    watchdog: new SharedWatchdog(log.bindings(), (message) => log.warn(message)),
    notice: (message) => log.info(message),
    warn: (message, error) => log.warn({ err: error }, message),
    logEvent: ({ event, level, fields, ...texts }) =>
      log[level === 'warning' ? 'warn' : 'info']({ event, ...fields }, eventText(texts)),
    fatal,
  };
}
