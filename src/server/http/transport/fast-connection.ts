import type { Socket } from 'node:net';
import {
  isThrottling,
  LARGE_BYTES,
  OVERLOADED,
  REQUEST_OVERHEAD_BYTES,
} from '../../../api/admission/index.ts';
import type { Source } from '../../../api/policy/index.ts';
import { dataViewOf } from '../../../base/bytes/index.ts';
import { nextTick } from '../../../platform/timers/index.ts';
import type { HttpReply } from '../request.ts';
import type { ArrivalBatch } from './arrivals.ts';
import { busy } from './body.ts';
import { Exchange, type ExchangeOwner } from './exchange.ts';
import { type HeadParser, INCOMPLETE, OTHER } from './head-parser.ts';
import { mayAnswerLong } from './long-responses.ts';
import { PartialRequest } from './partial-request.ts';
import type { PathOptions } from './path-options.ts';
import { refusalOf } from './refusal.ts';
import { isRenderedWhole, type ReplyRenderer } from './reply-writer.ts';
import { sourceOf } from './source.ts';

/** Everything that the connections of the fast path share. */
export interface FastPathContext extends Omit<PathOptions, 'authenticator' | 'nextId'> {
  readonly parser: HeadParser;
  readonly renderer: ReplyRenderer;
  readonly arrivals: ArrivalBatch;
  /**
   * The time in milliseconds, in steps of the sweep. It is rounded up, so that no time limit ends
   * too early. It does not advance while this process stalls, so that a stall is not counted
   * against clients.
   */
  now(): number;
  /** Must be called when a connection has received something. Returns the time of this turn's first read, by the monotonic clock. */
  reads(bytes: number): number;
  /** If this turn has read enough, it returns true and calls `resume` in a later one. Hundreds of large bodies at once would stall the node (H6). */
  defersReading(resume: () => void): boolean;
  /**
   * Whether the responses of the connection wait for the end of this turn of the event loop, when
   * {@link FastConnection.flush} is called. They do while requests are read. If each response left at
   * once, each client would send its next request alone, and the event loop would make a turn for
   * each.
   */
  waitsForOthers(connection: FastConnection): boolean;
  /** Calls `close` in this or a later turn, since closing thousands of connections in one turn would stall the node (H6). */
  closeInTurn(close: () => void): void;
  /** The text of a response after which the connection ends. */
  refusal(reply: HttpReply): string;
  /** Called when the connection is closed, or has been given to node:http. */
  forget(connection: FastConnection): void;
  /**
   * Gives the connection to node:http. Everything that was received and not answered is back in the
   * socket, which is paused.
   */
  handOver(socket: Socket): void;
}

/**
 * A head in more pieces than this is left to node:http, since the fast path reads it from its
 * beginning for each new piece (J2).
 */
const HEAD_PIECES_MAX = 8;

/**
 * - reading: requests are taken.
 * - leaving: a request is not of the plain form. Nothing more is read, and node:http takes over
 *   when all earlier requests are answered (H3).
 * - ending: the last response is written, and everything that still arrives is dropped.
 * - gone: the connection is closed or handed over.
 */
type State = 'reading' | 'leaving' | 'ending' | 'gone';

type Pending = Pick<Exchange, 'charge' | 'reply' | 'header'>;

/** A shared placeholder for every request that an overloaded node refuses, so that nothing is allocated for it. */
const REFUSED: Pending = { charge: 0, reply: OVERLOADED, header: () => undefined };
const BUSY: Pending = { ...REFUSED, reply: busy() };

const isThrottled = ({ reply }: Pending) => reply !== undefined && isThrottling(reply);

/** One connection on the fast path. */
export class FastConnection implements ExchangeOwner {
  readonly source: Source;
  readonly #context: FastPathContext;
  readonly #socket: Socket;
  #state: State = 'reading';
  /** Requests whose responses have not been written, oldest first. */
  readonly #pending: Pending[] = [];
  /**
   * Bytes that #pending has taken from the budget, and bytes of responses that the client has not
   * read.
   */
  #charged = 0;
  #unread = 0;
  #partial: PartialRequest | undefined;
  /** Reading pauses, since too much is unanswered. */
  #isFull = false;
  /** The client has less time to read than usual. */
  #isHurried = false;
  /** The client sends nothing more. */
  #isHalfClosed = false;
  #isUsed = false;
  #isParsing = false;
  #isFlushScheduled = false;
  /** All pending requests were refused, and the admission decides when the refusals are sent. */
  #isHeld = false;
  #movedAt: number;
  /** The time of the last read, by the monotonic clock. */
  #readAt = 0;

