import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import type { EventLoop } from '../../api/admission/index.ts';
import { clearTimeout, setTimeout } from '../../platform/timers/index.ts';
import { EVENT_LOOP } from './event-loop.ts';

/** The longest wait for a connection that was announced, in milliseconds. It usually takes less than one. */
const NEXT_MS_MAX = 10;

/** `hasMore` says that another connection is about to be handed over. */
export type AcceptShared = (socket: Socket, hasMore: boolean) => void;

/** A port on which another process listens, and whose connections it distributes over several nodes. */
export interface SharedPort {
  /** From now on, `accept` gets this node's connections. Nothing has been read from them. */
  open(accept: AcceptShared): void;
  /** Resolves when no further connection will come. */
  withdraw(): Promise<void>;
  /** Closes the connections that have no process yet. Resolves when all further ones are newer than the call (S9). */
  dropWaiting(): Promise<void>;
}

/** Gives the connections of a shared port to a server that does not listen itself, and therefore neither counts nor limits them. */
export class SharedConnections {
  /**
   * The event loop for admission, which begins no requests while each turn accepts a connection (H6). The connections of a shared port
   * come with short gaps between them, so that here a turn lasts until the next one that was announced.
   */
  readonly loop: EventLoop = {
    ...EVENT_LOOP,
    endOfTurn: (callback) => {
      if (this.#awaitingNext) this.#held.push(callback);
      else EVENT_LOOP.endOfTurn(callback);
    },
  };
  readonly #port: SharedPort;
  readonly #held: (() => void)[] = [];
  #awaitingNext: ReturnType<typeof setTimeout> | undefined;
  #count = 0;
  #onEmpty: (() => void) | undefined;

  constructor(port: SharedPort) {
    this.#port = port;
  }

  open(server: Server): void {
    // At this event, node:http starts the timer that enforces its time limits.
    server.emit('listening');
    this.#port.open((socket, hasMore) => {
      this.#endTurn();
      if (hasMore) this.#awaitingNext = setTimeout(this.#endTurn, NEXT_MS_MAX);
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

  readonly #endTurn = () => {
    clearTimeout(this.#awaitingNext);
    this.#awaitingNext = undefined;
    for (const callback of this.#held.splice(0)) EVENT_LOOP.endOfTurn(callback);
  };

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
