import { CLIENT_TIMEOUT_MS } from '../../../src/base/timing/index.ts';
import { type Retryable, SDK_SOCKETS, SdkRetries } from '../../../src/sim/clients/sdk-retries.ts';
import type { Connection } from './connection.ts';

const TIMEOUT_POLL_MS = 100;

/**
 * Lets connections with one request at a time retry as clients of the SDK do, with a quota for each 50 of them and a timeout. Unlike in
 * the SDK, a call keeps its connection while it pauses, and a retry waits until that connection is open again.
 */
export class SdkCalls {
  readonly #clients: SdkRetries[] = [];
  /** Why the call on each connection was last retried. */
  readonly #failures = new Map<Connection, Retryable>();
  readonly #timer: NodeJS.Timeout;

  constructor(connections: readonly Connection[], timeoutMs = CLIENT_TIMEOUT_MS) {
    this.#timer = setInterval(() => {
      const before = performance.now() - timeoutMs;
      for (const connection of connections) connection.timeOut(before);
    }, TIMEOUT_POLL_MS);
  }

  succeeded(connection: Connection): void {
    const failure = connection.attempt > 1 ? this.#failures.get(connection) : undefined;
    this.#clientOf(connection).succeeded(failure);
  }

  /** Returns true if the request will be sent again. */
  retries(connection: Connection, failure: Retryable | undefined): boolean {
    if (!failure) return false;
    const pauseMs = this.#clientOf(connection).pauseAfter(connection.attempt, failure);
    if (pauseMs === undefined) return false;
    this.#failures.set(connection, failure);
    connection.repeat(pauseMs);
    return true;
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #clientOf({ index }: Connection): SdkRetries {
    const client = Math.floor(index / SDK_SOCKETS);
    this.#clients[client] ??= new SdkRetries(Math.random);
    return this.#clients[client];
  }
}
