import type { Socket } from 'node:net';
import { CLIENT_SLICE_MS } from '../../../base/timing/index.ts';
import { nextTick, performance, setImmediate } from '../../timers/index.ts';

/** While connections keep arriving, handshakes pause for this long after each batch. */
const PAUSE_MS = 50;
/** The connections of one batch. The oldest has a place, so that none starves. */
const BATCH = ['newest', 'newest', 'newest', 'oldest'] as const;
/** A larger ClientHello is not read ahead. */
const READ_AHEAD_BYTES = 16 * 1024;

interface Waiting {
  readonly socket: Socket;
  readonly begin: () => void;
}

/**
 * Decides when the handshakes of a listener begin (H6).
 *
 * A client that times out closes its connection and opens another. If handshakes ran in the order of the kernel's accept queue, a listener
 * that has fallen behind by that timeout would only ever work for clients that have left. Therefore accepting has priority, closed
 * connections are skipped, and the newest are served first. They stay open, and so relieve the listener.
 */
export class HandshakeQueue {
  /** Those of this turn of the event loop. The end of a connection is read one turn after its bytes. */
  readonly #arrived: Waiting[] = [];
  readonly #waiting: Waiting[] = [];
  /** The next place in the batch. A turn without time for a whole batch leaves the rest to the next one. */
  #place = 0;
  #hasAccepted = false;
  #isServing = false;
  #pausedAt: number | undefined;

  /** Must be called for each new connection. A turn of the event loop accepts only one, so that more may be waiting in the kernel. */
  accepted(): void {
    this.#hasAccepted = true;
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
    if (!this.#isServing) setImmediate(() => void this.#serve());
    this.#isServing = true;
    this.#arrived.push({
      socket,
      begin: () => {
        socket.pause().off('data', collect).unshift(hello);
        begin();
      },
    });
  }

  async #serve(): Promise<void> {
    const now = performance.now();
    this.#pausedAt ??= now;
    if (!this.#hasAccepted || now - this.#pausedAt >= PAUSE_MS) {
      this.#pausedAt = undefined;
      for (let i = 0; i < BATCH.length && performance.now() - now < CLIENT_SLICE_MS; i++) {
        const one = this.#take(BATCH[this.#place]);
        if (!one) break;
        this.#place = (this.#place + 1) % BATCH.length;
        one.begin();
        // node:tls does the work in a callback of nextTick.
        await new Promise((resolve) => nextTick(resolve));
      }
    }
    this.#hasAccepted = false;
    this.#waiting.push(...this.#arrived.splice(0));
    this.#isServing = this.#waiting.length > 0;
    if (this.#isServing) setImmediate(() => void this.#serve());
  }

  #take(end: 'newest' | 'oldest' | undefined): Waiting | undefined {
    for (;;) {
      const one = end === 'newest' ? this.#waiting.pop() : this.#waiting.shift();
      if (!one || one.socket.readable) return one;
    }
  }
}
