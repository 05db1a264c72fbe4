import type { Socket } from 'node:net';
import tls from 'node:tls';
import { clearTimeout, setTimeout } from '../../timers/index.ts';
import { type Credentials, type Identity, MUTUAL } from './credentials.ts';
import { HandshakeQueue } from './handshake-queue.ts';

/** The first byte of a TLS connection. Neither HTTP nor a node's hello begins with it. */
const HANDSHAKE_RECORD = 0x16;

export interface TlsAcceptorOptions {
  readonly credentials: Credentials;
  /** Whether the other side is asked for a certificate, which the caller must then verify. */
  readonly isMutual: boolean;
  /** The time for a whole handshake, however many bytes arrive meanwhile. It begins again after the wait in the queue. */
  readonly timeoutMs: number;
  /** The oldest handshake is dropped when there are more than this. */
  readonly handshakesMax?: number;
}

interface Handshake {
  readonly socket: Socket;
  readonly finish: (ready: Socket) => void;
}

/** Distinguishes TLS from plain connections on one port, and does the handshakes. */
export class TlsAcceptor {
  readonly #options: TlsAcceptorOptions;
  /** Keyed by the addresses of both ends, which a TLS socket shares with the socket below it. Oldest first. */
  readonly #handshakes = new Map<string, Handshake>();
  /** Each identity has a server of its own, so that no session is resumed under other CAs. */
  readonly #servers = new WeakMap<Identity, tls.Server>();
  /** With a limit on handshakes there is no queue, since waiting ones would displace those that have begun. */
  readonly #queue: HandshakeQueue | undefined;

  constructor(options: TlsAcceptorOptions) {
    this.#options = options;
    this.#queue = options.handshakesMax === undefined ? new HandshakeQueue() : undefined;
    if (options.isMutual) options.credentials.onDistrust(() => this.dropAll());
  }

  /**
   * Takes a connection from which nothing has been read. `ready` gets a TLS socket over it, or the
   * same socket with all its bytes if it is plain, and must resume it. A connection whose handshake
   * fails is closed.
   */
  accept(socket: Socket, ready: (socket: Socket) => void): void {
    const { timeoutMs, handshakesMax } = this.#options;
    const ends = endsOf(socket);
    // A client that closes its side can never finish the handshake. The TLS socket inherits this.
    const { allowHalfOpen } = socket;
    socket.allowHalfOpen = false;
    const drop = () => socket.destroy();
    let timer = setTimeout(drop, timeoutMs);
    const forget = () => {
      clearTimeout(timer);
      socket.off('close', forget);
      if (this.#handshakes.get(ends)?.socket === socket) this.#handshakes.delete(ends);
    };
    const finish = (result: Socket) => {
      forget();
      result.allowHalfOpen = allowHalfOpen;
      ready(result);
    };
    if (this.#handshakes.size === handshakesMax) this.#dropOldest();
    this.#handshakes.set(ends, { socket, finish });
    socket.on('error', drop).on('close', forget);
    this.#queue?.accepted();
    socket.once('data', (first: Buffer) => {
      const isTls = first[0] === HANDSHAKE_RECORD;
      const begin = () => this.#server().emit('connection', socket);
      if (isTls && this.#queue) {
        clearTimeout(timer);
        this.#queue.add(socket, first, () => {
          timer = setTimeout(drop, timeoutMs);
          begin();
        });
        return;
      }
      socket.pause().unshift(first);
      if (isTls) begin();
      else finish(socket);
    });
    socket.resume();
  }

  /** Closes the connections that are not ready. */
  dropAll(): void {
    while (this.#handshakes.size > 0) this.#dropOldest();
  }

  #dropOldest(): void {
    const [oldest] = this.#handshakes;
    if (oldest === undefined) return;
    const [ends, { socket }] = oldest;
    this.#handshakes.delete(ends);
    socket.destroy();
  }

  #server(): tls.Server {
    const { credentials, isMutual } = this.#options;
    const { identity } = credentials;
    return this.#servers.getOrInsertComputed(identity, () => {
      const server = tls.createServer({ ...identity.options, ...(isMutual ? MUTUAL : {}) });
      server.on('secureConnection', (socket) => this.#secured(socket));
      server.on('tlsClientError', (_, socket) => socket.destroy());
      return server;
    });
  }

  #secured(socket: tls.TLSSocket): void {
    // Unlike a plain socket, a TLS socket stays open after some errors.
    socket.on('error', () => socket.destroy());
    socket.disableRenegotiation();
    const handshake = this.#handshakes.get(endsOf(socket));
    if (handshake === undefined) socket.destroy();
    else handshake.finish(socket);
  }
}

function endsOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}
