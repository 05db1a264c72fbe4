import { randomUUID } from 'node:crypto';
import { CLIENT_TIMEOUT_MS } from '../../../src/base/timing/index.ts';
import { type Retryable, retryableAs, SdkRetries } from '../../../src/sim/clients/sdk-retries.ts';
import { errorName } from '../../load/client.ts';
import { type Reply, Wire } from '../../load/wire.ts';
import type { Endpoints } from './endpoints.ts';

/** The result of a request, as a user of the SDK sees it. */
export type Ending =
  | { readonly kind: 'answered'; readonly body: string }
  /** The request itself was refused, for example because a condition does not hold. `name` is that of the exception. */
  | { readonly kind: 'refused'; readonly name: string }
  /** The reason why the last attempt failed. A write may still have taken effect. */
  | { readonly kind: 'failed'; readonly why: string };

/** One client as in an application. It keeps its connection, and repeats requests as the SDK does, each time at another node. */
export class SdkClient {
  readonly #endpoints: Endpoints;
  readonly #index: number;
  readonly #onFailedTry: (why: string) => void;
  readonly #retries = new SdkRetries(Math.random);
  #wire: Wire | undefined;
  #moves = 0;

  constructor(endpoints: Endpoints, index: number, onFailedTry: (why: string) => void) {
    this.#endpoints = endpoints;
    this.#index = index;
    this.#onFailedTry = onFailedTry;
  }

  /** Sends one request. Never rejects. There must be only one at a time. */
  async send(operation: string, parameters: object): Promise<Ending> {
    const invocationId = randomUUID();
    const json = JSON.stringify(parameters);
    let failure: Retryable | undefined;
    for (let attempt = 1; ; attempt++) {
      const bytes = this.#endpoints.access.call(operation, json, invocationId, attempt);
      const reply = await this.#try(bytes);
      if (typeof reply === 'object' && reply.status === 200) {
        this.#retries.succeeded(failure);
        return { kind: 'answered', body: reply.body };
      }
      const name = typeof reply === 'string' ? reply : errorName(reply.body);
      failure = typeof reply === 'string' ? 'transient' : retryableAs(reply.status, name);
      if (!failure) return { kind: 'refused', name };
      const why = typeof reply === 'string' ? reply : `${reply.status} ${name}`;
      this.#onFailedTry(why);
      this.#moves++;
      const pauseMs = this.#retries.pauseAfter(attempt, failure);
      if (pauseMs === undefined) return { kind: 'failed', why };
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }

  close(): void {
    this.#wire?.close();
  }

  #try(bytes: Buffer): Promise<Reply | string> {
    const port = this.#endpoints.portFor(this.#index, this.#moves);
    const { ca } = this.#endpoints.access;
    if (this.#wire?.port !== port || this.#wire.ca !== ca) {
      this.#wire?.close();
      this.#wire = new Wire(port, ca);
    }
    const wire = this.#wire;
    const timer = setTimeout(() => wire.close(new Error('timeout')), CLIENT_TIMEOUT_MS);
    return wire
      .request(bytes)
      .catch((error: Error) => error.message)
      .finally(() => clearTimeout(timer));
  }
}
