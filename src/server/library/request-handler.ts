import http from 'node:http';
import https from 'node:https';
import { Readable } from 'node:stream';
import { clearTimeout, performance, setTimeout } from '../../platform/timers/index.ts';
import type { ClientRequestHandler, SdkRequest, SdkResponse } from '../../public-types.ts';
import type { Direct } from '../http/index.ts';
import { copyOfBody, sendOverHttp } from './sdk-http.ts';

/** The SDK's own handler has as many sockets, and lets further requests wait. */
const IN_FLIGHT_MAX = 50;
/** It warns if a request has waited this long while twice as many others wait, but at most once in the second time. */
const QUEUE_WARNING_MS = { after: 3_000, every: 15_000 };
/** Larger bodies go over HTTP, whose transport enforces the limits on their size and memory. */
const BODY_BYTES_MAX = 1024 * 1024;
/** Programs may match the messages of the SDK's timeouts, so these are the same, with this beginning. */
const SDK = '@smithy/node-http-handler -';
/** If a variable asks for it, the SDK's client of DynamoDB gives this socket timeout to its own handler, but not to another one. */
const SOCKET_TIMEOUT = { variable: 'AWS_ENABLE_DEFAULT_SOCKET_TIMEOUT_2026', ms: 300_000 };

type Signal = Pick<AbortSignal, 'aborted' | 'onabort'> & Partial<AbortSignal>;

interface CallOptions {
  readonly abortSignal?: Signal;
  readonly requestTimeout?: number;
}

/** The settings of the SDK's own handler, which the client and its extensions give to this one. Times are in milliseconds. */
interface HandlerConfig {
  readonly logger?: Partial<Pick<Console, 'warn'>>;
  readonly requestTimeout?: number;
  readonly throwOnRequestTimeout?: boolean;
  readonly connectionTimeout?: number;
  readonly socketTimeout?: number;
  readonly defaultSocketTimeout?: number;
  readonly httpAgent?: http.Agent;
  readonly httpsAgent?: http.Agent;
}

/** The SDK sets these only as defaults, under symbols. */
const DEFAULTS = new Map<unknown, string>([
  [Symbol.for('logger'), 'logger'],
  [Symbol.for('@smithy/defaultSocketTimeout'), 'defaultSocketTimeout'],
]);

/**
 * The `requestHandler` of one client of the AWS SDK for a node in this process, which saves both sides the work of HTTP. It sends every request over
 * HTTP that is unusual, that a middleware has addressed elsewhere, or whose node does not run. Otherwise it behaves as the SDK's `NodeHttpHandler`.
 */
export class NodeRequestHandler implements ClientRequestHandler {
  readonly metadata = { handlerProtocol: 'http/1.1' };
  readonly #url: URL;
  readonly #direct: () => Direct | undefined;
  readonly #waiting = new Set<() => void>();
  /** The functions that break the requests that have been passed to the node. */
  readonly #breaks = new Set<() => void>();
  readonly #agents = new Map<string, http.Agent>();
  #config: HandlerConfig =
    process.env[SOCKET_TIMEOUT.variable] === 'true'
      ? { defaultSocketTimeout: SOCKET_TIMEOUT.ms }
      : {};
  #inFlight = 0;
  #warnedAt = Number.NEGATIVE_INFINITY;

  /** `direct` returns undefined unless the node listens. */
  constructor(endpoint: string, direct: () => Direct | undefined) {
    this.#url = new URL(endpoint);
    this.#direct = direct;
  }

