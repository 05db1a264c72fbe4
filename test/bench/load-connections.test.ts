import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { Wire } from '../../bench/load/wire.ts';
import { Acknowledged } from '../../bench/soak/load/acknowledged.ts';
import { Connection } from '../../bench/soak/load/connection.ts';
import { Loader } from '../../bench/soak/load/loader.ts';
import { RequestMaker } from '../../bench/soak/load/request-maker.ts';
import { SdkCalls } from '../../bench/soak/load/sdk-calls.ts';

const REQUESTS = 3;
let server: Server;
afterEach(() => void server.close());

/** Starts a server that responds to one request on each connection, like a node that is stopping. */
async function closingServer(header: string): Promise<number> {
  server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.once('data', () =>
      socket.end(`HTTP/1.1 200 OK\r\nContent-Length: 2\r\n${header}\r\n{}`),
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

/** Sends requests without a pause, and returns the failures that the connection has reported. */
function failuresAt(port: number): Promise<string[]> {
  const maker = { sizeMax: 1, get: (_: Buffer, at: number) => at + 1 } as unknown as RequestMaker;
  const failures: string[] = [];
  let responses = 0;
  return new Promise((resolve) => {
    const next = (connection: Connection) => {
      if (responses === REQUESTS) {
        connection.close();
        resolve(failures);
      } else if (connection.room > 0) connection.send('get', 0, 0);
    };
    new Connection(0, { host: '127.0.0.1', port }, 1, maker, {
      connected: next,
      answered: (connection) => {
        responses++;
        next(connection);
      },
      lost: () => failures.push('lost'),
      disconnected: () => failures.push('disconnected'),
    });
  });
}

test('the load generator reconnects without a failure after `Connection: close`', async () => {
  expect(await failuresAt(await closingServer('Connection: close\r\n'))).toEqual([]);
});

test('the load generator reports a connection that ends without notice', async () => {
  const failures = await failuresAt(await closingServer(''));
  expect(failures).toEqual(['disconnected', 'lost', 'disconnected', 'lost']);
});

test('a client of the soak runs sends no request after `Connection: close`', async () => {
  const wire = new Wire(await closingServer('Connection: close\r\n'));
  for (let i = 0; i < REQUESTS; i++)
    expect(await wire.request(Buffer.from('?'))).toEqual({ status: 200, body: '{}' });
});

/** Starts a server that treats each request as the next of `script` says, and collects their invocation ids and numbers. */
async function scriptedServer(script: readonly ('reset' | 'silence' | 200 | 400 | 500)[]) {
  const attempts: { id: string | undefined; number: number }[] = [];
  server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.on('data', (bytes) => {
      const [, id, number] = /invocation-id: (\S+).*attempt=(\d)/s.exec(bytes.toString()) ?? [];
      const step = script[attempts.push({ id, number: Number(number) }) - 1] ?? 200;
      const body = step === 400 ? '"#ThrottlingException"' : '{}';
      if (step === 'reset') socket.resetAndDestroy();
      else if (step !== 'silence')
        socket.write(`HTTP/1.1 ${step} -\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { port: (server.address() as AddressInfo).port, attempts };
}

test('as an SDK, the load generator gives a call four attempts under one invocation id', async () => {
  const { port, attempts } = await scriptedServer([400, 'reset', 500, 500, 500, 200]);
  const load = {
    table: 't',
    ports: [port],
    connections: 1,
    valueBytes: 100,
    work: 'put',
    keys: { order: 'once', first: 0, count: 1 },
    pace: { kind: 'full' },
    isSdk: true,
  } as const;
  await new Loader(load, new Acknowledged(), () => {}).ended;
  expect(attempts.map(({ number }) => number)).toEqual([1, 2, 3, 4, 1, 2]);
  const ids = attempts.map(({ id }) => id);
  expect(ids.map((id) => ids.indexOf(id))).toEqual([0, 0, 0, 0, 4, 4]);
});

test('as an SDK, the load generator breaks a connection without a response, and retries on a new one', async () => {
  const { port } = await scriptedServer(['silence']);
  const reasons: string[] = [];
  const attempt = await new Promise((resolve) => {
    const connection = new Connection(
      0,
      { host: '127.0.0.1', port },
      1,
      new RequestMaker('t', 100, 'put'),
      {
        connected: () => connection.room > 0 && connection.send('put', 0, performance.now()),
        answered: () => {
          connection.close();
          resolve(connection.attempt);
        },
        lost: () => {
          calls.close();
          calls.retries(connection, 'transient');
        },
        disconnected: (reason) => reasons.push(reason),
      },
    );
    const calls = new SdkCalls([connection], 0);
  });
  expect([attempt, reasons]).toEqual([2, ['timeout']]);
});
