import { connect, createServer, type Socket } from 'node:net';

/** The long way between regions. It delays the bytes in this process, since many kernels have no netem. */
export class Relay {
  readonly #delayMs: number;
  readonly #sockets = new Set<Socket>();
  #isCut = false;

  /** The delay is that of one direction. */
  constructor(delayMs: number) {
    this.#delayMs = delayMs;
  }

  /** Passes the connections to a port of `own` on to the same port of `host`. */
  forward(own: string, host: string, port: number): Promise<void> {
    const server = createServer((near) => {
      const far = connect(port, host);
      this.#pass(near, far);
      this.#pass(far, near);
    });
    return new Promise((resolve, reject) =>
      server.once('error', reject).listen(port, own, resolve),
    );
  }

  /** Drops all further bytes without closing the connections. */
  cut(): void {
    this.#isCut = true;
  }

  /** The connections that have lost bytes are reset. */
  heal(): void {
    this.#isCut = false;
    for (const socket of this.#sockets) socket.destroy();
  }

  #pass(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.setNoDelay();
    from.on('data', (bytes) => {
      if (!this.#isCut) setTimeout(() => to.write(bytes), this.#delayMs);
    });
    // An error is followed by `close`.
    from.on('error', () => {});
    from.on('close', () => {
      this.#sockets.delete(from);
      setTimeout(() => to.destroySoon(), this.#delayMs);
    });
  }
}
