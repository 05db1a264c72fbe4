import type { Socket } from 'node:net';
import { HALF_CLOSE_MS } from '../../../base/timing/index.ts';
import { clearInterval, performance, setInterval } from '../../../platform/timers/index.ts';

/** Every response begins with these bytes, so that they can be sent before it is known. */
const BEGINNING = 'HTTP/1.1 ';
const PROBE_MS = HALF_CLOSE_MS / (BEGINNING.length - 1);
/** A write fails only when an earlier one has been answered with a reset. Each proxy on the way takes two further writes. */
const PROBES_MIN = 4;

/** The requests of a connection, as its path knows them. */
export interface Requests {
  /** When the last one was read, by the monotonic clock. */
  readAt(): number;
  /** Whether one of them has no response yet. */
  areOpen(): boolean;
}

/**
 * Tells a client that has left from one that has only closed its side of the connection, as netcat does, and still reads (S11). The latter
 * does so together with its request. But a busy node may also read a request together with the end of a client that has timed out. In that
 * case, the beginning of the response is sent ahead, byte by byte, to which a closed socket answers with a reset.
 */
export class HalfClose {
  readonly #socket: Socket;
  readonly #requests: Requests;
  #probes = 0;

  constructor(socket: Socket, requests: Requests) {
    this.#socket = socket;
    this.#requests = requests;
    socket.once('end', () => this.#onEnd());
  }

  /** A client that sends a request and closes its connection at once expects the request to be carried out, so that a young one counts. */
  get hasLeft(): boolean {
    const socket = this.#socket;
    if (socket.readable || (socket.writable && this.#probes >= PROBES_MIN)) return false;
    return performance.now() - this.#requests.readAt() >= HALF_CLOSE_MS;
  }

  #onEnd(): void {
    if (!this.#requests.areOpen()) return;
    const endedAt = performance.now();
    const socket = this.#socket;
    const write = socket.write.bind(socket) as (data: unknown, ...rest: unknown[]) => boolean;
    let ahead = 0;
    // node:http writes its responses itself, so that the bytes that were sent ahead can only be left out here.
    socket.write = (data: string | Uint8Array, ...rest: unknown[]) => {
      const sent = Math.min(ahead, data.length);
      ahead -= sent;
      return write(typeof data === 'string' ? data.slice(sent) : data.subarray(sent), ...rest);
    };
    const timer = setInterval(() => {
      const isWanted =
        socket.writable &&
        this.#requests.areOpen() &&
        endedAt - this.#requests.readAt() < HALF_CLOSE_MS;
      if (!isWanted || this.#probes === BEGINNING.length) clearInterval(timer);
      // A response that has yet to leave must not be interrupted.
      else if (socket.writableLength === 0) {
        this.#probes++;
        write(BEGINNING[ahead++], 'latin1');
      }
    }, PROBE_MS).unref();
  }
}
