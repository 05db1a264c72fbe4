import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { isThrottling, REQUEST_OVERHEAD_BYTES } from '../../../api/admission/index.ts';
import { clearTimeout, performance, setTimeout } from '../../../platform/timers/index.ts';
import { errorReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import { inFormOfS3, isForS3 } from '../s3.ts';
import { type BodyResult, busy, readBody, refused } from './body.ts';
import { ByteLease } from './byte-budget.ts';
import { compressed, encodingFor, wantsCompression } from './compression.ts';
import { mayAnswerLong } from './long-responses.ts';
import type { PathOptions } from './path-options.ts';
import { refusalOf, refusalText } from './refusal.ts';
import { writeHead } from './reply-writer.ts';
import { StandardConnection } from './standard-connection.ts';

/** The request path through node:http, for all requests that are not of the plain form. */
export class StandardPath {
  readonly #options: PathOptions;
  readonly #connections = new WeakMap<object, StandardConnection>();
  readonly #server: Server;
  /** Each responds to a request that the handler has. */
  readonly #unanswered = new Set<(reply: HttpReply) => void>();
  #dropsIdle = false;

  constructor(server: Server, options: PathOptions) {
    this.#options = options;
    this.#server = server;
    server.on('request', (message, response) => this.#begin(message, response));
    server.on('checkContinue', (message, response) => this.#begin(message, response, true));
    server.on('checkExpectation', (message, response) => this.#begin(message, response));
    server.on('clientError', (error, socket) => this.#refuseClient(error, socket as Socket));
    // Without a listener, node:http would drop the connection, and earlier responses with it.
    server.on('connect', (_, socket) => {
      socket.on('error', () => {});
      this.#refuseClient(new Error('CONNECT'), socket as Socket);
    });
  }

  /** Drops the connections that have no request in flight, now and when they come to have none. */
  dropIdle(): void {
    this.#dropsIdle = true;
    this.#server.closeIdleConnections();
  }

  /** Gives this reply to the requests that have none yet. */
  answerAll(reply: HttpReply): void {
    for (const respond of this.#unanswered) respond(reply);
  }

  #begin(message: IncomingMessage, response: ServerResponse, expectsContinue = false): void {
    const { limits, budget, failed } = this.#options;
    const connection = this.#connectionOf(message.socket);
    const lease = new ByteLease(budget, connection.held);
    const { isOverrun } = connection;
    const start = () => {
      if (isOverrun) {
        this.#refuse(message, response, busy());
        return;
      }
      // The length is not known if the body comes in chunks.
      if (expectsContinue && Number(message.headers['content-length'] ?? 0) <= limits.bodyBytes) {
        response.writeContinue();
      }
      this.#serve(message, response, lease).catch((error: unknown) => {
        failed('reply failed', error);
        response.destroy();
      });
    };
    response.on('close', () => {
      lease.end();
      connection.end(start);
      if (connection.failure !== undefined) this.#endFailed(connection, message.socket);
      else if (this.#dropsIdle && connection.open === 0) message.socket.destroySoon();
    });
    response.on('error', () => {});
    connection.newest = message;
    // A presigned request may name any operation in its query.
    const hasQuery = message.url?.includes('?') ?? false;
    connection.begin(start, hasQuery || mayAnswerLong(message.headers['x-amz-target']));
  }

  async #serve(
    message: IncomingMessage,
    response: ServerResponse,
    lease: ByteLease,
  ): Promise<void> {
    const { admission, nextId } = this.#options;
    const connection = this.#connectionOf(message.socket);
    const place = connection.started++;
    const result = await this.#bodyOf(message, lease);
    if (result.kind === 'aborted') return;
    if (place > connection.firstRefused) {
      // The connection ends with a refusal, so that this one would get no response (RFC 9112 section 9.6).
      lease.end();
      return;
    }
    if (result.kind === 'refused') {
      connection.firstRefused = place;
      this.#refuse(message, response, result.reply);
      return;
    }
    const request = requestOf(message, result, connection);
    const since = performance.now();
    connection.readAt = since;
    let reply = await new Promise<HttpReply>((resolve) => {
      const respond = (found: HttpReply) => {
        this.#unanswered.delete(respond);
        resolve(found);
      };
      this.#unanswered.add(respond);
      admission.handle(request, { respond });
    });
    if (isThrottling(reply))
      await new Promise<void>((send) =>
        admission.throttleDelay.pace(send, since, request.body.length),
      );
    if (reply.error !== undefined && isForS3(request)) reply = inFormOfS3(reply);
    const encoding = wantsCompression(reply) && encodingFor(request.header('accept-encoding'));
    if (encoding) {
      reply = await compressed(reply, encoding);
    }
    lease.force(reply.body.length);
    const { budget, limits } = this.#options;
    if (budget.isTight) message.socket.setTimeout(limits.tightStallTimeoutMs);
    const isLast = connection.newest === message;
    writeHead(
      response,
      reply,
      nextId(),
      isLast && this.#options.isClosing(),
      this.#options.timeOfDay?.(),
    );
    // If the content breaks off, so does the connection, and the client tries again.
    if (reply.stream) pipeline(reply.stream.pieces, response, () => {});
    else response.end(reply.body);
  }

  #bodyOf(message: IncomingMessage, lease: ByteLease): BodyResult | Promise<BodyResult> {
    const { host, expect } = message.headers;
    if (host === undefined && message.httpVersion === '1.1') {
      return refused(errorReply('MalformedHttpRequestException', 'The header Host is missing'));
    }
    // A proxy in front may have taken another one of them (RFC 9112 section 3.2).
    if ((message.headersDistinct['host']?.length ?? 0) > 1) {
      return refused(errorReply('MalformedHttpRequestException', 'There are several headers Host'));
    }
    if (expect !== undefined && expect.toLowerCase() !== '100-continue') {
      const text = 'Expect can only be 100-continue';
      return refused(errorReply('MalformedHttpRequestException', text, 417));
    }
    if (!lease.take(REQUEST_OVERHEAD_BYTES)) return refused(busy());
    return readBody(message, lease, this.#options.limits.bodyBytes, isForS3(headOf(message)));
  }

  /**
   * Responds to a request that is not read to its end. The client may still be sending. Closing now would reset the connection and
   * could lose the response, so the rest is read and thrown away for a while.
   */
  #refuse(message: IncomingMessage, response: ServerResponse, refusal: HttpReply): void {
    const reply = isForS3(headOf(message)) ? inFormOfS3(refusal) : refusal;
    writeHead(response, reply, this.#options.nextId(refusal), true);
    if (message.complete) {
      response.end(reply.body);
      return;
    }
    response.write(reply.body);
    const end = () => {
      clearTimeout(timer);
      // Earlier requests of the connection may still wait for their responses.
      if (!response.writableEnded) response.end(() => message.socket.destroySoon());
    };
    const timer = setTimeout(end, this.#options.limits.drainTimeoutMs);
    message.on('end', end).on('close', end);
    message.resume();
  }

  /** Responds to a client whose bytes are not HTTP, have too long a head, or came too slowly. */
  #refuseClient(error: Error & { code?: string }, socket: Socket): void {
    const connection = this.#connectionOf(socket);
    if (!socket.writable || error.code === 'ECONNRESET') socket.destroy();
    else if (connection.failure === undefined) {
      connection.failure = error.code ?? 'unknown';
      socket.pause();
      this.#endFailed(connection, socket);
    }
  }

  /** Closes a connection after an error, as soon as all earlier responses are written. */
  #endFailed({ open, newest, failure }: StandardConnection, socket: Socket): void {
    if (newest !== undefined && !newest.complete) {
      // The error is in the body of the newest request. The client could not tell a response to it
      // from the end of an earlier one.
      if (open <= 1) socket.destroy();
    } else if (open === 0 && socket.writable) {
      socket.end(refusalText(refusalOf(failure), this.#options.nextId()), 'latin1');
      socket.resume();
    }
  }

  #connectionOf(socket: Socket): StandardConnection {
    return this.#connections.getOrInsertComputed(
      socket,
      () => new StandardConnection(socket, this.#options.limits, this.#options),
    );
  }
}

/** The scheme and server at the beginning of a request target, as clients send them to a proxy. */
const SERVER = /^https?:\/\/[^/?]*/i;

/** As much of a request as tells its service before its body is read. */
function headOf({ headers, url = '' }: IncomingMessage): Pick<HttpRequest, 'header' | 'query'> {
  return { header: (name) => headers[name]?.toString(), query: url.split('?', 2)[1] ?? '' };
}

function requestOf(
  message: IncomingMessage,
  { body, sent = body }: BodyResult & { kind: 'body' },
  { source }: StandardConnection,
): HttpRequest {
  const url = (message.url ?? '/').replace(SERVER, '');
  const mark = url.indexOf('?');
  return {
    method: message.method ?? '',
    path: (mark < 0 ? url : url.slice(0, mark)) || '/',
    query: mark < 0 ? '' : url.slice(mark + 1),
    header(name) {
      const value = message.headers[name];
      return Array.isArray(value) ? value[0] : value;
    },
    headerValues(name) {
      const { headersDistinct: all } = message;
      return Object.hasOwn(all, name) ? all[name]?.join(',').replaceAll('\t', ' ') : undefined;
    },
    body,
    sentBody: sent,
    // These bytes belong to this request alone.
    keepBody: () => {},
    source,
    caller: undefined,
  };
}
