import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Source } from '../../../api/policy/index.ts';
import { ByteBudget } from './byte-budget.ts';
import type { HttpLimits } from './limits.ts';
import { type ListenerState, sourceOf } from './source.ts';

/**
 * The number of requests that may wait for each one that may be in flight. One chunk of the socket holds some thousand tiny
 * requests.
 */
const WAITING_FACTOR = 64;

interface Waiting {
  readonly start: () => void;
  readonly isLong: boolean;
}

/** The requests of one connection of node:http, within its bounds (H2). */
export class StandardConnection {
  readonly source: Source;
  /** The request that came last. */
  newest: IncomingMessage | undefined;
  /** When a request was last read, by the monotonic clock. */
  readAt = 0;
  /** The code of node:http's error, after which nothing is read. */
  failure: string | undefined;
  /** The number of requests that have started, and the place among them of the first that was refused. */
  started = 0;
  firstRefused = Number.POSITIVE_INFINITY;
  /** The bytes held by all its requests and responses. */
  readonly held = new ByteBudget(Number.POSITIVE_INFINITY);
  readonly #socket: Socket;
  readonly #limits: HttpLimits;
  /** Requests which wait until earlier ones are answered. */
  readonly #waiting: Waiting[] = [];
  #open = 0;
  #working = 0;
  /** Whether a request with a potentially long response is in flight. No other request starts until it completes. */
  #isLong = false;

  constructor(socket: Socket, limits: HttpLimits, listener: ListenerState) {
    this.#socket = socket;
    this.source = sourceOf(socket, listener, {
      readAt: () => this.readAt,
      areOpen: () => this.#open > 0,
    });
    this.#limits = limits;
  }

  /** The number of requests whose responses are not finished. */
  get open(): number {
    return this.#open;
  }

  /** Whether the queue is full, so that the next request is refused. */
  get isOverrun(): boolean {
    return this.#waiting.length >= WAITING_FACTOR * this.#limits.pipelineRequests;
  }

  /**
   * Must be called for each new request. It calls `start` when there is room, in the order of the
   * requests. `isLong`: the response may be long.
   */
  begin(start: () => void, isLong: boolean): void {
    this.#open++;
    if (this.#hasRoom() && this.#waiting.length === 0) {
      this.#start({ start, isLong });
    } else {
      // Requests that have been read from the socket already are parsed nevertheless.
      this.#waiting.push({ start, isLong });
      this.#socket.pause();
    }
  }

  #start({ start, isLong }: Waiting): void {
    this.#working++;
    this.#isLong = isLong;
    start();
  }

  /** Must be called when a request is finished and has given back its bytes. */
  end(start: () => void): void {
    this.#open--;
    const place = this.#waiting.findIndex((request) => request.start === start);
    if (place >= 0) {
      this.#waiting.splice(place, 1);
      return;
    }
    this.#working--;
    if (this.#working === 0) this.#isLong = false;
    if (this.#waiting.length === 0) return;
    while (this.#hasRoom()) {
      const next = this.#waiting.shift();
      if (next === undefined) {
        if (this.failure === undefined) this.#socket.resume();
        return;
      }
      this.#start(next);
    }
  }

  #hasRoom(): boolean {
    const { pipelineRequests, pipelineBytes } = this.#limits;
    const isFull = this.#working >= pipelineRequests || this.held.used >= pipelineBytes;
    return !isFull && !this.#isLong;
  }
}