  readonly #onData = (chunk: Buffer) => {
    this.#take(chunk);
    if (chunk.length >= LARGE_BYTES && this.#partial && this.#context.defersReading(this.#resume))
      this.#socket.pause();
  };
  readonly #onEnd = () => this.#endOfInput();
  readonly #onDrain = () => this.#drained();
  readonly #onClosed = () => this.#detach();
  readonly #onTimeout = () => this.drop();
  readonly #onError = () => {};
  readonly #resume = () => this.#state === 'reading' && this.#socket.resume();

  constructor(context: FastPathContext, socket: Socket) {
    this.#context = context;
    this.#socket = socket;
    this.source = sourceOf(socket, context, {
      readAt: () => this.#readAt,
      areOpen: () => this.#pending.length > 0,
    });
    this.#movedAt = context.now();
    socket.on('data', this.#onData).on('end', this.#onEnd).on('drain', this.#onDrain);
    socket.on('close', this.#onClosed).on('timeout', this.#onTimeout).on('error', this.#onError);
  }

  #take(chunk: Buffer): void {
    if (this.#state !== 'reading') return;
    this.#movedAt = this.#context.now();
    this.#readAt = this.#context.reads(chunk.length);
    const partial = this.#partial;
    if (partial === undefined) {
      this.#read(chunk);
      return;
    }
    if (partial.toSkip > 0) {
      this.#skip(partial, chunk);
      return;
    }
    partial.append(chunk);
    if (partial.length < partial.wanted) this.#charge(partial);
    else if (partial.wanted === 0 && partial.pieces > HEAD_PIECES_MAX) this.#leave(partial.bytes());
    else this.#read(partial.bytes());
  }

  #skip(partial: PartialRequest, chunk: Buffer): void {
    const rest = chunk.subarray(partial.toSkip);
    partial.toSkip -= chunk.length;
    if (partial.toSkip > 0) return;
    this.#dropPartial();
    this.#isUsed = true;
    this.#pending.push(REFUSED);
    this.#read(rest);
  }

  /** Parses the requests in the bytes, which must start at a request boundary. */
  #read(bytes: Buffer): void {
    const { parser } = this.#context;
    const view = dataViewOf(bytes);
    this.#isParsing = true;
    let at = 0;
    while (at < bytes.length && this.#state === 'reading') {
      if (this.#mustWait()) {
        this.#pause(bytes.subarray(at));
        break;
      }
      const headLength = parser.parse(view, at);
      if (headLength === OTHER) {
        this.#leave(bytes.subarray(at));
        break;
      }
      const wanted = headLength === INCOMPLETE ? 0 : headLength + parser.contentLength;
      const end = at + wanted;
      if (wanted === 0 || end > bytes.length) {
        this.#keep(bytes, at, wanted);
        break;
      }
      this.#begin(bytes, view, at, at + headLength, end);
      at = end;
    }
    this.#isParsing = false;
    if (this.#pending.length > 0) this.#flush();
  }

  #begin(bytes: Buffer, view: DataView, start: number, bodyStart: number, end: number): void {
    const { parser, budget, arrivals, admission } = this.#context;
    this.#dropPartial();
    this.#isUsed = true;
    if (admission.refuses(end - bodyStart)) {
      this.#pending.push(REFUSED);
      return;
    }
    const charge = REQUEST_OVERHEAD_BYTES + end - start;
    if (!budget.take(charge)) {
      this.#pending.push(BUSY);
      return;
    }
    this.#charged += charge;
    const head = bytes.toString('latin1', start, bodyStart);
    const body = bytes.subarray(bodyStart, end);
    const exchange = new Exchange(this, head, parser.head(view, start), body, charge);
    this.#pending.push(exchange);
    arrivals.add(exchange);
  }

  failed(error: unknown): void {
    this.#context.failed('request failed', error);
    this.drop();
  }

  /** Whether more requests would be more than one connection may hold (H2). */
  #mustWait(): boolean {
    const { pipelineRequests, pipelineBytes } = this.#context.limits;
    const pending = this.#pending;
    if (this.#unread > 0 || this.#charged >= pipelineBytes) return true;
    if (pending.length === 0) return false;
    // No request is taken after one with a long response, so that only the last can have one.
    return (
      pending.length >= pipelineRequests || mayAnswerLong(pending.at(-1)?.header('x-amz-target'))
    );
  }

