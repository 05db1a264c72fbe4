import type { ApiRequest, ApiResponse } from '../../api/dynamodb/index.ts';
import { wait } from '../../base/ports/index.ts';
import type { Processors } from '../faults/processors.ts';
import type { WatchedRequest } from '../front.ts';
import type { Machine } from '../machine.ts';
import type { SimProcess } from '../process.ts';
import type { SimRandom } from '../random.ts';
import type { World } from '../world.ts';
import { type Request, uuid } from './requests.ts';
import { type Retryable, retryableAs, SdkRetries } from './sdk-retries.ts';

/** The processor time for reading a request, and for serving it. A real node is about ten times as fast. */
const READ_MS = 0.1;
const SERVE_MS = 0.9;
/** The small requests that a node serves in a second. */
export const CAPACITY = 1000 / (READ_MS + SERVE_MS);
/** The event loop reads this many sockets in one turn. */
const READS_PER_TURN = 1024;
const LATENCY_MS = 1;

/** Resolves with the response if the call succeeds, and with undefined if it fails for good. */
type SdkCall = (request: Request) => Promise<ApiResponse | undefined>;

/** Clients of one node that time out and retry as SDKs do. Their requests take the node's processor time. */
export class SdkClients {
  /** The number of attempts by outcome: `success`, `timeout`, or the name of an error. */
  readonly attempts: Record<string, number> = {};
  readonly #world: World;
  readonly #machine: Machine;
  readonly #process: SimProcess;
  readonly #processors: Processors;
  readonly #random: SimRandom;
  readonly #serveMs: number;
  /** The requests in the node's sockets. */
  readonly #unread: (() => void)[] = [];

  /** `serveMs` is the processor time for serving a request, besides its reads and writes. */
  constructor(
    world: World,
    machine: Machine,
    processors: Processors,
    random: SimRandom,
    serveMs = SERVE_MS,
  ) {
    this.#serveMs = serveMs;
    this.#world = world;
    this.#machine = machine;
    this.#process = machine.process as SimProcess;
    this.#processors = processors;
    this.#random = random;
  }

  /** A client with its own quota of retries. Like the SDK for JavaScript, it has no timeout by default. */
  create(timeoutMs?: number): SdkCall {
    const retries = new SdkRetries(() => this.#random.between(0, 1));
    return async ({ operation, body }) => {
      const target = `DynamoDB_20120810.${operation}`;
      const call = { target, invocationId: uuid(this.#random), body };
      let failure: Retryable | undefined;
      for (let number = 1; ; number++) {
        const attempt = `attempt=${number}; max=4`;
        const response = await this.#attempt({ ...call, attempt }, timeoutMs);
        const outcome = response ? (response.error ?? 'success') : 'timeout';
        this.attempts[outcome] = (this.attempts[outcome] ?? 0) + 1;
        if (outcome === 'success') {
          retries.succeeded(failure);
          return response;
        }
        failure = response ? retryableAs(response.status, outcome) : 'transient';
        const pauseMs = failure && retries.pauseAfter(number, failure);
        if (pauseMs === undefined) return undefined;
        await wait(this.#world.time, pauseMs);
      }
    };
  }

  /** Resolves with undefined after the timeout, at which the client closes its connection. */
  #attempt(request: ApiRequest, timeoutMs: number | undefined): Promise<ApiResponse | undefined> {
    return new Promise((resolve, reject) => {
      let hasLeft = false;
      const leave = () => {
        hasLeft = true;
        resolve(undefined);
      };
      const timeout =
        timeoutMs === undefined ? undefined : this.#world.time.after(timeoutMs, leave);
      const respond = (response: ApiResponse) => {
        timeout?.cancel();
        resolve(response);
      };
      const source = { address: '', isSecure: false, hasLeft: () => hasLeft };
      const onAdmitted = () => this.#processors.spend(this.#process, this.#serveMs);
      const watched: WatchedRequest = { ...request, source, onAdmitted, isPaced: true };
      const read = () => void this.#machine.api?.(watched).then(respond, reject);
      if (this.#unread.push(read) === 1) this.#process.schedule('io', LATENCY_MS, this.#read);
    });
  }

  readonly #read = (): void => {
    const reads = this.#unread.splice(0, READS_PER_TURN);
    if (this.#unread.length > 0) this.#process.schedule('io', LATENCY_MS, this.#read);
    for (const read of reads) {
      this.#processors.spend(this.#process, READ_MS);
      read();
    }
  };
}
