import { once } from 'node:events';
import net from 'node:net';
import { hostIn } from '../../base/addresses/index.ts';
import type { Connection, ConnectionHandler, Listener, Network } from '../../base/ports/index.ts';
import { peerLookup, resolveHost, watchName } from '../resolver/index.ts';

/** All connections that this process has dialed read into one buffer. A stream would allocate one for each read. */
const RECEIVED = new Uint8Array(256 * 1024);

function receive(handler: ConnectionHandler, length: number): true {
  handler.onData(RECEIVED.subarray(0, length));
  return true;
}

export const nodeNetwork: Network = {
  listen: (address, accept) => listenOn(address, (socket) => serve(socket, accept)),

  connect(address, handler) {
    const { host, port } = splitAddress(address);
    const onread = { buffer: RECEIVED, callback: (length: number) => receive(handler, length) };
    const socket = net.connect({ host, port, noDelay: true, onread, lookup: peerLookup });
    attach(socket, handler);
    socket.on('connect', () => handler.onOpen());
    return connectionOver(socket);
  },

  resolve(address, done) {
    const { host, port } = splitAddress(address);
    resolveHost(host, (hosts) => done(hosts.map((one) => `${one}:${port}`)));
  },

  watchName: (address) => watchName(hostIn(address).replace(/^\[(.*)\]$/, '$1')),
};

/** Gives each incoming socket to `take`, paused. All of them are closed with the listener. */
export async function listenOn(
  address: string,
  take: (socket: net.Socket) => void,
): Promise<Listener> {
  const { host, port } = splitAddress(address);
  const sockets = new Set<net.Socket>();
  const server = net.createServer({ noDelay: true, pauseOnConnect: true }, (socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
    take(socket);
  });
  await once(server.listen(port, host), 'listening');
  const bound = server.address() as net.AddressInfo;
  return {
    address: `${host}:${bound.port}`,
    close: () =>
      new Promise((closed) => {
        server.close(() => closed());
        for (const socket of sockets) socket.destroy();
      }),
  };
}

/** Begins to read from an incoming socket. */
export function serve(
  socket: net.Socket,
  accept: (connection: Connection) => ConnectionHandler,
): void {
  const handler = accept(connectionOver(socket));
  attach(socket, handler);
  handler.onOpen();
  socket.resume();
}

/** Splits `host:port`. IPv6 hosts are in brackets. Throws RangeError for any other form. */
export function splitAddress(address: string): { host: string; port: number } {
  const colon = address.lastIndexOf(':');
  const digits = address.slice(colon + 1);
  const port = Number(digits);
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/, '$1');
  if (colon < 1 || !/^\d{1,5}$/.test(digits) || port > 65535) {
    throw new RangeError(`not HOST:PORT: ${address}`);
  }
  return { host, port };
}

export function attach(socket: net.Socket, handler: ConnectionHandler): void {
  let reason: 'closed' | 'refused' | 'failed' = 'closed';
  // Views of a Buffer take longer to make, and would give all code that reads bytes a second kind of array.
  socket.on('data', ({ buffer, byteOffset, length }: Buffer) =>
    handler.onData(new Uint8Array(buffer, byteOffset, length)),
  );
  socket.on('error', (error: NodeJS.ErrnoException) => {
    reason = error.code === 'ECONNREFUSED' ? 'refused' : 'failed';
  });
  socket.on('close', () => handler.onClose(reason));
}

export function connectionOver(socket: net.Socket): Connection {
  return {
    get bufferedBytes() {
      return socket.writableLength;
    },
    send(chunks) {
      if (socket.destroyed) return;
      const [only] = chunks;
      if (chunks.length === 1 && only) {
        socket.write(only);
        return;
      }
      // Writes to a corked socket are sent together, in one call of writev.
      socket.cork();
      for (const chunk of chunks) socket.write(chunk);
      socket.uncork();
    },
    pause: () => void socket.pause(),
    resume: () => void socket.resume(),
    close: () => void socket.destroy(),
  };
}
