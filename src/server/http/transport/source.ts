import type { Socket } from 'node:net';
import type { Source } from '../../../api/policy/index.ts';
import type { Fence } from '../../../cluster/router/index.ts';

const SOCKETS = new WeakMap<Source, Socket>();

/** Where the requests of a connection come from. A listener for IPv6 shows clients of IPv4 with a prefix, which is left out. */
export function sourceOf(socket: Socket, fence: Fence | undefined): Source {
  const address = socket.remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '') ?? '';
  const source = {
    address,
    isSecure: 'encrypted' in socket,
    isFenced: fence?.register(),
    hasLeft: () => !socket.readable,
  };
  SOCKETS.set(source, socket);
  return source;
}

/** Closes a connection without the responses that it is waiting for. */
export function hangUp(source: Source): void {
  SOCKETS.get(source)?.destroy();
}
