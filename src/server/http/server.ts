import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import {
  type AddressInfo,
  createServer as createNetServer,
  Server as NetServer,
  type Socket,
} from 'node:net';
import {
  type Admission,
  type Api,
  RequestRecorder,
  requestPipeline,
} from '../../api/admission/index.ts';
import { type Budgets, budgetsOf } from '../../base/budgets/index.ts';
import type { RecentRequests } from '../../base/monitor/index.ts';
import type { Fence } from '../../cluster/router/index.ts';
import {
  clearTimeout,
  nextTick,
  performance,
  setImmediate,
  setTimeout,
} from '../../platform/timers/index.ts';
import { BACKLOG, drainAcceptQueue } from './accept-queue.ts';
import { audited } from './audited.ts';
import { HTTP_CLASSIFIER } from './classifier.ts';
import { type DispatcherOptions, dispatcher } from './dispatcher.ts';
import { EVENT_LOOP } from './event-loop.ts';
import { Health } from './health.ts';
import { HttpCounters } from './metrics/counters.ts';
import { Origins } from './origins.ts';
import { errorReply } from './replies.ts';
import type { HttpReply, HttpRequest, RequestHandler } from './request.ts';
import { requestIds } from './request-ids.ts';
import { SharedConnections, type SharedPort } from './shared-port.ts';
import { busy } from './transport/body.ts';
import { ByteBudget } from './transport/byte-budget.ts';
import { ConnectionAcceptor, type ListenerTls } from './transport/connection-acceptor.ts';
import { type Direct, DirectPath } from './transport/direct-path.ts';
import { Drain } from './transport/drain.ts';
import { FastPath } from './transport/fast-path.ts';
import { DEFAULT_LIMITS, type HttpLimits } from './transport/limits.ts';
import { StandardPath } from './transport/standard-path.ts';

export interface HttpServerOptions
  extends Omit<HttpListenerOptions, 'counters' | 'handler'>,
    Omit<DispatcherOptions, keyof HttpListenerOptions | 'origins' | 'health'> {
  /**
   * Sites whose pages may call the API, as browsers write them: `http://localhost:5173`. There are
   * none by default (W2).
   */
  readonly corsOrigins?: readonly string[] | undefined;
  /** Further host names under which browsers reach the listener (W1). */
  readonly consoleHosts?: readonly string[] | undefined;
  /**
   * To be shared by all listeners of a node, so that each of them can show what all have counted.
   */
  readonly counters?: HttpCounters;
  /** Shared by all listeners of a node. By default the node is always ready. */
  readonly health?: Health;
  /** Gets the stages behind admission, and returns what handles the requests in their place, except those of other sites' pages (W1). */
  readonly wrapHandler?: ((handler: RequestHandler) => RequestHandler) | undefined;
}

export interface HttpServer {
  /** `host:port`, with the port that was taken. */
  readonly address: string;
  /** The API within the rates of the keys, so that another listener can share them. */
  readonly api: Api;
  /** Takes a request from a client in this process. It must not be called after `close`. */
  readonly direct: Direct;
  /** Accepts connections on a further `host:port`, within the same bounds. Rejects with the reason if it cannot listen there. */
  listenAlso(address: string): Promise<void>;
  /** Keeps serving, but closes the connections one by one within this time, each after a response, so that clients go elsewhere. */
  leave(withinMs: number): void;
  /**
   * Accepts no more connections. Idle ones have a moment for one more request, requests in flight
   * have a bounded time to finish, and the rest gets an error.
   */
  close(): Promise<void>;
}

/** Rejects with the reason if it cannot listen on the address. */
export function startHttpServer(options: HttpServerOptions): Promise<HttpServer> {
  const { counters = new HttpCounters(), health = new Health(() => true) } = options;
  const listener = new HttpListener({
    ...options,
    counters,
    handler: (address, handle) => {
      const origins = new Origins(options.corsOrigins ?? [], address, options.consoleHosts);
      const own = dispatcher({ ...options, handle, counters, health, origins, address });
      const wrapped = options.wrapHandler?.(own) ?? own;
      const handler: RequestHandler =
        wrapped === own
          ? own
          : (request, responder) =>
              (origins.isOfForeignPage(request) ? own : wrapped)(request, responder);
      return options.audit ? audited(handler, options.audit, options.random, counters) : handler;
    },
  });
  return listener.start();
}

