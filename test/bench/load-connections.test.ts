import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { Wire } from '../../bench/soak/clients/wire.ts';
import { Connection } from '../../bench/soak/load/connection.ts';
import type { RequestMaker } from '../../bench/soak/load/request-maker.ts';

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
