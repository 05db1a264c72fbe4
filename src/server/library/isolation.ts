import type { Connection, ConnectionHandler, Network } from '../../base/ports/index.ts';

const IGNORING_HANDLER: ConnectionHandler = {
  onOpen: () => {},
  onData: () => {},
  onClose: () => {},
};

/**
 * Cuts a node off from the other nodes. Its connections break, and so does each new one before a byte has passed. Its port stays
 * open, since a refused connection would tell the others that the node has exited, which a partition does not.
 */
export class Isolation {
  readonly #connections = new Set<Connection>();
  #isOn = false;

  get isOn(): boolean {
    return this.#isOn;
  }

  begin(): void {
    this.#isOn = true;
    for (const connection of this.#connections) connection.close();
  }

  end(): void {
    this.#isOn = false;
  }

  wrap(network: Network): Network {
    return {
      listen: (address, accept) =>
        network.listen(address, (connection) => {
          this.#admit(connection);
          return this.#watched(
            this.#isOn ? IGNORING_HANDLER : accept(connection),
            () => connection,
          );
        }),
      connect: (address, handler) => {
        const watched = this.#watched(handler, () => connection);
        const connection: Connection = network.connect(address, watched);
        this.#admit(connection);
        return connection;
      },
      resolve: (address, done) => network.resolve(address, done),
      watchName: (address) => network.watchName(address),
    };
  }

  #admit(connection: Connection): void {
    if (this.#isOn) connection.close();
    else this.#connections.add(connection);
  }

  #watched(handler: ConnectionHandler, connection: () => Connection): ConnectionHandler {
    return {
      onOpen: () => handler.onOpen(),
      onData: (chunk) => handler.onData(chunk),
      onClose: (reason) => {
        this.#connections.delete(connection());
        handler.onClose(reason);
      },
    };
  }
}
