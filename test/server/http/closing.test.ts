import { afterEach, describe, expect, test } from 'vitest';
import type { ApiRequest, ApiResponse } from '../../../src/api/dynamodb/index.ts';
import { utf8 } from '../../../src/base/bytes/index.ts';
import { HALF_CLOSE_MS } from '../../../src/base/timing/index.ts';
import { until } from '../../process/processes.ts';
import { post, RawClient, startTestServer, type TestServer } from './helpers.ts';

const OK: ApiResponse = { status: 200, body: utf8('{}'), error: undefined };

let server: TestServer;
afterEach(() => server.close());

const put = () => new RawClient(server.port).send(post('PutItem', '{}'));

function untilOld(): Promise<void> {
  const sentAt = performance.now();
  return until('the requests are old', () => performance.now() - sentAt > 2 * HALF_CLOSE_MS);
}

describe.each([true, false])('fast path: %s', (fastPath) => {
  /** Starts a server whose requests get no responses by themselves. */
  async function stuck(closeTimeoutMs: number) {
    const begun: { request: ApiRequest; respond: (response: ApiResponse) => void }[] = [];
    server = await startTestServer({
      fastPath,
      limits: { closeTimeoutMs },
      handle: (request) => new Promise((respond) => begun.push({ request, respond })),
    });
    return begun;
  }

  test('[S11] a request learns that its client has left', async () => {
    const begun = await stuck(1_000);
    const client = put();
    await until('it has begun', () => begun.length === 1);
    const hasLeft = () => begun[0]?.request.source?.hasLeft?.() === true;
    expect(hasLeft()).toBe(false);
    await untilOld();
    client.socket.end();
    await until('it knows', hasLeft);
    begun[0]?.respond(OK);
    expect(await client.untilClosed()).toMatch(/^HTTP\/1.1 200/);
  });

  test('[S11] a client that has left before its request was read counts as gone', async () => {
    const begun = await stuck(1_000);
    const { socket } = new RawClient(server.port);
    socket.write(post('PutItem', '{}'), () => socket.destroy());
    await until('it has begun', () => begun.length === 1);
    await untilOld();
    await until('it knows', () => begun[0]?.request.source?.hasLeft?.() === true);
    begun[0]?.respond(OK);
  });

  test('[S11] a client that closes its side with its requests has not left', async () => {
    const begun = await stuck(1_000);
    const client = new RawClient(server.port);
    client.socket.end(post('PutItem', '{}').repeat(2));
    await until('they have begun', () => begun.length === 2);
    await untilOld();
    await until('it is known to listen', () => begun[0]?.request.source?.hasLeft?.() === false);
    for (const { respond } of begun) respond(OK);
    const text = await client.untilClosed();
    expect(text).toMatch(/^(HTTP\/1.1 200 OK\r\n.*?\r\n\r\n\{\}){2}$/s);
  });

  test('[H5] a listener that closes gives up what waits, and answers what never ends', async () => {
    const begun = await stuck(1_000);
    const client = put();
    await until('it has begun', () => begun.length === 1);
    await server.close();
    expect(begun[0]?.request.source?.hasLeft?.()).toBe(true);
    expect(await client.untilClosed()).toMatch(/^HTTP\/1.1 500.*The node has stopped/s);
    begun[0]?.respond(OK);
  });

  test('[H5] a listener that closes answers the connections that wait to be accepted', async () => {
    server = await startTestServer({
      fastPath,
      limits: { closeIdleMs: 500, closeTimeoutMs: 60_000 },
      handle: async () => OK,
    });
    const clients = Array.from({ length: 100 }, put);
    await server.close();
    const texts = await Promise.all(clients.map((client) => client.untilClosed()));
    expect(texts.filter((text) => !text.startsWith('HTTP/1.1 200'))).toEqual([]);
  });
});