  handle(request: SdkRequest, options: CallOptions = {}): Promise<{ response: SdkResponse }> {
    const config = this.#config;
    const { abortSignal: signal, requestTimeout = config.requestTimeout } = options;
    return new Promise((resolve, reject) => {
      if (signal?.aborted) return reject(abortError(signal));
      // A node that does not respond must not hold up the requests for others. An agent of the program has limits of its own.
      const takesSlot = this.#isToNode(request) && !config.httpAgent;
      const body = takesSlot ? plainBodyOf(request) : undefined;
      const timers: NodeJS.Timeout[] = [];
      const after = (ms: number | undefined, action: () => void) => {
        if (ms && Number.isFinite(ms)) timers.push(setTimeout(action, ms));
      };
      let [hasLeft, isConnected] = [false, false];
      let sent: http.ClientRequest | undefined;
      let release = () => {};
      /** Over HTTP, this follows the body of the response, which can still be aborted. */
      const close = () => {
        this.#waiting.delete(begin);
        this.#breaks.delete(hangUp);
        signal?.removeEventListener?.('abort', abort);
        release();
      };
      const end = (outcome: SdkResponse | Error) => {
        for (const timer of timers) clearTimeout(timer);
        if ('statusCode' in outcome) resolve({ response: outcome });
        else reject(outcome);
        if (!sent) close();
      };
      const leave = (error: Error) => {
        hasLeft = true;
        end(error);
        sent?.destroy();
      };
      const abort = () => leave(abortError(signal));
      const hangUp = () => leave(timeoutError('socket hang up', 'ECONNRESET'));
      const { connectionTimeout, socketTimeout = config.defaultSocketTimeout } = config;
      const onSilence = () => leave(timeoutError(silenceText(config)));
      const send = () => {
        const direct = body && this.#direct();
        if (direct) {
          isConnected = true;
          this.#breaks.add(hangUp);
          after(socketTimeout, onSilence);
          const passed = { headers: headersOf(request), body, hasLeft: () => hasLeft };
          return direct(passed, (response) => (response ? end(responseOf(response)) : hangUp()));
        }
        sent = sendOverHttp(request, this.#agentFor(request), end).once('close', close);
        sent.once('socket', (socket) => {
          isConnected = !socket.connecting;
          if (!isConnected)
            socket.once('connect', () => {
              isConnected = true;
            });
        });
        if (socketTimeout && Number.isFinite(socketTimeout))
          sent.setTimeout(socketTimeout, onSilence);
      };
      const begin = () => {
        this.#waiting.delete(begin);
        if (takesSlot) release = this.#takeSlot();
        try {
          send();
        } catch (error) {
          // The request that has freed the slot must not get this error.
          end(error as Error);
        }
      };
      // The SDK's own AbortController is no EventTarget.
      if (signal?.addEventListener) signal.addEventListener('abort', abort);
      else if (signal) signal.onabort = abort;
      after(connectionTimeout, () => {
        if (!isConnected) leave(timeoutError(unconnectedText(connectionTimeout)));
      });
      after(requestTimeout, () => {
        const text = `a request has exceeded the configured ${requestTimeout} ms requestTimeout.`;
        if (config.throwOnRequestTimeout)
          leave(timeoutError(`${SDK} [ERROR] ${text}`, 'ETIMEDOUT'));
        else this.#warn(`${text} It goes on, since throwOnRequestTimeout is not set.`);
      });
      if (!takesSlot || this.#inFlight < IN_FLIGHT_MAX) return begin();
      this.#waiting.add(begin);
      after(QUEUE_WARNING_MS.after, () => this.#warnOfQueue());
    });
  }

  /** Breaks the requests in flight, as the SDK's own handler does by closing its sockets. Later requests work. */
  destroy(): void {
    const { httpAgent, httpsAgent } = this.#config;
    for (const agent of [...this.#agents.values(), httpAgent, httpsAgent]) agent?.destroy();
    for (const hangUp of Array.from(this.#breaks)) hangUp();
  }

  updateHttpClientConfig(key: string | symbol, value: unknown): void {
    const name = DEFAULTS.get(key);
    this.#config = name ? { [name]: value, ...this.#config } : { ...this.#config, [key]: value };
  }

  httpHandlerConfigs(): HandlerConfig {
    return this.#config;
  }

  /** The global agents belong to the program, which may have given them a proxy. */
  #agentFor({ protocol }: SdkRequest): http.Agent {
    const isSecure = protocol === 'https:';
    const create = () =>
      new (isSecure ? https : http).Agent({ keepAlive: true, maxSockets: IN_FLIGHT_MAX });
    const given = this.#config[isSecure ? 'httpsAgent' : 'httpAgent'];
    return given ?? this.#agents.getOrInsertComputed(protocol, create);
  }

  /** Returns the function that frees the slot, which may be called again. */
  #takeSlot(): () => void {
    let isTaken = true;
    this.#inFlight++;
    return () => {
      if (isTaken) this.#inFlight--;
      isTaken = false;
      for (const begin of this.#waiting) {
        if (this.#inFlight === IN_FLIGHT_MAX) break;
        begin();
      }
    };
  }

  #warnOfQueue(): void {
    const { size } = this.#waiting;
    const now = performance.now();
    if (size < 2 * IN_FLIGHT_MAX || now - this.#warnedAt < QUEUE_WARNING_MS.every) return;
    this.#warnedAt = now;
    this.#warn(`${IN_FLIGHT_MAX} requests of one client are in flight, and ${size} more wait.`);
  }

  #warn(text: string): void {
    (this.#config.logger ?? console).warn?.(`flotilla: ${text}`);
  }

  #isToNode({ protocol, hostname, port }: SdkRequest): boolean {
    const url = this.#url;
    return protocol === url.protocol && hostname === url.hostname && String(port) === url.port;
  }
}

/** A copy of the body, if this is an ordinary request. */
function plainBodyOf(request: SdkRequest): Uint8Array | undefined {
  const { method, path, query = {}, headers, body, username, password, fragment } = request;
  const isPlain = method === 'POST' && path === '/' && Object.keys(query).length === 0;
  if (!isPlain || (username ?? password ?? fragment) !== undefined) return undefined;
  if (headers['content-encoding'] !== undefined) return undefined;
  if (typeof body !== 'string' && !ArrayBuffer.isView(body)) return undefined;
  const bytes = copyOfBody(body);
  // A middleware may have changed the body, but not its length.
  const isAnnounced = Number(headers['content-length'] ?? bytes.length) === bytes.length;
  return isAnnounced && bytes.length <= BODY_BYTES_MAX ? bytes : undefined;
}

/** Throws what Node.js throws for a header that it would not send. */
function headersOf({ headers }: SdkRequest): Map<string, string> {
  const lower = new Map<string, string>();
  for (const [name, value] of Object.entries(headers)) {
    http.validateHeaderName(name);
    http.validateHeaderValue(name, value);
    lower.set(name.toLowerCase(), String(value).trim());
  }
  return lower;
}

function responseOf(response: NonNullable<Parameters<Parameters<Direct>[1]>[0]>): SdkResponse {
  const { status: statusCode, headers } = response;
  const body = new Readable();
  // The node may reuse its bytes.
  body.push(Buffer.from(response.body));
  body.push(null);
  return { statusCode, reason: http.STATUS_CODES[statusCode] ?? '', headers, body };
}

function abortError(signal: Signal | undefined): Error {
  const cause: unknown = signal?.reason;
  const error = Error.isError(cause)
    ? new Error('Request aborted', { cause })
    : new Error(String(cause || 'Request aborted'));
  return Object.assign(error, { name: 'AbortError' });
}

/** The SDK retries an error of this name. */
function timeoutError(message: string, code?: string): Error {
  return Object.assign(new Error(message), { name: 'TimeoutError' }, code && { code });
}

function silenceText({ socketTimeout, defaultSocketTimeout }: HandlerConfig): string {
  const origin = socketTimeout
    ? 'configured by client requestHandler'
    : 'service default socket timeout';
  return `${SDK} the request socket timed out after ${socketTimeout ?? defaultSocketTimeout} ms of inactivity (${origin}).`;
}

function unconnectedText(ms: number | undefined): string {
  return `${SDK} the request socket did not establish a connection with the server within the configured timeout of ${ms} ms.`;
}