export interface HttpListenerOptions
  extends Pick<DispatcherOptions, 'handle' | 'counters' | 'authentication' | 'random' | 'log'> {
  /** `host:port`; port 0 takes a free one. */
  readonly address: string;
  /** Set if another process listens on the address. */
  readonly shared?: SharedPort | undefined;
  readonly limits?: Partial<HttpLimits>;
  /** Undefined serves plain HTTP. */
  readonly tls?: ListenerTls | undefined;
  /** False leaves every connection to node:http. */
  readonly fastPath?: boolean;
  readonly requests?: RecentRequests;
  /** While this returns true, each connection ends with its response, so that the client may reach a better node. */
  readonly turnsAway?: () => boolean;
  /** The time for the header Date, by which SDKs correct their signatures. The default is the machine's. */
  readonly timeOfDay?: (() => number) | undefined;
  /** Without it, connections outlast a freeze of the process. */
  readonly fence?: Fence | undefined;
  /** The default is for a memory limit of 1 GiB. */
  readonly budgets?: Budgets;
  /** Makes the stages between admission and the API, for the address that was taken. */
  readonly handler: (address: string, api: Api) => RequestHandler;
}

/** The event loop reads from all sockets in each turn. The present turn may have passed that already. */
const READING_TURNS = 2;

/**
 * The parts of `closeTimeoutMs` after which a listener that closes takes its further steps (H5). It first withdraws the writes that still wait,
 * so that their clients learn that nothing was done. Later it answers whatever is left.
 */
const GIVE_UP_PART = 0.4;
const ANSWER_PART = 0.8;

const STOPPED = errorReply(
  'InternalServerError',
  'The node has stopped before the request was answered. It may have been carried out or not; try again.',
);

/** The options with which node:http accepts its own connections. */
const SOCKET_OPTIONS = { allowHalfOpen: true, noDelay: true };

/** Bun's node:http is not built on node:net. It reads its sockets itself, so that the fast path would answer each request a second time. */
const IS_BUN = 'bun' in process.versions;

/** A port, or several within the same bounds, with three request paths: the fast path, node:http, and one without a socket. */
export class HttpListener {
  readonly #options: HttpListenerOptions;
  readonly #limits: HttpLimits;
  readonly #server: Server;
  /** Listeners on further addresses. They give the connections that they accept to the server. */
  readonly #others: NetServer[] = [];
  readonly #shared: SharedConnections | undefined;
  #admission: Admission<HttpRequest> | undefined;
  #fastPath: FastPath | undefined;
  #standardPath: StandardPath | undefined;
  #directPath: DirectPath | undefined;
  #drain: Drain | undefined;
  #givesUp = false;
  #accepted = 0;
  /** The number of open connections on all addresses. */
  #open = 0;
  /** The number of fences whose waiting connections are still being closed. */
  #fencing = 0;

