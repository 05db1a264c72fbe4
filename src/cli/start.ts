import { writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { pino } from 'pino';
import { withGroupBytes } from '../controller/index.ts';
import type { EntryName } from '../group/index.ts';
import { CONSOLE_PATH, isLoopback } from '../http/index.ts';
import { spaceOutCollections } from '../platform/index.ts';
import { type Server, StartError, startServer } from '../server/index.ts';
import { type AuditFlags, auditOf } from './audit.ts';
import { tablesOfParent } from './dev/child.ts';
import { fail } from './fail.ts';
import type { StoreFlags } from './store-flags.ts';
import { bucketsOf, storeOf } from './store-flags.ts';
import { type TlsFlags, tlsOf } from './tls-flags.ts';

export interface StartOptions extends AuditFlags, TlsFlags, StoreFlags {
  /** Milliseconds. */
  readonly archiveInterval: number;
  readonly node: string;
  readonly data: string;
  readonly http: string;
  readonly httpAlso?: string;
  readonly corsOrigins?: readonly string[];
  readonly consoleHosts?: readonly string[];
  readonly enforceThroughput?: boolean;
  readonly waitForIndexes?: boolean;
  readonly auth?: boolean;
  readonly masterKey?: string;
  readonly authRegion?: string;
  readonly peer: string;
  readonly initialCluster?: readonly { readonly name: string; readonly address: string }[];
  readonly initialGroups?: number;
  readonly join?: readonly string[];
  readonly zone: string;
  readonly admin?: string;
  readonly connectionsPerAddress?: number;
  /** Milliseconds. */
  readonly replaceAfter: number;
  /** In MiB. */
  readonly groupSize: number;
  /** In MiB. */
  readonly streamSize: number;
  readonly stopDelay: number;
  /** Bytes. */
  readonly memoryLimit?: number;
  readonly maxLevel?: number;
  readonly skipEntry?: readonly EntryName[];
  /** The size of a segment of the log, in MiB. */
  readonly logSegment?: number;
}

const MIB = 1024 * 1024;

// Writes log lines to stderr. If a line cannot be written, because the disk is full or the terminal is gone, only this line is lost. The
// default destination of pino throws in this case, and repeats a fatal line for ever.
const STDERR = {
  write(line: string): void {
    try {
      writeSync(2, line);
    } catch {}
  },
};

/** `flotilla start`: runs a node until a signal comes, or until the node cannot go on. */
export async function start(options: StartOptions): Promise<void> {
  const log = pino({ name: 'flotilla', base: { node: options.node } }, STDERR);
  const fatal = (error: unknown): never => {
    log.fatal({ err: error }, 'the node stops: something that must not fail did');
    process.exit(1);
  };
  if (process.send) {
    // `flotilla dev` has started this node. It may be gone already, and nothing is served yet.
    if (!process.connected) return;
    process.once('disconnect', endOrphan);
  }
  process.on('uncaughtException', fatal);
  process.on('unhandledRejection', fatal);

  if (!options.auth && !isLoopback(options.http)) {
    log.warn(
      `the API on ${options.http} is open to everybody who reaches it: there is no authentication without --auth`,
    );
  }
  const tls = tlsOf(options);
  if (options.auth && tls?.mode !== 'require' && !isLoopback(options.peer)) {
    log.warn(`everybody who reaches ${options.peer} can act as a node, until TLS is required`);
  }
  let server: Server;
  try {
    server = await startServer({
      name: options.node,
      directory: options.data,
      http: options.http,
      httpAlso: options.httpAlso,
      corsOrigins: options.corsOrigins,
      consoleHosts: options.consoleHosts,
      enforceThroughput: options.enforceThroughput,
      waitForIndexes: options.waitForIndexes,
      auth: options.auth,
      masterKey: options.masterKey,
      authRegion: options.authRegion,
      peer: options.peer,
      zone: options.zone,
      initialCluster: options.initialCluster ?? [],
      join: options.join ?? [],
      replaceAfterMs: options.replaceAfter,
      resharding: {
        ...withGroupBytes(options.groupSize * 1024 * 1024),
        journalBytes: options.streamSize * 1024 * 1024,
        archiveMs: options.archiveInterval,
      },
      backupStore: storeOf(options),
      buckets: bucketsOf(options),
      stopDelayMs: options.stopDelay,
      initialGroups: options.initialGroups,
      admin: options.admin,
      tls,
      audit: auditOf(options),
      connectionsPerAddress: options.connectionsPerAddress,
      memoryLimit: options.memoryLimit,
      maxLevel: options.maxLevel,
      skippedEntries: options.skipEntry ?? [],
      limits: options.logSegment === undefined ? {} : { logSegmentBytes: options.logSegment * MIB },
      notReady: tablesOfParent(),
      notice: (message) => log.info(message),
      warn: (message, error) => log.warn({ err: error }, message),
      refuse: fail,
      fatal,
    });
  } catch (error) {
    if (error instanceof StartError) return fail(error.message);
    return fatal(error);
  }

  // This comes after the start, since V8 does not use its cache of compiled code once a flag has changed.
  spaceOutCollections();
  let stopping = false;
  const stop = (signal: string) => {
    if (stopping) {
      log.warn(`${signal} again: the node ends at once`);
      process.exit(1);
    }
    stopping = true;
    log.info(`${signal}: the node stops`);
    server.stop().then(() => process.exit(0), fatal);
  };
  process.on('SIGTERM', stop);
  process.on('SIGINT', stop);
  // SIGHUP means that the terminal is gone. If the log goes elsewhere, as under nohup, the node goes on. Node.js would end by default.
  if (!isatty(2)) process.on('SIGHUP', (signal) => log.info(`${signal}: the node goes on`));
  if (tls) {
    const hadTerminal = isatty(2);
    process.on('SIGHUP', (signal) => {
      if (hadTerminal && !isatty(2)) stop(signal);
      else void server.reloadTls();
    });
  }
  const scheme = tls ? 'https' : 'http';
  // A program that waits for this line may send a signal at once.
  log.info(`the DynamoDB API is on ${scheme}://${server.http}`);
  // `flotilla dev` prints one URL for all its nodes.
  if (!process.send)
    log.info(`the console is on ${scheme}://${options.admin ?? server.http}${CONSOLE_PATH}`);
  if (!process.send) return;
  // When that process is gone, however it ended, the node stops, too.
  process.off('disconnect', endOrphan);
  if (process.connected) process.on('disconnect', () => stop('the parent is gone'));
  else stop('the parent is gone');
}

function endOrphan(): never {
  process.exit(1);
}
