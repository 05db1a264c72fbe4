import type { Socket } from 'node:net';
import { setImmediate } from '../../timers/index.ts';

/** While connections keep arriving, one handshake begins in this many turns of the event loop. Otherwise this many begin in each turn. */
const PACE = 4;
/** A larger ClientHello is not read ahead. */
const READ_AHEAD_BYTES = 16 * 1024;

interface Waiting {
  readonly socket: Socket;
  readonly turn: number;
  readonly begin: () => void;
}

/**
 * Decides when the handshakes of a listener begin (H6).
 *
 * A client that times out closes its connection and opens another. If handshakes ran in the order of the kernel's accept queue, a listener
 * that has fallen behind by that timeout would only ever work for clients that have left. Therefore accepting has priority, closed
 * connections are skipped, and the newest is served first. It stays open, and so relieves the listener.
 */
export class HandshakeQueue {
  #waiting: Waiting[] = [];
  #turn = 0;
  #acceptedIn = -1;

  /** Must be called for each new connection. A turn of the event loop accepts only one, so that more may be waiting in the kernel. */
  accepted(): void {
    this.#acceptedIn = this.#turn;
  }

  /** Takes a socket from which `first` has been read. Unless it closes meanwhile, `begin` is called with all its bytes put back. */
  add(socket: Socket, first: Buffer, begin: () => void): void {
    let hello = first;
    // Only a socket that is being read reports its end.
    const collect = (chunk: Buffer) => {
      hello = Buffer.concat([hello, chunk]);
      if (hello.length > READ_AHEAD_BYTES) socket.pause();
    };
    socket.on('data', collect);
    if (this.#waiting.length === 0) setImmediate(() => this.#serve());
    this.#waiting.push({
      socket,
      turn: this.#turn,
      begin: () => {
        socket.pause().off('data', collect).unshift(hello);
        begin();
      },
    });
  }

  #serve(): void {
    const turn = this.#turn++;
    const allowed = this.#acceptedIn === turn ? Number(turn % PACE === 0) : PACE;
    this.#waiting = this.#waiting.filter(({ socket }) => socket.readable);
    // The end of a connection is read one turn after its bytes.
    const end = this.#waiting.findLastIndex((one) => one.turn < turn) + 1;
    const count = Math.min(allowed, end);
    for (const { begin } of this.#waiting.splice(end - count, count).reverse()) begin();
    if (this.#waiting.length > 0) setImmediate(() => this.#serve());
  }
}
