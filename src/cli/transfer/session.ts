import { setMaxListeners } from 'node:events';
import { dynamoDbRegionOf } from '../../platform/aws/index.ts';
import { type ApiClient, type Endpoint, errorSummary } from '../../tools/client/index.ts';
import { retryingClient } from '../../tools/transfer/index.ts';
import type { ConnectionFlags } from '../client/connection-flags.ts';
import { readText } from '../options/user-files.ts';
import { notice } from '../output/fail.ts';
import { endProgressLine, printError, showProgressLine } from '../output/print.ts';

/** Progress is shown this often in a terminal, and in a log. */
const TERMINAL_MS = 500;
const LOG_MS = 5_000;
const NOTICES_REMEMBERED = 100;
const SIGNALS = ['SIGINT', 'SIGTERM'];

export const INTERRUPTED = new Error('interrupted');

export interface SessionFlags {
  readonly patience: number;
  readonly json?: boolean;
}

export interface ClusterFlags extends SessionFlags, ConnectionFlags {
  readonly region?: string;
}

/**
 * The common behaviour of long-running commands: progress and notices on standard error, stopping on a signal, and a one-line final
 * message.
 */
export class Session {
  readonly stop = new AbortController();
  readonly #flags: SessionFlags;
  readonly #clients: ApiClient[] = [];
  readonly #notified = new Set<string>();
  #timer: NodeJS.Timeout | undefined;

  constructor(flags: SessionFlags) {
    this.#flags = flags;
    setMaxListeners(0, this.stop.signal);
  }

  /** Runs a command that has one client of the cluster. */
  static onCluster(
    flags: ClusterFlags,
    work: (api: ApiClient, session: Session) => Promise<void>,
    explain?: (error: unknown) => string,
  ): Promise<void> {
    const session = new Session(flags);
    return session.run(async () => work(await session.connectToCluster(flags), session), explain);
  }

  /**
   * An error ends the command with its line, as `explain` gives it, and the exit code 1. A second signal terminates the process at
   * once.
   */
  async run(
    work: () => Promise<void>,
    explain: (error: unknown) => string = errorSummary,
  ): Promise<void> {
    const onSignal = () => {
      for (const signal of SIGNALS) process.off(signal, onSignal);
      this.stop.abort(INTERRUPTED);
    };
    for (const signal of SIGNALS) process.on(signal, onSignal);
    try {
      await work();
    } catch (error) {
      this.fail(explain(this.stop.signal.aborted ? this.stop.signal.reason : error));
    }
    this.endProgress();
    onSignal();
    for (const client of this.#clients) client.close();
  }

  async connect(endpoint: Endpoint): Promise<ApiClient> {
    const retries = {
      retryForMs: this.#flags.patience,
      stopping: this.stop.signal,
      notice: this.notice,
    };
    const client = await retryingClient(endpoint, retries);
    this.#clients.push(client);
    return client;
  }

  async connectToCluster({ endpoint, region, tlsCa, admin }: ClusterFlags): Promise<ApiClient> {
    if (dynamoDbRegionOf(endpoint) === undefined)
      return this.connect({ endpoint, region, ...(await admin.trust()) });
    return this.connect({
      endpoint,
      region,
      ca: tlsCa === undefined ? undefined : readText(tlsCa),
    });
  }

  readonly notice = (message: string): void => printError(`flotilla: ${message}`);

  readonly noticeOnce = (message: string): void => {
    if (this.#notified.has(message) || this.#notified.size >= NOTICES_REMEMBERED) return;
    this.#notified.add(message);
    this.notice(message);
  };

  fail(reason: string): void {
    this.endProgress();
    notice(reason);
    process.exitCode = 1;
  }

  /** Calls `show` at intervals, until the progress is ended. */
  every(ms: number, show: () => void): void {
    this.#timer = setInterval(show, ms);
  }

  showProgress(textOf: () => string): void {
    const { isTTY } = process.stderr;
    this.every(isTTY ? TERMINAL_MS : LOG_MS, () => {
      const text = textOf();
      if (!isTTY) return this.notice(text);
      showProgressLine(text);
    });
  }

  endProgress(): void {
    clearInterval(this.#timer);
    endProgressLine();
  }
}
