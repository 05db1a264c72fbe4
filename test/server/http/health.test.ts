import { afterEach, describe, expect, test } from 'vitest';
import { Health } from '../../../src/server/http/index.ts';
import {
  answersIn,
  isAnswered,
  post,
  RawClient,
  startTestServer,
  type TestServer,
} from './helpers.ts';

let server: TestServer;
const clients: RawClient[] = [];
afterEach(async () => {
  for (const client of clients.splice(0)) client.socket.destroy();
  await server.close();
});

function connectClient(): RawClient {
  const client = new RawClient(server.port);
  clients.push(client);
  return client;
}

/** The status line and the body of one answer. */
async function ask(request: string): Promise<string> {
  const client = connectClient().send(
    `${request} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`,
  );
  const [answer] = answersIn(await client.untilClosed());
  return `${answer?.head.split('\r\n')[0]?.slice(9)} ${answer?.body}`;
}

describe('[O1] a load balancer', () => {
  test('learns whether requests would be answered, and that the process lives', async () => {
    let canServe = true;
    const health = new Health(() => canServe);
    server = await startTestServer({ health });
    expect(health.isWatched).toBe(false);
    expect(await ask('GET /livez')).toBe('200 OK alive');
    expect(health.isWatched).toBe(false);
    expect(await ask('GET /readyz')).toBe('200 OK ready');
    expect(health.isWatched).toBe(true);
    expect(await ask('GET /')).toMatch(/^200 OK healthy: /);
    expect(await ask('OPTIONS /')).toMatch(/^200 OK healthy: /);

    canServe = false;
    const reason = '503 Service Unavailable not ready: the node does not reach a majority';
    for (const request of ['GET /readyz', 'GET /', 'OPTIONS /']) {
      expect(await ask(request)).toContain(reason);
    }
    expect(await ask('GET /livez')).toBe('200 OK alive');

    canServe = true;
    health.leave();
    expect(await ask('GET /readyz')).toBe('503 Service Unavailable not ready: the node stops');
  });

  test('[O9] can also wait until the replicas have caught up', async () => {
    let lag: string | undefined = 'group 1 is behind';
    const health = new Health(
      () => true,
      undefined,
      () => lag,
    );
    server = await startTestServer({ health });
    expect(await ask('GET /readyz')).toBe('200 OK ready');
    expect(await ask('GET /readyz?caught-up')).toMatch(/^503 .* not ready: group 1 is behind$/);
    lag = undefined;
    expect(await ask('GET /readyz?caught-up')).toBe('200 OK ready');
    health.leave();
    expect(await ask('GET /readyz?caught-up')).toMatch(/^503 /);
    expect(await ask('GET /readyz?caught-up&stopping=404')).toMatch(/^404 /);
  });

  test('a wrong method is answered with those that are right', async () => {
    server = await startTestServer();
    const client = connectClient().send(
      'DELETE / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n',
    );
    expect(await client.untilClosed()).toMatch(/^HTTP\/1.1 405 .*\r\nAllow: POST, GET, HEAD\r\n/s);
  });
});

describe.each([true, false])('a listener that closes (fast path: %s)', (fastPath) => {
  test('[H5] answers what has arrived, and ends each connection with its next answer', async () => {
    server = await startTestServer({ fastPath });
    const [first, second, idle] = [connectClient(), connectClient(), connectClient()];
    for (const client of [first, second, idle]) {
      client.send(post('ListTables', '{}'));
      expect(await client.until(isAnswered)).toMatch(/connection: keep-alive/i);
      client.text = '';
    }
    server.leave(0);
    first.send(post('ListTables', '{}'));
    expect(await first.untilClosed()).toMatch(/connection: close.*{"TableNames":\[\]}$/is);
    // The request is in the socket, and the server has not read it yet.
    second.send(post('ListTables', '{}'));
    const closed = server.close();
    expect(await second.untilClosed()).toMatch(/connection: close.*{"TableNames":\[\]}$/is);
    expect(await idle.untilClosed()).toBe('');
    await closed;
  });

  test('[H5] refuses new connections, and serves one more request on an idle one', async () => {
    server = await startTestServer({ fastPath, limits: { closeIdleMs: 60_000 } });
    const client = connectClient().send(post('ListTables', '{}'));
    await client.until(isAnswered);
    client.text = '';
    const closed = server.close();
    const isServed = async () =>
      (await connectClient().send(post('ListTables', '{}')).untilClosed()) !== '';
    while (await isServed());
    client.send(post('ListTables', '{}'));
    expect(await client.untilClosed()).toMatch(/connection: close.*{"TableNames":\[\]}$/is);
    await closed;
  });

  test.each([
    post('Scan', '{}'),
    post('TransactGetItems', '{}'),
    post('Any', '{}').replace('POST / ', 'POST /?presigned '),
  ])('[H2] a connection gets one long answer at a time (%#)', async (request) => {
    let atWork = 0;
    let most = 0;
    const body = new Uint8Array(2_000_000).fill(0x78);
    server = await startTestServer({
      fastPath,
      handle: async () => {
        most = Math.max(most, ++atWork);
        await new Promise((resolve) => setImmediate(resolve));
        atWork--;
        return { status: 200, body, error: undefined };
      },
    });
    const count = 6;
    const client = connectClient().send(request.repeat(count));
    await client.until((text) => text.length > count * body.length);
    expect(answersIn(client.text)).toHaveLength(count);
    expect(most).toBe(1);
  });
});

describe('headers', () => {
  test('a body in chunks may go on after 100-continue', async () => {
    server = await startTestServer();
    const head = post('ListTables', '{}', ['Expect: 100-continue', 'Transfer-Encoding: chunked'])
      .replace(/Content-Length: \d+\r\n/i, '')
      .split('\r\n\r\n')[0];
    const client = connectClient().send(`${head}\r\n\r\n`);
    await client.until((text) => text.includes('100 Continue'));
    client.send('2\r\n{}\r\n0\r\n\r\n');
    expect(await client.until((text) => text.includes('TableNames'))).toContain('200 OK');
  });

  test('[H1] two headers Host are refused', async () => {
    server = await startTestServer();
    const client = connectClient().send(post('ListTables', '{}', ['Host: other']));
    expect(await client.until(isAnswered)).toMatch(/^HTTP\/1.1 400 .*several headers Host/s);
  });

  test.each([
    ['gzip', true],
    ['GZIP', true],
    ['deflate, gzip;q=0.5', true],
    ['*', true],
    ['gzip;q=0', false],
    ['gzip; q=0.0, *', false],
    ['identity', false],
  ])('Accept-Encoding: %s', async (accepted, isCompressed) => {
    server = await startTestServer({
      handle: async () => ({ status: 200, body: new Uint8Array(9_000), error: undefined }),
    });
    const client = connectClient().send(post('Scan', '{}', [`Accept-Encoding: ${accepted}`]));
    const text = await client.until(isAnswered);
    expect(text.includes('Content-Encoding: gzip')).toBe(isCompressed);
  });
});

test.each([true, false])(
  "[A4] the header Date has the node's time of day (fast path: %s)",
  async (fastPath) => {
    server = await startTestServer({ fastPath, timeOfDay: () => 86_400_000 });
    const text = await connectClient().send(post('ListTables', '{}')).until(isAnswered);
    expect(text.match(/^Date: .*$/gim)).toEqual(['Date: Fri, 02 Jan 1970 00:00:00 GMT']);
  },
);
