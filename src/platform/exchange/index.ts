/**
 * Sends one HTTP request, for every client on Node.js. It uses node:http, since `fetch` cannot be given a certificate authority.
 *
 * In: a request with all its headers. Out: the status, the headers and the bytes of the response, or a rejection if that is not whole.
 * Promised: no redirect is followed, which would take signatures or items elsewhere, and nothing is repeated.
 */
import http from 'node:http';
import https from 'node:https';
import { lookup } from '../resolver/index.ts';
import { clearTimeout, setImmediate, setTimeout } from '../timers/index.ts';
import { proxyFor } from './proxy.ts';
import { tunnelAgent } from './tunnel-agent.ts';

export { hasUnusableProxy } from './proxy.ts';
export { proxyFor };

export interface Request extends Pick<https.RequestOptions, 'agent' | 'ca' | 'path' | 'signal'> {
  readonly method: string;
  readonly url: URL;
  readonly headers?: http.OutgoingHttpHeaders;
  readonly body?: Uint8Array | string;
  /** The time for the request with its whole response. By default, only the signal ends it. */
  readonly timeoutMs?: number;
  /** How many bytes of the body to read, given the response's head. By default, the whole body is read. */
  readonly bytesMax?: (head: Head) => number;
}

export interface Head {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
}

export interface Response extends Head {
  readonly body: Buffer;
}

export function exchange(wanted: Request): Promise<Response> {
  const { url, body, timeoutMs, bytesMax, ...options } = wanted;
  let timer: NodeJS.Timeout | undefined;
  let isSettled = false;
  return new Promise<Response>((resolve, reject) => {
    const request = moduleFor(url).request(url, { ...options, lookup }, (message) => {
      const head = { status: message.statusCode ?? 0, headers: message.headers };
      const limit = bytesMax?.(head) ?? Number.POSITIVE_INFINITY;
      bodyOf(message, limit).then((bytes) => resolve({ ...head, body: bytes }), reject);
    });
    request.on('error', reject).end(body);
    if (timeoutMs === undefined) return;
    const giveUp = () => {
      if (isSettled) return;
      reject(new Error(`timed out after ${timeoutMs / 1000} s`));
      request.destroy();
    };
    // After a suspension of this process, timers run before sockets are read, and the response may be waiting there.
    timer = setTimeout(() => setImmediate(giveUp), timeoutMs);
  }).finally(() => {
    isSettled = true;
    clearTimeout(timer);
  });
}

/** Keeps the connections to this URL open between requests. */
export function agentFor(url: URL, options: https.AgentOptions): http.Agent {
  return new (moduleFor(url).Agent)({ keepAlive: true, ...options });
}

/** Like `agentFor`, but connects through the proxy of HTTPS_PROXY, if {@link proxyFor} finds one. */
export async function proxiedAgentFor(url: URL, options: https.AgentOptions): Promise<http.Agent> {
  const proxy = proxyFor(url);
  return proxy ? tunnelAgent(proxy, options) : agentFor(url, options);
}

function moduleFor({ protocol }: URL): typeof http | typeof https {
  return protocol === 'https:' ? https : http;
}

/** Rejects if the connection ends before the body does. It closes the connection if the body is longer than is wanted. */
async function bodyOf(message: http.IncomingMessage, bytesMax: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  if (bytesMax > 0) {
    for await (const chunk of message as AsyncIterable<Buffer>) {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes > bytesMax) break;
    }
  } else message.destroy();
  return Buffer.concat(chunks, Math.min(bytes, bytesMax));
}
