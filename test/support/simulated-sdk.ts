import { utf8, utf8Text } from '../../src/base/bytes/index.ts';
import { uuid } from '../../src/sim/clients/requests.ts';
import type { SimProcess, SimRandom } from '../../src/sim/index.ts';
import type { Timers } from '../../src/tools/client/index.ts';
import type { Next, SdkClient, SdkConfig, SdkRequest } from '../../src/tools/failover/sdk.ts';

// The AWS SDK for JavaScript on virtual time: its retries, its signing with one clock offset, and its request timeout. The real one sets
// global timers and reads files. test/tools/failover/sdk.process.test.ts runs the failover client with that.

export interface SimulatedRequest extends SdkRequest {
  readonly body?: Uint8Array;
}

export interface SimulatedResponse {
  readonly statusCode: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

export type Transport = (
  request: SimulatedRequest,
  signal: AbortSignal | undefined,
) => Promise<SimulatedResponse>;

export interface SdkOptions {
  /** By default there is none. */
  readonly requestTimeoutMs?: number | undefined;
  /** Whether a middleware of the application clones each request after the retry step. */
  readonly clones?: boolean;
  readonly maxAttempts?: number;
}

const SKEW_MS = 4 * 60_000;
const TRANSIENT = /^(TimeoutError|Throttling|InternalServerError|ECONN)/;

export class SimulatedSdk implements SdkClient {
  readonly config: SdkConfig & { systemClockOffset: number };
  readonly timers: Timers;
  readonly middlewareStack = {
    addRelativeTo: (middleware: (next: Next) => Next) => {
      this.#send = middleware(this.#send);
    },
  };
  readonly #endpoint: URL;
  readonly #random: SimRandom;
  readonly #options: SdkOptions;
  #send: Next = ({ request }) => this.#signAndSend(request);

  constructor(
    { clock }: SimProcess,
    transport: Transport,
    endpoint: URL,
    random: SimRandom,
    options: SdkOptions,
  ) {
    this.#endpoint = endpoint;
    this.#random = random;
    this.#options = options;
    this.timers = {
      now: clock.monotonic,
      wall: clock.wall,
      after(ms, callback) {
        const timer = clock.after(ms, callback);
        return () => timer.cancel();
      },
    };
    this.config = {
      systemClockOffset: 0,
      streamCollector: async (body) => body as Uint8Array,
      signer: async () => ({
        sign: async (request, { signingDate }) => ({
          ...request,
          headers: { ...request.headers, 'x-amz-date': signingDate.toISOString() },
        }),
      }),
      requestHandler: {
        handle: async (request, given) => ({
          response: await this.#withTimeout(transport(request, given?.abortSignal)),
        }),
      },
    };
  }

  async call(operation: string, input: object): Promise<unknown> {
    const { maxAttempts = 3, clones } = this.#options;
    const { protocol, hostname, port } = this.#endpoint;
    const headers: SdkRequest['headers'] = {
      'x-amz-target': `DynamoDB_20120810.${operation}`,
      'amz-sdk-invocation-id': uuid(this.#random),
    };
    const body = utf8(JSON.stringify(input));
    const location = { protocol, hostname, port: Number(port), path: '/', query: {} };
    const request = { method: 'POST', ...location, headers, body };
    for (let attempt = 1; ; attempt++) {
      headers['amz-sdk-request'] = `attempt=${attempt}; max=${maxAttempts}`;
      try {
        return await this.#send({ request: clones ? structuredClone(request) : request, input });
      } catch (error) {
        const { name, code, $metadata } = Object(error);
        const isTransient = TRANSIENT.test(code ?? name) || $metadata?.clockSkewCorrected;
        if (!isTransient || attempt === maxAttempts) throw error;
      }
      const pauseMs = this.#random.between(0, 100 * 2 ** attempt);
      await new Promise<void>((resolve) => this.timers.after(pauseMs, resolve));
    }
  }

  async #signAndSend(unsigned: SdkRequest): Promise<unknown> {
    const { config, timers } = this;
    const signingDate = new Date(timers.wall() + config.systemClockOffset);
    const request = await (await config.signer()).sign(unsigned, { signingDate });
    const { statusCode, headers, body } = (await config.requestHandler.handle(request)).response;
    const before = config.systemClockOffset;
    config.systemClockOffset = Date.parse(headers?.['date'] ?? '') - timers.wall();
    const output = JSON.parse(utf8Text(body as Uint8Array));
    if (statusCode === 200) return output;
    const clockSkewCorrected =
      Math.abs(config.systemClockOffset) >= SKEW_MS && config.systemClockOffset !== before;
    throw Object.assign(new Error(output.message), {
      name: String(output.__type).replace(/.*#/, ''),
      $metadata: { httpStatusCode: statusCode, clockSkewCorrected },
    });
  }

  #withTimeout(response: Promise<SimulatedResponse>): Promise<SimulatedResponse> {
    const { requestTimeoutMs } = this.#options;
    if (requestTimeoutMs === undefined) return response;
    return new Promise((resolve, reject) => {
      const cancel = this.timers.after(requestTimeoutMs, () =>
        reject(Object.assign(new Error('timed out'), { name: 'TimeoutError' })),
      );
      void response.then(resolve, reject).finally(cancel);
    });
  }
}