  #pause(rest: Buffer): void {
    this.#isFull = true;
    this.#giveBack(rest);
  }

  #leave(rest: Buffer): void {
    this.#state = 'leaving';
    this.#giveBack(rest);
    this.#goOn();
  }

  /** Puts bytes that were read and not taken back into the socket. */
  #giveBack(rest: Buffer): void {
    this.#dropPartial();
    this.#socket.pause();
    this.#socket.unshift(rest);
  }

  /** Keeps the beginning of a request; `wanted` as in PartialRequest. */
  #keep(bytes: Buffer, at: number, wanted: number): void {
    let partial = this.#partial;
    if (partial === undefined || at > 0) {
      this.#dropPartial();
      partial = new PartialRequest(this.#context.budget, this.#context.now());
      partial.append(bytes.subarray(at));
      this.#partial = partial;
    }
    partial.wanted = wanted;
    this.#charge(partial);
    const { admission, parser } = this.#context;
    if (this.#partial && wanted > 0 && admission.refuses(parser.contentLength))
      partial.toSkip = wanted - partial.length;
  }

  /**
   * Takes the bytes of a partial request from the budget. If there is no room, the request goes to
   * node:http, which refuses it and can drain the rest.
   */
  #charge(partial: PartialRequest): void {
    if (!partial.charge()) this.#leave(partial.bytes());
  }

  #dropPartial(): void {
    this.#partial?.end();
    this.#partial = undefined;
  }

  answered(exchange: Exchange): void {
    if (this.#isParsing || this.#isFlushScheduled || this.#pending[0] !== exchange) return;
    if (exchange.reply && !isRenderedWhole(exchange.reply)) {
      // The memory of a large response counts from now on, so that further requests are refused in
      // time if clients do not read (H2).
      this.#flush();
    } else if (this.#context.waitsForOthers(this)) {
      this.#isFlushScheduled = true;
    } else if (this.#pending.length === 1) {
      this.#flush();
    } else {
      // More responses may follow in this turn. They go into the same write.
      this.#isFlushScheduled = true;
      nextTick(() => this.flush());
    }
  }

  /** Writes the responses that have waited. */
  flush(): void {
    this.#isFlushScheduled = false;
    if (this.#state !== 'gone') this.#flush();
  }

  #flush(): void {
    if (this.#pending.length > 0 && this.#pending.every(isThrottled)) this.#hold();
    else this.#writeReady();
  }

  /** Only the replies are kept meanwhile, so that refused requests take nothing of the budget. */
  #hold(): void {
    const pending = this.#pending;
    for (const [i, { charge, reply }] of pending.entries())
      if (charge > 0) pending[i] = { ...REFUSED, reply };
    this.#context.budget.give(this.#charged);
    this.#charged = 0;
    if (this.#isHeld) return;
    this.#isHeld = true;
    this.#context.admission.throttleDelay.pace(() => {
      this.#isHeld = false;
      this.#writeReady();
    }, this.#readAt);
  }

  /** Writes the responses that are ready at the head of the queue. */
  #writeReady(): void {
    const pending = this.#pending;
    let count = 0;
    while (count < pending.length && pending[count]?.reply !== undefined) count++;
    if (count === 0) return;
    const isLast =
      count === pending.length &&
      this.#state === 'reading' &&
      (this.#isHalfClosed || this.#context.isClosing());
    try {
      this.#write(count, isLast);
    } catch (error) {
      this.#context.failed('reply failed', error);
      this.drop();
      return;
    }
    this.#movedAt = this.#context.now();
    if (this.#socket.writableNeedDrain) this.#countUnread();
    if (isLast) this.#end();
    else this.#goOn();
  }

  /** Takes the first exchanges off the queue and writes their responses. */
  #write(count: number, isLast: boolean): void {
    const { budget, renderer } = this.#context;
    const socket = this.#socket;
    if (!isLast && this.#pending.every((one) => one === REFUSED)) {
      this.#pending.length = 0;
      socket.write(renderer.renderRepeated(OVERLOADED, count));
      return;
    }
    // The head and the body of a large response also go into one system call.
    const first = this.#pending[0]?.reply;
    const isCorked = count > 1 || (first !== undefined && !isRenderedWhole(first));
    if (isCorked) socket.cork();
    for (let i = 1; i <= count; i++) {
      const exchange = this.#pending.shift() as Pending;
      budget.give(exchange.charge);
      this.#charged -= exchange.charge;
      const reply = exchange.reply as HttpReply;
      socket.write(renderer.render(reply, isLast && i === count));
      if (!isRenderedWhole(reply)) socket.write(reply.body);
    }
    if (isCorked) socket.uncork();
  }

  /** Continues after a response was written, or read by the client. */
  #goOn(): void {
    if (this.#state === 'leaving') {
      if (this.#pending.length > 0 || this.#unread > 0) return;
      this.#detach();
      this.#context.handOver(this.#socket);
    } else if (this.#isFull && this.#state === 'reading' && !this.#mustWait()) {
      this.#isFull = false;
      this.#socket.resume();
    }
  }

  #countUnread(): void {
    const { writableLength } = this.#socket;
    this.#context.budget.force(writableLength - this.#unread);
    this.#unread = writableLength;
    // The socket's own timer sees whether the client reads anything, however slowly.
    if (writableLength === 0) return;
    this.#socket.setTimeout(this.#context.limits.stallTimeoutMs);
    this.#isHurried = false;
    this.#hurryIfTight();
  }

  #hurryIfTight(): void {
    const { budget, limits } = this.#context;
    if (this.#isHurried || !budget.isTight) return;
    this.#isHurried = true;
    this.#socket.setTimeout(limits.tightStallTimeoutMs);
  }

  #drained(): void {
    if (this.#unread === 0) return;
    this.#context.budget.give(this.#unread);
    this.#unread = 0;
    this.#movedAt = this.#context.now();
    this.#socket.setTimeout(0);
    this.#goOn();
  }

  #endOfInput(): void {
    this.#isHalfClosed = true;
    if (this.#state !== 'reading' || this.#pending.length > 0) return;
    const partial = this.#partial;
    if (partial === undefined)
      this.#context.closeInTurn(() => this.#state === 'reading' && this.#end());
    else if (partial.wanted === 0) this.#refuse(undefined);
    else this.drop();
  }

  /** Closes the connection with a response to bytes that are not a request. `code` is that of node:http's error. */
  #refuse(code: string | undefined): void {
    this.#socket.write(this.#context.refusal(refusalOf(code)), 'latin1');
    this.#end();
  }

  #end(): void {
    this.#state = 'ending';
    this.#dropPartial();
    this.#movedAt = this.#context.now();
    this.#socket.end();
    this.#socket.resume();
  }

  /** Closes the connection immediately. */
  drop(): void {
    this.#detach();
    this.#socket.on('error', this.#onError).destroy();
  }

  /** Gives this reply to the requests that have none yet, and writes all responses. */
  answerAll(reply: HttpReply): void {
    const pending = this.#pending;
    for (const [i, { charge, reply: own }] of pending.entries())
      if (own === undefined) pending[i] = { ...REFUSED, charge, reply };
    this.#writeReady();
  }

  /** Closes the connection if no request is in flight on it. */
  dropIfIdle(): void {
    if (this.#isIdle()) this.drop();
  }

  #isIdle(): boolean {
    return (
      this.#state === 'reading' &&
      this.#pending.length === 0 &&
      this.#partial === undefined &&
      this.#unread === 0 &&
      !this.#isFull
    );
  }

  /**
   * Enforces the time limits of the connection. It is called in every step of the sweep, with the
   * time rounded down.
   */
  sweep(now: number): void {
    const { limits } = this.#context;
    if (this.#unread > 0) this.#hurryIfTight();
    const still = now - this.#movedAt;
    const partial = this.#partial;
    if (partial !== undefined) {
      const limit = partial.wanted === 0 ? limits.headersTimeoutMs : limits.requestTimeoutMs;
      if (now - partial.since > limit) this.#tooLate();
    } else if (this.#isIdle()) {
      if (!this.#isUsed && still > limits.headersTimeoutMs) this.#tooLate();
      else if (this.#isUsed && still > limits.keepAliveTimeoutMs)
        this.#context.closeInTurn(() => this.#movedAt < now && this.dropIfIdle());
    } else if (this.#state === 'ending') {
      if (this.#unread === 0 && still > limits.drainTimeoutMs) this.drop();
    } else if (this.#unread === 0 && still > limits.stallTimeoutMs) {
      this.drop();
    }
  }

  #tooLate(): void {
    if (this.#pending.length > 0) this.drop();
    else this.#refuse('ERR_HTTP_REQUEST_TIMEOUT');
  }

  /** Releases all resources of the connection. It is idempotent. */
  #detach(): void {
    if (this.#state === 'gone') return;
    this.#state = 'gone';
    const socket = this.#socket;
    socket.off('data', this.#onData).off('end', this.#onEnd).off('drain', this.#onDrain);
    socket.off('close', this.#onClosed).off('timeout', this.#onTimeout).off('error', this.#onError);
    socket.setTimeout(0);
    this.#dropPartial();
    this.#context.budget.give(this.#charged + this.#unread);
    this.#charged = 0;
    this.#unread = 0;
    this.#pending.length = 0;
    this.#context.forget(this);
  }
}
