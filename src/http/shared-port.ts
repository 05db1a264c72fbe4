import type { Server } from 'node:http';
import type { Socket } from 'node:net';

/** A port on which another process listens, and whose connections it distributes over several nodes. */
export interface SharedPort {
  /** From now on, `accept` gets this node's connections. Nothing has been read from them. */
  open(accept: (socket: Socket) => void): void;
  /** Resolves when no further connection will come. */
  withdraw(): Promise<void>;
}

/** Gives the connections of a shared port to a server that does not listen itself, and therefore neither counts nor limits them. */
export class SharedConnections {
  readonly #port: SharedPort;
  #count = 0;
  #onEmpty: (() => void) | undefined;

  constructor(port: SharedPort, server: Server) {
    this.#port = port;
    // At this event, node:http starts the timer that enforces its time limits.
    server.emit('listening');
    port.open((socket) => {
      if (this.#count >= server.maxConnections) {
        socket.destroy();
        return;
      }
      this.#count++;
      socket.once('close', () => {
        if (--this.#count === 0) this.#onEmpty?.();
      });
      // These are the options with which node:http accepts its own connections.
      socket.allowHalfOpen = true;
      socket.setNoDelay(true);
      server.emit('connection', socket);
    });
  }

  withdraw(): Promise<void> {
    return this.#port.withdraw();
  }

  /** Resolves when all connections are closed. */
  closed(): Promise<void> {
    return new Promise((resolve) => {
      this.#onEmpty = resolve;
      if (this.#count === 0) resolve();
    });
  }
}
