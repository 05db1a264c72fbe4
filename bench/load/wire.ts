import { createConnection, type OnReadOpts, type Socket } from 'node:net';
import { connect, createSecureContext, type SecureContext } from 'node:tls';
import { ReplyReader } from '../load/reply-reader.ts';

const HOST = '127.0.0.1';
const CONTEXTS = new Map<string, SecureContext>();
const SESSIONS = new Map<number, Buffer>();

export interface Reply {
  readonly status: number;
  readonly body: string;
}

interface Waiting {
  resolve(reply: Reply): void;
  reject(error: Error): void;
}

/** A connection to one node, which is kept open for one request at a time. It is opened with the first request. */
export class Wire {
  readonly port: number;
  /** The CA to trust. Without one, the connection is plain. */
  readonly ca: string | undefined;
  readonly #reader = new ReplyReader();
  #socket: Socket | undefined;
  #waiting: Waiting | undefined;

  constructor(port: number, ca?: string) {
    this.ca = ca;
    this.port = port;
  }

  /** Rejects if the node does not listen, or if the connection breaks. The message is the code of the error. */
  request(bytes: Buffer): Promise<Reply> {
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
      this.#socket ??= this.#connect();
      this.#socket.write(bytes);
    });
  }

  close(error?: Error): void {
    this.#socket?.destroy(error);
  }

  #connect(): Socket {
    const socket = dial({ host: HOST, port: this.port, ca: this.ca });
    let reason = 'connection closed';
    socket.on('data', (chunk: Buffer) =>
      this.#reader.read(chunk, (status, body, isLast) => {
        const waiting = this.#waiting;
        this.#waiting = undefined;
        if (isLast) {
          this.#socket = undefined;
          socket.destroy();
        }
        waiting?.resolve({ status, body: body.toString('utf8') });
      }),
    );
    socket.on('error', (error: NodeJS.ErrnoException) => {
      reason = error.code ?? error.message;
    });
    socket.once('close', () => {
      if (this.#socket !== socket) return;
      this.#socket = undefined;
      this.#reader.reset();
      const waiting = this.#waiting;
      this.#waiting = undefined;
      waiting?.reject(new Error(reason));
    });
    return socket;
  }
}

export interface Address {
  readonly host: string;
  readonly port: number;
  /** The CA to trust. Without one, the connection is plain. */
  readonly ca?: string | undefined;
}

/** Opens a connection. With TLS it resumes sessions, as the agent of node:https does. */
export function dial({ host, port, ca }: Address, onread?: OnReadOpts): Socket {
  if (ca === undefined) return createConnection({ host, port, onread, noDelay: true });
  // This is OpenSSL's first choice. A machine may be set to prefer P-384, with which a handshake takes three times as long.
  const secureContext = CONTEXTS.get(ca) ?? createSecureContext({ ca, ecdhCurve: 'X25519:P-256' });
  CONTEXTS.set(ca, secureContext);
  const options = { host, port, onread, secureContext, session: SESSIONS.get(port) };
  return connect(options)
    .setNoDelay()
    .on('session', (session) => SESSIONS.set(port, session));
}
