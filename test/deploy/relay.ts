import net from 'node:net';

/** A request of this size is told from handshakes and health checks without being read, so that it may be encrypted. */
export const MARKED_BYTES = 20_000;

/** Stands between a proxy and the nodes, and can lose a response after its request has taken effect. */
export class Relay {
  /** While this is true, the connection with the next marked request ends when its response begins. */
  losesNext = false;
  /** The ports of the nodes that have got a marked request, in order. */
  readonly marked: number[] = [];
  readonly #servers: net.Server[] = [];
  readonly #sockets = new Set<net.Socket>();

  /** Connections to the port `from` are passed on to the port `to`. */
  async listen(from: number, to: number): Promise<void> {
    const server = net.createServer((proxy) => this.#connect(proxy, to));
    this.#servers.push(server);
    await new Promise<void>((resolve) => server.listen(from, '127.0.0.1', resolve));
  }

  #connect(proxy: net.Socket, port: number): void {
    const node = net.connect(port, '127.0.0.1');
    for (const socket of [proxy, node]) {
      this.#sockets.add(socket);
      socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket));
    }
    let requestBytes = 0;
    proxy.pipe(node).on('close', () => proxy.end());
    proxy.on('close', () => node.destroy());
    proxy.on('data', (chunk) => {
      requestBytes += chunk.length;
    });
    node.on('data', (chunk) => {
      const isMarked = requestBytes >= MARKED_BYTES;
      requestBytes = 0;
      if (isMarked) this.marked.push(port);
      if (isMarked && this.losesNext) {
        this.losesNext = false;
        proxy.destroy();
      } else proxy.write(chunk);
    });
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}
