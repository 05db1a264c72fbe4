import type { Socket } from 'node:net';
import { clearTimeout, setTimeout } from '../../../platform/timers/index.ts';
import { errorReply } from '../replies.ts';
import type { HttpLimits } from './limits.ts';
import { refusalText } from './refusal.ts';

/** The TLS of one listener. */
export interface ListenerTls {
  /** See `TlsAcceptor` of platform/. */
  readonly acceptor: {
    accept(socket: Socket, ready: (socket: Socket) => void): void;
    dropAll(): void;
  };
  /** Whether plain HTTP is refused. */
  readonly isRequired: boolean;
}

export interface ConnectionAcceptorOptions {
  readonly limits: HttpLimits;
  readonly tls: ListenerTls | undefined;
  readonly nextId: () => string;
  /** Takes a connection from which requests can be read. */
  readonly serve: (socket: Socket) => void;
}

/** The steps before a connection's first request: the limit for its address (B3), and TLS. */
export class ConnectionAcceptor {
  readonly #options: ConnectionAcceptorOptions;
  readonly #countsByAddress = new Map<string, number>();

  constructor(options: ConnectionAcceptorOptions) {
    this.#options = options;
  }

  accept(socket: Socket): void {
    const { tls, serve } = this.#options;
    if (!this.#takePlace(socket)) socket.destroy();
    else if (tls === undefined) serve(socket);
    else {
      tls.acceptor.accept(socket, (ready) => {
        if (ready === socket && tls.isRequired) this.#refusePlain(socket);
        else serve(ready);
        ready.resume();
      });
    }
  }

  /** Counts the connection for its address until it closes. Returns false if there are too many. */
  #takePlace(socket: Socket): boolean {
    const { connectionsPerAddress } = this.#options.limits;
    if (connectionsPerAddress === undefined) return true;
    const counts = this.#countsByAddress;
    const address = socket.remoteAddress ?? '';
    const count = counts.get(address) ?? 0;
    if (count >= connectionsPerAddress) return false;
    counts.set(address, count + 1);
    socket.once('close', () => {
      const left = (counts.get(address) ?? 0) - 1;
      if (left > 0) counts.set(address, left);
      else counts.delete(address);
    });
    return true;
  }

  /** The request is read and dropped for a while, since a reset could take the response with it. */
  #refusePlain(socket: Socket): void {
    const { limits, nextId } = this.#options;
    const text = 'This port requires TLS: use https:// instead of http://';
    socket.end(refusalText(errorReply('MalformedHttpRequestException', text), nextId()), 'latin1');
    const timer = setTimeout(() => socket.destroy(), limits.drainTimeoutMs);
    socket.once('close', () => clearTimeout(timer));
  }
}
