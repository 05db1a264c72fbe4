import http from 'node:http';
import https from 'node:https';
import { lookup } from '../../platform/resolver/index.ts';
import { NODE_LIST_BYTES_MAX, type ProbeOptions } from '../client/index.ts';
import type { NodeClocks } from './node-clocks.ts';
import { locationOf, type SdkConfig, type SdkRequest } from './sdk.ts';

const IDLE_MS = 10_000;

interface ProbeResponse {
  readonly status: number;
  readonly date: string | undefined;
  readonly text: string;
}

/**
 * Sends probes with the client's credentials and TLS settings. They have connections of their own, since in the SDK's limited pool they would
 * wait behind the very requests that are overdue. Besides, a node never serves a connection on its fast path again once that has carried a
 * probe. These connections keep no process alive.
 */
export class Prober {
  readonly #config: SdkConfig;
  readonly #clocks: NodeClocks;
  /** Keyed by protocol. */
  readonly #agents = new Map<string, http.Agent>();

  constructor(config: SdkConfig, clocks: NodeClocks) {
    this.#config = config;
    this.#clocks = clocks;
  }

  readonly get = async (
    url: URL,
    signal: AbortSignal,
    { endpoint, closes }: ProbeOptions,
  ): Promise<ProbeResponse> => {
    const signingDate = this.#clocks.dateFor(endpoint);
    const response = await this.#send(url, signingDate, signal, closes);
    if (!this.#clocks.correct(endpoint, signingDate, response.status, response.date))
      return response;
    return this.#send(url, this.#clocks.dateFor(endpoint), signal, closes);
  };

  /** Closes the connections. */
  close(): void {
    for (const agent of this.#agents.values()) agent.destroy();
  }

  async #send(
    url: URL,
    signingDate: Date,
    signal: AbortSignal,
    closes: boolean,
  ): Promise<ProbeResponse> {
    const config = this.#config;
    const unsigned = { method: 'GET', ...locationOf(url), query: {}, headers: { host: url.host } };
    const request = await (await config.signer()).sign(unsigned, { signingDate });
    const agent = await this.#agentFor(url, request);
    // An agent would open a connection for an aborted request, too, and keep it.
    signal.throwIfAborted();
    // No call may inherit a connection of the SDK's handler.
    if (closes || !agent) request.headers['connection'] = 'close';
    if (!agent) {
      const { response } = await config.requestHandler.handle(request, { abortSignal: signal });
      const text = await this.#textOf(response.body);
      return { status: response.statusCode, date: response.headers?.['date'], text };
    }
    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      moduleFor(url)
        .get(url, { headers: request.headers, agent, signal }, resolve)
        .on('socket', (socket) => socket.unref())
        .on('error', reject);
    });
    const text = await this.#textOf(response);
    return { status: response.statusCode ?? 0, date: response.headers.date, text };
  }

  async #textOf(body: unknown): Promise<string> {
    if (!(Symbol.asyncIterator in Object(body)))
      return Buffer.from(await this.#config.streamCollector(body)).toString();
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    for await (const chunk of body as AsyncIterable<Uint8Array>) {
      bytes += chunk.length;
      if (bytes > NODE_LIST_BYTES_MAX) throw new Error('the response to a probe is too long');
      chunks.push(chunk);
    }
    return Buffer.concat(chunks).toString();
  }

  /** Returns undefined for a custom handler or agent, which may be the only way to the nodes. */
  async #agentFor(url: URL, request: SdkRequest): Promise<http.Agent | undefined> {
    const { protocol } = url;
    const handler = this.#config.requestHandler;
    if (this.#agents.has(protocol) || !handler.httpHandlerConfigs)
      return this.#agents.get(protocol);
    const name = protocol === 'https:' ? 'httpsAgent' : 'httpAgent';
    // The SDK makes its agent for the first request. One that is aborted already opens no connection.
    if (!handler.httpHandlerConfigs()[name])
      await handler.handle(request, { abortSignal: AbortSignal.abort() }).catch(() => {});
    const model = handler.httpHandlerConfigs()[name];
    const { Agent } = moduleFor(url);
    if (!this.#agents.has(protocol) && model && Object.is(model.constructor, Agent))
      this.#agents.set(
        protocol,
        new Agent({ lookup, ...model.options, keepAlive: true, timeout: IDLE_MS }),
      );
    return this.#agents.get(protocol);
  }
}

function moduleFor({ protocol }: URL): typeof http | typeof https {
  return protocol === 'https:' ? https : http;
}
