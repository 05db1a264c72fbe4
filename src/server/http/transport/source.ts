import type { Socket } from 'node:net';
import type { Source } from '../../../api/policy/index.ts';
import { HALF_CLOSE_MS } from '../../../base/timing/index.ts';
import type { Fence } from '../../../cluster/router/index.ts';
import { performance } from '../../../platform/timers/index.ts';

/** What the connections of a listener know of it. */
export interface ListenerState {
  readonly fence?: Fence | undefined;
  /** Whether the listener closes, and has no time left for requests that have not taken effect (H5). */
  givesUp(): boolean;
}

const SOCKETS = new WeakMap<Source, Socket>();

/**
 * Where the requests of a connection come from. A listener for IPv6 shows clients of IPv4 with a prefix, which is left out. `readAt`
 * returns when the last request was read, by the monotonic clock.
 */
export function sourceOf(socket: Socket, listener: ListenerState, readAt: () => number): Source {
  const address = socket.remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '') ?? '';
  const source = {
    address,
    isSecure: 'encrypted' in socket,
    isFenced: listener.fence?.register(),
    hasLeft: () =>
      listener.givesUp() || (!socket.readable && performance.now() - readAt() >= HALF_CLOSE_MS),
  };
  SOCKETS.set(source, socket);
  return source;
}

/** Closes a connection without the responses that it is waiting for. */
export function hangUp(source: Source): void {
  SOCKETS.get(source)?.destroy();
}
