// Replicas send each other packets as lines over TCP. A packet that cannot be sent is dropped: the core repeats what matters.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { parseLine, toLine } from './lines.mjs';

/** Packets are dropped when this many bytes wait for a peer that does not read. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;

/** `ports` maps the id of a replica to its port on this machine. A replica that starts takes any free port, and enters it there. */
export async function openSockets({ id, ports, onPacket, onLost }) {
  const incoming = new Set();
  const outgoing = new Map();
  const server = createServer((socket) => {
    incoming.add(socket);
    socket.on('error', () => {}).on('close', () => incoming.delete(socket));
    createInterface({ input: socket }).on('line', (line) => {
      const packet = parseLine(line);
      if (packet) onPacket(packet);
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  ports.set(id, server.address().port);

  const socketTo = (to) => {
    const known = outgoing.get(to);
    if (known) return known;
    const socket = connect(ports.get(to), '127.0.0.1').setNoDelay();
    let isRefused = false;
    socket.on('error', ({ code }) => {
      isRefused = code === 'ECONNREFUSED';
    });
    socket.on('close', () => {
      outgoing.delete(to);
      onLost(to, isRefused);
    });
    outgoing.set(to, socket);
    return socket;
  };
  return {
    send: (packet) => {
      const socket = socketTo(packet.message.to);
      if (socket.writableLength < WAITING_BYTES_MAX) socket.write(toLine(packet));
    },
    close: () => {
      server.close();
      for (const socket of [...incoming, ...outgoing.values()]) socket.destroy();
    },
  };
}
