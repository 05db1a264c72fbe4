import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { adminFor } from '../../src/cli/client/connection-flags.ts';
import { makeCertificates } from '../support/certificates.ts';

type Reply = readonly [status: number, headers?: http.OutgoingHttpHeaders, body?: string | Buffer];

/** A proxy with a reply for each path. It answers other paths with their request. */
async function proxy(replies: Record<string, Reply> = {}, tls?: https.ServerOptions) {
  const seen: http.IncomingHttpHeaders[] = [];
  const answer = async (request: http.IncomingMessage, response: http.ServerResponse) => {
    const { method, url = '' } = request;
    seen.push(request.headers);
    const echo = `${method} ${url} ${await text(request)}`.trim();
    const [status, headers, body] = replies[url] ?? [200, {}, echo];
    response.writeHead(status, headers).end(body);
  };
  const listener: http.RequestListener = (request, response) => void answer(request, response);
  const server = tls ? https.createServer(tls, listener) : http.createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  return { url: new URL(`${tls ? 'https' : 'http'}://127.0.0.1:${port}`), seen, replies };
}

async function secureProxy(replies?: Record<string, Reply>) {
  const certificates = await makeCertificates();
  onTestFinished(certificates.remove);
  const { cert, key, ca } = certificates.filesOf('n1');
  return { ca, ...(await proxy(replies, { cert: readFileSync(cert), key: readFileSync(key) })) };
}

const adminAt = ({ origin }: URL, files = {}) => adminFor({ endpoint: origin, ...files });
const send = (url: URL, document?: object) => adminAt(url).send('/', document);

const SECRETS = ['authorization', 'x-amz-security-token'];
const secretsIn = (headers: object) => SECRETS.filter((name) => name in headers);

beforeEach(() => {
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'id');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'secret');
  vi.stubEnv('AWS_SESSION_TOKEN', 'token');
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

test.each([301, 302, 303, 307, 308])('a GET follows %d, and is signed anew', async (status) => {
  const { url, seen } = await proxy({ '/': [status, { location: 'next?a=1' }] });
  expect(await send(url)).toMatchObject({ status: 200, text: 'GET /next?a=1' });
  expect(seen.map(secretsIn)).toEqual([SECRETS, SECRETS]);
  expect(seen[1]?.authorization).not.toBe(seen[0]?.authorization);
});

test.each([307, 308])('a POST follows %d with its body', async (status) => {
  const { url } = await proxy({ '/': [status, { location: '/next' }] });
  expect((await send(url, { a: 1 })).text).toBe('POST /next {"a":1}');
});

test.each([301, 302, 303])('a POST fails at %d, and does not become a GET', async (status) => {
  const { url, seen } = await proxy({ '/': [status, { location: '/next' }] });
  await expect(send(url, {})).rejects.toThrow(`${url}next`);
  expect(seen).toHaveLength(1);
});

test.each([
  ['/', 'more than 20 redirects'],
  ['mailto:somebody', 'no HTTP address'],
  ['http://', 'no HTTP address'],
])('a redirect to %s fails with its reason', async (location, reason) => {
  const { url } = await proxy({ '/': [307, { location }] });
  await expect(send(url)).rejects.toThrow(reason);
});

test('[SEC-T4] a request that has left the named origin is not signed, even if it comes back', async () => {
  const named = await proxy();
  const other = await proxy({ '/': [307, { location: `${named.url}back` }] });
  named.replies['/'] = [307, { location: other.url.href }];
  expect((await send(named.url)).text).toBe('GET /back');
  expect([...named.seen, ...other.seen].map(secretsIn)).toEqual([SECRETS, [], []]);
});

test('[SEC-T4] no signature goes from https to http', async () => {
  const plain = await proxy();
  const { url, ca, seen } = await secureProxy({ '/': [308, { location: plain.url.href }] });
  expect((await adminAt(url, { tlsCa: ca }).send('/')).text).toBe('GET /');
  expect([...seen, ...plain.seen].map(secretsIn)).toEqual([SECRETS, []]);
});

test('a user whose signature was held back is told which endpoint to name', async () => {
  const node = await proxy({ '/': [403, {}, 'MissingAuthenticationTokenException'] });
  const { url } = await proxy({ '/': [308, { location: node.url.href }] });
  await expect(adminAt(url).ask('/')).rejects.toThrow(`--endpoint ${node.url.origin}`);
});

test('a request asks for no compression, and has the headers that proxies demand', async () => {
  const { url, seen } = await proxy();
  await send(url);
  expect(seen).toMatchObject([
    { 'user-agent': 'node', accept: '*/*', 'accept-encoding': 'identity' },
  ]);
});

test('a status that a proxy has marked as transformed is accepted', async () => {
  const { url } = await proxy({ '/_flotilla/status': [203, {}, '{"nodes":[],"groups":[]}'] });
  expect(await adminAt(url).status()).toMatchObject({ nodes: [] });
});

test('the master key and the authority are read once for a command', async () => {
  const { url, ca, seen } = await secureProxy();
  const masterKey = `${ca}.master`;
  writeFileSync(masterKey, 'ab'.repeat(32));
  const admin = adminAt(url, { masterKey, tlsCa: ca });
  await admin.send('/');
  for (const file of [masterKey, ca]) rmSync(file);
  await admin.send('/');
  expect(seen.map(secretsIn)).toEqual([['authorization'], ['authorization']]);
});

test('an answer that is no status is a failure', async () => {
  const { url } = await proxy({ '/_flotilla/status': [204] });
  await expect(adminAt(url).status()).rejects.toThrow('answers 204');
});
