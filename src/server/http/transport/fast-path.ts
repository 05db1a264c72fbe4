import type { Socket } from 'node:net';
import type { Admission } from '../../../api/admission/index.ts';
import { CLIENT_SLICE_MS } from '../../../base/timing/index.ts';
import type { Fence } from '../../../cluster/router/index.ts';
import {
  clearInterval,
  performance,
  RealDate,
  setImmediate,
  setInterval,
} from '../../../platform/timers/index.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import { ArrivalBatch } from './arrivals.ts';
import type { ByteBudget } from './byte-budget.ts';
import { FastConnection, type FastPathContext } from './fast-connection.ts';
import { HeadParser } from './head-parser.ts';
import type { HttpLimits } from './limits.ts';
import type { PathOptions } from './path-options.ts';
import { refusalText } from './refusal.ts';
import { ReplyRenderer } from './reply-writer.ts';

const SWEEP_MS_MIN = 50;
const SWEEP_MS_MAX = 1000;
/** Closing a TLS connection takes about a tenth of a millisecond, most of it in later callbacks, so that it cannot be timed. */
export const CLOSES_PER_TURN = 10 * CLIENT_SLICE_MS;
/** Reading and collecting a body takes about two milliseconds for each MiB. */
export const READ_BYTES_PER_TURN = (CLIENT_SLICE_MS / 2) * 2 ** 20;
/** This many items of the largest size have about as many bytes. */
const RESUMES_PER_TURN = Math.floor(READ_BYTES_PER_TURN / 400_000);

/** All connections of the fast path. One timer serves all of them, rather than one or two for each request. */
export class FastPath implements FastPathContext {
  readonly limits: HttpLimits;
  readonly budget: ByteBudget;
  readonly arrivals: ArrivalBatch;
  readonly admission: Admission<HttpRequest>;
  readonly fence: Fence | undefined;
  readonly parser: HeadParser;
  readonly renderer: ReplyRenderer;
  readonly isClosing: () => boolean;
  readonly givesUp: () => boolean;
  readonly failed: PathOptions['failed'];
  readonly handOver: (socket: Socket) => void;
  readonly #options: PathOptions;
  readonly #connections = new Set<FastConnection>();
  readonly #timer: NodeJS.Timeout;
  readonly #sweepMs: number;
  /** Connections whose responses leave at the end of this turn of the event loop. */
  #answered: FastConnection[] = [];
  readonly #closeInTurn = spreadOverTurns(CLOSES_PER_TURN);
  readonly #resumeInTurn = spreadOverTurns(RESUMES_PER_TURN);
  #readBytes = 0;
  #isReading = false;
  #readingSince = 0;
  #now = 0;

  constructor(options: PathOptions, handOver: (socket: Socket) => void) {
    const { limits, budget, admission, authenticator, nextId } = options;
    this.#options = options;
    this.limits = limits;
    this.budget = budget;
    this.arrivals = new ArrivalBatch(admission, authenticator);
    this.admission = admission;
    this.fence = options.fence;
    this.isClosing = options.isClosing;
    this.givesUp = options.givesUp;
    this.failed = options.failed;
    this.handOver = handOver;
    this.parser = new HeadParser(limits.headerBytes, limits.bodyBytes);
    this.renderer = new ReplyRenderer(nextId, limits.keepAliveTimeoutMs, this.#date());
    const shortest = Math.min(
      limits.headersTimeoutMs,
      limits.requestTimeoutMs,
      limits.keepAliveTimeoutMs,
      limits.stallTimeoutMs,
      limits.drainTimeoutMs,
    );
    this.#sweepMs = Math.max(SWEEP_MS_MIN, Math.min(SWEEP_MS_MAX, shortest / 4));
    this.#timer = setInterval(() => this.#sweep(), this.#sweepMs).unref();
  }

  /** Takes a connection from which nothing has been read yet. */
  accept(socket: Socket): void {
    this.#connections.add(new FastConnection(this, socket));
  }

  dropIdle(): void {
    for (const connection of this.#connections) connection.dropIfIdle();
  }

  answerAll(reply: HttpReply): void {
    for (const connection of this.#connections) connection.answerAll(reply);
  }

  dropAll(): void {
    for (const connection of this.#connections) connection.drop();
  }

  /** Stops the timer. Must be called when no connection is left. */
  end(): void {
    clearInterval(this.#timer);
  }

  #sweep(): void {
    this.#now += this.#sweepMs;
    this.renderer.setDate(this.#date());
    for (const connection of this.#connections) connection.sweep(this.#now);
  }

  #date(): Date {
    return new RealDate(this.#options.timeOfDay?.() ?? RealDate.now());
  }

  now(): number {
    return this.#now + this.#sweepMs;
  }

  reads(bytes: number): number {
    this.#readBytes += bytes;
    if (this.#isReading) return this.#readingSince;
    this.#readingSince = performance.now();
    this.#isReading = true;
    setImmediate(() => {
      this.arrivals.begin();
      this.#isReading = false;
      this.#readBytes = 0;
      const answered = this.#answered;
      this.#answered = [];
      for (const connection of answered) connection.flush();
    });
    return this.#readingSince;
  }

  waitsForOthers(connection: FastConnection): boolean {
    if (this.#isReading) this.#answered.push(connection);
    return this.#isReading;
  }

  closeInTurn(close: () => void): void {
    this.#closeInTurn(close);
  }

  defersReading(resume: () => void): boolean {
    // A socket that is paused reads one more chunk, which the budget does not count.
    if (this.#readBytes < READ_BYTES_PER_TURN || this.budget.isTight) return false;
    this.#resumeInTurn(resume);
    return true;
  }

  refusal(reply: HttpReply): string {
    return refusalText(reply, this.#options.nextId());
  }

  forget(connection: FastConnection): void {
    this.#connections.delete(connection);
  }
}

/** Returns a function that queues a call. The calls are made at the ends of turns of the event loop, at most `perTurn` in each. */
function spreadOverTurns(perTurn: number): (call: () => void) => void {
  const calls: (() => void)[] = [];
  const callSome = () => {
    for (const call of calls.splice(0, perTurn)) call();
    if (calls.length > 0) setImmediate(callSome);
  };
  return (call) => {
    if (calls.push(call) === 1) setImmediate(callSome);
  };
}
