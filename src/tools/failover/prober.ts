import http from 'node:http';
import https from 'node:https';
import { text } from 'node:stream/consumers';
import { locationOf, type SdkConfig } from './sdk.ts';

const IDLE_MS = 10_000;

/**
 * Sends probes with the client's credentials and TLS settings. They have connections of their own, since in the SDK's limited pool they would
 * wait behind the very requests that are overdue. These connections keep no process alive.
 */
export class Prober {
  readonly #config: SdkConfig;
  /** Keyed by protocol. */
  readonly #agents = new Map<string, http.Agent>();

  constructor(config: SdkConfig) {
    this.#config = config;
  }

  readonly get = async (url: URL, signal: AbortSignal) => {
    const config = this.#config;
    const unsigned = { method: 'GET', ...locationOf(url), query: {}, headers: { host: url.host } };
    const signingDate = new Date(Date.now() + (config.systemClockOffset ?? 0));
    const request = await (await config.signer()).sign(unsigned, { signingDate });
    const agent = this.#agentFor(url);
    if (!agent) {
      const { response } = await config.requestHandler.handle(request, { abortSignal: signal });
      const body = await config.streamCollector(response.body);
      return { status: response.statusCode, text: Buffer.from(body).toString() };
    }
    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      moduleFor(url)
        .get(url, { headers: request.headers, agent, signal }, resolve)
        .on('socket', (socket) => socket.unref())
        .on('error', reject);
    });
    return { status: response.statusCode ?? 0, text: await text(response) };
  };

  /** Returns undefined before the SDK has made its agent, and for a custom handler or agent, which may be the only way to the nodes. */
  #agentFor(url: URL): http.Agent | undefined {
    const { protocol } = url;
    const { Agent } = moduleFor(url);
    const agents = this.#config.requestHandler.httpHandlerConfigs?.();
    const model = agents?.[protocol === 'https:' ? 'httpsAgent' : 'httpAgent'];
    if (!this.#agents.has(protocol) && model && Object.is(model.constructor, Agent))
      this.#agents.set(
        protocol,
        new Agent({ ...model.options, keepAlive: true, timeout: IDLE_MS }),
      );
    return this.#agents.get(protocol);
  }
}

function moduleFor({ protocol }: URL): typeof http | typeof https {
  return protocol === 'https:' ? https : http;
}
