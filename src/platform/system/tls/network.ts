import type { Socket } from 'node:net';
import tls from 'node:tls';
import type {
  Connection,
  ConnectionHandler,
  Listener,
  LookupTrouble,
  Network,
} from '../../../base/ports/index.ts';
import { peerLookup } from '../../resolver/index.ts';
import { setTimeout } from '../../timers/index.ts';
import { attach, connectionOver, listenOn, nodeNetwork, serve, splitAddress } from '../network.ts';
import { TlsAcceptor } from './acceptor.ts';
import { peerRejectionReason } from './certificates.ts';
import { type Credentials, MUTUAL, reasonOfTls } from './credentials.ts';

/**
 * The steps from plain connections to TLS. Nodes of neighbouring steps work together.
 * - accept: listeners take both kinds, and the node dials plain.
 * - prefer: listeners take both kinds, and the node dials TLS.
 * - require: there is only TLS.
 */
export const TLS_MODES = ['accept', 'prefer', 'require'] as const;
export type TlsMode = (typeof TLS_MODES)[number];

const HANDSHAKE_TIMEOUT_MS = 5_000;
/** Each handshake uses a file descriptor, which the node may need itself. */
const HANDSHAKES_MAX = 64;
/** Refused nodes dial again every second. In each period, a warning is logged only once, and the number of warnings is limited. */
const WARNING_PERIOD_MS = 60_000;
const WARNINGS_MAX = 32;

/** Connections between nodes, on which both sides prove that they belong to the cluster (Z4). */
export class TlsNetwork implements Network {
  readonly #credentials: Credentials;
  readonly #mode: TlsMode;
  readonly #log: (message: string) => void;
  readonly #sockets = new Set<Socket>();
  readonly #warnings = new Set<string>();

  constructor(credentials: Credentials, mode: TlsMode, warn: (message: string) => void) {
    this.#credentials = credentials;
    this.#mode = mode;
    this.#log = warn;
    // Connections last for months. All are re-established, so that none relies on a removed CA.
    credentials.onDistrust(() => {
      for (const socket of this.#sockets) socket.destroy();
    });
  }

  listen(
    address: string,
    accept: (connection: Connection) => ConnectionHandler,
  ): Promise<Listener> {
    const acceptor = new TlsAcceptor({
      credentials: this.#credentials,
      isMutual: true,
      timeoutMs: HANDSHAKE_TIMEOUT_MS,
      handshakesMax: HANDSHAKES_MAX,
    });
    return listenOn(address, (raw) =>
      acceptor.accept(raw, (socket) => {
        if (!this.#admits(socket, `from ${raw.remoteAddress}`)) return;
        this.#track(socket);
        serve(socket, accept);
      }),
    );
  }

  connect(address: string, handler: ConnectionHandler): Connection {
    if (this.#mode === 'accept') return nodeNetwork.connect(address, handler);
    const secureContext = this.#credentials.identity.context;
    const socket = tls.connect({
      ...splitAddress(address),
      ...MUTUAL,
      secureContext,
      lookup: peerLookup,
    });
    socket.setNoDelay(true);
    // Early writes are buffered until the peer has been verified.
    socket.cork();
    this.#track(socket);
    let isInHandshake = false;
    socket.once('connect', () => {
      isInHandshake = true;
    });
    attach(socket, {
      onOpen: () => handler.onOpen(),
      onData: (chunk) => handler.onData(chunk),
      onClose: (reason) => handler.onClose(isInHandshake ? 'handshake' : reason),
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      socket.destroy();
      if (error.code === 'ERR_SSL_WRONG_VERSION_NUMBER') {
        this.#warn(`${address} does not answer with TLS: give all nodes --tls-mode accept first`);
      } else if (error.code?.startsWith('ERR_SSL_')) {
        this.#warn(`TLS with ${address} has failed: ${reasonOfTls(error)}`);
      }
    });
    socket.once('secureConnect', () => {
      if (!this.#admits(socket, `to ${address}`)) return;
      isInHandshake = false;
      socket.uncork();
      handler.onOpen();
    });
    return connectionOver(socket);
  }

  resolve(address: string, done: (addresses: readonly string[]) => void): void {
    nodeNetwork.resolve(address, done);
  }

  watchName(address: string): LookupTrouble | undefined {
    return nodeNetwork.watchName(address);
  }

  /** Whether the connection may be used. If not, it is closed and the reason is logged. */
  #admits(socket: Socket, where: string): boolean {
    const handshakeProblem = this.#rejectionOf(socket);
    if (handshakeProblem === undefined) return true;
    this.#warn(`a peer connection ${where} is refused: ${handshakeProblem}`);
    socket.destroy();
    return false;
  }

  #rejectionOf(socket: Socket): string | undefined {
    const { clusters } = this.#credentials.identity;
    if (socket instanceof tls.TLSSocket) return peerRejectionReason(socket, clusters);
    return this.#mode === 'require' ? 'it does not use TLS, and --tls-mode is require' : undefined;
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket));
  }

  #warn(message: string): void {
    const warnings = this.#warnings;
    if (warnings.has(message) || warnings.size === WARNINGS_MAX) return;
    if (warnings.size === 0) setTimeout(() => warnings.clear(), WARNING_PERIOD_MS).unref();
    warnings.add(message);
    this.#log(message);
  }
}