  constructor(options: HttpListenerOptions) {
    this.#options = options;
    const limits = { ...DEFAULT_LIMITS, ...options.limits };
    this.#limits = limits;
    this.#shared = options.shared && new SharedConnections(options.shared);
    this.#server = createServer({
      maxHeaderSize: limits.headerBytes,
      headersTimeout: limits.headersTimeoutMs,
      requestTimeout: limits.requestTimeoutMs,
      keepAliveTimeout: limits.keepAliveTimeoutMs,
      connectionsCheckingInterval: Math.max(
        50,
        Math.min(limits.headersTimeoutMs, limits.requestTimeoutMs) / 4,
      ),
      noDelay: true,
      // The response of node:http to this has no body. Ours has the form that SDKs can read.
      requireHostHeader: false,
    });
    this.#server.maxConnections = limits.connections;
    // A client that has closed its side of the connection still gets its responses.
    Object.assign(this.#server, { httpAllowHalfOpen: true });
    this.#server.setTimeout(limits.stallTimeoutMs);
  }

  async start(): Promise<HttpServer> {
    const { random, log, handler, tls, authentication, shared, fence, requests } = this.#options;
    const address = shared
      ? this.#options.address
      : await listen(this.#server, this.#options.address);
    this.#server.on('error', (error) => log('listener failed', { error }));
    const budget = new ByteBudget(this.#limits.inFlightBytes);
    let api = this.#options.handle;
    const serveApi = (withinRates: Api) => {
      api = withinRates;
      return withByteBudget(budget, handler(address, api));
    };
    const nextId = requestIds(random);
    const recorder = requests && new RequestRecorder(requests, EVENT_LOOP, nextId);
    const admission = requestPipeline<HttpRequest>({
      recorder,
      front: { ...HTTP_CLASSIFIER, serve: serveApi },
      api: this.#options.handle,
      loop: this.#shared?.loop ?? EVENT_LOOP,
      counters: this.#options.counters,
      budgets: this.#options.budgets ?? budgetsOf(),
      freeBytes: () => budget.free,
    });
    this.#admission = admission;
    const parts = {
      limits: this.#limits,
      budget,
      admission,
      authenticator: authentication?.isRequired ? authentication.authenticator : undefined,
      fence,
      timeOfDay: this.#options.timeOfDay,
      givesUp: () => this.#givesUp,
      isClosing: () =>
        this.#drain?.closes(performance.now()) || (this.#options.turnsAway?.() ?? false),
      nextId: (reply?: HttpReply) => (reply && recorder ? recorder.unread(reply) : nextId()),
      failed: (event: string, error: unknown) => log(event, { error }),
    };
    this.#standardPath = new StandardPath(this.#server, parts);
    this.#directPath = new DirectPath(parts);
    const handOver = takeConnections(this.#server, (socket) => {
      this.#accepted++;
      fence?.check();
      // Each server limits only the connections that it has accepted itself.
      const isFull = this.#others.length > 0 && this.#open >= this.#limits.connections;
      if (this.#fencing > 0 || isFull) socket.destroy();
      else acceptor.accept(socket);
    });
    this.#server.on('drop', () => this.#accepted++);
    fence?.onRaised(() => void this.#fence());
    if (this.#options.fastPath ?? !IS_BUN) this.#fastPath = new FastPath(parts, handOver);
    const serve = this.#fastPath?.accept.bind(this.#fastPath) ?? handOver;
    const acceptor = new ConnectionAcceptor({ ...parts, tls, serve });
    this.#server.on('connection', () => admission.accepted());
    this.#countConnections();
    this.#shared?.open(this.#server);
    return {
      address,
      api,
      direct: this.#directPath.send,
      listenAlso: (other) => this.#listenAlso(other),
      leave: (withinMs) => this.#leave(withinMs),
      close: () => this.#close(),
    };
  }

  /** Closes all connections, including those that wait to be accepted (S9). */
  async #fence(): Promise<void> {
    this.#fencing++;
    this.#dropAll();
    const { shared } = this.#options;
    await shared?.dropWaiting();
    if (!shared || this.#others.length > 0) await drainAcceptQueue(() => this.#accepted);
    this.#fencing--;
  }

  #countConnections(): void {
    const { counters } = this.#options;
    const onClosed = () => {
      this.#open--;
      counters.connections--;
    };
    this.#server.on('connection', (socket) => {
      if (socket.destroyed) return;
      this.#open++;
      counters.connections++;
      socket.on('close', onClosed);
    });
  }

  async #listenAlso(address: string): Promise<void> {
    const other = createNetServer(SOCKET_OPTIONS, (socket) =>
      this.#server.emit('connection', socket),
    );
    other.maxConnections = this.#limits.connections;
    other.on('drop', () => this.#accepted++);
    await listen(other, address);
    other.on('error', (error) => this.#options.log('listener failed', { error }));
    this.#others.push(other);
  }

  #leave(withinMs: number): void {
    this.#drain = new Drain(this.#open, performance.now(), withinMs);
  }

  async #close(): Promise<void> {
    const { closeIdleMs, closeTimeoutMs } = this.#limits;
    this.#admission?.close();
    const givingUp = setTimeout(() => {
      this.#givesUp = true;
    }, GIVE_UP_PART * closeTimeoutMs);
    // Connections that wait to be accepted would be reset.
    await this.#shared?.withdraw();
    const acceptUntil = performance.now() + closeTimeoutMs;
    // Clients that keep connecting must not keep the listener open.
    await drainAcceptQueue(() => (performance.now() < acceptUntil ? this.#accepted : 0));
    // The `close` of node:http would also drop idle connections, on which a request may be in flight.
    const close = (server: NetServer) =>
      new Promise((done) => (IS_BUN ? server : NetServer.prototype).close.call(server, done));
    const closed = Promise.all([
      this.#shared?.closed() ?? close(this.#server),
      ...this.#others.map(close),
      this.#directPath?.whenIdle(),
    ]);
    // Not earlier, or clients would connect again just before the listener closes.
    this.#leave(0);
    const timers = [
      setTimeout(() => void readSockets().then(() => this.#dropIdle()), closeIdleMs),
      givingUp,
      setTimeout(() => {
        this.#fastPath?.answerAll(STOPPED);
        this.#standardPath?.answerAll(STOPPED);
        this.#directPath?.endAll(STOPPED);
      }, ANSWER_PART * closeTimeoutMs),
      setTimeout(() => this.#dropAll(), closeTimeoutMs),
    ];
    await closed;
    for (const timer of timers) clearTimeout(timer);
    // This stops the timer with which node:http checks its connections.
    this.#server.close();
    this.#fastPath?.end();
  }

  #dropIdle(): void {
    this.#options.tls?.acceptor.dropAll();
    this.#fastPath?.dropIdle();
    this.#standardPath?.dropIdle();
  }

  #dropAll(): void {
    this.#options.tls?.acceptor.dropAll();
    this.#fastPath?.dropAll();
    this.#directPath?.endAll();
    this.#server.closeAllConnections();
  }
}

/** Resolves when the event loop has read what is in the sockets now. */
async function readSockets(): Promise<void> {
  for (let turns = 0; turns < READING_TURNS; turns++) {
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Refuses a request if unread responses have used up the budget while it waited (H2). */
function withByteBudget(budget: ByteBudget, handler: RequestHandler): RequestHandler {
  return (request, responder) =>
    budget.take(0) ? handler(request, responder) : responder.respond(busy());
}

/**
 * Gives the connections of the server to `accept` instead of node:http. Returns a function that
 * gives one of them to node:http after all, with everything that is still in the socket. Reading
 * continues when node:http's listeners are in place.
 */
function takeConnections(
  server: Server,
  accept: (socket: Socket) => void,
): (socket: Socket) => void {
  const listeners = server.listeners('connection');
  server.removeAllListeners('connection').on('connection', accept);
  return (socket) => {
    if (socket.destroyed) return;
    for (const listener of listeners) listener.call(server, socket);
    // TLS delivers decrypted bytes even while it is paused, and they could overtake those that were
    // put back. With a listener for data, node:http reads from the stream, which keeps the order.
    if ('encrypted' in socket) socket.on('data', () => {});
    nextTick(() => socket.resume());
  };
}

async function listen(server: NetServer, address: string): Promise<string> {
  const colon = address.lastIndexOf(':');
  const host = address.slice(0, colon).replace(/^\[|\]$/g, '');
  server.listen({ host, port: Number(address.slice(colon + 1)), backlog: BACKLOG });
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  return `${address.slice(0, colon)}:${port}`;
}
