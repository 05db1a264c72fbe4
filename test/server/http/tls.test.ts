import { once } from 'node:events';
import net from 'node:net';
import { Duplex } from 'node:stream';
import tls from 'node:tls';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { Credentials, TlsAcceptor } from '../../../src/platform/system/index.ts';
import { HttpCounters, type HttpServerOptions } from '../../../src/server/http/index.ts';
import { until } from '../../process/processes.ts';
import { makeCertificates } from '../../support/certificates.ts';
import { answersIn, isAnswered, post, RawClient, startTestServer } from './helpers.ts';

const HOST = '127.0.0.1';
const LIST = post('ListTables', '{}');
/** The beginning of a handshake record of 4 KiB. */
const BEGUN = Uint8Array.of(0x16, 3, 1, 16, 0);
const { ca, filesOf, remove } = await makeCertificates();
const credentials = await Credentials.load(filesOf('n1'), { notice: () => {}, warn: () => {} });
afterAll(remove);

async function start(
  options: Partial<HttpServerOptions> & { isRequired?: boolean; timeoutMs?: number } = {},
) {
  const { isRequired = true, timeoutMs = 60_000 } = options;
  const acceptor = new TlsAcceptor({ credentials, isMutual: false, timeoutMs });
  const counters = new HttpCounters();
  const server = await startTestServer({ ...options, counters, tls: { acceptor, isRequired } });
  onTestFinished(() => server.close());
  return {
    ...server,
    secure: () => new RawClient(server.port, HOST, ca),
    untilOpen: (count: number) =>
      until(`${count} connections`, () => counters.connections === count),
  };
}

test.each([true, false])(
  '[SEC-T1] [H3] one port serves TLS and plain HTTP, fast path: %s',
  async (fastPath) => {
    const server = await start({ fastPath, isRequired: false });
    // The second request goes to node:http, and the third one has many records of TLS.
    const large = post('ListTables', `{${' '.repeat(300_000)}}`, ['Connection: close']);
    const requests = `${LIST}GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n${large}`;
    for (const client of [server.secure(), new RawClient(server.port)]) {
      const answers = answersIn(await client.send(requests).untilClosed());
      expect(answers.map(({ head }) => head.slice(9, 12))).toEqual(['200', '200', '200']);
    }
    expect(await server.secure().send(large).untilClosed()).toContain('TableNames');
    await server.untilOpen(0);
  },
);

test('[SEC-T1] plain HTTP is told to use TLS', async () => {
  const { port } = await start();
  expect(await new RawClient(port).send(LIST).untilClosed()).toMatch(
    /^HTTP\/1.1 400 .*requires TLS: use https/s,
  );
});

test('[SEC-T1] TLS 1.2 is the oldest version', async () => {
  const { port, untilOpen } = await start();
  const old = { host: HOST, port, ca, minVersion: 'TLSv1', ciphers: 'DEFAULT@SECLEVEL=0' } as const;
  const [error] = await once(tls.connect({ ...old, maxVersion: 'TLSv1.1' }), 'error');
  expect(error.code).toBe('ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION');
  await untilOpen(0);
  const socket = tls.connect({ ...old, maxVersion: 'TLSv1.2' });
  await once(socket, 'secureConnect');
  expect(socket.getProtocol()).toBe('TLSv1.2');
  socket.destroy();
});

/** The first bytes that a client sends. */
function clientHello(): Promise<Buffer> {
  return new Promise((resolve) => {
    const socket = new Duplex({ read: () => {}, write: (chunk) => resolve(Buffer.from(chunk)) });
    tls.connect({ socket, ca }).on('error', () => {});
  });
}

test('[H6] no handshake is spent on clients that gave up before they were accepted', async () => {
  const { port, secure, untilOpen } = await start();
  const hello = await clientHello();
  const sockets = Array.from({ length: 40 }, () => net.connect(port, HOST).end(hello).resume());
  await Promise.all(sockets.map((socket) => once(socket, 'close')));
  // The first ones are accepted while their clients are still closing.
  expect(sockets.filter(({ bytesRead }) => bytesRead > 0).length).toBeLessThan(5);
  await untilOpen(0);
  expect(await secure().send(LIST).until(isAnswered)).toContain('TableNames');
});

test('[B3] a handshake that never begins or never ends is closed', async () => {
  const { port, untilOpen } = await start({ timeoutMs: 50 });
  const slow = new RawClient(port).send(BEGUN);
  const timer = setInterval(() => slow.send('x'), 10);
  onTestFinished(() => clearInterval(timer));
  expect(await Promise.all([slow.untilClosed(), new RawClient(port).untilClosed()])).toEqual([
    '',
    '',
  ]);
  await untilOpen(0);
});

test.each(['connections', 'connectionsPerAddress'])(
  '[B3] handshakes count for the limit of %s',
  async (limit) => {
    const { port, secure, untilOpen } = await start({ limits: { [limit]: 2 } });
    const waiting = [new RawClient(port), new RawClient(port).send(BEGUN)];
    await untilOpen(2);
    expect(await secure().send(LIST).until(isAnswered)).toBe('');
    for (const { socket } of waiting) socket.destroy();
    await untilOpen(0);
    expect(await secure().send(LIST).until(isAnswered)).toContain('TableNames');
  },
);

test('[H5] a listener that closes answers over TLS, and does not wait for handshakes', async () => {
  const server = await start({ limits: { closeTimeoutMs: 60_000 } });
  const waiting = new RawClient(server.port).send(BEGUN);
  const client = server.secure().send(LIST + LIST.slice(0, -1));
  await client.until(isAnswered);
  const closed = server.close();
  await waiting.untilClosed();
  const answers = answersIn(await client.send('}').untilClosed());
  expect(answers.map(({ body }) => body)).toEqual(Array(2).fill('{"TableNames":[]}'));
  await closed;
});
