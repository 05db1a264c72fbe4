import { Agent } from 'node:http';
import { operationOf } from '../../api/dynamodb/index.ts';
import { exchange, type Request } from '../../platform/exchange/index.ts';
import { errorReply, type HttpReply, type HttpRequest } from '../../server/http/index.ts';
import { pause } from '../../tools/client/index.ts';
import type { DevNodes } from './nodes.ts';

const HEADERS = [
  'content-type',
  'x-amz-target',
  'amz-sdk-invocation-id',
  'amz-sdk-request',
] as const;
/** Other nodes are asked if the usual one has shown no life within this time. */
const HEAD_START_MS = 250;
/** A node that does not answer `/livez` within this time counts as gone. It may have been stopped by a signal from elsewhere. */
const PROBE_MS = 5_000;
const WATCH_MS = 1_000;

const NO_NODE = errorReply('InternalServerError', 'No node of the cluster is running', 503);
const LOST = errorReply(
  'InternalServerError',
  'The node has failed before it responded. The request may have taken effect or not',
  503,
);

type Target = DevNodes['all'][number];

/** Passes the requests of the console to a node that is alive. It stays with one node, so that a user reads their own writes. */
export class Forwarder {
  readonly #nodes: DevNodes;
  /** A node closes idle connections after a minute, and a request could meet that. */
  readonly #agent = new Agent({ keepAlive: true, timeout: 30_000 });
  #usual: Target | undefined;

  constructor(nodes: DevNodes) {
    this.#nodes = nodes;
    [this.#usual] = nodes.all;
  }

  readonly forward = async (request: HttpRequest): Promise<HttpReply> => {
    request.keepBody();
    const { name, mayChange } = operationOf(request.header('x-amz-target'));
    const onlyReads = request.method !== 'POST' || (name !== '' && !mayChange);
    for (const _ of this.#nodes.all) {
      const node = await this.#choose();
      if (!node) break;
      const reply = await this.#sendWatched(node, request).catch(() => undefined);
      if (reply) return reply;
      if (!onlyReads) return LOST;
    }
    return NO_NODE;
  };

  async #choose(): Promise<Target | undefined> {
    const chosen = new AbortController();
    const usual = this.#usual;
    const probes = this.#nodes.all
      .filter((node) => this.#mayRespond(node))
      .map(async (node) => {
        if (node !== usual) await pause(HEAD_START_MS, chosen.signal);
        chosen.signal.throwIfAborted();
        await this.#probe(node);
        return node;
      });
    const node = await Promise.any(probes).catch(() => undefined);
    chosen.abort();
    this.#usual = node ?? usual;
    return node;
  }

  #mayRespond({ name }: Target): boolean {
    return ['running', 'starting'].includes(this.#nodes.stateOf(name));
  }

  /** Rejects if the node shows no life. */
  async #probe(node: Target): Promise<void> {
    await this.#send(node, { method: 'GET', path: '/livez', timeoutMs: PROBE_MS });
  }

  /** A request may take long, as a backup does. It is abandoned only when its node is gone. */
  async #sendWatched(node: Target, request: HttpRequest): Promise<HttpReply> {
    const { method, path, query, body } = request;
    const headers = HEADERS.flatMap((name) => {
      const value = request.header(name);
      return value === undefined ? [] : [[name, value]];
    });
    const gone = new AbortController();
    const watch = setInterval(() => {
      if (this.#mayRespond(node)) this.#probe(node).catch(() => gone.abort());
      else gone.abort();
    }, WATCH_MS);
    const options = {
      method: method === 'HEAD' ? 'GET' : method,
      path: query ? `${path}?${query}` : path,
      headers: Object.fromEntries(headers),
      body: method === 'POST' ? body : '',
      signal: gone.signal,
    };
    try {
      return await this.#send(node, options);
    } finally {
      clearInterval(watch);
    }
  }

  async #send({ endpoint }: Target, options: Omit<Request, 'url'>): Promise<HttpReply> {
    const url = new URL(endpoint);
    const { status, headers, body } = await exchange({ ...options, url, agent: this.#agent });
    return { status, contentType: headers['content-type'] ?? 'text/plain', body };
  }
}
