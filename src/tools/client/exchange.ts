import http from 'node:http';
import https from 'node:https';
import { text } from 'node:stream/consumers';
import { within } from './waiting.ts';

export interface Posted {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | string;
  readonly timeoutMs: number;
  /** By default, the request has a connection of its own. */
  readonly agent?: http.Agent;
}

export interface Response {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly text: string;
}

/** Sends a POST. It follows no redirect, which would take signatures or items elsewhere. Rejects if there is no whole response in time. */
export async function exchange({
  url,
  headers,
  body,
  timeoutMs,
  agent,
}: Posted): Promise<Response> {
  const options = { method: 'POST', headers, agent: agent ?? false };
  const request = (url.protocol === 'https:' ? https : http).request(url, options);
  const response = new Promise<http.IncomingMessage>((resolve, reject) => {
    request.on('response', resolve).on('error', reject).end(body);
  }).then(async (head) => ({
    status: head.statusCode ?? 0,
    headers: head.headers,
    text: await text(head),
  }));
  try {
    return await within(timeoutMs, response);
  } catch (error) {
    request.destroy();
    throw error;
  }
}

/** The value of a text in JSON; undefined if it is none. */
export function jsonIn(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    return undefined;
  }
}
