import type { Socket } from 'node:net';
import type { Source } from '../../../api/policy/index.ts';

/** Where the requests of a connection come from. A listener for IPv6 shows clients of IPv4 with a prefix, which is left out. */
export function sourceOf(socket: Socket): Source {
  const address = socket.remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '') ?? '';
  return { address, isSecure: 'encrypted' in socket };
}
